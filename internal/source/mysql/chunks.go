package mysql

import (
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/retry"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// The first chunk is small because the row size is unknown. Later chunks grow until they reach maxChunkRows or
	// chunkBytes.
	initialChunkRows = 100
	maxChunkRows     = 10_000
	chunkBytes       = 4 << 20

	// visibilityInterval is how often the server is polled to see whether streamed transactions have become visible.
	visibilityInterval = 20 * time.Millisecond
	// queryTimeout limits the duration of a query, because an ALTER TABLE has to wait for it.
	queryTimeout = 20 * time.Second
)

// snapshotter reads tables in chunks, concurrently with the binlog stream.
type snapshotter struct {
	*feed
	translator cdc.Translator
	streams    cdc.Streams
}

// run takes a snapshot of each unread table, and then waits for more to be scheduled.
func (s *snapshotter) run(ctx context.Context) error {
	for {
		name, m := s.unread()
		if m == nil {
			s.merger.end()
			s.state.Phase("streaming")
			var poll <-chan time.Time
			if s.anyUnread() { // a snapshot is deferred
				poll = time.After(minQuiet / 4)
			}
			select {
			case <-s.snapshotWake:
				continue
			case <-poll:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := s.read(ctx, name, m); err != nil {
			return err
		}
	}
}

// unread selects the next table whose snapshot is due, and returns it with its current state.
func (f *feed) unread() (name string, m *tableState) {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	for _, t := range f.connector.tables {
		if m := f.at.Tables[t.String()]; m != nil && m.Unread && f.deferred.due(t.String(), time.Now()) {
			delete(f.deferred.since, t.String())
			f.reading = m
			return t.String(), m
		}
	}
	return "", nil
}

// anyUnread reports whether a snapshot of any table is running or pending.
func (f *feed) anyUnread() bool {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	for _, m := range f.at.Tables {
		if m.Unread {
			return true
		}
	}
	return false
}

// stillCurrent reports whether m is still the table's state, which means that its snapshot has not been rescheduled.
func (f *feed) stillCurrent(name string, m *tableState) bool {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	return f.at.Tables[name] == m
}

// read takes a snapshot of a table. It stops early if another snapshot of the table is scheduled.
func (s *snapshotter) read(ctx context.Context, name string, m *tableState) error {
	if err := s.await(ctx, s.merger.finished); err != nil {
		return err
	}
	q, err := s.queryOf(ctx, name)
	if err != nil {
		return err
	}
	s.state.Change(func(status *source.FeedStatus) { status.Phase, status.Read, status.Total = "reading", 0, q.rows })
	if len(q.keys) == 0 { // without a key, its rows cannot be matched with streamed changes
		return s.finishSnapshot(ctx, name, m, nil)
	}
	if m.After == nil {
		if err = s.recordStartOffset(ctx, name, q.rel, m.FormerKeys); err != nil {
			return err
		}
	}
	before, after, limit := s.merger.begin(), m.After, initialChunkRows
	for s.stillCurrent(name, m) {
		found, size, err := s.chunk(ctx, q, q.afterKey(after), limit)
		if tooLong := errorNumber(err) == errQueryTimeout || errorNumber(err) == errQueryTimeoutMariaDB; tooLong && limit > 1 {
			limit = max(1, limit/8)
			continue
		}
		if tableChanged(err) { // the stream will deliver the DDL statement
			if q, err = s.queryOf(ctx, name); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		if !s.merger.visible(before, found.low) {
			if err = retry.Sleep(ctx, visibilityInterval); err != nil {
				return err
			}
			continue
		}
		if err = s.await(ctx, func() bool { return s.merger.hasEmitted(found.high) }); err != nil {
			return err
		}
		count := len(found.rows)
		written, err := s.write(ctx, name, m, q, found)
		if err != nil {
			return err
		}
		if !written {
			if q, err = s.queryOf(ctx, name); err != nil {
				return err
			}
			before = s.merger.begin()
			continue
		}
		if found.last == nil {
			return s.finishSnapshot(ctx, name, m, found.rel)
		}
		after, limit = found.last, min(2*max(limit, 1), maxChunkRows, max(1, chunkBytes*count/max(size, 1)))
	}
	return nil
}

// await waits until a condition on the stream's progress holds.
func (s *snapshotter) await(ctx context.Context, done func() bool) error {
	for !done() {
		select {
		case <-s.merger.progressed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// tableQuery reads a table in key order.
type tableQuery struct {
	rel     *cdc.Relation
	columns []column
	rows    uint64 // estimated row count
	keys    []int  // indexes of the key columns, in index order
	selects string
	from    string
	order   string
	// hasExclusions reports that the table has excluded columns, and ddlCount is feed.ddlCount before the catalog was
	// read.
	hasExclusions bool
	ddlCount      uint64
}

// queryOf builds the query for a table's current definition.
func (s *snapshotter) queryOf(ctx context.Context, name string) (*tableQuery, error) {
	s.merger.mu.Lock()
	tracked, ddlCount := s.at.Lineages[name] != nil, s.ddlCount
	s.merger.mu.Unlock()
	all, err := s.catalog(ctx)
	if err != nil {
		return nil, err
	}
	q := queryOf(all[name])
	q.hasExclusions, q.ddlCount = tracked, ddlCount
	return q, nil
}

// queryOf builds a query that selects all columns of a table, as the binlog does.
func queryOf(t *table) *tableQuery {
	q := &tableQuery{rel: &cdc.Relation{Schema: t.schema, Table: t.name}, rows: t.rows, from: " from " + quoted(t.schema, t.name)}
	var selected, order []string
	for _, c := range t.columns {
		column := columnOf(&c)
		q.columns = append(q.columns, column)
		q.rel.Columns = append(q.rel.Columns, cdc.Column{Name: c.name, Type: uint32(column.form), Key: slices.Contains(t.key, c.name)})
		text := quoted(c.name)
		if column.bits != 0 { // select as a double, because the text of a FLOAT loses digits
			text += " * 1e0"
		}
		selected = append(selected, text)
	}
	for _, name := range t.key {
		q.keys = append(q.keys, slices.IndexFunc(t.columns, func(c catalogColumn) bool { return c.name == name }))
		order = append(order, quoted(name))
	}
	q.selects, q.order = strings.Join(selected, ", "), " order by "+strings.Join(order, ", ")
	return q
}

// afterKey returns the condition for the rows after a key, in a form that can use the index: a >= x and (a > x or b >
// y).
func (q *tableQuery) afterKey(after []string) string {
	if after == nil {
		return ""
	}
	name, value := quoted(q.rel.Columns[q.keys[len(q.keys)-len(after)]].Name), q.columns[q.keys[len(q.keys)-len(after)]].literal(after[0])
	if len(after) == 1 {
		return name + " > " + value
	}
	return name + " >= " + value + " and (" + name + " > " + value + " or " + q.afterKey(after[1:]) + ")"
}

// literal converts a cell's text into a SQL literal for a comparison.
func (c *column) literal(text string) string {
	switch {
	case c.typ == mysql.MYSQL_TYPE_SET: // SET and ENUM values sort by their numeric value
		bits := uint64(0)
		for i, label := range c.labels {
			if slices.Contains(strings.Split(text, ","), string(label)) {
				bits |= 1 << i
			}
		}
		return strconv.FormatUint(bits, 10)
	case c.labels != nil:
		for i, label := range c.labels {
			if string(label) == text {
				return strconv.Itoa(i + 1)
			}
		}
		return "0"
	case c.bits == 32: // the server compares as a double, which the shortest text of a FLOAT does not equal
		value, _ := strconv.ParseFloat(text, 32) // appendFloat wrote it
		return strconv.FormatFloat(value, 'e', -1, 64)
	case c.form == asNumber:
		return text
	case c.form == asBytes:
		return "x'" + strings.TrimPrefix(text, bytesPrefix) + "'"
	}
	return "_utf8mb4 x'" + hex.EncodeToString([]byte(text)) + "'"
}

// chunk reads up to limit rows that match where. Only the server compares keys, because their order depends on its
// collations.
func (f *feed) chunk(ctx context.Context, q *tableQuery, where string, limit int) (found *chunk, size int, err error) {
	session, err := f.sql.Conn(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = session.Close() }() // returns the connection to the pool
	// The variable for this setting has different names in the two products.
	if _, err = session.ExecContext(ctx, "set session transaction isolation level repeatable read"); err != nil {
		return nil, 0, err
	}
	query := "select " + q.selects + q.from
	if where != "" {
		query += " where " + where
	}
	query += q.order + " limit " + strconv.Itoa(limit)
	found = &chunk{rel: q.rel}
	if f.server.mariadb {
		size, err = f.inSnapshot(ctx, session, q, query, found)
		if err == nil && q.hasExclusions { // the query sees renames that are newer than its snapshot
			found.high, err = f.server.executed(ctx, f.sql)
		}
	} else if found.low, err = f.server.gtids(ctx, session, "select @@global.gtid_executed"); err == nil {
		if size, err = f.collectRows(ctx, session, q, query, found); err == nil {
			found.high, err = f.server.gtids(ctx, session, "select @@global.gtid_executed")
		}
	}
	if err == nil && (len(found.rows) == limit || size > 2*chunkBytes) {
		found.last = q.keyOf(found.rows[len(found.rows)-1])
	}
	return found, size, err
}

// inSnapshot runs a query on MariaDB, whose global binlog position runs ahead of the visible data. A consistent
// snapshot reports its own exact position.
func (f *feed) inSnapshot(ctx context.Context, session *sql.Conn, q *tableQuery, query string, found *chunk) (size int, err error) {
	if _, err = session.ExecContext(ctx, "start transaction with consistent snapshot"); err != nil {
		return 0, err
	}
	defer func() {
		if _, ended := session.ExecContext(context.WithoutCancel(ctx), "rollback"); err == nil && size <= 2*chunkBytes {
			err = ended
		}
	}()
	all, err := queryRows(ctx, session, "show status like 'binlog_snapshot%'")
	if err != nil {
		return 0, err
	}
	at := map[string]string{}
	for _, row := range all {
		at[strings.ToLower(row[0])] = row[1]
	}
	file := hex.EncodeToString([]byte(at["binlog_snapshot_file"]))
	if found.low, err = f.server.gtids(ctx, session, "select binlog_gtid_pos(x'"+file+"', "+at["binlog_snapshot_position"]+")"); err != nil {
		return 0, err
	}
	found.high = found.low
	return f.collectRows(ctx, session, q, query, found)
}

// errLarge cancels a query whose result exceeds twice chunkBytes.
var errLarge = errors.New("snapshot chunk is larger than expected")

// collectRows stores the rows of a query in found. If the rows are much larger than expected, it cancels the query and
// keeps the rows read so far.
func (f *feed) collectRows(ctx context.Context, session *sql.Conn, q *tableQuery, query string, found *chunk) (size int, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	rows, err := session.QueryContext(ctx, f.server.withTimeout(query))
	if err != nil {
		return 0, err
	}
	defer func() { _ = rows.Close() }() // any error is reported by rows.Err
	values, into := make([]any, len(q.columns)), make([]any, len(q.columns))
	for i := range values {
		into[i] = &values[i]
	}
	var kept cdc.Memory
	texts, text := make([][]byte, len(values)), []byte(nil)
	for size <= 2*chunkBytes && rows.Next() {
		if err = rows.Scan(into...); err != nil {
			return 0, err
		}
		text = text[:0]
		for i, value := range values {
			if texts[i] = nil; value == nil {
				continue
			}
			from := len(text)
			if text, err = q.columns[i].appendQueried(text, value); err != nil {
				return 0, fmt.Errorf("%s.%s: %w", q.rel.Table, q.rel.Columns[i].Name, err)
			}
			if texts[i] = text[from:]; texts[i] == nil {
				texts[i] = []byte{}
			}
		}
		row, n := kept.Row(texts)
		found.rows, size = append(found.rows, row), size+n
	}
	if size > 2*chunkBytes {
		cancel(errLarge) // also closes the session, which discards the remaining rows
		return size, nil
	}
	return size, rows.Err()
}

// withTimeout adds a server-side time limit to a query.
func (s *server) withTimeout(query string) string {
	if s.mariadb {
		return fmt.Sprintf("set statement max_statement_time = %d for %s", int(queryTimeout.Seconds()), query)
	}
	return fmt.Sprintf("select /*+ max_execution_time(%d) */%s", queryTimeout.Milliseconds(), strings.TrimPrefix(query, "select"))
}

// keyOf returns the text of a row's key columns, in sort order.
func (q *tableQuery) keyOf(row []cdc.Cell) []string {
	texts := make([]string, len(q.keys))
	for i, k := range q.keys {
		texts[i] = string(row[k].Text)
	}
	return texts
}

// write queues a chunk's rows, together with checkpoint updates that record the snapshot's progress. It returns false
// if the query must be repeated.
func (s *snapshotter) write(ctx context.Context, name string, m *tableState, q *tableQuery, found *chunk) (bool, error) {
	s.merger.mu.Lock() // keeps the stream from queuing changes in between
	defer s.merger.mu.Unlock()
	// The stream has passed the query. If it saw no DDL since before the query, the lineage applies to the query's
	// names.
	if s.at.Tables[name] != m || q.hasExclusions && q.ddlCount != s.ddlCount || !s.merger.merge(found) {
		return false, nil
	}
	flagged, changed, err := s.flagExcluded(name, found.rel)
	if err == nil && changed != nil {
		_, err = s.queue.Put(ctx, checkpointBatch(patch{"lineages": patch{name: changed}}), 0)
	}
	if err != nil {
		return false, err
	}
	found.rel = flagged
	b, size, at := source.Batch{}, 0, &changePos{}
	for _, row := range found.rows {
		before := len(b.Events)
		b.Events = s.translator.Append(b.Events, &cdc.Change{Op: cdc.Read, Relation: found.rel, New: row}, at)
		if size += cdc.SizesOf(b.Events[before:]); !s.snapshotBatchFull(b, size) {
			continue
		}
		b.Patch = patch{"tables": patch{name: patch{"after": s.streams.ResumeKey(found.rel, q.keyOf(row))}}}.Bytes()
		if _, err := s.queue.Put(ctx, b, 0); err != nil {
			return false, err
		}
		b, size = source.Batch{}, 0
	}
	s.state.Change(func(is *source.FeedStatus) { is.Read += uint64(len(found.rows)) })
	if found.last != nil {
		b.Due, b.Patch = true, patch{"tables": patch{name: patch{"after": s.streams.ResumeKey(found.rel, found.last)}}}.Bytes()
	}
	if len(b.Events) == 0 && !b.Due {
		return true, nil
	}
	_, err = s.queue.Put(ctx, b, 0)
	return true, err
}

// snapshotBatchFull reports whether a batch of snapshot rows, of the given size in bytes, must be committed.
func (f *feed) snapshotBatchFull(b source.Batch, size int) bool {
	return len(b.Events) >= min(cdc.SnapshotEvents, f.connector.bounds.Events) || size >= cdc.SnapshotBytes
}

// columnOf returns the information needed to convert a query's values to the same text as the binlog's.
func columnOf(c *catalogColumn) column {
	column := column{}
	switch c.dataType {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		column.form = asNumber
	case "decimal":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_NEWDECIMAL
	case "float":
		column.form, column.bits = asNumber, 32
	case "double":
		column.form, column.bits = asNumber, 64
	case "bit":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_BIT
	case "year":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_YEAR
	case "json":
		column.form = asJSON
	case "datetime":
		column.form = asLocal
	case "timestamp":
		column.form = asInstant
	case "enum":
		column.labels = labelsOf(c.typ)
	case "set":
		column.typ, column.labels = mysql.MYSQL_TYPE_SET, labelsOf(c.typ)
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext", "date", "time", "uuid", "inet4", "inet6":
	default: // binary, varbinary, blob, vector and spatial types
		column.form = asBytes
	}
	return column
}

// labelsOf parses the labels of a column type such as enum('a','b'). A doubled quote is an escaped quote.
func labelsOf(typ string) (labels [][]byte) {
	for at := strings.IndexByte(typ, '\''); at >= 0 && at < len(typ) && typ[at] == '\''; at++ {
		n := skipQuoted(typ[at:])
		labels = append(labels, []byte(strings.ReplaceAll(typ[at+1:at+max(n-1, 1)], "''", "'")))
		at += n
	}
	return labels
}
