package resource

import (
	"maps"
	"slices"
	"testing"
)

// If this name changes, an upgrade rebuilds the views of every started application.
func TestStartedViewNameIsStable(t *testing.T) {
	const want = "v@302734577a3f"
	for _, fields := range []string{
		"topic: t, with_state: true, state_version: 2, columns: {a: {value: state.a, type: decimal}, b: state.b > 1}",
		"columns: {b: {value: state.b > 1}, a: {type: decimal, value: state.a}}, history: false, was: u, " +
			"state_version: 2, with_state: true, topic: t",
	} {
		all, err := Read(File{Text: []byte("{kind: view, name: v, " + fields + "}")})
		if err != nil {
			t.Fatal(err)
		}
		if d, err := all[0].AsStartedView(); err != nil || d.Name != want || d.PreviousName != "" {
			t.Errorf("%s: got %+v, %v; want %s", fields, d, err, want)
		}
	}
}

func FuzzParseTables(f *testing.F) {
	for _, tables := range []string{
		"", "a", "b@0123456789ab,a@0123456789ab", "a@0123456789ab,a@ba9876543210", "events@0123456789ab", "@0123456789ab",
	} {
		f.Add(tables)
	}
	f.Fuzz(func(t *testing.T, tables string) {
		names, err := ParseTables(tables)
		if err != nil {
			return
		}
		for plain := range names {
			if err := CheckName(KindView, plain); err != nil {
				t.Errorf("%q is accepted: %v", tables, err)
			}
		}
		if again := FormatTables(slices.Collect(maps.Values(names))); len(again) != len(tables) {
			t.Errorf("%q is formatted as %q, want the same names", tables, again)
		}
	})
}
