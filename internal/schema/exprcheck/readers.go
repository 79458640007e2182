package exprcheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// anyType is the key of the custom statements for event types that have none of their own.
const anyType = "*"

// analysis is the check of one resource.
type analysis struct {
	catalog  *Catalog
	resource *resource.Declaration
	sites    []*site // sorted by field
	byField  map[string]*site
	findings []Finding
	// onlyMisusedText discards the other findings, which inferred types cannot support.
	onlyMisusedText bool
}

// site is a field of a resource that has an expression.
type site struct {
	field  string
	syntax *filter.Syntax
	use    use
	// evaluations has an element for each input that reaches the expression.
	evaluations []*evaluation
}

// newAnalysis parses the expressions of a resource. Those of a template or an ownership's entry form one list.
func newAnalysis(c *Catalog, d *resource.Declaration) *analysis {
	a := &analysis{catalog: c, resource: d, byField: map[string]*site{}}
	isOwnership := d.Kind == resource.KindOwnership
	parts := map[string][]*filter.Syntax{}
	d.Expressions(func(field string, x resource.Expression) {
		if isOwnership {
			field = field[:strings.LastIndexByte(field, '[')]
		}
		if syntax, err := filter.ParseSyntax(string(x)); err == nil { // apply reports an invalid expression
			parts[field] = append(parts[field], syntax)
		}
	})
	for _, field := range slices.Sorted(maps.Keys(parts)) {
		s := &site{field: field, syntax: parts[field][0]}
		if len(parts[field]) > 1 || isOwnership {
			s.syntax = &filter.Syntax{Form: filter.FormList, Args: parts[field]}
		}
		a.sites = append(a.sites, s)
		a.byField[field] = s
	}
	return a
}

// analyze evaluates the expressions of a resource on all of its inputs.
func (c *Catalog) analyze(d *resource.Declaration) *analysis {
	a := newAnalysis(c, d)
	switch body := a.resource.Body.(type) {
	case *resource.View:
		a.readView(body)
	case *resource.Subscription:
		a.readSubscription(body)
	case *resource.Source:
		if body.Events != nil {
			a.readDerivedTopic(body.Events)
		}
	case *resource.Unique:
		a.readConstraint(body)
	case *resource.Ownership:
		for i, entry := range body.Topics {
			field := fmt.Sprintf("topics[%d].owners", i)
			a.readOwnedTopic(field, a.catalog.topic(entry.Topic))
			if entry.TagPrefix == "" {
				a.checkNewEvents(a.byField[field])
			}
		}
	case *resource.EventSchema:
		a.readMigrations(body)
	}
	return a
}

// delivery is the passage of one input through a resource. A subscription can receive an event and a state together.
type delivery struct {
	*analysis
	topic        *topic
	event, state *input // either may be nil
	item         value
	row          *declared.Type // nil except in the rules of a view
}

// evaluate evaluates the expression in a field, if there is one.
func (d *delivery) evaluate(field string, u use) (result value, exists bool) {
	s := d.byField[field]
	if s == nil {
		return nil, false
	}
	s.use = u
	e := &evaluation{delivery: d}
	e.result = e.eval(s.syntax)
	s.evaluations = append(s.evaluations, e)
	return e.result, true
}

// mayPass reports whether the input can pass the filter in a field, if there is one.
func (d *delivery) mayPass(field string) bool {
	result, exists := d.evaluate(field, use{role: asCondition})
	return !exists || len(result) > 0 && !result.is(false)
}

// isAlways reports whether a field has a condition that is always true for the input.
func (d *delivery) isAlways(field string) bool {
	result, _ := d.evaluate(field, use{role: asCondition})
	return result.is(true)
}

// split sets the item, and reports whether the input can have any.
func (d *delivery) split(field string) bool {
	list, exists := d.evaluate(field, use{role: asList})
	d.item = list.elements()
	return !exists || len(d.item) > 0
}

// evaluateAll evaluates the expressions in the fields with a prefix.
func (d *delivery) evaluateAll(prefix string) {
	for _, s := range d.sites {
		if strings.HasPrefix(s.field, prefix) {
			d.evaluate(s.field, use{})
		}
	}
}

// eventsOf returns a delivery for each event that has one of types.
func (a *analysis) eventsOf(topics []*topic, types []string, isStored bool) (all []*delivery) {
	mentions := a.mentionedEvents()
	a.checkEventNames(topics, mentions)
	for _, t := range topics {
		for _, in := range t.storedEvents(slices.Sorted(maps.Keys(mentions))) {
			if !t.selects(types, in.name) {
				continue
			}
			forms := []*input{in}
			if !isStored {
				forms = t.formsOf(in)
			}
			for _, form := range forms {
				all = append(all, &delivery{analysis: a, topic: t, event: form})
			}
		}
	}
	return all
}

// withStates returns a delivery for each state, together with an event, which may be nil.
func (a *analysis) withStates(t *topic, states []*input, event *input) (all []*delivery) {
	for _, in := range states {
		all = append(all, &delivery{analysis: a, topic: t, event: event, state: in})
	}
	return all
}

func (a *analysis) readView(v *resource.View) {
	t := a.catalog.topic(v.Topic)
	var deliveries []*delivery
	if v.WithState {
		a.checkPin(t, v.StateVersion)
		deliveries = a.withStates(t, t.statesOf(v.StateVersion), nil)
	} else {
		deliveries = a.eventsOf([]*topic{t}, v.Types, false)
	}
	row := rowType(v)
	for _, d := range deliveries {
		if len(v.Rules) > 0 {
			d.row = row
			d.readRules(v)
			continue
		}
		if !d.mayPass("where") || !d.hasRows("") {
			continue
		}
		for name, c := range v.Columns {
			d.evaluate(columnField("columns", name, c.Type), use{role: asViewColumn, column: c.Type})
		}
	}
}

// hasRows evaluates the fields split and delete after a prefix, and reports whether the input can produce a row.
func (d *delivery) hasRows(prefix string) bool {
	hasItems := d.split(prefix + "split")
	return !d.isAlways(prefix+"delete") && hasItems
}

// columnField returns the field with the expression of a column.
func columnField(parent, name, columnType string) string {
	if columnType == "" {
		return parent + "." + name
	}
	return parent + "." + name + ".value"
}

// readRules evaluates each rule that can be the first to match.
func (d *delivery) readRules(v *resource.View) {
	mayHaveRow := true
	for i, r := range v.Rules {
		if !d.topic.selects(r.Types, d.event.name) || !mayHaveRow && !r.Create {
			continue
		}
		field := fmt.Sprintf("rules[%d]", i)
		matches, hasCondition := d.evaluate(field+".where", use{role: asCondition})
		if !hasCondition {
			matches = constant(true)
		}
		if len(matches) == 0 || matches.is(false) {
			continue
		}
		for name := range r.Set {
			d.evaluate(field+".set."+name, use{role: asViewColumn, column: v.Columns[name].Type})
		}
		if matches.is(true) && r.Create {
			return
		}
		mayHaveRow = mayHaveRow && !matches.is(true)
	}
}

func (a *analysis) readSubscription(s *resource.Subscription) {
	topics := a.catalog.topicsOf(a.resource, s.Patterns())
	states := map[*topic][]*input{}
	for _, t := range topics {
		a.checkPin(t, s.StateVersion)
		if s.WithState {
			states[t] = t.statesOf(s.StateVersion)
		}
	}
	for _, d := range a.eventsOf(topics, s.Types, s.Schema == resource.SchemaStored) {
		switch {
		case !d.mayPass("where"):
		case s.WithState:
			for _, withState := range a.withStates(d.topic, states[d.topic], d.event) {
				withState.readSink(s.To)
			}
		default:
			d.readSink(s.To)
		}
	}
}

func (d *delivery) readSink(to *resource.To) {
	prefix := "to." + to.Kind() + "."
	table := to.TableMapping()
	switch {
	case table == nil:
		d.evaluateAll(prefix)
	case len(table.Statements) > 0:
		d.readStatements(prefix, table.Statements)
	case to.Redis != nil:
		d.evaluate(prefix+"key", use{})
		if d.hasRows(prefix) {
			d.evaluateAll(prefix + "columns")
		}
	default:
		hasRows := d.hasRows(prefix)
		d.readSinkColumns(to, prefix+"upsert", table.Upsert)
		if hasRows {
			d.evaluate(prefix+"columns", use{role: asColumns})
			d.readSinkColumns(to, prefix+"columns", table.Columns.Each)
		}
	}
}

func (d *delivery) readSinkColumns(to *resource.To, parent string, columns map[string]resource.Column) {
	for name, c := range columns {
		d.evaluate(columnField(parent, name, c.Type), sinkColumnUse(to, c.Type))
	}
}

func (d *delivery) readStatements(prefix string, statements map[string]resource.Statements) {
	key := d.event.name
	if _, hasOwn := statements[key]; !hasOwn && !isSystemEvent(key) {
		key = anyType
	}
	for i, statement := range statements[key] {
		field := fmt.Sprintf("%sstatements.%s[%d]", prefix, key, i)
		if !d.mayPass(field + ".when") {
			continue
		}
		for arg := range statement.Args {
			d.evaluate(fmt.Sprintf("%s.args[%d]", field, arg), use{})
		}
	}
}

// readDerivedTopic returns the events that the source writes.
func (a *analysis) readDerivedTopic(s *resource.EventsSource) (outputs []*input) {
	topics := a.catalog.topicsOf(a.resource, s.Patterns())
	for _, d := range a.eventsOf(topics, s.Types, s.Schema == resource.SchemaStored) {
		if d.split("events.split") && d.mayPass("events.where") {
			d.evaluate("events.key", use{})
			outputs = append(outputs, d.derivedEvent(s))
		}
	}
	return outputs
}

func (a *analysis) readConstraint(u *resource.Unique) {
	t := a.catalog.topic(u.Topic)
	for _, d := range a.withStates(t, t.statesOf(nil), nil) {
		if d.mayPass("where") {
			d.evaluate("value", use{role: asClaim})
		}
	}
}

// readOwnedTopic evaluates the owners in both the stored and the migrated form of each event, as an erasure does.
func (a *analysis) readOwnedTopic(field string, t *topic) {
	s := a.byField[field]
	if s == nil {
		return
	}
	mentions := map[string]string{}
	s.addComparedEvents(mentions)
	a.checkEventNames([]*topic{t}, mentions)
	for _, in := range t.storedEvents(slices.Sorted(maps.Keys(mentions))) {
		for _, form := range t.formsOf(in) {
			d := &delivery{analysis: a, topic: t, event: form}
			d.evaluate(field, use{role: asOwners})
		}
	}
}

// readMigrations evaluates each migration on the previous version. Its type is only assumed, because the data may retain
// the fields of earlier versions.
func (a *analysis) readMigrations(s *resource.EventSchema) {
	t := a.catalog.topic(s.Topic)
	previous := uint32(0)
	for _, number := range s.VersionNumbers() {
		if in := t.find(s.Type, previous); in != nil {
			d := &delivery{analysis: a, topic: t, event: &input{name: s.Type, typ: in.typ, isAssumed: true}}
			d.evaluateAll(fmt.Sprintf("versions.%d.", number))
		}
		previous = number
	}
}
