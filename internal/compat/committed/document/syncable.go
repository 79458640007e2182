package document

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Delivery holds the fields that all syncables have.
type Delivery struct {
	// Topic is the ID of the type to deliver, and TopicField the name of that field.
	Topic, TopicField string
	// Topics lists the IDs of all types to deliver, sorted. Only a projection has others than Topic.
	Topics []string
	// AlwaysCurrent is set if the syncable asks for entities to be migrated to their type's latest version.
	AlwaysCurrent bool
}

// Table is the document of a syncable that fills a SQL table.
type Table struct {
	Delivery
	Database, Name string
	Columns        []Column
	Indexes        []Index
	// Key lists the columns of the primary key. KeyColumn, if set, is the column in which a deletion looks for its key.
	Key       []string
	KeyColumn string
	// Projection is nil for a syncable of type sql.
	Projection *Projection
}

// Index is a secondary index.
type Index struct {
	Name    string
	Columns []string
}

// Webhook is the document of a syncable that sends HTTP requests.
type Webhook struct {
	Delivery
	URL     Template
	Method  string
	Timeout time.Duration
	Headers map[string]Template
}

// Delivery returns the common fields of a syncable, or nil for another kind of document.
func (d *Document) Delivery() *Delivery {
	switch {
	case d.Table != nil:
		return &d.Table.Delivery
	case d.Webhook != nil:
		return &d.Webhook.Delivery
	}
	return nil
}

func readSyncable(d *Document, head, root *section) {
	typ := head.oneOf("type", "sql", "http", typeProjection, typeSQLProjection)
	head.value("checkpointEvery") // these two only tune Committed's checkpoints
	head.value("checkpointMaxAge")
	delivery := Delivery{AlwaysCurrent: head.text("mode") != "" && head.oneOf("mode", "as-stored", "always-current") == "always-current"}
	if typ == typeProjection || typ == typeSQLProjection {
		d.Table = readProjection(root, typ, delivery)
		return
	}
	s := root.section(typ)
	delivery.Topic, delivery.TopicField = s.required("topic"), s.prefix+"topic"
	if delivery.Topics = []string{delivery.Topic}; typ == "sql" {
		d.Table = readTable(s, delivery)
	} else {
		d.Webhook = readWebhook(s, delivery)
	}
}

func readWebhook(s *section, delivery Delivery) *Webhook {
	const defaultTimeoutMs = 5000
	w := &Webhook{Delivery: delivery, URL: s.template("url"), Method: http.MethodPost, Headers: map[string]Template{}}
	w.Timeout = time.Duration(cmp.Or(s.count("timeoutMs"), s.count("timeout_ms"), defaultTimeoutMs)) * time.Millisecond
	if s.text("method") != "" {
		w.Method = s.oneOf("method", http.MethodPost, http.MethodPut)
	}
	for _, h := range s.list("headers") {
		w.Headers[http.CanonicalHeaderKey(h.required("name"))] = h.template("value")
	}
	return w
}

func readTable(s *section, delivery Delivery) *Table {
	t := &Table{Delivery: delivery, Database: s.required("db"), Name: s.required("table"), Key: s.names("primaryKey"), KeyColumn: s.text("keyColumn")}
	for _, m := range s.list("mappings") {
		c := Column{Name: m.required("column"), Type: m.required("type")}
		path := m.valuePath("jsonPath")
		c.Value, c.Select = path.Expression, path.Select
		isColumn := func(name string) bool { return strings.EqualFold(strings.TrimSpace(name), c.Name) }
		switch {
		case c.Select != "" && (isColumn(t.KeyColumn) || slices.ContainsFunc(t.Key, isColumn)):
			m.fail("jsonPath", "is %.80q, which selects a list; a key column needs one value", path.Text)
		case !columnType.MatchString(c.Type):
			m.fail("type", "is %.80q, which is not a SQL type such as VARCHAR(128)", c.Type)
		case t.Column(c.Name).Name != "":
			m.fail("column", "is %.80q, which an earlier mapping already uses", c.Name)
		}
		t.Columns = append(t.Columns, c)
	}
	if len(t.Columns) == 0 {
		s.fail("mappings", "is missing")
	}
	column := func(in *section, key, name string) string {
		found := t.Column(strings.TrimSpace(name)).Name
		if found == "" {
			in.fail(key, "names the column %.80q, which is not in sql.mappings", name)
		}
		return found
	}
	for i, name := range t.Key {
		t.Key[i] = column(s, "primaryKey", name)
	}
	if t.KeyColumn != "" {
		t.KeyColumn = column(s, "keyColumn", t.KeyColumn)
	}
	for _, in := range s.list("indexes") {
		index := Index{Name: in.required("name")}
		for name := range strings.SplitSeq(in.required("index"), ",") {
			index.Columns = append(index.Columns, column(in, "index", name))
		}
		t.Indexes = append(t.Indexes, index)
	}
	return t
}

// pathStep matches one step of a JSONPath: .name, ['name'], ["name"] or [0].
var pathStep = regexp.MustCompile(`^(?:\.([^.\[\]*\s]+)|\['([^'\\]+)'\]|\["([^"\\]+)"\]|\[(0|[1-9]\d{0,8})\])`)

// pathExpression translates a JSONPath to CEL. It returns "" if the path can select more than one value.
func pathExpression(path string) string {
	rest, rooted := strings.CutPrefix(path, "$")
	if !rooted {
		return ""
	}
	expression := []byte("data")
	for rest != "" {
		step := pathStep.FindStringSubmatch(rest)
		if step == nil {
			return ""
		}
		selector := cmp.Or(step[4], strconv.Quote(step[1]+step[2]+step[3]))
		expression, rest = append(expression, "["+selector+"]"...), rest[len(step[0]):]
	}
	return string(expression)
}

// SameSchema reports whether two syncables create the same tables. It ignores the paths from which columns are filled.
func (t *Table) SameSchema(other *Table) bool {
	definitions := func(t *Table) (all []string) {
		for _, c := range t.Columns {
			all = append(all, "column "+strconv.Quote(c.Name)+strings.ToLower(c.Type))
		}
		for _, index := range t.Indexes {
			all = append(all, "index "+strconv.Quote(index.Name)+strings.Join(index.Columns, ","))
		}
		all = append(all, t.Projection.definitions()...)
		slices.Sort(all)
		return all
	}
	return slices.Equal(t.Key, other.Key) && t.KeyColumn == other.KeyColumn && slices.Equal(definitions(t), definitions(other))
}
