package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
)

// compactionNoticeInterval is how often a node checks whether an announced compaction has begun.
const compactionNoticeInterval = 30 * time.Second

// compactionNotice announces a compaction by snapshot that a compatibility mode has applied without an operator.
type compactionNotice struct {
	topic, remedy string
	hasBegun      atomic.Bool
	store         atomic.Pointer[meta.Meta] // set by start
}

// WithCompactionNotice makes the status announce the compaction of a topic until it has deleted events.
func WithCompactionNotice(topic, remedy string) Option {
	return func(o *options) {
		c := &compactionNotice{topic: topic, remedy: remedy}
		o.compactionNotice = c
		o.checks = append(o.checks, func() gateway.Check {
			return gateway.Check{Name: "compaction", OK: true, Reason: c.text()}
		})
	}
}

// start watches for the first deletion until ctx is done.
func (c *compactionNotice) start(ctx context.Context, n *Node) {
	c.store.Store(n.engine.host.Meta())
	n.serving.Go(func() {
		for !c.hasBegun.Load() && ctx.Err() == nil {
			hasLost, _ := n.engine.losses().ByPolicy(ctx, c.topic) // an unavailable shard is a problem of its own
			c.hasBegun.Store(hasLost)
			_ = retry.Sleep(ctx, compactionNoticeInterval) // the loop checks ctx
		}
	})
}

// text returns the announcement, or "". A stricter policy is announced again until it takes effect.
func (c *compactionNotice) text() string {
	store := c.store.Load()
	if store == nil {
		return ""
	}
	r, exists := store.Resource(resource.KindTopic, c.topic)
	if !exists {
		return ""
	}
	p := retention.PolicyOf(&r, 1)
	if p == nil || p.State.Type == "" || (c.hasBegun.Load() && time.Now().After(p.EffectiveFrom)) {
		return ""
	}
	return fmt.Sprintf("compaction of topic %s will permanently delete all but the newest %d events of each entity "+
		"once they are %v old, and not before %s; %s",
		c.topic, p.Spares+1, resource.Duration(p.After), p.EffectiveFrom.UTC().Format(time.RFC3339), c.remedy)
}
