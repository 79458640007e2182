package view_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/test/testkit"
)

// slowBatches lets other work happen between batches of 32 rows.
var slowBatches = maintain.Batching{LargePages: 1, StepRows: 1, Pause: 100 * time.Millisecond}

func withBatching(t *testing.T, b maintain.Batching, test func(*testing.T, *cluster, *member)) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		n.Stop()
		n.batching = b
		n.Start()
		test(t, c, n)
	})
}

// rows returns the result of a statement, once some views are up to date.
func (m *member) rows(sql string, views ...string) (rows []string) {
	m.c.t.Helper()
	m.c.must(m.c.retry(func() (err error) {
		rows, _, err = m.query(m.c.t.Context(), view.Request{Views: views}, sql)
		return err
	}))
	return rows
}

func (m *member) hasHiddenTables() bool {
	return m.rows(`select id from "@tables" where definition = '{}'`) != nil
}

// awaitBatches waits until no table is being built, indexed or dropped.
func (m *member) awaitBatches() {
	m.c.t.Helper()
	awaitHidden := func() {
		if !testkit.PollFor(5*time.Minute, func() bool { return !m.hasHiddenTables() }) {
			m.c.t.Fatal("a table is still hidden")
		}
	}
	awaitHidden() // this polls less often than awaitReady
	m.c.awaitReady()
	awaitHidden()
}

// wantIntact checks that every index equals its table, and that no page or object is left over.
func (m *member) wantIntact() {
	m.c.t.Helper()
	m.awaitBatches()
	const strays = `select name from sqlite_schema
		where name glob '@[0-9]*' and cast(substr(name, 2) as integer) not in (select id from "@tables")`
	if got := m.rows("pragma integrity_check; " + strays); fmt.Sprint(got) != "[ok]" {
		m.c.t.Fatalf("got %q, want an intact file", got)
	}
}

// putTexts appends events with distinct strings that contain the key, and are not in order.
func (c *cluster) putTexts(key string, events int) {
	for i := 0; i < events; {
		var payloads []string
		for ; i < events && len(payloads) < 64; i++ {
			payloads = append(payloads, fmt.Sprintf(`"%08x%stext %s"`, uint32(i)*2654435761, key, strings.Repeat("-", 200)))
		}
		c.put("t", key, "Set", payloads...)
	}
}

func textView(fields string) string {
	return "{kind: view, name: v, topic: t, per_event: true, columns: {text: data}, " + fields + "}"
}

// indexedViews has the views of TestIndexesBuiltInBatchesEqualNewOnes. A trigger could mistake two of the names.
var indexedViews = [][2]string{
	{"old", "history: true"}, {"new", "per_event: true, history: true"}, {"items", "split: data.items"},
}

var indexSettings = []string{
	"", "indexes: [[note], [n, amount]]", "indexes: [[amount, note], [value]], search: [note]",
	"indexes: [[note], [recorded, n]], search: [note, key]",
}

func indexedView(name, shape, indexes string) string {
	return fmt.Sprintf("{kind: view, name: %s, topic: plain, delete: data.gone, %s, columns: {note: data.note, n: data.n, "+
		"amount: {value: data.n, type: decimal}, value: {value: data.n, type: real}}, %s}", name, shape, indexes)
}

func TestIndexesBuiltInBatchesEqualNewOnes(t *testing.T) {
	for seed := range testkit.Seeds(1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withBatching(t, slowBatches, func(t *testing.T, c *cluster, n *member) {
				o := &oracle{cluster: c, random: rand.New(rand.NewPCG(uint64(seed), 90)), erased: map[[2]string][]string{}}
				o.runIndexing(n)
			})
		})
	}
}

func (o *oracle) runIndexing(n *member) {
	key := func() string { return fmt.Sprint(o.random.IntN(20)) }
	setting := 0
	define := func(suffix string) {
		var all []string
		for _, v := range indexedViews {
			all = append(all, indexedView(v[0]+suffix, v[1], indexSettings[setting]))
		}
		o.apply(strings.Join(all, "\n---\n"))
	}
	reindex := func() {
		setting = 1 + (setting+o.random.IntN(2))%3
		define("")
	}
	write := func(commits int, pause time.Duration) {
		for range commits {
			o.putRandom("plain", key())
			wait(pause)
		}
	}
	interruptions := []func(){
		reindex,
		func() { n.Crash(); n.Start() },
		func() { o.rebuild(indexedViews[o.random.IntN(3)][0]) },
		func() {
			deleted := client.NewID()
			o.put("plain", deleted, "Set", "{}", "{}", "{}", "{}")
			n.rows("select 1", "new")
			_, err := o.db.DeleteStream(o.t.Context(), "plain", deleted, false)
			o.must(err)
		},
		func() {
			erased := key()
			o.putRandom("plain", erased)
			o.noteErased(o.eventsOf("plain", erased)...)
			o.must(o.eraseNow("plain", erased))
			o.checkErasures()
		},
	}
	define("")
	write(30, 0)
	n.rows("select 1", "old", "new", "items")
	path := n.store.Catalog().Path
	for _, i := range o.random.Perm(len(interruptions)) {
		reindex()
		o.Await("an index is being built", n.hasHiddenTables)
		write(5, time.Duration(o.random.IntN(600))*time.Millisecond)
		interruptions[i]()
		write(5, 200*time.Millisecond)
		n.wantIntact()
		for _, v := range indexedViews {
			if strings.Contains(indexSettings[setting], "search") {
				const sql = "select rowid, key, note from %s order by 1"
				n.want(v[0], fmt.Sprintf(sql, v[0]+"_search"), n.rows(fmt.Sprintf(sql, v[0]), v[0])...)
			}
		}
	}
	define("2")
	for _, table := range []string{"old%s", "old%s_history", "new%s", "new%s_history", "items%s"} {
		const sql = `select * from %[1]s order by 1, 2, 4;
			select substr(l.name, instr(l.name, ' ')), x.* from pragma_index_list('%[1]s') l, pragma_index_xinfo(l.name) x
			order by 1, 2`
		altered, built := fmt.Sprintf(table, ""), fmt.Sprintf(table, "2")
		n.want(altered, fmt.Sprintf(sql, altered), n.rows(fmt.Sprintf(sql, built), built)...)
	}
	if n.store.Catalog().Path != path {
		o.t.Error("the file was replaced")
	}
}

// pinLog starts a read transaction, so that the write-ahead log only grows until release is called.
func (m *member) pinLog() (release func()) {
	conn, err := sqlite.OpenReadOnly(m.store.Catalog().Path)
	m.c.must(err)
	m.c.must(conn.Exec("begin; pragma schema_version"))
	return func() { m.c.must(conn.Close()) }
}

// commitSizes returns the most pages that one transaction writes because of a change, and the pages of all.
func (m *member) commitSizes(change func()) (largest, total int) {
	const headerBytes, frameBytes = 32, 24 + 4096
	log := m.store.Catalog().Path + "-wal"
	m.c.Await("the log is empty", func() bool {
		m.c.must(m.c.db.RebuildView(m.c.t.Context(), "other")) // a wipe follows the drop
		wait(6 * time.Second)
		info, err := os.Stat(log)
		return err == nil && info.Size() < 8*frameBytes
	})
	defer m.pinLog()()
	change()
	m.awaitBatches()
	frames, err := os.ReadFile(log)
	m.c.must(err)
	for at, pages := headerBytes, 1; at+frameBytes <= len(frames); at, pages = at+frameBytes, pages+1 {
		if endsCommit := binary.BigEndian.Uint32(frames[at+4:]) != 0; endsCommit {
			largest, total, pages = max(largest, pages), total+pages, 0
		}
	}
	return largest, total
}

func TestTransactionsDoNotGrowWithTheTable(t *testing.T) {
	type cost struct{ largest, total int }
	const factor = 10
	costs := map[string][]cost{}
	for _, rows := range []int{300, 300 * factor} {
		withBatching(t, maintain.Batching{LargePages: 4, StepRows: 8}, func(t *testing.T, c *cluster, n *member) {
			measure := func(name string, change func()) {
				largest, total := n.commitSizes(change)
				costs[name] = append(costs[name], cost{largest, total})
			}
			c.apply("{kind: view, name: other, topic: other}\n---\n" + textView("history: true"))
			c.putTexts("deleted", rows)
			c.putTexts("kept", rows)
			n.want("v", "select count(*) from v", fmt.Sprint(2*rows))
			measure("deleting a stream", func() {
				_, err := c.db.DeleteStream(t.Context(), "t", "deleted", false)
				c.must(err)
				n.want("v", "select count(*) from v_history where valid_to is null", fmt.Sprint(rows))
			})
			measure("adding an index", func() { c.apply(textView("history: true, indexes: [[text]]")) })
			measure("dropping an index", func() { c.apply(textView("history: true")) })
			measure("adding search", func() { c.apply(textView("history: true, search: [text]")) })
			measure("dropping a view", func() {
				c.must(c.db.DeleteResource(t.Context(), "view", "v"))
				c.Await("the view is gone", func() bool { return n.store.Catalog().Tables["v"] == nil })
			})
			n.wantIntact()
		})
	}
	for name, c := range costs {
		t.Logf("%s: %+v", name, c)
		if len(c) == 2 && (c[1].largest > 2*c[0].largest || c[1].total > 2*factor*c[0].total) {
			t.Errorf("%s writes %+v pages, and %+v with %d times the rows", name, c[0], c[1], factor)
		}
	}
}

func TestErasureOverlapsHiddenTables(t *testing.T) {
	const indexes = "indexes: [[text]], search: [text]"
	for name, test := range map[string]struct {
		before, after string
		restart       bool
		// waits is set if the receipt needs the hidden tables to be gone.
		waits bool
	}{
		"building an index":         {after: "indexes: [[text]]"},
		"building search":           {after: "search: [text]"},
		"left by a build":           {after: indexes, restart: true},
		"dropping indexes":          {before: indexes, waits: true},
		"dropping, and a restart":   {before: indexes, restart: true, waits: true},
		"dropping a previous table": {after: "types: [Set]", waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			batching := maintain.Batching{LargePages: 2, StepRows: 2, Pause: 4 * time.Second}
			withBatching(t, batching, func(t *testing.T, c *cluster, n *member) {
				c.apply(textView(test.before))
				for _, key := range []string{"secret", "kept"} {
					var words []string // they share the pages of a full-text index, whose separators then contain the key
					for i := range 1500 {
						words = append(words, fmt.Sprintf("%02d%stext%d", i%30, key, i))
					}
					c.put("t", key, "Set", `"`+strings.Join(words, " ")+`"`)
				}
				c.putTexts("kept", 200)
				c.putTexts("secret", 20)
				n.want("v", "select count(*) from v", "222")
				c.apply(textView(test.after))
				c.Await("a table is hidden", n.hasHiddenTables)
				wait(time.Second)
				if test.restart {
					n.Stop()
					n.Start()
				}
				c.eraseCompletely("t", "secret")
				if n.filesContain("secrettext") != nil {
					t.Error("the files contain erased data after the receipt")
				}
				if hidden := n.hasHiddenTables(); hidden == test.waits {
					t.Errorf("a table is hidden after the receipt: got %t, want %t", hidden, !test.waits)
				}
				n.wantIntact()
			})
		})
	}
}

func TestViewServesWhileSearchIsBuilt(t *testing.T) {
	batching := maintain.Batching{LargePages: 1, StepRows: 1, Pause: 2 * time.Second}
	withBatching(t, batching, func(t *testing.T, c *cluster, n *member) {
		c.apply(textView(""))
		c.putTexts("first", 200)
		n.want("v", "select count(*) from v", "200")
		c.apply(textView("search: [text]"))
		c.Await("the build starts", n.hasHiddenTables)
		c.putTexts("second", 1)
		if warnings := n.want("v", "select count(*) from v", "201"); len(warnings) > 0 || !n.hasHiddenTables() {
			t.Errorf("the query has waited for the build, or has warnings: %q", warnings)
		}
		n.lowDisk.Store(true)
		c.Await("the lack of space is reported", func() bool { return n.hasProblem(health.ViewStalled, "v") })
		n.lowDisk.Store(false)
		n.want("v_search", "select count(*) from v_search", "201")
	})
}

func TestBatchesPauseForReaders(t *testing.T) {
	batching := maintain.Batching{LargePages: 1, StepRows: 1, PinnedBytes: 4096}
	withBatching(t, batching, func(t *testing.T, c *cluster, n *member) {
		c.apply(textView(""))
		c.putTexts("k", 100)
		n.want("v", "select count(*) from v", "100")
		defer n.pinLog()()
		c.apply(textView("indexes: [[text]]"))
		wait(50 * time.Second)
		if !n.hasHiddenTables() {
			t.Error("the build did not pause")
		}
		n.awaitBatches()
	})
}

// With one row in each step, a sort has 4,096 rows. Their values exceed its memory.
func TestIndexIsBuiltFromSeveralSorts(t *testing.T) {
	withBatching(t, maintain.Batching{StepRows: 1}, func(t *testing.T, c *cluster, n *member) {
		const definition = "{kind: view, name: v, topic: t, split: data.list, columns: {n: item, pad: data.pad}, %s}"
		c.apply(fmt.Sprintf(definition, ""))
		for i := range 42 {
			list := strings.Repeat("2,null,1,3,", 25) + "0"
			c.put("t", fmt.Sprint(i), "Set", `{"list":[`+list+`],"pad":"`+strings.Repeat("x", 700)+`"}`)
		}
		n.want("v", "select count(*) from v", "4242")
		c.apply(fmt.Sprintf(definition, "indexes: [[n, pad]]"))
		n.wantIntact()
		index := n.rows("select name from sqlite_schema where name glob '* (n, pad)'")
		n.want("v", "select count(n) from v indexed by "+sqlite.Quote(strings.Join(index, "")), "3192")
	})
}
