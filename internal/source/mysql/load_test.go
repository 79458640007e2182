package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/testkit"
)

// Writers modify a table during its snapshot and streaming, with rollbacks, key changes and large transactions. An
// online schema change swaps in a copy, and the source restarts repeatedly. In the end, the folded events must equal
// the table.
func TestEventsMatchTable(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(a int, b varchar(10), n int, primary key (a, b))")
		for i := range 30 {
			rows := make([]string, 100)
			for n := range rows {
				rows[n] = fmt.Sprintf("(%d, '%d', 0)", i, n)
			}
			d.run("insert into items values " + strings.Join(rows, ", "))
		}
		j := d.newLog("items")
		j.connector.bounds.Events = 50
		must(t, j.open())
		var writers sync.WaitGroup
		for range 3 {
			session := connect(t, d.url)
			writers.Go(func() { write(t, session, quoted(d.name, "items"), 150) })
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			d.changeOnline()
			writers.Wait()
			d.run("insert into items values (-1, 'end', 0)")
		}()
		defer func() { <-done }() // the writers report errors through t
		f := foldedRows{}
		for seen := false; !seen; {
			b, err := j.next()
			must(t, err)
			j.write(b)
			for _, e := range b.Events {
				seen = seen || strings.HasSuffix(string(e.Data), ">-1,end,0")
			}
			if f.apply(j); testkit.Random.IntN(40) == 0 {
				j.close()
				must(t, j.open())
			}
		}
		<-done
		j.read("items")
		f.apply(j)
		if table := d.contents(); !maps.Equal(f, table) {
			t.Errorf("the events fold to %d rows, but the table has %d", len(f), len(table))
			for key, row := range table {
				if f[key] != row {
					t.Fatalf("%s is %s in the events, and %s in the table", key, f[key], row)
				}
			}
		}
	})
}

// changeOnline imitates pt-online-schema-change: triggers maintain a copy while it is filled. It never ignores errors,
// because after an ignored deadlock MariaDB continues with half a transaction and the copy diverges.
func (d *database) changeOnline() {
	for _, one := range []string{
		"create table _items_new like items", "alter table _items_new add index (n)",
		"create trigger gone after delete on items for each row delete from _items_new where a = old.a and b = old.b",
		"create trigger came after insert on items for each row replace into _items_new values (new.a, new.b, new.n)",
		"create trigger changed after update on items for each row begin delete from _items_new where a = old.a and b = old.b; " +
			"replace into _items_new values (new.a, new.b, new.n); end",
		"insert ignore into _items_new select * from items lock in share mode", "rename table items to _items_old, _items_new to items", "drop table _items_old",
	} {
		for {
			_, err := d.ExecContext(context.Background(), one)
			if err == nil {
				break
			}
			if errorNumber(err) != 1213 && errorNumber(err) != 1205 { // deadlock or lock wait timeout
				d.t.Errorf("%s: %v", one, err)
				return
			}
		}
	}
}

// write runs transactions like an application.
func write(t *testing.T, db *sql.DB, table string, count int) {
	for range count {
		var statements []string
		a, b := testkit.Random.IntN(40), testkit.Random.IntN(100)
		switch testkit.Random.IntN(10) {
		case 0:
			statements = []string{fmt.Sprintf("update %s set n = n + 1 where a between %d and %d", table, a, a+3)}
		case 1:
			statements = []string{fmt.Sprintf("delete from %s where a = %d", table, a)}
		case 2, 3:
			statements = []string{fmt.Sprintf("update %s set a = %d where a = %d and b = '%d'", table, testkit.Random.IntN(40), a, b)}
		default:
			statements = []string{fmt.Sprintf("replace into %s values (%d, '%d', %d)", table, a, b, testkit.Random.IntN(1000)),
				fmt.Sprintf("update %s set n = -n where a = %d and b = '%d'", table, a, b+1)}
		}
		tx, err := db.BeginTx(t.Context(), nil)
		if err != nil {
			t.Error(err)
			return
		}
		for _, one := range statements {
			if _, err = tx.ExecContext(t.Context(), one); err != nil { // deadlock or duplicate key
				break
			}
		}
		if err != nil || testkit.Random.IntN(5) == 0 {
			_ = tx.Rollback()
		} else if err = tx.Commit(); err != nil {
			t.Error(err)
		}
	}
}

// foldedRows is a replica of the table built from events, by key.
type foldedRows map[string]string

func (f foldedRows) apply(j *fakeLog) {
	for _, b := range j.commits {
		for _, e := range b.Events {
			old, now, _ := strings.Cut(string(e.Data), ">")
			if e.Type[0] == cdc.Truncate {
				clear(f)
			}
			if old != "" {
				delete(f, keyOf(old))
			}
			if now != "" {
				f[keyOf(now)] = now
			}
		}
	}
	j.commits = nil
}

func keyOf(row string) string { return row[:strings.LastIndexByte(row, ',')] }

func (d *database) contents() foldedRows {
	f := foldedRows{}
	all, err := queryRows(d.t.Context(), d.DB, "select a, b, n from items")
	must(d.t, err)
	for _, row := range all {
		f[row[0]+","+row[1]] = strings.Join(row, ",")
	}
	return f
}
