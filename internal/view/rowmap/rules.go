package rowmap

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

var ruleLanguage = sync.OnceValue(filter.NewRuleValues)

// rule is a compiled resource.ViewRule.
type rule struct {
	types          [][]byte
	where          *expression // nil if there is no condition
	create, delete bool
	set            []setter
}

// setter computes one column.
type setter struct {
	*expression
	column   int // in Plan.Columns
	readsRow bool
}

// compileRules adds the columns and rules of a view that has rules.
func (p *Plan) compileRules(v *resource.View) error {
	p.initial = make([]any, p.builtins)
	for _, name := range slices.Sorted(maps.Keys(v.Columns)) {
		c := v.Columns[name]
		initial, err := convert(filter.JSONResult(c.Initial), c.Type)
		if err != nil {
			return fmt.Errorf("columns.%s.initial: %w", name, err)
		}
		p.Columns = append(p.Columns, Column{name, c.Type})
		p.initial = append(p.initial, initial)
	}
	p.initial = append(p.initial, nil) // _error
	p.indexColumns()
	for i := range v.Rules {
		compiled, err := p.compileRule(&v.Rules[i], fmt.Sprintf("rules[%d]", i))
		if err != nil {
			return err
		}
		p.rules = append(p.rules, compiled)
	}
	return nil
}

func (p *Plan) compileRule(r *resource.ViewRule, field string) (compiled *rule, err error) {
	compiled = &rule{types: toBytes(r.Types), create: r.Create, delete: r.Delete}
	compiled.where, err = p.add(ruleLanguage().Condition, field+".where", field+".where", r.Where)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(r.Set)) {
		x, err := p.add(ruleLanguage().Value, name, field+".set."+name, r.Set[name])
		if err != nil {
			return nil, err
		}
		column, exists := p.columnIndex[name]
		if x == nil || !exists {
			return nil, fmt.Errorf("%s.set.%s needs an expression and a column", field, name)
		}
		compiled.set = append(compiled.set, setter{x, column, len(x.References("row")) > 0})
	}
	return compiled, nil
}

// rulesFor returns the rules that list the type of an event.
func (m *Mapper) rulesFor(r *Record) []*rule {
	found, known := m.rulesByType[string(r.Type)]
	if known {
		return found
	}
	for _, candidate := range m.rules {
		if len(candidate.types) == 0 || m.schemas.HasType(&r.View, candidate.types) {
			found = append(found, candidate)
		}
	}
	m.rulesByType[string(r.Type)] = found
	return found
}

// applyRules sets c to the effect of the first rule that matches an event. It reports false if no rule lists the event's
// type. Otherwise, the event is a source even if it has no effect, because it may gain one when an earlier event is removed.
//
// Suppose that Opened creates a row, Closed deletes it, and Deposited adds to it. After Opened and Closed, a Deposited
// has no effect. It gains one when Closed is erased, and its own erasure must then recompute the row.
func (m *Mapper) applyRules(c *Change, r *Record) bool {
	candidates := m.rulesFor(r)
	if len(candidates) == 0 {
		return false
	}
	m.setEvent(r)
	exists := m.readRow(c.Key)
	m.scope.SetRow(&m.before)
	for _, candidate := range candidates {
		// Otherwise, a late Deposited would revive the row that Closed has deleted.
		if !exists && !candidate.create {
			continue
		}
		matches, err := m.matches(candidate)
		switch {
		case err != nil:
			m.failRow(c, candidate.where.name, err)
		case !matches:
			continue
		case candidate.delete:
			m.deleteRow(c)
		default:
			m.setColumns(c, candidate)
		}
		break
	}
	return true
}

// failRow sets c to the effect of an event whose rule is unknown. It may have changed any column, so the error stays until
// the row is deleted. Without a row, the event counts as skipped.
//
// Suppose that the where of a rule which adds to total fails for one event. The next event computes total without an
// error, but from a value that may lack that amount. The error is therefore stored under the name of the where, which
// no event sets.
func (m *Mapper) failRow(c *Change, name string, err error) {
	if !m.readRow(c.Key) {
		m.Unmatched++
		return
	}
	m.keepRow(c, withProblem(m.before.problems, name, err))
}

// matches evaluates the condition of a rule.
func (m *Mapper) matches(r *rule) (bool, error) {
	if r.where == nil {
		return true, nil
	}
	return m.isTrue(r.where)
}

// setColumns sets c to the row that results from a rule. All expressions read the row from before the event.
func (m *Mapper) setColumns(c *Change, r *rule) {
	row := m.copyRow(c.Key)
	problems := maps.Clone(m.before.problems)
	for _, x := range r.set {
		m.before.readFailed = false
		stored, err := m.evalSetter(x)
		row[x.column] = stored
		_, hadError := problems[x.name]
		switch {
		case err == nil:
			delete(problems, x.name)
		// Once an event has failed to set total, `row.total + 1` fails for each later one with "unknown because of an
		// earlier error". That must not replace the first error, which names the cause.
		case !hadError || !m.before.readFailed:
			problems = x.report(problems, err)
		}
	}
	m.writeRow(c, row, problems)
}

// evalSetter returns the stored form of a column's new value.
func (m *Mapper) evalSetter(x setter) (any, error) {
	value, err := m.eval(x.expression)
	if err != nil {
		return nil, err
	}
	// With `total: row.total + data.amount`, NULL for an event without an amount would silently discard the sum of all
	// earlier events.
	if value.Kind == filter.None && x.readsRow {
		return nil, fmt.Errorf("%s reads a field that is missing at revision %d; test for it with has()",
			x.Field(), m.view.Revision)
	}
	m.Bytes += len(value.Text)
	return convert(value, m.Columns[x.column].Type)
}
