package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAlterClauses(t *testing.T) {
	harmless := []string{
		"add c int", "add column if not exists `c` varchar(9) character set latin1 null default null comment 'not null' after id",
		"add (a int, b decimal(5,2) unsigned)", "add c timestamp(3) null", "add c integer unsigned null check (c >= 0)",
		"add index i (a, b), algorithm = inplace, lock = none", "add constraint u unique (a)", "add constraint check (a > 0)",
		"add constraint f foreign key (a) references p (id)", "drop c", "drop index i, drop foreign key f",
		"alter c set default 5", "alter column c drop default", "alter index i invisible", "rename index a to b",
		"engine = InnoDB row_format = dynamic comment 'x'", "force", "auto_increment = 7", "disable keys", "wait 5 add c int",
		"add partition (partition p values less than (5))", "modify c decimal(5,2) not null default -1.5 first",
		"change c c varchar(9) default 'x' comment 'y'",
	}
	harmful := []string{
		"add c int default 5", "add c int default 5 null", "add c char(1) default 'x' null", "add c int not null",
		"add c serial", "add c timestamp", "add c int as (id * 2)", "add (a int, b int default 1)", "add primary key (a)",
		"add constraint k primary key (a)", "add index (a), add c int auto_increment", "modify c int as (a * 3) stored",
		"modify c int auto_increment", "modify c text character set latin1", "change a b int", "rename column a to b",
		"convert to character set ascii", "engine = blackhole", "comment 'x' engine = memory", "drop system versioning",
		"reorganize partition p into (partition q values in (1))", "a clause of a future version",
		`comment 'a\', add c int default 1 comment '`,
	}
	for _, clauses := range slices.Concat(harmless, harmful) {
		all := effects("shop", "alter table t "+clauses)
		if want := slices.Contains(harmful, clauses); len(all) != 1 || (all[0].reason != "" || all[0].alter.renamed || all[0].alter.filled != nil) != want {
			t.Errorf("%s: got %+v, want a snapshot: %t", clauses, all, want)
		}
	}
}

// catchUp inserts a marker row into items, and commits batches until it has arrived and no snapshot is pending.
func (j *fakeLog) catchUp(d *database, id int) {
	j.t.Helper()
	d.run(fmt.Sprintf("insert ignore into items(id) values (%d)", id))
	for arrived := false; !arrived || strings.Contains(string(j.at()), `"unread":true`); {
		b, err := j.next()
		must(j.t, err)
		j.write(b)
		for _, e := range b.Events {
			arrived = arrived || e.Type == "I" && e.Key == fmt.Sprint(id, "\x00")
		}
	}
}

// lastRead returns the newest snapshot of the row with ID 1, or "" if there is none.
func (j *fakeLog) lastRead() (row string) {
	for _, line := range j.lines() {
		if rest, ok := strings.CutPrefix(line, "R items >1,"); ok {
			row = rest
		}
	}
	return row
}

// A migration causes a snapshot if it changes existing rows, even if the catalog shows no trace of that when the source
// reads the statement. Common migrations that change no rows cause none.
func TestMigrations(t *testing.T) {
	migrations := []struct {
		only       string // the only product that supports it
		statements string
		want       string // the row 1,n,hello,2 in the new snapshot, without its ID
	}{
		{"", "alter table items add c int; alter table items add index (n), add unique (s); alter table items drop c", ""},
		{"", "alter table items modify s varchar(20) comment 'wider'; alter table items modify n int default 4", ""},
		{"", "alter table items modify id int not null, alter n set default 3; alter table items engine = InnoDB", ""},
		{kindMariaDB, "alter table items modify n int not null", "0,hello,2"},
		{kindMariaDB, "alter table items modify n int not null; alter table items modify n int null", "0,hello,2"},
		{kindMariaDB, "update items set n = 1; insert into items(id, n) values (2, 1); alter ignore table items add unique (n)", "1,hello,2"},
		{"", "alter table items add c bool null default true; alter table items alter c drop default", "n,hello,2,1"},
		{"", "alter table items drop s, add s varchar(9) after n", "n,n,2"},
		{"", "alter table items drop s; alter table items add s varchar(9) after n", "n,n,2"},
		{"", "alter table items modify s varchar(2); alter table items modify s varchar(9)", "n,he,2"},
		{"", "alter table items modify s varchar(20); update items set s = '0123456789ab'; alter table items modify s varchar(9)", "n,012345678,2"},
		{"", "alter table items modify g int as (id * 3) stored", "n,hello,3"},
		{"", "create table _items_new like items; insert into _items_new(id, n) values (1, 8); rename table items to old, _items_new to items", "8,n,2"},
		{"", "rename table items to old; create table if not exists items like old; insert into items(id) values (1)", "n,n,2"},
	}
	forEachServer(t, func(t *testing.T, d *database) {
		for _, m := range migrations {
			if m.only != "" && m.only != d.kind {
				continue
			}
			for _, stopped := range []bool{false, true} {
				d.run("drop table if exists items, old",
					"create table items(id int primary key, n int, s varchar(9), g int as (id * 2) stored)",
					"insert into items(id, s) values (1, 'hello')")
				j := d.newLog("items")
				must(t, j.open())
				j.read("items")
				if j.commits = nil; stopped {
					j.close()
				}
				if d.run(strings.Split(m.statements, "; ")...); stopped {
					must(t, j.open())
				}
				if j.catchUp(d, 100); j.lastRead() != m.want {
					t.Errorf("%s (stopped: %t): the snapshot has %q, want %q", m.statements, stopped, j.lastRead(), m.want)
				}
				j.close()
			}
		}
	})
}

// The name of a dropped column is remembered across restarts.
func TestColumnNameIsReusedLater(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, n int")
		d.run("insert into items values (1, 5)", "alter table items drop n")
		j.catchUp(d, 100)
		j.close()
		must(t, j.open())
		d.run("alter table items add N int")
		j.readUntil("R items >1,n")
	})
}

// An initial value that a definition carries must be the one that the server stores.
func TestInitialValues(t *testing.T) {
	certain := []string{
		"int not null", "int default -5", "bool not null default true", "numeric(9,3) default '1.5'", "bigint unsigned default (7)",
		"varchar(9) not null", "varchar(9) default 'it''s'", "char(4) default ' a'", "date default '2026-01-31'",
		"datetime(3) not null default '2026-01-31 12:00:00.500'",
	}
	uncertain := []string{
		"int default 1.5", "int default (1 + 1)", "int default 0x10", "decimal(9,1) default 1.25", "bit(8) default '1'", "double default 0.1",
		"char(4) default 'a '", "varchar(9) default 'é'", `varchar(9) default 'a\n'`, "varchar(40) default (upper('a'))", "year default 5",
		"datetime default current_timestamp", "datetime default '2026-01-31'", "enum('a','b') not null",
	}
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table t (id int primary key)", "insert into t values (1)")
		var clauses, values []string
		for i, column := range slices.Concat(certain, uncertain) {
			clauses, values = append(clauses, fmt.Sprintf("add c%d %s", i, column)), append(values, fmt.Sprint("c", i))
		}
		d.run("alter table t " + strings.Join(clauses, ", "))
		f, err := d.newLog("t").connector.connect(t.Context())
		must(t, err)
		defer f.disconnect()
		table, err := f.catalog.findOne(t.Context(), f.connector.tables[0])
		must(t, err)
		stored, err := queryRows(t.Context(), f.sql, "select "+strings.Join(values, ", ")+" from "+quoted(table.schema, table.name))
		must(t, err)
		for i, clause := range clauses {
			var got []byte
			if e := effects("", "alter table t "+clause)[0]; e.reason == "" && e.alter.filled[0].matches(table.columns[i+1]) {
				got = e.alter.filled[0].initialValue(&queryOf(table).rel.Columns[i+1].SQLType)
			}
			if (got != nil) != (i < len(certain)) || got != nil && string(got) != stored[0][i] {
				t.Errorf("%s: got %q, and the server stores %q", clause, got, stored[0][i])
			}
		}
	})
}
