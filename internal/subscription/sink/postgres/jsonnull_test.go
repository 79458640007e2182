package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestJSONNullAfterDroppedNotNull(t *testing.T) {
	suiteDatabase(t).CheckDroppedNotNull("alter table settings alter a drop not null")
}

func TestJSONNullInADomain(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create domain doc as jsonb not null", "create table t (id int primary key, a doc, b jsonb not null)")
	db.Worker(sqlsinktest.CopyTo("t"), "o").Write(sqlsinktest.Captured("RowRead", "1", `"a": null, "b": null`))
	db.Expect("select id from t where jsonb_typeof(a) = 'null' and jsonb_typeof(b) = 'null'", "1")
}
