package journal

import (
	"context"
	"fmt"
	"strconv"
	"unicode/utf16"

	"github.com/jackc/pgx/v5"
)

// ReadSide is the progress of a read side.
type ReadSide struct {
	Name string
	// Positions holds the checkpoint of each current tag: the latest event that was handled along with all earlier
	// ones.
	Positions []Position
	// Paused reports, for each tag, whether it is paused.
	Paused []bool

	handled map[int]int64 // offsets, by the tag under which the events were stored
	ended   []bool        // by tag: an unhandled event has been seen
}

// Position identifies an event in the journal. The zero value precedes all events.
type Position struct {
	Ordering int64
	Entity   string
	Revision uint64
}

// ReadSides returns the journal's read sides. Plan computes their Positions by passing every event to advance.
func (j *Journal) ReadSides(ctx context.Context, tags int) ([]*ReadSide, error) {
	var all []*ReadSide
	byName := map[string]*ReadSide{}
	readSide := func(name string) *ReadSide {
		if byName[name] == nil {
			byName[name] = &ReadSide{Name: name, Positions: make([]Position, tags), Paused: make([]bool, tags),
				handled: map[int]int64{}, ended: make([]bool, tags)}
			all = append(all, byName[name])
		}
		return byName[name]
	}
	var name, key, offset string
	var paused bool
	if j.tables["read_side_offsets"] {
		err := j.each(ctx, "SELECT projection_name, projection_key, current_offset FROM "+
			j.table("read_side_offsets")+" ORDER BY 1, 2", []any{&name, &key, &offset}, func() {
			at, _ := strconv.ParseInt(offset, 10, 64) // an invalid offset counts as 0, so all events are redelivered
			readSide(name).handled[tagOf(&key)] = at
		})
		if err != nil {
			return nil, err
		}
	}
	if !j.tables["read_sides"] {
		return all, nil
	}
	err := j.each(ctx, "SELECT projection_name, projection_key, paused FROM "+j.table("read_sides")+" ORDER BY 1, 2",
		[]any{&name, &key, &paused}, func() {
			if tag := tagOf(&key); tag >= 0 && tag < tags {
				readSide(name).Paused[tag] = paused
			}
		})
	return all, err
}

func (j *Journal) each(ctx context.Context, query string, into []any, row func()) error {
	rows, err := j.tx.Query(ctx, query)
	if err == nil {
		_, err = pgx.ForEachRow(rows, into, func() error { row(); return nil })
	}
	return dbError(err)
}

// advance updates the checkpoint of tag with the next event. An event counts as handled if the read side's offset for
// the event's stored tag has reached it. This loses no events if COS_NUM_SHARDS has changed, and minimizes redelivery.
func (s *ReadSide) advance(r *Row, tag int) {
	if s.ended[tag] {
		return
	}
	stored := r.Tag
	if stored < 0 {
		stored = tag
	}
	if r.Ordering > s.handled[stored] {
		s.ended[tag] = true
		return
	}
	s.Positions[tag] = Position{r.Ordering, r.Entity, r.Revision}
}

// Tag returns an entity's tag: the absolute value of Java's String.hashCode modulo tags.
func Tag(entity string, tags int) int {
	hash := int32(0)
	for _, unit := range utf16.Encode([]rune(entity)) {
		hash = 31*hash + int32(unit)
	}
	tag := int(hash) % tags
	return max(tag, -tag)
}

// String formats p for messages.
func (p Position) String() string { return fmt.Sprintf("revision %d of %q", p.Revision, p.Entity) }
