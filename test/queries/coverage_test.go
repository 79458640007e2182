package queries

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testcluster"
)

const totalBalance = "select sum(balance) from accounts"

var namedTime = regexp.MustCompile(`time:\d\S+Z`)

// wantWarning checks that a query has one warning, which matches "code: message", or none if the pattern is empty. It
// returns the times that the warning names.
func (f *fixture) wantWarning(pattern string, q client.Query) (times []string) {
	f.t.Helper()
	r := f.run(q)
	if pattern == "" && len(r.Warnings) == 0 {
		return nil
	}
	if pattern == "" || len(r.Warnings) != 1 || !regexp.MustCompile(pattern).MatchString(r.WarningCodes[0]+": "+r.Warnings[0]) {
		f.t.Errorf("%+v has the warnings %v %q, want %q", q, r.WarningCodes, r.Warnings, pattern)
		return nil
	}
	return namedTime.FindAllString(r.Warnings[0], -1)
}

// wantUncovered checks the warning of a past query, and that it names a number of times, which have none.
func (f *fixture) wantUncovered(pattern string, nearest int, at, sql string) {
	f.t.Helper()
	times := f.wantWarning(pattern, client.Query{SQL: sql, At: at})
	if len(times) != nearest {
		f.t.Errorf("%s at %s: the warning names the times %v, want %d", sql, at, times, nearest)
	}
	for _, covered := range times {
		f.wantCovered(covered, sql)
	}
}

func (f *fixture) wantCovered(at, sql string) {
	f.t.Helper()
	f.wantWarning("", client.Query{SQL: sql, At: at})
}

// wantPresent checks the warning of each kind of query of the present, and the view's status.
func (s *scriptedSource) wantPresent(cause string) {
	s.t.Helper()
	pattern := ""
	if cause != "" {
		pattern = "^view_incomplete: .*" + cause
	}
	s.wantWarning(pattern, client.Query{SQL: totalBalance})
	s.wantWarning(pattern, client.Query{SQL: totalBalance, Stale: true})
	s.wantWarning(pattern, client.Query{SQL: totalBalance, After: s.query(totalBalance).Position})
	views, _, err := s.Views(s.t.Context(), "accounts")
	v := must(views, err)(s.t)[0]
	if v.State != "ready" || !strings.Contains(v.Reason, cause) || (len(v.Warnings) == 0) != (cause == "") {
		s.t.Errorf("got the status %+v, want ready with the reason %q", v, cause)
	}
}

func TestEverySpanWarnsInThePresentAndThePast(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		causes := map[coverage.Reason]string{
			coverage.Behind: "behind", coverage.Transaction: "large transaction", coverage.Snapshot: "snapshot",
			coverage.Gap: "gap", coverage.NotFollowed: "not follow", coverage.Unrecorded: "how current", "future": "future",
		}
		var covered []string
		uncovered := map[string]string{}
		for reason, cause := range causes {
			s.wantPresent("")
			covered = append(covered, moment(), "pos:"+s.query(totalBalance).Position)
			from := time.Now()
			uncovered[moment()] = cause // the source finds out later
			s.open(reason, from)
			uncovered["pos:"+s.rows("RowUpdated", len(covered), 1)] = cause
			s.wantPresent(cause)
			s.wantCovered(covered[0], totalBalance)
			uncovered[moment()] = cause
			s.rows("RowUpdated", len(covered), 2)
			s.closeSpan()
		}
		for range 2 {
			s.wantPresent("")
			for _, at := range covered {
				s.wantCovered(at, totalBalance)
			}
			for at, cause := range uncovered {
				s.wantUncovered("^view_incomplete: .*"+cause, 2, at, totalBalance)
			}
			s.restart()
		}

		s.checkpoint(coverage.Heartbeat{Writer: "of release 0.5"})
		s.wantPresent("upgrade all nodes")
		if err := s.PauseSource(t.Context(), "shop", false); err != nil {
			t.Fatal(err)
		}
		s.wantPresent("paused")
		s.wantCovered(covered[0], totalBalance)
	})
}

func TestGapWithoutRowsWarns(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		moment()
		s.open(coverage.Gap, time.Now())
		during := []string{"pos:" + s.put("loan", "a", "{}"), moment()}
		s.closeSpan()
		for _, at := range during {
			s.wantUncovered("gap", 2, at, totalBalance)
		}
	})
}

func TestSilentSourceWarnsAfterTheWindow(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		s.wantPresent("")
		<-time.After(2 * time.Second) // for the planner's statistics, which renew the catalog
		results := s.follow(t.Context(), &gestav1.QueryRequest{Sql: "select balance from accounts where key = '1'"})
		s.wantCount(10, results)
		executions := s.engine.LiveExecutions()
		for range 4 {
			<-time.After(coverage.HeartbeatInterval)
			s.beat()
		}
		lapse := time.Now().Add(coverage.Window)
		<-time.After(coverage.Window - time.Second)
		s.wantPresent("")
		if got := s.engine.LiveExecutions() - executions; got != 0 {
			t.Errorf("heartbeats caused %d executions of a live query, want none", got)
		}
		wantResult := func(codes string, due time.Time) {
			t.Helper()
			r := <-results
			if late := time.Since(due); fmt.Sprint(r.GetWarningCodes()) != codes || late > time.Second/2 {
				t.Errorf("got %v after %v, want the warnings %s at once", r, late, codes)
			}
		}
		wantResult("[view_incomplete]", lapse)
		s.wantPresent("stopped or behind")
		s.wantUncovered("stopped or behind", 1, moment(), totalBalance)
		s.beat()
		wantResult("[]", time.Now())
	})
}

func TestHeartbeatsDoNotCoverAStalledView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		s.wantPresent("")
		reached := s.query(totalBalance).Position
		s.table.Key = nil // the view cannot follow such a table
		s.addColumns()
		for range 4 {
			<-time.After(coverage.HeartbeatInterval)
			s.beat()
		}
		s.wantWarning("^view_incomplete", client.Query{SQL: totalBalance, After: reached})
	})
}

func TestPastOfTheInitialSnapshot(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startScriptedSource(t)
		beforeSource := moment()
		s.record.Since = time.Now().UnixNano()
		s.open(coverage.Initial, time.Unix(0, 0))
		partial := []string{beforeSource, moment(), "pos:" + s.rows("RowRead", 10, 1), moment()}
		lastRow := "pos:" + s.rows("RowRead", 10, 2)
		s.wantPresent("initial snapshot")
		beforeRecord := moment()
		s.refuseAt("has not finished", beforeRecord, totalBalance)
		s.closeSpan()
		s.wantCovered(beforeRecord, totalBalance)
		for _, at := range partial {
			s.refuseAt("initial snapshot; use time:", at, totalBalance)
		}
		s.wantAt("20", lastRow, totalBalance)
	})
}

func TestPastBeforeTheFirstRecordIsRefused(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		const history = ", or query accounts_history"
		s := startScriptedSource(t)
		unrecorded := []string{
			moment(), "pos:" + s.rows("RowRead", 10, 1, 2), moment(), "pos:" + s.rows("RowUpdated", 5, 1), moment(),
		}
		s.wantPresent("has not recorded")
		for _, at := range unrecorded {
			s.refuseAt("not recorded; use a later point"+history, at, totalBalance)
		}

		s.beginRecords()
		catchingUp := moment()
		s.closeSpan()
		covered := moment()
		for range 2 {
			for _, at := range unrecorded {
				s.refuseAt("not recorded; use time:", at, totalBalance)
				s.refuseAt(history, at, totalBalance)
			}
			s.wantUncovered("^view_incomplete: .*earlier release", 1, catchingUp, totalBalance)
			s.wantCovered(covered, totalBalance)
			s.wantAt("15", covered, totalBalance)
			s.want("3", "select count(*) from accounts_history")
			s.restart()
		}
	})
}

func TestPositionInsideATransaction(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		moment()
		s.rows("RowUpdated", 1, 1)
		end := must(position.Parse(s.rows("RowUpdated", 5, 1, 2, 3)))(t)
		s.rows("RowUpdated", 7, 1, 2)
		before := func(events uint64) string {
			return "pos:" + position.Position{Shard: end.Shard, History: end.History, Offset: end.Offset - events}.String()
		}
		s.wantCovered(before(0), totalBalance)
		s.wantUncovered("inside a transaction", 2, before(1), totalBalance)
		s.wantUncovered("inside a transaction", 2, before(2), totalBalance)
		s.wantCovered(before(3), totalBalance)
	})
}

func TestPastOfAddedAndRetypedColumns(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		beforeAddition := moment()
		s.addColumns("Level")
		s.node.Await("the view has the new column", func() bool {
			r, err := s.Query(t.Context(), client.Query{SQL: "select level from accounts"})
			return err == nil && len(r.Warnings) == 0
		})
		s.wantCovered(beforeAddition, totalBalance)
		s.wantCovered(beforeAddition, "select twice from accounts a join (select 1 as id) using (id)")
		for _, sql := range []string{
			"select * from accounts", "select id from accounts where level is null",
			"select id from accounts join (select 1 as level) using (level)",
			"select id from accounts natural join (select 1 as level)",
		} {
			s.wantUncovered("^view_incomplete: .*Level did not exist", 1, beforeAddition, sql)
		}
		s.wantWarning("Level did not exist", client.Query{SQL: "select level from accounts_history"})

		beforeChange := moment()
		s.table.Columns[1].Type.Native = "bigint"
		s.addColumns()
		s.rows("RowUpdated", 1, 1)
		for range 2 {
			s.node.Await("the view is current", func() bool { return len(s.query(totalBalance).Warnings) == 0 })
			s.wantCovered(beforeChange, "select id, level from accounts")
			s.wantUncovered("balance had another type", 1, beforeChange, totalBalance)
			s.wantUncovered("balance had another type", 1, beforeChange, "select twice from accounts")
			s.restart()
		}
	})
}

func BenchmarkCapturedLookup(b *testing.B) {
	s := startRecordedSource(b)
	s.apply("{kind: view, name: plain, topic: accounts, columns: {balance: {value: data.after.balance, type: integer}}}")
	for _, name := range []string{"plain", "accounts"} {
		b.Run(name, func(b *testing.B) {
			s.beat()
			for b.Loop() {
				s.query("select balance from " + name + " where key = '1'")
			}
		})
	}
}
