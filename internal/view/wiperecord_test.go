package view_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// A recovery reuses entry indexes. The node crashes after it has dropped a table of the old history, and before the wipe.
func TestWipeOfAnotherHistoryConfirmsNoErasure(t *testing.T) {
	for _, recorded := range []string{"t", "other"} {
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n := c.members[0]
			c.apply("{kind: view, name: dropped, topic: t}")
			c.apply("{kind: view, name: kept, topic: other}")
			c.put("t", "a", "Set", `{}`)
			c.must(c.db.DeleteResource(t.Context(), "view", "dropped"))
			wait(5 * time.Second)
			path := n.store.Catalog().Path
			n.Stop()

			reader, err := sqlite.Open(path) // its transaction blocks the wipe
			c.must(err)
			c.must(reader.Exec(`create table "@wiped" (id integer primary key, lanes);
				insert into "@wiped" values (1, '[{"topic": "` + recorded + `", "shard": 1, "history": 1, "up_to": 1000000}]');
				begin; select * from "@wiped"`))
			n.Start()
			c.must(c.eraseNow("t", "a"))
			wait(3 * time.Second)
			if state := c.erasureState("t", "a"); state != "removed" {
				t.Errorf("with a record for topic %s, the erasure is %s before the wipe", recorded, state)
			}
			c.must(reader.Close())
			c.Await("the erasure is complete", func() bool { return c.erasureState("t", "a") == "erased" })
		})
	}
}

// restartWithReader restarts the node while a read transaction blocks its first wipe. The caller closes the result.
func (m *member) restartWithReader() *sqlite.Conn {
	path := m.store.Catalog().Path
	m.Stop()
	reader, err := sqlite.Open(path)
	m.c.must(err)
	m.c.must(reader.Exec(`pragma user_version = 1; begin; select * from "@file"`))
	m.Start()
	return reader
}

func TestFirstWipeEndsReadersOnlyForAnErasure(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}\n---\n{kind: view, name: dropped, topic: u}")
		c.put("t", "a", "Set", "1")
		c.put("u", "a", "Set", "1")
		c.must(c.db.DeleteResource(t.Context(), "view", "dropped"))
		c.eraseCompletely("t", "a")
		wait(5 * time.Second)

		defer n.restartWithReader().Close()
		var interrupted atomic.Bool
		snapshot, err := n.store.Snapshot(t.Context(), view.Request{
			Stale:     true,
			Begin:     func(*tables.Catalog) error { return nil },
			Interrupt: func(error) { interrupted.Store(true) },
		})
		c.must(err)
		defer snapshot.Release()
		wait(45 * time.Second)
		if interrupted.Load() {
			t.Fatal("the reader was ended, although no erasure waits")
		}
		c.must(c.eraseNow("u", "a")) // no table is known for this topic
		c.Await("the erasure ends the reader", interrupted.Load)
	})
}

// After a deletion, the wipes of a table with a full-text index advance only for an erasure in its own topic.
func TestRestartKeepsTheReceiptOfATopicWithoutViews(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, columns: {word: type}, search: [word]}")
		c.apply("{kind: view, name: dropped, topic: u}")
		c.put("t", "a", "Set", "1")
		c.put("u", "a", "Set", "1")
		n.want("v", "select key from v", "a")
		c.must(c.db.DeleteResource(t.Context(), "view", "dropped"))
		_, err := c.db.DeleteStream(t.Context(), "t", "a", false)
		c.must(err)
		c.eraseCompletely("u", "a")
		wait(5 * time.Second)

		defer n.restartWithReader().Close()
		wait(5 * time.Second)
		if state := c.erasureState("u", "a"); state != "erased" {
			t.Errorf("after the restart, the erasure is %s", state)
		}
	})
}
