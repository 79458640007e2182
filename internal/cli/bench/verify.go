package bench

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// replicationTimeout is how long countEvents waits for a follower to apply the acknowledged events.
const replicationTimeout = 2 * time.Second

// countEvents returns the number of events in a topic, or 0 if it does not exist. The count comes from the responding
// node's replica, which may lag, so countEvents waits briefly for it to reach expected.
func countEvents(ctx context.Context, c *client.Client, topic string, expected uint64) (uint64, error) {
	for deadline := time.Now().Add(replicationTimeout); ; {
		t, err := c.Topic(ctx, topic)
		if client.CodeOf(err) == client.CodeNotFound {
			err = nil
		}
		if err != nil || t.Events >= expected || time.Now().After(deadline) {
			return t.Events, err
		}
		if err := retry.Sleep(ctx, 10*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

// verify reads the topic from its position before the run, and counts the acknowledged and duplicated events.
func (r *appendRun) verify(ctx context.Context, from string, res *AppendResult) error {
	began := time.Now()
	seen := make([]bitmap, len(r.workers))
	var read atomic.Uint64
	stop := r.cfg.watch(Verifying, r.total.Load(), read.Load)
	defer stop()
	rd := r.client.Read(ctx, client.TopicScope(r.cfg.Topic), client.ReadOptions{From: "pos:" + from, KeyPrefix: r.ids.prefix()})
	defer rd.Close()
	for {
		e, err := rd.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		read.Add(1)
		worker, seq, ok := r.ids.decode(e.ID)
		if !ok || worker >= len(seen) {
			continue
		}
		if seen[worker].has(seq) {
			res.Duplicates++
			continue
		}
		seen[worker].set(seq, 1)
		if r.workers[worker].acked.has(seq) {
			res.Found++
		}
	}
	res.VerifySeconds = time.Since(began).Seconds()
	res.Verified = res.Found == res.Acknowledged && res.Duplicates == 0
	return nil
}
