package postgres

import "slices"

// partitionIdentities tracks the replica identities of one table's partitions, as the stream has announced them.
//
// PostgreSQL logs an old row according to the identity of its partition, but labels it according to the identity of
// the table, and sends NULL for the columns that it has not logged. A change does not name its partition. However, each
// partition is announced before its first change and after it is altered, so a change has one of these identities.
type partitionIdentities struct {
	byLeaf  map[uint32]*partialIdentity // by partition OID
	partial []*partialIdentity          // the distinct values of byLeaf
}

// partialIdentity is a replica identity other than FULL.
type partialIdentity struct {
	omitted []string // the sorted names of the columns that old rows lack
	leaves  int      // the number of partitions that have it
}

// record stores the identity in a partition's Relation message.
func (p *partitionIdentities) record(leaf *Relation) {
	if was := p.byLeaf[leaf.ID]; was != nil {
		was.leaves--
		delete(p.byLeaf, leaf.ID)
		p.partial = slices.DeleteFunc(p.partial, func(id *partialIdentity) bool { return id.leaves == 0 })
	}
	var omitted []string
	for _, c := range leaf.Columns {
		if !c.Key {
			omitted = append(omitted, c.Name)
		}
	}
	if leaf.Identity == 'f' || len(omitted) == len(leaf.Columns) { // without an identity, it has only inserts
		return
	}
	slices.Sort(omitted)
	i := slices.IndexFunc(p.partial, func(id *partialIdentity) bool { return slices.Equal(id.omitted, omitted) })
	if i < 0 {
		i = len(p.partial)
		p.partial = append(p.partial, &partialIdentity{omitted: omitted})
	}
	p.partial[i].leaves++
	p.byLeaf[leaf.ID] = p.partial[i]
}

// markUnsent marks the NULLs of an old row that may stand for values that were not logged. It reports whether the
// change is known to identify the row that it replaces, if any. p is nil for a table that is not partitioned.
func (p *partitionIdentities) markUnsent(c *Change) (identified bool) {
	if p == nil || c.Op != opUpdate && c.Op != opDelete {
		return true
	}
	keyed := len(c.Relation.KeyOrder) > 0
	identified = keyed || c.Old != nil && !c.OldIsKey
	for _, id := range p.partial {
		if !id.canProduce(c) {
			continue
		}
		if !keyed || slices.ContainsFunc(c.Relation.KeyOrder, id.omits) {
			identified = false
		}
		for i := range c.Old {
			if id.omits(c.Relation.Columns[i].Name) {
				c.Old[i].Kind = cellUnchanged
			}
		}
	}
	return identified
}

func (id *partialIdentity) omits(column string) bool {
	_, found := slices.BinarySearch(id.omitted, column)
	return found
}

// canProduce reports whether a change can come from a partition with this identity.
func (id *partialIdentity) canProduce(c *Change) bool {
	for i := range c.Old {
		if c.Old[i].Kind == cellText && id.omits(c.Relation.Columns[i].Name) {
			return false
		}
	}
	return true
}

// hasNewKey reports whether a change has a new row with a complete key.
func hasNewKey(c *Change) bool {
	for i := range c.New {
		if c.Relation.Columns[i].Key && c.New[i].Kind != cellText {
			return false
		}
	}
	return c.New != nil && len(c.Relation.KeyOrder) > 0
}
