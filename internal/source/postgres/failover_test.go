package postgres

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// atServer returns the same source, with the same checkpoint, connected to another server.
func (j *fakeLog) atServer(p *servers.Postgres) *fakeLog {
	j.t.Helper()
	set := j.connector.settings
	set.url = p.URL
	o, err := newConnector(set, j.connector.translate)
	must(j.t, err)
	there := &fakeLog{t: j.t, connector: o, checkpoint: map[string]any{}}
	merge(there.checkpoint, j.checkpoint)
	j.t.Cleanup(there.close)
	return there
}

func hostOf(p *servers.Postgres) string {
	_, rest, _ := strings.Cut(p.URL, "@")
	host, _, _ := strings.Cut(rest, "/")
	return host
}

// A standby is promoted in three scenarios: it is up to date, it lagged behind, or it lacks the slot.
func TestFailover(t *testing.T) {
	primary, sql := dedicatedServer(t, "max_wal_senders=8", "wal_keep_size=64MB")
	run(t, sql, "create table items(id int primary key)")
	j := newFakeLog(t, settings{url: primary.URL, tables: []tableName{{"public", "items"}}, fromEnd: true})
	must(t, j.open())
	j.awaitSlot()
	j.disconnect(sql)
	sql.disconnect()
	primary.Shutdown()
	standby, err := primary.Standby(logicalSettings...)
	must(t, err)
	t.Cleanup(standby.Stop)
	backup, err := primary.Copy(logicalSettings...)
	must(t, err)
	t.Cleanup(backup.Stop)
	late, err := primary.Standby(logicalSettings...)
	must(t, err)
	t.Cleanup(late.Stop)
	run(t, sessionAt(t, late.URL), "select pg_promote()")
	must(t, primary.Start())

	sql = sessionAt(t, primary.URL)
	run(t, sql, "insert into items values (1)")
	must(t, j.open())
	j.readUntil("I items >1")
	j.expect("I items >1", "-")
	j.close()
	j.atServer(backup).expectGap("restored from a backup")
	j.atServer(late).expectGap("were already captured")
	j.atServer(standby).expectStop("this server is a standby")

	run(t, sql, "insert into items values (2)") // not captured yet
	end := run(t, sql, "select pg_current_wal_flush_lsn()")[0][0]
	there := sessionAt(t, standby.URL)
	testkit.Eventually(t, "the standby has caught up", func() bool { return run(t, there, "select pg_last_wal_replay_lsn() >= '"+end+"'")[0][0] == "t" })
	primary.Kill()
	run(t, there, "select pg_promote()")
	after := j.atServer(&servers.Postgres{URL: "postgres://postgres@" + hostOf(primary) + "," + hostOf(standby) + "/postgres?sslmode=disable&target_session_attrs=primary"})
	must(t, after.open())
	run(t, there, "insert into items values (3)")
	after.readUntil("I items >3")
	after.expect("I items >2", "-", "I items >3", "-")
	testkit.Eventually(t, "the warning mentions the old copy of the slot", func() bool {
		return strings.Contains(strings.Join(after.feed.Status().Warnings, "\n"), "select pg_drop_replication_slot('gesta_testfailover')")
	})

	must(t, primary.Start())
	after.atServer(primary).expectStop("a former primary")
	after.disconnect(there)
	run(t, there, "select pg_drop_replication_slot('gesta_testfailover')")
	after.atServer(standby).expectGap("a standby without it was promoted")
}
