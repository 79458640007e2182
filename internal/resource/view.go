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
	// EventVersions maps event types to the highest version that the expressions are written for, and `*` to that of all
	// other types. Queries warn once the view has read a higher one. `start` sets it. Default: no limit.
	EventVersions map[string]uint32 `json:"event_versions,omitempty"`
	// Split is an expression that returns a list. Each element becomes a row, and a new list replaces the stream's
	// rows. The element is available to columns and delete as item, and its position as index. The view has the
	// additional column item_index.
	Split Expression `json:"split,omitempty"`
	// PerEvent makes each event a row. The view has the additional columns type and offset.
	PerEvent bool `json:"per_event,omitempty"`
	// Captured keeps the view equal to the table that a PostgreSQL, MySQL or MariaDB source captures into the topic. The
	// view has the table's columns, in addition to those in columns. It cannot be combined with types, delete, rules,
	// split, per_event or with_state.
	Captured bool `json:"captured,omitempty"`
	// Columns maps column names to expressions, or lists them as in `[title, tag: item]`. In a list, a bare name reads
	// that field of the state or event, and types follow from the declared types. If an event lacks a field, its column
	// keeps its value. If a state or a captured row lacks a field, its column is NULL. Default: one JSON column, named
	// item with split, state with with_state, and otherwise data; none with rules or captured.
	Columns map[string]ViewColumn `json:"columns,omitempty"`
	// Rules lists how events change their stream's row. The first rule that matches an event applies. It cannot be
	// combined with types, where, delete, split, per_event or with_state.
	Rules []ViewRule `json:"rules,omitempty"`
	// Delete is a condition. If it is true for an event or state, the row is deleted.
	Delete Expression `json:"delete,omitempty"`
	// History keeps every version of every row in the table NAME_history, so that queries can read the past.
	History bool `json:"history,omitempty"`
	// KeepUnchanged makes an item keep its row and its version while it has the same values at the same item_index. Its
	// revision and recorded are then those of the event that last changed it. It requires split and history.
	// Default: true with `start`, and otherwise false.
	KeepUnchanged bool `json:"keep_unchanged,omitempty"`
	// Indexes lists the indexes, each as a list of columns, for example [[member], [due, title]].
	Indexes [][]string `json:"indexes,omitempty"`
	// Search lists the columns of a full-text index, which ignores case and accents. Queries read it as the table
	// NAME_search.
	Search []string `json:"search,omitempty"`
	// Summaries maps names to totals that the view keeps up to date. Queries read each as the table VIEW_SUMMARY. It
	// cannot be combined with captured.
	Summaries map[string]ViewSummary `json:"summaries,omitempty"`
}

// ViewColumn is a column's value and type. A plain string is short for the value alone.
type ViewColumn struct {
	// Value is the expression that computes the column's value. It is required, except in a list of columns and in a
	// view with rules.
	Value Expression `json:"value,omitempty"`
	// Type is the column's type. A value that does not fit it is stored as NULL and reported in the column _error. A
	// view with rules requires it. Default: the declared type in a list of columns and with `start`; otherwise, strings
	// and numbers keep their type.
	Type string `json:"type,omitempty" enum:"text,integer,real,boolean,timestamp,decimal,json"`
	// Initial is the constant that the column has when a rule creates the row. It requires rules. Default: NULL.
	Initial Document `json:"initial,omitempty"`
}

// ViewRule describes how some events change their stream's row. Its expressions can read the values before the event as
// row.NAME.
type ViewRule struct {
	// Types lists the event types that the rule matches. Default: all types.
	Types []string `json:"types,omitempty"`
	// Where is a condition that events must also match.
	Where Expression `json:"where,omitempty"`
	// Create lets the rule create the row. Other rules match only while the stream has a row.
	Create bool `json:"create,omitempty"`
	// Set maps column names to their new values. The other columns keep theirs.
	Set map[string]Expression `json:"set,omitempty"`
	// Delete deletes the row. It cannot be combined with create or set.
	Delete bool `json:"delete,omitempty"`
}

// UnmarshalJSON accepts an expression or an object.
func (c *ViewColumn) UnmarshalJSON(b []byte) error {
	*c = ViewColumn{}
	if firstByte(b) == '"' {
		return json.Unmarshal(b, &c.Value)
	}
	type plain ViewColumn
	return json.Unmarshal(b, (*plain)(c))
}

// MarshalJSON writes a column that has only a value as a plain expression.
func (c ViewColumn) MarshalJSON() ([]byte, error) {
	if c.isShort() {
		return json.Marshal(c.Value)
	}
	type plain ViewColumn
	return json.Marshal(plain(c))
}

// isShort reports whether the column can be written as a plain expression.
func (c ViewColumn) isShort() bool { return c.Type == "" && c.Initial == nil }

const (
	// ErrorColumn is the column of a view that describes the values of a row that could not be computed.
	ErrorColumn = "_error"
	// SearchSuffix turns the name of a view into that of its full-text table.
	SearchSuffix = "_search"
	// HistorySuffix turns the name of a view into that of its history table.
	HistorySuffix = "_history"
	// OtherTypes is the key of View.EventVersions that applies to the unlisted types.
	OtherTypes = "*"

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

// reads reports whether the view reads a topic.
func (v *View) reads(topic string) bool { return v.Topic == topic }

// HasListHistory reports whether the view keeps the versions of a list's items.
func (v *View) HasListHistory() bool { return v.Split != "" && v.History }

// EventTypes returns the event types that the view reads, or nil if it reads all.
func (v *View) EventTypes() []string {
	types := slices.Clone(v.Types)
	for _, r := range v.Rules {
		if len(r.Types) == 0 {
			return nil
		}
		types = append(types, r.Types...)
	}
	return types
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

// ReservedColumns returns the names that no configured column may have.
func (v *View) ReservedColumns() []string {
	names := append(v.BuiltinColumns(), ErrorColumn, "rowid", "_rowid_")
	if v.History {
		names = append(names, "valid_from", "valid_to", "_shard", "_from", "_to")
		names = append(names, "true", "false") // the past is read in a subquery, whose columns cannot have these names
	}
	return names
}

func (v *View) setDefaults() {
	if len(v.Columns) > 0 || len(v.Rules) > 0 || v.Captured {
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
	if v.WithState && len(v.EventVersions) > 0 {
		report("event_versions", stateOnly+"use state_version")
	}
	if v.PerEvent && v.Split != "" {
		report("split", "cannot be combined with per_event; keep the list in a json column and expand it in queries with json_each")
	}
	if v.KeepUnchanged && !v.HasListHistory() {
		report("keep_unchanged", "requires split and history: true; add them, or remove keep_unchanged")
	}
	v.checkColumns(report)
	v.checkRules(report)
	v.checkCaptured(report)
	v.checkSummaries(report)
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
		v.checkColumnList(report, field, index, append(v.BuiltinColumns(), keys(v.Columns)...))
	}
	v.checkColumnList(report, "search", v.Search, append(keys(v.Columns), "key"))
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
	builtin := v.ReservedColumns()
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

// checkColumnList rejects unknown and repeated columns in a list. Those of a captured table are not known here.
func (v *View) checkColumnList(report reportFunc, field string, list, known []string) {
	for i, name := range list {
		if !slices.Contains(known, name) && !v.Captured {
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

// IsReservedTable reports whether a name is that of a built-in table, or one that SQLite reserves.
func IsReservedTable(name string) bool { return reservedTable().MatchString(name) }

// checkViewName rejects the names of tables that queries already have.
func checkViewName(name string) error {
	if IsReservedTable(name) {
		return fmt.Errorf("is %q, which is reserved for a built-in table; choose another name", name)
	}
	if view, ok := SearchedView(name); ok {
		return fmt.Errorf("is %q, which is reserved for the full-text index of a view named %s; choose another name", name, view)
	}
	return nil
}
