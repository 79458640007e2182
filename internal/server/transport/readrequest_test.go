package transport

import (
	"reflect"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestReadRequestCarriesFlags checks that each flag of a read that affects its events reaches the other node.
func TestReadRequestCarriesFlags(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[event.ReadSpec]()) {
		if field.Type.Kind() != reflect.Bool || field.Name == "Quiet" { // Quiet only omits progress reports
			continue
		}
		spec := event.ReadSpec{Scope: event.ScopeAll}
		reflect.ValueOf(&spec).Elem().FieldByIndex(field.Index).SetBool(true)
		q, err := readRequest(1, &spec)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := new(Transport).readSpec(q); err != nil || !reflect.ValueOf(got).FieldByIndex(field.Index).Bool() {
			t.Errorf("%s is lost: %v", field.Name, err)
		}
	}
}

// TestReadRequestKeepsQuery checks that no node serves a read without the whole of its query.
func TestReadRequestKeepsQuery(t *testing.T) {
	want := event.Query{{Types: [][]byte{[]byte("T")}, Tags: [][]byte{[]byte("x")}}, {}}
	q, _ := readRequest(1, &event.ReadSpec{Scope: event.ScopeAll, Query: want, Commits: true})
	if got, err := new(Transport).readSpec(q); err != nil || !reflect.DeepEqual(got.Query, want) {
		t.Errorf("got %s, %v", got.Query, err)
	}
	q.GetQuery()[1].ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	if _, err := new(Transport).readSpec(q); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("an item with an unknown field: %v", err)
	}
}
