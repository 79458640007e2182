package typing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// environment holds the names that a query inherits.
type environment struct {
	outer *scope
	with  *withClause
}

// scope holds the names of one SELECT.
type scope struct {
	environment
	sources []*source
	// aliases has the result columns with AS. They are visible in all clauses but the select list.
	aliases map[string]value
	// ranges is the result of findRanges.
	ranges map[*ast.WindowDef]*rangeOrder
	// filtering is set while ON or WHERE is edited.
	filtering bool
	// equalities has the comparisons of two columns that have been edited; see disjunction.go.
	equalities map[*ast.BinaryExpr]columnEquality
}

// inside returns the environment of a subquery in an expression.
func (s *scope) inside() environment { return environment{s, s.with} }

// source is a table or a subquery in FROM.
type source struct {
	ref *ast.TableRef
	// name and group qualify the columns. A group is the alias of a join in parentheses.
	name, group string
	columns     []*column
	isTable     bool
	replaced    bool // see Options.Replace
	// edits lie within the item, before its ON or USING.
	edits []edit
	// added lists the columns of addColumn.
	added []string
}

// column is a column of a source or of a query's result.
type column struct {
	traits
	name, folded string
	source       *source
	hidden       bool
	// selected is set for a built-in column once the select list has named it.
	selected bool
	// fewNulls and mostlyNulls are set only for the column of a table.
	fewNulls, mostlyNulls bool
	// spreads and collation are those of the expression in a subquery.
	spreads   bool
	collation string
	// inherited is the collation that the statement's author has named for the column, in a subquery at any depth.
	inherited string
	// merged is set for the right column of USING. If that has been replaced with ON, the left column has the meaning of
	// the unqualified name in shared.
	merged bool
	shared *value
}

func (c *column) value(e edit) value {
	v := value{edit: e, traits: c.traits, column: c, collated: true}
	v.parsed = false
	return v
}

func (c *column) unqualified() value { return c.value(edit{sql: sqlite.Quote(c.name)}) }

// qualified returns an unambiguous reference to c. It names a subquery that has no alias.
func (c *column) qualified() value {
	if c.source.name == "" {
		c.source.name = "@" + strconv.Itoa(c.source.ref.Pos())
	}
	return c.value(edit{sql: sqlite.Quote(c.source.name) + "." + sqlite.Quote(c.name)})
}

func (src *source) isNamed(name string) bool {
	return name == "" || name == src.name || name == src.group
}

// find returns the first column with a name, or nil. SQLite has already refused ambiguous names.
func (r *rewriter) find(sources []*source, table, name string) (found *column) {
	for _, src := range sources {
		if !src.isNamed(table) || !r.spend(nameWork*len(src.columns)) {
			continue
		}
		for _, c := range src.columns {
			if c.folded == name && (found == nil || (found.hidden && !c.hidden)) {
				found = c
			}
		}
	}
	return found
}

// resolve returns the column that e names, or else the expression that it is an alias of, or neither.
func (r *rewriter) resolve(e ast.Expr, s *scope) (*column, *value) {
	var table, name string
	switch e := e.(type) {
	case *ast.Ident:
		name = fold(e.Name)
	case *ast.QualifiedRef:
		table = fold(e.Parts[len(e.Parts)-2].Name)
		name = fold(e.Parts[len(e.Parts)-1].Name)
	default:
		return nil, nil
	}
	for ; s != nil; s = s.outer {
		if c := r.find(s.sources, table, name); c != nil {
			if table == "" && c.shared != nil {
				return nil, c.shared
			}
			return c, nil
		}
		if v, ok := s.aliases[name]; ok && table == "" {
			return nil, &v
		}
	}
	return nil, nil
}

func (r *rewriter) reference(e ast.Expr, s *scope) value {
	written := r.original(spanOf(e))
	c, alias := r.resolve(e, s)
	if c != nil {
		r.checkBuiltin(e, c, s)
	}
	switch {
	case c != nil && c.source.replaced:
		return c.value(r.replacedColumn(e, c))
	case c != nil:
		v := r.extractedItem(c.value(written), written.span)
		// A check would keep a join or a correlated subquery from searching the column by an automatic index.
		v.isExtracted = v.isExtracted && len(s.sources) == 1 && s.outer == nil
		return v
	case alias != nil:
		v := *alias
		v.span = written.span
		if v.sql == sqlite.Quote(fold(written.sql)) {
			v.edit = written
		}
		return v
	case fold(written.sql) != "true" && fold(written.sql) != "false":
		r.fail(fmt.Errorf("the column %.60s could not be resolved", written.sql))
	}
	return value{edit: written, traits: condition}
}

// table returns the source that a name in FROM or after IN refers to. Every table reference passes through it.
func (r *rewriter) table(name *ast.QualifiedName, env environment) *source {
	src := &source{name: fold(name.Name.Name)}
	if t := env.with.find(src.name); t != nil && name.Schema == nil {
		r.addColumns(src, r.commonTable(t, env.outer))
		return src
	}
	if r.err != nil {
		return src
	}
	src.isTable = true
	columns := slices.Clip(r.describe(src.name))
	for _, name := range rowIDs {
		columns = append(columns, TableColumn{Name: name, Type: Integer, Hidden: true, Indexed: true})
	}
	r.spend(columnWork * len(columns))
	for _, c := range columns {
		t := traits{typ: c.Type, stored: c.Type == Decimal, affinity: true, indexed: c.Indexed, onlyText: c.OnlyText, key: c.Key}
		if topic := c.Captured.VersionsOf; topic != "" {
			t.version = versionColumn(topic, c.Name)
		}
		t.hasInt64 = c.HasInt64
		t.onlyNumbers = c.OnlyNumbers
		t.isEventTime = c.IsEventTime
		if c.Type == Unknown && c.Notations != 0 && !c.HasInt64 { // such integers do equal their text
			t.notation = notation{held: c.Notations, heldBy: src.name + "." + c.Name}
		}
		if from := c.Captured; from != (Captured{}) {
			t.origin = origin{sourceType: from.Type, label: src.name + "." + c.Name, hides: from.Hides, builtin: from.Builtin}
			t.inPostgres = from.Type != nil && !from.InMySQL
			r.readsMySQL = r.readsMySQL || from.InMySQL
			t.captured = from.Type != nil
			t.zone = from.TimeZone
			r.readsCaptured = true
			r.zone = max(r.zone, from.TimeZone)
		}
		t.timeKind = timeKindOfColumn(&c)
		src.columns = append(src.columns, &column{
			traits: t, name: c.Name, folded: fold(c.Name), source: src, hidden: c.Hidden,
			fewNulls: c.FewNulls, mostlyNulls: c.MostlyNulls,
		})
	}
	return src
}

func (r *rewriter) describe(table string) []TableColumn {
	if columns, known := r.tables[table]; known {
		return columns
	}
	columns, err := r.Table(table)
	if err != nil {
		r.fail(err)
	}
	r.tables[table] = columns
	return columns
}

var rowIDs = []string{"rowid", "oid", "_rowid_"}

// addColumns adds the columns of a subquery to a source. Like SQLite, it numbers repeated names.
func (r *rewriter) addColumns(src *source, columns []*column) {
	if !r.spend(columnWork * len(columns)) {
		return
	}
	uses := map[string]int{}
	for _, c := range columns {
		name := c.name
		if n := uses[fold(name)]; n > 0 {
			name += ":" + strconv.Itoa(n)
		}
		uses[fold(c.name)]++
		src.columns = append(src.columns, &column{
			traits: c.traits, name: name, folded: fold(name), source: src, inherited: c.inherited,
		})
	}
}

// from adds the items of a FROM clause to the scope. Their expressions are edited later, when all names are known.
func (r *rewriter) from(refs []*ast.TableRef, c *core) {
	first := len(c.sources)
	comma := first
	for _, ref := range refs {
		before := len(c.sources)
		if ref.List != nil {
			r.from(ref.List, c)
		} else {
			src := r.source(ref, c.environment)
			r.traceItems(src, &c.scope)
			c.sources = append(c.sources, src)
		}
		if joins(ref, ast.JoinComma) {
			comma = before
		}
		r.checkJoinAfterComma(ref, c.sources[first:comma], c.sources[comma:before])
		added := c.sources[before:]
		if ref.List != nil && ref.Alias != nil {
			for _, src := range added {
				src.group = fold(ref.Alias.Name)
			}
		}
		if ref.On != nil {
			c.joins = append(c.joins, joinCondition{ref.On, innerSide(ref, added)})
		} else if ref.Join != nil {
			c.edits = append(c.edits, r.joinByName(ref, c.sources[first:before], added)...)
		}
	}
}

func (r *rewriter) source(ref *ast.TableRef, env environment) *source {
	src := &source{}
	if ref.Select != nil {
		rows := r.query(ref.Select, env, nil)
		src.edits = []edit{rows.edit}
		r.addColumns(src, rows.columns)
	} else {
		src = r.table(ref.Name, env)
		r.replaceTable(src, ref)
	}
	src.ref = ref
	if ref.Alias != nil {
		src.name = fold(ref.Alias.Name)
	}
	return src
}

// sourceEdits returns all edits of a FROM item, before its ON or USING.
func (r *rewriter) sourceEdits(src *source) []edit {
	ref := src.ref
	needsAlias := src.name != "" && ref.Name == nil && ref.Alias == nil
	if !needsAlias && len(src.added) == 0 {
		return src.edits
	}
	span := ast.Span{Start: ref.Pos(), Stop: r.endOfTable(ref)}
	if ref.Join != nil {
		span.Start = ref.Join.End()
	}
	item := r.splice(span, src.edits...)
	if len(src.added) > 0 {
		list := src.added
		if src.isTable {
			for _, name := range rowIDs {
				list = append(list, name+" as "+name)
			}
		}
		// The limit keeps SQLite from flattening the subquery.
		item.sql = "(select *, " + strings.Join(list, ", ") + " from " + item.sql + " limit -1)"
	}
	if src.name != "" {
		item.sql += " as " + sqlite.Quote(src.name)
	}
	return []edit{item}
}
