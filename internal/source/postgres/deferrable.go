package postgres

// maxDeferredKeys limits how many keys a duplicateDetector remembers for one transaction.
const maxDeferredKeys = 100_000

// duplicateDetector finds transactions in which two rows may have had the same key for a while, which a deferrable
// primary key permits. If one row takes a key before the other gives it up, the last event of that key is a deletion
// although the row exists. Only the stream uses it.
type duplicateDetector struct {
	xid      uint32
	taken    map[deferredKey]bool // the keys that the transaction has assigned
	overflow bool                 // taken is incomplete
}

type deferredKey struct {
	table uint32
	key   string
}

// suspects reports whether a change gives up a key that its transaction may have assigned to another row.
func (d *duplicateDetector) suspects(c *Change, at changePos) bool {
	if d.taken == nil || d.xid != at.xid {
		*d = duplicateDetector{xid: at.xid, taken: map[deferredKey]bool{}, overflow: at.resumed}
	}
	c.Complete()
	changesKey := c.Op == opUpdate && c.ChangesKey()
	if (changesKey || c.Op == opDelete) && (d.overflow || d.taken[deferredKey{c.Relation.ID, c.Relation.RowID(c.Old)}]) {
		return true
	}
	if d.overflow = d.overflow || len(d.taken) == maxDeferredKeys; !d.overflow && (changesKey || c.Op == opInsert) {
		d.taken[deferredKey{c.Relation.ID, c.Relation.RowID(c.New)}] = true
	}
	return false
}
