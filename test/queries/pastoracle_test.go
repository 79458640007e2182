package queries

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// pastViews has a view of each shape. The first four read the topic t.
const pastViews = `
{kind: view, name: patched, topic: t, history: true, delete: data.gone, columns: {n: data.n, note: data.note}, indexes: [[note]]}
---
{kind: view, name: logged, topic: t, history: true, per_event: true, columns: {n: data.n, note: data.note}}
---
{kind: view, name: items, topic: t, history: true, split: data.items, columns: {n: item, note: data.note}}
---
kind: view
name: counted
topic: t
history: true
columns: {n: {type: integer, initial: 0}, note: {type: text}}
rules:
  - {where: data.gone, delete: true}
  - {where: data.n > 4, create: true, set: {n: row.n + int(data.n)}}
  - {set: {note: data.note}}
---
` + walletsView

type pastEvent struct {
	N     int64  `json:"n"`
	Note  string `json:"note"`
	Items []int  `json:"items"`
	Gone  bool   `json:"gone"`
}

// pastOracle applies random operations to three nodes with three shards, and compares queries of the past with a fold of
// the retained events up to their time.
type pastOracle struct {
	*fixture
	cluster *testcluster.Cluster
	random  *rand.Rand
	moments []time.Time
	erased  []string
}

func TestPastEqualsFoldOfEarlierEvents(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Options = []node.Option{node.WithViews(viewnode.Start)}
		c.Start()
		o := &pastOracle{fixture: &fixture{c.Client(), t, c.Node("n1")}, cluster: c, random: rand.New(rand.NewPCG(testkit.Seed(), 71))}
		must(o.AddShard(t.Context(), 3))(t)
		must(o.AddShard(t.Context(), 1))(t) // two nodes read it remotely
		o.apply("{kind: topic, name: t, shards: [1, 2, 3]}\n---\n{kind: topic, name: wallet, shards: [1, 2]}")
		o.serve(wallets(0, 1, func() {}))
		o.write()
		o.apply(pastViews)
		operations := []func(){o.eraseStream, o.eraseStream, o.eraseEvent, o.eraseEvent, o.eraseEvent, o.deleteWallet, o.crash, o.rebuildOne}
		for _, i := range slices.Concat(o.random.Perm(len(operations)), o.random.Perm(len(operations))) {
			o.write()
			operations[i]()
			o.check(c.Nodes()[o.random.IntN(3)])
		}
		for _, n := range c.Nodes() {
			n.Await("the files lack the erased notes", func() bool { return viewFilesContain(t, n, o.erased...) == "" })
		}
	})
}

func (o *pastOracle) key() string { return fmt.Sprint("k", o.random.IntN(6)) }

func (o *pastOracle) write() {
	for range 8 {
		note := func() string { return fmt.Sprintf("z%016x", o.random.Uint64()) }
		commit := client.Append{Topic: "t", Key: o.key()}
		for range 1 + o.random.IntN(3) {
			e := pastEvent{o.random.Int64N(10), note(), o.random.Perm(o.random.IntN(3)), o.random.IntN(8) == 0}
			commit.Events = append(commit.Events, client.Event{Type: "Changed", Data: must(json.Marshal(e))(o.t)})
		}
		must(o.Append(o.t.Context(), commit))(o.t)
		o.pay(o.key(), o.random.Int64N(10), note())
		<-time.After(time.Millisecond)
		o.moments = append(o.moments, time.Now())
		<-time.After(time.Millisecond)
	}
}

// read returns the retained events of a topic, with those of each stream in order.
func (o *pastOracle) read(topic string) (all []client.Recorded) {
	for e, err := range o.Read(o.t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
		all = append(all, *must(e, err)(o.t))
	}
	return all
}

// erase erases a stream or one of its events, and waits until readers no longer receive them.
func (o *pastOracle) erase(options client.EraseOptions, events ...client.Recorded) {
	topic := events[0].Topic
	must(o.Erase(o.t.Context(), topic, []string{events[0].Key}, options))(o.t)
	o.cluster.Await("the events are removed", func() bool {
		return !slices.ContainsFunc(o.read(topic), func(e client.Recorded) bool { return e.ID == events[0].ID })
	})
	for _, e := range events {
		var data pastEvent
		if json.Unmarshal(e.Data, &data) == nil {
			o.erased = append(o.erased, data.Note)
		}
	}
}

// stream returns the events of a random stream that are not tombstones.
func (o *pastOracle) stream(topic string) []client.Recorded {
	key := o.key()
	return slices.DeleteFunc(o.read(topic), func(e client.Recorded) bool { return e.Key != key || e.Type == event.Tombstone })
}

func (o *pastOracle) eraseStream() {
	if events := o.stream(pick(o.random, "t", "wallet")); len(events) > 0 {
		o.erase(client.EraseOptions{Now: true}, events...)
	}
}

func (o *pastOracle) eraseEvent() {
	if events := o.stream("t"); len(events) > 1 {
		e := events[o.random.IntN(len(events)-1)]
		o.erase(client.EraseOptions{Events: []string{e.ID}, Now: true}, e)
	}
}

func (o *pastOracle) deleteWallet() {
	_, err := o.DeleteEntity(o.t.Context(), client.Deletion{Kind: "wallet", Key: o.key()})
	if code := client.CodeOf(err); err != nil && code != client.CodeNotFound && code != client.CodeGone {
		o.t.Fatal(err)
	}
}

// crash restarts a node, which may lose its views.
func (o *pastOracle) crash() {
	n := o.cluster.Nodes()[o.random.IntN(3)]
	n.Crash()
	if o.random.IntN(2) == 0 {
		if err := os.RemoveAll(filepath.Join(n.Config.Data, "views")); err != nil {
			o.t.Fatal(err)
		}
	}
	n.Start()
	for shard := range uint32(3) {
		o.cluster.Leader(shard + 1)
	}
	o.awaitViews()
}

func (o *pastOracle) rebuildOne() {
	o.rebuild(pick(o.random, "patched", "logged", "items", "counted", "wallets"))
}

func (o *pastOracle) check(n *testcluster.Node) {
	reader := &fixture{n.PinnedClient(), o.t, n}
	events := slices.Concat(o.read("t"), o.read("wallet"))
	for range 4 {
		when := o.moments[o.random.IntN(len(o.moments))]
		at := "time:" + when.Format(time.RFC3339Nano)
		earlier := slices.DeleteFunc(slices.Clone(events), func(e client.Recorded) bool { return e.RecordedTime.After(when) })
		counted := reader.run(client.Query{SQL: "select count(*) from events", At: at})
		if got := format(counted.Rows); got != fmt.Sprint(len(earlier)) {
			o.t.Fatalf("%s has %s events at %s, want %d", n.Name, got, at, len(earlier))
		}
		for view, want := range foldPast(earlier) {
			point := pick(o.random, at, "pos:"+counted.Position)
			reader.wantAt(want, point, "select key, revision, n, note from "+view+" order by 1, 2, 3")
		}
	}
	if o.t.Failed() {
		o.t.FailNow()
	}
}

// foldPast returns the formatted rows of each view.
func foldPast(events []client.Recorded) map[string]string {
	views := map[string]map[string][][]any{"patched": {}, "logged": {}, "items": {}, "counted": {}, "wallets": {}}
	for _, e := range events {
		var data pastEvent
		_ = json.Unmarshal(e.Data, &data) // a tombstone has no data
		set := func(view string, n int64, note any) {
			views[view][e.Key] = [][]any{{e.Key, int64(e.Revision), n, note}}
		}
		previous := func(view string) (n int64, note any) {
			if rows := views[view][e.Key]; len(rows) > 0 {
				return rows[0][2].(int64), rows[0][3]
			}
			return 0, nil
		}
		if e.Type == event.Tombstone {
			for view := range views {
				if (view == "wallets") == (e.Topic == "wallet") {
					delete(views[view], e.Key)
				}
			}
			continue
		}
		if e.Topic == "wallet" {
			sum, _ := previous("wallets")
			set("wallets", sum+data.N, data.Note)
			continue
		}
		set("patched", data.N, data.Note)
		views["logged"][e.Key] = append(views["logged"][e.Key], views["patched"][e.Key]...)
		delete(views["items"], e.Key)
		for item := range int64(len(data.Items)) {
			views["items"][e.Key] = append(views["items"][e.Key], []any{e.Key, int64(e.Revision), item, data.Note})
		}
		if data.Gone {
			delete(views["patched"], e.Key)
		}
		exists := len(views["counted"][e.Key]) > 0
		switch sum, note := previous("counted"); {
		case data.Gone && exists:
			delete(views["counted"], e.Key)
		case data.N > 4:
			set("counted", sum+data.N, note)
		case exists:
			set("counted", sum, data.Note)
		}
	}
	formatted := map[string]string{}
	for view, streams := range views {
		var all []string
		for _, key := range slices.Sorted(maps.Keys(streams)) {
			all = append(all, format(streams[key]))
		}
		formatted[view] = strings.Join(all, ";")
	}
	return formatted
}
