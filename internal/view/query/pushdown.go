package query

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// pushdown is a kind of condition that narrows the read of the log.
type pushdown struct {
	text     string // in EXPLAIN QUERY PLAN
	column   int
	operator sqlite.Operator
	// share estimates the part of the events that remains.
	share float64
}

// pushdowns lists the supported conditions. The limit only sizes the first read, because SQLite may reject some rows.
var pushdowns = func() []pushdown {
	list := []pushdown{
		{"topic=?", topicColumn, sqlite.Equal, 0.2}, {"key=?", keyColumn, sqlite.Equal, 1e-6}, {"type=?", typeColumn, sqlite.Equal, 0.2},
		{"has_tag(tags,?)", tagsColumn, sqlite.HasTag, 1e-4}, {"limit ?", -1, sqlite.Limit, 1},
	}
	for _, column := range []int{offsetColumn, recordedColumn, revisionColumn} {
		name, point, span := eventColumns[column].Name, 1e-7, 0.1
		if column == revisionColumn { // it helps only within a stream
			point, span = 0.9, 0.95
		}
		list = append(list, pushdown{name + "=?", column, sqlite.Equal, point},
			pushdown{name + ">?", column, sqlite.Greater, span}, pushdown{name + ">=?", column, sqlite.GreaterOrEqual, span},
			pushdown{name + "<?", column, sqlite.Less, span}, pushdown{name + "<=?", column, sqlite.LessOrEqual, span})
	}
	return list
}()

// assumedEvents is the size of the log for the planner. It is large, so that a view is the outer table of a join.
const assumedEvents = 1e8

// Plan implements sqlite.Table.
func (eventsTable) Plan(constraints []sqlite.Constraint, order []sqlite.Order) sqlite.Plan {
	p := sqlite.Plan{Rows: assumedEvents}
	var steps []string
	for _, push := range pushdowns {
		if push.column == revisionColumn && !slices.Contains(steps, "key=?") {
			continue
		}
		for _, c := range constraints {
			if c.Operator != push.operator || push.column >= 0 && (c.Column != push.column || !comparesAsStored(c)) {
				continue
			}
			p.Uses, steps, p.Rows = append(p.Uses, c), append(steps, push.text), max(1, p.Rows*push.share)
			if c.Operator != sqlite.HasTag {
				break // a second IN list would multiply the reads
			}
		}
	}
	// A key without a topic takes a read for each topic, and those are too many to merge.
	manyReads := slices.Contains(steps, "key=?") && !slices.Contains(steps, "topic=?")
	if manyReads {
		p.Rows *= 10
	}
	if len(order) == 1 && !manyReads && (order[0].Column == offsetColumn || order[0].Column == recordedColumn) {
		p.Ordered, steps = true, append(steps, orderText(order[0]))
	}
	if p.Description = strings.Join(steps, ", "); len(steps) == 0 {
		p.Description = "all"
	}
	return p
}

// comparesAsStored reports whether a constraint uses its column's own type and collation.
func comparesAsStored(c sqlite.Constraint) bool {
	switch eventColumns[c.Column].Type {
	case "text":
		return c.Collation == "binary" && !c.Numeric
	case "timestamp":
		return c.Collation == "timestamp"
	}
	return true
}

func orderText(o sqlite.Order) string {
	if o.Descending {
		return "order by " + eventColumns[o.Column].Name + " desc"
	}
	return "order by " + eventColumns[o.Column].Name
}

// plan is a parsed sqlite.Plan.Description.
type plan struct {
	description string
	conditions  []pushdown
	order       int // a column, or -1
	descending  bool
}

func parsePlan(description string) plan {
	p := plan{description: description, order: -1}
	for step := range strings.SplitSeq(description, ", ") {
		if order, ok := strings.CutPrefix(step, "order by "); ok {
			order, p.descending = strings.CutSuffix(order, " desc")
			p.order = eventColumn(order)
		} else if i := slices.IndexFunc(pushdowns, func(push pushdown) bool { return push.text == step }); i >= 0 {
			p.conditions = append(p.conditions, pushdowns[i])
		}
	}
	return p
}

func (p *plan) precedes(a, b *eventwire.View) bool {
	if p.descending {
		a, b = b, a
	}
	if p.order == offsetColumn {
		return a.Offset < b.Offset
	}
	return a.Recorded < b.Recorded
}

// span is a range of numbers that includes both ends.
type span struct{ low, high int64 }

var everything = span{0, math.MaxInt64}

func (s *span) narrow(operator sqlite.Operator, n int64) {
	switch {
	case operator == sqlite.Greater && n < math.MaxInt64:
		n++
	case operator == sqlite.Less && n > math.MinInt64:
		n--
	}
	if operator != sqlite.Less && operator != sqlite.LessOrEqual {
		s.low = max(s.low, n)
	}
	if operator != sqlite.Greater && operator != sqlite.GreaterOrEqual {
		s.high = min(s.high, n)
	}
}

// narrowByValue applies a comparison with a number, or with the text of an integer.
func (s *span) narrowByValue(operator sqlite.Operator, v sqlite.Value) {
	switch v.Kind() {
	case sqlite.Integer:
		s.narrow(operator, v.Int())
	case sqlite.Real:
		round := math.Floor
		if operator == sqlite.Less || operator == sqlite.GreaterOrEqual {
			round = math.Ceil
		}
		s.narrow(operator, int64(round(min(max(v.Float(), -1), 1<<62))))
	case sqlite.Text:
		if n, err := strconv.ParseInt(v.Text(), 10, 64); err == nil {
			s.narrow(operator, n)
		}
	}
}

// selection describes a superset of the events that a cursor must return.
type selection struct {
	topic, key                 []byte // nil selects all
	types, tags                [][]byte
	offset, recorded, revision span
	backwards                  bool
	// firstRead is the number of events to read before assuming that the statement needs many.
	firstRead uint64
}

// defaultFirstRead keeps a lookup from reading a whole batch of events.
const defaultFirstRead = 64

// selection applies the values of the plan's conditions. It reports false if no event can match. It ignores a value that
// cannot be converted to the type of its column.
func (p *plan) selection(values []sqlite.Value) (s *selection, ok bool) {
	s = &selection{offset: everything, recorded: everything, revision: everything, backwards: p.descending, firstRead: defaultFirstRead}
	for i, c := range p.conditions {
		switch v, kind := values[i], values[i].Kind(); {
		case c.operator == sqlite.Limit:
			if kind == sqlite.Integer && v.Int() > 0 {
				s.firstRead = uint64(v.Int())
			}
		case kind == sqlite.Null:
			return nil, false
		case c.column == offsetColumn:
			s.offset.narrowByValue(c.operator, v)
		case c.column == revisionColumn:
			s.revision.narrowByValue(c.operator, v)
		case kind == sqlite.Text && c.column == recordedColumn:
			if t, ok := sqlite.ParseTimeOperand(v.Text()); ok {
				s.recorded.narrow(c.operator, int64(t.Sub(time.Unix(0, 0)))) // Sub saturates
			}
		case kind != sqlite.Blob && utf8.Valid(v.Bytes()):
			s.setText(c.column, append([]byte{}, v.Bytes()...))
		}
	}
	return s, s.offset.low <= s.offset.high && s.recorded.low <= s.recorded.high && s.revision.low <= s.revision.high
}

func (s *selection) setText(column int, text []byte) {
	switch {
	case column == topicColumn:
		s.topic = text
	case column == keyColumn:
		s.key = text
	case column == typeColumn && len(text) > 0:
		s.types = [][]byte{text}
	case column == tagsColumn && len(text) > 0:
		s.tags = append(s.tags, text)
	}
}
