//go:build unix

package cdcstates

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// fault disturbs a source, and then repairs it.
type fault struct {
	name   string
	inject func(*upstream)
	// warning must be part of an answer about the time of the fault.
	warning string
	// minor is set if warnBehind takes precedence over the warning, which can happen on a stalled machine.
	minor bool
	// only is the one engine to which the fault applies, if any.
	only string
}

const (
	warnBehind      = "was stopped or behind"
	warnSnapshot    = "had not finished a snapshot"
	warnGap         = "had a gap"
	warnNotFollowed = "did not follow"
)

// longOutage is long enough to make a saved state leave the window.
const longOutage = coverage.Window + 3*time.Second

// quickFaults need neither a cluster nor a long wait.
var quickFaults = []fault{
	{name: "split transaction", inject: splitTransaction, warning: "part of a large transaction", minor: true},
	{name: "resync", inject: (*upstream).resync, warning: warnSnapshot},
	{name: "gap", inject: loseChanges, warning: warnGap},
	{name: "removed table", inject: removeTable, warning: warnNotFollowed},
	{name: "earlier release", inject: writeAsEarlierRelease, warning: "earlier release"},
	{name: "partial row", inject: logPartialRow, warning: "completed a partial row", minor: true},
	{name: "refused row", inject: exceedEventSize, warning: "row_errors"},
	{name: "renamed source", inject: renameSource, warning: "rows of another source"},
}

var slowFaults = []fault{
	{name: "pause", inject: pauseSource, warning: warnBehind},
	{name: "database outage", inject: stopDatabase, warning: warnBehind},
	{name: "clock step", inject: stepClock, warning: warnBehind},
	{name: "accepted gap", inject: acceptGap, warning: warnGap},
	{name: "from end", inject: skipRows, warning: warnNotFollowed},
	{name: "recreated source", inject: recreateSource, warning: warnSnapshot},
	{name: "unlogged cascade", inject: cascade, warning: warnSnapshot, only: mariadb},
	{name: "logged cascade", inject: cascade, only: mysql},
	{name: "database clock", inject: backdateCommit, only: mariadb},
	{name: "rewritten table", inject: rewriteTable, warning: warnSnapshot, only: postgres},
	{name: "polling", inject: dropIdentity, warning: warnNotFollowed, only: postgres},
}

var clusterFaults = []fault{
	{name: "failover", inject: crashLeader},
	{name: "lost quorum", inject: loseQuorum, warning: warnBehind},
}

func splitTransaction(u *upstream) {
	var rows []string
	for id := range commitEvents + 5 {
		rows = append(rows, fmt.Sprintf("(%d, 1)", 100+id))
	}
	u.commit("insert into $entries (id, amount) values " + strings.Join(rows, ", "))
	u.commit("delete from $entries where id >= 100")
}

// addEntry adds a row that only a snapshot can remove if the source misses deleteEntry.
const addEntry, deleteEntry = "insert into $entries (id, amount) values (50, 1)", "delete from $entries where id = 50"

func loseChanges(u *upstream) {
	u.commit(addEntry)
	u.pause(true)
	u.commit(deleteEntry)
	u.discardChanges()
	u.resume(false)
	u.awaitWarning("has a gap")
	u.resync()
}

// acceptGap loses no captured change, as the operator confirms.
func acceptGap(u *upstream) {
	u.pause(true)
	u.discardChanges()
	u.resume(false)
	u.awaitWarning("has a gap")
	<-time.After(time.Second) // the past is queried at each second
	u.resume(true)
	u.awaitAnswers("no warning", func(a answer) bool { return a.warnings == "" })
}

// missEntries deletes a row while the source does not capture its table.
func missEntries(u *upstream) {
	u.commit(addEntry)
	u.converge()
	u.applySource("$accounts", "")
	u.awaitWarning("view_incomplete")
	u.commit(deleteEntry)
	u.drain()
}

// drain waits until the source has captured everything, and has written a heartbeat.
func (u *upstream) drain() {
	u.pause(true)
	u.resume(false)
}

func removeTable(u *upstream) {
	missEntries(u)
	u.applySource(bothTables, "")
}

func skipRows(u *upstream) {
	missEntries(u)
	u.applySource(bothTables, "from: end,")
	u.work(time.Second)
	u.drain()
	u.applySource(bothTables, "")
	u.resync()
}

// writeAsEarlierRelease takes over the checkpoint as an earlier release does. Package compat runs the real ones.
func writeAsEarlierRelease(u *upstream) {
	u.pause(true)
	key := string(source.CheckpointUpdates(u.sourceID()).Key)
	update := &event.Event{ID: rand.Text(), Type: "cursor.moved", Data: []byte(`{"gesta":{"writer":"earlier"}}`)}
	u.appendInternal(event.NewSystem(event.Cursors, key, event.Expect{}, update, nil))
	u.commitRandom()
	u.resume(false)
}

// logPartialRow makes the database omit a value, which changes again before the source can query it.
func logPartialRow(u *upstream) {
	u.commit("insert into $accounts values (60, 0, repeat('a', 4000))")
	u.pause(true)
	u.commitInSession("binlog_row_image = minimal", "update $accounts set id = 61 where id = 60")
	u.commit("update $accounts set note = 'b' where id = 61")
	u.resume(false)
}

// commitInSession commits a transaction with a setting of MySQL or MariaDB, which PostgreSQL ignores.
func (u *upstream) commitInSession(setting string, statements ...string) {
	if u.engine != postgres {
		shared := u.db
		defer func() { u.db = shared }()
		u.db = u.open(u.url + "?" + strings.ReplaceAll(setting, " ", ""))
	}
	u.commit(statements...)
}

func exceedEventSize(u *upstream) {
	u.commit("insert into $accounts values (70, 0, repeat('c', 70000))")
	u.awaitWarning("row_errors")
	u.commit("update $accounts set note = '' where id = 70")
}

// replaceSource deletes a row between the deletion of the source and the creation of one with the given name.
func replaceSource(u *upstream, name string) {
	u.commit(addEntry)
	u.drain()
	u.must(u.client.DeleteResource(u.t.Context(), resource.KindSource, u.source))
	u.commit(deleteEntry)
	u.source = name
	u.applySource(bothTables, "")
}

func recreateSource(u *upstream) { replaceSource(u, u.source) }

func renameSource(u *upstream) {
	replaceSource(u, u.source+"2")
	u.awaitWarning("rows of another source")
	u.commit(addEntry) // deleting the stream instead would change the past
	u.commit(deleteEntry)
	u.drain()
	u.resync()
}

func pauseSource(u *upstream) {
	u.pause(false)
	u.work(longOutage)
	u.resume(false)
}

func stopDatabase(u *upstream) {
	u.commitRandom()
	u.server.Shutdown()
	u.awaitWarning("is stopped or behind")
	<-time.After(time.Second) // the past is queried at each second
	u.must(u.server.Start())
	u.db = u.open(u.url)
}

// crashLeader crashes the source's node while it is likely to write a snapshot or a split transaction.
func crashLeader(u *upstream) {
	leader := u.cluster.Leader(u.shard)
	u.resync()
	splitTransaction(u)
	u.cluster.Crash(leader)
	u.converge()
	u.cluster.Start(leader)
}

func loseQuorum(u *upstream) {
	u.cluster.Crash("n2", "n3")
	u.work(longOutage)
	u.cluster.Start("n2", "n3")
}

// stepClock leaves the log as a clock does that jumps ahead for one commit, and then back.
func stepClock(u *upstream) {
	c := event.NewSystem(event.Cursors, "clock", event.Expect{}, &event.Event{ID: rand.Text(), Type: "cursor.moved"}, nil)
	c.NotBefore = time.Now().Add(longOutage).UnixNano()
	u.appendInternal(c)
	u.work(longOutage)
}

func backdateCommit(u *upstream) { u.commitInSession("timestamp = 1000000000") }

func cascade(u *upstream) {
	u.commit("insert into $accounts values (80, 0, '')", "insert into $entries values (80, 1, 80)")
	u.commit("delete from $accounts where id = 80")
}

func rewriteTable(u *upstream) {
	u.commit("alter table $accounts alter balance type int using balance + 1")
	u.converge()
	u.answers.take() // until the next comparison of the catalog, the present can miss its warning
}

func dropIdentity(u *upstream) {
	u.commit(addEntry)
	u.exec("alter table $entries replica identity nothing")
	u.awaitWarning("does not follow")
	u.commit(deleteEntry)
	u.drain()
	u.exec("alter table $entries replica identity default")
}

// restore replaces the only node with an earlier copy.
func restore(u *upstream) {
	n, backup := u.cluster.Node("n1"), u.t.TempDir()
	n.Stop()
	u.must(os.CopyFS(backup, os.DirFS(n.Config.Data)))
	u.must(os.RemoveAll(filepath.Join(backup, "admin.token"))) // the copy has lost its file mode
	n.Start()
	u.work(longOutage)
	u.cluster.Crash()

	_, err := datadir.Recover(vfs.OS(), backup, datadir.Recovery{})
	u.must(err)
	n.Config.Data = backup
	n.Start()
	for _, restored := range u.upstreams {
		restored.resume(false)
		if u.engine == postgres { // the slot is ahead of the checkpoint
			restored.awaitWarning("has a gap")
			restored.resync()
		}
	}
}
