package builds

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestRehearsalListsWhatItCannotCheck(t *testing.T) {
	const (
		schema   = "{kind: schema, name: changed, topic: user, type: Changed, versions: {0: {json: {type: object}}"
		observed = schema + "}}"
		enforced = schema + "}, mode: enforce}"
		migrated = schema + ", 1: {json: {type: object}, migrate: {}}}}"
	)
	type edit = func(*gestav1.EntityKind)
	setTimers := func(k *gestav1.EntityKind) { k.Sends = []string{"user"} }
	addField := func(k *gestav1.EntityKind) { k.Commands[0].Schema = objectSchema("email", "nick") }
	addCommand := func(k *gestav1.EntityKind) { k.Commands = append(k.Commands, &gestav1.CommandType{Name: "Remind"}) }
	convert := func(k *gestav1.EntityKind) { k.State.Reads = []uint32{1} }
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		running := first().start(t, n)
		expect := func(want string, b build, edits ...edit) {
			t.Helper()
			d := b.declaration()
			for _, edit := range edits {
				edit(d.Kinds[0])
			}
			r, err := gestav1.NewBuildsClient(running.conn).CheckStart(running.ctx, &gestav1.CheckStartRequest{Declaration: d})
			must(t, err)
			var got []string
			for _, f := range r.Findings {
				if f.Type == "unchecked" || f.Fails {
					got = append(got, f.Subject)
				}
			}
			expectMessage(t, got, want)
		}
		expect("", first(), setTimers)
		expect("", first(), addField, addCommand)
		expect("may send the field nick in command Change", first(), setTimers, addField)
		expect("may send command Remind", first(), setTimers, addCommand)
		expect("converts state version 1", second(), convert)
		expect("", second(observed))
		expect("schema changed may reject", first(enforced))
		expect("migrations of schema changed", first(migrated))
		expect("", first(exactEmail))
		apply(t, n, "{kind: topic, name: guest, writers: handler}")
		expect("only on the latest entities", first("{kind: unique, name: guest, topic: guest, value: key}"))

		apply(t, n, enforced)
		expect("", first(enforced))
		expect("schema changed may reject", second())
		apply(t, n, migrated)
		expect("", second(migrated))
	})
}
