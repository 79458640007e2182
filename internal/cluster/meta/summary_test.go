package meta

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// encoded returns the stored form of a state.
func encoded(t *testing.T, s *state) string {
	t.Helper()
	body, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// applying returns the command that applies one resource.
func applying(kind, name, spec string) command {
	return command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{{Kind: kind, Name: name, Spec: []byte(spec)}}}}
}

// commandsFor returns commands that create or change one item of each collection, and others that delete the items.
func commandsFor(name string) (changes, deletions []command) {
	used, applied := name+"-used", name+"-applied"
	return []command{
		{CreateTopic: &Topic{Name: name, Shard: firstShard}},
		{CreateTopic: &Topic{Name: used}, Layout: &Layout{Partitions: 2}, Recreate: true},
		{UseTopics: []string{used}},
		{SetCursor: &setCursor{Cursor: Cursor{Name: name, Position: "p"}}},
		applying(resource.KindTopic, applied, `{}`),
		applying(resource.KindSchema, name, `{"topic":"`+name+`","type":"A"}`),
		applying(resource.KindSubscription, name, `{"topic":"a"}`),
		applying(resource.KindSubscription, name, `{"topic":"b"}`),
		{Pause: &pause{Refs: []ref{{resource.KindSubscription, name}}, On: true}},
		{Access: &authz.Change{Issue: &authz.IssuedToken{Name: name}}},
		{Access: &authz.Change{Rotate: &authz.Rotation{Name: name, Overlap: time.Hour}, Time: time.Unix(1, 0).UTC()}},
		{Access: &authz.Change{Block: &authz.Block{Subject: name}}},
	}, []command{
		{DeleteTopic: &name},
		{DeleteTopic: &applied},
		{DropTopic: &used},
		{CloseTopic: &topicOnShard{used, 1}},
		{CloseTopic: &topicOnShard{used, 2}},
		{DeleteCursor: &name},
		{DeleteResource: &resourceDeletion{Ref: ref{resource.KindSchema, name}}},
		{DeleteResource: &resourceDeletion{Ref: ref{resource.KindSubscription, name}}},
		{Access: &authz.Change{Revoke: &name}},
		{Access: &authz.Change{Unblock: &name}},
	}
}

// newCatalog returns the catalog of a cluster with two shards, and a function that applies a command to it.
func newCatalog(t *testing.T) (*catalog, func(command) error) {
	c, s := &catalog{}, withShards(2)
	s.Feature = MaxFeatureLevel
	c.setState(s)
	return c, func(change command) error {
		next, rejection := applyCommand(t, c.state.Load(), change)
		c.setState(next)
		return rejection
	}
}

// TestSummaryMatchesTheState compares the summary after each random command with a scan of the state.
func TestSummaryMatchesTheState(t *testing.T) {
	c, apply := newCatalog(t)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 1000 {
		name := fmt.Sprint("n", random.IntN(4))
		changes, deletions := commandsFor(name)
		all := append(slices.Concat(changes, deletions), applying(resource.KindTopic, name, `{"kafka":{"topic":"k"}}`),
			applying(resource.KindTopic, name+"-applied", `{"schemas":"required"}`))
		_ = apply(all[random.IntN(len(all))])

		s := c.state.Load()
		bytes, specBytes, types := s.Access.Growth(authz.State{}), 0, 0
		byShard, kafka, deleting, ids := map[uint32][]string{}, map[string]uint32{}, map[string][]uint32{}, map[string]int{}
		for name, topic := range s.Topics.All() {
			bytes += topicBytes(name, &topic)
			for _, shard := range topic.shards() {
				byShard[shard] = append(byShard[shard], name)
			}
			if topic.Kafka != "" {
				kafka[name] = topic.Shard
			}
		}
		for name, cursor := range s.Cursors.All() {
			bytes += cursorBytes(name, &cursor)
		}
		var forWorkers []resource.Resource
		for _, r := range s.Resources.All() {
			if r.Kind != resource.KindTopic || string(r.Version().Spec) != "{}" {
				forWorkers = append(forWorkers, r)
			}
			bytes, types = bytes+resourceBytes(&r), types+len(describedTypes(&r))
			ids[r.ID]++
			for _, v := range r.Versions {
				specBytes += len(v.Spec)
			}
		}
		for name, left := range s.Dropped.All() {
			if len(left) > 0 {
				deleting[name] = left
			}
		}
		x, listed := &s.summary, map[uint32][]string{}
		for shard, names := range x.byShard {
			listed[shard] = names.Keys()
		}
		got := fmt.Sprint(x.bytes, x.specBytes, x.eventTypes.total, listed, x.kafkaBacked, x.deleting, maps.Collect(x.resourceIDs.counts.All()), listResources(x.forWorkers, ""))
		if want := fmt.Sprint(bytes, specBytes, types, byShard, kafka, deleting, ids, forWorkers); got != want {
			t.Fatalf("after command %d, the summary is\n%s, want\n%s", i, got, want)
		}
	}
}

// TestCommandCostDoesNotGrow measures the memory that each kind of command allocates in a small state and in one that
// is 40 times as large. A restart applies the same commands.
func TestCommandCostDoesNotGrow(t *testing.T) {
	c, apply := newCatalog(t)
	var kinds []command
	measure := func(from, to int, deleting bool) []uint64 {
		var cost []uint64
		for i := from; i < to; i++ {
			changes, deletions := commandsFor(fmt.Sprint("n", i))
			if kinds = changes; deleting {
				kinds = append(changes, deletions...)
			}
			cost = append(cost, make([]uint64, len(kinds)-len(cost))...)
			for k, change := range kinds {
				var before, after runtime.MemStats
				if deleting {
					runtime.ReadMemStats(&before)
				}
				if err := apply(change); err != nil {
					t.Fatal(err)
				}
				if deleting { // as a watcher would
					c.SubscribedTopics()
					c.Topics("", "", 10)
					runtime.ReadMemStats(&after)
					cost[k] += after.TotalAlloc - before.TotalAlloc
				}
			}
		}
		return cost
	}
	measure(0, 20, false)
	small := measure(20, 40, true)
	measure(40, 820, false)
	for k, large := range measure(820, 840, true) {
		if large > 3*small[k] {
			payload, _ := json.Marshal(kinds[k])
			t.Errorf("%s allocates %d bytes in a large state and %d in a small one", payload, large/20, small[k]/20)
		}
	}
}
