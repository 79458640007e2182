package declared

import (
	"cmp"
	"slices"
)

// A comparison has three steps, which makes it exact for recursive unions. It first builds a graph with a node for
// each variant of the writer and type of the reader that occur at the same path. It then rates the nodes, starting from
// the assumption that all fit. Finally, it follows the best match of each node, and lists the differences.

// maxCompareSteps bounds a comparison, whose graph can be quadratic in the size of the types.
const maxCompareSteps = 1 << 20

// nodeSteps is the cost of a node or a match, relative to that of comparing a name or a value.
const nodeSteps = 8

// Unaccepted returns what writer may write and reader rejects or does not list. It skips the parts that are opaque in
// either type, and ignores aliases. A long list is truncated, but keeps some differences of each reason.
func Unaccepted(writer, reader *Type) []Difference {
	c := comparison{budget: maxCompareSteps, byPair: map[pair]*node{}}
	roots := c.edges("", writer, reader)
	for i := 0; i < len(c.nodes) && !c.exhausted(); i++ {
		c.expand(c.nodes[i])
	}
	c.rate()
	e := explanation{listed: map[Difference]bool{}, counts: map[Difference]int{}}
	e.follow(roots, "")
	slices.SortStableFunc(e.found, byPath)
	if c.exhausted() {
		return append(e.found, Difference{Reason: TooComplex})
	}
	return e.found
}

func byPath(a, b Difference) int { return cmp.Compare(a.Path, b.Path) }

// Changes returns the differences between two types in both directions.
func Changes(old, next *Type) []Difference {
	changes := Unaccepted(old, next)
	for _, d := range Unaccepted(next, old) {
		isRepeated := d.Reason == Renamed || (d.Reason == TooComplex && slices.Contains(changes, d))
		if !isRepeated {
			d.Added = true
			changes = append(changes, d)
		}
	}
	addedOrRemoved := map[string]bool{}
	for _, d := range changes {
		if d.Reason == UnknownField {
			addedOrRemoved[d.Path] = true
		}
	}
	slices.SortStableFunc(changes, byPath)
	return slices.DeleteFunc(changes, func(d Difference) bool {
		return d.Reason == MissingField && addedOrRemoved[d.Path]
	})
}

// Equal reports whether two types have no known difference. It is not transitive, since an opaque part equals any.
func Equal(a, b *Type) bool {
	return !slices.ContainsFunc(Changes(a, b), func(d Difference) bool { return d.Reason != TooComplex })
}

type comparison struct {
	budget
	byPair map[pair]*node
	nodes  []*node // breadth first
}

type pair struct {
	writer *Variant
	reader *Type
}

// node is the comparison of a pair. It has a match for each variant of the reader that could accept the writer's.
type node struct {
	pair
	matches []match
	fit     Fit
	parents []*node

	visits  int
	isAbove bool // it is on the path that is being explained
}

// match is the comparison of two variants: their own differences, with relative paths, and those of their children.
type match struct {
	differences []Difference
	children    []edge
}

type edge struct {
	step string
	node *node
}

func (m *match) add(d Difference) { m.differences = append(m.differences, d) }

// rate returns the fit of a match, and the number of its parts that differ.
func (m *match) rate() (fit Fit, parts int) {
	for _, d := range m.differences {
		fit = max(fit, d.fit())
	}
	for _, child := range m.children {
		fit = max(fit, child.node.fit)
		if child.node.fit != Fits {
			parts++
		}
	}
	return fit, parts + len(m.differences)
}

// best returns the match that fits best. A node without matches was not expanded, and is assumed to fit.
func (n *node) best() (best match, fit Fit) {
	fewest := 0
	for i, m := range n.matches {
		if f, parts := m.rate(); i == 0 || f < fit || (f == fit && parts < fewest) {
			best, fit, fewest = m, f, parts
		}
	}
	return best, fit
}

// edges returns an edge for each variant of writer that can be compared with reader.
func (c *comparison) edges(step string, writer, reader *Type) (edges []edge) {
	c.spend(len(writer.variants()) + len(reader.variants()))
	if writer == reader || c.exhausted() || reader.IsOpaque() {
		return nil
	}
	for _, v := range writer.variants() {
		if v.Class == Opaque {
			continue
		}
		p := pair{v, reader}
		if c.byPair[p] == nil {
			c.spend(nodeSteps)
			c.byPair[p] = &node{pair: p}
			c.nodes = append(c.nodes, c.byPair[p])
		}
		edges = append(edges, edge{step, c.byPair[p]})
	}
	return edges
}

// expand sets the matches of a node, unless the budget does not suffice to find them all.
func (c *comparison) expand(n *node) {
	matches := c.matches(n.writer, n.reader)
	if c.exhausted() {
		return
	}
	n.matches = matches
	for _, m := range matches {
		for _, child := range m.children {
			child.node.parents = append(child.node.parents, n)
		}
	}
}

// rate sets the fit of all nodes. Each round revisits the parents of the nodes whose fit has become worse.
func (c *comparison) rate() {
	for round := c.nodes; len(round) > 0; {
		var next []*node
		queued := map[*node]bool{}
		for _, n := range slices.Backward(round) {
			_, fit := n.best()
			if fit == n.fit {
				continue
			}
			n.fit = fit
			for _, parent := range n.parents {
				if !queued[parent] && parent.fit < fit {
					queued[parent] = true
					next = append(next, parent)
				}
			}
		}
		round = next
	}
}

// explanation collects the differences of rated nodes.
type explanation struct {
	found  []Difference
	listed map[Difference]bool
	counts map[Difference]int // by Reason and Optional
}

func (e *explanation) follow(edges []edge, path string) {
	for _, edge := range edges {
		n := edge.node
		if n.fit == Fits || n.isAbove || n.visits == maxVisits {
			continue
		}
		at := descend(path, edge.step)
		best, _ := n.best()
		for _, d := range best.differences {
			e.add(d, at)
		}
		n.visits++
		n.isAbove = true
		e.follow(best.children, at)
		n.isAbove = false
	}
}

func (e *explanation) add(d Difference, path string) {
	group := Difference{Reason: d.Reason, Optional: d.Optional}
	if e.counts[group] == maxPaths {
		return
	}
	d.Path = join(path, d.Path)
	if !e.listed[d] {
		e.listed[d] = true
		e.counts[group]++
		e.found = append(e.found, d)
	}
}
