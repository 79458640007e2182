package node

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/action"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/derived"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// startRetention starts enforcing retention policies on the shards that this node leads.
func (n *Node) startRetention(o *options, countActions func(context.Context, action.Entity) (uint64, error)) {
	group := n.engine.host.Meta()
	rules := &retentionRules{meta: group}
	with := retention.Options{
		Rules: rules.forShard, Refresh: group.Refresh, Ready: func() bool { return group.Feature() >= meta.FeatureRemovals }, Readers: n.pendingReaders, Carry: carryCursor, Forgets: rules.isOrphaned,
		Dropped: group.Dropped, Closed: group.TopicClosed, CountActions: countActions,
		AllowExpiry: func(ctx context.Context) error {
			return group.Require(ctx, meta.FeatureMirrors, "deleting expired events from segments that other topics still use")
		},
		Clock: o.clock, Logger: n.log.With("part", "retention"),
	}
	o.retention(&with)
	here := retention.New(with)
	n.metrics.retentionMetrics(here)
	n.engine.router.Leads(func(ctx context.Context, lead router.Lead) {
		if replica := n.engine.host.Local(lead.Shard); replica != nil {
			here.Lead(ctx, lead.Shard, lead, replica)
		}
	})
	n.serveErasures(here)
	server := retention.NewServer(here, n.engine.callOthers)
	n.retention.Store(server)
	server.ServePeers(&n.engine.mux)
}

func (m *metrics) retentionMetrics(r *retention.Retention) {
	m.gaugeFunc("gesta_keep_held_bytes", "Bytes of expired events that cannot be deleted yet because of a retention hold. Covers the shards that this node leads.", func() float64 {
		bytes, _ := r.Held()
		return float64(bytes)
	})
	m.gaugeFunc("gesta_keep_hold_used_ratio", "Largest fraction of a retention hold's time limit that any lagging reader has used up. At 1, the expired events are deleted even though the reader has not processed them.", func() float64 {
		_, used := r.Held()
		return used
	})
}

// retentionRules caches the topics' retention policies by shard.
type retentionRules struct {
	meta *meta.Meta

	mu               sync.Mutex
	resourcesChanged <-chan struct{}
	layoutChanged    <-chan struct{}
	byShard          map[uint32]map[string]retention.Rule
	ids              map[string]bool // IDs of all existing resources

}

// forShard returns the retention rules for a shard, keyed by topic, and a channel that is closed when resources change.
func (rr *retentionRules) forShard(shard uint32) (map[string]retention.Rule, <-chan struct{}) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	rr.refresh()
	return rr.byShard[shard], rr.resourcesChanged
}

// refresh rebuilds the cache if resources or topic placement have changed. rr.mu must be held.
func (rr *retentionRules) refresh() {
	if rr.resourcesChanged != nil && !closed(rr.resourcesChanged) && !closed(rr.layoutChanged) {
		return
	}
	all, _, declared := rr.meta.Declared("")
	topics, laid := rr.meta.TopicShards()
	rr.resourcesChanged, rr.layoutChanged = declared, laid
	rr.byShard, rr.ids = map[uint32]map[string]retention.Rule{}, map[string]bool{}
	for i := range all {
		r := &all[i]
		rr.ids[r.ID] = true
		if r.Kind != resource.KindTopic {
			continue
		}
		rule := retention.RuleOf(r, len(topics[r.Name]))
		for _, shard := range topics[r.Name] {
			if rule == nil {
				continue
			}
			if rr.byShard[shard] == nil {
				rr.byShard[shard] = map[string]retention.Rule{}
			}
			rr.byShard[shard][r.Name] = *rule
		}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// isOrphaned reports whether a cursor belongs to a deleted resource. Such a cursor's name starts with the resource's
// ID, which is never reused.
func (rr *retentionRules) isOrphaned(cursor string) bool {
	id, _, of := strings.Cut(cursor, "/")
	if !of {
		return false
	}
	rr.mu.Lock()
	defer rr.mu.Unlock()
	rr.refresh()
	return !rr.ids[id]
}

// carryCursor appends a source's or subscription's checkpoint to the log again, so that it survives retention.
func carryCursor(ctx context.Context, log retention.Log, key string) error {
	if strings.HasSuffix(key, source.CursorSuffix) {
		return source.RewriteCheckpoint(ctx, log, key)
	}
	return runner.Carry(ctx, log, key)
}

// sourceHold is how long retention waits for a derived topic to read an event.
const sourceHold = 7 * 24 * time.Hour

// pendingReaders returns the subscriptions and derived topics that may still need a shard's events up to offset upTo.
func (n *Node) pendingReaders(ctx context.Context, shard uint32, log retention.Log, upTo uint64) (all []retention.Waiting, err error) {
	backlogs, err := n.subscriptions.Backlogs(ctx, shard, log, upTo)
	if err != nil {
		return nil, err
	}
	for _, b := range backlogs {
		r := retention.Waiting{Kind: resource.KindSubscription, Name: b.Subscription, Hold: b.Hold, Actions: b.Actions, Reads: b.Reads, Since: b.Since, Position: b.Position}
		for at, h := range b.Held {
			r.Held = append(r.Held, retention.Held{Offset: h.Offset, Recorded: h.Recorded, Topic: at.Topic, Key: at.Key, Alone: at.Alone != 0})
		}
		all = append(all, r)
	}
	declared, _, _ := n.engine.host.Meta().Declared(resource.KindSource)
	for i := range declared {
		s, err := declared[i].Source()
		if err != nil || s.Events == nil {
			continue
		}
		scopes, err := n.derivedScopes(ctx, &declared[i], s, shard)
		if err != nil {
			return nil, err
		}
		for _, scope := range scopes {
			if scope.offset < upTo {
				all = append(all, retention.Waiting{Kind: resource.KindSource, Name: declared[i].Name, Hold: sourceHold, Since: declared[i].Version().Time, Reads: scope.reads, Position: scope.offset})
			}
		}
	}
	return all, nil
}

// derivedScope is the offset up to which a derived topic has read some of its input topics in a shard.
type derivedScope struct {
	reads  func(topic string) bool
	offset uint64
}

// derivedScopes returns, for each scope of a derived topic, how far all its workers have read a shard. The offsets are
// 0 if a worker's checkpoint cannot be read.
func (n *Node) derivedScopes(ctx context.Context, r *resource.Resource, s *resource.Source, shard uint32) ([]derivedScope, error) {
	in := n.engine.host.Meta().ShardsOf(s.Single())
	if r.Shard != 0 {
		in = []uint32{r.Shard}
	}
	scopes := make([]derivedScope, max(len(r.Scopes), 1))
	for i := range scopes {
		scopes[i] = derivedScope{offset: math.MaxUint64, reads: func(topic string) bool {
			return s.Events.Reads(topic) && (len(r.Scopes) <= 1 || resource.ScopeOf(r.Scopes, topic) == i)
		}}
	}
	for _, number := range in {
		log, err := n.engine.router.Shard(number)
		if err != nil {
			return nil, err
		}
		at, err := source.CursorOf(ctx, log, r.ID)
		if err != nil {
			n.log.Debug("cannot read the checkpoint of a derived topic; retention waits for it", "source", r.Name, "shard", number, "error", err)
			return []derivedScope{{reads: s.Events.Reads}}, nil
		}
		offsets, err := derived.ReadUpTo(at, r, shard)
		if err != nil {
			return nil, err
		}
		for i, offset := range offsets {
			scopes[i].offset = min(scopes[i].offset, offset)
		}
	}
	return scopes, nil
}
