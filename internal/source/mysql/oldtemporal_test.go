package mysql

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// replicateOldTemporal runs a script on a MariaDB that uses the old temporal formats, and captures the table items.
func replicateOldTemporal(t *testing.T, script string) (*database, *replica) {
	t.Helper()
	d := databaseOn(t, kindMariaDB)
	d.run("set global mysql56_temporal_format = off")
	t.Cleanup(func() { d.run("set global mysql56_temporal_format = on") })
	d.script(script)
	r := d.replicate(resource.MySQLSource{Tables: []string{"items"}})
	r.converge()
	return d, r
}

// expectStreamed checks the number of inserts into items, and that the events contain the given strings.
func (r *replica) expectStreamed(inserts int, texts ...string) {
	r.t.Helper()
	if got := r.counts["RowInserted items"]; got != inserts {
		r.t.Errorf("got %d inserts, want %d", got, inserts)
	}
	lines := strings.Join(r.lines(), "\n")
	for _, want := range texts {
		if !strings.Contains(lines, want) {
			r.t.Errorf("%s is missing in\n%s", want, lines)
		}
	}
}

// In both formats and at every precision, streamed values equal those that a query returns.
func TestOldTemporalValues(t *testing.T) {
	rows := [][3]string{
		{"00:00:00", zeroDatetime, zeroDatetime},
		{"-838:59:59.999999", "0001-01-01", "1970-01-01 00:00:01"},
		{"838:59:59.999999", "9999-12-31 23:59:59.999999", "2038-01-19 03:14:07.999999"},
		{"-00:00:00.000001", "2024-00-15", "1970-01-01 00:00:00.5"},
		{"-00:00:00.5", zeroDatetime + ".5", "1970-01-01 00:00:00.000001"},
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		at := time.UnixMicro(random.Int64N(2e15)).UTC()
		text := at.Format(time.DateTime + ".000000")
		rows = append(rows, [3]string{fmt.Sprint(random.IntN(1677)-838, at.Format(":04:05.000000")), text, text})
	}
	columns, values := "", []string{}
	for digits := range 7 {
		columns += fmt.Sprintf("t%[1]d time(%[1]d), d%[1]d datetime(%[1]d), s%[1]d timestamp(%[1]d) null, ", digits)
	}
	for i, row := range rows {
		values = append(values, fmt.Sprint("(", strings.Repeat("'"+strings.Join(row[:], "', '")+"', ", 7), i, ")"))
	}
	for _, setting := range []string{"off", "on"} {
		t.Run(setting, func(t *testing.T) {
			d, r := replicateOldTemporal(t, "set global mysql56_temporal_format = "+setting+";"+
				"create table items("+columns+"id int unsigned primary key)")
			d.run("insert ignore into items values " + strings.Join(values, ", "))
			d.script("update items set t3 = null, t0 = -t0 where id > 40; delete from items where id > 50")
			r.converge()
			r.expectStreamed(len(rows))
		})
	}
}

func TestOldTemporalWhileLagging(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key, V time(3), w time)")
	r.close()
	for _, state := range r.checkpoint["tables"].(map[string]any) {
		state.(map[string]any)["types"] = []string{} // as release 0.5 wrote it
	}
	d.script("insert into items values (1, '-1:00:00.123', '-10:00:01');" +
		"alter table items change V u time(4), drop w, add d datetime(6);" +
		"insert into items values (2, '-1:00:00.1234', 20261221175716.123456);" +
		"alter table items change u x time(5), drop d")
	r.converge()
	r.expectStreamed(2, `"V":"-01:00:00.123","w":"-10:00:01"`, `"u":"-01:00:00.1234","d":"2026-12-21T17:57:16.123456"`)
}

func TestOldTemporalPrecisionIsNotGuessed(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key)")
	r.close()
	d.script("create table staged(id int primary key, v time(3)); rename table items to away, staged to items;" +
		"insert into items values (1, '1:00:00.123'); alter table items modify v time(4)")
	r.converge()
	r.expectStreamed(0)
	d.script("create table staged like items; drop table away; rename table items to away, staged to items")
	r.converge()
	d.run("insert into items values (2, '2:00:00.1234')")
	r.converge()
	r.expectStreamed(1)
}

func TestOldTemporalMismatchStops(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key, v datetime)")
	r.close()
	d.script("set sql_log_bin = 0; alter table items modify v datetime(6); set sql_log_bin = 1;" +
		"insert into items values (1, 20261221175716.123456);" +
		"set sql_log_bin = 0; alter table items modify v datetime; set sql_log_bin = 1")
	err := r.tryDrain()
	expectOldTemporalStop(t, err)
	_, remedy, _ := strings.Cut(err.Error(), "run: ")
	remedy, _, _ = strings.Cut(remedy, "; then resync")
	d.script(remedy)
	r.checkpoint["resume"] = resumeResync
	r.converge()
}

func TestOldTemporalInUncapturedTables(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table parents(v time(2), d datetime(6), id int primary key);"+
		"create table others like parents; insert into parents values ('1:00', 20260101, 1);"+
		"create table items(id int primary key, p int, foreign key (p) references parents(id) on update cascade);"+
		"insert into items values (1, 1)")
	r.commits = nil
	d.script("insert into others select * from parents; update others set id = 2; update parents set v = '-2:00'")
	r.converge()
	r.expect()
	d.run("update parents set id = 2")
	r.converge()
}

func TestOldTemporalKey(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(d datetime, t time, s timestamp(2), primary key (d, t, s));"+
		"insert into items values (20260101, '-1:00', 20260101), (20260102, '-2:00', 20260102)")
	d.run("delete from items limit 1")
	r.converge()
	r.commits = nil
	d.run("truncate items")
	r.converge()
	r.expectStreamed(0, `"d":"2026-01-02T00:00:00"`, `"t":"-02:00:00"`)
}

func TestTwoDigitYear(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(k year(2) primary key, y year(2))")
	d.run("insert ignore into items values (1970, 1901), (1999, null), (2000, 2155), (2026, 3000), (2069, 0)")
	r.converge()
	r.expectStreamed(5, `{"k":2000,"y":2155}`)
	items, err := r.feed.(*feed).catalog.findOne(t.Context(), tableName{d.name, "items"})
	must(t, err)
	q := queryOf(items)
	rows, err := queryRows(t.Context(), d.DB, q.page(q.afterKey([]string{"1999"}), 1))
	if must(t, err); fmt.Sprint(rows) != "[[2000 2155]]" {
		t.Errorf("the chunk after 1999 is %v, want the row of 2000", rows)
	}
}

// No snapshot can replace the rows of a table that was dropped before the upgrade.
func TestOldTemporalInDroppedTable(t *testing.T) {
	d, listed := replicateOldTemporal(t, "create table items(id int primary key, v datetime); create table kept like items")
	listed.close()
	r := d.replicate(resource.MySQLSource{})
	r.converge()
	r.close()
	for _, state := range r.checkpoint["tables"].(map[string]any) {
		state.(map[string]any)["types"] = []string{} // as release 0.5 wrote it
	}
	d.script("insert into items values (1, 20260102); drop table items")
	r.converge()
	r.expectStreamed(1, `"v":"2026-01-02T00:00:00"`)
}

// The precisions 3 and 4 have the same size, so a value of one is valid in the other.
func TestOldTemporalUnseenChange(t *testing.T) {
	const alter, insert = "alter table items modify v time(3);", "insert into items values (2, '2:00:00.123')"
	const unlogged = "set sql_log_bin = 0;" + alter + "set sql_log_bin = 1;" + insert
	for name, change := range map[string]func(*database, *replica){
		"running": func(d *database, _ *replica) { d.script(unlogged) },
		"stopped": func(d *database, r *replica) {
			r.close()
			d.script(unlogged)
		},
		"upgraded": func(d *database, r *replica) {
			r.close()
			d.script(insert + "; alter table items modify v time(5)")
			// Release 0.5 stored the catalog's columns when it reconnected, even if the stream was behind.
			state := r.checkpoint["tables"].(map[string]any)[d.name+".items"].(map[string]any)
			columns := state["columns"].([]any)
			columns[1] = strings.Replace(columns[1].(string), "(4)", "(5)", 1)
			state["types"], state["unread"] = []string{}, true
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, r := replicateOldTemporal(t, "create table items(id int primary key, v time(4))")
			d.run("insert into items values (1, '1:00')")
			r.converge()
			change(d, r)
			r.converge()
			d.run("insert into items values (3, '3:00')")
			r.converge()
			r.expectStreamed(2, `"v":"03:00:00`)
		})
	}
}

// The bytes of the second row's value are also those of the datetime 0799-12-03 20:15:37.
func TestOldTemporalUnseenFraction(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		t.Run(fmt.Sprint(stopped), func(t *testing.T) {
			d, r := replicateOldTemporal(t, "create table items(id int primary key, v datetime)")
			d.run("insert into items values (1, 20260101)")
			r.converge()
			if stopped {
				r.close()
			}
			d.script("set sql_log_bin = 0; alter table items modify v datetime(6); set sql_log_bin = 1;" +
				"insert into items values (2, '2026-12-21 00:00:32.776192')")
			r.converge()
			d.run("insert into items values (3, 20260103000000.5)")
			r.converge()
			r.expectStreamed(2, `"v":"2026-01-03T00:00:00.5`)
		})
	}
}

func TestOldTemporalConvertedWhileLagging(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key, v datetime)")
	r.close()
	d.script("insert into items values (1, 20260102);" +
		"set global mysql56_temporal_format = on; alter table items modify v datetime(6)")
	r.converge()
	r.expectStreamed(1, `"v":"2026-01-02T00:00:00"`)
}

func TestOldTemporalFractionIsNotARow(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key, v timestamp null)")
	r.close()
	d.script("create table staged(id int primary key, v timestamp(2) null); rename table items to away, staged to items;" +
		"insert into items values (1, 20260102030405.03); alter table items modify v timestamp null")
	expectOldTemporalStop(t, r.tryDrain())
}

func expectOldTemporalStop(t *testing.T, err error) {
	t.Helper()
	var stopped *source.StopError
	if !errors.As(err, &stopped) || !strings.Contains(err.Error(), "old temporal format (v)") {
		t.Fatalf("got %v, want a stop that names the format and the column", err)
	}
}

func TestOldTemporalOutbox(t *testing.T) {
	const swap = "create table staged like items; rename table items to away, staged to items;"
	const alter, insert = "alter table items modify v time(5)", "insert into items values (1, '-800:00:00.1234')"
	for name, c := range map[string]struct {
		script, remedy string // without a remedy, the gap is accepted
		recovered      int
	}{
		"swapped":  {script: swap + insert, recovered: 1},
		"altered":  {script: insert + ";" + alter, remedy: "alter table items modify v time(4)", recovered: 1},
		"both":     {script: swap + insert + ";" + alter},
		"unlogged": {script: "set sql_log_bin = 0;" + alter + "; set sql_log_bin = 1;" + insert},
	} {
		t.Run(name, func(t *testing.T) {
			d, r := replicateOldTemporal(t, "create table items(id int primary key, v time(4))")
			r.close()
			r.connector.outbox = true
			d.script(c.script)
			if err := r.tryDrain(); !cdc.IsGap(err) {
				t.Fatalf("got %v, want a gap", err)
			}
			if c.remedy == "" {
				r.checkpoint["resume"] = resumeAccept
			} else {
				d.run(c.remedy)
			}
			must(t, r.tryDrain())
			if c.recovered > 0 {
				r.expectStreamed(1, `"v":"-800:00:00.1234"`)
			}
			d.run("insert into items values (2, '2:00')")
			must(t, r.tryDrain())
			r.expectStreamed(c.recovered+1, `"v":"02:00:00`)
		})
	}
}

// Rows of an uncertain precision cannot be counted, which shifts the position in a partly captured transaction.
func TestOldTemporalChangeWithinTransaction(t *testing.T) {
	d, listed := replicateOldTemporal(t, "create table items(n int); create table other(id int primary key, v time(3))")
	listed.close()
	r := d.replicate(resource.MySQLSource{})
	r.connector.bounds.Events = 3
	r.converge()
	d.script("begin; insert into other values (1, '1:00'); insert into items select seq from seq_1_to_12; commit")
	r.closeAfterPart()
	d.run("alter table other modify v time(4)")
	r.converge()
}

func TestOldTemporalReopenedTable(t *testing.T) {
	d, r := replicateOldTemporal(t, "create table items(id int primary key, v time(4))")
	for id, statement := range []string{"do 0", "flush tables", "analyze table items", "optimize table items"} {
		d.run(statement, fmt.Sprintf("insert into items values (%d, '1:00:00.1234')", id))
		r.converge()
	}
	r.expectStreamed(4)
	if got := r.counts["RowRead items"]; got != 0 {
		t.Errorf("a snapshot read %d rows, want none", got)
	}
}
