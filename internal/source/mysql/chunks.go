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

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// A chunk begins small, since nobody knows how large the rows are, and grows up to one of these.
	firstRows  = 100
	mostRows   = 10_000
	chunkBytes = 4 << 20

	// seenEvery is how often it is asked whether others see what the stream has brought.
	seenEvery = 20 * time.Millisecond
	// queryLimit ends a query, since an ALTER waits for it.
	queryLimit = 20 * time.Second
)

// chunks reads tables beside the stream.
type chunks struct {
	*feed
	translator cdc.Translator
	streams    cdc.Streams
}

// run reads the tables that are to be read, as long as there are some, and waits for others.
func (c *chunks) run(ctx context.Context) error {
	for {
		name, m := c.unread()
		if m == nil {
			c.beside.end()
			c.state.Phase("streaming")
			select {
			case <-c.wanted:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := c.read(ctx, name, m); err != nil {
			return err
		}
	}
}

// unread gives the next table that is to be read, as it was noted last.
func (f *feed) unread() (name string, m *mark) {
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	for _, t := range f.origin.tables {
		if m := f.at.Tables[t.String()]; m != nil && m.Unread {
			return t.String(), m
		}
	}
	return "", nil
}

// still reports whether a table is to be read as it was noted then.
func (f *feed) still(name string, m *mark) bool {
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	return f.at.Tables[name] == m
}

// read reads a table. If another reading of it is wanted meanwhile, this one ends.
func (c *chunks) read(ctx context.Context, name string, m *mark) error {
	q, err := c.queryOf(ctx, name)
	if err != nil {
		return err
	}
	c.state.Change(func(is *source.FeedStatus) { is.Phase, is.Read, is.Total = "reading", 0, q.rows })
	if len(q.keys) == 0 { // its rows could not be told apart from those that the stream brings
		return c.isRead(ctx, name, m, nil)
	}
	if m.After == nil {
		if err = c.begin(ctx, name, q.of); err != nil {
			return err
		}
	}
	before, after, limit := c.beside.begin(), m.After, firstRows
	for c.still(name, m) {
		found, size, err := c.chunk(ctx, q, q.behind(after), limit)
		if tooLong := number(err) == errTooLong || number(err) == errTooLongMa; tooLong && limit > 1 {
			limit = max(1, limit/8)
			continue
		}
		if changedMeanwhile(err) { // of which the stream tells
			if q, err = c.queryOf(ctx, name); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		if !before.within(found.low) {
			if err = pause(ctx, seenEvery); err != nil {
				return err
			}
			continue
		}
		if err = c.awaitPassed(ctx, found.high); err != nil {
			return err
		}
		count := len(found.rows)
		written, err := c.write(ctx, name, m, q, found)
		if err != nil {
			return err
		}
		if !written {
			if q, err = c.queryOf(ctx, name); err != nil {
				return err
			}
			before = c.beside.begin()
			continue
		}
		if found.last == nil {
			return c.isRead(ctx, name, m, found.of)
		}
		after, limit = found.last, min(2*max(limit, 1), mostRows, max(1, chunkBytes*count/max(size, 1)))
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitPassed waits until the stream has given some transactions.
func (c *chunks) awaitPassed(ctx context.Context, high gtids) error {
	for !c.beside.has(high) {
		select {
		case <-c.beside.moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// tableQuery reads a table in the order of its key.
type tableQuery struct {
	of      *cdc.Relation
	columns []column
	rows    uint64 // an estimate
	keys    []int  // the columns of the key, in the index's order
	selects string
	from    string
	order   string
	// tracked reports that the table has excluded columns, and ddlCount is feed.ddlCount before the catalog was read.
	tracked  bool
	ddlCount uint64
}

// queryOf makes the query of a table as it is now.
func (c *chunks) queryOf(ctx context.Context, name string) (*tableQuery, error) {
	c.beside.mu.Lock()
	tracked, ddlCount := c.at.Lineages[name] != nil, c.ddlCount
	c.beside.mu.Unlock()
	all, err := c.catalog(ctx)
	if err != nil {
		return nil, err
	}
	q := queryOf(all[name])
	q.tracked, q.ddlCount = tracked, ddlCount
	return q, nil
}

// queryOf names the columns that the binlog has, which are all of them.
func queryOf(t *table) *tableQuery {
	q := &tableQuery{of: &cdc.Relation{Schema: t.schema, Table: t.name}, rows: t.rows, from: " from " + quoted(t.schema, t.name)}
	var selected, order []string
	for _, c := range t.columns {
		column := columnOf(&c)
		q.columns = append(q.columns, column)
		q.of.Columns = append(q.of.Columns, cdc.Column{Name: c.name, Type: uint32(column.form), Key: slices.Contains(t.key, c.name)})
		text := quoted(c.name)
		if column.bits != 0 { // a float would lose digits
			text += " * 1e0"
		}
		selected = append(selected, text)
	}
	for _, name := range t.key {
		q.keys = append(q.keys, slices.IndexFunc(t.columns, func(c catalogued) bool { return c.name == name }))
		order = append(order, quoted(name))
	}
	q.selects, q.order = strings.Join(selected, ", "), " order by "+strings.Join(order, ", ")
	return q
}

// behind is the condition for the rows behind one, in a form for which the index is used: a >= x and (a > x or b > y).
func (q *tableQuery) behind(after []string) string {
	if after == nil {
		return ""
	}
	name, value := quoted(q.of.Columns[q.keys[len(q.keys)-len(after)]].Name), q.columns[q.keys[len(q.keys)-len(after)]].literal(after[0])
	if len(after) == 1 {
		return name + " > " + value
	}
	return name + " >= " + value + " and (" + name + " > " + value + " or " + q.behind(after[1:]) + ")"
}

// literal writes the text of a cell for a comparison.
func (c *column) literal(text string) string {
	switch {
	case c.typ == mysql.MYSQL_TYPE_SET: // these are compared by their numbers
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
	case c.form == asNumber:
		return text
	case c.form == asBytes:
		return "x'" + strings.TrimPrefix(text, bytesPrefix) + "'"
	}
	return "_utf8mb4 x'" + hex.EncodeToString([]byte(text)) + "'"
}

// chunk reads the next rows. The server alone compares keys: their order is that of its collations.
func (f *feed) chunk(ctx context.Context, q *tableQuery, where string, limit int) (found *chunk, size int, err error) {
	session, err := f.sql.Conn(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = session.Close() }() // it goes back to the others
	query := "select " + q.selects + q.from
	if where != "" {
		query += " where " + where
	}
	query += q.order + " limit " + strconv.Itoa(limit)
	found = &chunk{of: q.of}
	if f.server.mariadb {
		size, err = f.inSnapshot(ctx, session, q, query, found)
		if err == nil && q.tracked { // the query sees renames that are newer than its snapshot
			found.high, err = f.server.executed(ctx, f.sql)
		}
	} else if found.low, err = f.server.gtids(ctx, session, "select @@global.gtid_executed"); err == nil {
		if size, err = f.take(ctx, session, q, query, found); err == nil {
			found.high, err = f.server.gtids(ctx, session, "select @@global.gtid_executed")
		}
	}
	if err == nil && (len(found.rows) == limit || size > 2*chunkBytes) {
		found.last = q.keyOf(found.rows[len(found.rows)-1])
	}
	return found, size, err
}

// inSnapshot is for MariaDB, whose binlog position runs ahead of what others see: a snapshot knows its own.
func (f *feed) inSnapshot(ctx context.Context, session *sql.Conn, q *tableQuery, query string, found *chunk) (size int, err error) {
	if _, err = session.ExecContext(ctx, "start transaction with consistent snapshot"); err != nil {
		return 0, err
	}
	defer func() {
		if _, ended := session.ExecContext(context.WithoutCancel(ctx), "rollback"); err == nil && size <= 2*chunkBytes {
			err = ended
		}
	}()
	all, err := ask(ctx, session, "show status like 'binlog_snapshot%'")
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
	return f.take(ctx, session, q, query, found)
}

var errLarge = errors.New("snapshot chunk is larger than expected")

// take keeps the rows that a query finds. Where they are much larger than those before, it is cut.
func (f *feed) take(ctx context.Context, session *sql.Conn, q *tableQuery, query string, found *chunk) (size int, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	rows, err := session.QueryContext(ctx, f.server.limited(query))
	if err != nil {
		return 0, err
	}
	defer func() { _ = rows.Close() }() // it was read to its end, or failed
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
			if text, err = q.columns[i].ofQuery(text, value); err != nil {
				return 0, fmt.Errorf("%s.%s: %w", q.of.Table, q.of.Columns[i].Name, err)
			}
			if texts[i] = text[from:]; texts[i] == nil {
				texts[i] = []byte{}
			}
		}
		row, n := kept.Row(texts)
		found.rows, size = append(found.rows, row), size+n
	}
	if size > 2*chunkBytes {
		cancel(errLarge) // ends the session too, and what the server would still send
		return size, nil
	}
	return size, rows.Err()
}

// limited ends a query on the server when it takes too long.
func (s *server) limited(query string) string {
	if s.mariadb {
		return fmt.Sprintf("set statement max_statement_time = %d for %s", int(queryLimit.Seconds()), query)
	}
	return fmt.Sprintf("select /*+ max_execution_time(%d) */%s", queryLimit.Milliseconds(), strings.TrimPrefix(query, "select"))
}

func (q *tableQuery) keyOf(row []cdc.Cell) []string {
	texts := make([]string, len(q.keys))
	for i, k := range q.keys {
		texts[i] = string(row[k].Text)
	}
	return texts
}

// write gives the rows to the log, with the place up to which the table was read. It reports false when the query is to be made again.
func (c *chunks) write(ctx context.Context, name string, m *mark, q *tableQuery, found *chunk) (bool, error) {
	c.beside.mu.Lock() // nothing of the stream comes between
	defer c.beside.mu.Unlock()
	// The stream has passed the query. If it saw no DDL since before the query, the lineage applies to the query's names.
	if c.at.Tables[name] != m || q.tracked && q.ddlCount != c.ddlCount || !c.beside.merge(found) {
		return false, nil
	}
	flagged, changed, err := c.flagExcluded(name, found.of)
	if err == nil && changed != nil {
		_, err = c.queue.Put(ctx, moves(patch{"lineages": patch{name: changed}}), 0)
	}
	if err != nil {
		return false, err
	}
	found.of = flagged
	b, size, at := source.Batch{}, 0, &place{}
	for _, row := range found.rows {
		before := len(b.Events)
		b.Events = c.translator.Append(b.Events, &cdc.Change{Op: cdc.Read, Relation: found.of, New: row}, at)
		if size += cdc.SizesOf(b.Events[before:]); len(b.Events) < cdc.ReadingEvents && size < cdc.ReadingBytes {
			continue
		}
		b.Moved = patch{"tables": patch{name: patch{"after": c.streams.ResumeKey(found.of, q.keyOf(row))}}}.Bytes()
		if _, err := c.queue.Put(ctx, b, 0); err != nil {
			return false, err
		}
		b, size = source.Batch{}, 0
	}
	c.state.Change(func(is *source.FeedStatus) { is.Read += uint64(len(found.rows)) })
	if found.last != nil {
		b.Due, b.Moved = true, patch{"tables": patch{name: patch{"after": c.streams.ResumeKey(found.of, found.last)}}}.Bytes()
	}
	if len(b.Events) == 0 && !b.Due {
		return true, nil
	}
	_, err = c.queue.Put(ctx, b, 0)
	return true, err
}

// columnOf is what a value of a query lacks to be the text that the binlog gives.
func columnOf(c *catalogued) column {
	column := column{}
	switch c.data {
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
	default: // binary, varbinary, blobs, vector and what is in space
		column.form = asBytes
	}
	return column
}

// labelsOf reads enum('a','b”c').
func labelsOf(typ string) (labels [][]byte) {
	for at := strings.IndexByte(typ, '\''); at >= 0 && at < len(typ) && typ[at] == '\''; at++ {
		n := behindQuote(typ[at:])
		labels = append(labels, []byte(strings.ReplaceAll(typ[at+1:at+max(n-1, 1)], "''", "'")))
		at += n
	}
	return labels
}
