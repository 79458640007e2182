package mysql

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source"
)

// expectGap opens the feed and expects a gap, either from Open or from Next.
func (j *fakeLog) expectGap(words string) {
	j.t.Helper()
	err := j.open()
	for err == nil {
		var b source.Batch
		if b, err = j.next(); err == nil {
			j.write(b)
		}
	}
	var lost *source.GapError
	if !errors.As(err, &lost) || !strings.Contains(lost.Message, words) {
		j.t.Fatalf("%v; wanted a gap: %s", err, words)
	}
	j.close()
}

// resume applies an operator's resume request and reopens the feed.
func (j *fakeLog) resume(mode string) {
	j.t.Helper()
	j.checkpoint["resume"] = mode
	must(j.t, j.open())
}

var resetStatements = map[string]string{kindMySQL: "reset binary logs and gtids", kindMariaDB: "reset master"}

// purge removes all binlog files except the current one. It kills leftover dump sessions, which would keep files open.
func (d *database) purge() {
	d.t.Helper()
	d.run("flush binary logs")
	for {
		all, err := queryRows(d.t.Context(), d.DB, "select id from information_schema.processlist where command like 'Binlog Dump%'")
		must(d.t, err)
		for _, row := range all {
			_, _ = d.ExecContext(d.t.Context(), "kill "+row[0]) // the session may have ended already
		}
		all, err = queryRows(d.t.Context(), d.DB, "show binary logs")
		must(d.t, err)
		if len(all) == 1 {
			return
		}
		d.run("purge binary logs to '" + all[len(all)-1][0] + "'")
		must(d.t, retry.Sleep(d.t.Context(), visibilityInterval))
	}
}

func TestPurgedBinlog(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key")
		d.run("insert into items values (1)")
		j.readUntil("I items >1")
		j.close()
		d.purge() // everything in these files was captured
		must(t, j.open())
		d.run("insert into items values (2)")
		j.readUntil("I items >2")
		j.close()
		d.run("insert into items values (3)")
		d.purge()
		j.expectGap("")
		j.resume(resumeResync)
		j.commits = nil
		j.readUntil("R items >3")
		j.read("items")
		d.run("insert into items values (4)")
		j.readUntil("I items >4")
		j.expect("R items >0", "R items >1", "R items >2", "R items >3", "-", "I items >4", "-")

		j.close()
		d.run("insert into items values (5)")
		d.purge()
		j.expectGap("")
		j.resume(resumeAccept)
		d.run("insert into items values (6)")
		j.readUntil("I items >6")
		j.expect("I items >6", "-")
	})
}

// MySQL sends a transaction to replicas before it has committed it. A source that reconnects in between has no gap.
func TestResumeDuringCommit(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	j := d.startStreaming("id int primary key")
	j.close()
	var sourceID string
	must(t, d.QueryRowContext(t.Context(), "select uuid()").Scan(&sourceID))
	d.run("set gtid_next = '" + sourceID + ":1'") // the session owns the GTID until it commits
	merge(j.checkpoint, map[string]any{"at": map[string]any{sourceID: "1"}})

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	feed, err := j.connector.Open(ctx, j.at())
	if err == nil {
		feed.Close()
	}
	if lost := new(source.GapError); err == nil || errors.As(err, &lost) {
		t.Errorf("the source did not wait for the commit: %v", err)
	}

	d.run("begin", "commit", "set gtid_next = 'automatic'")
	must(t, j.open())
	d.run("insert into items values (1)")
	j.readUntil("I items >1")
}

// A server that was reset reuses GTIDs for different transactions.
func TestReusedGTIDs(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run(resetStatements[d.kind])
		j := d.startStreaming("id int primary key")
		d.run("insert into items values (1)")
		j.readUntil("I items >1")
		j.close()
		d.run(resetStatements[d.kind])
		j.expectGap("is missing transaction")
		d.run("set timestamp = 1000000000") // MariaDB logs whole seconds, and this may still be the same one
		for i := range 20 {
			d.run("replace into items values (" + string(rune('2'+i%8)) + ")")
		}
		j.expectGap("was captured with commit time")
		j.resume(resumeResync)
		j.readUntil("R items >9")
	})
}
