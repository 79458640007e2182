package view_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// pageLayer returns the layer of the node's open file.
func (m *member) pageLayer() *pages.Layer {
	conn, err := sqlite.OpenReadOnly(m.store.Catalog().Path)
	m.c.must(err)
	defer conn.Close()
	return conn.Pages()
}

// pagesTouched returns the number of pages that the node has read and written since its start, once it is idle.
func (m *member) pagesTouched() int64 {
	wait(2 * time.Second)
	reads, writes := m.pageLayer().Counts()
	return reads + writes
}

func (c *cluster) eraseCompletely(topic, key string) {
	c.t.Helper()
	c.must(c.eraseNow(topic, key))
	c.Await("the erasure is complete", func() bool { return c.erasureState(topic, key) == "erased" })
}

// expireAllButOne expires the events of a topic except the newest, and waits until the view v reflects that.
func (c *cluster) expireAllButOne(topic string) {
	c.apply("{kind: topic, name: "+topic+", keep: {events: 1}}", client.Immediately())
	c.Await("the events have expired", func() bool {
		c.skipped.Add(int64(time.Hour))
		wait(5 * time.Second)
		status, _, err := c.db.Views(c.t.Context(), "v")
		return err == nil && status[0].Rows == 1
	})
}

func (c *cluster) wantRowCount(name string, want int) {
	c.t.Helper()
	status, _, err := c.db.Views(c.t.Context(), name)
	if err != nil || status[0].Rows != uint64(want) {
		c.t.Fatalf("got %+v, %v; want %d rows", status, err, want)
	}
}

func TestCorruptValueStartsARebuild(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "a", "Set", "1234567")
		n.want("v", "select data from v", "1234567")
		wait(time.Second)
		synctest.Wait() // until nothing writes to the files
		path := n.store.Catalog().Path
		for _, name := range []string{path, path + "-wal"} {
			data, err := os.ReadFile(name)
			c.must(err)
			c.must(os.WriteFile(name, bytes.ReplaceAll(data, []byte("1234567"), []byte("9234567")), 0o600))
		}

		rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}}, "select data from v")
		if !errors.Is(err, sqlite.ErrCorrupt) {
			t.Fatalf("got %v, %v; want corruption", rows, err)
		}
		c.Await("the corruption is reported", func() bool { return n.hasProblem(health.ViewCorrupt, n.Name) })
		n.want("v", "select data from v", "1234567")
	})
}

func TestPagesTouchedDoNotGrowWithTheFile(t *testing.T) {
	measure := func(streams int) map[string]int64 {
		touched := map[string]int64{}
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n := c.members[0]
			const listed = "split: data, columns: {text: item}"
			c.apply("{kind: view, name: v, topic: t, indexes: [[item_index]], " + listed + "}")
			c.apply("{kind: view, name: searched, topic: u, search: [text], " + listed + "}")
			for i := range streams {
				var items []string
				for item := range 500 {
					items = append(items, fmt.Sprintf(`"%dw%d%s"`, i, item, strings.Repeat("x", 40)))
				}
				c.put("t", fmt.Sprint(i), "Set", "["+strings.Join(items, ",")+"]")
				c.put("u", fmt.Sprint(i), "Set", "["+strings.Join(items[:100], ",")+"]")
			}
			c.put("u", "deleted", "Set", `["one"]`)
			n.want("searched", "select count(*) from searched", fmt.Sprint(100*streams+1))
			c.must(c.db.RebuildView(t.Context(), "v")) // which leaves free pages
			c.awaitReady()
			_, err := c.db.DeleteStream(t.Context(), "u", "deleted", false)
			c.must(err)
			wait(10 * time.Second)
			// Only a write saves a table's progress. Without one, the start would apply the removal again, either before
			// or after its first wipe, and the count would depend on that order.
			for _, topic := range []string{"t", "u"} {
				c.put(topic, "one", "Set", `["one"]`)
			}
			wait(time.Second)

			n.Stop()
			n.Start()
			c.awaitReady()
			touched["a restart"] = n.pagesTouched()
			c.eraseCompletely("t", "one")
			c.wantRowCount("v", 500*streams)
			touched["an erasure"] = n.pagesTouched() - touched["a restart"]
		})
		return touched
	}
	small := measure(2)
	for operation, large := range measure(20) {
		t.Logf("%s touches %d and %d pages", operation, small[operation], large)
		if large > small[operation]*3/2 {
			t.Errorf("the cost of %s grows with the file", operation)
		}
	}
}

// The erasure of expired events removes no row, and the restart forgets that the expiry has.
func TestSearchIsClearedOnlyForAnErasure(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, columns: {text: data}, search: [text]}")
		for i, key := range []string{"erased", "kept"} {
			var words []string
			for word := range 1500 {
				words = append(words, fmt.Sprintf("%02dsecret%d%d", word%30, i, word))
			}
			c.put("t", key, "Set", fmt.Sprintf("%q", strings.Join(words, " ")))
			c.put("other", key, "Set", "1")
			c.eraseCompletely("other", key) // which seals the segment, so that it can expire
		}
		n.want("v", "select count(*) from v", "2")
		n.editFile("insert into v_search (v_search) values ('optimize')")
		c.expireAllButOne("t")
		n.want("v", "select key from v", "kept")
		n.Stop()
		n.Start()
		wait(2 * time.Second)
		n.want("v", "select count(*) > 0 from v_search_idx where instr(term, cast('secret0' as blob))", "1")
		c.eraseCompletely("t", "erased")
		if n.filesContain("secret0") != nil {
			t.Error("the files contain erased data")
		}
	})
}

func TestExpiryAndDropsDoNotEndReaders(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}\n---\n{kind: view, name: dropped, topic: t}")
		for _, key := range []string{"erased", "expired", "deleted"} {
			c.put("t", key, "Set", `"a-secret"`)
		}
		n.want("v", "select count(*) from v", "3")
		c.eraseCompletely("t", "erased") // which must not count as waiting afterwards
		conn, err := sqlite.Open(n.store.Catalog().Path)
		c.must(err)
		var interrupted atomic.Bool
		snapshot, err := n.store.Snapshot(t.Context(), view.Request{
			Views:     []string{"v"},
			Begin:     func(*tables.Catalog) error { return conn.Exec("begin; select * from v") },
			Interrupt: func(error) { interrupted.Store(true) },
		})
		c.must(err)
		_, err = c.db.DeleteStream(t.Context(), "t", "deleted", false)
		c.must(err)
		c.must(c.db.DeleteResource(t.Context(), "view", "dropped"))
		c.put("t", "kept", "Set", "1")
		c.expireAllButOne("t")
		n.want("v", "select key from v", "kept")
		wait(45 * time.Second)
		if interrupted.Load() {
			t.Error("the reader was ended")
		}
		c.must(conn.Close())
		snapshot.Release()
		c.Await("the data has left the files", func() bool { return n.filesContain("a-secret") == nil })
	})
}
