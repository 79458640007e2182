package mysql

import (
	"context"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
)

// foreignKey is a foreign key with a referential action that changes rows. Column names are in lower case.
type foreignKey struct {
	columns, referenced []string
	parent              tableName
	onDelete, onUpdate  string // actionCascade, actionSetNull or ""
}

const actionCascade, actionSetNull = "cascade", "set null"

// foreignKeys parses the elements of a CREATE TABLE statement, and returns the foreign keys that change rows.
func (s *statement) foreignKeys() (all []foreignKey) {
	for _, clause := range s.clauses() {
		if clause = clause.after("key", "foreign"); clause == nil {
			continue
		}
		k := foreignKey{columns: clause.columnList()}
		clause.accept("references")
		k.parent = clause.table()
		k.referenced = clause.columnList()
		for len(clause.words) > 0 {
			switch {
			case clause.accept("on", "delete"):
				k.onDelete = clause.action()
			case clause.accept("on", "update"):
				k.onUpdate = clause.action()
			default:
				clause.next()
			}
		}
		if k.onDelete != "" || k.onUpdate != "" {
			all = append(all, k)
		}
	}
	return all
}

// columnList consumes a parenthesized list of column names.
func (s *statement) columnList() (names []string) {
	if list := s.group(); list != nil {
		for _, item := range list.clauses() {
			names = append(names, item.column())
		}
	}
	return names
}

// action consumes a referential action if it changes rows, and otherwise returns "".
func (s *statement) action() string {
	switch {
	case s.accept("cascade"):
		return actionCascade
	case s.accept("set", "null"):
		return actionSetNull
	}
	return ""
}

// cascadeGraph holds the foreign keys through which a change can cascade into a captured table. Its table names are
// folded. It is empty if the server writes cascaded changes to the binlog.
type cascadeGraph struct {
	catalog *catalog
	enabled bool
	keys    map[tableName][]foreignKey // of the captured tables and their ancestors
	// hidden holds the ancestors whose own foreign keys the source's user cannot see.
	hidden   map[tableName]bool
	children map[tableName][]cascadeEdge
}

// cascadeEdge is a foreign key with the table that has it.
type cascadeEdge struct {
	child tableName
	*foreignKey
}

func newCascadeGraph(c *catalog, outbox bool) *cascadeGraph {
	s := c.server
	logged := !s.mariadb && s.atLeast(9, 6) && s.values["innodb_native_foreign_keys"] != "ON"
	return &cascadeGraph{catalog: c, enabled: !logged && !outbox, keys: map[tableName][]foreignKey{}, hidden: map[tableName]bool{}}
}

// update records the foreign keys of the found tables, and looks up those of the outdated tables and of new ancestors.
// It reports whether the graph has changed.
func (g *cascadeGraph) update(ctx context.Context, found map[string]*table, outdated []tableName) (changed bool, err error) {
	if !g.enabled {
		return false, nil
	}
	fresh := map[tableName]bool{}
	set := func(t *table) {
		name := g.catalog.fold(t.tableName)
		for i := range t.foreignKeys {
			k := &t.foreignKeys[i]
			k.parent = g.catalog.fold(k.parent)
			if _, known := g.keys[k.parent]; !known || g.hidden[k.parent] {
				outdated = append(outdated, k.parent)
			}
		}
		changed = changed || !reflect.DeepEqual(g.keys[name], t.foreignKeys)
		g.keys[name], fresh[name] = t.foreignKeys, true
		delete(g.hidden, name)
	}
	for _, t := range found {
		if t.problem == nil {
			set(t)
		}
	}
	for len(outdated) > 0 { // set extends the list by the next generation of ancestors
		var tables []*table
		for _, name := range outdated {
			if !fresh[name] {
				fresh[name], tables = true, append(tables, &table{tableName: name})
			}
		}
		if err := g.catalog.inspect(ctx, tables); err != nil {
			return false, err
		}
		outdated = nil
		for _, t := range tables {
			if set(t); t.denied {
				g.hidden[t.tableName] = true
			}
		}
	}
	if changed {
		g.children = map[tableName][]cascadeEdge{}
		for child, keys := range g.keys {
			for i := range keys {
				g.children[keys[i].parent] = append(g.children[keys[i].parent], cascadeEdge{child, &keys[i]})
			}
		}
	}
	return changed, nil
}

// outdatedBy returns the tables of the graph whose foreign keys a statement may have changed. Renaming a table or a
// column also changes the foreign keys that refer to it.
func (g *cascadeGraph) outdatedBy(e *effect) (all []tableName) {
	for name := range g.keys {
		if e.table.name == "" && g.catalog.fold(e.table).schema == name.schema {
			all = append(all, name)
		}
	}
	name := g.catalog.fold(e.table)
	if _, known := g.keys[name]; !known {
		return all
	}
	if e.dropped || len(e.renames) > 0 || e.from.name != "" {
		for _, edge := range g.children[name] {
			all = append(all, edge.child)
		}
	}
	return append(all, name)
}

// ancestry returns a table and the tables whose changes can cascade into it.
func (g *cascadeGraph) ancestry(t tableName) []tableName {
	all := []tableName{g.catalog.fold(t)}
	seen := map[tableName]bool{all[0]: true}
	for i := 0; i < len(all); i++ {
		for _, k := range g.keys[all[i]] {
			if !seen[k.parent] {
				all, seen[k.parent] = append(all, k.parent), true
			}
		}
	}
	return all
}

// describe returns a table's tableState.Cascade. It differs whenever the foreign keys of its ancestry differ.
func (g *cascadeGraph) describe(t tableName) string {
	var keys []string
	for _, name := range g.ancestry(t) {
		for _, k := range g.keys[name] {
			keys = append(keys, fmt.Sprint(name, k))
		}
	}
	if len(keys) == 0 {
		return ""
	}
	slices.Sort(keys)
	return fmt.Sprintf("has cascading foreign keys (%08x)", crc32.ChecksumIEEE([]byte(strings.Join(keys, "\n"))))
}

// warnings describes the ancestors whose foreign keys are unknown.
func (g *cascadeGraph) warnings() (all []string) {
	for name := range g.hidden {
		if len(g.children[name]) > 0 {
			all = append(all, "changes to "+name.String()+" cascade into captured tables, but the source's user cannot see its own "+
				"foreign keys, so cascades that start in other tables may be missed; grant select on it, or set mysql.cascades_every")
		}
	}
	slices.Sort(all)
	return all
}

// cascadeRules lists the selected tables that the changes to one table can cascade into.
type cascadeRules struct {
	onDelete []string
	onUpdate []updateRule
}

// updateRule lists the tables that are affected if one of the columns changes.
type updateRule struct{ columns, tables []string }

// rules returns the rules for a table, or nil if its changes affect no selected table.
func (g *cascadeGraph) rules(parent tableName) *cascadeRules {
	r := &cascadeRules{}
	for _, edge := range g.children[g.catalog.fold(parent)] {
		if edge.onDelete != "" {
			r.onDelete = append(r.onDelete, g.reach(edge, edge.onDelete == actionCascade)...)
		}
		if edge.onUpdate == "" {
			continue
		}
		if tables := g.reach(edge, false); len(tables) > 0 {
			r.onUpdate = append(r.onUpdate, updateRule{edge.referenced, tables})
		}
	}
	if len(r.onDelete) == 0 && len(r.onUpdate) == 0 {
		return nil
	}
	return r
}

// tables returns every table that the rules name. r may be nil.
func (r *cascadeRules) tables() (all []string) {
	if r == nil {
		return nil
	}
	for _, rule := range r.onUpdate {
		all = append(all, rule.tables...)
	}
	return append(all, r.onDelete...)
}

// reach returns the selected tables that can change when a foreign key deletes rows, or else updates its columns.
func (g *cascadeGraph) reach(first cascadeEdge, deletes bool) (names []string) {
	type step struct {
		cascadeEdge
		deletes bool
	}
	steps := []step{{first, deletes}}
	seen := map[step]bool{steps[0]: true}
	for i := 0; i < len(steps); i++ {
		s := steps[i]
		if name := g.catalog.nameOf(s.child); name != "" {
			names = append(names, name)
		}
		for _, edge := range g.children[s.child] {
			updated := slices.ContainsFunc(edge.referenced, func(c string) bool { return slices.Contains(s.columns, c) })
			next := step{edge, s.deletes && edge.onDelete == actionCascade}
			if (s.deletes && edge.onDelete != "" || !s.deletes && edge.onUpdate != "" && updated) && !seen[next] {
				steps, seen[next] = append(steps, next), true
			}
		}
	}
	return names
}
