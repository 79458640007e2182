package derived

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

const copyAllSpec = "topic: made\nevents: {topic: orders}\n"

const largeItems = `topic: made
events: {topic: orders, types: [OrderPlaced], split: data.items, where: item.price > 50, key: item.sku, type: ItemOrdered, data: '{"order": key, "n": item.n}'}
`

// TestExactlyOnce appends orders to three shards while two workers, which restart at random, split them into items. In
// the end, every stream must have the same events as a simple loop over the orders produces, once each and in order.
func TestExactlyOnce(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			log := newMemLog(1, 2, 3)
			log.topic("orders", 1, 2, 3)
			workers := []*worker{derive(t, log, largeItems, 0, 2), derive(t, log, largeItems, 1, 2)}
			for _, w := range workers {
				w.limits.CommitEvents = 5 // forces orders to be split across commits
				w.mustOpen()
			}
			want, total := map[string][]string{}, 0 // expected items of each order, by stream
			for n := range 60 {
				var commit []eventwire.Recorded
				shard := uint32(1 + r.IntN(3))
				for range 1 + r.IntN(3) {
					order := fmt.Sprintf("%d-%d", shard, r.IntN(4))
					var items []string
					for i := range r.IntN(12) {
						sku, price := fmt.Sprint("sku-", r.IntN(6)), r.IntN(100)
						items = append(items, fmt.Sprintf(`{"sku":"%s","price":%d,"n":%d}`, sku, price, 100*n+i))
						if price > 50 {
							want[sku+" of "+order] = append(want[sku+" of "+order], fmt.Sprint(100*n+i))
							total++
						}
					}
					commit = append(commit, orderPlaced(order, `{"items":[`+strings.Join(items, ",")+`]}`))
				}
				log.append(shard, commit...)
				if w := workers[r.IntN(2)]; r.IntN(3) == 0 {
					w.mustOpen()
				} else if _, err := w.next(); err != nil {
					t.Fatal(err)
				}
			}
			for len(workers[0].events())+len(workers[1].events()) < total {
				for _, w := range workers {
					if w.lagging() {
						if _, err := w.next(); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			chunks, ids := map[string][]string{}, map[string]bool{}
			for _, w := range workers {
				for _, e := range w.events() {
					var data struct {
						Order string
						N     int
					}
					if err := json.Unmarshal(e.Data, &data); err != nil || ids[e.ID] {
						t.Fatalf("%s: %v", formatEvent(&e), err)
					}
					ids[e.ID] = true
					stream := e.Key + " of " + data.Order
					chunks[stream] = append(chunks[stream], fmt.Sprint(data.N))
				}
			}
			if diff := cmp.Diff(want, chunks); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// lagging reports whether there are events that the worker has not read.
func (w *worker) lagging() bool {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	at, _ := w.checkpoint["at"].(map[string]any)
	for number, s := range w.log.shards {
		var p progress
		if token, _ := at[fmt.Sprint(number)].(string); token != "" {
			if err := p.UnmarshalText([]byte(token)); err != nil {
				w.t.Fatal(err)
			}
		}
		if p.Offset+1 < s.next {
			return true
		}
	}
	return false
}

// TestCommitsAreNotSplit verifies that the results of one commit are written in one commit.
func TestCommitsAreNotSplit(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	const each = 100
	for n := range 8 {
		commit := make([]eventwire.Recorded, each)
		for i := range commit {
			commit[i] = orderPlaced(fmt.Sprint(i), fmt.Sprint(n))
		}
		log.append(1, commit...)
	}
	w := derive(t, log, copyAllSpec, 0, 1)
	w.mustOpen()
	w.until(8 * each)
	for _, c := range w.commits {
		if len(c)%each != 0 {
			t.Errorf("a commit of %d events, of commits with %d", len(c), each)
		}
	}
	if len(w.commits[0]) < targetEvents {
		t.Errorf("a commit has only %d events although more were available", len(w.commits[0]))
	}
}

// TestEventAfterSplitResults verifies that the position within an event whose results need two commits does not apply
// to the next event.
func TestEventAfterSplitResults(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	const large = 3 * targetEvents // the second commit is full, so it ends before the next event
	log.append(1, orderPlaced("7", `{"items": [`+strings.Repeat("1,", large-1)+`1]}`))
	log.append(1, orderPlaced("8", `{"items": [2, 3]}`))
	w := derive(t, log, "topic: made\nevents: {topic: orders, split: data.items}\n", 0, 1)
	w.limits.CommitEvents = 2 * targetEvents
	w.mustOpen()
	for w.lagging() {
		if _, err := w.next(); err != nil {
			t.Fatal(err)
		}
	}
	if got := len(w.events()); got != large+2 {
		t.Errorf("got %d results, want %d", got, large+2)
	}
}

// TestStreamContinuesAfterDeletion verifies that a tombstone is the last event of its stream in a commit.
func TestStreamContinuesAfterDeletion(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	gone := eventwire.Recorded{Topic: "orders", Key: "7", Revision: 2, Event: eventwire.Event{Type: "gesta.deleted"}}
	log.append(1, orderPlaced("7", "1"), gone)
	log.append(1, orderPlaced("7", "2"), orderPlaced("8", "3"))
	w := derive(t, log, copyAllSpec, 0, 1)
	w.mustOpen()
	w.until(4)
	if len(w.commits) != 2 || len(w.commits[0]) != 2 || w.commits[0][1].Type != "gesta.deleted" {
		t.Errorf("%+v", w.commits)
	}
}

// TestNewShardsAreReadFromStart verifies that shards and topics created after the source are read from their start.
func TestNewShardsAreReadFromStart(t *testing.T) { synctest.Test(t, testNewShards) }

func testNewShards(t *testing.T) {
	log := newMemLog(1, 2)
	w := derive(t, log, "topic: made\nevents: {topics: [\"orders*\"]}\n", 0, 1)
	one := derive(t, log, copyAllSpec, 0, 1)
	w.mustOpen()
	one.mustOpen()
	if s := one.feed.Status(); len(s.Warnings) != 0 || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "none of its input topics exists") {
		t.Errorf("warnings %q, notes %q", s.Warnings, s.Notes)
	}
	log.topic("orders", 2)
	log.append(2, orderPlaced("7", "1"))
	w.until(1)
	one.until(1)
	later := newMemLog(3)
	log.mu.Lock()
	log.shards[3] = later.shards[3]
	log.mu.Unlock()
	log.append(3, orderPlaced("8", "2"))
	if chunks := w.until(2); chunks[1].Key != "8" {
		t.Errorf("%+v", chunks)
	}
}

// TestGap discards part of a shard that was already read. The source must stop, and after an operator resumes it,
// derive everything written since without duplicates.
func TestGap(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	for n := range 6 {
		log.append(1, orderPlaced("7", fmt.Sprint(n)))
	}
	w := derive(t, log, copyAllSpec, 0, 1)
	w.mustOpen()
	w.until(6)
	log.fork(1, 4)
	log.append(1, orderPlaced("7", "new"))
	w.mustOpen()
	var gap *source.GapError
	for {
		if _, err := w.next(); err != nil {
			if !errors.As(err, &gap) || gap.Resyncable || !strings.Contains(gap.Message, "gesta sources resume made --accept-history") {
				t.Fatal(err)
			}
			break
		}
	}
	w.checkpoint["resume"] = resumeAccept
	w.mustOpen()
	var data []string
	for _, e := range w.until(7) {
		data = append(data, string(e.Data))
	}
	if !slices.Equal(data, []string{"0", "1", "2", "3", "4", "5", "new"}) || w.checkpoint["resume"] != nil {
		t.Errorf("%q, %v", data, w.checkpoint)
	}
	before := w.events()
	w.checkpoint["resume"] = resumeResync
	w.mustOpen()
	again := w.until(7 + 5)[7:]
	for i, e := range again {
		if slices.ContainsFunc(before, func(b source.Event) bool { return b.ID == e.ID }) {
			t.Errorf("event %d reuses an ID: %s", i, e.ID)
		}
	}
}

// TestStatusReportsFailures verifies that mapping failures are counted, also across worker restarts.
func TestStatusReportsFailures(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	log.append(1, orderPlaced("7", `{"total": "much"}`), orderPlaced("8", `{}`), orderPlaced("9", `{"total": 7}`))
	w := derive(t, log, "topic: made\nevents: {topic: orders, where: data.total > 5}\n", 0, 1)
	w.mustOpen()
	w.until(2)
	w.mustOpen()
	s := w.feed.Status()
	if all := strings.Join(append(s.Notes, s.Warnings...), "\n"); !strings.Contains(all, "1 events failed the mapping; topic made has an event of type gesta.refused") ||
		!strings.Contains(all, "1 events were skipped") {
		t.Errorf("%+v", s)
	}
}

// TestIdleCheckpoint verifies that the checkpoint is written within seconds after events that have no result, so that
// retention and erasure do not wait for them, and that nothing is written while no input arrives.
func TestIdleCheckpoint(t *testing.T) {
	for _, input := range []string{"topic: orders, where: data.total > 5", "topic: orders, types: [Rare]", `topics: ["o*"], types: [Rare]`} {
		synctest.Test(t, func(t *testing.T) {
			log := newMemLog(1)
			log.topic("orders", 1)
			w := derive(t, log, "topic: made\nevents: {"+input+"}\n", 0, 1)
			w.mustOpen()
			defer w.close()
			for range 3 {
				log.append(1, orderPlaced("7", `{"total": 1}`))
				began := time.Now()
				for stored := false; !stored; {
					b, err := w.next()
					if err != nil || len(b.Events) > 0 || time.Since(began) > 2*flushAfter {
						t.Fatalf("%s: got %+v, %v after %s", input, b, err, time.Since(began))
					}
					stored = b.ForceCheckpoint && !w.lagging()
				}
			}
			for b, err := w.next(); err == nil; b, err = w.next() {
				if b.ForceCheckpoint {
					t.Fatalf("%s: the checkpoint of an idle source is due", input)
				}
			}
		})
	}
}

// TestStartIsStored verifies that a source with a starting position stores a checkpoint for each shard before any input
// arrives. Without one, it would silently skip the events that expire while it is paused.
func TestStartIsStored(t *testing.T) {
	log := newMemLog(1, 2)
	log.topic("orders", 1, 2)
	var from position.List
	for _, shard := range []uint32{1, 2} {
		log.append(shard, orderPlaced("7", "1"))
		from = append(from, position.Position{Shard: shard, History: log.shards[shard].history, Offset: 1})
	}
	w := derive(t, log, copyAllSpec, 0, 1)
	w.env.From = from.String()
	w.mustOpen()
	for range from {
		if b, err := w.next(); err != nil || len(b.Events) > 0 || !b.ForceCheckpoint {
			t.Errorf("got %+v, %v; want a due checkpoint without events", b, err)
		}
	}
}

// TestAddedInputTopics adds an input topic to a source. The new topic starts at its scope's position, and the old one
// continues.
func TestAddedInputTopics(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	log.topic("returns", 1)
	back := orderPlaced("7", "back")
	back.Topic = "returns"
	log.append(1, orderPlaced("7", "1"), back)
	w := derive(t, log, copyAllSpec, 0, 1)
	w.mustOpen()
	w.until(1)
	wider := derive(t, log, "topic: made\nevents: {topics: [orders, returns]}\n", 0, 1)
	wider.checkpoint, wider.env.Scopes = w.checkpoint, []resource.Scope{{Topics: []string{"orders"}}, {Topics: []string{"returns"}}}
	wider.mustOpen()
	log.append(1, orderPlaced("7", "2"))
	chunks := map[string]int{}
	for _, e := range wider.until(2) {
		chunks[string(e.Data)]++
	}
	wider.mustOpen()
	log.append(1, back)
	if all := wider.until(3); chunks["2"] != 1 || chunks["back"] != 1 || string(all[2].Data) != "back" || all[2].ID == all[1].ID {
		t.Errorf("%v, then %+v", chunks, all)
	}
}
