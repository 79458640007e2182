package bkes_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCluster writes the records of each key through different nodes, before and after one of them is killed.
func TestCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	b := newBroker(t, 2)
	var addrs, members []string
	for i := range 3 {
		addrs = append(addrs, testkit.FreeAddr(t))
		members = append(members, fmt.Sprintf("n%d=%s", i, addrs[i]))
	}
	var nodes []*server
	for i, addr := range addrs {
		nodes = append(nodes, startProcess(t, b, t.TempDir(), "--node-id", fmt.Sprint("n", i), "--peer-listen", addr, "--initial-members", strings.Join(members, ",")))
	}
	for _, s := range nodes {
		s.awaitReady(t)
	}
	keys, order := []string{"a", "b"}, uint32(0)
	writeThrough := func(nodes []*server) {
		for _, s := range nodes {
			for _, key := range keys {
				s.mustAdd(t, key, fmt.Sprint(order), order)
			}
			order++
		}
	}
	writeThrough(nodes)
	nodes[0].kill()
	writeThrough(nodes[1:])
	for _, s := range nodes[1:] {
		if _, failure := s.add(t, "a", "stale", order-1); failure == nil || failure.GetType() != bkespb.Error_USER {
			t.Errorf("an outdated order results in %v", failure)
		}
		for _, key := range keys {
			if got := s.values(t, key); got != "0 1 2 3 4" {
				t.Errorf("key %s has %q", key, got)
			}
		}
	}
}

// TestBusyServerDoesNotStarveAnother writes to an independent server while the first one always has a call in flight.
func TestBusyServerDoesNotStarveAnother(t *testing.T) {
	testkit.Slow(t, "takes the topic over repeatedly")
	b := newBroker(t, 2)
	busy, other := start(t, b), start(t, b)
	busy.mustAdd(t, "first", "v", 0)
	var done atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	for client := range 4 {
		load.Go(func() {
			for i := 0; i < 10_000 && !done.Load(); i++ {
				if r, err := busy.Start(testContext(t), &bkespb.StartRequest{Key: fmt.Appendf(nil, "%d-%d", client, i)}); r.GetSuccess() == nil {
					t.Errorf("the busy server: %v, %v", r, err)
					return
				}
			}
		})
	}
	for i := range 2 {
		other.mustAdd(t, fmt.Sprint("other", i), "v", 0)
		busy.mustAdd(t, fmt.Sprint("busy", i), "v", 0)
	}
}

// TestStructuredCloudEventIsUnchanged checks that Retrieve returns another producer's value byte for byte.
func TestStructuredCloudEventIsUnchanged(t *testing.T) {
	const value = `{"specversion":"1.0","id":"7","source":"/shop","type":"Signed","data":1}`
	b := newBroker(t, 1)
	b.write(t, &kgo.Record{Key: []byte("k"), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "content-type", Value: []byte("application/cloudevents+json")}}})
	if got := start(t, b).values(t, "k"); got != value {
		t.Error(got)
	}
}
