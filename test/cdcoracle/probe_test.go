package cdcoracle

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/test/testkit"
)

// The probe table is never migrated, and its rows are only updated, so the columns that are added to its copies must
// keep their values. Its body is so large that PostgreSQL omits it from updates. The events of the expiring table are
// all deleted by ageLog.
const (
	probeTable, expiringTable = "tprobe", "texpiring"
	probeRows                 = 2
	ownColumn                 = "own"

	updateProbe = "update " + probeTable + " set n = n + 10"
)

func createProbe() string {
	dice, body := rand.New(rand.NewPCG(1, 1)), ""
	for range 300 { // incompressible
		body += fmt.Sprintf("%x", dice.Uint64())
	}
	return fmt.Sprintf("create table %[1]s (id int primary key, n int, body text); insert into %[1]s values (1, 1, '%[2]s'), (2, 2, '%[2]s'); "+
		"create table %[3]s (id int primary key); insert into %[3]s values (1)", probeTable, body, expiringTable)
}

// targetChanges are made to a copy of the probe table while its mirror runs. The index makes it replace updated rows.
var targetChanges = []string{
	"create unique index probe_n on " + probeTable + " (id, n)",
	"alter table " + probeTable + " add " + ownColumn + " int default 7; alter table " + probeTable + " alter " + ownColumn + " set default 0",
}

// alterTarget executes the action of that name. It has no effect until the table exists.
func (r *run) alterTarget(ctx context.Context, m *mirror) {
	if target, ok := m.db.(server); ok && m.columns[probeTable] > 0 && m.changes < len(targetChanges) {
		_, err := target.sessions().ExecContext(ctx, targetChanges[m.changes])
		r.must(err)
		m.changes++
	}
}

// checkOwnColumn removes the column that only the target has from a copy of the probe table, and describes what is wrong
// with it.
func (m *mirror) checkOwnColumn(probe *contents) (diff string) {
	if probe == nil || m.changes < len(targetChanges) {
		return ""
	}
	delete(probe.columns, ownColumn)
	for _, r := range probe.rows {
		if fmt.Sprint(r[ownColumn]) != "7" {
			return fmt.Sprintf("the target's own column has become %v", r[ownColumn])
		}
	}
	return ""
}

// ageLog compacts all topics that allow it, and lets the events of the expiring table expire. No event is deleted within
// a minute, so it mostly sleeps.
func (r *run) ageLog(ctx context.Context) {
	if r.check(ctx); r.ended() || slices.ContainsFunc(r.mirrors, func(m *mirror) bool { return m.blockedReason != "" }) {
		return // a waiting mirror would hold the events
	}
	for _, topic := range slices.Sorted(maps.Keys(r.fold.names)) {
		keep := "{newest: true, after: 0s}"
		if topic == topicPrefix+expiringTable {
			keep = "{age: 1m}"
		}
		policy := fmt.Sprintf("{kind: topic, name: %s, keep: %s}", topic, keep)
		if err := r.applyResource(ctx, policy, client.Immediately()); err != nil && !strings.Contains(err.Error(), "without a key") {
			r.must(err)
		}
	}
	waiting, cancel := context.WithTimeout(r.t.Context(), 3*time.Minute+testkit.Timeout)
	defer cancel()
	for r.countEvents(waiting, probeTable) > 2*probeRows || r.countEvents(waiting, expiringTable) > 0 {
		if retry.Sleep(waiting, time.Second) != nil {
			r.must(fmt.Errorf("the events of %s and %s have not been deleted%s", probeTable, expiringTable, r.nodeLog()))
		}
	}
	r.expired = expiringTable
}

// countEvents returns the number of retained events of a table. A read that fails has not seen all.
func (r *run) countEvents(ctx context.Context, table string) (n int) {
	reader := r.client.Read(ctx, client.TopicScope(topicPrefix+table), client.ReadOptions{})
	defer reader.Close()
	for _, err := range reader.All() {
		if n++; err != nil {
			return math.MaxInt
		}
	}
	return n
}

// awaitStreaming waits until a new row of t2 is in the log. A check can restart the source, and a MySQL source that
// finds a migration when it starts takes a snapshot.
func (r *run) awaitStreaming() {
	r.must(r.fold.advance(r.t.Context(), r.client))
	before := r.fold.events
	r.do(step{sql: "insert into t2 values (default)"})
	testkit.Eventually(r.t, "the row is captured", func() bool { return r.fold.advance(r.t.Context(), r.client) == nil && r.fold.events > before })
}

// TestMigrationsWithoutSnapshot renames columns and adds them with defaults while only a mirror reads the table.
func TestMigrationsWithoutSnapshot(t *testing.T) {
	b := newTestbed(t)
	for _, engine := range []string{"postgres", "mariadb"} {
		b.subtest(engine, engine, func(b testbed) {
			r := b.run(func(r *run) {
				for _, s := range []step{
					{sql: "create table t1 (id int primary key, a text); insert into t1 values (1, 'x'), (2, 'y'); create table t2 (id serial primary key)"},
					{action: onlyMirrors}, {action: applySource}, {action: mirrorInto, argument: "sqlite"}, {action: checkTargets},
					{sql: "alter table t1 rename column a to b; update t1 set b = 'z' where id = 1"}, {action: checkTargets},
					{sql: "alter table t1 add c numeric(5,2) default 1.5 not null; alter table t1 alter c drop default"}, {action: checkTargets},
					{sql: "alter table t1 rename column id to n; delete from t1 where n = 1"},
				} {
					if r.capture != nil && s.sql != "" {
						r.awaitStreaming()
					}
					r.do(s)
				}
			})
			if r.outcome.verdict != equal || r.fold.reads != 2 {
				b.t.Errorf("got %+v after %d RowRead events, want equal after 2", r.outcome, r.fold.reads)
			}
		})
	}
}
