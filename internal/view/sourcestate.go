package view

import (
	"context"
	"fmt"
	"math"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// sourceOf returns the source that captures a table into a topic. name is the one that it had in the table's definition.
func sourceOf(meta Meta, name, topic string) (resource.Resource, bool) {
	if r, exists := meta.Resource(resource.KindSource, name); exists {
		return r, true
	}
	all, _, _ := meta.Resources(resource.KindSource)
	for _, r := range all {
		if spec, err := r.Source(); err == nil && spec.Events == nil && spec.MayIngest(topic) {
			return r, true
		}
	}
	return resource.Resource{}, false
}

// followSnapshots updates table.snapshotUntil. It loads the source's checkpoint only after an update that may concern it.
func (r *runner) followSnapshots(ctx context.Context, m member) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	log := &m.lanes[r.shard].definitions
	capturing, exists := sourceOf(r.o.Meta, log.versions[len(log.versions)-1].Source, m.plan.topic)
	if !exists {
		return nil
	}
	spec := source.CheckpointUpdates(capturing.ID)
	spec.ReportEnd = true
	spec.From = event.Point{Kind: event.AtPosition, Position: log.checkpoint}
	changed := capturing.ID != log.sourceID
	if changed {
		spec.From = event.Point{Kind: event.End}
	}
	end := log.checkpoint
	for next, err := range logscan.Batches(ctx, r.readerSince(0), spec) {
		if errs.CodeOf(err) == errs.Trimmed {
			log.sourceID = ""
			return r.followSnapshots(ctx, m)
		}
		if err != nil {
			return err
		}
		changed = changed || source.MayChangeSnapshots(next.Events)
		end = next.Position
	}
	if changed {
		if err := r.checkSnapshot(ctx, m, capturing.ID); err != nil {
			return err
		}
	}
	log.sourceID = capturing.ID
	log.checkpoint = end
	return nil
}

// checkSnapshot sets table.snapshotUntil from the source's current checkpoint, which can be ahead of the table.
func (r *runner) checkSnapshot(ctx context.Context, m member, sourceID string) error {
	pending, err := source.HasPendingSnapshot(ctx, r.log, sourceID, m.plan.topic)
	switch {
	case err != nil:
		return err
	case pending:
		m.snapshotUntil.Store(math.MaxUint64)
	case !m.Built || m.snapshotUntil.Load() == math.MaxUint64:
		end, err := r.o.Feed.End(ctx, r.shard, false)
		if err != nil {
			return err
		}
		m.snapshotUntil.Store(end.Offset)
	}
	return nil
}

// sourceCaveat describes why a captured view may differ from its table although it has processed the log, or returns "".
// The caller holds the read lock.
func (t *table) sourceCaveat(meta Meta) string {
	l := t.newestLayout.Load()
	if l == nil || len(t.shards) == 0 {
		return ""
	}
	switch r, exists := sourceOf(meta, l.Source, t.plan.topic); {
	case l.Caveat != "":
		return l.Caveat
	case !exists:
		return fmt.Sprintf("source %s has been deleted", l.Source)
	case r.Paused:
		return fmt.Sprintf("source %[1]s is paused; run gesta sources resume %[1]s", r.Name)
	case t.progress.Cursors[t.shards[0]].Offset < t.snapshotUntil.Load():
		return fmt.Sprintf("source %s has not finished a snapshot of the table", r.Name)
	}
	return ""
}
