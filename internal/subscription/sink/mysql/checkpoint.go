package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// The internal tables that this package maintains.
const cursors, deleted = "gesta_cursors", "gesta_deleted"

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (l *TxSink) createInternalTables(ctx context.Context, s session) error {
	results, err := s.query(ctx, fmt.Sprintf(`select table_name from information_schema.tables
		where table_schema = %s and table_name in ('%s', '%s')`, text(l.database), cursors, deleted))
	if err != nil {
		return err
	}
	var have []string
	for _, row := range results[0] {
		have = append(have, row[0].String)
	}
	for _, missing := range l.internalDDL(have, s.info.maria) {
		if err := s.run(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}

// internalDDL returns the statements that create the internal tables that are not listed in have.
func (l *TxSink) internalDDL(have []string, maria bool) (all []string) {
	is := func(name string) bool { return strings.Contains(" "+strings.Join(have, " ")+" ", " "+name+" ") }
	if !is(cursors) {
		all = append(all, l.internalTableDDL(cursors, maria, `subscription varchar(255) not null, shard bigint not null,
			lane bigint not null, counter bigint unsigned not null default 0, $cursor longblob not null,
			paused boolean not null default false, table_name text, mark varchar(64),
			primary key (subscription, shard, lane)`))
	}
	if l.plan.Version != "" && !is(deleted) {
		all = append(all, l.internalTableDDL(deleted, maria, `mark varchar(255) not null, hash binary(32) not null,
			$key longtext not null, version text not null, primary key (mark, hash)`))
	}
	return all
}

// internalTableDDL returns the CREATE statement for an internal table. In columns, a $ marks a name that must be quoted
// because it is a reserved word.
func (l *TxSink) internalTableDDL(name string, maria bool, columns string) string {
	columns = reserved.ReplaceAllString(columns, "`$1`")
	return fmt.Sprintf("create table if not exists %s (%s)%s collate=%s", l.qualified(name), columns, options, binaryCollation[maria])
}

var reserved = regexp.MustCompile(`\$(\w+)`)

// lockedRow is a lane's checkpoint row, locked by the current transaction.
type lockedRow struct {
	subscription.Row
	// mark identifies the table that the checkpoint belongs to, and currentMark the table that now has the configured
	// name. An empty string means that the table is known only by name. NULL means that there is no table.
	mark, currentMark sql.NullString
}

// lost reports whether the checkpoint's table has been dropped or replaced.
func (r *lockedRow) lost() bool { return r.mark.Valid && r.mark != r.currentMark }

func whereLane(lane subscription.Lane) string {
	const where = " where subscription = %s and shard = %d and lane = %d"
	return fmt.Sprintf(where, text(lane.Subscription), lane.Shard, lane.Number)
}

// ensure returns a statement that creates the lane's row if it is missing.
func (l *TxSink) ensure(lane subscription.Lane) string {
	const insert = "insert into %s (subscription, shard, lane, `cursor`) values (%s, %d, %d, '') " +
		"on duplicate key update lane = lane; "
	return fmt.Sprintf(insert, l.qualified(cursors), text(lane.Subscription), lane.Shard, lane.Number)
}

// lock begins a transaction and locks the lane's row. It returns ErrMoved if there is no row. It waits for another
// transaction's lock only if wait is set, because connections are scarce and the lock holder may need another one to
// finish.
func (l *TxSink) lock(ctx context.Context, s session, lane subscription.Lane, wait bool) (*lockedRow, error) {
	how, first := " for update nowait; ", ""
	if wait {
		how, first = " for update; ", l.ensure(lane)
	}
	results, err := s.query(ctx, begin+first+
		"select counter, `cursor`, paused, mark from "+l.qualified(cursors)+whereLane(lane)+how+
		"select table_comment from information_schema.tables"+l.whereTable())
	r := &lockedRow{}
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && dbErr.Number == 1146 || err == nil && len(results[0]) == 0 {
		return r, subscription.ErrMoved // the checkpoint table or this row was deleted
	} else if err != nil {
		return r, err
	}
	row := results[0][0]
	r.Paused, r.mark = row[2].String == "1", row[3]
	r.setCurrentMark(results[1])
	if row[1].String != "" {
		r.Cursor = []byte(row[1].String)
	}
	if r.Counter, err = strconv.ParseUint(row[0].String, 10, 64); err == nil && r.lost() {
		err = l.confirmLost(ctx, s, r)
	}
	return r, err
}

// setCurrentMark records the catalog's entry for the target table.
func (r *lockedRow) setCurrentMark(comment result) {
	if r.currentMark = (sql.NullString{}); len(comment) > 0 {
		r.currentMark = sql.NullString{String: markIn(comment[0][0].String), Valid: true}
	}
}

// confirmLost verifies that the table has been dropped or replaced. During ALTER TABLE, MariaDB's catalog can briefly
// omit the table. Reading from the table waits for the statement to finish.
func (l *TxSink) confirmLost(ctx context.Context, s session, r *lockedRow) error {
	_, err := s.query(ctx, "select 1 from "+l.target()+" limit 0")
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && dbErr.Number == 1146 {
		return nil
	} else if err != nil {
		return err
	}
	results, err := s.query(ctx, "select table_comment from information_schema.tables"+l.whereTable())
	if err == nil {
		r.setCurrentMark(results[0])
	}
	return err
}

// moved returns ErrMoved if the row differs from the worker's copy or does not permit a batch.
func (r *lockedRow) moved(known subscription.Row, batch bool) error {
	if r.Counter != known.Counter || r.Paused && batch || r.lost() && !known.Lost {
		return subscription.ErrMoved
	}
	return nil
}

// updateCheckpoint returns the statement that writes the checkpoint at the end of a batch. If a managed table has been
// replaced since the row was locked, the counter becomes NULL and the transaction fails. Once the batch's statements
// have run, their locks prevent a replacement.
func (l *TxSink) updateCheckpoint(lane subscription.Lane, next []byte, now sql.NullString) string {
	counter, mark := "counter + 1", "null"
	if now.Valid {
		mark = text(now.String)
	}
	if now.String != "" {
		counter = fmt.Sprintf("case when exists (select 1 from information_schema.tables%s "+
			"and table_comment like '%% %s,%%') then counter + 1 end", l.whereTable(), now.String)
	}
	return fmt.Sprintf("update %s set counter = %s, `cursor` = %s, table_name = %s, mark = %s%s",
		l.qualified(cursors), counter, appendBytes(nil, next), text(l.target()), mark, whereLane(lane))
}

// handleLostTable applies on_loss to a checkpoint whose table has been dropped or replaced.
func (l *TxSink) handleLostTable(ctx context.Context, s session, lane subscription.Lane, r *lockedRow) error {
	if l.to.OnLoss != "refill" {
		return sqlsink.Lost(l.plan.Table, l.target(), !r.currentMark.Valid)
	}
	r.Counter, r.Cursor = r.Counter+1, nil
	const forget = " set counter = counter + 1, `cursor` = '', table_name = null, mark = null"
	return s.run(ctx, "update "+l.qualified(cursors)+forget+whereLane(lane))
}

// Pause sets or clears the row's pause flag. Resuming a row that is not paused leaves it unchanged.
func (l *TxSink) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	if err := l.createInternalTables(ctx, s); err != nil {
		return l.failure(err)
	}
	change := fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t); commit",
		l.qualified(cursors), paused, whereLane(lane))
	return l.failure(s.run(ctx, begin+l.ensure(lane)+change))
}
