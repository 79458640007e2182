package view_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestListingWaitsOnceForUncountedTables(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply("{kind: view, name: a, topic: t}\n---\n{kind: view, name: b, topic: t}")
		c.put("t", "k", "Set", "{}")
		c.awaitReady()
		// The count of a table that has another name never ends.
		c.members[0].editFile(`update "@tables" set progress = json_remove(progress, '$.base');
			alter table a rename to a2; alter table b rename to b2`)
		wait(30 * time.Second)
		began := time.Now()
		all, _, err := c.db.Views(t.Context(), "")
		c.must(err)
		if waited := time.Since(began).Round(time.Second); waited != 4*time.Second {
			t.Errorf("the listing waited for %s, want 4s", waited)
		}
		if got := strings.Count(fmt.Sprint(all), "until this node has counted them"); got != 2 {
			t.Errorf("got %+v, want a warning for each view", all)
		}
	})
}
