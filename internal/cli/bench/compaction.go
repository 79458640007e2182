package bench

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const compactedTopic = "bench-keep-newest"

// measureCompaction measures the size of the log after many updates to few keys, and the time to reopen it.
func measureCompaction(ctx context.Context, cfg *RetentionDiskConfig, res *RetentionDiskResult) (verified bool, err error) {
	if err := cfg.withNode(ctx, "newest", func(o *embeddedNode) error { return o.update(ctx, cfg, res) }); err != nil {
		return false, err
	}
	began := time.Now()
	err = cfg.withNode(ctx, "newest", func(o *embeddedNode) error {
		res.OpenMs = millis(time.Since(began))
		return o.countRemaining(ctx, res)
	})
	return res.Events == res.Keys, err
}

// update writes the updates and waits for compaction to finish.
func (o *embeddedNode) update(ctx context.Context, cfg *RetentionDiskConfig, res *RetentionDiskResult) error {
	rule := "kind: topic\nname: " + compactedTopic + "\nkeep: {newest: true, after: 0s}\n"
	if _, _, err := o.client.Apply(ctx, []client.Declarations{{Text: []byte(rule)}}, client.Immediately()); err != nil {
		return err
	}
	g, err := o.fill(ctx, compactedTopic, cfg.Updates, cfg.Size, cfg.Keys)
	if err != nil {
		return err
	}
	end := g.samples[len(g.samples)-1]
	res.Updates, res.UpdatesPerSecond = end.events, perSecond(end.events, end.at)
	return o.awaitCompaction(ctx, cfg, res)
}

// stablePeriod is how long the log size must be unchanged for compaction to count as finished. The node checks
// retention every 5 seconds.
const stablePeriod = 11 * time.Second

// logSize is the most recent size of a compacted topic and its log.
type logSize struct {
	events, bytes uint64
	since         time.Time
}

// isStable records a size, and reports whether it has lasted for stablePeriod. A change of the events restarts the
// period too, because the node reports the bytes that they have freed only later.
func (s *logSize) isStable(events, bytes uint64, now time.Time) bool {
	if events != s.events || bytes != s.bytes {
		*s = logSize{events: events, bytes: bytes, since: now}
	}
	return now.Sub(s.since) >= stablePeriod
}

// awaitCompaction waits until the log stops shrinking.
func (o *embeddedNode) awaitCompaction(ctx context.Context, cfg *RetentionDiskConfig, res *RetentionDiskResult) error {
	began := time.Now()
	size := logSize{since: began}
	defer o.watch(Compacting, 0, func() uint64 { return 0 })()
	for time.Since(began) < cfg.Timeout {
		t, err := o.client.Topic(ctx, compactedTopic)
		if err != nil {
			return err
		}
		if t.Keep == nil || len(t.Keep.Shards) != 1 {
			return errors.New("the node did not report its log size")
		}
		res.RemainingBytes = t.Keep.Shards[0].Bytes
		if size.isStable(t.Events, res.RemainingBytes, time.Now()) && t.Events <= uint64(cfg.Keys) {
			return nil
		}
		if err := retry.Sleep(ctx, growSample); err != nil {
			return err
		}
	}
	return nil
}

// countRemaining counts the remaining events, and the encoded size of each key's latest event.
func (o *embeddedNode) countRemaining(ctx context.Context, res *RetentionDiskResult) error {
	newest := map[string]int{}
	r := o.client.Read(ctx, client.TopicScope(compactedTopic), client.ReadOptions{})
	defer r.Close()
	for e, err := range r.All() {
		if err != nil {
			return err
		}
		res.Events++
		newest[e.Key] = eventwire.SizeRecorded(eventwire.SizeEvent(&e.Event), e.Offset, e.Revision, len(e.Topic), len(e.Key), e.RecordedTime.UnixNano())
	}
	res.Keys = len(newest)
	for _, size := range newest {
		res.NewestBytes += uint64(size)
	}
	return nil
}
