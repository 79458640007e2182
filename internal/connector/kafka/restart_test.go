package kafka

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
)

// endTxnHook is called when a client sends an EndTxn request.
type endTxnHook func()

func (f endTxnHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.EndTxn) {
		f()
	}
}

// TestBrokerRestart repeatedly kills the only broker while it ends a transaction in two partitions. The checkpoint in
// one partition must always match the events in the other.
func TestBrokerRestart(t *testing.T) {
	// A killed broker can rejoin once its session has expired.
	k, err := servers.StartKafka("broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=500")
	servers.Require(t, err)
	t.Cleanup(k.Stop)
	c, err := New(&resource.KafkaCluster{Brokers: []string{k.Addr}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var parts []Partition
	for _, topic := range []string{"events", "places"} {
		if err := c.Create(t.Context(), topic, 1, nil); err != nil {
			t.Fatal(err)
		}
		parts = append(parts, Partition{Topic: topic})
	}
	for round := range 5 {
		var asked atomic.Int32
		again := sync.OnceValue(func() error {
			k.Kill()
			return k.Start()
		})
		p, mark := acquireWithRetry(t, c, parts, kgo.WithHooks(endTxnHook(func() {
			if asked.Add(1) == 3 {
				time.AfterFunc(time.Duration(2*round)*time.Millisecond, func() { _ = again() })
			}
		})))
		events, places := committedUpTo(t, c, "events", mark), committedUpTo(t, c, "places", mark)
		if strings.Join(events, " ") != strings.Join(places, " ") {
			t.Fatalf("events %s do not match checkpoints %s", events, places)
		}
		for n := len(places); err == nil; n++ {
			value := fmt.Append(nil, n)
			err = p.Commit([]*kgo.Record{{Topic: "events", Value: value}, {Topic: "places", Value: value}})
		}
		if err = again(); err != nil {
			t.Fatal(err)
		}
	}
}

// acquireWithRetry acquires an ID from brokers that may have just started.
func acquireWithRetry(t *testing.T, c *Cluster, parts []Partition, options ...kgo.Opt) (*Producer, Mark) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; {
		p, mark, err := c.TakeOver(t.Context(), "id", parts, options...)
		if err == nil {
			t.Cleanup(p.Close)
			return p, mark
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// committedUpTo returns the committed values before a marker.
func committedUpTo(t *testing.T, c *Cluster, topic string, mark Mark) (values []string) {
	t.Helper()
	r, err := c.Read(topic, map[int32]Position{0: Start})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for {
		records, err := r.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range records {
			if mark.Is(one) {
				return values
			}
			if !one.Attrs.IsControl() {
				values = append(values, string(one.Value))
			}
		}
	}
}
