package view_test

import (
	"math"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
)

const int64Views = `
{kind: view, name: compared, topic: tab, with_state: true, columns: {v: 'state.revision == "0" ? "settled" : "open"'}}
---
{kind: view, name: joined, topic: tab, with_state: true, split: '[state.revision]', columns: {v: '"#" + item'}}
---
{kind: view, name: copied, topic: tab, with_state: true, columns: {v: state.revision, zero: state.revision == 0}}
---
{kind: view, name: typed, topic: tab, with_state: true, columns: {v: {value: state.revision, type: text}, kind: state.type}}
---
{kind: view, name: other, topic: account, with_state: true, columns: {v: 'state.sum == "0" ? "text" : "number"'}}`

func TestInt64OfStateAlsoActsAsText(t *testing.T) {
	type message = *gestav1.EntityState // any message with a uint64
	tab := &client.Entity[message, message, message]{
		Kind: "tab", New: func() message { return &gestav1.EntityState{} },
		Decide: func(_, c message, _ *client.About) (client.Decision[message], error) {
			return client.Decision[message]{Events: []message{c}}, nil
		},
		Fold:     func(_, e message) message { return e },
		Commands: client.Commands[message]{"Set": {}}, Events: client.Events[message]{"Set": {0: {}}},
	}
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.serve(tab)
		c.serve(accounts(1, 0, 1))
		c.apply(int64Views)
		c.deposit("ann", 0, "")
		for key, value := range map[string]uint64{"a": 0, "b": math.MaxUint64} {
			_, err := tab.Send(t.Context(), c.db, key, &gestav1.EntityState{Revision: value}, "")
			c.must(err)
		}
		for name, rows := range map[string]string{
			"compared": "settled,open", "joined": "#0,#18446744073709551615", "copied": "0,18446744073709551615",
			"typed": "0,18446744073709551615", "other": "number",
		} {
			n.want(name, "select group_concat(v order by key) from "+name, rows)
		}

		n.Stop()
		n.Start()
		table := n.store.Catalog().Tables["copied"]
		for i, column := range table.Columns {
			got, onlyNumbers := table.HasInt64(i)
			if onlyNumbers {
				t.Errorf("%s has only numbers after a restart; want it to remember the text of the large uint64", column.Name)
			}
			if want := column.Name == "v"; got != want {
				t.Errorf("HasInt64 of %s after a restart: got %t, want %t", column.Name, got, want)
			}
		}
	})
}
