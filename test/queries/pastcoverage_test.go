package queries

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testcluster"
)

const priceVersions = "select key, valid_from from prices_history"

// priceReaders has the ways in which a statement can read the past of topic price.
var priceReaders = []string{
	"select count(*) from prices",
	"select count(*) from events",
	"select key from events where topic = 'price'",
	"select key from events where topic in ('other', 'price')",
	"select key from events where key = 'a'",
}

const price = `{"name": "tea", "amount": 1, "gone": false}`

// recordImport records an import into a topic that has just ended.
func (f *fixture) recordImport(topic string, since time.Time) {
	var r coverage.Record
	r.Add(coverage.Span{Reason: coverage.Imported, From: since.UnixNano(), Until: time.Now().UnixNano()})
	f.commit(coverage.NewCommit(coverage.ImportKey(topic), r))
}

func TestPastBeforeTheLog(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(pricesView)
		empty := moment()
		for range 2 { // without and with the topic
			for _, sql := range priceReaders {
				f.wantUncovered("^past_not_covered: .*log began later", 1, "time:1999-01-01", sql)
				f.wantUncovered("^past_not_covered: .*log began later", 1, "time:0001-01-01", sql)
				f.wantCovered(empty, sql)
			}
			f.put("price", "a", price)
		}
		f.wantCovered("", priceVersions)
	})
}

func TestPastOfAnImport(t *testing.T) {
	for _, isRecorded := range []bool{true, false} {
		testcluster.Run(t, func(t *testing.T) {
			f := start(t)
			f.apply(pricesView)
			f.put("other", "a", "{}")
			earlier := moment()
			since := time.Now()
			during := moment()
			imported := change("price", "a", price)
			if !isRecorded {
				imported.Events[0].Time = since
				<-time.After(coverage.Window)
			}
			must(f.Append(t.Context(), imported))(t)
			if isRecorded {
				f.recordImport("price", since)
			}
			for _, sql := range priceReaders {
				f.wantCovered("", sql)
				f.wantCovered(moment(), sql)
				f.wantCovered("pos:"+f.query(sql).Position, sql)
				f.wantCovered(earlier, sql)
				f.wantUncovered("^past_not_covered: .*imported", 2, during, sql)
			}
			f.wantCovered(during, "select key from events where topic = 'other'")
			f.wantUncovered("^past_not_covered: .*imported", 0, "", priceVersions)
			f.wantCovered("", "select key, revision from prices_history")
		})
	}
}

func TestPastStateOfAnImport(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		kind := wallets(0, 1, func() {})
		f.serve(kind)
		since := time.Now()
		absent := moment()
		must(f.Execute(t.Context(), must(kind.Command("ann", payment{N: 1}))(t)))(t)
		during := moment()
		<-time.After(time.Second)
		f.recordImport("wallet", since)
		codes := map[string]string{during: "past_not_covered", "-500ms": "past_not_covered", "-0s": "", "1": ""}
		for at, want := range codes {
			got := must(f.State(t.Context(), "wallet", "ann", client.AtPoint(at)))(t)
			if strings.Join(got.WarningCodes, " ") != want || len(got.Warnings) != len(got.WarningCodes) {
				t.Errorf("the state at %s is %+v, want the warning %q", at, got, want)
			}
		}
		for at, want := range map[string]string{absent: "imported", "time:1999-01-01": "log began later"} {
			_, err := f.State(t.Context(), "wallet", "ann", client.AtPoint(at))
			if client.CodeOf(err) != client.CodeNotFound || !strings.Contains(err.Error(), want) {
				t.Errorf("the state at %s has the error %v, want not_found with %q", at, err, want)
			}
		}
		url := "http://" + f.node.HTTPAddr() + "/v1/entities/wallet/ann/state?at=" + during
		response := must(testcluster.HTTPClient(t).Get(url))(t)
		defer response.Body.Close()
		if body := must(io.ReadAll(response.Body))(t); !strings.Contains(string(body), `"past_not_covered"`) {
			t.Errorf("HTTP returned %s, want the warning", body)
		}
	})
}

// One of the two remaining nodes has no replica of the recovered shard.
func TestPastOfAForcedRecovery(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		must(members[0].AddShard(t.Context(), 1))(t)
		must(members[0].CreateTopic(t.Context(), "price", client.Partitioned(2)))(t)
		members[0].apply(pricesView)
		members[0].put("price", "a", price)
		members[0].put("price", "b", price)
		discarded := moment()
		members[0].wantCovered(discarded, priceReaders[0])

		i := slices.IndexFunc(members, func(m member) bool { return must(m.node.Internals().Router.Shard(2))(t).IsLocal() })
		lost := members[i].node
		lost.Crash()
		members = slices.Delete(members, i, i+1)
		for _, m := range members {
			m.node.Await("the shard has a new history", func() bool {
				_ = m.node.Host().Remove(t.Context(), lost.Name, true) // it fails without a leader, and when it is repeated
				shard, _ := m.node.Host().Meta().Shard(2)
				return len(shard.Forks) > 0
			})
			m.Client = m.node.PinnedClient()
			m.node.Await("the view has been rebuilt", func() bool {
				r, err := m.Query(t.Context(), client.Query{SQL: priceReaders[0], At: moment()})
				return err == nil && len(r.Warnings) == 0
			})
			for _, sql := range priceReaders[:3] {
				m.wantUncovered("^past_not_covered: .*forced recovery", 2, discarded, sql)
			}
			m.wantWarning("^past_not_covered: .*forced recovery", client.Query{SQL: priceVersions})
		}
	})
}

func TestPastOfAForkWithoutTimes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		moment()
		survivor := must(position.Parse(f.put("price", "a", price)))(t)
		discarded := moment()
		group := f.node.Host().Meta()
		shard, _ := group.Shard(1)
		shard.History = survivor.History + 1
		shard.Forks = []meta.Fork{{History: survivor.History, Offset: survivor.Offset}}
		if err := group.PutShard(t.Context(), shard, 0); err != nil {
			t.Fatal(err)
		}
		f.restart()
		f.wantUncovered("^past_not_covered: .*restore", 1, discarded, priceReaders[1])
		f.put("price", "b", price)
		f.wantUncovered("^past_not_covered: .*restore", 2, discarded, priceReaders[1])
	})
}

// A malformed record shows when a node reads the earlier records of a stream.
func TestEarlierRecordsAreReadOnlyForAnUncoveredTime(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		since := time.Now()
		during := moment()
		f.put("price", "a", price)
		f.writeSystem(event.Tables, coverage.ImportKey("price"), coverage.EventType, "malformed")
		f.recordImport("price", since)
		f.restart()
		f.wantCovered(moment(), priceReaders[1])
		f.fail(client.CodeCorrupt, client.Query{SQL: priceReaders[1], At: during})
	})
}

func TestPastDuringAnUnrecordedImport(t *testing.T) {
	for _, isFromCommitted := range []bool{false, true} {
		testcluster.Run(t, func(t *testing.T) {
			f := start(t)
			f.apply(pricesView)
			put := func(original time.Time, metadata map[string]string) {
				a := change("price", "a", price)
				a.Events[0].Time, a.Events[0].Metadata = original, metadata
				must(f.Append(t.Context(), a))(t)
			}
			var during []string
			for i, pause := range []time.Duration{0, time.Second, 2 * coverage.Window, time.Second} {
				<-time.After(pause)
				during = append(during, moment())
				if i > 0 {
					during = append(during, "pos:"+f.put("price", "live", price))
				}
				if isFromCommitted {
					put(time.Time{}, map[string]string{"committed_index": "1"})
				} else {
					put(time.Now().Add(-time.Hour), nil)
				}
				f.wantCovered(moment(), priceReaders[0])
			}
			after := moment()
			<-time.After(3 * coverage.Window)
			put(time.Now().Add(-2*coverage.Window), nil) // late, but not part of the import
			for range 2 {
				for _, at := range during {
					f.wantUncovered("^past_not_covered: .*imported", 1, at, priceReaders[0])
				}
				f.wantCovered(after, priceReaders[0])
				f.restart()
			}
		})
	}
}

// importMarks has the ways in which an event shows that it was imported.
var importMarks = []func(*client.Event){
	func(e *client.Event) { e.Time = time.Now().Add(-24 * time.Hour) },
	func(e *client.Event) { e.ID = "line-1-" + strings.Repeat("0a", 16) },
	func(e *client.Event) { e.Metadata = map[string]string{"committed_index": "1"} },
}

func TestPastOfAWriteAfterItsImportDied(t *testing.T) {
	for _, mark := range importMarks {
		testcluster.Run(t, func(t *testing.T) {
			f := start(t)
			f.apply(pricesView)
			f.put("price", "live", price)
			must(f.RecordImport(t.Context(), &gestav1.RecordImportRequest{Topics: []string{"price"}, Id: "a"}))(t)
			<-time.After(time.Minute)
			before := []string{moment(), "pos:" + f.put("price", "live", price), moment()}
			f.wantCovered(before[0], priceReaders[0])
			late := change("price", "a", price)
			mark(&late.Events[0])
			must(f.Append(t.Context(), late))(t)
			after := []string{"pos:" + f.query(priceReaders[0]).Position, moment(), "pos:" + f.put("price", "live", price)}
			for range 2 {
				for i := range before {
					f.wantUncovered("^past_not_covered: .*imported", 1, before[i], priceReaders[0])
					f.wantCovered(after[i], priceReaders[0])
				}
				f.restart()
			}
		})
	}
}

func TestPositionInAContinuedImport(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(pricesView)
		f.put("price", "a", price)
		for _, finished := range []bool{true, false} {
			q := &gestav1.RecordImportRequest{Topics: []string{"price"}, Id: "a", Finished: finished}
			must(f.RecordImport(t.Context(), q))(t)
		}
		f.wantWarning("imported", client.Query{SQL: priceReaders[0], At: "pos:" + f.put("price", "b", price)})
	})
}

func TestSearchForLateWritesIsLimitedForEachImport(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		const sql = "select key from events where topic = 'price' limit 1"
		f.put("price", "live", price)
		killImport := func(id string) {
			must(f.RecordImport(t.Context(), &gestav1.RecordImportRequest{Topics: []string{"price"}, Id: id}))(t)
			<-time.After(time.Minute)
		}
		backdate := func() (before string) {
			before = moment()
			late := change("price", "a", price)
			late.Events[0].Time = time.Now().Add(-time.Hour)
			must(f.Append(t.Context(), late))(t)
			return before
		}
		killImport("a")
		for range 200 {
			batch := change("price", "live", price)
			for range 49 {
				batch.Events = append(batch.Events, change("price", "live", price).Events...)
			}
			must(f.Append(t.Context(), batch))(t)
		}
		f.wantCovered(backdate(), sql)
		killImport("b")
		f.wantWarning("imported", client.Query{SQL: sql, At: backdate()})
	})
}
