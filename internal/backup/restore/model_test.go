package restore_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/test/testkit"
)

var seeds = flag.Int("restore.seeds", 3, "number of seeds in TestRandomTimes")

var modelTopics = []string{"first", "second", "both"}

// stream identifies a stream of the model.
type stream struct{ topic, key string }

// model holds the IDs of the events of each stream that has any.
type model map[stream][]string

// change is an operation on the cluster with the state that resulted.
type change struct {
	done  time.Time // before the next operation
	state model
	// erased is set for an erasure. event is empty if it covered the whole stream.
	erased *stream
	event  string
}

// TestRandomTimes runs random operations on two shards with small segments, restores random times, and compares the
// reads with the model's state at that time, less the later erasures.
func TestRandomTimes(t *testing.T) {
	testkit.Slow(t, "restores many times")
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withTestEnv(t, 2, func(w *testEnv, s *server) {
				random := rand.New(rand.NewPCG(seed, 36))
				changes := runOperations(s, random, 50)
				s.finish()
				covered := slices.DeleteFunc(random.Perm(len(changes)), func(i int) bool { return !w.covers(changes[i].done) })
				if len(covered) < len(changes) {
					w.t.Fatalf("only %d of %d times are restorable", len(covered), len(changes))
				}
				for _, i := range append(covered[:4], len(changes)-1) {
					q := at(changes[i].done)
					if i == len(changes)-1 {
						q = restore.Request{}
					}
					q.EraseBlockedStreams = true
					restored, _ := w.restore(q)
					if got, want := readModel(restored), applyErasures(changes[i].state, changes[i+1:]); !reflect.DeepEqual(got, want) {
						w.t.Fatalf("after operation %d:\n got %v\nwant %v", i, got, want)
					}
					restored.stop()
				}
			})
		})
	}
}

// covers reports whether the backup offers a time. Entries that were rewritten before their upload leave a gap, for which
// a restore must fail.
func (w *testEnv) covers(t time.Time) bool {
	repo, err := w.repository()
	w.must(err)
	all, err := repo.Survey(w.t.Context())
	w.must(err)
	if slices.ContainsFunc(all[0].Catalog.Ranges(), func(r repository.Range) bool { return !t.Before(r.From) && !t.After(r.To) }) {
		return true
	}
	if _, err := w.prepare(newDisk(), at(t)); err == nil {
		w.t.Fatalf("%v can be restored, but the backup does not offer it", t)
	}
	return false
}

// runOperations changes the cluster n times.
func runOperations(s *server, random *rand.Rand, n int) (changes []change) {
	ctx, state := s.w.t.Context(), model{}
	create := func(topic string) {
		shards := map[string][]uint32{"first": {1}, "second": {2}, "both": {2, 1}}[topic]
		_, err := s.CreateTopic(ctx, topic, client.OnShards(shards...))
		s.w.must(err)
	}
	for _, topic := range modelTopics {
		create(topic)
	}
	for range n {
		var c change
		at := stream{modelTopics[random.IntN(len(modelTopics))], fmt.Sprint("k", random.IntN(3))}
		ids, choice := state[at], random.IntN(20)
		switch {
		case choice < 2 && len(ids) > 0:
			s.erase(at.topic, at.key)
			c.erased = &at
			delete(state, at)
		case choice < 4 && len(ids) > 1:
			i := random.IntN(len(ids) - 1)
			s.erase(at.topic, at.key, ids[i])
			c.erased, c.event, state[at] = &at, ids[i], slices.Delete(slices.Clone(ids), i, i+1)
		case choice < 6 && len(ids) > 0:
			_, err := s.DeleteStream(ctx, at.topic, at.key, false)
			s.w.must(err)
			delete(state, at)
		case choice < 7 && len(ids) > 0:
			_, err := s.DeleteTopicWithEvents(ctx, at.topic, false)
			s.w.must(err)
			advanceTime(settleTime)
			create(at.topic)
			maps.DeleteFunc(state, func(other stream, _ []string) bool { return other.topic == at.topic })
		default:
			state[at] = slices.Concat(ids, s.put(at.topic, at.key, 1+random.IntN(4)))
		}
		advanceTime(time.Duration(random.IntN(400)) * time.Millisecond)
		c.done, c.state = markTime(), maps.Clone(state)
		changes = append(changes, c)
	}
	return changes
}

// applyErasures applies later erasures to a state. The last event of a stream can be erased only with its stream.
func applyErasures(state model, later []change) model {
	result := maps.Clone(state)
	for _, c := range later {
		if c.erased == nil || len(result[*c.erased]) == 0 {
			continue
		}
		ids := result[*c.erased]
		if result[*c.erased] = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == c.event }); c.event == "" || c.event == ids[len(ids)-1] {
			delete(result, *c.erased)
		}
	}
	return result
}

// readModel reads all topics, and checks that reading by key agrees.
func readModel(s *server) model {
	state := model{}
	for _, topic := range modelTopics {
		for key, ids := range s.read(client.TopicScope(topic)) {
			state[stream{topic, key}] = ids
			s.wantStream(topic, key, ids)
		}
	}
	return state
}
