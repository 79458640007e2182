package mysql

import (
	"strings"
	"testing"
)

// The binlog lists character sets only for some columns, so a miscounted column shifts all later ones.
func TestTextAfterOtherTypes(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		types := map[string]string{"point": "point(1, 2)", "json": "'[]'", "enum('a')": "'a'", "blob": "'b'", "bit(3)": "5"}
		if d.kind == kindMySQL {
			types["vector(2)"] = "string_to_vector('[1,2]')"
		}
		// The table map lists either every character set, or the most common one and the exceptions.
		for _, more := range []string{"", ", x text, y text, z text, w text"} {
			for typ, value := range types {
				d.run("drop table if exists items",
					"create table items(id int primary key, v "+typ+", a varchar(9) character set latin1, b varbinary(9), c text"+more+")")
				insert := "insert into items(id, v, a, b, c) values (?, " + value + ", 'Café', x'ff', 'Größe')"
				d.run(strings.Replace(insert, "?", "1", 1))
				j := d.newLog("items")
				must(t, j.open())
				j.read("items")
				d.run(strings.Replace(insert, "?", "2", 1))
				if j.catchUp(d, 100); !strings.Contains(strings.Join(j.lines(), "\n"), "I items >2,"+j.lastRead()+"\n") {
					t.Errorf("%s: the snapshot and the binlog differ: %q", typ, j.lines())
				}
				j.close()
			}
		}
	})
}

// Columns that the server adds for its indexes are not captured.
func TestHiddenColumns(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		index := map[string]string{kindMariaDB: "unique (url), unique (id, url)", kindMySQL: "index ((length(url)))"}[d.kind]
		j := d.startStreaming("id int primary key, url text, DB_ROW_HASH_1 bigint, " + index)
		d.run("insert into items values (1, '/a', 7)", "update items set url = '/b' where id = 1")
		j.readUntil("U items 1,/a,7>1,/b,7")
		d.run("set binlog_row_image = MINIMAL", "insert into items(id) values (2)")
		j.readUntil("I items >2,n,n")
	})
}

func TestCompressedColumnsAreRejected(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.run("create table items(id int primary key, v varchar(200) compressed)",
		"create table levels(id int primary key, v enum('COMPRESSED'))")
	if _, err := d.newLog("items").connector.Check(t.Context()); err == nil {
		t.Error("a compressed column was accepted")
	}
	_, err := d.newLog("levels").connector.Check(t.Context())
	must(t, err)
}

// An ascii column can hold other bytes after a conversion from a binary type.
func TestInvalidASCII(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, n int, c varchar(9) character set ascii)",
			"insert into items values (1, 0, x'61fe')", "alter table items add b blob", "update items set b = x'61fe'",
			"alter table items modify b varchar(9) character set ascii")
		j := d.newLog("items")
		must(t, j.open())
		j.read("items")
		d.run("update items set n = 1")
		j.catchUp(d, 100)
		if want := "U items 1," + j.lastRead() + ">"; !strings.Contains(strings.Join(j.lines(), "\n"), want) {
			t.Errorf("the snapshot and the binlog differ: %q", j.lines())
		}
	})
}
