package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/internal/view/pages"
)

const (
	otherView   = "{kind: view, name: other, topic: other}"
	pagesPerMiB = (1 << 20) / pages.PageBytes
)

// putLongTexts appends 32 events for each MiB.
func (c *cluster) putLongTexts(mib int) {
	for i := range 32 * mib {
		c.put("t", fmt.Sprint(i), "Set", `"`+strings.Repeat("x", 32<<10)+`"`)
	}
}

func TestBuildYieldsOnlyToQueries(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(otherView)
		c.putLongTexts(4)
		build := func(name string) (largest int) {
			largest, _ = n.commitSizes(func() { c.apply("{kind: view, name: " + name + ", topic: t, per_event: true}") })
			return largest
		}
		if got := build("idle"); got < 4*pagesPerMiB {
			t.Errorf("on an idle node, the largest transaction has %d pages, want all rows in one", got)
		}
		n.onMapped.Store(new(n.store.SimulateWaitingQuery)) // after the runner has read its first batch
		if got := build("busy"); got > 2*pagesPerMiB {
			t.Errorf("while a query waits, a transaction has %d pages, want about %d", got, pagesPerMiB)
		}
		n.want("busy", "select count(*) from (select * from busy intersect select * from idle)", "128")
		c.wantRowCount("busy", 128)
		n.wantIntact()
	})
}

func TestDropOfLongRowsYieldsAfterFewPages(t *testing.T) {
	withBatching(t, maintain.Batching{LargePages: 4}, func(t *testing.T, c *cluster, n *member) {
		c.apply(otherView + "\n---\n" + textView("indexes: [[text]]"))
		c.putTexts("short", 20)
		c.putLongTexts(2)
		n.want("v", "select count(*) from v", "84")
		largest, _ := n.commitSizes(func() {
			n.store.SimulateWaitingQuery()
			c.must(c.db.DeleteResource(t.Context(), "view", "v"))
			c.Await("the view is gone", func() bool { return n.store.Catalog().Tables["v"] == nil })
		})
		if largest > pagesPerMiB/2 {
			t.Errorf("a transaction has %d pages, want at most %d", largest, pagesPerMiB/2)
		}
		n.wantIntact()
	})
}
