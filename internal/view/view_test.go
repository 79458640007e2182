package view_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

func TestColumnTypes(t *testing.T) {
	const null = "<nil>"
	tests := []struct{ typ, value, want string }{ // a null result of a value other than null is an error
		{"", `"12"`, "12"}, {"", `9007199254740993`, "9007199254740993"}, {"", `1.5`, "1.5"}, {"", `true`, "1"}, {"", `{"a":[1]}`, `{"a":[1]}`},
		{"", `99999999999999999999`, null}, {"", `null`, null}, {"", `"\ud800"`, null},
		{"text", `"007"`, "007"}, {"text", `1.50`, "1.50"},
		{"integer", `12.0`, "12"}, {"integer", `1e3`, "1000"}, {"integer", `"-9223372036854775808"`, "-9223372036854775808"},
		{"integer", `1.5`, null}, {"integer", `9223372036854775808`, null}, {"integer", `"many"`, null}, {"integer", `true`, null},
		{"real", `"2.5"`, "2.5"}, {"real", `1e999`, null}, {"real", `"NaN"`, null}, {"real", `"0x10p0"`, null},
		{"boolean", `false`, "0"}, {"boolean", `"true"`, null},
		{"timestamp", `"2026-03-01T01:00:00+02:00"`, "2026-02-28T23:00:00.000000000Z"}, {"timestamp", `"tomorrow"`, null}, {"timestamp", `5`, null},
		{"decimal", `12345678901234567890.10`, "12345678901234567890.10"}, {"decimal", `"0.1"`, "0.1"}, {"decimal", `[1]`, null},
		{"json", `"a"`, `"a"`}, {"json", `1.0`, "1.0"},
	}
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(`{kind: view, name: typed, topic: t, columns: {c: data.c, ctext: {value: data.ctext, type: text},
			cinteger: {value: data.cinteger, type: integer}, creal: {value: data.creal, type: real}, cboolean: {value: data.cboolean, type: boolean},
			ctimestamp: {value: data.ctimestamp, type: timestamp}, cdecimal: {value: data.cdecimal, type: decimal}, cjson: {value: data.cjson, type: json}}}`)
		for i, test := range tests {
			c.put("t", fmt.Sprint(i), "Set", fmt.Sprintf(`{"c%s":%s}`, test.typ, test.value))
			failed := 0
			if test.want == null && test.value != "null" {
				failed = 1
			}
			sql := fmt.Sprintf("select c%[1]s, _error -> 'c%[1]s' is not null from typed where key = '%d'", test.typ, i)
			c.members[0].want("typed", sql, fmt.Sprint(test.want, "|", failed))
		}
	})
}

func TestWarnings(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(`{kind: view, name: v, topic: t, where: "data.size > 0", columns: {n: {value: data.n, type: integer}, title: data.title}}`)
		wantWarnings := func(rows string, want ...string) {
			t.Helper()
			got := n.want("v", "select count(*), count(_error) from v", rows)
			if !slices.EqualFunc(got, want, strings.Contains) {
				t.Fatalf("got the warnings %q, want %q", got, want)
			}
		}
		wantWarnings("0|0")
		c.put("t", "a", "Set", `{"size":1,"n":"x"}`)
		c.put("t", "b", "Set", `{"size":1,"n":"y"}`, `{"n":1}`)
		wantWarnings("2|2", "in 2 of the rows", "columns.title reads a field that no retained event")
		c.Await("the problem is reported", func() bool { return n.hasProblem(health.ViewWarning, "v") })

		c.put("t", "a", "Set", `{"size":1,"title":"Dune"}`) // the error stays with its column
		c.put("t", "b", "Set", `{"size":1,"n":1}`)
		wantWarnings("2|1", "in 1 of the rows")
		status, _, err := c.db.Views(t.Context(), "v")
		if err != nil || status[0].Rows != 2 || status[0].ErrorRows != 1 || status[0].SizeBytes == 0 || len(status[0].Warnings) != 1 {
			t.Errorf("got %+v, %v", status, err)
		}

		c.put("t", "a", "Set", `{"size":1,"n":2,"title":null,"unchanged":["title"]}`)
		wantWarnings("2|0")
		n.want("v", "select title from v where key = 'a'", "Dune")
		c.Await("the problem has ended", func() bool { return !n.hasProblem(health.ViewWarning, "v") })

		c.put("t", "c", "Set", `{"size":"large"}`)
		wantWarnings("2|0", "where failed for 1")

		_, err = c.db.DeleteStream(t.Context(), "t", "c", false)
		c.must(err)
		wantWarnings("2|0", `run "gesta views rebuild v"`)
		c.Await("the problem is reported", func() bool { return n.hasProblem(health.ViewWarning, "v") })
		c.must(c.db.RebuildView(t.Context(), "v"))
		c.Await("the remedy has ended the problem", func() bool { return !n.hasProblem(health.ViewWarning, "v") })
	})
}

// TestChangesWithoutRebuild marks a row in the file. The mark survives only if the view is not built again.
func TestChangesWithoutRebuild(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		const definition = "{kind: view, topic: t, columns: {title: data.title, mark: data.mark}, "
		c.apply(definition + "name: books}")
		c.put("t", "a", "Set", `{"title":"Les Misérables"}`)
		n.want("books", "select 1 from books", "1")
		conn, err := sqlite.Open(n.store.Catalog().Path)
		c.must(err)
		c.must(errors.Join(conn.Exec("update books set mark = 'marked'"), conn.Close()))

		c.apply(definition + "name: books, indexes: [[title, key]], search: [title]}")
		c.awaitReady()
		n.want("books", "select count(*) from pragma_index_list('books') where name like '%title%'", "1")
		n.want("books", "select key from books_search('MISERABLES')", "a")

		c.apply(definition + "name: works, was: books, search: [title]}")
		c.put("t", "a", "Set", `{"title":"Dune"}`)
		n.want("works", "select (select count(*) from works_search('miserables')), (select key from works_search('dune'))", "0|a")
		n.want("works", "select count(*) from pragma_index_list('works') where name like '%title%'", "0")
		if catalog := n.store.Catalog(); catalog.Owner("Works_Search_data") == nil || catalog.Owner("books") != nil || catalog.Owner("@tables") != nil {
			t.Errorf("wrong owners in %+v", catalog)
		}

		n.Crash()
		n.Start()
		n.want("works", "select mark from works", "marked")
		c.must(c.db.RebuildView(t.Context(), "works"))
		c.awaitReady()
		n.want("works", "select mark, title from works", "<nil>|Dune")
	})
}

func TestSchemaMigrationRebuilds(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply("{kind: view, name: v, topic: t, types: [Set], columns: {n: data.n}}")
		c.put("t", "a", "Put", `{"n":1}`)
		c.members[0].want("v", "select n from v")
		c.apply("{kind: schema, name: set, topic: t, type: Set, aliases: [Put], versions: {0: {json: {type: object}}}}")
		c.awaitReady()
		c.members[0].want("v", "select n from v", "1")
	})
}

func TestUnusableFileIsRebuilt(t *testing.T) {
	execute := func(sql string) func(string) error {
		return func(path string) error {
			conn, err := sqlite.Open(path)
			if err != nil {
				return err
			}
			return errors.Join(conn.Exec("update v set n = 0;"+sql), conn.Close())
		}
	}
	overwrite := func(from int) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			for i := from; i < len(data); i++ {
				data[i] = 0xff
			}
			return errors.Join(err, os.WriteFile(path, data, 0o600))
		}
	}
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, columns: {n: data.n}}")
		c.put("t", "first", "Set", `{"n":1}`)
		for name, damage := range map[string]func(path string) error{
			"deleted": os.Remove, "empty": func(path string) error { return os.Truncate(path, 0) },
			"not a database": overwrite(0), "corrupt table": overwrite(3 * 4096),
			"another cluster":  execute(`update "@file" set identity = '1 other'`),
			"another history":  execute(`update "@tables" set progress = json_set(progress, '$.cursors.1.history', 7)`),
			"ahead of the log": execute(`update "@tables" set progress = json_set(progress, '$.cursors.1.offset', 1000000)`),
		} {
			t.Log(name)
			n.want("v", "select n from v where key = 'first'", "1")
			path := n.store.Catalog().Path
			n.Crash()
			c.must(damage(path))
			n.Start()
			c.put("t", "second", "Set", `{"n":2}`)
			wait(2 * time.Second)
			n.want("v", "select sum(n) from v", "3")
		}
		synctest.Wait() // or the node can create a new file while the directory is being removed
		c.must(os.RemoveAll(n.viewsDir()))
		wait(2 * time.Second)
		n.want("v", "select sum(n) from v", "3")

		path := n.store.Catalog().Path
		n.store.Corrupted(t.Context(), path, sqlite.ErrCorrupt)
		n.want("v", "select sum(n) from v", "3")
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the corrupt file remains: %v", err)
		}
	})
}

func TestDeletions(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.put("t", "a", "Set", `"in-topic"`)
		c.put("u", "a", "Set", `"in-view"`)
		if _, err := os.Stat(n.viewsDir()); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a node without views has their directory: %v", err)
		}
		c.apply("{kind: view, name: t, topic: t}\n---\n{kind: view, name: u, topic: u}")
		n.want("t", "select data from t", `"in-topic"`)
		n.want("u", "select data from u", `"in-view"`)

		_, err := c.db.DeleteTopicWithEvents(t.Context(), "t", false)
		c.must(err)
		n.want("t", "select data from t")
		c.must(c.db.DeleteResource(t.Context(), "view", "u"))
		c.Await("the data has left the files", func() bool { return n.filesContain("in-topic", "in-view") == nil })
		_, err = c.db.CreateTopic(t.Context(), "t")
		c.must(err)
		c.put("t", "b", "Set", `"again"`)
		n.want("t", "select key from t", "b")

		c.must(c.db.DeleteResource(t.Context(), "view", "t"))
		c.Await("the file is deleted", func() bool { entries, _ := os.ReadDir(n.viewsDir()); return len(entries) == 0 })
	})
}

func TestViewsStopBeforeTheLog(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "a", "Set", `"a-secret"`)
		n.want("v", "select key from v", "a")
		n.lowDisk.Store(true)
		wait(time.Second)
		c.put("t", "b", "Set", "2")
		n.wantUnavailable("v", "free up disk space")
		_, err := c.db.Erase(t.Context(), "t", []string{"a"}, client.EraseOptions{Now: true})
		c.must(err)
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "a") == "erased" })
		if found := n.filesContain("a-secret"); found != nil {
			t.Error("the files contain erased data")
		}
		n.lowDisk.Store(false)
		n.want("v", "select key from v", "b")
	})
}

// TestErasureClearsMovedRows erases rows of varying sizes after many rebalancings, which leave copies that secure_delete
// does not know about.
func TestErasureClearsMovedRows(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n, random := c.members[0], rand.New(rand.NewPCG(1, 1))
		c.apply("{kind: view, name: v, topic: t, per_event: true, columns: {text: data}, indexes: [[text]], search: [text]}")
		for i := range 100 {
			key := []string{"erased", "kept"}[i%2]
			var payloads []string
			for range 50 {
				payloads = append(payloads, fmt.Sprintf(`"%x%ssecret%s"`, random.Uint32(), key, strings.Repeat("x", random.IntN(300))))
			}
			c.put("t", key, "Set", payloads...)
		}
		n.want("v", "select count(*) from v", "5000")
		_, err := c.db.Erase(t.Context(), "t", []string{"erased"}, client.EraseOptions{Now: true})
		c.must(err)
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "erased") == "erased" })
		if found := slices.Compact(n.filesContain("erasedsecret", "keptsecret")); !slices.Equal(found, []string{"keptsecret"}) {
			t.Errorf("the files contain %q", found)
		}
		n.want("v", "pragma integrity_check", "ok")
	})
}

// TestErasureClearsSearchIndex uses terms that differ only at their ends, so that they appear whole as page separators.
func TestErasureClearsSearchIndex(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, per_event: true, columns: {text: data.text}, search: [text]}")
		const commits, words = 3, 2400
		for i := range commits {
			for _, key := range []string{"erased", "kept"} {
				var text []string
				for word := range words {
					text = append(text, fmt.Sprintf("%02x%ssecret%d", word%2, key, word*commits+i))
				}
				c.put("t", key, "Set", fmt.Sprintf(`{"text":%q}`, strings.Join(text, " ")))
			}
			n.want("v", "select count(*) from v", fmt.Sprint(2*i+2))
		}
		n.want("v", "select count(*) > 0 from v_search_idx where instr(term, cast('erasedsecret' as blob))", "1")
		c.must(c.eraseNow("t", "erased"))
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "erased") == "erased" })
		if found := slices.Compact(n.filesContain("erasedsecret", "keptsecret")); !slices.Equal(found, []string{"keptsecret"}) {
			t.Errorf("the files contain %q", found)
		}
		n.want("v", "pragma integrity_check", "ok")
		n.want("v", fmt.Sprintf(`with recursive w(i) as (select 0 union all select i + 7 from w where i + 7 < %d)
			select count(*) from w where not exists (select 1 from v_search(printf('"%%02xkeptsecret%%d"', i / %d %% 2, i)))`, commits*words, commits), "0")
	})
}

// TestErasureWaitsForReader holds a snapshot, which keeps the erased data in the file until the query is ended.
func TestErasureWaitsForReader(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "a", "Set", `"a-secret"`)
		n.want("v", "select key from v", "a")
		conn, err := sqlite.Open(n.store.Catalog().Path)
		c.must(err)
		interrupted := make(chan struct{})
		interrupt := sync.OnceFunc(func() { close(interrupted) })
		snapshot, err := n.store.Snapshot(t.Context(), view.Request{
			Views: []string{"v"}, Begin: func(*tables.Catalog) error { return conn.Exec("begin; select * from v") }, Interrupt: func(error) { interrupt() },
		})
		c.must(err)
		_, err = c.db.Erase(t.Context(), "t", []string{"a"}, client.EraseOptions{Now: true})
		c.must(err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c.must(snapshot.WaitChange(ctx))
		select {
		case <-interrupted:
		case <-ctx.Done():
			t.Fatal("the query was not interrupted")
		}
		if state := c.erasureState("t", "a"); state != "removed" {
			t.Errorf("the erasure is %s while a query can read the data", state)
		}
		c.must(conn.Close())
		snapshot.Release()
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "a") == "erased" })
	})
}

func TestErasureWaitsForNodeWithoutReplica(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		shard, err := c.db.AddShard(t.Context(), 1)
		c.must(err)
		c.awaitLeaders()
		c.apply(fmt.Sprintf("{kind: topic, name: t, shards: [%d]}\n---\n{kind: view, name: v, topic: t}", shard.Shard))
		c.put("t", "a", "Set", `"a-secret"`)
		n := c.members[slices.IndexFunc(c.members, func(m *member) bool { return m.Host().Local(shard.Shard) == nil })]
		n.want("v", "select key from v", "a")
		id := n.Name
		n.Crash()
		c.awaitLeaders()
		c.must(c.eraseNow("t", "a"))
		c.Await("the erasure waits only for the stopped node", func() bool {
			return c.erasureState("t", "a") == "removed" && len(c.holders) == 1 && c.holders[0].Name == id
		})
		if n.filesContain("a-secret") == nil {
			t.Fatal("the stopped node never had the data")
		}
		n.Start()
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "a") == "erased" })
		if n.filesContain("a-secret") != nil {
			t.Error("the files contain erased data")
		}
	})
}

// TestSnapshotsSeeWholeCommits transfers amounts between two topics while their views are queried and rebuilt.
func TestSnapshotsSeeWholeCommits(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: a, topic: a, per_event: true}\n---\n{kind: view, name: b, topic: b, per_event: true}")
		transfer := func() (client.Result, error) {
			return c.db.Commit(t.Context(), []client.Append{
				{Topic: "a", Key: "k", Events: []client.Event{{Type: "Moved", Data: []byte("1")}}},
				{Topic: "b", Key: "k", Events: []client.Event{{Type: "Moved", Data: []byte("-1")}}},
			})
		}
		var writers sync.WaitGroup
		defer writers.Wait()
		writers.Go(func() {
			for range 300 {
				if _, err := transfer(); err != nil {
					t.Error(err)
				}
			}
		})
		for i := range 100 {
			result, err := transfer()
			c.must(err)
			r := view.Request{Views: []string{"a", "b"}}
			if i%2 == 0 {
				r.After, err = position.ParseList(result.Position)
				c.must(err)
			}
			rows, _, err := n.query(t.Context(), r, fmt.Sprintf(`select (select sum(data) from a) + (select sum(data) from b),
				(select max(revision) from a) >= %d`, result.Streams[0].LastRevision))
			if err != nil || rows[0] != "0|1" {
				t.Fatalf("got %v, %v", rows, err)
			}
			if i%10 == 0 {
				c.must(c.db.RebuildView(t.Context(), "b"))
			}
		}
		foreign := view.Request{Views: []string{"a"}, After: position.List{{Shard: 1, History: 7, Offset: 1}}}
		if _, _, err := n.query(t.Context(), foreign, "select 1"); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("a position of another cluster: %v", err)
		}
	})
}

func TestAppendAfterQueryIsAppliedBeforeTheNextPoll(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "a", "Set", "1")
		n.want("v", "select key from v", "a")
		for revision := 2; revision < 6; revision++ {
			wait(time.Millisecond) // until the runner is idle
			n.want("v", "select key from v", "a")
			c.put("t", "a", "Set", "1")
			wait(time.Millisecond)
			rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}, Stale: true}, "select revision from v")
			if err != nil || !slices.Equal(rows, []string{fmt.Sprint(revision)}) {
				t.Fatalf("got %v, %v; want revision %d", rows, err, revision)
			}
		}
	})
}

func TestStaleSnapshotWithoutQuorum(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "a", "Set", "1")
		n.want("v", "select key from v", "a")
		c.Crash()
		n.Start()
		if rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}, Stale: true}, "select key from v"); err != nil || len(rows) != 1 {
			t.Errorf("got %v, %v", rows, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if rows, _, err := n.query(ctx, view.Request{Views: []string{"v"}}, "select key from v"); err == nil {
			t.Errorf("a linearizable query returned %v", rows)
		}
	})
}

func TestInvalidDefinitions(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		for fields, want := range map[string]string{
			"name: events, topic: t":                                          `name .*reserved`,
			"name: a_search, topic: t":                                        `name .*full-text`,
			"name: v, topic: t-*":                                             `topic is a pattern`,
			"name: v, topic: t, with_state: true, types: [A]":                 `types cannot`,
			"name: v, topic: t, with_state: true, where: 'true'":              `where cannot`,
			"name: v, topic: t, with_state: true, per_event: true":            `per_event cannot`,
			"name: v, topic: t, with_state: true, columns: {a: data.a}":       `columns.a .*event's data`,
			"name: v, topic: t, with_state: true, delete: \"type == 'A'\"":    `delete .*event's type`,
			"name: v, topic: t, columns: {a: state.a}":                        `columns.a .*with_state: true`,
			"name: v, topic: t, columns: {a: item.a}":                         `columns.a is not a valid expression`,
			"name: v, topic: t, columns: {a: ''}":                             `columns.a`,
			"name: v, topic: t, columns: {a: {value: data.a, type: varchar}}": `columns.a.type`,
			"name: v, topic: t, columns: {Key: data.a}":                       `columns.Key is a built-in`,
			"name: v, topic: t, columns: {a: data.a, A: data.a}":              `only in case`,
			`name: v, topic: t, columns: {"a'b": data.a}`:                     `not a valid column name`,
			"name: v, topic: t, columns: {title: data.a}, indexes: [[titel]]": `indexes\[0\] .*title`,
			"name: v, topic: t, search: [title]":                              `search lists "title"`,
			"name: v, topic: t, split: key":                                   `split .*list`,
			"name: v, topic: t, split: data.a, per_event: true":               `split cannot`,
		} {
			_, _, err := c.db.Apply(t.Context(), []client.Declarations{{Text: []byte("{kind: view, " + fields + "}")}})
			if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
				t.Errorf("%s: got %v, want %s", fields, err, want)
			}
		}
		effects, _, err := c.db.Apply(t.Context(), []client.Declarations{{Text: []byte(balancesView)}})
		if err != nil || !strings.Contains(fmt.Sprint(effects[0].Notes), "snapshot after every event") {
			t.Errorf("got %+v, %v", effects, err)
		}
	})
}
