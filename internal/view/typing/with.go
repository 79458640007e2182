package typing

import (
	"fmt"
	"slices"

	"github.com/sqlc-dev/meyer/ast"
)

// withClause holds the tables of a WITH clause, which may refer to each other in any order.
type withClause struct {
	parent *withClause
	tables map[string]*commonTable
}

// commonTable is a common table expression. As in SQLite, its names are resolved where it is used, if anywhere.
type commonTable struct {
	relation
	node *ast.CTE
	with *withClause
	// outer is the scope for which the relation has been inferred.
	outer *scope
	// active is set during inference, and recursive if the table was used meanwhile.
	active, recursive bool
}

func newWithClause(node *ast.With, parent *withClause) *withClause {
	w := &withClause{parent, map[string]*commonTable{}}
	for _, t := range node.CTEs {
		w.tables[fold(t.Name.Name)] = &commonTable{node: t, with: w}
	}
	return w
}

func (w *withClause) find(name string) *commonTable {
	for ; w != nil; w = w.parent {
		if t := w.tables[name]; t != nil {
			return t
		}
	}
	return nil
}

func (t *commonTable) setColumns(columns []*column) {
	t.columns = columns
	for i := range min(len(columns), len(t.node.Columns)) {
		columns[i].name = t.node.Columns[i].Name
	}
}

// commonTable returns the columns of t. For a recursive table, it repeats the inference until their types are stable.
func (r *rewriter) commonTable(t *commonTable, outer *scope) []*column {
	if t.active {
		t.recursive = true
		return t.columns
	}
	earlier := t.sql
	if earlier != "" && t.outer == outer {
		return t.columns
	}
	t.active = true
	t.outer = outer
	t.columns = nil
	sameTraits := func(a, b *column) bool { return a.traits == b.traits }
	for stable := false; !stable && r.err == nil; {
		rows := r.query(t.node.Select, environment{outer, t.with}, t)
		stable = !t.recursive || slices.EqualFunc(rows.columns, t.columns, sameTraits)
		t.edit = rows.edit
		t.setColumns(rows.columns)
	}
	t.active = false
	if earlier != "" && earlier != t.sql {
		r.fail(fmt.Errorf("the types in %.60s depend on where it is used", t.node.Name.Raw))
	}
	return t.columns
}
