package typedshop

import (
	"math/rand/v2"
	"slices"

	"github.com/gesta-db/gesta/test/system/model"
)

// editor edits a copy of the first build. Each change leaves a program that works on an empty database, except for its
// resources: an event has the facts and values of its command.
type editor struct {
	*Build
	random          *rand.Rand
	first           *Build
	customer, order *Kind
}

type change struct {
	name  string
	apply func(*editor)
}

// compatibleChanges need no waiver of an event or a command.
var compatibleChanges = []change{
	{"rename-unique-field", func(e *editor) { rename("phone", e.customer.State) }},
	{"add-optional-field", func(e *editor) {
		e.order.addField("Place", Field{Fact: "coupon", Form: Text, Optional: true})
		e.addColumn(newColumn("coupon", "coupon"))
	}},
	{"retype-unique-field", func(e *editor) { retype("phone", Integer, e.customer.State) }},
	{"fold-new-field", func(e *editor) { // the state already has it
		if e.order.Commands["Amend"] != nil {
			e.order.addField("Amend", Field{Fact: "gift", Form: Text, Optional: true})
		}
	}},
	{"rename-state-field", func(e *editor) { rename(e.pick("note", "by", "net", "tier", "gift"), e.order.State) }},
	{"rename-delivered-field", func(e *editor) { rename("note", e.customer.State) }},
	{"alias-state-field", func(e *editor) { alias(e.pick("note", "due", "gift"), e.order.State) }},
	{"add-state-field", func(e *editor) { e.order.State.add(Field{Fact: "channel", Form: Text, Optional: true}) }},
	{"remove-state-field", func(e *editor) { e.order.State.remove(e.pick("quantity", "desk", "gift")) }},
	{"retype-state-field", func(e *editor) { retype(e.pick("quantity", "floor", "desk"), Text, e.order.State) }},
	{"replace-pinned-version", func(e *editor) {
		e.first.resource("contacts").Options["state_version"] = 1
		e.resource("contacts").Options["state_version"] = 1
		e.customer.StateVersion++
	}},
	{"add-amounts", func(e *editor) { e.addFormula("sum", Decimal, newColumn("gross", "net", "tax")) }},
	{"order-times", func(e *editor) { e.addFormula("after", "boolean", newColumn("late", "shipped", "due")) }},
	{"compare-enum", func(e *editor) { e.addFormula("is-plus", "boolean", newColumn("premium", "tier")) }},
	{"mistype-column", func(e *editor) { e.view().Columns[1].Type = Integer }},
	{"misspell-field", func(e *editor) {
		e.Resources[e.random.IntN(len(e.Resources))].Columns[0].Operands[0].Names = []string{"misspelled"}
	}},
	{"redefine-column", func(e *editor) { e.view().Columns[2] = newColumn("net", e.pick("tax", "shipped")) }},
	{"rename-column", func(e *editor) { e.view().Columns[1].Name = "buyer" }},
	{"widen-state", func(e *editor) { edit("quantity", func(f *Field) { f.Max = 0 }, e.order.State) }},
	{"fold-unstored-field", func(e *editor) {
		first := e.first.Kinds[model.Orders]
		for _, k := range []*Kind{first, e.order} {
			k.addCommand("Expedite", noteField, Field{Fact: "courier", Form: Text, Optional: true})
		}
		first.State.remove("courier")
	}},
	{"add-index", func(e *editor) { e.view().Options["indexes"] = [][]string{{"note"}} }},
}

// breakingChanges concern the events that other builds read, or the commands that they send.
var breakingChanges = []change{
	{"rename-owner-field", func(e *editor) { rename("by", e.placed()) }},
	{"widen-enum", func(e *editor) { e.editAll("tier", func(f *Field) { f.Enum = Values["tier"] }) }},
	{"narrow-command", func(e *editor) { edit("quantity", func(f *Field) { f.Max = 9 }, e.place()) }},
	{"add-event", func(e *editor) { e.order.addCommand("Expedite", noteField) }},
	{"rename-event-field", func(e *editor) { rename(e.pick("note", "net", "gift", "channel"), e.placed()) }},
	{"remove-command", func(e *editor) { delete(e.order.Commands, "Amend") }},
	{"widen-bound", func(e *editor) { e.editAll("quantity", func(f *Field) { f.Max = 999 }) }},
	{"widen-union", func(e *editor) { e.editAll("floor", func(f *Field) { f.Form = TextOrInteger }) }},
	{"narrow-enum", func(e *editor) { e.editAll("tier", func(f *Field) { f.Enum = []string{"plus"} }) }},
	{"narrow-bound", func(e *editor) { e.editAll("quantity", func(f *Field) { f.Max = 9 }) }},
	{"narrow-union", func(e *editor) { e.editAll("desk", func(f *Field) { f.Form = Integer }) }},
	{"alias-event-field", func(e *editor) { alias(e.pick("by", "tier", "gift"), e.placed()) }},
	{"retype-event-field", func(e *editor) { retype(e.pick("quantity", "floor"), Text, e.placed()) }},
	{"rename-command-field", func(e *editor) { rename(e.pick("by", "gift"), e.place()) }},
	{"alias-command-field", func(e *editor) { alias(e.pick("by", "gift"), e.place()) }},
	{"add-required-field", func(e *editor) { e.order.addField("Place", Field{Fact: "coupon", Form: Text}) }},
	{"remove-field", func(e *editor) {
		fact := e.pick("quantity", "gift", "channel")
		for _, r := range []*Record{e.place(), e.placed(), e.order.State} {
			r.remove(fact)
		}
	}},
	{"forget-event", func(e *editor) {
		delete(e.order.Commands, "Amend")
		delete(e.order.Events, "Amended")
	}},
	{"forget-unstored-event", func(e *editor) { e.first.Kinds[model.Orders].addCommand("Expedite", noteField) }},
}

// precautions are what a developer may remember before the first rehearsal.
var precautions = []change{
	{"increase-state-versions", func(e *editor) {
		e.customer.StateVersion++
		e.order.StateVersion++
	}},
	{"update-views", func(e *editor) {
		for _, r := range e.ResourcesOf(View) {
			r.readFieldsOf(e.Build)
		}
	}},
}

// singleChanges is the number of seeds that make one change each, without any precaution.
var singleChanges = len(compatibleChanges) + len(breakingChanges)

// Generate returns a first build, an edited one, and the names of the edits. The first seeds alternate between
// compatible and breaking changes. The later ones combine up to three changes at random.
func Generate(seed int, random *rand.Rand) (first, edited *Build, names []string) {
	e := &editor{Build: First(), first: First(), random: random}
	e.Name = "2"
	e.customer = e.Kinds[model.Customers]
	e.order = e.Kinds[model.Orders]
	for _, c := range chooseChanges(seed, random) {
		c.apply(e)
		names = append(names, c.name)
	}
	return e.first, e.Build, names
}

func chooseChanges(seed int, random *rand.Rand) (chosen []change) {
	if seed < singleChanges {
		all := slices.Clone(compatibleChanges)
		for i, c := range breakingChanges {
			all = slices.Insert(all, min(2*i+1, len(all)), c)
		}
		return all[seed : seed+1]
	}
	for range 1 + random.IntN(3) {
		from := compatibleChanges
		if random.IntN(4) == 0 {
			from = breakingChanges
		}
		chosen = append(chosen, from[random.IntN(len(from))])
	}
	for _, c := range precautions {
		if random.IntN(3) == 0 {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

func (e *editor) pick(values ...string) string { return values[e.random.IntN(len(values))] }

func (e *editor) place() *Record  { return e.order.Commands["Place"] }
func (e *editor) placed() *Record { return e.order.Events["Placed"].emitted() }
func (e *editor) view() *Resource { return e.resource(e.pick("orders", "placements")) }

func (e *editor) addColumn(c *Column) {
	view := e.view()
	view.Columns = slices.DeleteFunc(view.Columns, func(other *Column) bool { return other.Name == c.Name })
	view.Columns = append(view.Columns, c)
}

func (e *editor) addFormula(formula string, result Form, c *Column) {
	c.Formula = formula
	c.Naive = true
	c.Type = result
	e.addColumn(c)
}

// editAll edits a field of an order's command, event and state, as if they shared its type.
func (e *editor) editAll(fact string, change func(*Field)) {
	edit(fact, change, e.place(), e.placed(), e.order.State)
}

// edit changes a field in those records that still have it.
func edit(fact string, change func(*Field), records ...*Record) {
	for _, r := range records {
		if f := r.Field(fact); f != nil {
			change(f)
		}
	}
}

func rename(fact string, r *Record) { edit(fact, func(f *Field) { f.Name = "new_" + fact }, r) }

func retype(fact string, form Form, r *Record) { edit(fact, func(f *Field) { f.Form = form }, r) }

func alias(fact string, r *Record) {
	rename(fact, r)
	edit(fact, func(f *Field) { f.Alias = fact }, r)
}
