package rowmap

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// Plan is a compiled view. It is safe for concurrent use, and its exported fields never change.
type Plan struct {
	// These fields repeat those of the resource.
	Topic                         string
	WithState, PerEvent, Captured bool
	// Columns lists the built-in columns, then those of a captured table, then the view's own, then _error.
	Columns []Column
	// Source lists the columns of the captured table.
	Source []SourceColumn

	schemas       event.SchemaView
	types         [][]byte
	eventVersions map[string]uint32
	builtins      int           // the number of built-in columns
	values        []*expression // parallel to the view's own columns, unless it has rules
	// expressions lists values, followed by those of the fields below that are not nil.
	expressions          []*expression
	where, split, delete *expression
	deletesItems         bool // delete applies to each item

	// The remaining fields are set only if the plan folds.
	rules       []*rule
	dates       []atomic.Int32 // the typing.Dates of each column in source
	initial     []any          // the values that a new row starts from
	columnNames []string
	columnIndex map[string]int
}

// expression is one of a view's expressions.
type expression struct {
	*filter.Value
	name  string // the column or field, which is its key in _error
	index int    // in the plan's expressions
	rowReferences
	// mayStoreInt64 is set for a column without a type that may copy a value of a state.
	mayStoreInt64     bool
	hasInt64, hasText atomic.Bool // see Plan.HasInt64
}

// languages holds the languages by whether they have state, and by whether they have item.
var languages = sync.OnceValue(func() map[[2]bool]*filter.Language {
	return map[[2]bool]*filter.Language{
		{false, false}: filter.NewValues(false), {true, false}: filter.NewValues(true),
		{false, true}: filter.NewRowValues(false), {true, true}: filter.NewRowValues(true),
	}
})

// The parts of row events.
var (
	afterField = constantPath("data.after")
	// unchangedFields lists the columns that a captured row omits although they have values.
	unchangedFields = constantPath("data.unchanged")
	columnText      = constantPath("metadata." + tabledef.MetadataColumnText)
)

// constantPath returns a function that compiles a valid expression once.
func constantPath(text string) func() *filter.Value {
	return sync.OnceValue(func() *filter.Value {
		v, _ := languages()[[2]bool{}].Value(text, "columns")
		return v
	})
}

var (
	builtinTypes = map[string]string{
		"key": "text", "revision": "integer", "recorded": "timestamp", "type": "text", "offset": "integer", "item_index": "integer",
	}
	// impliedTypes has the kinds of values that SQLite could not tell from numbers and strings without a column type.
	// For example, SQLite stores the true of data.total > 0 as 1.
	impliedTypes = map[filter.Kind]string{filter.Bool: "boolean", filter.Time: "timestamp", filter.JSON: "json"}
)

// Compile compiles a view. l is nil unless the view is captured and the columns of its table are known.
func Compile(v *resource.View, l *Layout, schemas event.SchemaView) (p *Plan, err error) {
	p = &Plan{Topic: v.Topic, WithState: v.WithState, PerEvent: v.PerEvent, schemas: schemas, types: toBytes(v.Types)}
	p.eventVersions = v.EventVersions
	for _, name := range v.BuiltinColumns() {
		p.Columns = append(p.Columns, Column{name, builtinTypes[name]})
	}
	p.builtins = len(p.Columns)
	switch {
	case len(v.Rules) > 0:
		err = p.compileRules(v)
	case v.Captured:
		err = p.compileCaptured(v, l)
	default:
		err = p.compileExpressions(v)
	}
	p.Columns = append(p.Columns, Column{resource.ErrorColumn, "text"})
	return p, err
}

// compileExpressions adds the columns and conditions of a view without rules.
func (p *Plan) compileExpressions(v *resource.View) (err error) {
	whole := languages()[[2]bool{v.WithState, false}]
	row := languages()[[2]bool{v.WithState, v.Split != ""}]
	for _, name := range slices.Sorted(maps.Keys(v.Columns)) {
		c := v.Columns[name]
		x, err := p.add(row.Value, name, "columns."+name, c.Value)
		if x == nil {
			return errors.Join(err, fmt.Errorf("column %s has no valid expression", name))
		}
		if kind, _ := x.Kind(); c.Type == "" {
			c.Type = impliedTypes[kind]
		}
		x.mayStoreInt64 = v.WithState && c.Type == "" && x.MayReturnInt64()
		p.values = append(p.values, x)
		p.Columns = append(p.Columns, Column{name, c.Type})
	}
	if p.where, err = p.add(whole.Condition, "where", "where", v.Where); err != nil {
		return err
	}
	if p.split, err = p.add(whole.Value, "split", "split", v.Split); err != nil {
		return err
	}
	p.delete, err = p.add(row.Condition, "delete", "delete", v.Delete)
	if p.delete != nil {
		// `item.quantity == 0` compiles only with item, and omits single items. `type == "Canceled"` compiles without
		// it, and must delete the rows even if the event has no list.
		_, needsItem := whole.Condition(string(v.Delete), "delete")
		p.deletesItems = needsItem != nil
	}
	return err
}

// compiler compiles the expression in a field.
type compiler func(text, field string) (*filter.Value, error)

// add compiles an expression and adds it to p.expressions. It returns nil if the text is empty.
func (p *Plan) add(as compiler, name, field string, text resource.Expression) (*expression, error) {
	if text == "" {
		return nil, nil
	}
	value, err := as(string(text), field)
	if err != nil {
		return nil, err
	}
	x := &expression{Value: value, name: name, index: len(p.expressions), rowReferences: rowReferencesOf(value)}
	p.expressions = append(p.expressions, x)
	return x, nil
}

// indexColumns makes the columns so far accessible by name.
func (p *Plan) indexColumns() {
	p.columnIndex = map[string]int{}
	for i, c := range p.Columns {
		p.columnIndex[c.Name] = i
		p.columnNames = append(p.columnNames, c.Name)
	}
}

func toBytes(names []string) (all [][]byte) {
	for _, name := range names {
		all = append(all, []byte(name))
	}
	return all
}

// merges reports whether an event updates some columns of its stream's row, as opposed to replacing or adding rows.
func (p *Plan) merges() bool { return !p.WithState && !p.PerEvent && p.split == nil && !p.Folds() }

// PrimaryKey returns the columns that identify a row.
func (p *Plan) PrimaryKey() []string {
	switch {
	case p.split != nil:
		return []string{"key", "item_index"}
	case p.PerEvent:
		return []string{"key", "offset"}
	}
	return []string{"key"}
}

// isUnknownVersion reports whether an event has a higher version than the expressions are written for.
func (p *Plan) isUnknownVersion(e *eventwire.View) bool {
	if p.eventVersions == nil {
		return false
	}
	highest, isLimited := p.eventVersions[string(e.Type)]
	if !isLimited {
		highest, isLimited = p.eventVersions[resource.OtherTypes]
	}
	version, _, _ := eventwire.ViewPayload(e.Event)
	return isLimited && version > highest
}

// Folds reports whether rows depend on their previous values.
func (p *Plan) Folds() bool { return p.rules != nil || p.Captured }

// HasRules reports whether the view has rules.
func (p *Plan) HasRules() bool { return p.rules != nil }

// IsSplit reports whether a stream has a row for each item of a list.
func (p *Plan) IsSplit() bool { return p.split != nil }

// CapturedColumns returns the columns that have the values of Source, with their names in the view.
func (p *Plan) CapturedColumns() []Column { return p.Columns[p.builtins:][:len(p.Source)] }

// OwnColumns returns the columns that the view's definition declares.
func (p *Plan) OwnColumns() []Column { return p.Columns[p.builtins+len(p.Source) : len(p.Columns)-1] }

// IsUntyped reports whether the definition of the view has a column, and declares no type for it.
func (p *Plan) IsUntyped(column int) bool {
	return p.builtins <= column && column < len(p.Columns) && p.Columns[column].Type == ""
}

// DependsOn reports whether a column of the captured table selects the rows, or determines a column that is read.
func (p *Plan) DependsOn(captured string, reads func(column string) bool) bool {
	for i := range p.Source {
		if p.Source[i].Name == captured && reads(p.Columns[p.builtins+i].Name) {
			return true
		}
	}
	for _, x := range p.values {
		if reads(x.name) && x.readsAny([]string{captured}) {
			return true
		}
	}
	return p.where != nil && p.where.readsAny([]string{captured})
}
