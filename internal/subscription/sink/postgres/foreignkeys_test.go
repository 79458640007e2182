package postgres

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestForeignKeyCycles(t *testing.T) {
	db := suiteDatabase(t)
	db.CheckForeignKeys()
	db.CheckCycle("not null", "deferrable initially deferred", "x", "y")
}

// TestUnsuspendableForeignKeyCycle checks that only a copy that can never get a row is refused in advance.
func TestUnsuspendableForeignKeyCycle(t *testing.T) {
	for _, cause := range []string{"triggers", "deferrable", "GRANT SET"} {
		db := newDatabase(t)
		suite, url := &sqlsinktest.Database{T: t, DB: openSQL(t, db.url)}, db.url
		suite.CreateCycle("not null", "", "store", "staff")
		suite.CreateCycle("null", "", "a", "b")
		switch cause {
		case "triggers":
			db.exec(`create trigger same before update on store for each row execute function suppress_redundant_updates_trigger();
				create trigger same before update on a for each row execute function suppress_redundant_updates_trigger()`)
		case "deferrable":
			db.exec("alter table store add unique (id, next) deferrable; alter table a add unique (id, next) deferrable")
		default:
			role := db.Config().Database + "_copier"
			db.exec("create role " + role + " login; grant all on schema public to " + role + "; grant all on store, a to " + role)
			url = strings.Replace(url, "//postgres@", "//"+role+"@", 1)
		}
		wantRemedy := func(message, key string) {
			t.Helper()
			for _, want := range []string{"foreign key " + key, cause, "mirror: true"} {
				if !strings.Contains(message, want) {
					t.Errorf("%q lacks %q", message, want)
				}
			}
		}
		store, a := open(t, url, sqlsinktest.CopyTo("store")), openAs(t, url, sqlsinktest.CopyTo("a"), sqlsinktest.Lane("a"))
		wantRemedy(sqlsinktest.WantFailure(t, store.Reach(t.Context()), subscription.FaultSink, "").Message, "store_next")
		wantRemedy(sqlsinktest.WantFailure(t, a.Try(sqlsinktest.Linked("RowRead", 1, 1)), subscription.FaultEvent, "23503").Message, "a_next")

		db.exec("with s as (insert into store values (1, 1)) insert into staff values (1, 1)")
		for _, s := range []*sink{store, a} {
			if err := s.Reach(t.Context()); err != nil {
				t.Error(err)
			}
		}
		store.Write(sqlsinktest.Linked("RowInserted", 2, 1))
	}
}
