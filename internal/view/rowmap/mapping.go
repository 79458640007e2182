package rowmap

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

// Record is an event that was read from the log.
type Record struct {
	Encoded []byte
	eventwire.View
}

// IsTombstone reports whether the event deletes its stream's rows. A stream without a key cannot be deleted.
//
// All events without a key have the key "", so one tombstone would otherwise delete the rows of all of them.
func (r *Record) IsTombstone() bool { return string(r.Type) == event.Tombstone && len(r.Key) > 0 }

// Change is the effect of one event on its stream's rows.
type Change struct {
	Key       string
	Offset    uint64
	Recorded  int64
	Tombstone bool
	// Clear deletes the stream's rows first. Purge also deletes their history, and is not the effect of an event.
	Clear, Purge bool
	// Rows holds the rows to write. Each has one value for each of Plan.Columns.
	Rows [][]any
	// Missing has a 1 for each of Plan.OwnColumns that leaves its column unchanged, or is empty if none does.
	Missing string
}

// Time returns the stored form of the change's recorded time.
func (c *Change) Time() string { return sqlite.Timestamp(time.Unix(0, c.Recorded)) }

// Sets reports whether the change writes one of Plan.OwnColumns, as opposed to leaving it unchanged.
func (c *Change) Sets(column int) bool { return c.Missing == "" || c.Missing[column] == 0 }

// Mapper computes the changes of events. It is not safe for concurrent use.
type Mapper struct {
	*Plan
	Observations
	Bytes     int  // the memory of all rows so far
	HasErrors bool // some row has an error

	scope   filter.Scope
	view    eventwire.View
	toJSON  func(*eventwire.View) []byte
	failure error // why the current event or state is unreadable

	// These fields are used only if the plan folds.
	rows        map[string][]any // the current row of each known stream, or nil if it has none
	before      previousRow
	rulesByType map[string][]*rule
}

// NewMapper returns a mapper for one batch.
func NewMapper(p *Plan) *Mapper {
	m := &Mapper{Plan: p, Observations: Observations{Fields: make([]presence, len(p.expressions))}, toJSON: p.schemas.DataAsJSON}
	if p.Folds() {
		m.rows = map[string][]any{}
		m.rulesByType = map[string][]*rule{}
	}
	return m
}

// MapEvent returns the change of an event in a view without states. It reports false if the event has no effect,
// whichever other events are removed.
func (m *Mapper) MapEvent(r *Record) (c Change, ok bool) {
	c = Change{Key: string(r.Key), Offset: r.Offset, Recorded: r.Recorded, Tombstone: r.IsTombstone()}
	if c.Tombstone {
		m.deleteRow(&c)
		return c, true
	}
	if m.Captured {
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
	// If the migration of an event fails, where cannot be evaluated. Skipping the event would leave the row with its
	// earlier values and without an error, so its columns get that failure instead.
	if m.failure == nil && !m.passesWhere() {
		return c, false
	}
	m.fill(&c)
	return c, c.Clear || len(c.Rows) > 0
}

// passesWhere reports whether the current event matches where, and counts it if that fails.
func (m *Mapper) passesWhere() bool {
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
func (m *Mapper) setEvent(r *Record) {
	m.view = r.View
	m.view.JSON = m.toJSON
	_, m.failure = m.schemas.Latest(r.Encoded, &m.view)
	m.view.JSON = m.toJSON
	m.scope.Set(&m.view, nil)
	if m.isUnknownVersion(&r.View) && m.isUnknownVersion(&m.view) {
		m.HasUnknownVersion = true
	}
}

// MapState sets c to the rows of the state after an event, or of the failure to compute that state.
func (m *Mapper) MapState(c *Change, r *Record, state *event.State, failure error) {
	data := []byte{}
	if failure == nil && state.Data != nil {
		data = state.Data
	}
	m.view, m.failure = r.View, failure
	m.scope.Set(&m.view, data)
	m.fill(c)
}

// fill sets the rows of the current event or state.
func (m *Mapper) fill(c *Change) {
	var problems map[string]string
	if m.delete != nil && !m.deletesItems {
		deletes, err := m.isTrue(m.delete)
		if deletes {
			// With per_event, only this event gets no row. Clear would also delete those of the earlier events.
			c.Clear = !m.PerEvent
			return
		}
		problems = m.delete.report(nil, err)
	}
	if m.split == nil {
		c.Rows = [][]any{m.row(c, problems, nil)}
		return
	}
	list, err := m.eval(m.split)
	// With `split: data.items`, an event Shipped {} says nothing about the items, and must not delete them. A state
	// without the list is complete, so it has no items.
	c.Clear = m.WithState || list.Kind != filter.None || err != nil
	if err == nil && list.Kind > filter.Null && (list.Kind != filter.JSON || list.IsObject()) {
		err = errors.New("the value is not a list")
	}
	if err == nil {
		err = m.fillItems(c, list, problems)
	}
	// One row stands for the list. Otherwise, {"items": 7} would have no row that could report the error.
	if err != nil {
		row := m.builtinValues(c.Key, int64(0))
		row[len(row)-1] = m.errorValue(m.split.report(problems, err))
		c.Rows = [][]any{row}
	}
}

func (m *Mapper) fillItems(c *Change, list filter.Result, shared map[string]string) error {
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
		c.Rows = append(c.Rows, m.row(c, problems, int64(index)))
	}
	return nil
}

// builtinValues returns a row that has only its built-in columns set. index is nil unless the view is split.
func (m *Mapper) builtinValues(key string, index any) []any {
	row := make([]any, len(m.Columns))
	row[0], row[1], row[2] = key, m.view.Revision, sqlite.Timestamp(time.Unix(0, m.view.Recorded))
	if m.PerEvent {
		row[3], row[4] = string(m.view.Type), m.view.Offset
	} else if index != nil {
		row[3] = index
	}
	m.Bytes += len(key) + valueOverhead*len(row)
	return row
}

// row computes one row. problems holds the errors that the row has already.
func (m *Mapper) row(c *Change, problems map[string]string, index any) []any {
	row := m.builtinValues(c.Key, index)
	unchanged := m.unchanged()
	hasRow := m.merges() && m.describesRow()
	var missing []byte
	for i, x := range m.values {
		value, err := m.eval(x)
		// A row event provides each of its columns, even if a path into it leads nowhere. With data.after.prefs.role:
		//
		//	RowRead     after: {prefs: {role: "admin"}}
		//	RowUpdated  after: {}  unchanged: [prefs]
		//	RowUpdated  after: {prefs: {}}
		//
		// The second event keeps the role. The third must set it to NULL, although a missing field usually keeps it.
		isProvided := x.readsOnlyColumns() && !x.readsAny(unchanged) && hasRow
		// An omitted column keeps its value, whatever the expression returns. With `unchanged: [notes]`, the column
		// `notes: has(data.after.notes) ? data.after.notes : ""` would otherwise lose its text.
		if !isProvided && (slices.Contains(unchanged, x.name) || slices.Contains(unchanged, x.LastMember())) {
			value, err = filter.Result{}, nil
		}
		if err == nil {
			row[m.builtins+i], err = m.convertResult(x, value, m.Columns[m.builtins+i].Type)
		}
		m.Bytes += len(value.Text)
		problems = x.report(problems, err)
		if err == nil && value.Kind == filter.None && m.merges() && !isProvided {
			if missing == nil {
				missing = make([]byte, len(m.values))
			}
			missing[i] = 1
		}
	}
	c.Missing, row[len(row)-1] = string(missing), m.errorValue(problems)
	return row
}

// unchanged returns the names in data.unchanged.
func (m *Mapper) unchanged() []string {
	if !m.merges() || m.failure != nil || !m.scope.DataContains(`"unchanged"`) {
		return nil
	}
	list, _ := unchangedFields().Eval(&m.scope) // the columns report an unreadable payload
	return namesOf(list)
}

// errorValue returns the value of the column _error.
func (m *Mapper) errorValue(problems map[string]string) any {
	if len(problems) == 0 {
		return nil
	}
	encoded, _ := json.Marshal(problems) // cannot fail for strings
	m.HasErrors, m.Bytes = true, m.Bytes+len(encoded)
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

func (m *Mapper) eval(x *expression) (filter.Result, error) {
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
func (m *Mapper) isTrue(x *expression) (bool, error) {
	value, err := m.eval(x)
	if err == nil && value.Kind > filter.Bool {
		err = errors.New("the value is not a boolean")
	}
	return err == nil && value.Text == "true", err
}
