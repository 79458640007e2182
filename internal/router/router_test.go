package router_test

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/router"
)

// The router alone appends to and reads from any shard of a topic, and never creates topics.
func TestAppendAndRead(t *testing.T) {
	topics := gatewaytest.NewTopics()
	r := gatewaytest.Log(topics, gatewaytest.NewShard(), gatewaytest.NewShard())
	if _, err := topics.EnsureTopic(t.Context(), "orders", gateway.Layout{Shards: []uint32{2, 1}}); err != nil {
		t.Fatal(err)
	}
	shards := map[uint32]int{}
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		o, err := r.Append(t.Context(), gatewaytest.Commit(event.Expect{}, [2]string{"orders", key}))
		if err != nil {
			t.Fatal(err)
		}
		shards[o.Position.Shard]++
	}
	if len(shards) != 2 {
		t.Errorf("the keys were routed to shards %v", shards)
	}
	topic, err := r.ExistingTopic(t.Context(), []byte("orders"))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := r.TopicEvents(&topic); n != 5 || err != nil {
		t.Errorf("%d events, %v", n, err)
	}
	if n := count(t, r, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}); n != 5 {
		t.Errorf("a read of the topic returned %d events", n)
	}
	for shard, want := range shards {
		if n := count(t, r, event.ReadSpec{Scope: event.ScopeAll, Shard: shard}); n != want {
			t.Errorf("a read of shard %d returned %d events, want %d", shard, n, want)
		}
	}
	_, err = r.Append(t.Context(), gatewaytest.Commit(event.Expect{}, [2]string{"other", "a"}))
	if errs.CodeOf(err) != errs.NotFound || errs.As(err).Details["topic"] != "other" {
		t.Errorf("an append to a topic that does not exist: %v", err)
	}
	if _, err := r.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll, Shard: 9}); errs.CodeOf(err) != errs.NotFound {
		t.Errorf("a read of a shard that does not exist: %v", err)
	}
}

func count(t *testing.T, r *router.Router, spec event.ReadSpec) (n int) {
	t.Helper()
	reader, err := r.Read(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for {
		b, err := reader.Next(t.Context())
		if err != nil {
			return n
		}
		n += len(b.Events)
	}
}
