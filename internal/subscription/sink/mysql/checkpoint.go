package mysql

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CursorsTable and deleted are the internal tables that this package maintains.
const CursorsTable, deletedTable = "gesta_cursors", "gesta_deleted"

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (d *Dialect) createInternalTables(ctx context.Context, s *Session) error {
	rows, err := s.Select(ctx, fmt.Sprintf(`select table_name from information_schema.tables
		where table_schema = %s and table_name in ('%s', '%s')`, mysqltable.Text(d.Database), CursorsTable, deletedTable))
	if err != nil {
		return err
	}
	for _, missing := range d.InternalDDL(slices.Concat(rows...), s.Info.MariaDB) {
		if err := s.Run(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}

// InternalDDL returns the statements that create the internal tables that are not listed in have.
func (d *Dialect) InternalDDL(have []string, mariaDB bool) (all []string) {
	if !slices.Contains(have, CursorsTable) {
		all = append(all, d.InternalTableDDL(CursorsTable, mariaDB, `subscription varchar(255) not null, shard bigint not null,
			lane bigint not null, counter bigint unsigned not null default 0, `+mysqltable.Quote("cursor")+` longblob not null,
			paused boolean not null default false, table_name text, mark varchar(64),
			primary key (subscription, shard, lane)`))
	}
	if d.plan.Version != "" && !slices.Contains(have, deletedTable) {
		all = append(all, d.InternalTableDDL(deletedTable, mariaDB, `mark varchar(255) not null, hash binary(32) not null,
			`+mysqltable.Quote("key")+` longtext not null, version text not null, primary key (mark, hash)`))
	}
	return all
}

// InternalTableDDL returns the CREATE statement for an internal table.
func (d *Dialect) InternalTableDDL(name string, mariaDB bool, columns string) string {
	return fmt.Sprintf("create table if not exists %s (%s)%s collate=%s", d.Qualified(name), columns, TableOptions, mysqltable.BinaryCollation[mariaDB])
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
		how, first = " for update; ", d.EnsureLanes(lane)+"; "
	}
	results, err := s.Query(ctx, d.Pool.BeginSQL+first+d.SelectLanes()+d.WhereLane(lane)+how+d.selectComment())
	if hasNumber(err, 1146) {
		return nil, subscription.ErrCheckpointConflict // the checkpoint table was dropped
	} else if err != nil {
		return nil, err
	}
	r, err := sqlsink.ParseCheckpoint(results[0].strings())
	if err != nil {
		return nil, err
	}
	if r.Current = tableID(results[1]); d.plan.Custom() { // custom statements have no single target table
		r.Stored = sqlsink.TableID{}
	} else if r.TableLost() {
		err = d.confirmLost(ctx, s, r)
	}
	return r, err
}

// selectComment returns the query for the target table's comment.
func (d *Dialect) selectComment() string {
	return "select table_comment from information_schema.tables" + d.where(d.plan.Table, "table_schema", "table_name")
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
	results, err := s.Query(ctx, "select 1 from "+d.target()+" limit 0; "+d.selectComment())
	if hasNumber(err, 1146) {
		return nil
	}
	if err == nil {
		r.Current = tableID(results[1])
	}
	return err
}

// SaveCheckpoint queues the statement that writes the checkpoint at the end of a batch. It fails the transaction if a
// managed table has been replaced since the row was locked.
func (d *Dialect) SaveCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	unreplaced := ""
	if mark := locked.Current.Mark; mark != "" {
		unreplaced = fmt.Sprintf("exists (%s and table_comment like '%% %s,%%')", d.selectComment(), mark)
	}
	return d.Save(ctx, s, lane, locked, next, d.target(), unreplaced)
}
