package rowmap

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// A row event of a captured view is first completed: its values get their current names, and those that it omits come from
// the definitions or from the previous row. The view's columns and expressions then see only that row.

// errUnchanged is the error of a value that an event omits and the view does not have.
var errUnchanged = errors.New("an update omitted a large value that the view does not have; " +
	"set REPLICA IDENTITY FULL on the table, and run `gesta sources resync`")

// compileCaptured adds the columns of a captured table, followed by the view's own.
func (p *Plan) compileCaptured(v *resource.View, l *Layout) error {
	p.Captured = true
	own := *v
	own.Columns = maps.Clone(v.Columns)
	maps.DeleteFunc(own.Columns, func(_ string, c resource.ViewColumn) bool { return c.Value == "" })
	for i, name := range l.namesIn(&own) {
		p.Source = l.Columns
		p.Columns = append(p.Columns, Column{name, l.Columns[i].Type})
	}
	p.dates = make([]atomic.Int32, len(p.Source))
	err := p.compileExpressions(&own)
	p.initial = make([]any, len(p.Columns)+1)
	return err
}

// NeedsCapturedRow reports whether the change of an event in a captured view may depend on its stream's row.
func NeedsCapturedRow(r *Record) bool {
	if hasAfter(r.Type) {
		return bytes.Contains(r.Encoded, []byte(`"unchanged"`))
	}
	return string(r.Type) != tabledef.RowDeleted
}

// capturedRow is a completed row event.
type capturedRow struct {
	// values is parallel to Plan.Source. An unknown value has the kind None.
	values []filter.Result
	// unknown lists the names of the columns with unknown values.
	unknown []string
}

// applyCaptured sets c to the effect of an event on a captured view. It reports false if there is none.
func (m *Mapper) applyCaptured(c *Change, r *Record) bool {
	if m.Source == nil || string(r.Type) == tabledef.TableTruncated { // the source deletes each row
		return false
	}
	if string(r.Type) == tabledef.RowDeleted {
		m.deleteRow(c)
		return true
	}
	m.setEvent(r)
	exists := m.readRow(c.Key)
	data := maps.Collect(m.scope.Payload().Members())
	switch {
	case string(r.Type) == tabledef.ChangeRefused:
		m.keepRow(c, withProblem(nil, missedChange, errRefused(data)))
	case !hasAfter(r.Type):
		m.keepRow(c, withProblem(nil, missedChange, errNoRow(r)))
	// NeedsCapturedRow may be false for a RowUpdated with `after: 7`, so its row may not be loaded. Keeping the values
	// would keep them only if the previous event is in the same batch.
	case m.failure != nil || !data["after"].IsObject():
		m.writeRow(c, m.builtinValues(c.Key, nil), withProblem(nil, missedChange, cmp.Or(m.failure, errNoRow(r))))
	default:
		// A refused update may have changed notes. If the next has `unchanged: [notes]`, the stored text may thus be
		// outdated, and copying it would clear the error.
		_, missed := m.before.problems[missedChange]
		m.replaceRow(c, data, m.complete(data, exists && !missed))
	}
	return true
}

// errNoRow returns the error for an event that a source cannot have written.
func errNoRow(r *Record) error {
	return fmt.Errorf("the event at revision %d does not describe a row; only the source may append to the topic", r.Revision)
}

// complete returns the row that the data of an event describes. isCurrent is set if m.before has the row's previous values.
func (m *Mapper) complete(data map[string]filter.Result, isCurrent bool) (row capturedRow) {
	after := maps.Collect(data["after"].Members())
	unchanged := namesOf(data["unchanged"])
	for i := range m.Source {
		then := m.Source[i].at(m.view.Offset)
		value, present := after[then.Name]
		switch {
		// After `add column d text default 'new'`, the older events lack d, but their rows have "new".
		case then.Name == "":
			value = filter.JSONResult([]byte(then.Initial))
		// The document null and the NULL of SQL are both null in data.after. `doc is null` must match only the latter.
		case present && value.Kind == filter.Null && m.Source[i].Kind == tabledef.JSON && m.hasColumnText(then.Name):
			value = filter.Result{Kind: filter.JSON, Text: "null"}
		case present:
		case !slices.Contains(unchanged, then.Name):
			value = filter.Result{Kind: filter.Null}
		default:
			value = m.previousValue(m.builtins+i, isCurrent)
		}
		if value.Kind == filter.None {
			row.unknown = append(row.unknown, m.Source[i].Name)
		}
		row.values = append(row.values, value)
	}
	return row
}

// previousValue returns the value of a column in m.before. It has the kind None if it is unknown.
func (m *Mapper) previousValue(column int, isCurrent bool) filter.Result {
	_, failed := m.before.problems[m.Columns[column].Name]
	if !isCurrent || failed {
		return filter.Result{}
	}
	return resultOf(m.before.values[column], m.Columns[column].Type)
}

// hasColumnText reports whether the event has the text of a column, which tells the JSON document null from NULL.
func (m *Mapper) hasColumnText(name string) bool {
	entry, _ := columnText().Eval(&m.scope) // the event was decoded before
	var texts map[string]json.RawMessage
	return entry.Text != "" && json.Unmarshal([]byte(entry.Text), &texts) == nil && texts[name] != nil
}

// replaceRow sets c to a completed row, or deletes the row if it does not match where.
func (m *Mapper) replaceRow(c *Change, data map[string]filter.Result, from capturedRow) {
	if len(m.expressions) > 0 {
		m.scope.SetData(m.completedData(data, from))
	}
	var problems map[string]string
	// With `where: data.after.notes != null`, an unknown value of notes would count as null, and silently delete the
	// row.
	if m.where != nil && m.where.readsAny(from.unknown) {
		problems = m.where.report(nil, errUnchanged)
	} else if !m.passesWhere() {
		m.deleteRow(c)
		return
	}
	row := m.builtinValues(c.Key, nil)
	for i, value := range from.values {
		column := m.builtins + i
		stored, err := convertCaptured(value, &m.Source[i])
		if text, isText := stored.(string); isText {
			m.observeDates(i, text)
		}
		row[column] = stored
		problems = withProblem(problems, m.Columns[column].Name, err)
		m.Bytes += len(value.Text)
	}
	for i, x := range m.values {
		column := m.builtins + len(m.Source) + i
		stored, err := m.evalAddition(x, m.Columns[column].Type, from.unknown)
		row[column] = stored
		problems = x.report(problems, err)
	}
	m.writeRow(c, row, problems)
}

// evalAddition returns the stored value of a column that the view adds to the table's.
func (m *Mapper) evalAddition(x *expression, columnType string, unknown []string) (any, error) {
	if x.readsAny(unknown) {
		return nil, errUnchanged
	}
	value, err := m.eval(x)
	if err != nil {
		return nil, err
	}
	m.Bytes += len(value.Text)
	return convert(value, columnType)
}

// completedData returns the data of an event, with a completed row as after.
func (m *Mapper) completedData(data map[string]filter.Result, row capturedRow) []byte {
	doc := []byte(`{"after":{`)
	for i, value := range row.values {
		if i > 0 {
			doc = append(doc, ',')
		}
		doc = appendMember(doc, m.Source[i].Name, value)
	}
	doc = append(doc, '}')
	for _, name := range slices.Sorted(maps.Keys(data)) {
		if name != "after" && name != "unchanged" {
			doc = appendMember(append(doc, ','), name, data[name])
		}
	}
	return append(doc, '}')
}

func appendMember(doc []byte, name string, value filter.Result) []byte {
	doc = filter.Result{Kind: filter.Text, Text: name}.AppendJSON(doc)
	return value.AppendJSON(append(doc, ':'))
}

// convertCaptured returns the stored form of a captured column's value.
func convertCaptured(value filter.Result, c *SourceColumn) (any, error) {
	if value.Kind == filter.None {
		return nil, errUnchanged
	}
	if c.Kind != tabledef.JSONText || value.Kind != filter.Text {
		return convert(value, c.Type)
	}
	// The event has such a document as a string. convert would store {"a":1} as the JSON string "{\"a\":1}".
	document := tabledef.Document([]byte(value.Text))
	if !json.Valid(document) {
		return nil, errors.New("the text is not valid JSON")
	}
	return string(document), nil
}
