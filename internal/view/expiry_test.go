package view_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

type countedSchemas struct {
	event.SchemaView
	m *member
}

func (s countedSchemas) Latest(recorded []byte, v *eventwire.View) ([]byte, error) {
	s.m.mapped.Add(1)
	if notify := s.m.onMapped.Load(); notify != nil {
		(*notify)()
	}
	return s.SchemaView.Latest(recorded, v)
}

// expireUpTo expires the oldest events of the topic t, at most until a number of them remains.
func (o *oracle) expireUpTo(events int) {
	before := len(o.read("t"))
	o.apply(fmt.Sprintf("{kind: topic, name: t, keep: {events: %d}}", events), client.Immediately())
	o.Await("events have expired", func() bool {
		o.skipped.Add(int64(time.Hour))
		wait(10 * time.Second)
		return len(o.read("t")) < before
	})
	o.apply("{kind: topic, name: t, keep: {events: 1000000}}")
}

func TestExpiryReadsOneEventOfEachStream(t *testing.T) {
	const streams, views = 5, 2
	for _, retained := range []int{6, 60} {
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n, o := c.members[0], &oracle{cluster: c}
			c.apply("{kind: view, name: latest, topic: t, columns: {n: data.n, never: data.never}}\n---\n" +
				"{kind: view, name: items, topic: t, split: data.list, columns: {n: item}}")
			for _, events := range []int{20, retained} {
				for i := range streams {
					c.put("t", fmt.Sprint(i), "Set", slices.Repeat([]string{`{"n":1,"list":[1,2]}`}, events)...)
				}
				c.sealSegment()
			}
			n.rows("select 1", "latest", "items")
			n.mapped.Store(0)
			o.expireUpTo(streams * retained)
			n.want("latest", "select sum(n) from latest", fmt.Sprint(streams))
			n.want("items", "select sum(n) from items", fmt.Sprint(3*streams))
			if got := n.mapped.Load(); got != streams*views {
				t.Errorf("with %d events in each stream, the expiry evaluated %d, want %d", retained, got, streams*views)
			}
		})
	}
}

// sealSegment ends the current segment, which an erasure does, so that its events can expire.
func (c *cluster) sealSegment() {
	key := client.NewID()
	c.put("other", key, "Set", "1")
	c.eraseCompletely("other", key)
}

// The streams are short, and set few columns, so that expiry changes some rows and leaves others.
func TestExpiredViewsEqualRebuiltOnes(t *testing.T) {
	shapes := map[string]string{"merged": "", "items": "split: data.list,", "log": "per_event: true,"}
	for seed := range testkit.Seeds(1) {
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n, o := c.members[0], &oracle{cluster: c, random: rand.New(rand.NewPCG(uint64(seed), 3))}
			for name, shape := range shapes {
				for _, suffix := range []string{"", "_rebuilt"} {
					c.apply(fmt.Sprintf(`{kind: view, name: %s, topic: t, types: [Set], where: "!has(data.skip)", %s `+
						`delete: data.gone, columns: {a: data.a, b: {value: data.b, type: integer}}}`, name+suffix, shape))
				}
			}
			const events = 240
			o.putSparse(events)
			for range 2 {
				o.putSparse(events)
				n.rows("select 1", "merged", "items", "log")
				o.expireUpTo(events / 2)
				o.eraseInnerEvents()
				for name := range shapes {
					c.rebuild(name + "_rebuilt")
				}
				c.awaitReady()
				for name := range shapes {
					const sql = "select * from %s order by 1, 2, 4"
					n.want(name, fmt.Sprintf(sql, name), n.rows(fmt.Sprintf(sql, name+"_rebuilt"), name+"_rebuilt")...)
				}
			}
		})
	}
}

// putSparse appends events that each set few fields.
func (o *oracle) putSparse(events int) {
	payloads := []string{
		`{}`, `{"a":N}`, `{"a":N,"b":N}`, `{"a":null}`, `{"b":N}`, `{"b":null}`, `{"b":"badN"}`, `{"a":N,"skip":true}`,
		`{"list":[N,N]}`, `{"list":[N],"a":N}`, `{"list":[]}`, `{"list":N}`, `{"gone":true}`, `{"gone":N}`,
	}
	for i := range events {
		key := fmt.Sprint(o.random.IntN(events / 4))
		data := strings.ReplaceAll(payloads[o.random.IntN(len(payloads))], "N", fmt.Sprint(i))
		o.put("t", key, []string{"Set", "Set", "Set", "Other"}[o.random.IntN(4)], data)
		if o.random.IntN(40) == 0 {
			_, err := o.db.DeleteStream(o.t.Context(), "t", key, false)
			o.must(err)
		}
	}
	o.sealSegment()
}

// eraseInnerEvents erases events that may hide the values of earlier ones.
func (o *oracle) eraseInnerEvents() {
	all := o.read("t")
	for i := 1; i < len(all)-1; i++ {
		e := all[i]
		hides := strings.Contains(string(e.Data), "null") || strings.Contains(string(e.Data), `"gone":true`)
		if hides && all[i-1].Key == all[i+1].Key {
			_, err := o.db.Erase(o.t.Context(), "t", []string{e.Key}, client.EraseOptions{Events: []string{e.ID}})
			o.must(err)
		}
	}
}
