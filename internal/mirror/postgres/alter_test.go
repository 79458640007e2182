package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
)

// TestMirrorLengthenedVarcharKeepsValues covers a type change after which a MySQL source takes no snapshot.
func TestMirrorLengthenedVarcharKeepsValues(t *testing.T) {
	varchar := func(n int) tabledef.Type {
		return tabledef.Type{Kind: tabledef.Text, Native: fmt.Sprintf("varchar(%d) collate utf8mb4_bin", n), Length: n}
	}
	db := mirrorDatabase(t)
	w := db.Mirror(resource.Table{})
	def := mirrortest.Define("t", 1, mirrortest.Column("id", mirrortest.Integer), mirrortest.Column("plain", varchar(5)),
		mirrortest.Column("short", varchar(5)), mirrortest.Column("long", varchar(5)))
	def.Engine = tabledef.MySQL
	w.Write(mirrortest.Defined(def), mirrortest.Read(def, "1", `"a"`, `"b"`, `"cdefg"`))
	db.Exec(`alter table t alter short type bytea using convert_to(short, 'UTF8'),
		alter long type bytea using convert_to(long, 'UTF8')`)
	for _, length := range []int{8, 9} { // the hexadecimal form of long exceeds both
		def = mirrortest.Next(def, func(def *tabledef.Table) {
			for i := 1; i < len(def.Columns); i++ {
				def.Columns[i].Type = varchar(length)
			}
		})
		w.Write(mirrortest.Defined(def))
	}
	w.Write(mirrortest.Inserted(def, "2", `"`+strings.Repeat("x", 9)+`"`, `"y"`, `"z"`))
	db.Expect("select plain, convert_from(short, 'UTF8'), convert_from(long, 'UTF8') from t order by id",
		"a | b | cdefg; xxxxxxxxx | y | z")
}

func TestMirrorKeepsWidenedColumns(t *testing.T) {
	db := mirrorDatabase(t)
	db.LengthenAfter(`alter table t alter a type varchar(200), alter b type varchar(200), alter c type text,
		alter d type varchar(30), alter e type varchar`)
	db.Expect("select format_type(atttypid, atttypmod) from pg_attribute where attrelid = 't'::regclass and attnum > 1 order by attnum",
		"character varying(200); character varying(200); text; character varying(40); character varying")
}
