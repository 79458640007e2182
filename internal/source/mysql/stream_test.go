package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// startStreaming creates a table and returns a journal whose stream has started.
func (d *database) startStreaming(columns string) *fakeLog {
	d.t.Helper()
	d.run("create table items("+columns+")", "insert into items(id) values (0)")
	j := d.newLog("items")
	must(d.t, j.open())
	j.read("items")
	j.commits = nil
	return j
}

// read commits batches until a table's snapshot is complete.
func (j *fakeLog) read(name string) {
	j.t.Helper()
	for !j.finishSnapshot(name) {
		b, err := j.next()
		must(j.t, err)
		j.write(b)
	}
}

func (j *fakeLog) finishSnapshot(name string) bool {
	all, _ := j.checkpoint["tables"].(map[string]any)
	of, _ := all[j.connector.tables[0].schema+"."+name].(map[string]any)
	return of["unread"] == false
}

// The rows of an XA transaction of any size are emitted when it commits, even if the source restarts after the prepare.
func TestXA(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key")
		j.close()
		j.connector.bounds.Events = 3
		must(t, j.open())
		xa := func(name, end string, ids string) {
			d.run("xa start '"+name+"'", "insert into items values "+ids, "xa end '"+name+"'")
			if end != "" {
				d.run("xa prepare '"+name+"'", "xa "+end+" '"+name+"'")
			} else {
				d.run("xa commit '" + name + "' one phase")
			}
		}
		xa("one", "commit", "(1)")
		xa("two", "rollback", "(2)")
		xa("three", "", "(3)")
		xa("four", "commit", "(41), (42), (43), (44), (45)")
		d.run("insert into items values (5)")
		xa("six", "", "(61), (62), (63), (64)")
		d.run("insert into items values (7)")
		j.readUntil("I items >7")
		j.expect("I items >1", "-", "I items >3", "-", "I items >41", "I items >42", "I items >43", "-", "I items >44", "I items >45", "-", "I items >5", "-",
			"I items >61", "I items >62", "I items >63", "-", "I items >64", "-", "I items >7", "-")

		d.run("xa start 'eight'", "insert into items values (8)", "xa end 'eight'", "xa prepare 'eight'")
		other := connect(t, d.url)
		_, err := other.ExecContext(t.Context(), "insert into "+quoted(d.name, "items")+" values (9)")
		must(t, err)
		j.readUntil("I items >9")
		j.close()
		d.run("xa commit 'eight'", "insert into items values (10)")
		must(t, j.open())
		j.readUntil("I items >10")
		j.expect("I items >9", "-", "I items >8", "-", "I items >10", "-")
	})
}

// The stream lacks the rows of a transaction that was prepared before the source started, so the table gets a new
// snapshot.
func TestXAPreparedBeforeStart(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)", "xa start 'old'", "insert into items values (1)", "xa end 'old'", "xa prepare 'old'")
		j := d.newLog("items")
		must(t, j.open())
		j.read("items")
		d.run("xa commit 'old'")
		j.readUntil("R items >1")
	})
}

// A transaction that is larger than a commit is split into ordered parts, and the source can resume between them.
func TestLargeTransactions(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key")
		j.close()
		j.connector.bounds.Events = 2
		must(t, j.open())
		d.run("insert into items values (1), (2), (3), (4), (5)")
		j.readUntil("I items >2")
		j.close()
		must(t, j.open())
		d.run("insert into items values (6)")
		j.readUntil("I items >6")
		numbers := ""
		for _, b := range j.commits {
			for _, e := range b.Events {
				numbers += e.Metadata["transaction_part"] + e.Metadata["transaction_end"] + " "
			}
		}
		j.expect("I items >1", "I items >2", "-", "I items >3", "I items >4", "-", "I items >5", "-", "I items >6", "-")
		if numbers != "1 1 2 2 3true  " {
			t.Error(numbers)
		}
	})
}

// Compressed transactions are decompressed.
func TestCompression(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, note text")
		if d.kind == kindMySQL {
			d.run("set binlog_transaction_compression = ON")
		} else {
			d.run("set global log_bin_compress = ON", "set global log_bin_compress_min_len = 10")
			t.Cleanup(func() { d.run("set global log_bin_compress = OFF") })
		}
		long := strings.Repeat("x", 1000)
		d.run("begin", "insert into items values (1, '"+long+"')", "update items set note = 'short' where id = 1", "commit")
		j.readUntil("U items 1," + long + ">1,short")
		j.expect("I items >1,"+long, "U items 1,"+long+">1,short", "-")
	})
}

// If a session logs partial rows, the missing values are read from the table.
func TestPartialRows(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		json := map[string]string{kindMySQL: "json", kindMariaDB: "text"}[d.kind]
		j := d.startStreaming("id int primary key, a int default 5, b text, doc " + json)
		d.run("set binlog_row_image = MINIMAL", "insert into items(id, b) values (1, 'x')")
		j.readUntil("I items >1,5,x,n")
		d.run("update items set b = 'y' where id = 1")
		j.readUntil("U items 1,u,u,u>1,5,y,n")
		d.run("delete from items where id = 1")
		j.readUntil("D items 1,u,u,u>")
		if d.kind == kindMariaDB {
			return
		}
		d.run("set binlog_row_image = FULL", "set binlog_row_value_options = PARTIAL_JSON",
			`insert into items(id, doc) values (2, '{"a": "long enough", "b": "long enough"}')`)
		d.run("update items set doc = json_set(doc, '$.a', 'c', '$.b', 'd') where id = 2")
		j.readUntil(`U items 2,5,n,{"a":"long enough","b":"long enough"}>2,5,n,{"a":"c","b":"d"}`)
	})
}

// Rows rolled back to a savepoint are in the binlog if the transaction also wrote to a non-transactional table.
func TestSavepoints(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		if d.kind == kindMySQL {
			t.Skip("with GTIDs, MySQL refuses such transactions")
		}
		j := d.startStreaming("id int primary key")
		d.run("create table logged(id int) engine = MyISAM", "begin", "insert into items values (1)", "savepoint s", "insert into items values (2)",
			"insert into logged values (1)", "rollback to s", "insert into items values (3)", "commit")
		d.run("begin", "insert into items values (4)", "insert into logged values (1)", "rollback", "insert into items values (5)")
		j.readUntil("I items >5")
		j.expect("I items >1", "I items >3", "-", "I items >5", "-")

		d.run("begin", "savepoint `Before it`", "insert into items values (6)", "insert into logged values (1)", "rollback to `before it`",
			"insert into items values (7)", "commit")
		j.readUntil("I items >7")
		j.expect("I items >7", "-")
	})
}

// A change that is logged as a statement has no row events, so the table gets a new snapshot.
func TestStatementBasedLogging(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, n int")
		d.run("set binlog_format = STATEMENT", "update items set n = 7", "set binlog_format = ROW")
		j.readUntil("R items >0,7")
	})
}

func TestDDL(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, n int")
		d.run("alter table items add column a int", "create index i on items(n)", "insert into items values (1, 1, 1)")
		j.readUntil("I items >1,1,1")
		j.expect("I items >1,1,1", "-")
		d.run("alter table items add column b int default 5")
		j.readUntil("R items >1,1,1,5")
		j.read("items")
		j.expect("R items >0,n,n,5", "R items >1,1,1,5", "-")

		// gh-ost and pt-osc fill a copy, and rename it into place.
		d.run("create table _items_gho like items", "alter table _items_gho add column c int", "insert into _items_gho select *, null from items",
			"rename table items to _items_del, _items_gho to items")
		j.readUntil("R items >1,1,1,5,n")

		d.run("create table others like items", "insert into others values (9, 9, 9, 9, 9)", "rename table items to gone, others to items")
		j.readUntil("R items >9,9,9,9,9")
		d.run("alter table items rename column n to m")
		j.readUntil("R items >9,9,9,9,9")
	})
}

// MariaDB allows a SET STATEMENT prefix, which also appears in the binlog.
func TestDDLWithSetStatement(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	j := d.startStreaming("id int primary key")
	d.run("set statement lock_wait_timeout = 20 for alter table items add column n int default 5")
	j.readUntil("R items >0,5")
	j.read("items")
	j.commits = nil
	d.run("set statement lock_wait_timeout = 20 for truncate items", "insert into items values (1, 1)")
	j.readUntil("I items >1,1")
	j.expect("T items >", "-", "I items >1,1", "-")
}

// Restoring a backup drops and recreates tables. The source continues without intervention.
func TestRecreatedTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key")
		for i := range 5 {
			d.run("drop table items", "create table items(id int primary key)", fmt.Sprintf("insert into items values (%d)", i))
			j.readUntil(fmt.Sprintf("I items >%d", i))
		}
	})
}

// A snapshot continues if the table is dropped and recreated after its transaction began.
func TestTableRecreatedDuringSnapshot(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key)")
		snapshot := connect(t, d.url)
		for _, one := range []string{"use " + quoted(d.name), "start transaction with consistent snapshot"} {
			_, err := snapshot.ExecContext(t.Context(), one)
			must(t, err)
		}
		d.run("drop table items", "create table items(id int primary key)")
		if _, err := queryRows(t.Context(), snapshot, "select id from items"); !tableChanged(err) {
			t.Error(err)
		}
	})
}

func TestPartitions(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key) partition by range (id) (partition low values less than (10), partition high values less than maxvalue)",
			"insert into items values (1), (11)")
		j := d.newLog("items")
		must(t, j.open())
		j.readUntil("R items >11")
		j.commits = nil
		d.run("alter table items truncate partition low")
		j.readUntil("R items >11")
		j.expect("R items >11", "-")
	})
}

func TestCharacterSets(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, a varchar(20) character set latin1, b varchar(20) character set gbk, c varchar(20) character set utf16, "+
			"d enum('ä', 'é') character set latin1, e char(10) character set sjis, f varchar(20) character set utf8mb3) ",
			"insert into items values (1, 'äöü€', '你好a', 'ä😀', 'é', 'こんa', 'ä')")
		j := d.newLog("items")
		must(t, j.open())
		j.readUntil("R items >1,äöü€,你好a,ä😀,é,こんa,ä")
		d.run("insert into items select 2, a, b, c, d, e, f from items")
		j.readUntil("I items >2,äöü€,你好a,ä😀,é,こんa,ä")
	})
}

var _ = cdc.Read
