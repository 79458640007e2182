package mysql

import (
	"encoding/json"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

const swapColumns = "alter table items rename column a to b, rename column b to a"

// alterBlockedQuery waits until a query is blocked by the session's lock on items. It then runs a statement and
// releases the lock.
func (d *database) alterBlockedQuery(statement string) {
	d.t.Helper()
	testkit.Eventually(d.t, "a query waits for the lock", func() bool {
		all, err := queryRows(d.t.Context(), d, "select id from information_schema.processlist where state like '%metadata lock'")
		must(d.t, err)
		return len(all) > 0
	})
	d.run(statement, "unlock tables")
}

// expectValuesMatchTypes checks that each value in the log is a number exactly if its definition has an integer type.
func (r *replica) expectValuesMatchTypes() {
	r.t.Helper()
	for _, b := range r.commits {
		for _, e := range b.Events {
			var data struct{ After map[string]any }
			must(r.t, json.Unmarshal(e.Data, &data))
			for name, value := range data.After {
				_, isNumber := value.(float64)
				if typ := e.Table.Columns[e.Table.Index(name)].Type; value != nil && isNumber != (typ.Kind == tabledef.Int) {
					r.t.Errorf("column %s has the type %s in %s", name, typ.Native, lineOf(e))
				}
			}
		}
	}
}

// A chunk is written only after the stream has passed its high watermark, which must therefore include a rename that
// commits between the query's snapshot and its execution.
func TestHighWatermarkCoversConcurrentRename(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, a int, b text); insert into items values (1, 2, 'x')")
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		f := r.feed.(*feed)
		table, err := f.catalog.findOne(t.Context(), tableName{d.name, "items"})
		must(t, err)
		d.run("lock tables items write")
		var found *chunk
		var query sync.WaitGroup
		query.Go(func() { found, _, err = f.chunk(t.Context(), queryOf(table), "", 10) })
		d.alterBlockedQuery(swapColumns)
		if query.Wait(); tableChanged(err) {
			return
		}
		must(t, err)
		executed, err := f.server.executed(t.Context(), d)
		if must(t, err); !executed.within(found.high) {
			t.Errorf("the high watermark is %s, but the rename is in %s", found.high, executed)
		}
	})
}

func TestKeylessSnapshotWithConcurrentMigration(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		for _, migration := range []string{swapColumns, "alter table items drop b, add b int default 7"} {
			d.script("drop table if exists items; create table items(a int, b text); insert into items values (2, 'x'); lock tables items write")
			r := d.replicate(resource.MySQLSource{})
			must(t, r.open())
			d.alterBlockedQuery(migration)
			r.converge()
			r.expectValuesMatchTypes()
			if lines := strings.Join(r.lines(), "\n"); strings.Contains(lines, `"b":"7"`) {
				t.Errorf("a value of the new column was captured as text:\n%s", lines)
			}
			r.close()
		}
	})
}

// The values that the binlog omits are read from the table, which is ahead of the stream.
func TestPartialRowBeforeMigration(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, n int, a int, b varchar(3)); insert into items values (1, 0, 2, 'x')")
		r := d.replicate(resource.MySQLSource{})
		// The second migration causes no snapshot by itself, so the source must request one.
		for _, migration := range []string{swapColumns, "alter table items modify a varchar(9)"} {
			r.converge()
			r.close()
			d.script("set binlog_row_image = MINIMAL; update items set id = id + 1; set binlog_row_image = FULL;" + migration)
			r.converge()
		}
		r.expectValuesMatchTypes()
	})
}
