package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	watermarkPrefix = "gesta" // prefix of the logical messages that serve as watermarks

	// visibilityInterval is how often the server is polled to see whether older transactions have ended.
	visibilityInterval = 20 * time.Millisecond
)

// snapshotter reads tables concurrently with the replication stream. Its own goroutine runs the queries. The stream's
// goroutine writes each chunk when the chunk's watermark arrives.
//
// It works in rounds. The first one reads the tables that were unread when the feed opened, and each later one reads
// the polled tables that have been modified.
type snapshotter struct {
	*feed
	translator
	streams cdc.Streams
	written chan bool // whether the chunk was written at its watermark; if not, it must be read again

	// Only the snapshotter's goroutine uses these.
	sql      session
	modified map[string]string // lastSnapshot.Modified, by table OID

	keylessReads map[uint32]keylessRead // by table OID; used only by the stream

	mu     sync.Mutex
	merger merger
	round  round
}

// round is a series of snapshots. It has no tables while none is running.
type round struct {
	tables   []*table
	repeated bool // it is not the feed's first round
}

// newSnapshotter returns a feed's snapshotter. to converts both snapshot rows and streamed changes into events.
func newSnapshotter(f *feed, to translator) *snapshotter {
	rows, _ := to.(*cdc.Events) // nil for an outbox, whose rows have no streams of their own
	s := &snapshotter{
		feed: f, translator: to, written: make(chan bool, 1), modified: map[string]string{}, keylessReads: f.loadKeylessReads(),
		streams: cdc.Streams{Events: rows, Written: f.connector.written, Queue: f.queue, MaxEvents: f.connector.bounds.Events},
	}
	for _, t := range f.tables {
		if last := f.checkpoint.Snapshots[t.String()]; last != nil {
			s.modified[t.oid] = last.Modified
		}
	}
	return s
}

// open prepares the first round before the stream starts.
func (s *snapshotter) open(ctx context.Context) error {
	var unread []*table
	for _, t := range s.tables {
		if s.checkpoint.Tables[t.String()].NeedsSnapshot && !s.connector.outbox {
			unread = append(unread, t)
		}
	}
	if s.setRound(round{tables: unread}); s.hasBacklog() {
		return nil
	}
	return s.recordStartOffsets(ctx)
}

// setRound starts or ends a round, and updates the status.
func (s *snapshotter) setRound(r round) {
	s.locked(func() { s.round, s.merger = r, merger{watermarks: s.merger.watermarks} })
	if len(r.tables) == 0 {
		s.state.SetPhase("streaming")
		return
	}
	total := uint64(0)
	for _, t := range r.tables {
		total += t.rows
		s.state.UpdateTable(t.String(), func(p *source.TableProgress) { *p = source.TableProgress{Table: p.Table, Total: t.rows} })
	}
	s.state.Update(func(is *source.FeedStatus) { is.Phase, is.Read, is.Total = "reading", 0, total })
}

// currentRound returns the round that is running.
func (s *snapshotter) currentRound() round {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.round
}

// resumeKey returns the key after which the current snapshot of a table continues, or nil if it starts from the
// beginning.
func (s *snapshotter) resumeKey(t *table) []string {
	if s.currentRound().repeated {
		return nil
	}
	return s.checkpoint.Tables[t.String()].ResumeKey
}

// countRows adds to the number of rows that a table's snapshot has read.
func (f *feed) countRows(t *table, rows int) {
	f.state.Update(func(is *source.FeedStatus) { is.Read += uint64(rows) })
	f.state.UpdateTable(t.String(), func(p *source.TableProgress) { p.Read += uint64(rows) })
}

// snapshotDone returns the checkpoint update that completes a table's snapshot.
func snapshotDone(t *table) patch {
	return patch{"tables": patch{t.String(): patch{"after": nil, "unread": false}}, "began": patch{t.String(): nil}}
}

// Append implements cdc.Translator for the replication stream. During a snapshot, it also records each change for the
// merge.
func (s *snapshotter) Append(to []source.Event, change *Change, at cdc.Position) []source.Event {
	s.locked(func() {
		if len(s.round.tables) > 0 {
			s.merger.note(at.(*changePos).xid, change)
		}
	})
	return s.translator.Append(to, change, at)
}

// locked calls f with mu held. It releases mu if f panics, because the feed waits for the snapshot goroutine before it
// reports a panic.
func (s *snapshotter) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// run defines the tables, completes the first round, and then polls the tables that have no replica identity.
func (s *snapshotter) run(ctx context.Context) (err error) {
	polled := s.polledTables()
	if len(s.currentRound().tables) == 0 && len(polled) == 0 && s.definitions == nil {
		return nil
	}
	if s.sql, err = s.connector.connect(ctx, nil); err != nil {
		return err
	}
	defer s.sql.disconnect()
	if err = s.readRound(ctx); err != nil || len(polled) == 0 {
		return err
	}
	return s.poll(ctx, polled)
}

// repeat takes new snapshots of the given tables.
func (s *snapshotter) repeat(ctx context.Context, tables []*table) error {
	s.setRound(round{tables: tables, repeated: true})
	return s.readRound(ctx)
}

// readRound takes the snapshots of the current round in turn.
func (s *snapshotter) readRound(ctx context.Context) (err error) {
	r := s.currentRound()
	if err = s.recordModified(ctx, r.tables); err != nil {
		return err
	}
	if err = s.awaitBacklog(ctx); err != nil {
		return err
	}
	if err = s.requestDefinitions(ctx, s.sql); err != nil {
		return err
	}
	for _, t := range r.tables {
		s.state.UpdateTable(t.String(), func(p *source.TableProgress) { p.Started = true })
		switch {
		case t.keyed():
			err = s.read(ctx, t)
		case s.legacy(t):
			_, err = s.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: snapshotDone(t).Bytes()}, 0)
		default:
			err = s.readKeyless(ctx, t)
		}
		if err != nil {
			return err
		}
		s.state.UpdateTable(t.String(), func(p *source.TableProgress) { p.Done = true })
	}
	if s.checkpoint.Guarded && !r.repeated {
		if _, err = s.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: patch{"guarded": nil}.Bytes()}, 0); err != nil {
			return err
		}
	}
	s.setRound(round{})
	return nil
}

// submit hands a chunk to the merger, emits its watermark, and reports whether the stream has written the chunk there.
func (s *snapshotter) submit(ctx context.Context, found *chunk) (written bool, err error) {
	var number int
	s.locked(func() { number = s.merger.addChunk(found) })
	return s.awaitWatermark(ctx, number)
}

// awaitWatermark emits the watermark with the given number, and returns the result once the stream has handled it.
func (s *snapshotter) awaitWatermark(ctx context.Context, number int) (written bool, err error) {
	if err = s.emit(ctx, s.sql, strconv.Itoa(number)); err != nil {
		return false, err
	}
	select {
	case written = <-s.written:
		return written, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// emit writes a watermark to the WAL.
func (f *feed) emit(ctx context.Context, sql session, text string) error {
	_, err := sql.query(ctx, "select pg_logical_emit_message(true, $1, $2)", watermarkPrefix, f.id+" "+text)
	return err
}

// awaitFence waits until all transactions older than the merger's fence have ended. The merger may not have recorded
// their changes, so the next query must see them.
func (s *snapshotter) awaitFence(ctx context.Context) error {
	return cdc.Poll(ctx, visibilityInterval, func() (bool, error) {
		s.mu.Lock()
		fencePassed, set := s.merger.fencePassed, s.merger.fence != 0
		s.mu.Unlock()
		if fencePassed {
			return true, nil
		}
		return false, s.pollFence(ctx, set)
	})
}

// pollFence sets the merger's fence to a new transaction ID unless set is true, and then checks whether all older
// transactions have ended.
func (s *snapshotter) pollFence(ctx context.Context, set bool) error {
	if !set {
		all, err := s.sql.run(ctx, "select pg_current_xact_id()")
		if err != nil {
			return err
		}
		xid, err := strconv.ParseUint(all[0][0], 10, 64)
		if err != nil {
			return err
		}
		s.locked(func() { s.merger.setFence(xid) })
	}
	now, err := currentSnapshot(ctx, s.sql)
	if err == nil {
		s.locked(func() { s.merger.ready(&now) })
	}
	return err
}

// onWatermark handles a watermark when it arrives in the stream.
func (s *snapshotter) onWatermark(ctx context.Context, prefix, text []byte) error {
	rest, ours := strings.CutPrefix(string(text), s.id+" ")
	if !ours || string(prefix) != watermarkPrefix {
		return nil
	}
	rest, isDefinitions := strings.CutPrefix(rest, definitionsWatermark)
	number, err := strconv.Atoi(rest)
	if err != nil {
		return fmt.Errorf("invalid watermark %q", text)
	}
	written := true
	switch {
	case isDefinitions:
		return s.writeDefinitions(ctx, uint64(number))
	case number == backlogWatermark:
		if err = s.streams.Flush(ctx); err == nil {
			err = s.recordStartOffsets(ctx)
		}
	default:
		written, err = s.writeChunk(ctx, number)
	}
	if err == nil {
		s.written <- written
	}
	return err
}

// writeChunk writes the chunk that belongs to a watermark, unless it must be read again.
func (s *snapshotter) writeChunk(ctx context.Context, number int) (written bool, err error) {
	var found *chunk
	var streamed []uint32
	s.locked(func() {
		if found = s.merger.merge(number); found != nil && !found.table.keyed() {
			streamed = s.merger.transactions(found.rel.ID)
		}
	})
	switch {
	case found == nil:
		return false, nil
	case !found.table.keyed():
		return true, s.writeKeyless(ctx, found.table, streamed)
	case found.version != s.catalog.entry(found.table.tableName()).version: // the table may have a newer definition
		return false, nil
	}
	return true, s.write(ctx, found)
}
