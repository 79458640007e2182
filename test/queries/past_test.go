package queries

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/test/testcluster"
)

// moment returns the current time as a value of at, and separates it from the events before and after it.
func moment() string {
	<-time.After(time.Millisecond)
	defer func() { <-time.After(time.Millisecond) }()
	return "time:" + time.Now().UTC().Format(time.RFC3339Nano)
}

// wantAt checks the result of a statement at a past point, and returns the codes of its warnings.
func (f *fixture) wantAt(want, at, sql string) (warnings []string) {
	f.t.Helper()
	result := f.run(client.Query{SQL: sql, At: at})
	if got := format(result.Rows); got != want {
		f.t.Errorf("%s at %s\n got %s\nwant %s", sql, at, got, want)
	}
	return result.WarningCodes
}

func (f *fixture) refuseAt(cause, at, sql string) {
	f.t.Helper()
	if e := f.fail(client.CodeInvalid, client.Query{SQL: sql, At: at}); !strings.Contains(e.Message, cause) {
		f.t.Errorf("%s at %s: the error %q lacks %q", sql, at, e.Message, cause)
	}
}

func (f *fixture) refuseApply(cause, text string) {
	f.t.Helper()
	_, _, err := f.Apply(f.t.Context(), []client.Declarations{{Text: []byte(text)}}, client.Force())
	if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), cause) {
		f.t.Errorf("%s: got %v, want a refusal with %q", text, err, cause)
	}
}

const pricesView = `{kind: view, name: prices, topic: price, history: true, delete: data.gone,
  columns: {name: data.name, amount: {value: data.amount, type: decimal}}, indexes: [[amount]], search: [name]}`

func TestQueryOfThePast(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		beginning := moment()
		first := f.put("price", "a", `{"name": "tea", "amount": 9.50}`)
		f.put("price", "b", `{"name": "jam", "amount": 100}`)
		early := moment()
		<-time.After(time.Minute)
		f.put("price", "a", `{"amount": 10.25}`)
		f.put("price", "b", `{"gone": true}`)
		f.apply(pricesView) // the history includes the events before the view

		const all = "select key, name, amount from prices order by amount"
		f.wantAt("", beginning, all)
		f.wantAt("a,tea,9.50", "pos:"+first, all)
		f.wantAt("a,tea,9.50;b,jam,100", early, all)
		f.wantAt("a,tea,9.50;b,jam,100", "-30s", all)
		f.wantAt("a,tea,10.25", moment(), all)
		f.wantAt("a,tea,10.25", "time:"+time.Now().Add(time.Second/2).Format(time.RFC3339Nano), all)
		f.want("a,tea,10.25", all)

		for sql, want := range map[string]string{
			"select count(*) from prices":                                                            "2",
			"select count(*) from events":                                                            "2",
			"select sum(amount) / 8 from PRICES":                                                     "13.6875",
			"select main.prices.amount from main.prices where main.prices.key = 'a'":                 "9.50",
			"select count(*) from prices natural join (select 'b' as key)":                           "1",
			"select p.amount from events e left join prices p using (key) order by e.offset":         "9.50;100",
			"with prices as (select amount from main.prices) select max(amount) from prices":         "100",
			"with prices as (select 7 as amount) select count(*), max(amount) from prices":           "1,7",
			"select 1 where exists (select 1 from prices where name = 'jam')":                        "1",
			"select count(*) from (select * from prices union all select * from prices) where 1":     "4",
			"select count(*) from (prices a join prices b on a.amount < b.amount) cross join prices": "2",
		} {
			f.wantAt(want, early, sql)
		}
		past := f.run(client.Query{SQL: "select * from prices", At: early})
		if present := f.query("select * from prices"); !slices.Equal(past.Columns, present.Columns) {
			t.Errorf("the columns are %v in the past, and %v now", past.Columns, present.Columns)
		}
		f.wantAt("a,tea,9.50;b,jam,100", "pos:"+past.Position, all)

		f.want("a,9.50,1,3,0;b,100,2,4,0;a,10.25,3,9223372036854775807,1",
			"select key, amount, _from, _to, valid_to is null from prices_history order by _from")
		f.want("3", "select count(*) from prices_history h join events e on e.offset = h._from and e.recorded = h.valid_from")
		f.want("2", "select count(*) from prices_history h join events e on e.offset = h._to and e.recorded = h.valid_to")
	})
}

func TestPastIsNeverAnsweredFromThePresent(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		f.apply(pricesView)
		position := f.put("price", "a", `{"name": "tea", "amount": 1}`)
		at := moment()
		for sql, cause := range map[string]string{
			"select * from loans":                                     "history: true",
			"select count(*) from prices natural join loans":          "history: true",
			"select * from prices_search('tea')":                      "full-text",
			"select count(*) from prices_search":                      "full-text",
			"select count(*) from prices_search_content":              "full-text",
			"select rowid from prices":                                "rowid",
			"select (select p.oid from events limit 1) from prices p": "oid",
			"select * from prices_history":                            "valid_from",
			"select ('a', 1, '', 1, 'tea', null) in prices":           "subquery",
			`select "@at"(1)`:                                         "not available",
		} {
			f.refuseAt(cause, at, sql)
		}
		const count = "select count(*) from prices"
		f.refuseAt("history: true", "", "select * from loans_history")
		f.refuseAt("future", "time:2999-01-01", count)
		f.refuseAt("2006-01-02", "time:2020-01-01T00:00:00", count)
		for _, point := range []string{"start", "end", "7", "id:x", "2020-01-01", "yesterday"} {
			f.refuseAt("time:2006-01-02", point, count)
		}
		foreign := start(t).put("price", "a", "{}")
		f.refuseAt("not in this cluster", "pos:"+foreign, count)
		f.refuseAt("not in this cluster", "pos:"+foreign, "select count(*) from events")
		f.fail(client.CodeInvalid, client.Query{SQL: count, At: at, Stale: true})
		f.fail(client.CodeInvalid, client.Query{SQL: count, At: at, After: position})

		must(f.AddShard(t.Context(), 1))(t)
		f.apply("{kind: topic, name: other, shards: [2]}\n---\n{kind: view, name: others, topic: other, history: true}")
		f.refuseAt("shard 2", "pos:"+position, "select count(*) from prices, others")
		f.refuseAt("shard 2", "pos:"+position, "select count(*) from events")
		f.wantAt("1", "pos:"+position, count)
	})
}

func TestHistoryFollowsItsView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		const view = "{kind: view, name: %s, topic: t, columns: {n: data.n}, %s}"
		f.apply(fmt.Sprintf(view, "v", "history: false"))
		f.put("t", "a", `{"n": 1}`)
		at := moment()
		f.put("t", "a", `{"n": 2}`)
		f.want("2", "select n from v")

		f.apply(fmt.Sprintf(view, "v", "history: true"))
		f.wantAt("1", at, "select n from v") // waits for the new table
		f.apply(fmt.Sprintf(view, "w", "history: true, was: v, indexes: [[n]]"))
		f.wantAt("1", at, "select n from w where n < 5")
		f.want("1;2", "select n from w_history order by _from")
		f.fail(client.CodeInvalid, client.Query{SQL: "select * from v_history"})

		f.refuseApply("history table of view w", fmt.Sprintf(view, "w_history", "history: false"))
		f.refuseApply("reserved", fmt.Sprintf(view, "sqlite", "history: true"))
		f.refuseApply("built-in", "{kind: view, name: x, topic: t, history: true, columns: {Valid_From: data.n}}")
		// The old table of w still has its history when the other view takes the name.
		f.apply(fmt.Sprintf(view, "w", "history: false") + "\n---\n" + fmt.Sprintf(view, "w_history", "history: false"))
		f.node.Settle()
		f.want("2", "select n from w_history")
		f.refuseApply("a view has that name", fmt.Sprintf(view, "w", "history: true"))
		f.refuseAt("history: true", at, "select n from w")
	})
}

// skippingClock is ahead of the time by a duration.
type skippingClock struct{ ahead atomic.Int64 }

func (c *skippingClock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

func TestHistoryNeedsAllEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var clock skippingClock
		f := start(t, node.WithRetention(func(o *retention.Options) { o.Clock = &clock }))
		view := func(topic string) string {
			return fmt.Sprintf("{kind: view, name: of_%[1]s, topic: %[1]s, history: true}", topic)
		}
		f.apply(view("first"))
		for _, keep := range []string{"newest", "{age: 30d}", "{events: 10}", "{state: s/1}"} {
			f.refuseApply("history of view of_first", "{kind: topic, name: first, keep: "+keep+"}")
			f.refuseApply("history", "{kind: topic, name: both, keep: "+keep+"}\n---\n"+view("both"))
		}

		f.apply("{kind: topic, name: unused, keep: {age: 30d}}")
		f.put("unused", "a", "{}")
		f.refuseApply("deletes some", view("unused"))
		f.apply("{kind: topic, name: unused}\n---\n" + view("unused"))

		f.put("erased", "a", "{}")
		must(f.Erase(t.Context(), "erased", []string{"a"}, client.EraseOptions{Now: true}))(t)
		f.node.Await("the event is removed", func() bool { return len(f.query("select 1 from events where topic = 'erased'").Rows) == 1 })
		f.apply("{kind: topic, name: erased, keep: {age: 3650d}}") // a policy that removes nothing
		f.wantAt("1", moment(), "select count(*) from events where topic = 'erased'")
		f.apply("{kind: topic, name: erased}\n---\n" + view("erased"))

		const compacted = "{kind: topic, name: compacted, keep: {newest: true, after: 0s}}"
		if _, _, err := f.Apply(t.Context(), []client.Declarations{{Text: []byte(compacted)}}, client.Immediately()); err != nil {
			t.Fatal(err)
		}
		written := 0
		f.node.Await("an event is compacted", func() bool {
			f.put("compacted", "a", `"`+strings.Repeat("x", 50_000)+`"`)
			written++
			clock.ahead.Add(int64(time.Hour))
			<-time.After(5 * time.Second)
			return len(f.query("select 1 from events where topic = 'compacted'").Rows) < written
		})
		f.apply("{kind: topic, name: compacted}")
		f.refuseApply("may have lost some", view("compacted"))

		since := strings.TrimPrefix(moment(), "time:")
		f.put("compacted", "b", "{}")
		at := moment()
		f.refuseAt("topic compacted has lost", at, "select count(*) from events")
		f.refuseAt("topic compacted has lost", at, "select count(*) from events where topic = 'compacted' and key = 'a'")
		f.wantAt("2", at, "select count(*) from events where topic in ('unused', 'erased')")
		f.wantAt("1", at, "select count(*) from events where recorded >= '"+since+"'")

		// A later erasure does not extend the loss.
		f.put("compacted", "c", "{}")
		must(f.Erase(t.Context(), "compacted", []string{"c"}, client.EraseOptions{}))(t)
		f.wantAt("1", at, "select count(*) from events where recorded >= '"+since+"'")
	})
}

func TestHistoryNeedsThePermissionOfItsView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(pricesView + "\n---\n{kind: view, name: loans, topic: loan, history: true}")
		f.put("price", "a", `{"amount": 1}`)
		f.put("loan", "a", `{}`)
		_, reader := enforce(f)
		at := moment()
		reader.wantAt("1", at, "select count(*) from loans")
		reader.wantAt("1", at, "select count(*) from events")
		reader.want("1", "select count(*) from loans_history")
		reader.refuseAt("no such table", at, "select count(*) from prices")
		reader.refuseAt("no such table", "", "select count(*) from prices_history")
		var names []string
		for _, table := range must(reader.Tables(t.Context()))(t) {
			names = append(names, table.Name)
		}
		if want := []string{"events", "loans", "loans_history"}; !slices.Equal(names, want) {
			t.Errorf("the tables are %q, want %q", names, want)
		}
	})
}

func TestPlansOfThePastUseIndexes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(pricesView + "\n---\n{kind: view, name: sales, topic: sale, history: true, columns: {item: {value: data.item, type: text}}}")
		for round := range 10 {
			var commit []client.Append
			for i := range 150 {
				commit = append(commit, change("price", fmt.Sprint("p", i), fmt.Sprintf(`{"amount": %d}`, 150*round+i)))
				commit = append(commit, change("sale", fmt.Sprint("s", i), fmt.Sprintf(`{"item": "p%d"}`, i)))
			}
			for some := range slices.Chunk(commit, 30) {
				must(f.Commit(t.Context(), some))(t)
			}
		}
		f.query("select 1 from prices, sales limit 1")
		<-time.After(time.Second) // for the statistics
		for sql, want := range map[string]string{
			"select * from prices where key = 'p1'":                                        "(key=? AND _to>?)",
			"select * from prices where amount = 7":                                        "(amount=? AND _to>?)",
			"select * from sales s left join prices p on p.key = s.item":                   "(key=? AND _to>?) LEFT-JOIN",
			"select sum(amount) from sales s join prices p on p.key = item group by s.key": "(key=? AND _to>?)",
		} {
			plan := format(f.run(client.Query{SQL: "explain query plan " + sql, At: moment()}).Rows)
			if !strings.Contains(plan, want) || strings.Contains(plan, "MATERIALIZE") {
				t.Errorf("%s: the plan %s lacks %s", sql, plan, want)
			}
		}
	})
}

type (
	wallet struct {
		Sum  int64  `json:"sum"`
		Note string `json:"note"`
	}
	payment struct {
		N    int64  `json:"n"`
		Note string `json:"note"`
	}
	paid payment
)

// wallets returns an entity whose state has the sum of its payments times factor, and the last note.
func wallets(version uint32, factor int64, onFold func()) *client.Entity[wallet, payment, paid] {
	return &client.Entity[wallet, payment, paid]{
		Kind: "wallet", SnapshotEvery: 2, StateVersion: version, NewLife: true,
		Decide: func(_ wallet, c payment, _ *client.About) (client.Decision[paid], error) {
			return client.Decision[paid]{Events: []paid{paid(c)}}, nil
		},
		Fold: func(s wallet, e paid) wallet {
			onFold()
			return wallet{s.Sum + factor*e.N, e.Note}
		},
		Commands: client.Commands[payment]{"Pay": payment{}}, Events: client.Events[paid]{"Paid": {0: paid{}}},
	}
}

const walletsView = "{kind: view, name: wallets, topic: wallet, with_state: true, history: true, columns: {n: state.sum, note: state.note}}"

// serve attaches a handler until stop is called or the test ends.
func (f *fixture) serve(kind client.Kind) (stop func()) {
	return testcluster.Serve(f.t, f.Client, client.Service{Name: "wallets", Kinds: []client.Kind{kind}})
}

func (f *fixture) pay(key string, n int64, note string) {
	f.t.Helper()
	must(wallets(0, 1, nil).Send(f.t.Context(), f.Client, key, payment{n, note}, ""))(f.t)
}

// awaitViews waits until every node serves the current definition of every view.
func (f *fixture) awaitViews() {
	f.t.Helper()
	f.node.Await("the views are ready", func() bool {
		all, unreachable, err := f.Views(f.t.Context(), "")
		return err == nil && len(unreachable) == 0 && !slices.ContainsFunc(all, func(s client.ViewStatus) bool { return s.State != "ready" })
	})
}

func (f *fixture) rebuild(view string) {
	f.t.Helper()
	if err := f.RebuildView(f.t.Context(), view); err != nil {
		f.t.Fatal(err)
	}
	f.awaitViews()
}

// viewFilesContain returns one of the strings that occur in the files of a node's views, or "".
func viewFilesContain(t testing.TB, n *testcluster.Node, texts ...string) string {
	for _, path := range must(filepath.Glob(filepath.Join(n.Config.Data, "views", "*")))(t) {
		if strings.HasSuffix(path, "-shm") { // it has no data, and closing it would release SQLite's locks
			continue
		}
		data, _ := os.ReadFile(path) // the file may have been replaced
		if i := slices.IndexFunc(texts, func(text string) bool { return strings.Contains(string(data), text) }); i >= 0 {
			return texts[i]
		}
	}
	return ""
}

func TestHistoryOfStatesOmitsWhatAnErasedEventLeftInSnapshots(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(walletsView)
		f.serve(wallets(0, 1, func() {}))
		var at []string
		for _, note := range []string{"before", "the-secret", "the-secret-again", "corrected", "current"} {
			f.pay("a", 1, note)
			f.pay("b", 1, "other")
			at = append(at, moment())
		}
		const notes = "select note from wallets order by key"
		f.wantAt("the-secret-again;other", at[2], notes)
		id := f.query("select id from events where topic = 'wallet' and key = 'a' and revision = 2").Rows[0][0].(string)
		must(f.Erase(t.Context(), "wallet", []string{"a"}, client.EraseOptions{Events: []string{id}, Now: true}))(t)
		moment()
		f.pay("a", 1, "later")
		for range 2 {
			f.node.Await("the files lack the secret", func() bool { return viewFilesContain(t, f.node, "the-secret") == "" })
			for i, want := range []string{"before", "before", "<nil>", "<nil>", "current"} {
				warnings := f.wantAt(want+";other", at[i], notes)
				if slices.Contains(warnings, "row_errors") != (want == "<nil>") {
					t.Errorf("the warnings for %s are %q", want, warnings)
				}
			}
			if result := f.query(notes); format(result.Rows) != "later;other" || len(result.Warnings) > 0 {
				t.Errorf("the present is %v, with %q", result.Rows, result.Warnings)
			}
			f.rebuild("wallets")
		}

		// The erasure of the event that was the newest must not expose the state before it.
		f.pay("a", 1, "last")
		f.pay("a", 1, "last")
		id = f.query("select id from events where topic = 'wallet' and key = 'a' and revision = 5").Rows[0][0].(string)
		must(f.Erase(t.Context(), "wallet", []string{"a"}, client.EraseOptions{Events: []string{id}, Now: true}))(t)
		f.node.Settle()
		f.want("1,before;8,last", "select revision, note from wallets_history where key = 'a' and note is not null order by _from")
	})
}

func TestHistoryOfStatesThroughADeploymentAndARollback(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply(walletsView)
		stop := f.serve(wallets(1, 1, func() {}))
		const events = 200
		var middle string
		for i := range events {
			f.pay("a", 1, "")
			if i == events/2 {
				middle = moment()
			}
		}
		f.wantAt("101", middle, "select n from wallets")
		for _, build := range []struct {
			version uint32
			factor  int64
		}{{2, 10}, {1, 1}} {
			stop()
			var mu sync.Mutex
			folds := 0
			stop = f.serve(wallets(build.version, build.factor, func() {
				mu.Lock()
				defer mu.Unlock()
				folds++
			}))
			f.node.Settle()
			f.awaitViews()
			f.rebuild("wallets")
			f.wantAt(fmt.Sprint(101*build.factor), middle, "select n from wallets")
			f.want("0", fmt.Sprintf("select count(*) from wallets_history where n is not revision * %d", build.factor))
			f.want(fmt.Sprint(events), "select count(*) from wallets_history")
			mu.Lock()
			if folds > 20*events {
				t.Errorf("two builds of %d versions took %d folds", events, folds)
			}
			mu.Unlock()
		}
		// The past needs no handler.
		f.pay("a", 1, "")
		stop()
		f.wantAt("101", middle, "select n from wallets")
	})
}

func TestPastVersionsAreRepairedByABuildThatCanFoldThem(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		stop := f.serve(wallets(1, 1, func() {}))
		f.pay("a", 1, "")
		at := moment()
		f.pay("a", 2, "") // this commit has a snapshot
		stop()
		stop = f.serve(wallets(1, 1, func() { panic("a bug") }))
		f.apply(walletsView)
		if warnings := f.wantAt("<nil>", at, "select n from wallets"); !slices.Contains(warnings, "row_errors") {
			t.Errorf("the warnings are %q", warnings)
		}
		stop()
		f.serve(wallets(1, 1, func() {}))
		f.node.Await("the version is repaired", func() bool {
			return format(f.run(client.Query{SQL: "select n from wallets", At: at}).Rows) == "1"
		})
		f.want("1;3", "select n from wallets_history order by _from")
	})
}
