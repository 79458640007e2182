package queries

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestTablesReportPrimaryKeys(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: plain, topic: t, columns: {item_index: data.a, offset: data.a}}")
		f.apply("{kind: view, name: items, topic: t, split: data.items, columns: {n: item}}")
		f.apply("{kind: view, name: history, topic: t, per_event: true, columns: {a: data.a}}")
		got := map[string]string{}
		for _, table := range must(f.Tables(t.Context()))(t) {
			got[table.Name] = strings.Join(table.PrimaryKey, " ")
		}
		want := map[string]string{"events": "topic key offset", "plain": "key", "items": "key item_index", "history": "key offset"}
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// wantObserved compares all observed types, as VIEW.COLUMN:TYPE.
func (f *fixture) wantObserved(want string) {
	f.t.Helper()
	var observed []string
	for _, table := range must(f.Tables(f.t.Context()))(f.t) {
		for _, c := range table.Columns {
			if observedType, ok := table.ObservedTypes[c.Name]; ok {
				observed = append(observed, fmt.Sprintf("%s.%s:%s", table.Name, c.Name, observedType))
			}
		}
	}
	if got := strings.Join(observed, " "); got != want {
		f.t.Errorf("observed %q, want %q", got, want)
	}
}

func TestObservedTypesFollowTheRows(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: a-b, topic: t, columns: {order: data.a, declared: {value: data.b, type: integer}}}")
		f.wantObserved("")
		for _, step := range []struct{ key, value, want string }{
			{"k0", "null", ""},
			{"k1", "10", "a-b.order:integer"},
			{"k2", "20.5", "a-b.order:real"},
			{"k1", `"ten"`, ""},
			{"k2", "[1]", "a-b.order:text"},
		} {
			f.put("t", step.key, `{"b": 1, "a": `+step.value+"}")
			f.wantObserved(step.want)
		}
	})
}

func TestObservedTypesComeFromBothEndsOfAView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: v, topic: t, split: data.items, columns: {a: item.a, b: item.b, c: item.c}}")
		gap := strings.Repeat("{},", 999)
		f.put("t", "k", `{"items": [{"a": 1},`+gap+`{"b": 1},`+gap+`{"c": 1}]}`)
		f.wantObserved("v.a:integer v.c:integer")
	})
}

func TestObservedTypesNeedNoQuorum(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Options = []node.Option{node.WithViews(viewnode.Start)}
		c.Start()
		f := &fixture{c.Node("n1").PinnedClient(), t, c.Node("n1")}
		f.apply("{kind: view, name: v, topic: t, columns: {a: data.a}}")
		f.put("t", "k", `{"a": 1}`)
		f.want("1", "select a from v")
		c.Settle() // another node may have answered while this one was building the view
		c.Crash("n2", "n3")
		f.wantObserved("v.a:integer")
	})
}
