package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// Nodes controls the processes of a cluster, identified by node ID, for the failover benchmark.
type Nodes interface {
	Kill(node string) error
	// Start restarts a node and waits until it is ready.
	Start(ctx context.Context, node string) error
}

// FailoverConfig configures the failover benchmark.
type FailoverConfig struct {
	Target
	Nodes Nodes
	Kills int // default 20
}

// FailoverResult holds the results of the failover benchmark. Each gap is the time in seconds from the last successful
// append before a kill to the first one after it.
type FailoverResult struct {
	Kills        int       `json:"kills"`
	Gaps         []float64 `json:"gaps_seconds"`
	P50          float64   `json:"p50_seconds"`
	Worst        float64   `json:"worst_seconds"`
	Acknowledged uint64    `json:"acknowledged"`
	Failed       uint64    `json:"failed"`
	FirstError   string    `json:"first_error,omitempty"`
	Found        uint64    `json:"found"`
	Duplicates   uint64    `json:"duplicates"`
	Verified     bool      `json:"verified"`
}

const (
	failoverKey = "failover"
	// steadyPeriod is how long appends run undisturbed before each kill.
	steadyPeriod = 300 * time.Millisecond
	// failoverTimeout is how long the cluster may be without a leader before the run fails.
	failoverTimeout = 30 * time.Second
)

// Failover repeatedly kills the leader while one client appends continuously.
func Failover(ctx context.Context, cfg FailoverConfig) (FailoverResult, error) {
	r := FailoverResult{Kills: cfg.Kills}
	if r.Kills == 0 {
		r.Kills = 20
	}
	c, err := cfg.open()
	if err != nil {
		return r, err
	}
	defer c.Close()
	w := newFailoverWriter(c)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go w.run(ctx)
	done := uint64(0)
	end := cfg.watch(Measuring, uint64(r.Kills), func() uint64 { return done })
	for range r.Kills {
		gap, err := measureFailover(ctx, c, w, cfg.Nodes)
		if err != nil {
			end()
			return r, err
		}
		r.Gaps = append(r.Gaps, gap.Seconds())
		done++
	}
	end()
	stop()
	<-w.ended
	sorted := slices.Sorted(slices.Values(r.Gaps))
	r.P50, r.Worst = sorted[(len(sorted)-1)/2], sorted[len(sorted)-1]
	r.Acknowledged, r.Failed, r.FirstError = uint64(len(w.acked)), w.failed, w.firstErr
	return r, w.verify(context.WithoutCancel(ctx), &r)
}

// measureFailover kills the leader, measures the time without a successful append, and restarts the node.
func measureFailover(ctx context.Context, c *client.Client, w *failoverWriter, nodes Nodes) (time.Duration, error) {
	leader, err := awaitHealthy(ctx, c)
	if err != nil {
		return 0, err
	}
	if err := retry.Sleep(ctx, steadyPeriod); err != nil {
		return 0, err
	}
	at := time.Now()
	if err := nodes.Kill(leader); err != nil {
		return 0, err
	}
	gap, err := w.gapAround(ctx, at)
	if err != nil {
		return 0, err
	}
	return gap, nodes.Start(ctx, leader)
}

// awaitHealthy waits until all nodes are ready, and returns the leader of shard 1.
func awaitHealthy(ctx context.Context, c *client.Client) (leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, failoverTimeout)
	defer cancel()
	for {
		s, err := c.Cluster(ctx)
		if leader = leaderOf(s); err == nil && leader != "" {
			return leader, nil
		}
		if err := retry.Sleep(ctx, 50*time.Millisecond); err != nil {
			return "", invalid("not all nodes became ready within %v", failoverTimeout)
		}
	}
}

// leaderOf returns the leader of shard 1, or "" if any node is not ready. It uses the responding node's own view,
// because the other nodes' reports may be stale.
func leaderOf(s client.ClusterStatus) (leader string) {
	for _, n := range s.Nodes {
		if n.State != "ready" || len(s.Nodes) < 3 {
			return ""
		}
		for _, r := range n.Replicas {
			if r.Shard == 1 && n.NodeID == s.NodeID {
				leader = r.Leader
			}
		}
	}
	return leader
}

// failoverWriter appends events one at a time.
type failoverWriter struct {
	client    *client.Client
	successes chan time.Time // times of successful appends; dropped when the buffer is full
	acked     map[string]bool
	unknown   map[string]bool
	failed    uint64
	firstErr  string
	ended     chan struct{}
}

func newFailoverWriter(c *client.Client) *failoverWriter {
	return &failoverWriter{client: c, successes: make(chan time.Time, 1<<16), acked: map[string]bool{}, unknown: map[string]bool{}, ended: make(chan struct{})}
}

func (w *failoverWriter) run(ctx context.Context) {
	defer close(w.ended)
	for ctx.Err() == nil {
		id := client.NewID()
		_, err := w.client.Append(context.WithoutCancel(ctx), client.Append{Topic: Topic, Key: failoverKey, Events: []client.Event{{ID: id, Type: "Bench"}}})
		if err == nil {
			w.acked[id] = true
			select {
			case w.successes <- time.Now():
			default: // the buffer is full
			}
			continue
		}
		w.failed++
		if client.CodeOf(err) == client.CodeUnknownOutcome {
			w.unknown[id] = true
		}
		if w.firstErr == "" {
			w.firstErr = err.Error()
		}
	}
}

// gapAround returns the interruption of appends caused by a kill at the given time. A response that was in flight when
// the leader died may arrive just afterward, so the result is the longest pause before appends are steady again.
func (w *failoverWriter) gapAround(ctx context.Context, at time.Time) (gap time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, failoverTimeout)
	defer cancel()
	last := at
	for {
		select {
		case ok := <-w.successes:
			if ok.Before(at) {
				last = ok
				continue
			}
			gap = max(gap, ok.Sub(last))
			last = ok
			if ok.Sub(at) > steadyPeriod && gap > 0 && ok.Sub(at) > gap+steadyPeriod {
				return gap, nil
			}
		case <-ctx.Done():
			return 0, fmt.Errorf("no append succeeded within %v after the kill: %w", failoverTimeout, ctx.Err())
		}
	}
}

// verify checks that every acknowledged event is in the log exactly once.
func (w *failoverWriter) verify(ctx context.Context, r *FailoverResult) error {
	seen := map[string]int{}
	for e, err := range w.client.Read(ctx, client.StreamScope(Topic, failoverKey), client.ReadOptions{}).All() {
		if err != nil {
			return err
		}
		seen[client.Clone(e).ID]++
	}
	for id := range w.acked {
		if seen[id] > 0 {
			r.Found++
		}
	}
	for _, n := range seen {
		r.Duplicates += uint64(n - 1)
	}
	r.Verified = r.Found == r.Acknowledged && r.Duplicates == 0 && r.Acknowledged > 0
	return nil
}
