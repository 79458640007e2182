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

// ends calls back when a client asks for the end of a transaction.
type ends func()

func (f ends) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.EndTxn) {
		f()
	}
}

// TestBrokerThatBeginsAgain kills the only broker while it ends a transaction in two partitions, again and again. Each time the place that one of
// them names is where the other one ends.
func TestBrokerThatBeginsAgain(t *testing.T) {
	// A broker that is killed comes back when its session is over.
	k, err := servers.StartKafka("broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=500")
	servers.Need(t, err)
	t.Cleanup(k.Stop)
	c, err := New(&resource.KafkaCluster{Brokers: []string{k.Addr}}, nil)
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
		p, mark := takeAgain(t, c, parts, kgo.WithHooks(ends(func() {
			if asked.Add(1) == 3 {
				time.AfterFunc(time.Duration(2*round)*time.Millisecond, func() { _ = again() })
			}
		})))
		events, places := committedUpTo(t, c, "events", mark), committedUpTo(t, c, "places", mark)
		if strings.Join(events, " ") != strings.Join(places, " ") {
			t.Fatalf("there are the events %s, and the places %s", events, places)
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

// takeAgain takes an id from brokers that may have begun just now.
func takeAgain(t *testing.T, c *Cluster, parts []Partition, options ...kgo.Opt) (*Producer, Mark) {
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

// committedUpTo gives the values that are committed in front of a mark.
func committedUpTo(t *testing.T, c *Cluster, topic string, mark Mark) (values []string) {
	t.Helper()
	r, err := c.Read(topic, map[int32]Place{0: Start})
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
