package mysql

import "testing"

func TestCopyHasTheCapturedType(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.suite(t).CheckCopyType(`select column_type, cast(b as char) from t, information_schema.columns
			where table_schema = database() and table_name = 't' and column_name = 'b'`, "datetime(6) | 2026-01-05 10:00:00.500000")
	})
}
