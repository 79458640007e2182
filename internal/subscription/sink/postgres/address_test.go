package postgres

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestBusyConnectionsExpire(t *testing.T) {
	testkit.Long(t, "waits for a connection to expire")
	db := newDatabase(t)
	db.exec("create table sessions (id bigint)")
	s := open(t, db.url, `{"statements": {"A": {"sql": "insert into sessions values (pg_backend_pid())"}}}`)
	reconnected := testkit.PollFor(time.Minute, func() bool {
		s.Write(sqlsinktest.Event{"A", "a", "{}"})
		return db.rows("select count(distinct id) as n from sessions") == `[{"n":2}]`
	})
	if !reconnected {
		t.Error("the sink still uses its first connection")
	}
}
