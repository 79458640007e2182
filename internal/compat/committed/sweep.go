package committed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// A source deletes its own rows that a snapshot does not find. A sweep does the same for the rows that an earlier
// ingestable has captured into the topic, possibly from other tables. It runs once, after the first snapshot.

const sweepInterval = time.Second

// sweeps lists the completed sweeps of a type, by their offsets in version.Inherited.
func sweeps(typeID string) records[bool] { return records[bool]("sweeps/" + typeID) }

// findInherited returns version.Inherited for a new version of an ingestable.
func (s *session) findInherited(ctx context.Context, e entry, in *document.Ingestable) (map[string]uint64, error) {
	inherited := map[string]uint64{}
	var applied resource.Source // includes the topics of an interrupted request, whose snapshots are not repeated
	if e.exists() {
		maps.Copy(inherited, e.current().Inherited)
		found, err := gestav1.NewResourcesClient(s.admin).GetResource(ctx, &gestav1.GetResourceRequest{Kind: resource.KindSource, Name: nameOf(e.id)})
		if errs.CodeOf(err) == errs.NotFound {
			return inherited, nil
		}
		if err == nil {
			err = json.Unmarshal(found.GetResource().GetSpecJson(), &applied)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, t := range in.Topics {
		topic := nameOf(t.Rows.Topic)
		if slices.ContainsFunc(applied.Committed, func(rows resource.CommittedRows) bool { return rows.Topic == topic }) {
			continue
		}
		end, err := s.endOf(ctx, topic)
		if err != nil {
			return nil, err
		}
		if end.Offset > 0 {
			inherited[t.Rows.Topic] = end.Offset
		}
	}
	return inherited, nil
}

// pendingSweeps returns the entries of an ingestable's Inherited or Imported that have not been swept.
func (s *session) pendingSweeps(ctx context.Context, all map[string]uint64) (map[string]uint64, error) {
	pending := map[string]uint64{}
	for typeID, last := range all {
		done, err := sweeps(typeID).load(ctx, s)
		if err != nil {
			return nil, err
		}
		if !done[last] {
			pending[typeID] = last
		}
	}
	return pending, nil
}

// runSweeper sweeps while this node is the shard's leader.
func (s *Server) runSweeper(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	for retry.Sleep(ctx, sweepInterval) == nil {
		if !own.isLeader(ctx) {
			continue
		}
		if err := errs.Guard(func() error { return own.sweep(ctx) }); err != nil && ctx.Err() == nil && !isConcurrentChange(err) {
			s.Logger.Warn("failed to delete the rows of an earlier ingestable; retrying", "error", err)
		}
	}
}

func (s *session) sweep(ctx context.Context) error {
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return err
	}
	for _, e := range c.list(document.KindIngestable) {
		err = errors.Join(err, s.sweepIngestable(ctx, e))
	}
	return err
}

func (s *session) sweepIngestable(ctx context.Context, e entry) error {
	due, err := s.rereadImports(ctx, e)
	if err != nil {
		return err
	}
	maps.Copy(due, e.current().Inherited)
	pending, err := s.pendingSweeps(ctx, due)
	if err != nil || len(pending) == 0 {
		return err
	}
	status, err := s.ingestableStatus(ctx, e.id)
	if err != nil || status.Phase != phaseStreaming || status.WorkerState != workerRunning {
		return err
	}
	for typeID, last := range pending {
		for from := (position.Position{}); from.Offset < last; {
			if from, err = s.sweepPart(ctx, nameOf(typeID), from, last); err != nil {
				return err
			}
		}
		if err := sweeps(typeID).put(ctx, s, last, true); err != nil {
			return err
		}
	}
	return nil
}

// rereadImports returns the entries of an ingestable's Imported whose tables have all had a snapshot.
func (s *session) rereadImports(ctx context.Context, e entry) (map[string]uint64, error) {
	reread, err := s.pendingSweeps(ctx, e.current().Imported)
	if err != nil || len(reread) == 0 {
		return reread, err
	}
	source, err := s.sourceStatus(ctx, e.id)
	for _, topic := range e.current().Ingestable.Topics {
		for _, table := range topic.Rows.Tables {
			isDone := func(t *gestav1.TableSnapshot) bool { return isSnapshotOf(t, table) && !isUnfinished(t) }
			if !slices.ContainsFunc(source.GetTables(), isDone) {
				delete(reread, topic.Rows.Topic)
			}
		}
	}
	return reread, err
}

// reconciledDeletion returns the deletion of a captured entity that a snapshot did not find.
func reconciledDeletion(e *eventwire.Recorded) event.Event {
	metadata := map[string]string{resource.MetadataReconciled: "true"}
	for _, name := range []string{resource.MetadataEntityKey, resource.MetadataHexKey, resource.MetadataGeneration} {
		if value, set := e.Metadata[name]; set {
			metadata[name] = value
		}
	}
	return event.Event{Type: resource.TypeDelete, SchemaVersion: e.SchemaVersion, Metadata: metadata}
}

// sweepPart deletes the entities whose latest change is a captured upsert after from and up to the offset last. It
// returns the position up to which it has done so, because it holds at most maxScrubKeys of them in memory.
func (s *session) sweepPart(ctx context.Context, topic string, from position.Position, last uint64) (position.Position, error) {
	stale, done := map[string]event.AppendSpec{}, position.Position{Offset: last}
	visit := func(e *eventwire.Recorded, at position.Position) bool {
		from = at
		key := entityKey(e)
		delete(stale, key)
		if _, captured := e.Metadata[resource.MetadataEntityKey]; captured && e.Type == resource.TypeUpsert && e.Offset <= done.Offset {
			stale[key] = event.AppendSpec{Topic: topic, Key: e.Key, Events: []event.Event{reconciledDeletion(e)}}
			if len(stale) == maxScrubKeys {
				done = at
			}
		}
		return true
	}
	for {
		if err := s.scan(ctx, entitiesAfter(topic, from), visit); err != nil || len(stale) == 0 {
			return done, err
		}
		// A deletion expects the head of its stream as of a moment before the topic is read once more.
		batch := map[string]event.AppendSpec{}
		streams := map[string]bool{}
		for key, deletion := range stale {
			if len(batch) == s.gateway.Limits().CommitStreams {
				break
			}
			if streams[deletion.Key] {
				continue
			}
			head, _, err := s.gateway.Head(ctx, s.caller, []byte(topic), []byte(deletion.Key))
			if err != nil {
				return done, err
			}
			deletion.Expect = event.Expect{Kind: event.Exact, Revision: head.Revision}
			batch[key], streams[deletion.Key] = deletion, true
		}
		if err := s.scan(ctx, entitiesAfter(topic, from), visit); err != nil {
			return done, err
		}
		maps.DeleteFunc(batch, func(key string, _ event.AppendSpec) bool { return stale[key].Topic == "" })
		if len(batch) == 0 {
			continue
		}
		err := s.append(ctx, slices.Collect(maps.Values(batch))...)
		if isConcurrentChange(err) {
			continue
		}
		if err = errors.Join(err, s.restoreOvertaken(ctx, topic, from, batch)); err != nil {
			return done, err
		}
	}
}

// restoreOvertaken repeats each upsert that reached another stream after from, but before the sweep's deletion of its
// entity. The deletion cannot expect the head of that stream, whose key is not known beforehand.
func (s *session) restoreOvertaken(ctx context.Context, topic string, from position.Position, deletions map[string]event.AppendSpec) error {
	upserts, overtaken := map[string]event.AppendSpec{}, map[string]bool{}
	err := s.scan(ctx, entitiesAfter(topic, from), func(e *eventwire.Recorded, _ position.Position) bool {
		key := entityKey(e)
		switch deletion, swept := deletions[key]; {
		case !swept:
		case e.Type == resource.TypeUpsert:
			overtaken[key], upserts[key] = false, event.AppendSpec{
				Topic: topic, Key: e.Key, Expect: event.Expect{Kind: event.Exact, Revision: e.Revision},
				Events: []event.Event{{Type: e.Type, SchemaVersion: e.SchemaVersion, Metadata: e.Metadata, Data: bytes.Clone(e.Data)}},
			}
		case e.Key == deletion.Key && e.Metadata[resource.MetadataReconciled] != "":
			overtaken[key] = true
		default:
			delete(upserts, key)
		}
		return true
	})
	for key, upsert := range upserts {
		if err == nil && overtaken[key] {
			if err = s.append(ctx, upsert); isConcurrentChange(err) { // a later change has replaced it
				err = nil
			}
		}
	}
	return err
}
