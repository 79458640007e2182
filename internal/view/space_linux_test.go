package view_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// allocated returns the disk space that the file of the views and its log take.
func (m *member) allocated() (bytes int64) {
	for _, suffix := range []string{"", "-wal"} {
		var stat syscall.Stat_t
		m.c.must(syscall.Stat(m.store.Catalog().Path+suffix, &stat))
		bytes += stat.Blocks * 512
	}
	return bytes
}

func TestDroppedTablesReturnTheirSpace(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		const size = 2 << 20
		for i := range 64 {
			c.put("t", fmt.Sprint(i), "Set", `{"text":"`+strings.Repeat("x", size/64)+`"}`)
		}
		awaitSpace := func(limit int64) {
			c.awaitReady()
			c.Await("the space is returned", func() bool { return n.allocated() < limit })
			n.wantIntact()
		}
		c.apply("{kind: view, name: small, topic: t, columns: {n: size(data.text)}}\n---\n{kind: view, name: large, topic: t}")
		n.want("large", "select count(*) from large", "64")
		c.must(c.db.RebuildView(t.Context(), "large"))
		awaitSpace(size * 3 / 2)
		n.want("large", "select sum(length(data ->> 'text')) from large", fmt.Sprint(size))
		c.must(c.db.DeleteResource(t.Context(), "view", "large"))
		awaitSpace(size / 4)
		n.want("small", "select count(*) from small", "64")
	})
}
