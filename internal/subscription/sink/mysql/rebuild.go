package mysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Shadow redirects the target to a shadow table in the same database.
func (d *Dialect) Shadow(name string) {
	d.live, d.plan = d.name(), d.plan.WithTable(d.Database+"."+name)
}

// copyTable returns the statement that creates the shadow table. It gains new columns in the same way as the live
// table.
func (d *Dialect) copyTable() []string {
	return []string{fmt.Sprintf("create table if not exists %s like %s", d.target(), d.Qualified(d.live))}
}

// Inspect describes the live table.
func (d *Dialect) Inspect(ctx context.Context, s *Session) (*sqlsink.Relation, error) {
	t, err := d.read(ctx, s, d.name())
	if err != nil || !t.exists {
		return nil, err
	}
	results, err := s.Query(ctx, fmt.Sprintf(`select distinct table_schema, table_name
		from information_schema.key_column_usage
		where referenced_table_schema = %s and referenced_table_name = %s
		and not (table_schema = %[1]s and table_name = %[2]s)`, Text(d.Database), Text(d.name())))
	if err != nil {
		return nil, err
	}
	var others []string
	for _, row := range results[0] {
		others = append(others, Quote(row[0].String)+"."+Quote(row[1].String))
	}
	triggers := strings.Join(slices.Sorted(maps.Keys(t.triggers)), ", ")
	return &sqlsink.Relation{BaseTable: !t.view, Triggers: triggers, ReferencedBy: strings.Join(others, ", ")}, nil
}

// TryShadow creates and drops a shadow table.
func (d *Dialect) TryShadow(ctx context.Context, s *Session, name string) error {
	trial := Dialect{Pool: d.Pool, plan: d.plan, Database: d.Database}
	trial.Shadow(name)
	return s.Run(ctx, trial.copyTable()[0]+"; "+trial.drop())
}

func (d *Dialect) drop() string { return "drop table if exists " + d.target() }

// BlockLive adds or widens the live table's columns as the switch requires, then begins a transaction and locks the
// live checkpoints.
func (d *Dialect) BlockLive(ctx context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	if _, err := d.planCopy(ctx, s, true); err != nil {
		return false, err
	}
	_, err = s.Query(ctx, begin+fmt.Sprintf("select 1 from %s where subscription = %s order by shard, lane for update",
		d.Qualified(CursorsTable), Text(r.Live)))
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && dbErr.Number == 1205 {
		return false, nil // another node holds the locks
	}
	return err == nil, err
}

// DropShadow drops the shadow table. Switch cannot, because DDL ends a transaction.
func (d *Dialect) DropShadow(ctx context.Context, s *Session) error {
	s.Rollback()
	return s.Run(ctx, d.drop())
}

// Progress reads the checkpoints of the live subscription and the rebuild.
func (d *Dialect) Progress(ctx context.Context, s *Session, r *subscription.Replacement,
	lock bool) (*sqlsink.Progress, error) {
	how := ""
	if lock {
		how = " for update"
	}
	const both = "select subscription, concat(shard, '/', lane), `cursor`, table_name from %s " +
		"where subscription in (%s, %s) and lane < %d order by subscription, shard, lane%s"
	results, err := s.Query(ctx, fmt.Sprintf(both, d.Qualified(CursorsTable), Text(r.Live), Text(r.Rebuilt), r.Lanes, how))
	if err != nil {
		return nil, err
	}
	p := &sqlsink.Progress{Replacement: *r, Table: d.Qualified(d.live)}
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
func (d *Dialect) planCopy(ctx context.Context, s *Session, add bool) (*copyPlan, error) {
	live, err := d.read(ctx, s, d.live)
	if err != nil {
		return nil, err
	}
	rebuilt, err := d.read(ctx, s, d.name())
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
		case slices.ContainsFunc(d.plan.Keys, named):
			both.keys = append(both.keys, c)
			continue
		case c.generated || !d.plan.DynamicColumns && !slices.ContainsFunc(d.plan.Columns, named) || has == nil && !live.managed:
			continue
		case has == nil:
			change = "add"
		case has.declaredType != c.declaredType && live.managed: // the column was widened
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
				d.Qualified(d.live), change, Quote(c.name), c.declaredType, comment)
			if err := s.Run(ctx, alter); err != nil {
				return nil, err
			}
		}
	}
	return both, nil
}

// Switch makes the live table equal to the shadow table, transfers the checkpoints and commits.
func (d *Dialect) Switch(ctx context.Context, s *Session, r *subscription.Replacement) (done bool, err error) {
	if d.plan.Custom() {
		return true, d.transferCheckpoints(ctx, s, r, "null")
	}
	both, err := d.planCopy(ctx, s, false)
	if err != nil || both == nil {
		return false, err
	}
	w, live := &s.Script, d.Qualified(d.live)
	for _, statement := range merge(live, d.target(), both.keys, both.others) {
		w.Add(statement)
	}
	if d.plan.Version != "" {
		was, now := Text(markOfRows(live, both.live)), Text(markOfRows(d.target(), both.rebuilt))
		w.Add(fmt.Sprintf("delete from %s where mark = %s", d.Qualified(deletedTable), was))
		w.Add(fmt.Sprintf("update %s set mark = %s where mark = %s", d.Qualified(deletedTable), was, now))
	}
	return true, d.transferCheckpoints(ctx, s, r, Text(both.live.mark))
}

// transferCheckpoints ends a switch and commits. mark is the live table's mark as an SQL literal.
func (d *Dialect) transferCheckpoints(ctx context.Context, s *Session, r *subscription.Replacement, mark string) error {
	w, of, live := &s.Script, d.Qualified(CursorsTable), d.Qualified(d.live)
	w.Add(fmt.Sprintf("insert into %s (subscription, shard, lane, counter, `cursor`, table_name, mark) "+
		"select %s, r.shard, r.lane, 1, r.`cursor`, %s, %s from %[1]s as r "+
		"where r.subscription = %[5]s and r.`cursor` <> '' on duplicate key update counter = %[1]s.counter + 1, "+
		"`cursor` = values(`cursor`), table_name = values(table_name), mark = values(mark)",
		of, Text(r.Live), Text(live), mark, Text(r.Rebuilt)))
	w.Add(d.retire(r.Rebuilt, live))
	return s.Commit(ctx)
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
func (d *Dialect) Abandon(ctx context.Context, s *Session, subscription string) error {
	if err := d.createInternalTables(ctx, s); err != nil {
		return err
	}
	return s.Run(ctx, begin+d.retire(subscription, "")+"; commit; "+d.drop())
}

// retire returns a statement that pauses the rebuild's checkpoints, so that a late worker cannot recreate the shadow
// table. The rows record which table received the data.
func (d *Dialect) retire(subscription, into string) string {
	const pause = "update %s set counter = counter + 1, paused = true, `cursor` = '', table_name = %s, mark = null " +
		"where subscription = %s"
	return fmt.Sprintf(pause, d.Qualified(CursorsTable), Text(into), Text(subscription))
}
