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

// The tables of this package.
const cursors, deleted = "gesta_cursors", "gesta_deleted"

// makeOwn makes this package's tables. That they are there is asked first: an ordinary user may not even say "if not
// exists".
func (l *Ledger) makeOwn(ctx context.Context, s session) error {
	answers, err := s.query(ctx, fmt.Sprintf(`select table_name from information_schema.tables
		where table_schema = %s and table_name in ('%s', '%s')`, text(l.database), cursors, deleted))
	if err != nil {
		return err
	}
	var have []string
	for _, row := range answers[0] {
		have = append(have, row[0].String)
	}
	for _, missing := range l.missing(have, s.about.maria) {
		if err := s.run(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}

// missing are the statements that make what is not there.
func (l *Ledger) missing(have []string, maria bool) (all []string) {
	is := func(name string) bool { return strings.Contains(" "+strings.Join(have, " ")+" ", " "+name+" ") }
	if !is(cursors) {
		all = append(all, l.own(cursors, maria, `subscription varchar(255) not null, shard bigint not null,
			lane bigint not null, counter bigint unsigned not null default 0, $cursor longblob not null,
			paused boolean not null default false, table_name text, mark varchar(64),
			primary key (subscription, shard, lane)`))
	}
	if l.plan.Version != "" && !is(deleted) {
		all = append(all, l.own(deleted, maria, `mark varchar(255) not null, hash binary(32) not null,
			$key longtext not null, version text not null, primary key (mark, hash)`))
	}
	return all
}

// own makes a table of this package. Behind a $ stand names that are words of SQL.
func (l *Ledger) own(name string, maria bool, columns string) string {
	columns = reserved.ReplaceAllString(columns, "`$1`")
	return fmt.Sprintf("create table if not exists %s (%s)%s collate=%s", l.qualified(name), columns, options, exact[maria])
}

var reserved = regexp.MustCompile(`\$(\w+)`)

// locked is a lane's row while its transaction lasts.
type locked struct {
	subscription.Row
	// mark is that of the table which the cursor stands for, now that of the declared one. Empty: its name alone is
	// known; not valid: none.
	mark, now sql.NullString
}

// lost reports whether the cursor's table is gone, or another one.
func (r *locked) lost() bool { return r.mark.Valid && r.mark != r.now }

func ofLane(lane subscription.Lane) string {
	const where = " where subscription = %s and shard = %d and lane = %d"
	return fmt.Sprintf(where, text(lane.Subscription), lane.Shard, lane.Number)
}

// ensure makes the lane's row if it is missing.
func (l *Ledger) ensure(lane subscription.Lane) string {
	const insert = "insert into %s (subscription, shard, lane, `cursor`) values (%s, %d, %d, '') " +
		"on duplicate key update lane = lane; "
	return fmt.Sprintf(insert, l.qualified(cursors), text(lane.Subscription), lane.Shard, lane.Number)
}

// lock begins a transaction with the lane's row. Without a row there is ErrMoved. A row that another transaction has is
// waited for only if wait says so: connections are few, and whoever has it may need others to come to an end.
func (l *Ledger) lock(ctx context.Context, s session, lane subscription.Lane, wait bool) (*locked, error) {
	how, first := " for update nowait; ", ""
	if wait {
		how, first = " for update; ", l.ensure(lane)
	}
	answers, err := s.query(ctx, begin+first+
		"select counter, `cursor`, paused, mark from "+l.qualified(cursors)+ofLane(lane)+how+
		"select table_comment from information_schema.tables"+l.whereTable())
	r := &locked{}
	var said *driver.MySQLError
	if errors.As(err, &said) && said.Number == 1146 || err == nil && len(answers[0]) == 0 {
		return r, subscription.ErrMoved // somebody dropped the cursors, or this one
	} else if err != nil {
		return r, err
	}
	row := answers[0][0]
	r.Paused, r.mark = row[2].String == "1", row[3]
	r.see(answers[1])
	if row[1].String != "" {
		r.Cursor = []byte(row[1].String)
	}
	if r.Counter, err = strconv.ParseUint(row[0].String, 10, 64); err == nil && r.lost() {
		err = l.lookAgain(ctx, s, r)
	}
	return r, err
}

// see takes what the catalogue says of the declared table.
func (r *locked) see(comment result) {
	if r.now = (sql.NullString{}); len(comment) > 0 {
		r.now = sql.NullString{String: markIn(comment[0][0].String), Valid: true}
	}
}

// lookAgain makes sure that the table is gone, or another one. While somebody alters it, MariaDB's catalogue may lack it for a moment; who reads from the
// table waits until that is over.
func (l *Ledger) lookAgain(ctx context.Context, s session, r *locked) error {
	_, err := s.query(ctx, "select 1 from "+l.target()+" limit 0")
	var said *driver.MySQLError
	if errors.As(err, &said) && said.Number == 1146 {
		return nil
	} else if err != nil {
		return err
	}
	answers, err := s.query(ctx, "select table_comment from information_schema.tables"+l.whereTable())
	if err == nil {
		r.see(answers[0])
	}
	return err
}

// moved reports whether the row is not as a worker knows it, or lets no batch begin.
func (r *locked) moved(known subscription.Row, batch bool) error {
	if r.Counter != known.Counter || r.Paused && batch || r.lost() && !known.Lost {
		return subscription.ErrMoved
	}
	return nil
}

// move writes the cursor at the end of a batch. Should a made table have been replaced since the row was locked, then
// the counter has no value and the transaction fails: from the batch's own statements on nobody can replace it.
func (l *Ledger) move(lane subscription.Lane, next []byte, now sql.NullString) string {
	counter, mark := "counter + 1", "null"
	if now.Valid {
		mark = text(now.String)
	}
	if now.String != "" {
		counter = fmt.Sprintf("case when exists (select 1 from information_schema.tables%s "+
			"and table_comment like '%% %s,%%') then counter + 1 end", l.whereTable(), now.String)
	}
	return fmt.Sprintf("update %s set counter = %s, `cursor` = %s, table_name = %s, mark = %s%s",
		l.qualified(cursors), counter, appendBytes(nil, next), text(l.target()), mark, ofLane(lane))
}

// lose decides what becomes of a cursor whose table is gone, or another one.
func (l *Ledger) lose(ctx context.Context, s session, lane subscription.Lane, r *locked) error {
	if l.to.OnLoss != "refill" {
		return sqlsink.Lost(l.plan.Table, l.target(), !r.now.Valid)
	}
	r.Counter, r.Cursor = r.Counter+1, nil
	const forget = " set counter = counter + 1, `cursor` = '', table_name = null, mark = null"
	return s.run(ctx, "update "+l.qualified(cursors)+forget+ofLane(lane))
}

// Pause lets no batch begin any more, or ends that. A row that was not paused stays as it is when it is resumed.
func (l *Ledger) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.leave()
	if err := l.makeOwn(ctx, s); err != nil {
		return l.failure(err)
	}
	change := fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t); commit",
		l.qualified(cursors), paused, ofLane(lane))
	return l.failure(s.run(ctx, begin+l.ensure(lane)+change))
}
