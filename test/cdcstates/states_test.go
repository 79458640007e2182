//go:build unix

package cdcstates

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestStates depends on no timing: a slow machine causes only more warnings.
func TestStates(t *testing.T) {
	t.Parallel()
	f := start(t, postgres, "n1")
	f.injectAll(quickFaults)
	f.checkPastAfter(f.rebuild, f.upstreams...)
}

func TestStatesOfCluster(t *testing.T) {
	forEachEngine(t, []string{"n1", "n2", "n3"}, func(f *fixture) {
		f.injectAll(clusterFaults)
		f.checkPastAfter(f.rebuild, f.upstreams...)
	})
}

func TestStatesOfEachEngine(t *testing.T) {
	forEachEngine(t, []string{"n1"}, func(f *fixture) {
		f.injectAll(slices.Concat(quickFaults, slowFaults))
		f.inject(fault{name: "restore", inject: restore, warning: "a restore or a forced recovery"})
		f.checkPastAfter(f.rebuild, f.upstreams...)
		f.checkPastAfter(f.compact, f.upstreams[0])
	})
}

// TestSilence checks that healthy sources cause no warning. It needs a machine that never stalls for ten seconds.
func TestSilence(t *testing.T) {
	forEachEngine(t, []string{"n1"}, func(f *fixture) {
		for _, u := range f.upstreams {
			u.drain()
		}
		since := time.Now()
		idle := func() { <-time.After(longOutage) }
		idle() // without views, no heartbeat is written
		f.watch()
		for _, u := range f.upstreams {
			u.checkSilent([]answer{u.ask("", period{from: time.Now()})})
		}
		f.converge()
		for _, u := range f.upstreams {
			u.answers.take() // stale queries warn while the views are built
		}

		idle()
		for end := time.Now().Add(longOutage); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
			f.work(0)
		}
		f.writeOtherDatabase(idle)
		for _, u := range f.upstreams {
			u.checkSilent(u.answers.take())
		}

		f.cluster.Crash()
		f.cluster.Start()
		f.converge()
		for _, u := range f.upstreams {
			insideTransaction := func(a answer) bool { return strings.Contains(a.warnings, "inside a transaction") }
			u.checkSilent(slices.DeleteFunc(u.past(since), insideTransaction))
		}
	})
}

func forEachEngine(t *testing.T, nodes []string, test func(*fixture)) {
	testkit.Long(t, "waits for minutes, with three database servers")
	t.Parallel()
	for _, engine := range []string{postgres, mariadb, mysql} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			test(start(t, engine, nodes...))
		})
	}
}

// writeOtherDatabase keeps another database of the server busy, and then calls idle while a transaction is open in it.
func (f *fixture) writeOtherDatabase(idle func()) {
	const insert = "insert into noise values (repeat('n', 1000))"
	f.upstreams[0].exec("create database other")
	db := f.open(strings.NewReplacer("/postgres?", "/other?", "/shop", "/other").Replace(f.url))
	_, err := db.Exec("create table noise (note text)")
	f.must(err)
	for end := time.Now().Add(longOutage); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		_, err = db.Exec(insert)
		f.must(err)
	}
	tx, err := db.Begin()
	f.must(err)
	_, err = tx.Exec("insert into noise select note from noise")
	f.must(err)
	idle()
	f.must(tx.Rollback())
}

// injectAll creates the views, and injects faults in a random order.
func (f *fixture) injectAll(faults []fault) {
	f.watch()
	f.converge()
	f.converge()
	for _, u := range f.upstreams {
		u.drain() // no later span starts before this heartbeat
		u.checkWarned(u.past(f.started), "initial snapshot")
	}
	for _, i := range f.random.Perm(len(faults)) {
		if one := faults[i]; one.only == "" || one.only == f.engine {
			f.inject(one)
		}
	}
}

// inject injects a fault into a random source, and checks the answers about that time.
func (f *fixture) inject(one fault) {
	u := f.upstreams[f.random.IntN(len(f.upstreams))]
	since := time.Now()
	f.t.Logf("%s %s: %s", since.Format(time.StampMicro), u.source, one.name)
	one.inject(u)
	f.converge()
	past := u.past(since)
	u.checkStates(past)
	if !one.minor || !hasWarning(past, warnBehind) {
		u.checkWarned(past, one.warning)
	}
	f.checkPresent()
}

func (f *fixture) checkPresent() {
	for _, u := range f.upstreams {
		u.checkStates(u.answers.take())
	}
}

// checkPastAfter checks the whole past of some sources, and that an operation changes none of its answers.
func (f *fixture) checkPastAfter(operation func(), upstreams ...*upstream) {
	before := map[*upstream][]answer{}
	for _, u := range upstreams {
		before[u] = u.past(f.started)
		checked := u.checkStates(before[u])
		f.t.Logf("%s: %d states, %d answers, %d without a warning", u.source, len(u.states), len(before[u]), checked)
		if checked == 0 {
			f.t.Errorf("%s: every answer has a warning", u.source)
		}
		u.drain()
	}
	operation()
	f.converge()
	f.checkPresent()
	for u, answers := range before {
		for _, was := range answers {
			is := u.ask(was.query, was.asked)
			if is.warnings != "" && was.warnings != "" {
				continue
			}
			// A heartbeat that was in flight can still cover the most recent times.
			if u.checkStates([]answer{is}) == 0 || is.rows != was.rows {
				f.t.Fatalf("%s: %v, but earlier, %v", u.source, is, was)
			}
		}
	}
}

// rebuild rebuilds the views, and restarts a node so that it reads the records again.
func (f *fixture) rebuild() {
	for _, u := range f.upstreams {
		for _, view := range u.tables() {
			f.must(f.client.RebuildView(f.t.Context(), view))
		}
	}
	f.retry(func() error {
		views, _, err := f.client.Views(f.t.Context(), "")
		if slices.ContainsFunc(views, func(v client.ViewStatus) bool { return v.State != "ready" }) {
			return fmt.Errorf("the views are not ready: %+v", views)
		}
		return err
	})
	f.cluster.Stop("n1")
	f.cluster.Start("n1")
}

// compact compacts the first source's shard and the second source's own topics, which excludes a history. It then
// rebuilds the views.
func (f *fixture) compact() {
	const policy = "{kind: topic, name: %s, shards: [%d], keep: {newest: true, after: 0s}}"
	f.apply("{kind: topic, name: filler, shards: [1]}")
	for range 2 {
		_, err := f.client.Append(f.t.Context(), client.Append{Topic: "filler", Key: "0", Events: []client.Event{{Type: "Set"}}})
		f.must(err)
	}
	f.apply(policy, "filler", 1)
	u := f.upstreams[1]
	u.applyViews(false)
	for _, topic := range u.tables() {
		f.apply(policy, topic, u.shard)
	}
	f.retry(func() error {
		for _, topic := range append(u.tables(), "filler") {
			if first := f.events(topic)[0]; first.Key == "0" && first.Revision == 1 {
				return fmt.Errorf("topic %s has not been compacted", topic)
			}
		}
		return nil
	})
	f.rebuild()
}
