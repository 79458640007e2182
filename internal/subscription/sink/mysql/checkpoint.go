package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CursorsTable and deleted are the internal tables that this package maintains.
const CursorsTable, deletedTable = "gesta_cursors", "gesta_deleted"

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (d *Dialect) createInternalTables(ctx context.Context, s *Session) error {
	results, err := s.Query(ctx, fmt.Sprintf(`select table_name from information_schema.tables
		where table_schema = %s and table_name in ('%s', '%s')`, Text(d.Database), CursorsTable, deletedTable))
	if err != nil {
		return err
	}
	var have []string
	for _, row := range results[0] {
		have = append(have, row[0].String)
	}
	for _, missing := range d.InternalDDL(have, s.Info.MariaDB) {
		if err := s.Run(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}

// InternalDDL returns the statements that create the internal tables that are not listed in have.
func (d *Dialect) InternalDDL(have []string, mariaDB bool) (all []string) {
	is := func(name string) bool { return strings.Contains(" "+strings.Join(have, " ")+" ", " "+name+" ") }
	if !is(CursorsTable) {
		all = append(all, d.InternalTableDDL(CursorsTable, mariaDB, `subscription varchar(255) not null, shard bigint not null,
			lane bigint not null, counter bigint unsigned not null default 0, $cursor longblob not null,
			paused boolean not null default false, table_name text, mark varchar(64),
			primary key (subscription, shard, lane)`))
	}
	if d.plan.Version != "" && !is(deletedTable) {
		all = append(all, d.InternalTableDDL(deletedTable, mariaDB, `mark varchar(255) not null, hash binary(32) not null,
			$key longtext not null, version text not null, primary key (mark, hash)`))
	}
	return all
}

// InternalTableDDL returns the CREATE statement for an internal table. In columns, a $ marks a name that must be quoted
// because it is a reserved word.
func (d *Dialect) InternalTableDDL(name string, mariaDB bool, columns string) string {
	columns = reserved.ReplaceAllString(columns, "`$1`")
	return fmt.Sprintf("create table if not exists %s (%s)%s collate=%s", d.Qualified(name), columns, TableOptions, BinaryCollation[mariaDB])
}

var reserved = regexp.MustCompile(`\$(\w+)`)

func whereLane(lane subscription.Lane) string {
	const where = " where subscription = %s and shard = %d and lane = %d"
	return fmt.Sprintf(where, Text(lane.Subscription), lane.Shard, lane.Number)
}

// ensure returns a statement that creates the lane's row if it is missing.
func (d *Dialect) ensure(lane subscription.Lane) string {
	const insert = "insert into %s (subscription, shard, lane, `cursor`) values (%s, %d, %d, '') " +
		"on duplicate key update lane = lane; "
	return fmt.Sprintf(insert, d.Qualified(CursorsTable), Text(lane.Subscription), lane.Shard, lane.Number)
}

// LoadCheckpoint creates the internal tables and the lane's row if they are missing, and waits for the row's lock.
func (d *Dialect) LoadCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := d.createInternalTables(ctx, s); err != nil {
		return nil, err
	}
	return d.lock(ctx, s, lane, true)
}

// LockCheckpoint begins a transaction and locks the lane's row. It does not wait for another transaction's lock,
// because connections are scarce and the lock holder may need another one to finish.
func (d *Dialect) LockCheckpoint(ctx context.Context, s *Session, lane subscription.Lane,
	concurrently func()) (*sqlsink.Checkpoint, error) {
	return sqlsink.LockConcurrently(func() (*sqlsink.Checkpoint, error) { return d.lock(ctx, s, lane, false) }, concurrently)
}

// lock begins a transaction and locks the lane's row. It returns ErrCheckpointConflict if there is no row. It waits for
// another transaction's lock only if wait is set.
func (d *Dialect) lock(ctx context.Context, s *Session, lane subscription.Lane, wait bool) (*sqlsink.Checkpoint, error) {
	how, first := " for update nowait; ", ""
	if wait {
		how, first = " for update; ", d.ensure(lane)
	}
	results, err := s.Query(ctx, d.Pool.BeginSQL+first+
		"select counter, `cursor`, paused, mark, table_name is not null from "+d.Qualified(CursorsTable)+whereLane(lane)+how+
		"select table_comment from information_schema.tables"+d.whereTable())
	r := &sqlsink.Checkpoint{}
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && dbErr.Number == 1146 || err == nil && len(results[0]) == 0 {
		return r, subscription.ErrCheckpointConflict // the checkpoint table or this row was deleted
	} else if err != nil {
		return r, err
	}
	row := results[0][0]
	r.Paused, r.Saved = row[2].String == "1", row[4].String == "1"
	r.Stored, r.Current = sqlsink.TableID{Exists: row[3].Valid, Mark: row[3].String}, tableID(results[1])
	if row[1].String != "" {
		r.Cursor = []byte(row[1].String)
	}
	if r.Counter, err = strconv.ParseUint(row[0].String, 10, 64); err == nil && r.TableLost() {
		err = d.confirmLost(ctx, s, r)
	}
	return r, err
}

// tableID identifies a table by the result of the query for its comment.
func tableID(comment Result) sqlsink.TableID {
	if len(comment) == 0 {
		return sqlsink.TableID{}
	}
	return sqlsink.TableID{Exists: true, Mark: markIn(comment[0][0].String)}
}

// confirmLost verifies that the table has been dropped or replaced. During ALTER TABLE, MariaDB's catalog can briefly
// omit the table. Reading from the table waits for the statement to finish.
func (d *Dialect) confirmLost(ctx context.Context, s *Session, r *sqlsink.Checkpoint) error {
	_, err := s.Query(ctx, "select 1 from "+d.target()+" limit 0")
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && dbErr.Number == 1146 {
		return nil
	} else if err != nil {
		return err
	}
	results, err := s.Query(ctx, "select table_comment from information_schema.tables"+d.whereTable())
	if err == nil {
		r.Current = tableID(results[0])
	}
	return err
}

// SaveCheckpoint queues the statement that writes the checkpoint at the end of a batch. If a managed table has been
// replaced since the row was locked, the counter becomes NULL and the transaction fails. Once the batch's statements
// have run, their locks prevent a replacement.
func (d *Dialect) SaveCheckpoint(_ context.Context, s *Session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	counter, mark, now := "counter + 1", "null", locked.Current
	if now.Exists {
		mark = Text(now.Mark)
	}
	if now.Mark != "" {
		counter = fmt.Sprintf("case when exists (select 1 from information_schema.tables%s "+
			"and table_comment like '%% %s,%%') then counter + 1 end", d.whereTable(), now.Mark)
	}
	s.Script.Add(fmt.Sprintf("update %s set counter = %s, `cursor` = %s, table_name = %s, mark = %s%s",
		d.Qualified(CursorsTable), counter, appendBytes(nil, next), Text(d.target()), mark, whereLane(lane)))
	return nil
}

// ResetCheckpoint queues the statement that moves the checkpoint to the start.
func (d *Dialect) ResetCheckpoint(_ context.Context, s *Session, lane subscription.Lane) error {
	const reset = " set counter = counter + 1, `cursor` = '', table_name = null, mark = null"
	s.Script.Add("update " + d.Qualified(CursorsTable) + reset + whereLane(lane))
	return nil
}

// PauseCheckpoint queues a transaction that sets or clears the pause flag.
func (d *Dialect) PauseCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, paused bool) error {
	if err := d.createInternalTables(ctx, s); err != nil {
		return err
	}
	change := fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t)",
		d.Qualified(CursorsTable), paused, whereLane(lane))
	s.Script.Add(begin + d.ensure(lane) + change)
	return nil
}

// ListCheckpoints returns the cursors of all subscriptions for a shard.
func (d *Dialect) ListCheckpoints(ctx context.Context, s *Session, shard uint32) (map[subscription.Lane][]byte, error) {
	results, err := s.Query(ctx, fmt.Sprintf("select subscription, lane, `cursor` from %s where shard = %d", d.Qualified(CursorsTable), shard))
	if err != nil {
		return nil, err
	}
	all := map[subscription.Lane][]byte{}
	for _, row := range results[0] {
		number, err := strconv.Atoi(row[1].String)
		if err != nil {
			return nil, err
		}
		all[subscription.Lane{Subscription: row[0].String, Shard: shard, Number: number}] = []byte(row[2].String)
	}
	return all, nil
}
