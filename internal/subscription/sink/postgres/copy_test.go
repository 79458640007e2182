package postgres

import "testing"

func TestCopyHasTheCapturedType(t *testing.T) {
	suiteDatabase(t).CheckCopyType("select pg_typeof(id)::text, pg_typeof(b)::text, b = '2026-01-05 10:00:00.5+00' from t",
		"integer | timestamp with time zone | true")
}
