package mysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// A rebuild copies the shadow table's rows into the live table instead of renaming it. This preserves the live table's
// grants, views, foreign keys, triggers and any columns that other writers fill. Only rows that differ are written.

var _ subscription.Rebuilder = (*TxSink)(nil)

// Shadow redirects the sink to a shadow table, which is created like the live table.
func (l *TxSink) Shadow(name string) {
	other := *l.plan
	other.Table = l.database + "." + name
	l.live, l.plan = l.name(), &other
}

// copyTable returns the statement that creates the shadow table. It gains new columns in the same way as the live
// table.
func (l *TxSink) copyTable() []string {
	return []string{fmt.Sprintf("create table if not exists %s like %s", l.target(), l.qualified(l.live))}
}

// Rebuildable checks that a rebuild is possible by creating and dropping a shadow table.
func (l *TxSink) Rebuildable(ctx context.Context) (notes []string, err error) {
	s, err := l.session(ctx)
	if err != nil {
		return nil, l.failure(err)
	}
	defer s.release()
	t, err := l.read(ctx, s, l.name())
	switch {
	case err != nil:
		return nil, l.failure(err)
	case !t.exists:
		const how = "table %s does not exist; restart the subscription to populate it from the start"
		return nil, errs.New(errs.Invalid, how, l.target())
	case t.view:
		return nil, errs.New(errs.Invalid, "%s is not a base table; a view cannot be rebuilt", l.target())
	}
	if len(t.triggers) > 0 {
		names := strings.Join(slices.Sorted(maps.Keys(t.triggers)), ", ")
		notes = append(notes, fmt.Sprintf("triggers on %s will fire for changed rows: %s", l.target(), names))
	}
	results, err := s.query(ctx, fmt.Sprintf(`select distinct table_schema, table_name
		from information_schema.key_column_usage
		where referenced_table_schema = %s and referenced_table_name = %s
		and not (table_schema = %[1]s and table_name = %[2]s)`, text(l.database), text(l.name())))
	if err != nil {
		return nil, l.failure(err)
	}
	for _, row := range results[0] {
		notes = append(notes, "the rebuild is blocked if it must delete a row that a foreign key references; see "+
			quote(row[0].String)+"."+quote(row[1].String))
	}
	trial := TxSink{pool: l.pool, plan: l.plan, to: l.to, database: l.database}
	trial.Shadow("gesta_rebuild_trial")
	return notes, l.failure(s.run(ctx, trial.copyTable()[0]+"; "+trial.drop()))
}

func (l *TxSink) drop() string { return "drop table if exists " + l.target() }

// Replace copies the shadow table's rows to the live table, while holding locks on the live checkpoints.
func (l *TxSink) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	s, err := l.session(ctx)
	if err != nil {
		return false, l.failure(err)
	}
	defer s.release()
	done, err = l.replace(ctx, s, &r)
	if err == nil && done {
		s.rollback()
		err = s.run(ctx, l.drop()) // separately, because DDL ends a transaction
	}
	return done && err == nil, l.failure(err)
}

func (l *TxSink) replace(ctx context.Context, s session, r *subscription.Replacement) (done bool, err error) {
	p, err := l.progress(ctx, s, r, "")
	if err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.Behind(); err != nil || behind > subscription.MaxSwitchLag {
		return false, err
	}
	if _, err := l.planCopy(ctx, s, true); err != nil {
		return false, err
	}
	lock := fmt.Sprintf("select 1 from %s where subscription = %s order by shard, lane for update",
		l.qualified(cursors), text(r.Live))
	if _, err := s.query(ctx, begin+lock); err != nil {
		var dbErr *driver.MySQLError
		if errors.As(err, &dbErr) && dbErr.Number == 1205 {
			return false, nil // another node is performing the switch
		}
		return false, err
	}
	poll := func() (*sqlsink.Progress, error) { return l.progress(ctx, s, r, "") }
	if p, err = sqlsink.CatchUp(ctx, poll); err != nil || p.Done {
		return err == nil, err
	}
	if p, err = l.progress(ctx, s, r, " for update"); err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.Behind(); err != nil || behind > 0 {
		return false, err // the rebuild was restarted in the meantime
	}
	both, err := l.planCopy(ctx, s, false)
	if err != nil || both == nil {
		return false, err
	}
	return l.switchOver(ctx, s, both, r)
}

// progress reads the checkpoints of the live subscription and the rebuild.
func (l *TxSink) progress(ctx context.Context, s session, r *subscription.Replacement, how string) (*sqlsink.Progress, error) {
	const both = "select subscription, concat(shard, '/', lane), `cursor`, table_name from %s " +
		"where subscription in (%s, %s) and lane < %d order by subscription, shard, lane%s"
	results, err := s.query(ctx, fmt.Sprintf(both, l.qualified(cursors), text(r.Live), text(r.Rebuilt), r.Lanes, how))
	if err != nil {
		return nil, err
	}
	p := &sqlsink.Progress{Replacement: *r, Table: l.qualified(l.live)}
	for _, row := range results[0] {
		p.Add(row[0].String, row[1].String, []byte(row[2].String), row[3].String)
	}
	return p, nil
}

// copyPlan holds both tables and the columns that are copied from the shadow table to the live table.
type copyPlan struct {
	live, rebuilt *table
	keys, others  []*column
}

// planCopy determines the columns to copy. If add is set, it adds or widens columns of a managed live table as needed.
// Otherwise, it returns nil if that would be necessary, because DDL would end the transaction.
func (l *TxSink) planCopy(ctx context.Context, s session, add bool) (*copyPlan, error) {
	live, err := l.read(ctx, s, l.live)
	if err != nil {
		return nil, err
	}
	rebuilt, err := l.read(ctx, s, l.name())
	if err != nil {
		return nil, err
	}
	both := &copyPlan{live: live, rebuilt: rebuilt}
	for i := range rebuilt.columns {
		c := &rebuilt.columns[i]
		named := func(of sqlsink.Column) bool { return strings.EqualFold(of.Name, c.name) }
		has := live.find(c.name)
		change := ""
		switch {
		case slices.ContainsFunc(l.plan.Keys, named):
			both.keys = append(both.keys, c)
			continue
		case c.generated || !l.plan.Open && !slices.ContainsFunc(l.plan.Columns, named) || has == nil && !live.managed:
			continue
		case has == nil:
			change = "add"
		case has.declared != c.declared && live.managed: // the column was widened
			change = "modify"
		}
		both.others = append(both.others, c)
		switch {
		case change == "":
		case !add:
			return nil, nil
		default:
			comment := "Gesta"
			if c.scale >= 0 {
				comment = "Gesta: any number"
			} else if c.class == document {
				comment = "Gesta: JSON"
			}
			alter := fmt.Sprintf("alter table %s %s column %s %s comment '%s'",
				l.qualified(l.live), change, quote(c.name), c.declared, comment)
			if err := s.run(ctx, alter); err != nil {
				return nil, err
			}
		}
	}
	return both, nil
}

// switchOver makes the live table equal to the shadow table and transfers the checkpoints.
func (l *TxSink) switchOver(ctx context.Context, s session, both *copyPlan, r *subscription.Replacement) (bool, error) {
	w, live := &script{limit: maxPacketBytes}, l.qualified(l.live)
	for _, statement := range merge(live, l.target(), both.keys, both.others) {
		w.add(statement)
	}
	if l.plan.Version != "" {
		was, now := text(markOfRows(live, both.live)), text(markOfRows(l.target(), both.rebuilt))
		w.add(fmt.Sprintf("delete from %s where mark = %s", l.qualified(deleted), was))
		w.add(fmt.Sprintf("update %s set mark = %s where mark = %s", l.qualified(deleted), was, now))
	}
	of := l.qualified(cursors)
	w.add(fmt.Sprintf("insert into %s (subscription, shard, lane, counter, `cursor`, table_name, mark) "+
		"select %s, r.shard, r.lane, 1, r.`cursor`, %s, %s from %[1]s as r "+
		"where r.subscription = %[5]s and r.`cursor` <> '' on duplicate key update counter = %[1]s.counter + 1, "+
		"`cursor` = values(`cursor`), table_name = values(table_name), mark = values(mark)",
		of, text(r.Live), text(live), text(both.live.mark), text(r.Rebuilt)))
	w.add(l.retire(r.Rebuilt, live))
	err := l.finish(ctx, s, w)
	return err == nil, err
}

// merge returns statements that make the rows of into equal to those of from. They compare bytes, because collations
// treat some different strings as equal.
func merge(into, from string, keys, others []*column) (all []string) {
	same := joinColumns(keys, "t.? = n.?", " and ")
	all = append(all, fmt.Sprintf("delete t from %s as t left join %s as n on %s where %s",
		into, from, same, joinColumns(keys[:1], "n.? is null", "")))
	if len(others) > 0 {
		equal := joinColumns(others, "cast(t.? as binary) <=> cast(n.? as binary)", " and ")
		all = append(all, fmt.Sprintf("update %s as t join %s as n on %s set %s where not (%s)",
			into, from, same, joinColumns(others, "t.? = n.?", ", "), equal))
	}
	columns := slices.Concat(keys, others)
	return append(all, fmt.Sprintf("insert into %s (%s) select %s from %s as n "+
		"where not exists (select 1 from %s as t where %s)",
		into, joinColumns(columns, "?", ", "), joinColumns(columns, "n.?", ", "), from, into, same))
}

// Abandon drops the shadow table.
func (l *TxSink) Abandon(ctx context.Context, subscription string) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	if err := l.createInternalTables(ctx, s); err != nil {
		return l.failure(err)
	}
	return l.failure(s.run(ctx, begin+l.retire(subscription, "")+"; commit; "+l.drop()))
}

// retire returns a statement that pauses the rebuild's checkpoints, so that a late worker cannot recreate the shadow
// table. The rows record which table received the data.
func (l *TxSink) retire(subscription, into string) string {
	const pause = "update %s set counter = counter + 1, paused = true, `cursor` = '', table_name = %s, mark = null " +
		"where subscription = %s"
	return fmt.Sprintf(pause, l.qualified(cursors), text(into), text(subscription))
}
