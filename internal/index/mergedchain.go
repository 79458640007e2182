package index

import (
	"path"
	"slices"
	"sort"
)

// mergedChain is a list of merged tables of one kind. They cover a prefix of the ingested segments, in consecutive
// ranges.
type mergedChain struct {
	merged   []*mergedTable
	outdated []int // per merged table, segments compacted since; if any, its topic counts are wrong
	covered  int   // number of segments under merged tables; none has an active table
	dropped  int   // number of dropped segments under the first merged table
}

// mergedKind is a kind of merged table. Its value is the extension of the file names.
type mergedKind string

const (
	streamTables  mergedKind = ".merged"
	tagTables     mergedKind = ".tags"
	postingTables mergedKind = ".postings"
)

// mergedKinds lists the kinds in the order of their priority for merging.
var mergedKinds = [...]mergedKind{streamTables, tagTables, postingTables}

// newChain returns the chain of the given tables. It omits those whose segments have all been dropped.
func newChain(sealed []*segment, merged []*mergedTable) mergedChain {
	for len(merged) > 0 && (len(sealed) == 0 || merged[0].last().Segment < sealed[0].Segment) {
		merged = merged[1:]
	}
	c := mergedChain{merged: merged}
	if len(merged) > 0 {
		c.dropped = merged[0].countBefore(sealed[0].Segment)
	}
	for i, m := range merged {
		n := c.coveredCount(i)
		c.outdated = append(c.outdated, m.outdated(sealed[c.covered:c.covered+n]))
		c.covered += n
	}
	return c
}

// coveredCount returns the number of ingested segments that merged table i covers.
func (c *mergedChain) coveredCount(i int) int {
	if i == 0 {
		return len(c.merged[0].covers) - c.dropped
	}
	return len(c.merged[i].covers)
}

// mergedBefore returns the merged tables that remain valid when segment changes.
func (c *mergedChain) mergedBefore(segment uint64) []*mergedTable {
	i := slices.IndexFunc(c.merged, func(m *mergedTable) bool { return m.last().Segment >= segment })
	if i < 0 {
		return c.merged
	}
	return c.merged[:i:i]
}

// mergedOver returns the merged table that covers an ingested segment, or nil if there is none yet.
func (c *mergedChain) mergedOver(segment uint64) *mergedTable {
	i := sort.Search(len(c.merged), func(i int) bool { return c.merged[i].last().Segment >= segment })
	return at(c.merged, i)
}

// chain returns the view's merged tables of a kind.
func (v *view) chain(kind mergedKind) *mergedChain {
	switch kind {
	case tagTables:
		return &v.tags
	case postingTables:
		return &v.postings
	}
	return &v.mergedChain
}

// withChain returns a view with other merged tables of a kind.
func (v *view) withChain(kind mergedKind, merged []*mergedTable) *view {
	next := *v
	*next.chain(kind) = newChain(v.sealed, merged)
	return &next
}

// withoutMerged returns a view without the merged tables that cover a segment or a later one.
func (v *view) withoutMerged(segment uint64) *view {
	for _, kind := range mergedKinds {
		v = v.withChain(kind, v.chain(kind).mergedBefore(segment))
	}
	return v
}

// allMerged returns the merged tables of all kinds.
func (v *view) allMerged() []*mergedTable {
	return slices.Concat(v.merged, v.tags.merged, v.postings.merged)
}

// isMergedFile reports whether a file name is that of a merged table.
func isMergedFile(name string) bool {
	return slices.Contains(mergedKinds[:], mergedKind(path.Ext(name)))
}
