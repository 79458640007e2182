package resource

import (
	"strings"
	"testing"
)

func TestColumnListIsStoredAsAMapping(t *testing.T) {
	const view, sink = "{kind: view, name: v, topic: t, ", "{kind: subscription, name: s, topic: t, with_state: true, to: "
	for list, mapping := range map[string]string{
		view + "columns: [a, b: data.c.lower()]}":                     view + "columns: {a: data.a, b: data.c.lower()}}",
		view + "columns: [a, t: item], with_state: true, split: x}":   view + "columns: {a: state.a, t: item}, with_state: true, split: x}",
		view + "columns: [a: {type: decimal}]}":                       view + "columns: {a: {value: data.a, type: decimal}}}",
		view + "columns: [größe, in]}":                                view + `columns: {größe: 'data["größe"]', in: 'data["in"]'}}`,
		view + "columns: [a: {type: text}], rules: [{create: true}]}": view + "columns: {a: {type: text}}, rules: [{create: true}]}",

		sink + "{redis: {url: 'redis://r', prefix: p, columns: [a]}}}": sink +
			"{redis: {url: 'redis://r', prefix: p, columns: {a: state.a}}}}",
		sink + "{sqlite: {file: f.db, table: t, upsert: {id: key}, columns: [a: {type: int}]}}}": sink +
			"{sqlite: {file: f.db, table: t, upsert: {id: key}, columns: {a: {value: state.a, type: int}}}}}",
	} {
		got, err := Read(File{Text: []byte(list)})
		want, wantErr := Read(File{Text: []byte(mapping)})
		if err != nil || wantErr != nil {
			t.Fatalf("%s: got %v and %v, want no errors", list, err, wantErr)
		}
		if string(got[0].Spec) != string(want[0].Spec) || !got[0].ListsColumns() || want[0].ListsColumns() {
			t.Errorf("%s: got %s, want %s, and that only the first lists its columns", list, got[0].Spec, want[0].Spec)
		}
	}
}

func TestInvalidColumnList(t *testing.T) {
	for list, field := range map[string]string{
		"[]": "columns", "[a, a: key]": "columns.a", "[data.a]": "columns[0]", "[a, [b]]": "columns[1]",
		"[{a: x, b: y}]": "columns[0]", "[a: {typ: text}]": "columns.a.typ", "[key]": "columns.key", "[a: ]": "columns.a",
		"[a], rules: [{create: true}]": "columns.a.type",
	} {
		_, err := Read(File{Text: []byte("{kind: view, name: v, topic: t, columns: " + list + "}")})
		if err == nil || !strings.Contains(err.Error(), field+" ") {
			t.Errorf("%s: got %v, want a problem with %s", list, err, field)
		}
	}
}
