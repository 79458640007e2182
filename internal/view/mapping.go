package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// maxItems limits the length of a list, as in a SQL sink.
	maxItems = 10_000
	// valueOverhead approximates the memory of a value in addition to its text.
	valueOverhead = 32
)

// record is an event that was read from the log.
type record struct {
	encoded []byte
	eventwire.View
}

// isTombstone reports whether the event deletes its stream's rows. A stream without a key cannot be deleted.
func (r *record) isTombstone() bool { return string(r.Type) == event.Tombstone && len(r.Key) > 0 }

// change is the effect of one event on its stream's rows.
type change struct {
	key       string
	offset    uint64
	recorded  int64
	tombstone bool
	// clear deletes the stream's rows first. purge also deletes their history, and is not the effect of an event.
	clear, purge bool
	// rows holds the rows to write. Each has one value for each of plan.columns.
	rows [][]any
	// missing has a 1 for each of plan.values that leaves its column unchanged, or is empty if none does.
	missing string
}

// time returns the stored form of the change's recorded time.
func (c *change) time() string { return sqlite.Timestamp(time.Unix(0, c.recorded)) }

// sets reports whether the change writes one of Plan.OwnColumns, as opposed to leaving it unchanged.
func (c *change) sets(column int) bool { return c.missing == "" || c.missing[column] == 0 }

// mapper computes the changes of events. It is not safe for concurrent use.
type mapper struct {
	*plan
	observations
	bytes     int  // the memory of all rows so far
	hasErrors bool // some row has an error

	scope   filter.Scope
	view    eventwire.View
	toJSON  func(*eventwire.View) []byte
	failure error // why the current event or state is unreadable

	// These fields are used only if the plan folds.
	rows        map[string][]any // the current row of each known stream, or nil if it has none
	before      previousRow
	rulesByType map[string][]*rule
}

func newMapper(p *plan) *mapper {
	m := &mapper{plan: p, observations: observations{Fields: make([]presence, len(p.expressions))}, toJSON: p.schemas.DataAsJSON}
	if p.folds() {
		m.rows = map[string][]any{}
		m.rulesByType = map[string][]*rule{}
	}
	return m
}

// mapEvent returns the change of an event in a view without states. It reports false if the event has no effect,
// whichever other events are removed.
func (m *mapper) mapEvent(r *record) (c change, ok bool) {
	c = change{key: string(r.Key), offset: r.Offset, recorded: r.Recorded, tombstone: r.isTombstone()}
	if c.tombstone {
		m.deleteRow(&c)
		return c, true
	}
	if m.captured {
		ok = m.applyCaptured(&c, r)
		return c, ok
	}
	if string(r.Type) == tabledef.ChangeRefused {
		ok = m.applyRefusal(&c, r)
		return c, ok
	}
	if tabledef.IsRowless(string(r.Type)) || len(m.types) > 0 && !m.schemas.HasType(&r.View, m.types) {
		return c, false
	}
	if m.rules != nil {
		ok = m.applyRules(&c, r)
		return c, ok
	}
	m.setEvent(r)
	if m.failure == nil && !m.passesWhere() {
		return c, false
	}
	m.fill(&c)
	return c, c.clear || len(c.rows) > 0
}

// passesWhere reports whether the current event matches where, and counts it if that fails.
func (m *mapper) passesWhere() bool {
	if m.where == nil {
		return true
	}
	matches, err := m.isTrue(m.where)
	if err != nil {
		m.Unmatched++
	}
	return matches
}

// setEvent makes expressions read the newest form of an event.
func (m *mapper) setEvent(r *record) {
	m.view = r.View
	m.view.JSON = m.toJSON
	_, m.failure = m.schemas.Latest(r.encoded, &m.view)
	m.view.JSON = m.toJSON
	m.scope.Set(&m.view, nil)
	if m.isUnknownVersion(&r.View) && m.isUnknownVersion(&m.view) {
		m.HasUnknownVersion = true
	}
}

// mapState sets c to the rows of the state after an event, or of the failure to compute that state.
func (m *mapper) mapState(c *change, r *record, state *event.State, failure error) {
	data := []byte{}
	if failure == nil && state.Data != nil {
		data = state.Data
	}
	m.view, m.failure = r.View, failure
	m.scope.Set(&m.view, data)
	m.fill(c)
}

// fill sets the rows of the current event or state.
func (m *mapper) fill(c *change) {
	var problems map[string]string
	if m.delete != nil && !m.deletesItems {
		deletes, err := m.isTrue(m.delete)
		if deletes {
			c.clear = !m.perEvent
			return
		}
		problems = m.delete.report(nil, err)
	}
	if m.split == nil {
		c.rows = [][]any{m.row(c, problems, nil)}
		return
	}
	list, err := m.eval(m.split)
	c.clear = m.withState || list.Kind != filter.None || err != nil
	if err == nil && list.Kind > filter.Null && (list.Kind != filter.JSON || list.IsObject()) {
		err = errors.New("the value is not a list")
	}
	if err == nil {
		err = m.fillItems(c, list, problems)
	}
	if err != nil { // one row stands for the list
		row := m.builtinValues(c.key, int64(0))
		row[len(row)-1] = m.errorValue(m.split.report(problems, err))
		c.rows = [][]any{row}
	}
}

func (m *mapper) fillItems(c *change, list filter.Result, shared map[string]string) error {
	for index := range m.split.Items(&m.scope, list) {
		if index == maxItems {
			return fmt.Errorf("the list has more than %d items, which is a fixed limit", maxItems)
		}
		problems := maps.Clone(shared)
		if m.deletesItems {
			deletes, err := m.isTrue(m.delete)
			if deletes {
				continue
			}
			problems = m.delete.report(problems, err)
		}
		c.rows = append(c.rows, m.row(c, problems, int64(index)))
	}
	return nil
}

// builtinValues returns a row that has only its built-in columns set. index is nil unless the view is split.
func (m *mapper) builtinValues(key string, index any) []any {
	row := make([]any, len(m.columns))
	row[0], row[1], row[2] = key, m.view.Revision, sqlite.Timestamp(time.Unix(0, m.view.Recorded))
	if m.perEvent {
		row[3], row[4] = string(m.view.Type), m.view.Offset
	} else if index != nil {
		row[3] = index
	}
	m.bytes += len(key) + valueOverhead*len(row)
	return row
}

// row computes one row. problems holds the errors that the row has already.
func (m *mapper) row(c *change, problems map[string]string, index any) []any {
	row := m.builtinValues(c.key, index)
	unchanged := m.unchanged()
	hasRow := m.merges() && m.describesRow()
	var missing []byte
	for i, x := range m.values {
		value, err := m.eval(x)
		// A row event provides each of its columns, even if a path into it leads nowhere.
		isProvided := x.readsOnlyColumns() && !x.readsAny(unchanged) && hasRow
		if !isProvided && (slices.Contains(unchanged, x.name) || slices.Contains(unchanged, x.LastMember())) {
			value, err = filter.Result{}, nil
		}
		if err == nil {
			row[m.builtins+i], err = m.convertResult(x, value, m.columns[m.builtins+i].Type)
		}
		m.bytes += len(value.Text)
		problems = x.report(problems, err)
		if err == nil && value.Kind == filter.None && m.merges() && !isProvided {
			if missing == nil {
				missing = make([]byte, len(m.values))
			}
			missing[i] = 1
		}
	}
	c.missing, row[len(row)-1] = string(missing), m.errorValue(problems)
	return row
}

// unchanged returns the names in data.unchanged.
func (m *mapper) unchanged() []string {
	if !m.merges() || m.failure != nil || !m.scope.DataContains(`"unchanged"`) {
		return nil
	}
	list, _ := unchangedFields().Eval(&m.scope) // the columns report an unreadable payload
	return namesOf(list)
}

// errorValue returns the value of the column _error.
func (m *mapper) errorValue(problems map[string]string) any {
	if len(problems) == 0 {
		return nil
	}
	encoded, _ := json.Marshal(problems) // cannot fail for strings
	m.hasErrors, m.bytes = true, m.bytes+len(encoded)
	return string(encoded)
}

// report adds the expression's error, if there is one, to the errors of a row.
func (x *expression) report(problems map[string]string, err error) map[string]string {
	if err == nil {
		return problems
	}
	return withProblem(problems, x.name, x.Cause(err))
}

// withProblem adds an error, unless it is nil, to the errors of a row.
func withProblem(problems map[string]string, name string, err error) map[string]string {
	if err == nil {
		return problems
	}
	if problems == nil {
		problems = map[string]string{}
	}
	problems[name] = fmt.Sprintf("%.500s", err)
	return problems
}

func (m *mapper) eval(x *expression) (filter.Result, error) {
	if m.failure != nil {
		return filter.Result{}, m.failure
	}
	value, err := x.Eval(&m.scope)
	if err != nil || value.Kind != filter.None {
		m.Fields[x.index] = present
	} else {
		m.Fields[x.index] = max(m.Fields[x.index], alwaysMissing)
	}
	return value, err
}

// isTrue evaluates a condition. As in a subscription, one that reads a missing field is false.
func (m *mapper) isTrue(x *expression) (bool, error) {
	value, err := m.eval(x)
	if err == nil && value.Kind > filter.Bool {
		err = errors.New("the value is not a boolean")
	}
	return err == nil && value.Text == "true", err
}
