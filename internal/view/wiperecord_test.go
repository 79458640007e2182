package view_test

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/view/sqlite"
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
