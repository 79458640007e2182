package view_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// defineTable appends the definition of a table with the columns a and b, as if a source captured it into the topic t.
func (m *member) defineTable() {
	text := tabledef.Type{Kind: tabledef.Text}
	table := &tabledef.Table{
		Name: "t", Topic: "t", Version: 1, Key: []string{"a"}, LastID: 2,
		Columns: []tabledef.Column{{ID: 1, Name: "a", Type: text}, {ID: 2, Name: "b", Type: text}},
	}
	data, err := json.Marshal(table)
	m.c.must(err)
	log, err := m.host.Router.Shard(1)
	m.c.must(err)
	e := &event.Event{ID: "definition", Type: tabledef.EventType, Data: data}
	_, err = log.Append(m.c.t.Context(), event.NewSystem(event.Tables, table.StreamKey(), event.Expect{}, e, nil))
	m.c.must(err)
}

// There is a stream for each sequence of three row events. The first ones expire, and then the second ones.
func TestExpiredViewsOfRowEventsEqualRebuiltOnes(t *testing.T) {
	events := [][2]string{
		{"RowUpdated", `{"after":{"a":"1","b":"shown"}}`},
		{"RowUpdated", `{"after":{"a":"2","b":"hidden"}}`},
		{"RowUpdated", `{"after":{"a":"3"},"unchanged":["b"]}`},
		{"RowDeleted", `{"before":{"a":"1"}}`},
		{"gesta.refused", refusal},
	}
	shapes := map[string]string{
		"captured": "captured: true",
		"filtered": `captured: true, where: 'data.after.b != "hidden"'`,
		"merged":   `columns: {a: data.after.a, b: data.after.b}, delete: 'type == "RowDeleted"'`,
	}
	streams := len(events) * len(events) * len(events)
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n, o := c.members[0], &oracle{cluster: c}
		define := func(suffix string) {
			for name, shape := range shapes {
				c.apply(fmt.Sprintf("{kind: view, name: %s, topic: t, %s}", name+suffix, shape))
			}
			c.awaitReady()
		}
		c.apply("{kind: topic, name: t}")
		n.defineTable()
		for place := 1; place < streams; place *= len(events) {
			for i := range streams {
				e := events[i/place%len(events)]
				c.put("t", fmt.Sprint(i), e[0], e[1])
			}
			c.sealSegment()
		}
		define("")
		for _, retained := range []int{2, 1} {
			o.expireUpTo(retained * streams)
			define(fmt.Sprint(retained))
			for name := range shapes {
				const sql = "select * from %s order by key"
				rebuilt := fmt.Sprint(name, retained)
				n.want(name, fmt.Sprintf(sql, name), n.rows(fmt.Sprintf(sql, rebuilt), rebuilt)...)
			}
		}
	})
}
