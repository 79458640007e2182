package cli

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestRehearsalEvaluatesConstraintsOnAllEntities(t *testing.T) {
	const topic = "{kind: topic, name: item, writers: handler}\n---\n"
	unique := func(value string) string {
		return topic + "{kind: unique, name: number, topic: item, value: '" + value + "'}"
	}
	b := newBlog(t)
	store := func(key string, count int) {
		a := client.Append{Topic: "item", Key: key}
		for range count {
			a.Events = append(a.Events, client.Event{Type: "Saved", ContentType: "application/json", Data: []byte("{}")})
		}
		b.must(b.db.Append(t.Context(), a))
	}
	store("old", 1)
	store("1", 250) // the server samples only these events
	b.deployTyped(typedBuild{state: noteField})
	candidate := func(value, note string) typedBuild {
		data := fmt.Sprintf(`{"note":%q}`, note)
		return typedBuild{started: true, version: 1, state: noteField, data: data, resources: unique(value)}
	}
	b.rehearseTyped(candidate("key", "1"), "allowed", "item")
	b.wantText(b.rehearseTyped(candidate("int(key)", "1"), "constraint! allowed", "item"), `"key":"old"`)
	b.rehearseTyped(candidate("has(state.note) ? int(state.note) : 0", "x"), "constraint! allowed", "item")
	b.rehearseTyped(candidate("has(state.note) ? 0 : int(key)", "1"), "allowed unchecked", "item")

	const replaced = `key == "old" ? int(key) : 0`
	b.apply(unique(replaced))
	b.apply(unique("key"))
	b.rehearseTyped(candidate(replaced, "1"), "allowed skipped!", "item")
}
