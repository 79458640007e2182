package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// This file collects the facts from which package receipt computes receipts.

// collectCluster collects the facts that the receipts of the given erasures share.
func (s *Erasures) collectCluster(ctx context.Context, all []receipt.Record) (c receipt.Cluster) {
	shards := map[uint32]bool{}
	for i := range all {
		shards[all[i].Shard] = true
	}
	// Readers come first. Otherwise, a node could report a clean SQLite file, and its subscription could then deliver
	// the tombstone and report that. The receipt would name neither, although the deleted row is in the file until the
	// next VACUUM.
	c.Readers = s.o.Readers(ctx, slices.Sorted(maps.Keys(shards)))
	c.Nodes = s.collectNodeReports(ctx)
	c.Replicas = s.o.Replicas()
	c.RemovedNodes = s.o.Removed()
	c.Now = s.r.o.Clock.Now()
	c.Repositories = s.repositories()
	c.HasForked = s.o.HasForked != nil && s.o.HasForked()
	c.ViewNodes = map[string][]string{}
	for i := range all {
		if topic := all[i].Topic; s.o.ViewNodes != nil && c.ViewNodes[topic] == nil {
			c.ViewNodes[topic] = s.o.ViewNodes(topic)
		}
	}
	if s.o.Backups != nil && len(all) > 0 {
		c.Backups = s.o.Backups(ctx)
	}
	return c
}

// collectFacts returns the facts of each of a topic's erasures, as far as an owner's receipt needs them too. outputs is
// the value of Copies.Outputs at the time of the erasures, or nil.
func (s *Erasures) collectFacts(
	ctx context.Context, c receipt.Cluster, topic string, all []receipt.Record, outputs []string,
) []receipt.Facts {
	topics, remaining := s.o.Lineage.holders(ctx, topic, all, outputs)
	facts := make([]receipt.Facts, len(all))
	for i := range all {
		facts[i] = receipt.Facts{Record: all[i], Cluster: c, Topics: topics[i]}
	}
	s.addRemainingCopies(ctx, remaining, facts)
	return facts
}

// collectRequests returns the facts for the response to an erasure, given the results of its requests. The caller adds
// the copies that it has found. An erasure must succeed while a repository hangs, so this reads as little as it can.
func (s *Erasures) collectRequests(ctx context.Context, info *TopicInfo, all []receipt.Record) []receipt.Request {
	first := &all[0]
	shared := receipt.Request{SinkWarnings: s.SinkWarnings(first.Topic)}
	if info.Reads != nil {
		shared.States = statesText(info.Reads)
	}
	isUnmatched := func(f receipt.Record) bool { return f.Unmatched }
	if s.o.BackupsWithOldTimelines != nil && slices.ContainsFunc(all, isUnmatched) {
		shared.OldTimelines = s.o.BackupsWithOldTimelines(ctx)
	}
	isNew := func(f receipt.Record) bool { return f.IsNewRequest() }
	if s.o.StalledBackups != nil && slices.ContainsFunc(all, isNew) {
		shared.StalledBackups = s.o.StalledBackups(ctx)
	}
	facts := make([]receipt.Request, len(all))
	for i, sameRow := range s.o.Lineage.rowCopies(ctx, first.Topic, all) {
		facts[i] = shared
		facts[i].Record = all[i]
		facts[i].Topics = sameRow
	}
	if first.Event != "" && first.Key != "" { // single events all belong to one stream, so only the first is warned of
		ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
		defer cancel()
		facts[0].Tables, _ = s.o.Lineage.Definitions(ctx, first.Shard) // rowCopies reports a failure
	}
	return facts
}

// collectNodeReports asks every node for its report.
func (s *Erasures) collectNodeReports(ctx context.Context) map[string]receipt.NodeReport {
	all := map[string]receipt.NodeReport{s.o.Self: s.localReport(ctx)}
	for _, f := range methodFiles.Collect(ctx, s.o.CallPeers, peer.Empty{}) {
		all[f.Node] = f
	}
	return all
}

// localReport returns this node's report.
func (s *Erasures) localReport(ctx context.Context) receipt.NodeReport {
	p := receipt.NodeReport{Node: s.o.Self, Sinks: s.o.Files(ctx)}
	p.UpTo, p.Checked = s.o.ErasedUpTo()
	if s.o.Views != nil {
		p.Views = s.o.Views()
	}
	return p
}

// SinkWarnings returns a warning for each sink in which a topic's tombstones can delete the rows of other streams.
func (s *Erasures) SinkWarnings(topic string) []notice.Notice {
	if s.o.SinkWarnings == nil {
		return nil
	}
	return s.o.SinkWarnings(topic)
}

// hasSnapshot reports whether an erasure is of an individual event, and its stream has a snapshot. An entity's event
// can be erased only before a snapshot, so this recognizes an entity whether or not a handler is attached.
func (w *Worker) hasSnapshot(e *event.Erasure) bool {
	if e.Event == "" || e.Key == "" {
		return false
	}
	_, snapshot, err := w.Shard.NewestSnapshot([]byte(e.Topic), []byte(e.Key), event.SnapshotSelector{All: true})
	return snapshot != nil || err != nil // a snapshot that cannot be read must not fail the topic's receipts
}

// Unshipped describes the backups that lack a request that was made at the given time.
func (s *Erasures) Unshipped(ctx context.Context, requested time.Time) ([]receipt.Holder, []notice.Notice) {
	if s.o.Backups == nil {
		return nil, nil
	}
	return receipt.Unshipped(s.o.Backups(ctx), requested)
}

// UpdatedViews collects the facts for [receipt.Cluster.UpdatedViews], and calls it.
func (s *Erasures) UpdatedViews(
	ctx context.Context, topic string, views []string, marks map[uint32]receipt.RemovalMark,
) []string {
	if s.o.ViewNodes == nil {
		return nil
	}
	c := receipt.Cluster{Nodes: s.collectNodeReports(ctx), ViewNodes: map[string][]string{topic: s.o.ViewNodes(topic)}}
	return c.UpdatedViews(topic, views, marks)
}
