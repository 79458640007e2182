package exprcheck

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// After a rename, an expression reads both names:
//
//	has(state.place) ? state.place : state.seat
//	has(state.place) || has(state.seat)
//
// An empty cluster has never seen the state that had seat, but must accept the same build as production. A missing field
// is therefore no mistake if its alternative exists. checkVersions still requires one of the names in every version.

// readList holds reads in the order of their evaluation.
type readList []read

func (r read) exists() bool { return r.presence >= declared.Dynamic }

// presenceTests returns the tests of fields in a condition for which a field that exists favors an outcome. In
// has(data.a) && !has(data.b), that is the first test for true, and the second for false.
func presenceTests(n *filter.Syntax, outcome bool) []*filter.Syntax {
	switch {
	case isCall("!")(n):
		return presenceTests(n.Args[0], !outcome)
	case isCall("&&", "||")(n):
		return slices.Concat(presenceTests(n.Args[0], outcome), presenceTests(n.Args[1], outcome))
	case outcome && (n.Form == filter.FormHas || isCall("in")(n)):
		return []*filter.Syntax{n}
	}
	return nil
}

// markOperands marks the tests in && or || of which each can decide the result, if one of their fields exists.
func (all readList) markOperands(n *filter.Syntax, deciding bool) {
	tests := presenceTests(n, deciding)
	if slices.ContainsFunc(all, func(r read) bool { return r.exists() && slices.Contains(tests, r.node) }) {
		all.markWithin(tests...)
	}
}

// markBranches marks the reads of a conditional that chooses between two fields, if one of them exists.
func (all readList) markBranches(n *filter.Syntax) {
	for _, test := range presenceTests(n.Args[0], true) {
		all.markChoice(test, n.Args[1], n.Args[2])
	}
	for _, test := range presenceTests(n.Args[0], false) {
		all.markChoice(test, n.Args[2], n.Args[1])
	}
}

// markChoice implements markBranches for one test, which selects guarded if its field exists.
func (all readList) markChoice(test, guarded, fallback *filter.Syntax) {
	// The branch must read the tested field. has(data.paid) ? data.total : data.totl is not a choice between names.
	usesTested := func(r read) bool { return r.node == test && all.findsWithin(guarded, r.path) }
	if slices.ContainsFunc(all, usesTested) {
		all.markWithin(fallback)
	}
	// Only the fallback may read the alternative. In has(data.tpi) ? data.net + data.tpi : data.net, there is none.
	replacesTested := func(r read) bool { return r.exists() && r.isWithin(fallback) && !namesField(guarded, r) }
	if slices.ContainsFunc(all, replacesTested) {
		all.markWithin(test)
	}
}

// namesField reports whether a node names the same member as a read, even if the input does not reach that node.
func namesField(n *filter.Syntax, r read) bool {
	return n.Contains(func(inner *filter.Syntax) bool { return isSameMember(inner, r.node) })
}

// isSameMember reports whether two nodes select or test the same path.
func isSameMember(a, b *filter.Syntax) bool {
	isStep := func(n *filter.Syntax) bool { return n.Form == filter.FormMember || n.Form == filter.FormHas }
	if isStep(a) && isStep(b) {
		return a.Name == b.Name && isSameMember(a.Args[0], b.Args[0])
	}
	return a.Form == b.Form && a.Name == b.Name
}

// findsWithin reports whether a node has found a path.
func (all readList) findsWithin(n *filter.Syntax, path string) bool {
	return slices.ContainsFunc(all, func(r read) bool { return r.exists() && r.path == path && r.isWithin(n) })
}

// markWithin sets hasAlternative in the reads of some nodes.
func (all readList) markWithin(nodes ...*filter.Syntax) {
	for i := range all {
		if slices.ContainsFunc(nodes, all[i].isWithin) {
			all[i].hasAlternative = true
		}
	}
}
