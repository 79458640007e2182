package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// idleDatabase is a connector and its feed. It has one empty table, orders, whose checkpoint is so large that its full
// copies cost the most. Like PostgreSQL's, its catalog is compared every ten seconds.
type idleDatabase struct{ batches []source.Batch }

func idleSources() node.Option {
	open := func(source.Environment, *resource.Source) (source.Connector, error) { return &idleDatabase{}, nil }
	return node.WithSources(map[string]source.Factory{"postgres": open})
}

func (*idleDatabase) Open(_ context.Context, at source.Checkpoint) (source.Feed, error) {
	if len(at) > 0 {
		return &idleDatabase{}, nil
	}
	patch := fmt.Appendf(nil, `{"at":1,"tables":{"orders":{"columns":%q}}}`, strings.Repeat("c", 1400))
	return &idleDatabase{[]source.Batch{{Number: 1, Patch: patch, ForceCheckpoint: true}}}, nil
}

func (d *idleDatabase) Next(ctx context.Context) (source.Batch, error) {
	for _, b := range d.batches {
		d.batches = nil
		return b, nil
	}
	<-ctx.Done()
	return source.Batch{}, ctx.Err()
}

func (*idleDatabase) DescribeTable(name string, _ []byte) source.TableCoverage {
	return source.TableCoverage{Topic: name}
}

func (*idleDatabase) Sync(context.Context) (source.SyncPoint, error) {
	return source.SyncPoint{Checked: time.Now().Truncate(10 * time.Second)}, nil
}

func (*idleDatabase) Remove(context.Context, source.Checkpoint) error { return nil }
func (*idleDatabase) Status() source.FeedStatus                       { return source.FeedStatus{Phase: "streaming"} }
func (*idleDatabase) Confirm(uint64)                                  {}
func (*idleDatabase) Close()                                          {}

const (
	idleSource = `{kind: source, name: production-shop, topic: orders, postgres: {url: "postgres://db", tables: [orders]}}`
	idleView   = `{kind: view, name: orders, topic: orders, captured: true}`
)

func applyAll(t *testing.T, n *testcluster.Node, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err := applyText(t, n, text); err != nil {
			t.Fatal(err)
		}
	}
}

// expectCoveredSince checks every second up to now.
func expectCoveredSince(t *testing.T, c *testcluster.Coverage, since time.Time) {
	t.Helper()
	for at := time.Now(); at.After(since); at = at.Add(-time.Second) {
		if reason := c.Reason("orders", at); reason != "" {
			t.Fatalf("the time %s ago has the reason %s, want none", time.Since(at), reason)
		}
	}
}

// An idle source writes nothing until a captured view reads it, and then at most 5 MB a day, including the index.
func TestIdleSourceWrites(t *testing.T) {
	testkit.Slow(t, "waits for hundreds of heartbeats")
	testcluster.Run(t, func(t *testing.T) {
		config := testcluster.DefaultConfig(t)
		n := start(t, config, idleSources())
		applyAll(t, n, idleSource)
		<-time.After(time.Minute)
		since, offset := time.Now(), n.Host().Local(1).Status().LastOffset
		<-time.After(time.Minute)
		if written := n.Host().Local(1).Status().LastOffset - offset; written != 0 {
			t.Errorf("the source wrote %d events without a view, want none", written)
		}
		applyAll(t, n, idleView)
		expectCoveredSince(t, n.Coverage(1), since)

		const period = 200 * coverage.HeartbeatInterval
		first := sealedBytes(t, n, config.Data)
		second := sealedBytes(t, n, config.Data) // the cost of the measurement
		<-time.After(period)
		added := sealedBytes(t, n, config.Data) - second - (second - first)
		daily := added * int64(24*time.Hour) / int64(period)
		t.Logf("%d bytes a day", daily)
		if daily < 1e6 || daily > 5e6 {
			t.Errorf("heartbeats add %d bytes a day, want 1 to 5 MB", daily)
		}
		expectCoveredSince(t, n.Coverage(1), since)
	})
}

// sealedBytes seals the open segment with an erasure, and returns the size of the segments and their index tables.
func sealedBytes(t *testing.T, n *testcluster.Node, data string) (total int64) {
	key := fmt.Sprint(time.Now().Unix())
	put(t, dial(t, n), "erased", key)
	if _, err := n.Client().Erase(t.Context(), "erased", []string{key}, client.EraseOptions{Now: true}); err != nil {
		t.Fatal(err)
	}
	<-time.After(time.Minute)
	files, _ := filepath.Glob(filepath.Join(data, "shards", "0001", "0*")) // the open segment has a fixed size
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		total += info.Size()
	}
	return total
}

// The records are in the source's own shard. A failover leaves no span, and a longer outage leaves one.
func TestCoverageAcrossFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Options = []node.Option{idleSources()}
		c.Start()
		if _, err := c.Node("n1").Client().AddShard(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		applyAll(t, c.Node("n1"), "{kind: topic, name: orders, shards: [2]}", idleSource, idleView)
		<-time.After(20 * time.Second)
		since, first := time.Now(), c.Leader(2)
		c.Crash(first)
		<-time.After(30 * time.Second)
		expectCoveredSince(t, c.Node(c.Leader(2)).Coverage(2), since)

		c.Crash(c.Leader(2))
		<-time.After(20 * time.Second)
		outage := time.Now()
		c.Node(first).Start()
		c.Await("the source has caught up", func() bool { return c.Node(c.Leader(2)).Coverage(2).Reason("orders", time.Now()) == "" })
		if got := c.Node(c.Leader(2)).Coverage(2).Reason("orders", outage.Add(-time.Second)); got != coverage.Behind {
			t.Errorf("the outage has the reason %q, want %s", got, coverage.Behind)
		}
	})
}
