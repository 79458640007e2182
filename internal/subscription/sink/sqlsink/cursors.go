package sqlsink

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Cursors implements the part of Checkpoints that is the same in all databases. A dialect embeds it.
type Cursors[S Session] struct {
	syntax *Syntax
	// cursors and deleted are the quoted names of gesta_cursors and gesta_deleted, and cursor that of the column.
	cursors, deleted, cursor string
	create                   func(context.Context, S) error
}

// NewCursors returns the accessor for the internal tables. qualify returns their quoted names, and create creates the
// missing ones outside of a transaction.
func NewCursors[S Session](x *Syntax, qualify func(string) string, create func(context.Context, S) error) *Cursors[S] {
	return &Cursors[S]{x, qualify("gesta_cursors"), qualify("gesta_deleted"), x.Quote("cursor"), create}
}

// WhereLane returns the clause that selects a lane's row.
func (t *Cursors[S]) WhereLane(lane subscription.Lane) string {
	return fmt.Sprintf(" where subscription = %s and shard = %d and lane = %d", t.syntax.Text(lane.Subscription), lane.Shard, lane.Number)
}

// EnsureLanes returns a statement that creates the missing rows of lanes.
func (t *Cursors[S]) EnsureLanes(lanes ...subscription.Lane) string {
	rows := make([]string, len(lanes))
	for i, lane := range lanes {
		rows[i] = fmt.Sprintf("(%s, %d, %d, "+t.syntax.Bytes+")", t.syntax.Text(lane.Subscription), lane.Shard, lane.Number, "")
	}
	return fmt.Sprintf("insert into %s (subscription, shard, lane, %s) values %s %s", t.cursors, t.cursor, strings.Join(rows, ", "), t.syntax.IgnoreDuplicate)
}

// SelectLanes returns the start of a query whose rows ParseCheckpoint reads.
func (t *Cursors[S]) SelectLanes() string {
	return fmt.Sprintf("select subscription, shard, lane, counter, %s, paused, %s is not null, %[2]s, table_name is not null, table_name from %s",
		fmt.Sprintf(t.syntax.Hex, t.cursor), t.syntax.Mark, t.cursors)
}

// ParseCheckpoint returns the first row of a SelectLanes query, or ErrCheckpointConflict if there is none.
func ParseCheckpoint(rows [][]string) (_ *Checkpoint, err error) {
	if len(rows) == 0 {
		return nil, subscription.ErrCheckpointConflict
	}
	row := rows[0]
	r := &Checkpoint{Stored: TableID{Exists: IsTrue(row[6]), Mark: row[7]}, Saved: IsTrue(row[8]), label: row[9]}
	r.Paused = IsTrue(row[5])
	if r.Counter, err = strconv.ParseUint(row[3], 10, 64); err == nil && row[4] != "" {
		r.Cursor, err = hex.DecodeString(row[4])
	}
	return r, err
}

// read returns the rows that a WHERE clause selects.
func (t *Cursors[S]) read(ctx context.Context, s S, where string) (map[subscription.Lane]*Checkpoint, error) {
	rows, err := s.Select(ctx, t.SelectLanes()+where)
	all := make(map[subscription.Lane]*Checkpoint, len(rows))
	for i := 0; i < len(rows) && err == nil; i++ {
		lane := subscription.Lane{Subscription: rows[i][0]}
		if _, err = fmt.Sscan(rows[i][1]+" "+rows[i][2], &lane.Shard, &lane.Number); err == nil {
			all[lane], err = ParseCheckpoint(rows[i:])
		}
	}
	return all, err
}

// update returns the start of a statement that stores a cursor and the table that it belongs to. label is a literal. If
// one of the guards is not true, the counter becomes NULL and the statement fails.
func (t *Cursors[S]) update(cursor []byte, label string, id TableID, guards ...string) string {
	mark, condition := "null", "true"
	if id.Exists {
		mark = t.syntax.Text(id.Mark)
	}
	for _, guard := range guards {
		if guard != "" {
			condition += " and " + guard
		}
	}
	return fmt.Sprintf("update %s set counter = case when %s then counter + 1 end, %s = %s, table_name = %s, %s = %s",
		t.cursors, condition, t.cursor, fmt.Sprintf(t.syntax.Bytes, cursor), label, t.syntax.Mark, mark)
}

// Save implements SaveCheckpoint. It fails the transaction unless unreplaced, a condition or "", and the checkpoint's
// Guard are true. The batch's earlier statements have locked the table, so it cannot change after this check.
func (t *Cursors[S]) Save(ctx context.Context, s S, lane subscription.Lane, locked *Checkpoint, next []byte, label, unreplaced string) error {
	return s.Exec(ctx, t.update(next, t.syntax.Text(label), locked.Current, unreplaced, locked.Guard)+t.WhereLane(lane))
}

// ResetCheckpoint moves the checkpoint to the start.
func (t *Cursors[S]) ResetCheckpoint(ctx context.Context, s S, lane subscription.Lane) error {
	return s.Exec(ctx, t.update(nil, "null", TableID{})+t.WhereLane(lane))
}

// transact creates the missing internal tables, begins a transaction and runs statements in it.
func (t *Cursors[S]) transact(ctx context.Context, s S, statements ...string) error {
	if err := t.create(ctx, s); err != nil {
		return err
	}
	if err := s.Begin(ctx); err != nil {
		return err
	}
	return s.Exec(ctx, statements...)
}

// PauseCheckpoint begins a transaction and sets or clears the pause flag.
func (t *Cursors[S]) PauseCheckpoint(ctx context.Context, s S, lane subscription.Lane, paused bool) error {
	return t.transact(ctx, s, t.pause(lane, paused)...)
}

// pause returns the statements that set or clear a row's pause flag.
func (t *Cursors[S]) pause(lane subscription.Lane, paused bool) []string {
	const update = "update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t)"
	return []string{t.EnsureLanes(lane), fmt.Sprintf(update, t.cursors, paused, t.WhereLane(lane))}
}

// ListCheckpoints returns the cursors of all subscriptions for a shard.
func (t *Cursors[S]) ListCheckpoints(ctx context.Context, s S, shard uint32) (map[subscription.Lane][]byte, error) {
	rows, err := t.read(ctx, s, fmt.Sprint(" where shard = ", shard))
	if err != nil {
		return nil, err
	}
	all := make(map[subscription.Lane][]byte, len(rows))
	for lane, r := range rows {
		all[lane] = r.Cursor
	}
	return all, nil
}

// VersionMark returns the literal that identifies a table in gesta_deleted.
func (t *Cursors[S]) VersionMark(label string, id TableID) string {
	if t.syntax.MarkIsOID {
		return t.syntax.Text(id.Mark) + "::oid"
	}
	return t.syntax.Text(label + " " + id.Mark)
}

// moveVersions returns a statement that gives the versions of one table's deleted rows to another that has none.
func (t *Cursors[S]) moveVersions(from, to string) string {
	return fmt.Sprintf("update %s set %s = %s where %[2]s = %[4]s and not exists (select 1 from (select 1 from %[1]s where %[2]s = %[3]s limit 1) as used)",
		t.deleted, t.syntax.Mark, to, from)
}
