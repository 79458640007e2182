package typing

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

var errWidth = errors.New("its rows differ in their number of columns")

// relation is an edited query and its result columns.
type relation struct {
	edit
	columns []*column
}

// core is one SELECT of a compound, or one row of VALUES.
type core struct {
	scope
	node    *ast.SelectQuery // nil for VALUES
	outputs []*output
	joins   []joinCondition
	edits   []edit
}

// joinCondition is an ON clause. The field right is the result of innerSide.
type joinCondition struct {
	on    ast.Expr
	right []*source
}

// output is a result column of a core.
type output struct {
	value
	// inferred is the value before it was converted to the type of the compound.
	inferred value
	name     string
	node     *ast.ResultColumn
	// starred is set if the column comes from *.
	starred *column
}

// starPlaceholder represents a column of * until it turns out that it must be written out.
const starPlaceholder = "\x00"

// query edits a SELECT statement. If it defines a common table, self is that table.
func (r *rewriter) query(q *ast.SelectStmt, env environment, self *commonTable) relation {
	if q.With != nil {
		r.spend(nodeWork * len(q.With.CTEs))
		env.with = newWithClause(q.With, env.with)
	}
	var cores []*core
	for _, node := range q.Cores {
		if !r.spend(nodeWork) {
			return relation{}
		}
		switch node := node.(type) {
		case *ast.SelectQuery:
			cores = append(cores, r.selectList(node, env))
		case *ast.ValuesClause:
			for _, list := range node.Rows {
				cores = append(cores, r.valuesRow(list, env))
			}
		}
		if self != nil && self.columns == nil {
			self.setColumns(r.unite(cores))
		}
	}
	columns := r.unite(cores)
	if r.err != nil {
		return relation{}
	}
	r.checkDuplicates(q, cores)
	r.traceQuery(q, columns)
	// SQLite declares the types of a statement's first SELECT, but those of a subquery's last.
	declaring := cores[len(cores)-1]
	if q == r.root {
		declaring = cores[0]
	}
	for i, c := range columns {
		c.declared = declaring.outputs[i].inferred.declared
		c.parsed = c.parsed && len(cores) == 1 && !declaring.isSorted() // a temporary table stores only the text
	}
	var edits []edit
	for _, c := range cores {
		edits = append(edits, r.clauses(c, cores)...)
	}
	if q.With != nil {
		for _, t := range env.with.tables {
			edits = append(edits, t.edit)
		}
	}
	return relation{r.splice(q.Span, edits...), columns}
}

// checkDuplicates checks the columns that DISTINCT or a compound operator compares.
func (r *rewriter) checkDuplicates(q *ast.SelectStmt, cores []*core) {
	isSet := slices.ContainsFunc(q.Ops, func(op ast.CompoundOp) bool { return !op.All })
	for _, c := range cores {
		if isSet || (c.node != nil && c.node.Distinct == ast.DistinctDistinct) {
			for i, o := range c.outputs {
				r.use(opEquality, o.inferred)
				if !isSet {
					r.groupMembers(i, c)
				}
			}
		}
	}
	for i, op := range q.Ops {
		if op.Op != "UNION" {
			r.checkSetNotations(cores[i], cores[i+1])
		}
	}
	if isSet {
		for i, o := range cores[0].outputs {
			r.use(opEquality, o.value)
			r.groupMembers(i, cores...)
		}
	}
}

func (r *rewriter) valuesRow(list []ast.Expr, env environment) *core {
	c := &core{scope: scope{environment: env, ranges: findRanges(r, nil, list...)}}
	for i, v := range r.exprs(&c.scope, list...) {
		c.outputs = append(c.outputs, &output{inferred: v, name: "column" + strconv.Itoa(i+1)})
	}
	return c
}

// selectList infers the sources and the result columns of a SELECT.
func (r *rewriter) selectList(q *ast.SelectQuery, env environment) *core {
	c := &core{scope: scope{environment: env, ranges: findRanges(r, q.Windows, q)}, node: q}
	r.from(q.From, c)
	for _, node := range q.Columns {
		star, ok := node.Expr.(*ast.Star)
		if !ok {
			v := r.expr(node.Expr, &c.scope)
			r.checkSubscript(node, v)
			c.outputs = append(c.outputs, &output{inferred: v, name: r.nameOf(node), node: node})
			continue
		}
		table := ""
		if star.Table != nil {
			table = fold(star.Table.Name)
		}
		for _, src := range c.sources {
			if src.isNamed(table) && r.spend(columnWork*len(src.columns)) {
				r.addStar(c, node, src, table != "")
			}
		}
	}
	return c
}

func (r *rewriter) addStar(c *core, node *ast.ResultColumn, src *source, qualified bool) {
	for _, col := range src.columns {
		if col.hidden || (col.merged && !qualified) {
			continue
		}
		v := r.extractedItem(col.value(edit{sql: starPlaceholder}), node.Span)
		if col.shared != nil && !qualified {
			v = *col.shared
		}
		c.outputs = append(c.outputs, &output{inferred: v, name: col.name, node: node, starred: col})
	}
}

// nameOf returns the name by which an enclosing query refers to a result column.
func (r *rewriter) nameOf(node *ast.ResultColumn) string {
	if node.Alias != nil {
		return node.Alias.Name
	}
	switch e := uncollate(node.Expr).(type) {
	case *ast.Ident:
		return e.Name
	case *ast.QualifiedRef:
		return e.Parts[len(e.Parts)-1].Name
	}
	return r.original(spanOf(node.Expr)).sql
}

// unite converts the outputs of all cores to common types, and returns the columns of the result.
func (r *rewriter) unite(cores []*core) (columns []*column) {
	first := cores[0]
	if slices.ContainsFunc(cores, func(c *core) bool { return len(c.outputs) != len(first.outputs) }) {
		r.fail(errWidth)
		return nil
	}
	values := make([]value, len(cores))
	for i, o := range first.outputs {
		for j, c := range cores {
			values[j] = c.outputs[i].inferred
		}
		col := &column{traits: o.inferred.traits, name: o.name, collation: o.inferred.collation}
		col.inherited = o.inferred.namedCollation()
		common := col.origin
		if !every(values, func(v value) bool { return v.origin == common }) {
			common = r.combine(values)
		}
		if len(cores) > 1 {
			common.lostScale = r.choiceLosesScale(commonType(values), values)
		}
		if !every(values, func(v value) bool { return v.withoutOrigin() == col.withoutOrigin() }) {
			col.traits = convert(values, commonType(values))
			col.affinity = every(values, func(v value) bool { return v.affinity })
			col.onlyText = every(values, func(v value) bool { return v.onlyText || v.typ == Text || v.typ == Null })
		}
		if len(cores) > 1 && col.typ == Unknown {
			col.notation = commonNotation(values)
		}
		common.keepsFraction = common.keepsFraction || (col.typ == number && anyIs(values, Real))
		col.origin = common
		col.indexed = col.indexed && len(cores) == 1 && first.keepsIndexes()
		for j, c := range cores {
			col.version = col.version.or(c.outputs[i].inferred.version)
			v := values[j]
			v.origin = common
			if v.typ != col.typ && v.declared == Unknown {
				v.typ = col.typ // the other cores have text that does not fit this one's collation
			}
			c.outputs[i].value = v.ordered()
			col.spreads = col.spreads || c.outputs[i].spreads
		}
		columns = append(columns, col)
	}
	return columns
}

func (c *core) isSorted() bool { return c.node != nil && len(c.node.OrderBy) > 0 }

// keepsIndexes reports whether a join with the core can search the indexes of its table.
func (c *core) keepsIndexes() bool {
	q := c.node
	return q != nil && len(c.sources) == 1 && q.GroupBy == nil && q.Limit == nil && q.Distinct != ast.DistinctDistinct
}

// clauses returns all edits of a core, once its outputs have their final types.
func (r *rewriter) clauses(c *core, compound []*core) (edits []edit) {
	q, s := c.node, &c.scope
	if q == nil {
		for _, o := range c.outputs {
			edits = append(edits, o.edit)
		}
		return edits
	}
	s.aliases = map[string]value{}
	for _, o := range slices.Backward(c.outputs) {
		if o.node.Alias != nil {
			s.aliases[fold(o.name)] = o.alias()
		}
	}
	for _, src := range c.sources {
		src.edits = append(src.edits, r.tableArguments(src, s)...)
		for _, arg := range src.ref.Args {
			r.selectBy(r.traced[arg])
		}
	}
	for _, j := range c.joins {
		edits = append(edits, r.filter(j.on, s, j.right)...)
	}
	edits = append(edits, r.filter(q.Where, s, nil)...)
	for _, e := range q.GroupBy {
		edits = append(edits, r.groupBy(e, c))
	}
	edits = append(edits, r.predicate(q.Having, s).edit)
	r.checkHavingNames(q.Having, c)
	for _, term := range q.OrderBy {
		edits = append(edits, r.orderBy(term.Expr, compound))
	}
	for _, w := range q.Windows {
		edits = append(edits, r.window(w, s))
	}
	if q.Limit != nil {
		edits = append(edits, editsOf(r.plainExprs(s, opArithmetic, q.Limit.Count, q.Limit.Offset))...)
	}
	edits = append(edits, r.outputEdits(c)...)
	for _, src := range c.sources {
		edits = append(edits, r.sourceEdits(src)...)
	}
	return append(edits, c.edits...)
}

// alias returns a reference to o from another clause of its core. It reverses the conversion for a compound.
func (o *output) alias() value {
	v := o.replace(o.typ, sqlite.Quote(fold(o.name)))
	v.traits = o.traits
	switch {
	case o.typ == o.inferred.typ:
		v.collated = true
		if !o.spreads {
			v.column = o.column
		}
	case o.inferred.typ == Decimal:
		v.typ = Unknown
		v = v.decimal()
	default:
		v = v.plain()
		v.typ = o.inferred.typ
		v.stored = false
	}
	v.origin = o.inferred.origin
	v.version = o.inferred.version
	return v
}

// outputEdits returns the edits of a select list. Edited columns keep their names.
func (r *rewriter) outputEdits(c *core) (edits []edit) {
	expand := slices.ContainsFunc(c.sources, func(src *source) bool { return len(src.added) > 0 }) ||
		slices.ContainsFunc(c.outputs, func(o *output) bool { return o.starred != nil && o.sql != starPlaceholder })
	stars := map[ast.Span][]string{}
	for _, o := range c.outputs {
		as := " as " + sqlite.Quote(o.name)
		switch {
		case o.starred != nil && expand:
			sql := strings.Replace(o.sql, starPlaceholder, o.starred.qualified().sql, 1)
			stars[o.node.Span] = append(stars[o.node.Span], sql+as)
		case o.starred != nil, r.unchanged(o.edit):
		case o.node.Alias == nil:
			edits = append(edits, edit{o.span, o.sql + as})
		default:
			edits = append(edits, o.edit)
		}
	}
	for span, list := range stars {
		edits = append(edits, edit{span, strings.Join(list, ", ")})
	}
	return edits
}
