package mysql

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// alterDefinition adds to o a table's latest definition with the columns that a statement renames or fills. It is
// committed with the statement's position, so the columns keep their IDs whatever follows. t is the table in the
// catalog, or nil. The result reports whether the definition replaces a snapshot. The caller holds merger.mu.
func (s *schemaTracker) alterDefinition(e *namedEffect, t *table, o *outcome) (suffices bool) {
	latest, was := s.latest(e.name), s.checkpoint.Tables[e.name]
	if latest == nil || latest.Dropped {
		return false
	}
	shape := withNames(latest, e.newNames)
	suffices = (e.alter.renamed || len(e.alter.filled) > 0) && e.reason == "" && t != nil && was != nil
	for _, to := range e.renames {
		suffices = suffices && !slices.Contains(was.Dropped, to) && !slices.Contains(was.columnNames(), to)
	}
	var filled []tabledef.Column
	for i := 0; suffices && i < len(e.alter.filled); i++ {
		c := s.filledColumn(&e.alter.filled[i], t)
		filled, suffices = append(filled, c), c.Initial != "" && shape.Index(c.Name) < 0
	}
	if ask := s.connector.environment.DefinitionsSuffice; suffices && ask != nil && ask(latest.Topic) {
		shape.Columns = append(shape.Columns, filled...)
	} else {
		suffices = false
	}
	if suffices || len(e.newNames) > 0 {
		o.tables = append(o.tables, shape)
	}
	return suffices
}

// withNames returns the shape of a definition with renamed columns. newNames is the result of columnRenames.
func withNames(def *tabledef.Table, newNames map[string]string) *tabledef.Table {
	shape, names, taken := *def, map[string]string{}, map[string]bool{}
	for _, to := range newNames {
		taken[strings.ToLower(to)] = true
	}
	shape.Columns, shape.Key = nil, nil
	for _, c := range def.Columns {
		to, renamed := newNames[strings.ToLower(c.Name)]
		if !renamed && taken[strings.ToLower(c.Name)] {
			continue // dropped by the same statement
		}
		names[c.Name] = cmp.Or(to, c.Name)
		shape.Columns = append(shape.Columns, tabledef.Column{Name: names[c.Name], Formerly: c.Name, Type: c.Type, NotNull: c.NotNull})
	}
	for _, name := range def.Key {
		if names[name] != "" {
			shape.Key = append(shape.Key, names[name])
		}
	}
	return &shape
}

// filledColumn returns a new column for a definition. It has no initial value if that is uncertain, if the column is
// excluded, or if the catalog no longer shows it as the statement defined it.
func (s *schemaTracker) filledColumn(d *definition, t *table) tabledef.Column {
	if i := slices.IndexFunc(t.columns, d.matches); i >= 0 {
		rel := queryOf(t).rel
		rel.Columns[i].Initial = d.initialValue(&rel.Columns[i].SQLType)
		if shape := s.events.Shape(rel); shape != nil && shape.Index(t.columns[i].name) >= 0 {
			return shape.Columns[shape.Index(t.columns[i].name)]
		}
	}
	return tabledef.Column{}
}

var (
	plainNumber = regexp.MustCompile(`^(0|-?[1-9]\d*)(?:\.(\d+))?$`)
	// plainText matches the strings that mean the same in any character set and SQL mode.
	plainText = regexp.MustCompile(`^([ -\[\]-~]*[!-\[\]-~])?$`)
)

// initialValue returns the text of a new column's value in the existing rows. It returns nil unless the default is a
// literal that the server stores as it is written.
func (d *definition) initialValue(t *tabledef.Type) []byte {
	value, text := d.initial, ""
	if value.At(0).Is("(") {
		value, _ = value.Group()
	}
	for _, token := range value {
		text += token.Text
	}
	isString := len(value) == 1 && value[0].Kind == sqllex.String && plainText.MatchString(value[0].Raw)
	switch t.Kind {
	case tabledef.Int, tabledef.Decimal:
		text = cmp.Or(map[string]string{"": "0", "false": "0", "true": "1"}[strings.ToLower(text)], text)
		number := plainNumber.FindStringSubmatch(text)
		if number == nil || len(number[2]) > t.Scale || strings.HasPrefix(d.typ, "bit") || value.At(0).Kind == sqllex.Quoted {
			return nil
		}
		return []byte(strings.TrimSuffix(number[1]+"."+number[2]+strings.Repeat("0", t.Scale-len(number[2])), "."))
	case tabledef.Text:
		if (isString || d.initial == nil) && plainText.MatchString(text) && (text != "" || d.notNull) {
			return append([]byte{}, text...)
		}
	case tabledef.Date, tabledef.Timestamp:
		layout := time.DateOnly
		if t.Kind == tabledef.Timestamp {
			layout = strings.TrimSuffix(time.DateTime+"."+strings.Repeat("0", t.Scale), ".")
		}
		if at, err := time.Parse(layout, text); isString && err == nil && at.Year() > 0 && at.Format(layout) == text {
			return []byte(text)
		}
	}
	return nil
}

// altered returns the state with the changes that alterDefinition has expressed. t is the table in the catalog.
func (s *tableState) altered(e *effect, t *table) *tableState {
	renamed := func(names []string) (all []string) {
		for _, name := range names {
			all = append(all, cmp.Or(e.newNames[strings.ToLower(name)], name))
		}
		return all
	}
	next := *s
	next.Columns, next.Key, next.Nullable = nil, renamed(s.Key), renamed(s.Nullable)
	for _, entry := range s.Columns {
		parts := strings.SplitN(entry, " ", 3)
		next.Columns = append(next.Columns, parts[0]+" "+parts[1]+" "+renamed(parts[2:])[0])
	}
	for _, d := range e.alter.filled {
		if !slices.Contains(next.columnNames(), d.name) {
			next.Columns = append(next.Columns, columnEntry(&t.columns[t.column(d.name)]))
		}
	}
	return &next
}
