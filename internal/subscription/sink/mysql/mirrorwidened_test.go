package mysql

import "testing"

func TestMirrorKeepsWidenedColumns(t *testing.T) {
	onBoth(t, func(t *testing.T, d *database) {
		db := d.mirrorSuite(t)
		db.LengthenAfter("alter table t modify a varchar(200), modify b varchar(200), modify c text, modify d varchar(30)")
		db.Expect("select column_type from information_schema.columns where table_schema = database() and table_name = 't' "+
			"and ordinal_position > 1 order by ordinal_position", "varchar(200); varchar(200); text; varchar(40); varchar(40)")
	})
}
