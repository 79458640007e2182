package postgres

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// message is a decoded message of pgoutput protocol version 1. Its byte slices and cells alias the input.
type message struct {
	kind byte
	// Set for Begin and Commit.
	commit, end LSN
	time        time.Time
	xid         uint32
	// Set for row changes, and for Truncate, which can list several tables.
	change Change
	tables []*Relation
	// Set for Relation.
	relation  *Relation
	modifiers []int32 // the type modifier of each column
	// Set for a logical decoding message.
	prefix, text []byte
}

// The pgoutput message types.
const (
	msgBegin    = 'B'
	msgCommit   = 'C'
	msgOrigin   = 'O'
	msgRelation = 'R'
	msgType     = 'Y'
	msgInsert   = 'I'
	msgUpdate   = 'U'
	msgDelete   = 'D'
	msgTruncate = 'T'
	msgText     = 'M'
)

// decoder decodes pgoutput messages and remembers the relations that they describe. It reuses cells, so a message is
// valid only until the next one is decoded.
//
// It is used instead of pglogrepl, which needs 2 µs and 27 allocations for an insert of ten 16-byte columns, against
// 0.11 µs and none here. pglogrepl also panics on truncated messages, and allocates whatever length a message claims.
type decoder struct {
	relations map[uint32]*Relation
	old, new  []Cell
}

// errShort means that a message ends before all of its fields.
var errShort = errors.New("message is truncated")

// decode decodes one message into m.
func (d *decoder) decode(b []byte, m *message) error {
	if len(b) == 0 {
		return errors.New("empty replication message")
	}
	r := reader{rest: b[1:]}
	*m = message{kind: b[0]}
	switch m.kind {
	case msgBegin:
		m.commit, m.time, m.xid = LSN(r.uint64()), r.time(), r.uint32()
	case msgCommit:
		r.byte() // flags, currently unused
		m.commit, m.end, m.time = LSN(r.uint64()), LSN(r.uint64()), r.time()
	case msgRelation:
		d.relation(&r, m)
	case msgInsert, msgUpdate, msgDelete:
		d.row(&r, m)
	case msgTruncate:
		d.truncate(&r, m)
	case msgText:
		r.byte() // whether the message is transactional
		r.uint64()
		m.prefix = r.text()
		m.text = r.take(int(r.uint32()))
	case msgOrigin, msgType:
		return nil
	default:
		return fmt.Errorf("unknown replication message type %q", m.kind)
	}
	if r.err != nil {
		return fmt.Errorf("cannot decode replication message of type %q: %w", m.kind, r.err)
	}
	return nil
}

// relation decodes a Relation message, which describes a table's columns, and remembers it for later rows.
func (d *decoder) relation(r *reader, m *message) {
	rel := &Relation{ID: r.uint32(), Schema: string(r.text()), Table: string(r.text()), Identity: r.byte()}
	if rel.Schema == "" {
		rel.Schema = "pg_catalog"
	}
	count := int(r.uint16())
	if count*10 > len(r.rest) { // each column takes at least ten bytes
		r.err = errShort
		return
	}
	rel.Columns, m.modifiers = make([]Column, count), make([]int32, count)
	for i := range rel.Columns {
		key := r.byte()&1 != 0
		rel.Columns[i] = Column{Name: string(r.text()), Type: r.uint32(), Key: key}
		m.modifiers[i] = int32(r.uint32())
	}
	if r.err == nil {
		if d.relations == nil {
			d.relations = map[uint32]*Relation{}
		}
		d.relations[rel.ID], m.relation = rel, rel
	}
}

// table reads a table OID and returns the latest Relation for it. An unknown OID sets r.err.
func (d *decoder) table(r *reader) *Relation {
	id := r.uint32()
	rel := d.relations[id]
	if rel == nil && r.err == nil {
		r.err = fmt.Errorf("no relation message was received for table %d", id)
	}
	return rel
}

// row decodes an Insert, Update or Delete message into m.change.
func (d *decoder) row(r *reader, m *message) {
	rel := d.table(r)
	if r.err != nil {
		return
	}
	defer func() {
		if r.err != nil {
			r.err = fmt.Errorf("table %s.%s: %w", rel.Schema, rel.Table, r.err)
		}
	}()
	m.change = Change{Op: m.kind, Relation: rel}
	what := r.byte()
	if m.kind != msgInsert && (what == 'K' || what == 'O') {
		m.change.OldIsKey = what == 'K'
		d.old = r.cells(d.old, rel.Columns)
		m.change.Old = d.old
		if m.kind == msgDelete {
			return
		}
		what = r.byte()
	}
	if (what != 'N' || m.kind == msgDelete) && r.err == nil {
		r.err = fmt.Errorf("unexpected tuple type %q", what)
		return
	}
	d.new = r.cells(d.new, rel.Columns)
	m.change.New = d.new
}

// truncate decodes the list of tables in a Truncate message.
func (d *decoder) truncate(r *reader, m *message) {
	count := int(r.uint32())
	r.byte() // the CASCADE and RESTART IDENTITY flags
	if count*4 != len(r.rest) {
		r.err = errShort
		return
	}
	for range count {
		m.tables = append(m.tables, d.table(r))
	}
}

// reader reads values from a message. After an error, it returns zero values.
type reader struct {
	rest []byte
	err  error
}

// take returns the next n bytes without copying them.
func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.err = nil, errShort
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) uint16() uint16 {
	if b := r.take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (r *reader) uint32() uint32 {
	if b := r.take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (r *reader) uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// text reads a NUL-terminated string.
func (r *reader) text() []byte {
	end := bytes.IndexByte(r.rest, 0)
	b := r.take(end + 1)
	if len(b) == 0 {
		r.rest, r.err = nil, errShort
		return nil
	}
	return b[:end]
}

// epoch is the zero point of PostgreSQL's timestamps.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// time reads a timestamp, which counts microseconds since epoch.
func (r *reader) time() time.Time { return epoch.Add(time.Duration(r.uint64()) * time.Microsecond) }

// cells reads a row (TupleData) with the given columns, reusing the memory of into.
func (r *reader) cells(into []Cell, columns []Column) []Cell {
	if count := int(r.uint16()); count != len(columns) && r.err == nil {
		r.err = fmt.Errorf("a row has %d columns, but the table has %d", count, len(columns))
	}
	if r.err != nil {
		return nil
	}
	into = into[:0]
	for i := range columns {
		c := Cell{Kind: r.byte()}
		switch c.Kind {
		case cellText:
			c.Text = r.take(int(r.uint32()))
		case cellNull, cellUnchanged:
		default:
			if r.err == nil {
				r.err = fmt.Errorf("unknown value kind %q", c.Kind)
			}
		}
		if r.err != nil {
			r.err = fmt.Errorf("column %s: %w", columns[i].Name, r.err)
			return nil
		}
		into = append(into, c)
	}
	return into
}
