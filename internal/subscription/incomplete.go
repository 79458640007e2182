package subscription

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
)

// incompleteReason returns a status message if the latest definition of any table is Incomplete, and otherwise "". The
// catalog may be nil.
func (c *tableCatalog) incompleteReason() string {
	if c == nil {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var first *tabledef.Table
	count := 0
	for _, tables := range c.topics {
		for _, h := range tables {
			t := h[len(h)-1].Table
			if !t.Incomplete || t.Dropped {
				continue
			}
			if count++; first == nil || t.QualifiedName() < first.QualifiedName() {
				first = t
			}
		}
	}
	if first == nil {
		return ""
	}
	others := ""
	if count > 1 {
		others = fmt.Sprintf(" (%d tables are affected)", count)
	}
	return fmt.Sprintf("the copy of %s may be incomplete, because an earlier release started to capture the table without "+
		"a key or replica identity%s; run `gesta sources resync %s`", first.QualifiedName(), others, first.Source)
}
