package kafka

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seedsFlag = flag.Int("seeds", 0, "number of seeds to run per simulation (default 200, fewer with -short)")
	seed      = flag.Uint64("seed", 0, "run only this seed and log every step")
)

func seeds() int { return cmp.Or(*seedsFlag, testkit.Seeds(200)) }

// simulatedCluster is a simulated cluster in which all topics exist.
type simulatedCluster struct {
	*kafka.Cluster
	sim *kafkatest.Simulation
}

func (m simulatedCluster) Topic(_ context.Context, name string) (*kafka.Topic, error) {
	settings := map[string]string{"cleanup.policy": "compact"}
	return &kafka.Topic{ID: [16]byte{1}, Partitions: int(m.sim.Partitions(name)), Settings: settings}, nil
}

// openOn returns a TxSink that writes to the given cluster.
func openOn(s *resource.Subscription, at Cluster) (*TxSink, error) {
	c, err := newBaseSink(s, at)
	return newTxSink(c, at), err
}

var simulated = subscription.Lane{Subscription: "orders", Shard: 1}

// simEvents is the number of events in the simulated shard.
const simEvents = 12

// leader is the worker of one shard leader. Its predecessor may not know yet that it has been replaced.
type leader struct {
	*kafkatest.Process
	t      *testing.T
	txSink *TxSink
	events []subscription.Event
	done   bool
}

func (w *simulation) lead(number int) *leader {
	l := &leader{Process: w.Process(fmt.Sprint("leader ", number)), t: w.t, events: w.events}
	var err error
	if l.txSink, err = openOn(w.k.subscription("topic: "+w.topic), simulatedCluster{l.Cluster(), w.Simulation}); err != nil {
		w.t.Fatal(err)
	}
	l.Go(l.run)
	return l
}

func (l *leader) run(ctx context.Context) {
	defer l.txSink.Close()
	for ctx.Err() == nil && !l.done {
		row, err := l.txSink.Load(ctx, simulated)
		var f *subscription.Failure
		if errors.As(err, &f) && f.Fault == subscription.FaultStop { // an operator resumes the lane
			row.Lost, err = true, nil
		}
		if err != nil {
			select {
			case <-time.After(100*time.Millisecond + time.Microsecond):
			case <-ctx.Done():
			}
			continue
		}
		l.deliver(ctx, row)
	}
}

func (l *leader) deliver(ctx context.Context, row subscription.Row) {
	at := 0
	if len(row.Cursor) > 0 {
		if _, err := fmt.Sscan(string(row.Cursor), &at); err != nil {
			l.t.Error(err)
		}
	}
	for at < simEvents {
		next := min(at+1+at%3, simEvents)
		cursor := fmt.Append(nil, next)
		if l.txSink.Commit(ctx, simulated, row, cursor, l.events[at:next]) != nil {
			return
		}
		at, row = next, subscription.Row{Counter: row.Counter + 1, Cursor: cursor}
	}
	l.done = true
}

// simulation models leaders that take over from each other.
type simulation struct {
	*kafkatest.Simulation
	t      *testing.T
	k      *testBroker
	topic  string // as configured
	events []subscription.Event
}

func (w *simulation) run() (seen []string) {
	all := []*leader{w.lead(1)}
	for range 100 + w.Random.IntN(300) {
		if w.HasLostMarker() {
			w.Step()
			continue
		}
		if w.Random.IntN(60) == 0 {
			all = append(all, w.lead(len(all)+1))
		}
		if w.Random.IntN(60) == 0 {
			all[w.Random.IntN(len(all))].Kill()
		}
		w.Step()
	}
	for _, l := range all { // the deposed leaders stop
		l.Kill()
	}
	w.FaultsDisabled = true
	last := w.lead(len(all) + 1)
	for steps := 0; !last.done; steps++ {
		if steps > 5000 {
			w.t.Fatal("delivery did not finish")
		}
		w.Step()
		synctest.Wait()
	}
	w.Finish()
	target := kafka.Partition{Topic: "target"}
	w.Committed(target, 0, w.End(target), func(_ int64, r *kafkatest.Record) {
		if !r.Marker && string(r.Value) != "foreign" {
			seen = append(seen, string(r.Value))
		}
	})
	return seen
}

// TestSimulation checks that under any interleaving of leader and broker faults, read_committed consumers see each
// event once and in order, and that all events arrive once the faults stop.
func TestSimulation(t *testing.T) {
	k := &testBroker{t: t, address: "nowhere:1"}
	var events []subscription.Event
	var want []string
	for i := range simEvents {
		value := fmt.Sprint(i + 1)
		want = append(want, value)
		events = append(events, newEvent(t, uint64(i+1), eventwire.Event{Type: "made", Data: []byte(value)}, "k"))
	}
	first, count := uint64(1), seeds()
	if *seed != 0 {
		first, count = *seed, 1
	}
	for _, kind := range []struct {
		old   bool
		topic string
	}{{false, "target"}, {true, "target"}, {false, `"{'target'}"`}} {
		for i := range uint64(count) {
			name := fmt.Sprintf("old brokers %t, topic %s, seed %d", kind.old, kind.topic, first+i)
			synctest.Test(t, func(t *testing.T) {
				w := &simulation{kafkatest.NewSimulation(first+i, map[string]int32{"target": 1, k.subscription("topic: target").To.Kafka.Cursors: partitions}), t, k, kind.topic, events}
				defer w.Stop()
				if w.LegacyProtocol = kind.old; *seed != 0 {
					w.Logf = t.Logf
				}
				w.Foreign = w.foreign
				if seen := w.run(); strings.Join(seen, " ") != strings.Join(want, " ") {
					t.Fatalf("%s: readers see %s", name, seen)
				}
			})
		}
	}
}

// foreign returns a record for the destination topic, or another lane's checkpoint in the same partition.
func (w *simulation) foreign() (kafka.Partition, kafkatest.Record) {
	if w.Random.IntN(2) == 0 {
		return kafka.Partition{Topic: "target"}, kafkatest.Record{Value: []byte("foreign")}
	}
	at := kafka.Partition{Topic: w.k.subscription("topic: target").To.Kafka.Cursors, Number: partitionOf(simulated)}
	return at, kafkatest.Record{Key: []byte("others/1/0"), Value: []byte("7")}
}
