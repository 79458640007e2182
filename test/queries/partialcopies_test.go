package queries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestStaleQueryOfTwoStatesWarns(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		other := *s
		other.table.Name, other.table.Topic = "cards", "cards"
		s.apply("{kind: topic, name: cards}")
		other.addColumns()
		s.apply("{kind: view, name: cards, topic: cards, captured: true}")
		const join = "select count(*) from accounts join cards using (id)"
		warns := func() bool {
			r := s.run(client.Query{SQL: join, Stale: true})
			return strings.Contains(strings.Join(r.Warnings, " "), "another view of its source")
		}
		s.query(join)
		if warns() {
			t.Error("the query warns although the views are at one position")
		}
		s.table.Key = nil // the view cannot follow such a table
		s.addColumns()
		s.rows("RowUpdated", 1, 1)
		s.node.Await("the query warns", warns)
	})
}

func TestExpiredRowsWarn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		s.apply("{kind: view, name: accounts, topic: accounts, captured: true}")
		policy := []client.Declarations{{Name: "topic.yaml", Text: []byte("{kind: topic, name: accounts, keep: {events: 1}}")}}
		if _, _, err := s.Apply(t.Context(), policy, client.Immediately()); err != nil {
			t.Fatal(err)
		}
		must(s.Erase(t.Context(), "loan", []string{"l-1"}, client.EraseOptions{Now: true}))(t) // seals the segment
		<-time.After(10 * time.Second)
		s.beat()
		s.wantPresent("")
		s.rows("RowUpdated", 1, 1)
		if !testkit.PollFor(10*time.Minute, func() bool { return len(s.query("select id from accounts").Rows) == 1 }) {
			t.Fatal("the second row has not expired")
		}
		s.beat()
		s.wantPresent("retention has deleted events")

		wantAlsoAfterRestart := func(cause string) {
			s.beat()
			s.wantPresent(cause)
			s.restart()
			s.beat()
			s.wantPresent(cause)
		}
		s.apply("{kind: topic, name: accounts}")
		wantAlsoAfterRestart("retention has deleted events")
		s.open(coverage.Snapshot, time.Now())
		s.rows("RowRead", 10, 1, 2)
		s.closeSpan()
		wantAlsoAfterRestart("")
	})
}

// startTrimmedSource returns a source whose first segments have been trimmed, after a resync and an erasure.
func startTrimmedSource(t *testing.T) *scriptedSource {
	s := startRecordedSource(t)
	s.apply("{kind: view, name: accounts, topic: accounts, captured: true}")
	first := must(filepath.Glob(filepath.Join(s.node.Config.Data, "shards", "0001", "*.seg")))(t)[0]
	erase := func(topic, key string) { // seals the segment
		must(s.Erase(t.Context(), topic, []string{key}, client.EraseOptions{Now: true}))(t)
		<-time.After(time.Minute)
	}
	s.open(coverage.Snapshot, time.Now())
	erase("loan", "l-1")
	s.rows("RowRead", 10, 1, 2, 4)
	s.closeSpan()
	s.fullCheckpoint()
	s.put("loan", "last", "{}")
	s.put("copies", "last", "{}")
	erase("accounts", "4")
	const limits = "{kind: topic, name: accounts, keep: {events: 3}}\n---\n{kind: topic, name: loan, keep: {events: 1}}" +
		"\n---\n{kind: topic, name: copies, keep: {events: 1}}"
	if _, _, err := s.Apply(t.Context(), []client.Declarations{{Text: []byte(limits)}}, client.Immediately()); err != nil {
		t.Fatal(err)
	}
	isTrimmed := func() bool {
		_, err := os.Stat(first)
		return err != nil
	}
	if !testkit.PollFor(10*time.Minute, isTrimmed) {
		t.Fatal("the log has not been trimmed")
	}
	return s
}

func TestTrimWarnsOnlyAboutRowsAfterTheLastSnapshot(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startTrimmedSource(t)
		wantAfterRestart := func(cause string) {
			s.restart()
			s.beat()
			s.wantPresent(cause)
		}
		s.want("20", totalBalance)
		wantAfterRestart("")
		s.apply("{kind: topic, name: accounts}")
		wantAfterRestart("")

		// These are the records after an upgrade from release 0.5.
		s.record.SnapshotAfter = 0
		s.saveRecord()
		inferred := coverage.Record{Removals: map[coverage.Cause]uint64{coverage.Inferred: s.lastRow}}
		s.commit(coverage.NewCommit(coverage.TopicKey("accounts"), inferred))
		wantAfterRestart("retention has deleted events")
	})
}

func TestErasureIsNoExpiry(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		s.apply("{kind: view, name: accounts, topic: accounts, captured: true}")
		policy := []client.Declarations{{Name: "topic.yaml", Text: []byte("{kind: topic, name: accounts, keep: {events: 1000}}")}}
		if _, _, err := s.Apply(t.Context(), policy, client.Immediately()); err != nil {
			t.Fatal(err)
		}
		must(s.Erase(t.Context(), "accounts", []string{"2"}, client.EraseOptions{Now: true}))(t)
		<-time.After(10 * time.Second)
		s.beat()
		s.wantPresent("")
	})
}

func TestTimesOfVersionsWarnAfterAnOutage(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		const byTime = "select id from accounts_history where valid_from <= now()"
		s := startRecordedSource(t)
		record := func(reason coverage.Reason) {
			s.open(reason, time.Now())
			moment()
			s.closeSpan()
		}
		for range 7 { // more than one record lists
			record(coverage.Transaction)
		}
		s.restart()
		s.wantCovered("", byTime)
		record(coverage.Behind)
		s.wantWarning("^past_not_covered: .*stopped or behind", client.Query{SQL: byTime})
		s.wantCovered("", "select id, revision from accounts_history")
	})
}

func TestVersionsOfAPartialStateWarn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startScriptedSource(t)
		warnings := map[time.Time]string{}
		want := func(pattern string) {
			<-time.After(time.Second)
			warnings[time.Now()] = pattern
			<-time.After(time.Second)
		}
		s.open(coverage.Initial, time.Unix(0, 0))
		want("^past_not_covered: .*initial snapshot")
		s.rows("RowRead", 10, 1, 2)
		s.closeSpan()
		for balance := range 7 { // more than one record lists
			s.open(coverage.Transaction, time.Now())
			s.rows("RowUpdated", balance, 1)
			want("^past_not_covered: .*large transaction")
			s.rows("RowUpdated", balance, 2)
			s.closeSpan()
			want("")
		}
		s.restart()
		const versions = "select h.* from accounts_history h "
		for at, pattern := range warnings {
			for _, sql := range []string{
				versions + "where id = ? and valid_from <= ? and (valid_to is null or valid_to > ?)",
				versions + "where id = :id and :t between valid_from and coalesce(valid_to, :end)",
				versions + "where id = ? and julianday(?) >= julianday(valid_from) and ? is not null",
				versions + "where id = ? and unixepoch(valid_from) <= unixepoch(?) and ? is not null",
				versions + "where id = ? and valid_to > ? and ? is not null",
				versions + "where id = :id and coalesce(valid_to, :end) > :t",
				versions + "where id = ? and (valid_from = ? or valid_to is ?)",
				versions + "where id = ? and valid_from = (select max(?, ?))",
				"select id from accounts_history where id = ? and recorded between ? and ?",
				versions + "where id = ? and valid_to in (?, ?)",
				versions + "where id = ? and valid_from between ? and ?",
				versions + "where id = ? and strftime('%Y-%m-%d %H:%M:%S', valid_from) in (datetime(?), datetime(?))",
				versions + "where id = ? and strftime('%s', valid_to) > strftime('%s', min(?, ?))",
				"select max(valid_to) as t from accounts_history where id = ? having t between ? and ?",
				"select ?, sum(valid_to > ?), ? from (select valid_to from accounts_history union all select null)",
				"with v as (" + versions + "where id = ?) select id from (select ? t union select ?) join v on valid_from < t",
			} {
				s.wantWarning(pattern, client.Query{SQL: sql, Params: []any{1, at, at}})
			}
		}
		for _, listing := range []string{
			"order by valid_from", "where valid_to is null", "where valid_to notnull", "where valid_from < '2999-01-01'",
			"where valid_from < valid_to", "join accounts_history later on h._from < later._from",
			"group by date(valid_from) having count(valid_to) > 1", "where date(valid_from) = date(now(), '+1 day')",
			"where strftime('%Y-%m', valid_to) = '2100-02'", "where cast(valid_to as date) > '2100-01-01'",
			"where exists (select * from accounts_history)", "order by julianday(valid_to) - julianday(valid_from)",
			"where balance = (select balance from accounts_history order by valid_from desc)",
			"join (select row_number() over (order by valid_from) as n from accounts_history) on n = 1",
		} {
			s.wantCovered("", versions+listing)
		}
		for _, filter := range []string{
			"where valid_from > '1999-01-01'", "where date(valid_from) = date(now())", "where valid_from like '2%'",
			"where strftime('%Y', valid_from) = strftime('%Y', now())", "where strftime('%H', valid_to) = '00'",
			"where (valid_from, id) < (now(), 1)", "where instr(valid_to, 'T')", "where unixepoch(valid_to) - 5 > 0",
			"where date(valid_from, '+1 day') = '2100-01-01'", "where case date(valid_to) when '2100-01-01' then 1 end",
			"where now() in (select valid_to from accounts_history)", "where nullif(valid_to, now()) is null",
			"join (select now() as valid_to) using (valid_to)", "where valid_from in (select now())",
			"where valid_from <= (select min(valid_to) from accounts_history)",
			"join accounts_history later on h.valid_to = later.valid_from",
			"where exists (select h.valid_to intersect select now())",
			"where (with t as (select valid_to from accounts_history) select now() in t)",
		} {
			s.wantWarning("^past_not_covered", client.Query{SQL: versions + filter})
		}
		for filter, pattern := range map[string]string{
			"_from <= 9": "offsets", "_to > 9": "offsets", "9 between _from and _to - 1": "offsets",
			"_from + 0 <= 9": "offsets", "cast(_to - 1 as real) >= 9": "offsets", "abs(_from) < 9": "offsets",
			"_from > 9": "", "_from = 9": "", "_to = 9223372036854775807": "", "_to < 9223372036854775807": "",
			"_from < (select max(_from) from accounts_history)": "", "true order by _from, recorded": "",
		} {
			s.wantWarning(pattern, client.Query{SQL: "select id from accounts_history where " + filter})
		}
		const count = "select count(*) from accounts_history where id = ? and coalesce(valid_from, ?) <= ? and balance < ?"
		if got := format(s.run(client.Query{SQL: count, Params: []any{1, nil, time.Now(), 3}}).Rows); got != "3" {
			t.Errorf("got %s versions, want 3", got)
		}
	})
}

func TestJoinsOfAHealthyHistoryDoNotWarn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startRecordedSource(t)
		moment()
		s.rows("RowUpdated", 1, 1)
		for _, on := range []string{"a.valid_to = b.valid_from", "b.valid_from = a.valid_to"} {
			sql := "select a.balance - b.balance from accounts_history a join accounts_history b on a.id = b.id and " + on
			s.wantCovered("", sql)
			s.want("9", sql)
		}
	})
}

// startFormerSource returns a source whose topic has three rows of a source of another name.
func startFormerSource(t *testing.T) *scriptedSource {
	s := startTableOf(t, "former")
	s.rows("RowRead", 10, 1, 2, 3)
	moment()
	return s
}

// takeOver writes the definition and the snapshot of the source shop.
func (s *scriptedSource) takeOver() {
	s.table.Source = "shop"
	s.addColumns()
	s.rows("RowRead", 10, 1, 2, 3)
	moment()
}

func TestUnrecordedTakeoverWarnsUntilAResyncEnds(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startFormerSource(t)
		s.takeOver()
		s.beginRecords()
		s.closeSpan()
		before := []string{moment(), "pos:" + s.rows("RowUpdated", 5, 1), moment()}
		for range 2 {
			s.wantPresent("on an earlier release; run gesta sources resync shop")
			s.restart()
		}

		var after []string
		for range 2 { // the second resync does not change the times after the first
			s.open(coverage.Snapshot, time.Now())
			s.rows("RowRead", 10, 1, 2, 3)
			s.wantPresent("has not finished a snapshot")
			s.closeSpan()
			after = append(after, moment(), "pos:"+s.rows("RowUpdated", 5, 1), moment())
		}
		for range 7 { // more than one record lists
			s.open(coverage.ReadAhead, time.Now())
			moment()
			s.closeSpan()
		}
		for range 2 {
			s.wantPresent("")
			for _, at := range after {
				s.wantCovered(at, totalBalance)
			}
			for _, at := range before {
				s.wantWarning("^view_incomplete: .*rows of a former source", client.Query{SQL: totalBalance, At: at})
			}
			s.restart()
		}
	})
}

func TestRecordedTakeoverNeedsNoResync(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := startFormerSource(t)
		s.beginRecords()
		s.takeOver()
		s.closeSpan()
		for _, name := range []string{"shop", "renamed"} {
			s.record.Source = name
			s.saveRecord()
			s.wantPresent("")
			s.wantCovered(moment(), totalBalance)
			s.restart()
		}
	})
}
