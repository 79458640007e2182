package registry

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// fakeStore is an in-memory Store.
type fakeStore struct {
	all        []resource.Resource
	change     uint64
	refreshErr error
	changed    chan struct{}
}

func (k *fakeStore) Refresh(context.Context) error { return k.refreshErr }
func (k *fakeStore) ResourceVersion() uint64       { return k.change }
func (k *fakeStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return k.all, k.change, k.changed
}

// apply applies resources, replacing those with the same name.
func (k *fakeStore) apply(t testing.TB, text string) {
	t.Helper()
	all, err := resource.Read(resource.File{Text: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	k.change++
	for _, d := range all {
		whole, wrong := Complete(t.Context(), d, nil)
		if err := wrong.Err(); err != nil {
			t.Fatal(err)
		}
		r := resource.Resource{Kind: d.Kind, Name: d.Name, ID: d.Name,
			Versions: []resource.Version{{Change: k.change, Spec: whole.Spec}}}
		for i := range k.all {
			if k.all[i].Kind == r.Kind && k.all[i].Name == r.Name {
				k.all = append(k.all[:i:i], k.all[i+1:]...)
				break
			}
		}
		k.all = append(k.all, r)
	}
}

func newTestRegistry(t testing.TB, text string) (*Registry, *fakeStore) {
	k := &fakeStore{changed: make(chan struct{})}
	if text != "" {
		k.apply(t, text)
	}
	return New(k, slog.New(slog.DiscardHandler)), k
}

func commit(t testing.TB, topic, typ, data string) *event.Commit {
	t.Helper()
	l := limits.Default()
	c, err := event.New(&event.CommitSpec{Streams: []event.AppendSpec{{Topic: topic, Key: "1", Events: []event.Event{
		{ID: "1", Type: typ, ContentType: "application/json", Data: []byte(data)},
	}}}}, &l, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

const placed = `
kind: schema
name: placed
topic: orders
type: Placed
mode: MODE
versions:
  0: {json: {required: [buyer], properties: {buyer: {type: string}, items: {items: {properties: {price: {type: number}}}}}}}
`

func TestObservedViolationsAreCountedOnceWritten(t *testing.T) {
	b, _ := newTestRegistry(t, strings.Replace(placed, "MODE", "observe", 1))
	written := func(data string, repeated bool, err error) {
		checked, failed := b.Check(commit(t, "orders", "Placed", data), 0)
		if failed != nil || checked.Err != nil || checked.Done == nil {
			t.Fatalf("%s: %+v, %v", data, checked, failed)
		}
		checked.Done(&event.Call{Err: err, Outcome: event.Outcome{
			Duplicate: repeated, Position: position.Position{Shard: 1, History: 2,
				Offset: 9}, Streams: []event.StreamOutcome{{FirstOffset: 9}},
		}})
	}
	written(`{"buyer": "a", "items": [{"price": 1}, {"price": "4111"}]}`, false, nil)
	written(`{"buyer": "a", "items": [{"price": "4111"}]}`, false, nil)
	written(`{"items": []}`, false, nil)
	written(`{"items": []}`, true, nil)
	written(`{"items": []}`, false, errs.New(errs.Busy, "full"))
	tried, _ := b.Check(commit(t, "orders", "Placed", `{}`), 0)
	tried.Done(&event.Call{DryRun: true})
	all := b.ViolationCounts()
	if len(all) != 2 || all[0].Field != "data.items[].price" || all[0].Written != 2 || all[1].Field != "data.buyer" ||
		all[1].Written != 1 || all[0].Last == "" {
		t.Errorf("counted: %+v", all)
	}
}

func TestSourceEventsAreNeverRejected(t *testing.T) {
	b, _ := newTestRegistry(t, strings.Replace(placed, "MODE", "enforce", 1))
	facts := commit(t, "orders", "Placed", `{}`)
	checked, err := b.Check(facts, 0)
	if err != nil || errs.CodeOf(checked.Err) != errs.Invalid ||
		errs.As(checked.Err).Details["field"] != "streams[0].events[0].data.buyer" {
		t.Fatalf("appended: %v", checked.Err)
	}
	cursor := event.NewSystem(event.Cursors, "shop/source", event.Expect{}, &event.Event{ID: "c", Type: "moved"}, nil)
	checked, err = b.Check(cursor.With(facts), 0)
	if err != nil || checked.Err != nil || checked.Done == nil {
		t.Errorf("from a source: %+v, %v", checked, err)
	}
	if err := b.Validate("orders", "Placed", 0, "application/json", []byte(`{"buyer": 4111}`)); err == nil ||
		strings.Contains(err.Error(), "4111") {
		t.Errorf("derived: %v", err)
	}
}

func TestLatestSchemaApplies(t *testing.T) {
	b, k := newTestRegistry(t, "")
	one := commit(t, "orders", "Placed", `{}`)
	if checked, _ := b.Check(one, 0); checked.Err != nil || checked.Done != nil {
		t.Error("a schema applies although none is registered")
	}
	k.apply(t, strings.Replace(placed, "MODE", "enforce", 1))
	if checked, _ := b.Check(one, 0); checked.Err == nil || checked.Version != 1 {
		t.Errorf("the new schema does not apply: %+v", checked)
	}
	k.apply(t, strings.Replace(placed, "MODE", "observe", 1))
	if checked, _ := b.Check(one, 0); checked.Err != nil || checked.Version != 2 {
		t.Errorf("the old schema still applies: %+v", checked)
	}
	k.refreshErr = errs.New(errs.NoLeader, "no leader")
	if _, err := b.Check(one, 3); errs.CodeOf(err) != errs.NoLeader {
		t.Errorf("with stale resources: %v", err)
	}
	k.refreshErr = nil // the change was lost together with the cluster's quorum
	if checked, err := b.Check(one, 3); err != nil || checked.Version != 3 {
		t.Errorf("with the latest available resources: %+v, %v", checked, err)
	}
}

func TestRequiredSchemas(t *testing.T) {
	b, _ := newTestRegistry(t, strings.Replace(placed, "MODE", "observe",
		1)+"---\nkind: topic\nname: orders\nschemas: required\n")
	for typ, want := range map[string]string{
		"Placed": "", "gesta.refused": "",
		"Plcaed": `streams[0].events[0].type is "Plcaed", which has no schema in topic orders; did you mean Placed?`,
	} {
		checked, err := b.Check(commit(t, "orders", typ, `{"buyer": "a"}`), 0)
		if got := ""; err != nil || checked.Err != nil && checked.Err.Error() != want ||
			checked.Err == nil && want != got {
			t.Errorf("%s: %v, %v", typ, checked.Err, err)
		}
	}
	if checked, _ := b.Check(commit(t, "others", "Anything", `{}`), 0); checked.Err != nil {
		t.Error("the requirement was applied to another topic")
	}
}

func TestCheckingAllocatesNothingWithoutSchemas(t *testing.T) {
	b, _ := newTestRegistry(t, strings.Replace(placed, "MODE", "enforce", 1))
	other := commit(t, "others", "Placed", `{}`)
	if n := testing.AllocsPerRun(100, func() { _, _ = b.Check(other, 0) }); n > 0 {
		t.Errorf("a commit to a topic without schemas costs %v allocations", n)
	}
}
