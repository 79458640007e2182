package cdcoracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A choice is one alternative of the generator. Its feature name is what knownFaults and -without refer to.
type choice[T any] struct {
	feature string
	weight  int
	only    string // if set, the only engine that supports it
	value   T
}

// An operation returns the SQL of one step, or "" if it does not apply to the table. It updates t to what the table
// will be afterwards; the generator discards the update if the database rejects the step.
type operation func(g *generator, t *table) string

// A dialect holds the alternatives that the generator has for one SQL dialect.
type dialect struct {
	quote   string
	prelude []string // creates what the types need
	types   []choice[columnType]
	// keys return the definition of a table's key, and layouts the statements that create a table from a definition.
	keys    []choice[operation]
	layouts []choice[func(g *generator, t *table, definition string) string]
	// insert is the format of an INSERT that skips duplicates, given the table and the rest of the statement.
	insert string
	// series is the format of a table expression whose column i counts from 1 to the given number.
	series string
	// sleep is a statement that takes a moment.
	sleep string
	// writes change rows, and migrations change the schema.
	writes, migrations []choice[operation]
}

func featuresOf[T any](choices []choice[T]) (names []string) {
	for _, c := range choices {
		names = append(names, c.feature)
	}
	return names
}

func (d *dialect) features() []string {
	return slices.Concat(featuresOf(d.types), featuresOf(d.keys), featuresOf(d.layouts), featuresOf(d.writes),
		featuresOf(d.migrations), featuresOf(startups), featuresOf(disruptions), featuresOf(columnNames), outlineFeatures())
}

type columnType struct {
	family string // the feature name; the types of a family convert to each other
	sql    string
	values []string // expressions for ordinary and extreme values
	key    bool     // whether it can be part of a key
}

// family returns one choice for each of the types, which are separated by "|". They share the family's weight of 12.
func family(name, only, types string, key bool, values ...string) (all []choice[columnType]) {
	names := strings.Split(types, "|")
	for _, sql := range names {
		all = append(all, choice[columnType]{name, max(12/len(names), 1), only, columnType{name, sql, values, key}})
	}
	return all
}

type column struct {
	name string // quoted if necessary
	columnType
	key, notNull, generated bool
}

// table is the generator's model of a table. Besides columns, each table has the integers id and n, which statements
// use to select and to change rows. The model does not include the rows.
type table struct {
	name        string // quoted if necessary
	id          string // unique and constant; the names of partitions, constraints and shadow tables contain it
	columns     []column
	key         string // the feature name of the key
	partitioned bool
	secret      bool   // whether it has an excluded column, which is not in columns
	linked      bool   // whether a foreign key or a trigger involves the table
	parent      string // the table that the column parent refers to, if any
}

// keyHasID reports whether id is part of the primary key.
func (t *table) keyHasID() bool { return t.key == "integer-key" || t.key == "composite-key" }

// keyless reports whether the table has no key, so that it can have duplicate rows.
func (t *table) keyless() bool { return t.key == "no-key" || t.appendOnly() }

// appendOnly reports whether a source captures only the table's inserts, so that a script must do nothing else.
func (t *table) appendOnly() bool { return t.key == "no-replica-identity" }

type generator struct {
	*rand.Rand
	*dialect
	engine   string
	excluded []string
	do       func(step) bool
	tables   []*table
	names    int
	// portable is set if every target engine can store every value.
	portable bool
	pattern  string   // empty if the source lists its tables
	retired  []string // the names of dropped and renamed tables
}

// maxID bounds the IDs of individually written rows, so that statements often hit existing rows.
const maxID = 30

// some performs count random operations on t, or on random tables if t is nil.
func (g *generator) some(count int, operations []choice[operation], t *table) {
	for range count {
		target := t
		if target == nil {
			target = oneOf(g, g.tables...)
		}
		g.perform(target, func(g *generator, t *table) string { return choose(g, operations).value(g, t) })
	}
}

// perform makes a few attempts to execute an operation, and reports whether one succeeded.
func (g *generator) perform(t *table, op operation) bool {
	for range 5 {
		next := *t
		next.columns = slices.Clone(t.columns)
		if sql := op(g, &next); sql != "" && g.do(step{sql: sql, table: t.id}) {
			*t = next
			return true
		}
	}
	return false
}

// choose picks one of the choices that the engine supports and that are not excluded. It returns the first choice if
// there is none.
func choose[T any](g *generator, choices []choice[T]) choice[T] {
	chosen, total := choices[0], 0
	for _, c := range choices {
		if (c.only == "" || c.only == g.engine) && !slices.Contains(g.excluded, c.feature) {
			if total += c.weight; g.IntN(total) < c.weight {
				chosen = c
			}
		}
	}
	return chosen
}

func oneOf[T any](g *generator, all ...T) T { return all[g.IntN(len(all))] }

// newName returns a name that the script has not used.
func (g *generator) newName(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

// columnNames are the suffixes of column names.
var columnNames = []choice[string]{
	{"plain-name", 17, "", ""}, {"quoted-name", 1, "", " Order-By"}, {"quoted-name", 1, "", ".x"}, {"quoted-name", 1, "", " `it's\" $1%"},
	{"non-latin-name", 1, "", "_名前é"},
}

func (g *generator) newColumnName() string { return g.withSuffix(g.newName("c"), columnNames) }

// withSuffix returns a name with a random suffix, quoted if necessary.
func (g *generator) withSuffix(name string, suffixes []choice[string]) string {
	if suffix := choose(g, suffixes).value; suffix != "" {
		return quoted(g.quote, name+suffix)
	}
	return name
}

func quoted(quote, name string) string {
	return quote + strings.ReplaceAll(name, quote, quote+quote) + quote
}

// typeWhere returns a random type that matches. There must be one.
func (g *generator) typeWhere(match func(columnType) bool) columnType {
	matching := slices.DeleteFunc(slices.Clone(g.types), func(c choice[columnType]) bool { return !match(c.value) })
	return choose(g, matching).value
}

// addColumn adds a nullable column of a random type to the model and returns it.
func (g *generator) addColumn(t *table) *column {
	t.columns = append(t.columns, column{name: g.newColumnName(), columnType: choose(g, g.types).value})
	return &t.columns[len(t.columns)-1]
}

// addKeyColumn adds a key column of a random type to the model and returns its definition.
func (g *generator) addKeyColumn(t *table) string {
	c := column{name: "k", columnType: g.typeWhere(func(c columnType) bool { return c.key }), key: true, notNull: true}
	t.columns = append(t.columns, c)
	return "k " + c.sql + " not null"
}

// columnWhere returns a random column that matches, or nil.
func (g *generator) columnWhere(t *table, match func(*column) bool) *column {
	for _, i := range g.Perm(len(t.columns)) {
		if match(&t.columns[i]) {
			return &t.columns[i]
		}
	}
	return nil
}

// plain reports whether a column is neither generated nor part of the key.
func plain(c *column) bool { return !c.key && !c.generated }

// onColumn returns an operation on a random column that matches.
func onColumn(match func(*column) bool, op func(g *generator, t *table, c *column) string) operation {
	return func(g *generator, t *table) string {
		if c := g.columnWhere(t, match); c != nil {
			return op(g, t, c)
		}
		return ""
	}
}

// other returns a random table that precedes t, or nil. Links that only point backwards cannot form a cycle.
func (g *generator) other(t *table) *table {
	if i := slices.IndexFunc(g.tables, func(o *table) bool { return o.id == t.id }); i > 0 {
		if o := g.tables[g.IntN(i)]; !o.appendOnly() {
			return o
		}
	}
	return nil
}

func (g *generator) value(c *column) string {
	if !c.notNull && g.IntN(6) == 0 {
		return "null"
	}
	return oneOf(g, c.values...)
}

func (g *generator) id() int { return 1 + g.IntN(maxID) }

// condition returns a WHERE clause that selects some of the rows.
func (g *generator) condition() string {
	divisor := 2 + g.IntN(4)
	return fmt.Sprintf(" where id %% %d = %d", divisor, g.IntN(divisor))
}

// fragment returns text as a fragment that the shrinker can remove along with c, unless c is part of the key.
func (c *column) fragment(text string) string {
	if c.key {
		return text
	}
	return optional(c.name, text)
}

// list returns a comma and text(c) for each column that is not generated.
func (t *table) list(text func(*column) string) (all string) {
	for i := range t.columns {
		if c := &t.columns[i]; !c.generated {
			all += c.fragment(", " + text(c))
		}
	}
	return all
}

func columnName(c *column) string { return c.name }
