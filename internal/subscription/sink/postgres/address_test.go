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

func TestShortIdleTimeCausesNoLoginForEachBatch(t *testing.T) {
	url := newDatabase(t).url + "&pool_max_conn_idle_time=0s&pool_max_conn_lifetime=1h&pool_health_check_period=1h"
	p, err := openPool(url, false, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	c, err := p.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.Release(true)
	closed := testkit.PollFor(200*time.Millisecond, func() bool { return p.Connections() == 0 })
	if closed {
		t.Error("want the connection to stay open until the next health check")
	}
}
