package typedshop

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/test/system/model"
)

// The kinds of resources.
const (
	View      = "view"
	Sink      = "subscription"
	Unique    = "unique"
	Ownership = "ownership"
)

// Resource has a row for each entity of a topic. The only column of a constraint is its value, and that of an ownership
// is the owner.
type Resource struct {
	Kind, Name, Topic string
	// Event is the event that the resource reads. If it is empty, the resource reads the state.
	Event   string
	Columns []*Column
	// Options has further members of the document.
	Options object
}

// Column computes a value from facts.
type Column struct {
	Name     string
	Operands []*Operand
	// Formula is a key of formulas, or empty for the value of the only operand.
	Formula string
	// Naive selects the form of the formula that ignores the operands' types.
	Naive bool
	// Guard precedes the expression, to exclude a version of the event.
	Guard string
	// Type is the explicit type, if there is one.
	Type Form
}

// Operand reads a fact from the first of several fields that exists.
type Operand struct {
	Fact  string
	Names []string
}

var formulas = map[string]struct {
	naive, correct string
	compute        func(operands []string) any
}{
	"sum": {"%s + %s", "double(%s) + double(%s)", func(v []string) any { return number(v[0]) + number(v[1]) }},
	"after": {"%s > %s", "timestamp(%s) > timestamp(%s)", func(v []string) any {
		return instant(v[0]).After(instant(v[1]))
	}},
	"is-plus": {"%s == 'Plus'", "%s == 'plus'", func(v []string) any { return v[0] == "plus" }},
	"as-text": {"%s", "string(%s)", func(v []string) any { return v[0] }},
}

func number(text string) float64 {
	n, _ := strconv.ParseFloat(text, 64) // it is one of Values
	return n
}

// instant returns the zero time for text that is not a time.
func instant(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

func newColumn(name string, facts ...string) *Column {
	c := &Column{Name: name}
	for _, fact := range facts {
		c.Operands = append(c.Operands, &Operand{Fact: fact, Names: []string{fact}})
	}
	return c
}

func firstResources() []*Resource {
	resource := func(kind, name, topic, event string, facts ...string) *Resource {
		r := &Resource{Kind: kind, Name: name, Topic: topic, Event: event, Options: object{}}
		for _, fact := range facts {
			r.Columns = append(r.Columns, newColumn(fact, fact))
		}
		return r
	}
	return []*Resource{
		resource(View, "customers", model.Customers, "", "note", "phone"),
		resource(View, "orders", model.Orders, "", "note", "by", "net", "due", "tier", "quantity", "gift"),
		resource(View, "placements", model.Orders, "Placed", "note", "by", "net", "tier", "quantity", "floor", "gift"),
		resource(Sink, "contacts", model.Customers, "", "note", "trial"),
		resource(Sink, "invoices", model.Orders, "Placed", "note", "by"),
		resource(Unique, "one-phone", model.Customers, "", "phone"),
		resource(Ownership, "person", model.Orders, "Placed", "by"),
	}
}

// ResourcesOf returns the build's resources of some kinds.
func (b *Build) ResourcesOf(kinds ...string) []*Resource {
	return slices.DeleteFunc(slices.Clone(b.Resources), func(r *Resource) bool { return !slices.Contains(kinds, r.Kind) })
}

// resource returns the named resource, or nil.
func (b *Build) resource(name string) *Resource {
	for _, r := range b.Resources {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// ColumnType returns the type that a column of one of the build's views must have.
func (b *Build) ColumnType(view *Resource, c *Column) Form {
	if c.Type != "" {
		return c.Type
	}
	if c.Formula == "as-text" {
		return Text
	}
	if fields := b.inputs(view, c.Operands[0].Fact); len(fields) > 0 {
		return fields[0].Form
	}
	return ""
}

// inputs returns the build's fields from which a resource can receive a fact.
func (b *Build) inputs(r *Resource, fact string) (fields []*Field) {
	records := []*Record{b.Kinds[r.Topic].State}
	if r.Event != "" {
		records = b.Kinds[r.Topic].Events[r.Event].Versions
	}
	for _, record := range records {
		if f := record.Field(fact); f != nil {
			fields = append(fields, f)
		}
	}
	return fields
}

// Value returns the column's right value as text, with times in UTC. It is empty for NULL.
func (c *Column) Value(facts Facts) string {
	var values []string
	for _, o := range c.Operands {
		values = append(values, facts[o.Fact])
	}
	if c.Formula != "" {
		return fmt.Sprint(formulas[c.Formula].compute(values))
	}
	if t := instant(values[0]); !t.IsZero() {
		return t.UTC().Format(time.RFC3339)
	}
	return values[0]
}

// paths returns the paths from which the resource reads an operand.
func (r *Resource) paths(o *Operand) (paths []string) {
	variable := "data."
	if r.Event == "" {
		variable = "state."
	}
	for _, name := range o.Names {
		paths = append(paths, variable+name)
	}
	return paths
}

func firstPresent(paths []string) string {
	if len(paths) == 1 {
		return paths[0]
	}
	return fmt.Sprintf("(has(%s) ? %[1]s : %s)", paths[0], firstPresent(paths[1:]))
}

func (r *Resource) expression(c *Column) string {
	var operands []any
	for _, o := range c.Operands {
		operands = append(operands, firstPresent(r.paths(o)))
	}
	switch {
	case c.Formula == "":
		return c.Guard + fmt.Sprint(operands...)
	case c.Naive:
		return fmt.Sprintf(formulas[c.Formula].naive, operands...)
	}
	return fmt.Sprintf(formulas[c.Formula].correct, operands...)
}

func (r *Resource) columns() object {
	columns := object{}
	for _, c := range r.Columns {
		columns[c.Name] = r.expression(c)
		if c.Type != "" {
			columns[c.Name] = object{"value": r.expression(c), "type": c.Type}
		}
	}
	return columns
}

// Document returns the resource in JSON, which is also YAML. A sink writes the table "copies" in NAME.db on node n1.
func (r *Resource) Document() string {
	document := clone(r.Options)
	document["kind"] = r.Kind
	document["name"] = r.Name
	paths := r.paths(r.Columns[0].Operands[0])
	if r.Kind == Ownership {
		document["topics"] = []object{{"topic": model.Customers, "owners": []string{"key"}}, {"topic": r.Topic, "owners": paths}}
		return toJSON(document)
	}
	document["topic"] = r.Topic
	if r.Kind == Unique {
		document["where"] = "has(" + strings.Join(paths, ") || has(") + ")" // hides a renamed field, as for an optional one
		document["value"] = r.expression(r.Columns[0])
		return toJSON(document)
	}
	if r.Event == "" {
		document["with_state"] = true
	} else {
		document["types"] = []string{r.Event}
	}
	if r.Kind == View {
		document["columns"] = r.columns()
		return toJSON(document)
	}
	document["from"] = "start"
	document["to"] = object{"sqlite": object{
		"node_id": "n1", "file": r.Name + ".db", "table": "copies", "upsert": object{"stream": "key"}, "columns": r.columns(),
	}}
	return toJSON(document)
}
