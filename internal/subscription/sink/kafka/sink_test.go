package kafka

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestWithoutTransactions checks that no record overtakes a rejected one in its partition.
func TestWithoutTransactions(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	r, err := Open(k.subscription("topic: "+topic+", partitions: 1, compression: none, exactly_once: false"), plainText, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Sink.Close()
	made := &sink{t: t}
	first := made.events(testEvent{"A", "a", "1"}, testEvent{"A", "a", strings.Repeat("x", 1<<20)}, testEvent{"A", "a", "3"})
	var f *subscription.Failure
	if err := r.Sink.Deliver(t.Context(), first); !errors.As(err, &f) || f.Fault != subscription.FaultSize {
		t.Errorf("%v", err)
	}
	if got := texts(k.records(topic)); got != "" {
		t.Errorf("records overtook the rejected one: %.100s", got)
	}
	for _, events := range [][]subscription.Event{first[:1], first[2:], made.events(testEvent{"A", "b", "4"}, testEvent{"A", "c", "5"})} {
		if err := r.Sink.Deliver(t.Context(), events); err != nil {
			t.Fatal(err)
		}
	}
	if got := texts(k.records(topic)); got != "a=1 a=3 b=4 c=5" {
		t.Error(got)
	}
}

// TestFirstDeliveryIsOneBatch checks that a new client, which still has to load the topic's metadata, does not send part of
// a delivery while it is batching the rest.
func TestFirstDeliveryIsOneBatch(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	r, err := Open(k.subscription("topic: "+topic+", partitions: 1, compression: none, exactly_once: false"), plainText, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Sink.Close()
	facts := append(slices.Repeat([]testEvent{{"A", "a", "1"}}, 2000), testEvent{"A", "a", strings.Repeat("x", 1<<20)})
	var f *subscription.Failure
	if err := r.Sink.Deliver(t.Context(), (&sink{t: t}).events(facts...)); !errors.As(err, &f) || f.Fault != subscription.FaultSize {
		t.Errorf("got %v, want a size failure", err)
	}
	if n := len(k.records(topic)); n > 0 {
		t.Errorf("%d records of a rejected delivery were written", n)
	}
}

// TestQuota checks that throttling by the brokers does not cause a failure.
func TestQuota(t *testing.T) {
	t.Parallel() // only with TestPermissions, which has its own broker: the quota applies to all sinks
	k, topic := sharedBroker(t), uniqueTopic()
	s := k.open("topic: " + topic + ", compression: none")
	quota := func(remove bool) {
		t.Helper()
		resp, err := k.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: kadm.StringPtr("gesta")}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 100_000, Remove: remove}},
		}})
		if err != nil || resp[0].Err != nil {
			t.Fatal(err, resp)
		}
	}
	quota(false)
	defer quota(true)
	noise := rand.New(rand.NewPCG(1, 2))
	for range 4 { // each uses four seconds of the quota
		data := make([]byte, 400_000)
		for i := range data {
			data[i] = 'a' + byte(noise.IntN(26))
		}
		s.commit(testEvent{"A", "a", string(data)})
	}
}
