package projection

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Topic describes a type that a projection reads.
type Topic struct {
	// Name is the name of its topic.
	Name string
	// Discriminator must be set if a source uses it.
	Discriminator document.Path
}

// translator generates the statements of one projection. They refer to its table as t.
type translator struct {
	dialect
	table         *document.Table
	joinedColumns []document.Field
	helpers       map[*document.Source]*helper
	lookups       map[string]*helper // by name
}

func newTranslator(d document.Dialect, table *document.Table) *translator {
	t := &translator{dialect{d}, table, table.Projection.JoinedColumns(), map[*document.Source]*helper{}, map[string]*helper{}}
	for _, s := range table.Projection.Sources {
		if s.Rules == nil {
			t.helpers[s] = t.helperOf(s)
		}
		if s.Lookup != nil {
			t.lookups[s.Lookup.Name] = t.helpers[s]
		}
	}
	return t
}

// key returns the first key column, which is the only one if the projection has helper tables.
func (t *translator) key() document.Column { return t.table.Column(t.table.Key[0]) }

// Mapping returns the configuration of the SQL sink for a projection. topics holds its types by ID.
func Mapping(d document.Dialect, table *document.Table, topics map[string]Topic) resource.Table {
	t := newTranslator(d, table)
	all := map[string]resource.Statements{}
	add := func(statements []resource.Statement, types ...string) {
		for _, typ := range types {
			for _, s := range statements {
				all[typ] = append(all[typ], s)
			}
		}
	}
	for _, s := range table.Projection.Sources {
		topic := topics[s.Topic]
		inTopic := "topic == " + strconv.Quote(topic.Name)
		selected := condition(inTopic, s.When, topic.Discriminator)
		switch h := t.helpers[s]; {
		case s.Aggregate != nil:
			// An upsert first removes the child, which may have had another parent or may no longer be selected. So does
			// the erasure of its stream, regardless of onDelete.
			remove := t.removeChild(s, inTopic)
			add(remove, resource.TypeUpsert, event.Tombstone)
			add(t.addChild(s, selected), resource.TypeUpsert)
			if s.OnDelete != document.Ignore {
				add(remove, resource.TypeDelete)
			}
		case s.Lookup != nil:
			add(t.changeEntry(s.Lookup, selected, t.store(h)), resource.TypeUpsert)
			add(t.changeEntry(s.Lookup, inTopic, t.forget(h)), resource.TypeDelete, event.Tombstone)
		default:
			for _, rule := range s.Rules {
				add(t.applyRule(s, rule, condition(selected, rule.When, topic.Discriminator)), resource.TypeUpsert)
			}
			add(t.deleteRow(s, inTopic), resource.TypeDelete, event.Tombstone)
		}
	}
	return resource.Table{Statements: all, CommittedProjection: true}
}

// hasKey returns the condition that a row has the given key.
func (t *translator) hasKey(values []any) sql {
	var tests []sql
	for i, name := range t.table.Key {
		tests = append(tests, sql{t.Quote(name), " = ", values[i]})
	}
	return joined(tests, " and ")
}

// update returns the statement that sets a column in the rows that match a condition.
func (t *translator) update(column string, value, where sql) sql {
	return sql{"update ", t.QuoteTable(t.table.Name), " as t set ", t.Quote(column), " = ", value, " where ", where}
}

// applyRule writes the columns of a rule, and then the joined columns that depend on them.
func (t *translator) applyRule(s *document.Source, rule document.Rule, when string) []resource.Statement {
	columns, values := slices.Clone(t.table.Key), t.rowKey(s)
	for _, f := range rule.Set {
		conversion := t.table.Column(f.Name).Conversion()
		switch {
		case f.IsJoined():
			continue
		case f.Literal != "":
			values = append(values, arg{f.Literal, resource.CommittedValue{As: conversion}})
		default:
			values = append(values, required(f.From, conversion))
		}
		columns = append(columns, f.Name)
	}
	all := []resource.Statement{t.statement(when, t.upsert(t.table.Name, len(t.table.Key), columns, values))}
	for i, f := range t.joinedColumns {
		if slices.Contains(columns, f.Join.On) && !slices.Contains(columns, f.Name) {
			all = append(all, t.statement(when, t.rejoin(i, t.hasKey(t.rowKey(s)))))
		}
	}
	return all
}

// rejoin returns the statement that computes the i-th joined column of the rows that match a condition.
func (t *translator) rejoin(i int, where sql) sql {
	f := t.joinedColumns[i]
	h := t.lookups[f.Join.Lookup]
	value := sql{"(select e.", valueColumn(i), " from ", t.QuoteTable(h.name), " as e where e.", h.key, " = ", t.hash("t." + t.Quote(f.Join.On)), ")"}
	return t.update(f.Name, t.assignable(value, t.table.Column(f.Name)), where)
}

// deleteRow applies a deletion in the topic of a source with rules.
func (t *translator) deleteRow(s *document.Source, when string) []resource.Statement {
	table, where := t.QuoteTable(t.table.Name), sql{" where ", t.hasKey(t.deletedKey())}
	switch s.OnDelete {
	case document.Ignore:
		return nil
	case document.DeleteRow:
		return []resource.Statement{t.statement(when, "delete from ", table, where)}
	}
	var cleared []string
	for _, c := range t.table.Columns {
		if slices.ContainsFunc(s.Rules, func(r document.Rule) bool { return document.FieldIndex(r.Set, c.Name) >= 0 }) {
			cleared = append(cleared, t.Quote(c.Name)+" = null")
		}
	}
	return []resource.Statement{t.statement(when, "update ", table, " set ", joined(cleared, ", "), where)}
}

// list returns the JSON list of an aggregate's children that match a condition, which refers to them as c.
func (t *translator) list(s *document.Source, where sql) sql {
	a, h := s.Aggregate, t.helpers[s]
	from, before := sql{t.QuoteTable(h.name), " as c"}, "{"
	var element []any
	for i, f := range a.Fields {
		value := "c." + fieldColumn(i)
		if f.IsJoined() {
			entries, alias := t.lookups[f.Join.Lookup], "e"+strconv.Itoa(i)
			from = append(from, " left join ", t.QuoteTable(entries.name), " as ", alias, " on ", alias, ".", entries.key,
				" = c.", referenceColumn(document.FieldIndex(a.Fields, f.Join.On)))
			value = alias + "." + fieldColumn(document.FieldIndex(t.table.Projection.Lookup(f.Join.Lookup).Fields, f.Join.Select))
		}
		name, _ := json.Marshal(f.Name) // cannot fail for a string
		element, before = append(element, arg{expression: strconv.Quote(before + string(name) + ":")}, "coalesce("+value+", 'null')"), ","
	}
	element = append(element, "'}'")
	order := sql{" order by c.", sortColumn, " is null, c.", sortColumn, ", c.", h.key}
	elements := t.choose(sql{"string_agg(", joined(element, " || "), ", ','", order, ")"}, sql{"group_concat(", joined(element, ", "), order, ")"})
	return t.assignable(sql{"(select concat('[', coalesce(", elements, ", ''), ']') from ", from, " where ", where, ")"}, t.table.Column(a.Column))
}

// relist returns the statement that computes the lists of the existing parents whose children match a condition. Only
// the children that match another condition are listed. A row to which no child has written keeps its NULL if
// skipNull is set.
func (t *translator) relist(s *document.Source, changed, listed sql, skipNull bool) sql {
	table, key, column := t.QuoteTable(t.table.Name), "t."+t.Quote(t.key().Name), t.Quote(s.Aggregate.Column)
	parents := sql{"(select distinct ", parentColumn, " from ", t.QuoteTable(t.helpers[s].name), " where ", changed, ") as p"}
	list, where := t.list(s, sql{"c.", parentColumn, " = ", key, listed}), sql{" where p.", parentColumn, " = ", key}
	if skipNull {
		where = append(where, " and t.", column, " is not null")
	}
	return sql{"update ", table, " as t", t.choose(sql{" set ", column, " = ", list, " from ", parents}, sql{" join ", parents, " set t.", column, " = ", list}), where}
}

// removeChild removes an entity from its parent's list and from the helper table, if it is a child.
func (t *translator) removeChild(s *document.Source, when string) []resource.Statement {
	h, child := t.helpers[s], t.hash(entityKey)
	return []resource.Statement{
		t.statement(when, t.relist(s, sql{h.key, " = ", child}, sql{" and c.", h.key, " <> ", child}, false)),
		t.statement(when, t.forget(h)),
	}
}

// addChild stores a child, and writes its parent's row.
func (t *translator) addChild(s *document.Source, when string) []resource.Statement {
	parent := t.rowKey(s)[0]
	values := []any{parent, t.list(s, sql{"c.", parentColumn, " = ", parent})}
	return []resource.Statement{
		t.statement(when, t.store(t.helpers[s])),
		t.statement(when, t.upsert(t.table.Name, 1, []string{t.key().Name, s.Aggregate.Column}, values)),
	}
}

// changeEntry runs a statement that changes a lookup's entry, and updates the rows and lists that refer to the entry.
func (t *translator) changeEntry(l *document.Dictionary, when string, change sql) []resource.Statement {
	all := []resource.Statement{t.statement(when, change)}
	for i, f := range t.joinedColumns {
		if f.Join.Lookup != l.Name {
			continue
		}
		// The comparison can use the column's index. It may select further rows, whose values do not change.
		key, possible := any(entityKey), when
		if !t.table.Column(f.Join.On).IsText() {
			possible = both(when, matches(KeyExpression, integerText))
			key = t.choose(sql{"least(greatest(", key, "::numeric, -9223372036854775808), 9223372036854775807)::bigint"}, sql{"cast(", key, " as decimal(20))"})
		}
		all = append(all, t.statement(possible, t.rejoin(i, sql{t.Quote(f.Join.On), " = ", key})))
	}
	for _, s := range t.table.Projection.Sources {
		if s.Aggregate == nil {
			continue
		}
		for i, on := range s.Aggregate.Fields {
			if slices.ContainsFunc(s.Aggregate.Fields, func(f document.Field) bool { return f.Join.Lookup == l.Name && f.Join.On == on.Name }) {
				all = append(all, t.statement(when, t.relist(s, sql{referenceColumn(i), " = ", t.hash(entityKey)}, nil, true)))
			}
		}
	}
	return all
}
