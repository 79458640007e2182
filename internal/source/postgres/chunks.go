package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	watermarkPrefix = "gesta" // prefix of the logical messages that serve as watermarks

	// The first chunk is small because the row size is unknown. Later chunks grow until they reach maxChunkRows or
	// chunkBytes.
	initialChunkRows = 100
	maxChunkRows     = 10_000
	chunkBytes       = 4 << 20

	// visibilityInterval is how often the server is polled to see whether older transactions have ended.
	visibilityInterval = 20 * time.Millisecond
)

// snapshotter reads tables in chunks, concurrently with the replication stream. Its own goroutine runs the queries. The
// stream's goroutine writes each chunk when the chunk's watermark arrives.
type snapshotter struct {
	*feed
	translator
	streams cdc.Streams
	sql     session
	session string    // distinguishes this feed's watermarks from those of other feeds
	written chan bool // whether the chunk was written at its watermark; if not, it must be read again

	mu     sync.Mutex
	merger merger
	active bool
}

// newSnapshotter returns a feed's snapshotter. to converts both snapshot rows and streamed changes into events.
func newSnapshotter(f *feed, to translator) *snapshotter {
	rows, _ := to.(*cdc.Events) // nil for an outbox, whose rows have no streams of their own
	return &snapshotter{
		feed: f, translator: to, written: make(chan bool, 1), active: len(f.unread()) > 0,
		streams: cdc.Streams{Events: rows, Written: f.connector.written, Queue: f.queue, MaxEvents: f.connector.bounds.Events},
		session: f.connector.name + " " + strconv.FormatInt(time.Now().UnixNano(), 36),
	}
}

// unread returns the tables that need a chunked snapshot.
func (f *feed) unread() (all []*table) {
	for _, t := range f.tables {
		if f.at.Tables[t.String()].Unread && !f.connector.outbox {
			all = append(all, t)
		}
	}
	return all
}

// Append implements cdc.Translator for the replication stream. During a snapshot, it also records each change for the
// merge.
func (s *snapshotter) Append(to []source.Event, change *Change, at cdc.Position) []source.Event {
	s.locked(func() {
		if s.active {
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

// run takes a snapshot of each unread table in turn.
func (s *snapshotter) run(ctx context.Context) (err error) {
	all := s.unread()
	if len(all) == 0 {
		return nil
	}
	if s.sql, err = connect(ctx, s.connector.config, map[string]string{"synchronous_commit": "local"}); err != nil {
		return err
	}
	defer s.sql.disconnect()
	for _, t := range all {
		s.state.Change(func(is *source.FeedStatus) { is.Total += t.rows })
	}
	if err = s.awaitBacklog(ctx); err != nil {
		return err
	}
	for _, t := range all {
		if !t.keyed { // without a key, its rows cannot be matched with streamed changes
			err = s.markRead(ctx, t)
		} else {
			err = s.read(ctx, t)
		}
		if sqlState(err) == "42P01" {
			return fmt.Errorf("%s was dropped or renamed during its snapshot; restarting the source", t)
		}
		if err != nil {
			return err
		}
	}
	s.state.Phase("streaming")
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active, s.merger = false, merger{}
	return nil
}

// read takes the snapshot of one table, chunk by chunk, starting after the key in the checkpoint.
func (s *snapshotter) read(ctx context.Context, t *table) error {
	q, err := s.queryOf(ctx, t)
	if err != nil {
		return err
	}
	after, limit := s.at.Tables[t.String()].After, initialChunkRows
	for {
		if err = s.awaitFence(ctx); err != nil {
			return err
		}
		found, size, err := s.chunk(ctx, q, after, limit)
		if unsendable(err) {
			if _, err := s.sql.run(ctx, "rollback"); err != nil {
				return err
			}
			if limit /= 2; limit > 0 {
				continue
			}
			found, err = s.unsendableRowChunk(ctx, q, after, err)
		}
		if err != nil {
			return err
		}
		count, last := len(found.rows), found.last
		if err = s.emitWatermark(ctx, found); err != nil {
			return err
		}
		select {
		case ok := <-s.written:
			if !ok {
				continue
			}
		case <-ctx.Done():
			return ctx.Err()
		}
		if last == nil {
			return nil
		}
		after, limit = last, min(2*max(limit, 1), maxChunkRows, max(1, chunkBytes*count/max(size, 1)))
	}
}

// emitWatermark hands a chunk to the merger and writes its watermark to the WAL.
func (s *snapshotter) emitWatermark(ctx context.Context, found *chunk) error {
	var number int
	s.locked(func() { number = s.merger.addChunk(found) })
	return s.emit(ctx, number)
}

// emit writes the watermark with the given number to the WAL.
func (s *snapshotter) emit(ctx context.Context, number int) error {
	_, err := s.sql.query(ctx, "select pg_logical_emit_message(true, $1, $2)", watermarkPrefix, fmt.Sprint(s.session, " ", number))
	return err
}

// awaitFence waits until all transactions older than the merger's fence have ended. The merger may not have recorded
// their changes, so the next query must see them.
func (s *snapshotter) awaitFence(ctx context.Context) error {
	tick := time.NewTicker(visibilityInterval)
	defer tick.Stop()
	for {
		s.mu.Lock()
		past, set := s.merger.fencePassed, s.merger.fence != 0
		s.mu.Unlock()
		if past {
			return nil
		}
		if err := s.pollFence(ctx, set); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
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
	all, err := s.sql.run(ctx, "select pg_current_snapshot()")
	if err != nil {
		return err
	}
	now, err := readSnapshot(all[0][0])
	if err == nil {
		s.locked(func() { s.merger.ready(&now) })
	}
	return err
}

// tableQuery reads a table in key order.
type tableQuery struct {
	table    *table
	rel      *Relation
	attnums  []int // the attribute numbers of the columns
	keys     []int // indexes of the key columns, in index order
	sql      string
	keyOnly  string // like sql, but with NULL for all non-key columns
	afterKey string // the condition that selects the rows after a given key
	order    string
}

// keyOrderSQL lists the key columns of the table with OID $1, in index order.
const keyOrderSQL = `select a.attname from pg_class c join pg_index i on i.indrelid = c.oid and case c.relreplident when 'i' then i.indisreplident else i.indisprimary end,
	unnest(i.indkey) with ordinality k(attnum, place) join pg_attribute a on a.attnum = k.attnum
	where c.oid = $1 and a.attrelid = c.oid and k.place <= i.indnkeyatts order by k.place`

// queryOf builds the snapshot query for a table's current definition.
func (s *snapshotter) queryOf(ctx context.Context, t *table) (*tableQuery, error) {
	if _, err := s.sql.run(ctx, beginLocked(t)); err != nil {
		return nil, err
	}
	rel, numbers, where, err := s.publishedRelation(ctx, s.sql, t)
	if err != nil {
		return nil, err
	}
	q := &tableQuery{table: t, rel: rel, attnums: numbers}
	order, err := s.sql.query(ctx, keyOrderSQL, t.oid)
	if err != nil {
		return nil, err
	}
	if _, err = s.sql.run(ctx, "rollback"); err != nil {
		return nil, err
	}
	if !s.definitions.state(t.String()).hasColumns(rel) { // a column was added since the last check
		if _, _, err = s.definitions.refresh(ctx, s.sql, tableName{t.schema, t.name}); err != nil {
			return nil, err
		}
	}
	var names, places []string
	for n, row := range order {
		i := slices.IndexFunc(rel.Columns, func(c Column) bool { return c.Name == row[0] })
		if i < 0 {
			return nil, errKeyNotPublished(t, row[0])
		}
		q.keys = append(q.keys, i)
		names, places = append(names, quoted(row[0])), append(places, fmt.Sprint("$", n+1))
	}
	q.sql, q.keyOnly = selectSQL(rel, t, "", false), selectSQL(rel, t, "", true)
	q.afterKey = "(" + strings.Join(names, ", ") + ") > (" + strings.Join(places, ", ") + ")"
	q.order = " order by " + strings.Join(names, ", ")
	if where != "" {
		where = " where (" + where + ")"
		q.sql, q.keyOnly, q.afterKey = q.sql+where, q.keyOnly+where, " and "+q.afterKey
	} else {
		q.afterKey = " where " + q.afterKey
	}
	return q, nil
}

// chunk reads up to limit rows after the given key. Only the server compares keys, because their order depends on its
// collations.
func (s *snapshotter) chunk(ctx context.Context, q *tableQuery, after []string, limit int) (found *chunk, size int, err error) {
	all, err := s.sql.run(ctx, beginLocked(q.table)+"; select pg_current_snapshot()")
	if err != nil {
		return nil, 0, err
	}
	// The query names its columns. After a rename it could read one that is excluded or not published.
	if numbers, err := attributeNumbers(ctx, s.sql, q.rel); err != nil {
		return nil, 0, err
	} else if !slices.Equal(numbers, q.attnums) {
		return nil, 0, errAltered(q.rel)
	}
	found = &chunk{rel: q.rel, attnums: q.attnums}
	if found.seen, err = readSnapshot(all[0][0]); err != nil {
		return nil, 0, err
	}
	sql, params := q.sql, make([][]byte, len(after))
	if after != nil {
		sql += q.afterKey
		for i, text := range after {
			params[i] = []byte(text)
		}
	}
	size, cut, err := s.collectRows(ctx, s.sql.ExecParams(ctx, sql+q.order+" limit "+strconv.Itoa(limit), params, nil, nil, nil), found)
	if err != nil {
		return nil, 0, err
	}
	if len(found.rows) == limit || cut {
		found.last = q.keyOf(found.rows[len(found.rows)-1])
	}
	found.keys = q.keys
	_, err = s.sql.run(ctx, "rollback")
	return found, size, err
}

// unsendable reports whether the server failed to send a row because a value is too large or cannot be converted to
// UTF-8.
func unsendable(err error) bool {
	return slices.Contains([]string{"XX000", "54000", "22P05", "22021"}, sqlState(err))
}

// unsendableRowChunk handles a row that the server failed to send, for example because a value is too large. why is the
// server's error, and after is the key of the preceding row. It returns a one-row chunk with only the row's key and the
// reason, so that the snapshot can report the row and continue.
func (s *snapshotter) unsendableRowChunk(ctx context.Context, q *tableQuery, after []string, why error) (*chunk, error) {
	keyOnly := *q
	keyOnly.sql = q.keyOnly
	found, _, err := s.chunk(ctx, &keyOnly, after, 1)
	if err == nil {
		found.unsendableReason = "the database cannot send the row: " + s.connector.secrets.Redact(why.Error())
	}
	return found, err
}

// collectRows stores the rows of a query result in found. If the rows are much larger than expected, it cancels the
// query and reports the chunk as cut short.
func (s *snapshotter) collectRows(ctx context.Context, result *pgconn.ResultReader, found *chunk) (size int, cut bool, err error) {
	var kept cdc.Memory
	for !cut && result.NextRow() {
		row, n := kept.Row(result.Values())
		found.rows, size = append(found.rows, row), size+n
		cut = size > 2*chunkBytes
	}
	if cut {
		if err := s.sql.CancelRequest(ctx); err != nil {
			return 0, false, err
		}
	}
	if _, err = result.Close(); cut && sqlState(err) == cancelled {
		err = nil
	}
	return size, cut, err
}

// cancelled is the SQLSTATE of a query that was canceled on request.
const cancelled = "57014"

func (q *tableQuery) keyOf(row []Cell) []string { return keyTexts(row, q.keys) }

// keyTexts returns the text of a row's key columns, whose indexes are keys.
func keyTexts(row []Cell, keys []int) []string {
	texts := make([]string, len(keys))
	for i, k := range keys {
		texts[i] = string(row[k].Text)
	}
	return texts
}

// onWatermark writes a chunk when its watermark arrives in the stream.
func (s *snapshotter) onWatermark(ctx context.Context, prefix, text []byte) error {
	rest, ours := strings.CutPrefix(string(text), s.session+" ")
	if !ours || string(prefix) != watermarkPrefix {
		return nil
	}
	number, err := strconv.Atoi(rest)
	if err != nil {
		return err
	}
	if number == backlogWatermark {
		if err = s.streams.Flush(ctx); err == nil {
			err = s.recordStartOffsets(ctx)
		}
		s.written <- true
		return err
	}
	var found *chunk
	s.locked(func() { found = s.merger.merge(number) })
	if found != nil {
		err = s.write(ctx, found)
	}
	s.written <- found != nil
	return err
}

// write queues a chunk's rows, together with checkpoint updates that record the snapshot's progress.
func (s *snapshotter) write(ctx context.Context, found *chunk) (err error) {
	// Exclusions are applied only now, when the stream has shown every name that the columns had before the query.
	if found.rel, err = s.excluded.markExcluded(ctx, found.rel, found.attnums); err != nil {
		return err
	}
	name := found.rel.Schema + "." + found.rel.Table
	b, size, at := source.Batch{}, 0, &changePos{lsn: s.at.At}
	for i, row := range found.rows {
		before := len(b.Events)
		b.Events = s.translator.Append(b.Events, &Change{Op: opRead, Relation: found.rel, New: row, Refused: found.unsendableReason}, at)
		for n := before; n < len(b.Events); n++ {
			size += cdc.SizeOf(&b.Events[n])
		}
		if i < len(found.rows)-1 && s.snapshotBatchFull(b, size) {
			b.Patch = patch{"tables": patch{name: patch{"after": s.streams.ResumeKey(found.rel, keyTexts(row, found.keys))}}}.Bytes()
			if _, err := s.queue.Put(ctx, b, 0); err != nil {
				return err
			}
			b, size = source.Batch{}, 0
		}
	}
	s.state.Change(func(is *source.FeedStatus) { is.Read += uint64(len(found.rows)) })
	after := found.last
	if after == nil && len(found.rows) > 0 {
		after = keyTexts(found.rows[len(found.rows)-1], found.keys)
	}
	if after != nil {
		b.Due, b.Patch = true, patch{"tables": patch{name: patch{"after": s.streams.ResumeKey(found.rel, after)}}}.Bytes()
		if _, err := s.queue.Put(ctx, b, 0); err != nil || found.last != nil {
			return err
		}
	}
	if err := s.deleteMissing(ctx, found.rel); err != nil {
		return err
	}
	done := patch{"tables": patch{name: patch{"after": nil, "unread": false}}, "began": patch{name: nil}}
	_, err = s.queue.Put(ctx, source.Batch{Due: true, Patch: done.Bytes()}, 0)
	return err
}

// snapshotBatchFull reports whether a batch of snapshot rows, of the given size in bytes, must be committed. The byte
// limit leaves room for the row that crosses it.
func (f *feed) snapshotBatchFull(b source.Batch, size int) bool {
	bounds := f.connector.bounds
	return len(b.Events) >= min(cdc.SnapshotEvents, bounds.Events) || size >= min(cdc.SnapshotBytes, bounds.Bytes/3)
}
