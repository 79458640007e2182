package query

import (
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// SQLite formats and sorts every row of a GROUP BY, which takes many times as long as reading the events. A statement that
// only counts events by topic, type and calendar period therefore runs on a table that has one row for all events with the
// same topic, type and hour, and adds up their numbers.

// countsName is that table. Only its columns topic, type, recorded and countName are used.
const (
	countsName = "@counts"
	countName  = "@count"
)

var countColumns = append(slices.Clone(eventColumns), sqlite.Column{Name: countName})

// countsFunctions lists functions that neither aggregate nor return something else for each row.
var countsFunctions = []string{
	"count", "strftime", "date", "datetime", "substr", "now", "like", "glob", "lower", "upper",
	"from_zone", sqlite.InternalPrefix + "timestamp", sqlite.InternalPrefix + "modifier", sqlite.InternalPrefix + "numeric",
}

// countByHour replaces x.stmt with an equivalent statement on the table of counts, if there is one.
func (x *execution) countByHour() {
	s := x.statement
	if !s.events || !s.counts || len(s.views) > 0 {
		return
	}
	q, ok := countable(s.sql)
	if !ok {
		return
	}
	byType := false
	plan := x.prepareVariant("explain query plan "+s.sql[q.start:], func(a sqlite.Access) error {
		byType = byType || a.Column == "type"
		if slices.Contains(countsFunctions, a.Function) || a.Table == eventsName && slices.Contains([]string{"", "topic", "type", "recorded"}, a.Column) {
			return nil
		}
		return sqlite.ErrNotQuery
	})
	if plan == nil {
		return
	}
	defer plan.Close()
	pushed, err := pushedBounds(plan)
	if err != nil || pushed != q.bounds {
		return
	}
	sql := applyEdits(s.sql, q.edits)
	if stmt := x.prepareVariant(sql, x.authorizeCompiled); stmt != nil {
		x.stmt.Close()
		x.stmt, s.sql, s.countsByType = stmt, sql, byType
	}
}

// pushedBounds runs EXPLAIN QUERY PLAN, and returns the number of bounds on recorded that the scan of events applies.
func pushedBounds(explain *sqlite.Stmt) (bounds int, err error) {
	err = explain.Query(func(row *sqlite.Stmt) error {
		_, description, _ := strings.Cut(row.Column(3).Text(), ":") // after SCAN events VIRTUAL TABLE INDEX 0
		for _, c := range parsePlan(description).conditions {
			if c.column == recordedColumn {
				bounds++
			}
		}
		return nil
	})
	return bounds, err
}

// countsTable is the table of counts on one connection.
type countsTable struct{ eventsTable }

// Plan implements sqlite.Table.
func (t countsTable) Plan(constraints []sqlite.Constraint, order []sqlite.Order) sqlite.Plan {
	p := t.eventsTable.Plan(constraints, order)
	p.Description += ", count by hour"
	return p
}

// Open implements sqlite.Table.
func (t countsTable) Open() sqlite.Cursor {
	return &countsCursor{cursor: cursor{x: t.conn.x}, index: map[string]int{}}
}

// maxGroups limits the rows that a countsCursor collects. An hour may therefore have several rows with one topic and type.
const maxGroups = 1024

// countsCursor groups the events of a cursor.
type countsCursor struct {
	cursor
	pending bool // the cursor is on an event that has not been counted
	groups  []group
	index   map[string]int // of groups, by topic and type
	row     int
}

type group struct {
	topic, eventType string
	recorded         int64 // of the first event
	count            int64
}

// Start implements sqlite.Cursor.
func (c *countsCursor) Start(description string, values []sqlite.Value) (err error) {
	c.groups = c.groups[:0]
	if err = c.cursor.Start(description, values); err == nil {
		c.pending, err = c.cursor.Next()
	}
	return err
}

// Next implements sqlite.Cursor.
func (c *countsCursor) Next() (more bool, err error) {
	if c.row++; c.row < len(c.groups) {
		return true, nil
	}
	c.row, c.groups = 0, c.groups[:0]
	clear(c.index)
	for ; c.pending && len(c.groups) < maxGroups; c.pending, err = c.cursor.Next() {
		v := &c.current.view
		if len(c.groups) > 0 && v.Recorded/int64(time.Hour) != c.groups[0].recorded/int64(time.Hour) {
			break
		}
		if c.x.statement.countsByType {
			if err := c.migrate(); err != nil {
				return false, err
			}
		}
		c.buffer = append(append(append(c.buffer[:0], v.Topic...), '/'), v.Type...)
		i, ok := c.index[string(c.buffer)]
		if !ok {
			i = len(c.groups)
			c.index[string(c.buffer)], c.groups = i, append(c.groups, group{string(v.Topic), string(v.Type), v.Recorded, 0})
		}
		c.groups[i].count++
	}
	return len(c.groups) > 0, err
}

// RowID implements sqlite.Cursor. Statements without OR do not use it.
func (c *countsCursor) RowID() int64 { return 0 }

// Column implements sqlite.Cursor.
func (c *countsCursor) Column(i int, r sqlite.Result) error {
	switch g := &c.groups[c.row]; i {
	case topicColumn:
		r.Text(g.topic)
	case typeColumn:
		r.Text(g.eventType)
	case recordedColumn:
		c.setTime(r, time.Unix(0, g.recorded))
	default:
		r.Int(g.count)
	}
	return nil
}
