package mysql

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// The catalog and the binlog give the same definition for every type, so a row writes no second version.
func TestDefinitionsOfAllTypes(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		const bin = " collate utf8mb4_bin"
		natives := map[string]string{
			"bool": "tinyint(1)", "tinyint(1) unsigned": "tinyint unsigned", "int(5) zerofill": "int unsigned", "decimal(9,2) unsigned": "decimal(9,2)",
			"float(7,2)": "float", "real": "double", "bit": "bit(1)", "char(9) character set binary": "binary(9)", "json": "json",
			"char(255)" + bin: "", "varchar(3000)" + bin: "", "char(3) collate latin1_german1_ci": "", "varchar(7) collate utf16_bin": "",
			"tinytext" + bin: "", "text" + bin: "", "mediumtext" + bin: "", "longtext" + bin: "",
			`enum('it''s','a\\b','a\nb','é,)','') collate latin1_bin`: "", "set('x','y')" + bin: "",
			"enum('😀')" + bin: "text" + bin, "enum('a') character set binary": "text" + bin, "timestamp(2) null": "timestamp(2)",
		}
		types := "tinyint smallint mediumint int bigint year double bit(64) decimal(65,30) date time time(6) datetime datetime(1) " +
			"binary(16) binary(4) varbinary(300) tinyblob blob mediumblob longblob geometry point linestring polygon multipoint " +
			"multilinestring multipolygon geometrycollection " + map[string]string{kindMySQL: "vector(3) vector(70)", kindMariaDB: "uuid inet4 inet6"}[d.kind]
		for typ := range strings.FieldsSeq(types) {
			natives[typ] = ""
		}
		if d.kind == kindMariaDB {
			natives["varchar(5) collate utf8mb4_uca1400_ai_ci"] = ""
		}
		columns, order := "a int, b bigint unsigned", slices.Sorted(maps.Keys(natives))
		for i, typ := range order {
			columns += fmt.Sprintf(", c%d %s", i, typ)
		}
		columns += ", y year, u int unsigned, primary key (b, a)"
		d.run("create table earlier(" + columns + ")")
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		r.close() // the stream lags, so only the binlog describes the second table
		d.run("create table later("+columns+")", "create table copied like later")
		for _, table := range []string{"earlier", "later", "copied"} {
			d.run("insert into " + table + "(a, b) values (1, 2)")
		}
		d.run("drop table later")
		r.converge()
		def := r.latest("earlier")
		for _, table := range []string{"earlier", "later", "copied"} {
			versions := slices.DeleteFunc(r.definitions[table], func(t *tabledef.Table) bool { return t.Dropped })
			if len(versions) != 1 || !reflect.DeepEqual(versions[0].Columns, def.Columns) || !slices.Equal(versions[0].Key, []string{"b", "a"}) {
				t.Errorf("%s has %d versions, starting with\n%s\nwant\n%s", table, len(versions), describeTable(versions[0]), describeTable(def))
			}
		}
		for i, typ := range order {
			if got := def.Columns[i+2]; got.Type.Native != cmp.Or(natives[typ], typ) || got.NotNull {
				t.Errorf("%s is defined as %+v", typ, got)
			}
		}
	})
}

// Columns keep their IDs, and definitions follow the stream's order, however far the source lags.
func TestDefinitionsFollowMigrations(t *testing.T) {
	const migration = "alter table items rename column a to C; insert into items(id) values (2);" +
		"alter table items change C b int, change b C int; alter table items add d int; insert into items(id) values (3);" +
		"alter table items drop C, rename column d to c; alter table items change b B bigint"
	want := []string{"id1 a2 b3", "id1 C2 b3", "id1 b2 C3", "id1 b2 C3 d4", "id1 b2 c4", "id1 B2 c4", "id1 B2 c4"}
	forEachServer(t, func(t *testing.T, d *database) {
		for _, lagging := range []bool{false, true} {
			d.script("drop table if exists items; create table items(id int primary key, a int, b int); insert into items values (1, 2, 3)")
			r := d.replicate(resource.MySQLSource{Tables: []string{"items"}})
			r.converge()
			for statement := range strings.SplitSeq(migration, ";") {
				if r.close(); !lagging {
					d.run(statement)
					r.converge()
				}
			}
			if lagging {
				d.script(migration)
			}
			if r.converge(); !slices.Equal(r.history("items"), want) {
				t.Errorf("lagging: %t; got %q, want %q", lagging, r.history("items"), want)
			}
			r.close()
		}
	})
}

// MariaDB's binlog shows uuid and inet values as bytes. They are decoded by the type at the stream's position.
func TestMariaDBTypesWhileLagging(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table items(id int primary key, k inet6); create table others(id int primary key)")
	r := d.replicate(resource.MySQLSource{Tables: []string{"items", "others"}})
	r.converge()
	d.script("set sql_log_bin = 0; rename table others to away; set sql_log_bin = 1; insert into items values (1, '::1')")
	must(t, r.tryDrain())
	r.close()
	const id = "5b30857f-0bfa-48b5-ac0b-5c64e28078d1"
	d.script("set sql_log_bin = 0; rename table away to others; set sql_log_bin = 1;" +
		"alter table items rename column k to ip, add k uuid, add b binary(4); insert into items values (2, '::2', '" + id + "', 'abcd');" +
		"alter table items drop k, modify ip binary(16), modify b inet4;" +
		// The stream does not show the columns of this table, and the catalog no longer has one of them.
		"create table staged(id int primary key, u uuid); rename table others to away, staged to others;" +
		"insert into others values (7, '" + id + "'); alter table others drop u")
	r.converge()
	lines := strings.Join(r.lines(), "\n")
	for _, want := range []string{`{"id":1,"k":"::1"}`, `{"id":2,"ip":"::2","k":"` + id + `","b":"\\x61626364"}`} {
		if !strings.Contains(lines, want) {
			t.Errorf("%s is missing in\n%s", want, lines)
		}
	}
	if r.counts["RowInserted others"] != 0 {
		t.Errorf("the type of a column was guessed:\n%s", lines)
	}
}

func TestJSONNullIsMarked(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	d.script("create table items(id int primary key, a json, b json); insert into items values (1, 'null', null)")
	r := d.replicate(resource.MySQLSource{})
	r.converge()
	d.run("insert into items values (2, 'null', null)")
	r.converge()
	for _, b := range r.commits {
		for _, e := range b.Events {
			if got := e.Metadata[tabledef.MetadataColumnText]; got != `{"a":"null"}` {
				t.Errorf("%s has the column text %q", lineOf(e), got)
			}
		}
	}
}

// Snapshots and their deletions fit into small commits. The replica checks each batch.
func TestSmallCommits(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key, s text); create table notes(s text);" +
			"insert into items with recursive n(i) as (select 1 union all select i + 1 from n where i < 60) select i, repeat('x', 3000) from n;" +
			"insert into notes select s from items")
		r := d.replicate(resource.MySQLSource{})
		r.connector.bounds = cdc.Bounds{Events: 7, Bytes: 16 << 10}
		r.converge()
		d.script("set sql_log_bin = 0; delete from items; set sql_log_bin = 1; alter table items add n int default 1")
		r.converge()
	})
}
