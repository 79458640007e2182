package query

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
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

// The patterns apply to a statement's tokens, separated by spaces, in which each string or quoted name is 'period' or 'other'.
var (
	countsShape    = regexp.MustCompile(`^select .*count \( \* \) (.* )?from events( (where|group|having|order|limit) .*| ;)?$`)
	byHourOrLonger = regexp.MustCompile(`strftime \( 'period' , recorded \)|\bdate \( recorded \)|substr \( recorded , 1 , (\d|1[0-3]) \)`)
	periodFormat   = regexp.MustCompile(`^'([^%]|%[YmdejFwuWUVGgHkIlpP])*'$`)
	recordedBound  = regexp.MustCompile(` (?:where|and) recorded (between)?`)
	// recordedPushed applies to the query plan.
	recordedPushed = regexp.MustCompile(`recorded[<>=]`)
	// countsFunctions lists functions that neither aggregate nor return something else for each row.
	countsFunctions = []string{
		"count", "strftime", "date", "datetime", "substr", "now", "like", "glob", "lower", "upper",
		"from_zone", sqlite.InternalPrefix + "timestamp", sqlite.InternalPrefix + "modifier", sqlite.InternalPrefix + "numeric",
	}
)

// countable reports whether a statement's text allows it to count hours instead of events. If so, it returns the number of
// its bounds on recorded, which must all be pushed down, because they may divide an hour.
func countable(tokens sqllex.Tokens) (bounds int, ok bool) {
	words := make([]string, len(tokens))
	for i, t := range tokens {
		switch words[i] = nameOf(t); {
		case i > 0 && tokens[i-1].Is(".") && t.Kind == sqllex.String: // in events.'recorded', the string is a name
			return 0, false
		case periodFormat.MatchString(t.Raw):
			words[i] = "'period'"
		case t.Kind == sqllex.String || t.Kind == sqllex.Quoted && words[i] != "recorded" && words[i] != "count":
			words[i] = "'other'"
		case i > 0 && t.Is("select", "values", "over", "filter", "or", "union", "intersect", "except"):
			return 0, false
		}
	}
	text := strings.Join(words, " ")
	if !countsShape.MatchString(text) || strings.Count(text, " count ( ") != strings.Count(text, " count ( * )") {
		return 0, false
	}
	text = recordedBound.ReplaceAllStringFunc(byHourOrLonger.ReplaceAllString(text, "period"), func(bound string) string {
		bounds += 1 + strings.Count(bound, "between")
		return " "
	})
	return bounds, !slices.Contains(strings.Fields(text), "recorded")
}

// countByHour replaces x.stmt with an equivalent statement on the table of counts, if there is one.
func (x *execution) countByHour() {
	s := x.statement
	if !s.events || len(s.views) > 0 || !strings.Contains(strings.ToLower(s.sql), "count") {
		return
	}
	tokens := sqllex.SQLite.Scan(s.sql)
	for tokens.At(0).Is("explain", "query", "plan") { // EXPLAIN must describe the statement that would run
		tokens = tokens[1:]
	}
	bounds, ok := countable(tokens)
	if !ok {
		return
	}
	var edits []edit
	for i, t := range tokens[:len(tokens)-1] {
		if nameOf(t) == "count" && tokens[i+1].Is("(") {
			edits = append(edits, edit{t.Start, tokens[i+3].End, "coalesce(sum(" + sqlite.Quote(countName) + "), 0)"})
		} else if t.Is("from") && tokens[i+1].Is(eventsName) {
			edits = append(edits, edit{tokens[i+1].Start, tokens[i+1].End, sqlite.Quote(countsName) + " as events"})
		}
	}
	byType := false
	plan := x.prepareVariant("explain query plan "+s.sql[tokens[0].Start:], func(a sqlite.Access) error {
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
	if plan.Query(func(row *sqlite.Stmt) error {
		bounds -= len(recordedPushed.FindAllString(row.Column(3).Text(), -1))
		return nil
	}) != nil || bounds != 0 {
		return
	}
	sql := applyEdits(s.sql, edits)
	if stmt := x.prepareVariant(sql, x.authorizeCompiled); stmt != nil {
		x.stmt.Close()
		x.stmt, s.sql, s.countsByType = stmt, sql, byType
	}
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
