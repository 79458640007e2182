package apply

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// shortLog is a Log with one shard. The event at offset n has the type Placed, and was recorded at second n.
type shortLog struct {
	Log
	topics, ids []string
}

func (l *shortLog) Topics(yield func(string, uint64) bool) {
	for _, topic := range l.topics {
		if !yield(topic, 1) {
			return
		}
	}
}

func (l *shortLog) Read(_ context.Context, of event.ReadSpec) (event.Reader, error) {
	r := &newestReader{}
	for i, topic := range l.topics {
		if offset := uint64(i + 1); offset > of.From.Position.Offset && (of.Scope == event.ScopeAll || topic == string(of.Topic)) {
			e := eventwire.AppendEvent(nil, &event.Event{ID: l.ids[i], Type: "Placed"})
			r.left = append(r.left, eventwire.AppendRecorded(nil, e, offset, 1, []byte(topic), nil, int64(offset)*1e9))
		}
	}
	if of.Backwards {
		slices.Reverse(r.left)
	}
	return r, nil
}

type sourceStore struct {
	Store
	all []resource.Resource
}

func (s sourceStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return s.all, 0, nil
}

func declaration(t *testing.T, text string) *resource.Declaration {
	t.Helper()
	all, err := resource.Read(resource.File{Name: "test", Text: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

func TestRederivationIsRejected(t *testing.T) {
	first := position.Position{Shard: 1, History: 1, Offset: 1}.String()
	log := &shortLog{topics: []string{"orders", "sold", "orders", "refunds"}, ids: []string{"a", "salt-" + first + "-1", "b", "c"}}
	source := func(inputs string) *resource.Declaration {
		return declaration(t, "{kind: source, name: sold, topic: sold, events: {topics: ["+inputs+"]}}")
	}
	history := func(id string, inputs ...string) *resource.Resource {
		r := &resource.Resource{Kind: resource.KindSource, ID: id}
		for i, in := range inputs {
			r.Versions = append(r.Versions, resource.Version{Time: time.Unix(int64(2*i), 0), Spec: source(in).Spec})
		}
		return r
	}
	added := func(old, topic string) resource.Item {
		return resource.Item{Scopes: []resource.Scope{{Topics: []string{old}}, {Topics: []string{topic}}}}
	}
	const exact, replaced = "time:1970-01-01T00:00:01.000000001Z", "time:1970-01-01T00:00:02Z"
	for name, c := range map[string]struct {
		was    *resource.Resource
		inputs string
		item   resource.Item
		opts   applyOptions
		want   string
	}{
		"deleted and applied": {inputs: "orders", want: exact},
		"forced":              {inputs: "orders", opts: applyOptions{force: true}},
		"later start":         {inputs: "orders", item: resource.Item{From: first}},
		"other input":         {inputs: "refunds"},
		"rolled back": {was: history("sold_2_other", "orders", "odrers"), inputs: "orders", item: resource.Item{Recreate: true},
			opts: applyOptions{force: true, rollback: true}, want: exact},
		"added again": {was: history("sold_1_salt", "orders, refunds", "refunds"), inputs: "orders, refunds", item: added("refunds", "orders"), want: replaced},
		"added":       {was: history("sold_1_salt", "orders"), inputs: "orders, refunds", item: added("orders", "refunds")},
		"edited":      {was: history("sold_1_salt", "orders"), inputs: "orders"},
	} {
		store := sourceStore{}
		if c.was != nil {
			store.all = []resource.Resource{*c.was}
		}
		effect := creation(source(c.inputs))
		effect.Old = c.was
		p := planOf(t, store, effect)
		p.applyOptions, p.changes[0].item = c.opts, &c.item
		err := (&sourceChecker{log: log, store: store}).checkRederivations(t.Context(), p)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// storedNames is a schema view without aliases.
type storedNames struct{ event.SchemaView }

func (storedNames) WithAliases(_ []byte, types [][]byte) [][]byte { return types }

func TestUnusedStatements(t *testing.T) {
	s := subscriptionChecker{log: &shortLog{topics: []string{"orders"}, ids: []string{"a"}}}
	for _, c := range []struct{ selection, typ, want string }{
		{"topic: orders", "Placed", ""},
		{"topic: orders", "'*'", ""},
		{"topic: orders", "gesta.deleted", ""},
		{"topic: empty", "Plaecd", ""},
		{"topic: 'ord*'", "Plaecd", "none of the latest events"},
		{"topic: orders, types: [Paid]", "Placed", "never runs"},
	} {
		d := declaration(t, "{kind: subscription, name: s, "+c.selection+", to: {sqlite: {file: a.db, statements: {"+c.typ+": {sql: select 1}}}}}")
		got := strings.Join(s.unusedStatements(t.Context(), d.Body.(*resource.Subscription), storedNames{}), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
