package document

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// The two names of a projection's type and table.
const (
	typeProjection    = "projection"
	typeSQLProjection = "sql-projection"
)

var (
	projectionType = regexp.MustCompile(`^[\w (),]+$`)
	identifier     = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// projectionReader holds what the validation of a source needs to know about the others.
type projectionReader struct {
	*Table
	// writers holds the source that writes each column, and joins the lookup from which it is filled.
	writers map[string]*Source
	joins   map[string]Join
	// references holds the checks that must wait until all lookups have been read.
	references []func()
}

// readProjection reads the table with the name typ, in which every key must be known.
func readProjection(root *section, typ string, delivery Delivery) *Table {
	other := map[string]string{typeProjection: typeSQLProjection, typeSQLProjection: typeProjection}[typ]
	if root.value(other) != nil {
		root.fail(other, "cannot be used, because syncable.type is %s; put all keys in the table [%[1]s]", typ)
	}
	first := len(root.sections)
	s := root.section(typ)
	s.refuseUnreleased("stage")
	t := &Table{Delivery: delivery, Database: s.required("db"), Name: s.required("table"), Projection: &Projection{}}
	r := &projectionReader{Table: t, writers: map[string]*Source{}, joins: map[string]Join{}}
	r.readColumns(s)
	sources := s.list("source")
	for _, key := range []string{"topic", "keyPath", "rules"} {
		if s.value(key) != nil && len(sources) > 0 {
			s.fail(key, "cannot be combined with %ssource; move it into a source", s.prefix)
		}
	}
	if t.TopicField = s.prefix + "source"; len(sources) == 0 {
		t.TopicField = s.prefix + "topic"
		source := r.addSource(s)
		source.OnDelete, source.Rules = DeleteRow, r.readRules(s, source)
	}
	for _, in := range sources {
		r.readSource(in)
	}
	for _, check := range r.references {
		check()
	}
	for _, in := range root.sections[first:] {
		in.refuseUnknown()
	}
	t.Topic = t.Topics[0]
	slices.Sort(t.Topics)
	t.Topics = slices.Compact(t.Topics)
	return t
}

func (r *projectionReader) readColumns(s *section) {
	for _, in := range s.requiredList("columns") {
		c := Column{Name: in.required("name"), Type: strings.TrimSpace(in.required("type"))}
		if !projectionType.MatchString(c.Type) || !columnType.MatchString(c.Type) {
			in.fail("type", "is %.80q, which is not a SQL type such as VARCHAR(128)", c.Type)
		} else if r.Column(c.Name).Name != "" {
			in.fail("name", "is %.80q, which an earlier column already uses", c.Name)
		}
		r.Columns = append(r.Columns, c)
	}
	for _, name := range s.names("primaryKey") {
		if name = r.declared(s, "primaryKey", name); slices.Contains(r.Key, name) {
			s.fail("primaryKey", "contains the column %.80q twice", name)
		}
		r.Key = append(r.Key, name)
	}
	if len(r.Key) == 0 {
		s.fail("primaryKey", "is missing")
	}
}

// declared returns the declared spelling of a column's name.
func (r *projectionReader) declared(s *section, key, name string) string {
	found := r.Column(name).Name
	if found == "" {
		s.fail(key, "names the column %.80q, which is not in columns", name)
	}
	return found
}

// claim returns the column that a rule or an aggregate writes, and reserves it for their source.
func (r *projectionReader) claim(s *section, source *Source) string {
	name := r.declared(s, "column", s.required("column"))
	if writer := r.writers[name]; writer != nil && writer != source {
		s.fail("column", "is %.80q, which %s already writes; a column can have only one source", name, strings.TrimSuffix(writer.Prefix, "."))
	} else if slices.Contains(r.Key, name) {
		s.fail("column", "is %.80q, which is part of primaryKey; key columns are filled from keyPath", name)
	}
	r.writers[name] = source
	return name
}

// addSource reads the keys that a source shares with the short form.
func (r *projectionReader) addSource(s *section) *Source {
	source := &Source{Prefix: s.prefix, Topic: s.required("topic")}
	for _, item := range s.items("keyPath") {
		source.Key = append(source.Key, s.asPath("keyPath", s.asText("keyPath", item)))
	}
	if len(source.Key) == 0 {
		for _, name := range r.Key {
			source.Key = append(source.Key, Path{Text: "$." + name, Expression: "data[" + strconv.Quote(name) + "]"})
		}
	} else if len(source.Key) != len(r.Key) {
		s.fail("keyPath", "has %d paths, but primaryKey has %d columns; specify one path for each", len(source.Key), len(r.Key))
	}
	r.Topics, r.Projection.Sources = append(r.Topics, source.Topic), append(r.Projection.Sources, source)
	return source
}

func (r *projectionReader) readSource(s *section) {
	s.refuseUnreleased("from", "forEach", "rowOwner", "normalize")
	source := r.addSource(s)
	source.When = s.condition()
	kind := s.exactlyOne("rules", "aggregate", "lookup")
	if kind != "rules" && len(r.Key) > 1 {
		s.fail(kind, "requires a primaryKey of one column")
	}
	onDelete := func(choices ...string) string {
		if s.text("onDelete") == "" {
			return choices[0]
		}
		return s.oneOf("onDelete", choices...)
	}
	switch kind {
	case "rules":
		source.OnDelete, source.Rules = onDelete(DeleteRow, Clear, Ignore), r.readRules(s, source)
	case "aggregate":
		source.OnDelete, source.Aggregate = onDelete(RemoveChild, Ignore), r.readAggregate(s.section(kind), source)
	case "lookup":
		s.text("onDelete") // has no effect
		source.Lookup = r.readLookup(s.section(kind))
	}
}

func (r *projectionReader) readRules(s *section, source *Source) (rules []Rule) {
	for _, in := range s.requiredList("rules") {
		rule, entries := Rule{When: in.condition()}, in.requiredList("set")
		for _, entry := range entries {
			entry.refuseUnreleased("expr")
			f := r.readField(entry, r.claim(entry, source), "from", "value", "null", "lookup")
			if FieldIndex(rule.Set, f.Name) >= 0 {
				entry.fail("column", "is %.80q, which the rule already sets", f.Name)
			}
			rule.Set = append(rule.Set, f)
		}
		for i, entry := range entries {
			if rule.Set[i].IsJoined() {
				r.checkJoinedColumn(entry, &rule.Set[i], rule)
			}
		}
		rules = append(rules, rule)
	}
	return rules
}

func (r *projectionReader) checkJoinedColumn(s *section, f *Field, rule Rule) {
	f.Join.On = r.declared(s, "on", f.Join.On)
	earlier, joined := r.joins[f.Name]
	switch on, i := r.Column(f.Join.On), FieldIndex(rule.Set, f.Join.On); {
	case i < 0 || rule.Set[i].IsJoined() || rule.Set[i].Literal == null:
		s.fail("on", "is %.80q, which must be a column that the same rule sets with from or value", on.Name)
	case !on.IsText() && on.Conversion() != resource.AsInteger:
		s.fail("on", "is %.80q, which has the type %s; it must have an integer or text type", on.Name, on.Type)
	case joined && earlier != f.Join:
		s.fail("lookup", "differs from that of an earlier rule for column %.80q; use the same lookup, on and select", f.Name)
	}
	r.joins[f.Name] = f.Join
}

// readField reads a value that has one of the given forms.
func (r *projectionReader) readField(s *section, name string, forms ...string) Field {
	f := Field{Name: name}
	switch s.exactlyOne(forms...) {
	case "from":
		f.From = s.valuePath("from")
	case "value":
		_, f.Literal = s.literal("value")
	case "null":
		f.Literal = s.null()
	case "lookup":
		f.Join = Join{Lookup: s.required("lookup"), On: s.required("on"), Select: s.required("select")}
		r.references = append(r.references, func() {
			if l := r.Projection.Lookup(f.Join.Lookup); l == nil {
				s.fail("lookup", "is %.80q, but no source has a lookup with that name", f.Join.Lookup)
			} else if FieldIndex(l.Fields, f.Join.Select) < 0 {
				s.fail("select", "is %.80q, which is not a field of lookup %s", f.Join.Select, l.Name)
			}
		})
	}
	return f
}

// readFields reads the members of an element or an entry, and sorts them.
func (r *projectionReader) readFields(s *section, key string, forms ...string) (fields []Field) {
	entries := s.requiredList(key)
	for _, in := range entries {
		f := r.readField(in, in.required("field"), forms...)
		if FieldIndex(fields, f.Name) >= 0 {
			in.fail("field", "is %.80q, which an earlier field already uses", f.Name)
		}
		fields = append(fields, f)
	}
	for i, f := range fields {
		if on := FieldIndex(fields, f.Join.On); f.IsJoined() && (on < 0 || fields[on].IsJoined()) {
			entries[i].fail("on", "is %.80q, which must be a field of the same element that has from", f.Join.On)
		}
	}
	slices.SortFunc(fields, byName)
	return fields
}

func (r *projectionReader) readAggregate(s *section, source *Source) *Aggregate {
	s.refuseUnreleased("scalar")
	a := &Aggregate{Column: r.claim(s, source), SortKey: s.path("elementKey"), Fields: r.readFields(s, "element", "from", "lookup")}
	a.Numeric = s.text("elementKeyType") != "" && s.oneOf("elementKeyType", "text", "number") == "number"
	a.Table = r.helper(s, "column", a.Column)
	return a
}

func (r *projectionReader) readLookup(s *section) *Dictionary {
	l := &Dictionary{Name: s.required("name"), Fields: r.readFields(s, "field", "from")}
	if !identifier.MatchString(l.Name) {
		s.fail("name", "is %.80q; it must consist of letters, digits and underscores, and not start with a digit", l.Name)
	}
	l.Table = r.helper(s, "name", "lookup_"+l.Name)
	return l
}

// helper returns the name of a new helper table.
func (r *projectionReader) helper(s *section, key, suffix string) string {
	name := r.HelperName(suffix)
	if slices.ContainsFunc(r.Names(), func(other string) bool { return strings.EqualFold(name, other) }) {
		s.fail(key, "results in the helper table %s, which an earlier source already uses; choose another name", name)
	}
	return name
}
