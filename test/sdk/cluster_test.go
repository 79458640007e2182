//go:build unix

package sdk

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// cluster is three real nodes and a client for checking them.
type cluster struct {
	*localcluster.Fleet
	db  *client.Client
	dir string
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	t.Setenv("GESTA_LIMITS_COMMIT_BYTES", "2MiB") // small segments are faster to preallocate
	t.Setenv("GESTA_LIMITS_COMMIT_EVENTS", "256")
	t.Setenv("GESTA_LIMITS_SEGMENT_BYTES", "16MiB")
	ports := func() string { return fmt.Sprint("127.0.0.1:", testkit.FreePorts(t, 3)) }
	dir := t.TempDir()
	fleet, err := localcluster.New(localcluster.Options{Program: testbin.Gesta(t), Dir: dir, Nodes: 3, GRPC: ports(), HTTP: ports(), Peer: ports()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, n := range fleet.Nodes() {
			_ = fleet.Kill(n) // one has already been killed
		}
		fleet.Close(context.Background())
	})
	c := &cluster{Fleet: fleet, dir: dir}
	c.start(t)
	c.connect(t)
	return c
}

// start starts all nodes, and waits until the cluster is stable.
func (c *cluster) start(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	must(t, c.StartAll(ctx))
}

func (c *cluster) connect(t *testing.T) {
	t.Helper()
	db, err := client.New(client.Options{Addrs: c.Addrs(), Timeout: testkit.Timeout})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	c.db = db
}

func (c *cluster) killAll(t *testing.T) {
	t.Helper()
	for _, n := range c.Nodes() {
		if c.Running(n) {
			must(t, c.Kill(n))
		}
	}
}

// reset replaces the cluster with an empty one at the same addresses.
func (c *cluster) reset(t *testing.T) {
	t.Helper()
	c.killAll(t)
	for _, n := range c.Nodes() {
		must(t, os.RemoveAll(filepath.Join(c.dir, n.ID)))
	}
	c.start(t)
	c.connect(t)
}

func (c *cluster) env() string { return "GESTA_ADDR=" + strings.Join(c.Addrs(), ",") }

// leader returns the leader of the first shard.
func (c *cluster) leader(t *testing.T) (leader *localcluster.Node) {
	t.Helper()
	testkit.Eventually(t, "the shard has a leader", func() bool {
		status, _ := c.db.Cluster(t.Context()) // has no groups after an error
		for _, g := range status.Groups {
			if g.Shard == 1 {
				leader, _ = c.Find(g.Leader) // nil during an election
			}
		}
		return leader != nil
	})
	return leader
}

const (
	loadTopic     = "load"
	writersPerSDK = 4
	// appendsPerPhase is how many appends each writer completes before the leader is killed, and again afterwards.
	appendsPerPhase = 25
)

// loadEvent identifies an event. Its data holds the revision that its writer expects it to get.
type loadEvent struct {
	Key      string
	Revision uint64
	ID       string
	Type     string
	Data     struct{ N uint64 }
}

// writer appends to one stream, one event at a time.
type writer struct {
	key          string
	conditional  bool // without a condition, only the event's ID prevents a duplicate
	acknowledged atomic.Uint64
}

func (w *writer) run(ctx context.Context, d *conformance.Driver, stop *atomic.Bool) error {
	for n := uint64(1); !stop.Load(); n++ {
		call := map[string]any{"op": "append", "topic": loadTopic, "key": w.key, "events": []any{map[string]any{"type": "Counted", "data": map[string]any{"n": n}}}}
		if w.conditional {
			call["expect"] = n - 1
		}
		result, err := d.Do(ctx, "load", call)
		if err != nil || result["revision"] != float64(n) {
			return fmt.Errorf("append %d to %s: %v, %v", n, w.key, result, err)
		}
		w.acknowledged.Store(n)
	}
	return nil
}

// testKilledLeader has all SDKs write to one topic and follow it while its leader is killed. Every append must succeed
// and be stored once, and every follower must see each event once, in order.
func testKilledLeader(t *testing.T, c *cluster, sdks []sdk) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	defer cancel()
	c.append(t, loadTopic, "marks", "Began")
	first := c.leader(t).GRPC // so that the followers are connected to the node that is killed
	addrs := append([]string{first}, slices.DeleteFunc(c.Addrs(), func(addr string) bool { return addr == first })...)
	var writers []*writer
	var writing sync.WaitGroup
	var stop atomic.Bool
	defer func() { stop.Store(true); writing.Wait() }()
	followers := map[string]*conformance.Call{}
	for _, s := range sdks {
		d := s.startDriver(t)
		_, err := d.Do(ctx, "load", map[string]any{"op": "connect", "addrs": addrs, "timeout_ms": testkit.Timeout.Milliseconds()})
		if err == nil {
			followers[s.name], err = d.Start("load", map[string]any{"op": "read", "topic": loadTopic, "follow": true})
		}
		if err != nil {
			t.Fatal(err)
		}
		for i := range writersPerSDK {
			w := &writer{key: fmt.Sprint(s.name, "-", i), conditional: i%2 == 0}
			writers = append(writers, w)
			writing.Go(func() {
				if err := w.run(ctx, d, &stop); err != nil {
					t.Error(err)
				}
			})
		}
	}
	awaitProgress(t, writers)
	if err := c.Kill(c.leader(t)); err != nil {
		t.Fatal(err)
	}
	awaitProgress(t, writers)
	stop.Store(true)
	writing.Wait()
	c.append(t, loadTopic, "marks", "Ended")

	stored := checkStored(t, c, writers)
	for name, follower := range followers {
		for i, want := range stored {
			m, err := follower.Next(ctx)
			if err != nil || decode[loadEvent](t, m.Item) != want {
				t.Errorf("the %s follower's event %d is %v (%v), want %+v", name, i, m, err, want)
				break
			}
		}
	}
	t.Logf("%d events", len(stored))
}

// awaitProgress waits until each writer has completed appendsPerPhase more appends.
func awaitProgress(t *testing.T, writers []*writer) {
	t.Helper()
	var targets []uint64
	for _, w := range writers {
		targets = append(targets, w.acknowledged.Load()+appendsPerPhase)
	}
	for i, w := range writers {
		testkit.Eventually(t, w.key+" makes progress", func() bool { return t.Failed() || w.acknowledged.Load() >= targets[i] })
	}
}

// checkStored checks that each stream holds exactly its acknowledged events, and returns the topic's events.
func checkStored(t *testing.T, c *cluster, writers []*writer) (stored []loadEvent) {
	t.Helper()
	counts := map[string]uint64{}
	for r, err := range c.db.Read(t.Context(), client.TopicScope(loadTopic), client.ReadOptions{}).All() {
		if err != nil {
			t.Fatal(err)
		}
		e := loadEvent{r.Key, r.Revision, r.ID, r.Type, decode[struct{ N uint64 }](t, json.RawMessage(r.Data))}
		if counts[e.Key]++; e.Type == "Counted" && e.Data.N != counts[e.Key] {
			t.Fatalf("event %d of its stream is %+v", counts[e.Key], e)
		}
		stored = append(stored, e)
	}
	for _, w := range writers {
		if want := w.acknowledged.Load(); counts[w.key] != want {
			t.Errorf("%s has %d events, but %d were acknowledged", w.key, counts[w.key], want)
		}
	}
	return stored
}

// decode converts a JSON value to T.
func decode[T any](t *testing.T, v any) (into T) {
	t.Helper()
	text, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(text, &into)
	}
	if err != nil {
		t.Fatal(err)
	}
	return into
}
