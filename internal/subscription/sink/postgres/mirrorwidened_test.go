package postgres

import "testing"

func TestMirrorKeepsWidenedColumns(t *testing.T) {
	db := mirrorDatabase(t)
	db.LengthenAfter(`alter table t alter a type varchar(200), alter b type varchar(200), alter c type text,
		alter d type varchar(30), alter e type varchar`)
	db.Expect("select format_type(atttypid, atttypmod) from pg_attribute where attrelid = 't'::regclass and attnum > 1 order by attnum",
		"character varying(200); character varying(200); text; character varying(40); character varying")
}
