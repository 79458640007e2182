package resource

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// View is a table that every node maintains from the events of one topic, and that SQL queries can read. It has one row
// per stream, unless split or per_event is set. Every view has the columns key, revision, recorded and _error.
type View struct {
	// Topic is the topic to read. It need not exist yet.
	Topic string `json:"topic"`
	// Types lists the event types to read. Default: all types.
	Types []string `json:"types,omitempty"`
	// Where is a CEL condition that events must match, as in `gesta read --where`.
	Where Expression `json:"where,omitempty"`
	// WithState computes the rows from each entity's newest state, which expressions read as state. It cannot be
	// combined with types, where, per_event, or expressions that use data or type.
	WithState bool `json:"with_state,omitempty"`
	// StateVersion pins the view to one version of the state, and requires with_state. The view waits while neither a
	// snapshot nor a handler provides that version. Default: the highest attached version, which the view keeps while
	// any handler writes it.
	StateVersion *uint32 `json:"state_version,omitempty" max:"2147483647"`
	// Split is an expression that returns a list. Each element becomes a row, and a new list replaces the stream's
	// rows. The element is available to columns and delete as item, and its position as index. The view has the
	// additional column item_index.
	Split Expression `json:"split,omitempty"`
	// PerEvent makes each event a row. The view has the additional columns type and offset.
	PerEvent bool `json:"per_event,omitempty"`
	// Columns maps column names to expressions. If an event lacks a field, its column keeps its value. If a state lacks
	// a field, its column is NULL. Default: one JSON column, named item with split, state with with_state, and
	// otherwise data.
	Columns map[string]ViewColumn `json:"columns,omitempty"`
	// Delete is a condition. If it is true for an event or state, the row is deleted.
	Delete Expression `json:"delete,omitempty"`
	// Indexes lists the indexes, each as a list of columns, for example [[member], [due, title]].
	Indexes [][]string `json:"indexes,omitempty"`
	// Search lists the columns of a full-text index, which ignores case and accents. Queries read it as the table
	// NAME_search.
	Search []string `json:"search,omitempty"`
}

// ViewColumn is a column's value and type. A plain string is short for the value alone.
type ViewColumn struct {
	// Value is the expression that computes the column's value.
	Value Expression `json:"value"`
	// Type is the column's type. A value that does not fit it is stored as NULL and reported in the column _error.
	// Default: strings and numbers keep their type.
	Type string `json:"type,omitempty" enum:"text,integer,real,boolean,timestamp,decimal,json"`
}

// UnmarshalJSON accepts an expression, or an object with value and type.
func (c *ViewColumn) UnmarshalJSON(b []byte) error { return (*Column)(c).UnmarshalJSON(b) }

// MarshalJSON writes a column without a type as a plain expression.
func (c ViewColumn) MarshalJSON() ([]byte, error) { return json.Marshal(Column(c)) }

const (
	// ErrorColumn is the column of a view that describes the values of a row that could not be computed.
	ErrorColumn = "_error"
	// SearchSuffix turns the name of a view into that of its full-text table.
	SearchSuffix = "_search"

	// maxViewColumns and maxViewIndexes keep the cost of writing a row bounded.
	maxViewColumns = 500
	maxViewIndexes = 32
)

// View parses the current version of a view, with defaults applied.
func (r *Resource) View() (*View, error) {
	body, err := Parse(KindView, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*View), nil
}

// ViewTopic returns the topic that a resource's spec reads if it is a view, and otherwise "".
func ViewTopic(kind string, spec []byte) string {
	var v struct {
		Topic string `json:"topic"`
	}
	if kind != KindView || json.Unmarshal(spec, &v) != nil {
		return ""
	}
	return v.Topic
}

// BuiltinColumns returns the names of the columns that precede the configured ones.
func (v *View) BuiltinColumns() []string {
	switch {
	case v.PerEvent:
		return []string{"key", "revision", "recorded", "type", "offset"}
	case v.Split != "":
		return []string{"key", "revision", "recorded", "item_index"}
	}
	return []string{"key", "revision", "recorded"}
}

func (v *View) setDefaults() {
	if len(v.Columns) > 0 {
		return
	}
	name := "data"
	if v.Split != "" {
		name = "item"
	} else if v.WithState {
		name = "state"
	}
	v.Columns = map[string]ViewColumn{name: {Value: Expression(name), Type: "json"}}
}

func (v *View) check(report reportFunc) {
	if strings.Contains(v.Topic, "*") {
		report("topic", "is a pattern, but a view reads one topic; create a view for each topic and combine them in queries")
	} else {
		checkTopic(report, "topic", v.Topic)
	}
	checkStateVersion(report, v.StateVersion, v.WithState)
	const stateOnly = "cannot be combined with with_state, because the rows then depend on the state alone; "
	if v.WithState && len(v.Types) > 0 {
		report("types", stateOnly+"use delete to omit entities")
	}
	if v.WithState && v.Where != "" {
		report("where", stateOnly+"use delete to omit entities")
	}
	if v.WithState && v.PerEvent {
		report("per_event", stateOnly+"remove one of the two")
	}
	if v.PerEvent && v.Split != "" {
		report("split", "cannot be combined with per_event; keep the list in a json column and expand it in queries with json_each")
	}
	v.checkColumns(report)
	if len(v.Indexes) > maxViewIndexes {
		report("indexes", "has %d indexes; the maximum is %d", len(v.Indexes), maxViewIndexes)
	}
	for i, index := range v.Indexes {
		field := fmt.Sprintf("indexes[%d]", i)
		if len(index) == 0 {
			report(field, "is empty; list at least one column")
		} else if slices.ContainsFunc(v.Indexes[:i], func(other []string) bool { return slices.Equal(other, index) }) {
			report(field, "repeats an earlier index; remove it")
		}
		checkColumnList(report, field, index, append(v.BuiltinColumns(), keys(v.Columns)...))
	}
	checkColumnList(report, "search", v.Search, append(keys(v.Columns), "key"))
	for _, name := range v.Search {
		if strings.EqualFold(name, "rank") || strings.HasSuffix(strings.ToLower(name), SearchSuffix) {
			report("search", "lists %.60q, a name that the full-text index reserves; rename the column", name)
		}
	}
}

var columnName = lazy.Regexp(`^[\pL_][\pL\pM\pN_]{0,127}$`)

// checkColumns validates the names of the columns. SQL ignores their case.
func (v *View) checkColumns(report reportFunc) {
	if len(v.Columns) > maxViewColumns {
		report("columns", "has %d columns; the maximum is %d", len(v.Columns), maxViewColumns)
	}
	builtin := append(v.BuiltinColumns(), ErrorColumn, "rowid", "_rowid_")
	seen := map[string]string{}
	for _, name := range keys(v.Columns) {
		switch lower := strings.ToLower(name); {
		case !columnName().MatchString(name):
			report("columns."+name, "is not a valid column name; use up to 128 letters, digits and underscores, and do not start with a digit")
		case slices.Contains(builtin, lower):
			report("columns."+name, "is a built-in column of this view; remove it, or choose another name")
		case seen[lower] != "":
			report("columns."+name, "differs from %s only in case, which SQL ignores; choose another name", seen[lower])
		default:
			seen[lower] = name
		}
	}
}

// checkColumnList rejects unknown and repeated columns in a list.
func checkColumnList(report reportFunc, field string, list, known []string) {
	for i, name := range list {
		if !slices.Contains(known, name) {
			report(field, "lists %.60q, which is not in columns%s", name, suggest.DidYouMean(name, known))
		} else if slices.Contains(list[:i], name) {
			report(field, "lists %.60q twice", name)
		}
	}
}

var (
	reservedTable = lazy.Regexp(`^(events|dbstat|jsonb?_each|jsonb?_tree|sqlite_.*|pragma_.*)$`)
	searchTable   = lazy.Regexp(`^(.+)` + SearchSuffix + `(_data|_idx|_content|_docsize|_config)?$`)
)

// SearchedView returns the view to which a full-text table, or one of the tables that store it, would belong.
func SearchedView(table string) (view string, ok bool) {
	m := searchTable().FindStringSubmatch(table)
	if m == nil {
		return "", false
	}
	return m[1], true
}

// checkViewName rejects the names of tables that queries already have.
func checkViewName(name string) error {
	if reservedTable().MatchString(name) {
		return fmt.Errorf("is %q, which is reserved for a built-in table; choose another name", name)
	}
	if view, ok := SearchedView(name); ok {
		return fmt.Errorf("is %q, which is reserved for the full-text index of a view named %s; choose another name", name, view)
	}
	return nil
}
