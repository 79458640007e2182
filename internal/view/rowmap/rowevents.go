package rowmap

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// The events of a captured table describe whole rows, and a refusal stands for a change that the log lacks. Views that are
// not captured also recognize both, by their form.

// missedChange is the key in _error for a change that the row lacks. It is not a valid name of a configured column.
const missedChange = tabledef.ChangeRefused

// hasAfter reports whether the events of a type have a row in data.after.
func hasAfter(eventType []byte) bool {
	switch string(eventType) {
	case tabledef.RowRead, tabledef.RowInserted, tabledef.RowUpdated:
		return true
	}
	return false
}

// rowReferences describes how an expression reads row events.
type rowReferences struct {
	columns    []string // the members of data.after
	readsWhole bool     // it reads data or data.after as a whole
	readsOther bool     // it reads another member of data
}

func rowReferencesOf(x *filter.Value) (found rowReferences) {
	for _, r := range x.References("data") {
		switch {
		case len(r.Members) > 0 && r.Members[0] != "after":
			found.readsOther = true
		case len(r.Members) < 2:
			found.readsWhole = true
		default:
			found.columns = append(found.columns, r.Members[1])
		}
	}
	return found
}

// readsAny reports whether the expression may read one of the columns of data.after.
func (r *rowReferences) readsAny(columns []string) bool {
	return slices.ContainsFunc(columns, func(name string) bool { return r.readsWhole || slices.Contains(r.columns, name) })
}

// readsOnlyColumns reports whether the expression reads columns of data.after, and nothing else of the payload.
func (r *rowReferences) readsOnlyColumns() bool {
	return len(r.columns) > 0 && !r.readsWhole && !r.readsOther
}

// describesRow reports whether the current event has a whole row, apart from its unchanged columns.
func (m *Mapper) describesRow() bool {
	if !hasAfter(m.view.Type) || m.failure != nil {
		return false
	}
	after, _ := afterField().Eval(&m.scope) // the columns report an unreadable payload
	return after.IsObject()
}

// namesOf returns the strings in a list.
func namesOf(list filter.Result) (names []string) {
	for _, name := range list.Members() {
		if name.Kind == filter.Text && name.Text != "" {
			names = append(names, name.Text)
		}
	}
	return names
}

// errRefused returns the error for the data of a refusal.
func errRefused(data map[string]filter.Result) error {
	return fmt.Errorf("the source could not capture a change of this row (%.300s); fix the cause, and run "+
		"`gesta sources resync`", data["reason"].Text)
}

// mayList reports whether the view's types include that of a refused change. A change of an unknown type has a row.
func (m *Mapper) mayList(refusedType string) bool {
	return slices.ContainsFunc(m.types, func(listed []byte) bool {
		return string(listed) == refusedType || (refusedType == "" && hasAfter(listed))
	})
}

// applyRefusal sets c to the effect of a refusal on a view that is not captured. It reports false unless the event stands for
// a change of a captured row that the view may include.
func (m *Mapper) applyRefusal(c *Change, r *Record) bool {
	m.setEvent(r)
	data := maps.Collect(m.scope.Payload().Members())
	_, hasPlace := data["place"]
	refusedType := data["type"].Text
	// The refusal of another event, such as {"type": "Patched"}, does not stand for a row that the view lacks.
	if !hasPlace && !hasAfter([]byte(refusedType)) && refusedType != tabledef.RowDeleted {
		return false
	}
	// A view with `types: [RowDeleted]` would have ignored a refused RowUpdated, so it gets no error.
	if len(m.types) > 0 && !m.mayList(refusedType) {
		return false
	}
	if m.where != nil {
		// A refusal has a key, but no row. `key != "1"` can therefore exclude it. `data.after.active` would exclude
		// every refusal, and leave an outdated row without an error.
		isByKey, _ := m.where.IsConstantPerStream()
		if isByKey && !m.passesWhere() {
			return false
		}
	}
	refusal := errRefused(data)
	switch {
	case m.rules != nil:
		m.failRow(c, missedChange, refusal)
	case m.merges(): // each column keeps its value, and has the error until an event sets it
		var problems map[string]string
		for _, x := range m.values {
			problems = x.report(problems, refusal)
		}
		row := m.builtinValues(c.Key, nil)
		row[len(row)-1] = m.errorValue(problems)
		c.Rows = [][]any{row}
		c.Missing = strings.Repeat("\x01", len(m.values))
	default:
		m.failure = refusal
		m.fill(c)
	}
	return true
}
