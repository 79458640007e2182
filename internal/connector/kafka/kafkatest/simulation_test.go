package kafkatest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seedsFlag = flag.Int("seeds", 0, "number of seeds to run per simulation (default 300, fewer with -short)")
	seed      = flag.Uint64("seed", 0, "run only this seed and log every step")
)

func seeds() int { return cmp.Or(*seedsFlag, testkit.Scale(300)) }

// copier writes numbers to a topic and its checkpoint in the same transactions, like a sink.
type copier struct {
	*Process
	done bool
}

const limit = 12

var cursors = kafka.Partition{Topic: "cursors"}

func (c *copier) run(dead context.Context) {
	for dead.Err() == nil && !c.done {
		c.work(dead)
	}
}

func (c *copier) work(ctx context.Context) {
	p, mark, err := c.Cluster().TakeOver(ctx, "id", []kafka.Partition{cursors, {Topic: "target"}})
	if err != nil {
		return
	}
	defer p.Close()
	at, err := c.cursor(ctx, mark)
	for err == nil && at < limit && !p.Expired() {
		var batch []*kgo.Record
		for range 1 + at%3 {
			at++
			batch = append(batch, &kgo.Record{Topic: "target", Value: fmt.Append(nil, at)})
		}
		err = p.Commit(append(batch, &kgo.Record{Topic: cursors.Topic, Value: fmt.Append(nil, at)}))
	}
	c.done = err == nil && at >= limit
}

func (c *copier) cursor(ctx context.Context, mark kafka.Mark) (at int, err error) {
	r, err := c.Cluster().Read(cursors.Topic, map[int32]kafka.Position{cursors.Number: kafka.Start})
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		records, err := r.Next(ctx)
		if err != nil {
			return 0, err
		}
		for _, one := range records {
			if mark.Is(one) {
				return at, nil
			}
			if _, err := fmt.Sscan(string(one.Value), &at); err != nil && !one.Attrs.IsControl() && string(one.Value) != "f" {
				return 0, err
			}
		}
	}
}

// simulate lets copiers take over from each other, and returns the values that readers finally see.
func simulate(t *testing.T, seed uint64, old bool, logf func(string, ...any)) (seen string) {
	synctest.Test(t, func(t *testing.T) {
		w := NewSimulation(seed, map[string]int32{"target": 1, "cursors": 1})
		defer w.Stop()
		w.LegacyProtocol, w.Logf = old, logf
		w.Foreign = func() (kafka.Partition, Record) {
			return []kafka.Partition{cursors, {Topic: "target"}}[w.Random.IntN(2)], Record{Value: []byte("f")}
		}
		var all []*copier
		lead := func() {
			c := &copier{Process: w.Process(fmt.Sprint("copier ", len(all)+1))}
			all = append(all, c)
			c.Go(c.run)
		}
		lead()
		for range 100 + w.Random.IntN(300) {
			if w.HasLostMarker() { // a failed takeover now would lose the transaction's outcome
				w.Step()
				continue
			}
			if w.Random.IntN(60) == 0 {
				lead()
			}
			if w.Random.IntN(60) == 0 {
				all[w.Random.IntN(len(all))].Kill()
			}
			w.Step()
		}
		w.FaultsDisabled = true
		for _, c := range all {
			c.Kill()
		}
		lead()
		last := all[len(all)-1]
		for steps := 0; !last.done; steps++ {
			if steps > 5000 {
				t.Fatal("the copier did not finish")
			}
			w.Step()
			synctest.Wait()
		}
		w.Finish()
		target := kafka.Partition{Topic: "target"}
		w.Committed(target, 0, w.End(target), func(_ int64, r *Record) {
			if !r.Marker && string(r.Value) != "f" {
				seen += string(r.Value) + " "
			}
		})
	})
	return seen
}

// TestExactlyOnceInOrder checks that readers see each number once and in order, across all takeovers.
func TestExactlyOnceInOrder(t *testing.T) {
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprint("old ", old), func(t *testing.T) {
			first, count := uint64(1), seeds()
			var logf func(string, ...any)
			if *seed != 0 {
				first, count, logf = *seed, 1, t.Logf
			}
			for i := range uint64(count) {
				if seen := simulate(t, first+i, old, logf); !isExactlyOnce(seen) || t.Failed() {
					t.Fatalf("seed %d: readers see %s", first+i, seen)
				}
			}
		})
	}
}

func isExactlyOnce(seen string) bool {
	all := strings.Fields(seen)
	for i, one := range all {
		if one != fmt.Sprint(i+1) {
			return false
		}
	}
	return len(all) >= limit
}

// TestSeedIsDeterministic checks that the simulation is deterministic.
func TestSeedIsDeterministic(t *testing.T) {
	for seed := range uint64(20) {
		var runs [2][]string
		for i := range runs {
			simulate(t, seed, false, func(format string, args ...any) { runs[i] = append(runs[i], fmt.Sprintf(format, args...)) })
		}
		for i, step := range runs[0] {
			if i >= len(runs[1]) || runs[1][i] != step {
				t.Fatalf("seed %d, step %d: %s; then: %s", seed, i, step, strings.Join(runs[1][i:min(i+1, len(runs[1]))], ""))
			}
		}
	}
}
