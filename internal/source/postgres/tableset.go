package postgres

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableSet is the result of applying a source's list and patterns to the catalog.
type tableSet struct {
	tables []*table
	byName map[tableName]*table
	absent []tableName // listed tables that do not exist
	// skipped explains, for each matching table that cannot be captured, why not.
	skipped []skippedTable
	// unmatched lists the patterns that select no table.
	unmatched []string
}

// skippedTable is a selected table that is not captured.
type skippedTable struct {
	name   tableName
	reason string
}

// names returns the names of the tables, including those that are absent.
func (s *tableSet) names() []tableName {
	names := slices.Clone(s.absent)
	for _, t := range s.tables {
		names = append(names, t.tableName())
	}
	return names
}

// hasTable reports whether a relation has the name and the OID of one of the set's tables.
func (s *tableSet) hasTable(rel *Relation) bool {
	t := s.byName[nameOf(rel)]
	return t != nil && t.oid == oidOf(rel)
}

// unsupported returns the error for the first table that cannot be captured although it must be.
func (s *tableSet) unsupported() error {
	for _, t := range s.tables {
		if t.unsupported != nil {
			return t.unsupported
		}
	}
	return nil
}

// require returns an error if fewer than the given number of listed tables exist.
func (s *tableSet) require(listed int) error {
	for _, t := range s.tables {
		if !t.matched {
			listed--
		}
	}
	if listed <= 0 {
		return nil
	}
	return stop("table %s not found; create it, or remove it from the source", s.absent[0])
}

// selectionWarnings reports the tables and patterns from which nothing is captured.
func (s *tableSet) selectionWarnings() (warnings []string) {
	for _, name := range s.absent {
		warnings = append(warnings, "table "+name.String()+" not found. The other tables are captured, and this one will be "+
			"once it exists; create it, or remove it from the source")
	}
	for _, pattern := range s.unmatched {
		warnings = append(warnings, "pattern "+pattern+" matches no table; tables that are created later will be captured")
	}
	for _, t := range s.skipped {
		warnings = append(warnings, storedName(t.name.String())+" matches a pattern but is not captured: "+t.reason+
			". To dismiss this warning, add the table to exclude_tables")
	}
	return warnings
}

// hasPatterns reports whether the source selects tables by a pattern.
func (s *settings) hasPatterns() bool { return s.selector != nil && len(s.selector.Patterns()) > 0 }

// matches reports whether a pattern selects a name that the source does not list.
func (s *settings) matches(name tableName) bool {
	return s.hasPatterns() && s.selector.Selects(name[0], name[1]) && !s.selector.Lists(name[0], name[1])
}

// unmatchedPatterns returns the patterns that select none of the given tables.
func (s *settings) unmatchedPatterns(names []tableName) (unmatched []string) {
	for _, entry := range s.source.Postgres.Tables {
		only := &resource.Source{Postgres: &resource.PostgresSource{Tables: []string{entry}}}
		selector := only.Selector("", false)
		if resource.IsPattern(entry) && !slices.ContainsFunc(names, func(n tableName) bool { return selector.Selects(n[0], n[1]) }) {
			unmatched = append(unmatched, entry)
		}
	}
	return unmatched
}

// isCandidate is a SQL condition that is true if a pattern can select table t.
const isCandidate = `t.relkind in ('r', 'p') and t.relpersistence <> 't' and not t.relispartition and t.oid >= 16384`

// candidatesSQL lists the tables that a pattern can select.
const candidatesSQL = `select n.nspname, t.relname, t.relpersistence from pg_class t
	join pg_namespace n on n.oid = t.relnamespace where ` + isCandidate + ` order by 1, 2`

// candidatesDigestSQL returns a value that changes when a logged one of those tables is created, renamed or dropped.
const candidatesDigestSQL = `select sha256(textsend(string_agg(concat_ws(' ', t.oid, t.relnamespace, t.relname), ' ' order by t.oid)))
	from pg_class t where t.relpersistence = 'p' and ` + isCandidate

// selectTables finds the tables that the source selects now.
func (f *feed) selectTables(ctx context.Context, sql session) (set tableSet, err error) {
	var matching []tableName
	if f.connector.hasPatterns() {
		all, err := sql.query(ctx, candidatesSQL)
		if err != nil {
			return set, err
		}
		for _, row := range all {
			switch name := (tableName{row[0], row[1]}); {
			case !f.connector.matches(name):
			case !utf8.ValidString(name.String()):
				reason := "the name of " + storedName(name.String()) + " is not valid UTF-8; rename it"
				set.skipped = append(set.skipped, skippedTable{name, reason})
			case row[2] != "p":
				reason := name.String() + " is unlogged, so its changes are not in the WAL; run: alter table " +
					quoted(name[0], name[1]) + " set logged"
				set.skipped = append(set.skipped, skippedTable{name, reason})
			default:
				matching = append(matching, name)
			}
		}
		set.unmatched = f.connector.unmatchedPatterns(slices.Concat(matching, f.connector.tables))
	}
	found, err := f.findTables(ctx, sql, slices.Concat(f.connector.tables, matching))
	if err != nil {
		return set, err
	}
	set.byName = map[tableName]*table{}
	for _, name := range f.connector.tables {
		if t := found[name]; t != nil {
			set.add(t)
		} else {
			set.absent = append(set.absent, name)
		}
	}
	var added []*table
	for _, name := range matching {
		t, was := found[name], f.checkpoint.Tables[name.String()]
		if t == nil {
			continue
		}
		if t.matched = true; was != nil && was.OID == t.oid {
			set.add(t) // a table that has been captured stops the source rather than silently falling behind
		} else {
			added = append(added, t)
		}
	}
	return set, f.addNewTables(ctx, sql, &set, added)
}

func (s *tableSet) add(t *table) { s.tables, s.byName[t.tableName()] = append(s.tables, t), t }

// addNewTables adds to a set those of the given matching tables that can be captured, and reports the others.
func (f *feed) addNewTables(ctx context.Context, sql session, set *tableSet, added []*table) (err error) {
	if len(added) == 0 {
		return nil
	}
	c, p := f.connector, f.connector.publications
	published, err := p.members(ctx, sql)
	if err != nil {
		return err
	}
	targets := map[string]*Relation{}
	for _, t := range set.tables {
		targets[c.target(t.tableName())] = &Relation{Schema: t.schema, Table: t.name}
	}
	for _, t := range added {
		rel, target := &Relation{Schema: t.schema, Table: t.name}, c.target(t.tableName())
		reason := cmp.Or(t.unsupported, c.rows.CheckTopics(c.source, []*Relation{cmp.Or(targets[target], rel), rel}))
		switch {
		case reason != nil || published[t.tableName()] != nil:
		case p.userManaged:
			reason = p.errNotIncluded(t)
		case !t.owned:
			reason = stop("the source's role cannot publish %s because it does not own it. Make the role a member of the table's "+
				"owner, or configure the source with an existing publication", t)
		}
		if reason != nil {
			set.skipped = append(set.skipped, skippedTable{t.tableName(), reason.Error()})
			continue
		}
		set.add(t)
		targets[target] = rel
	}
	return nil
}

// target returns a table's topic and key prefix.
func (s *settings) target(name tableName) string {
	rel := &Relation{Schema: name[0], Table: name[1]}
	return cdc.TopicOf(s.source, rel) + "/" + s.rows.KeyPrefix(s.source, rel)
}

// changesSince describes how the set differs from an earlier one in ways that require a new feed. routine reports that
// all the differences concern tables that a pattern selects.
func (s *tableSet) changesSince(was *tableSet) (changes []string, routine bool) {
	routine = true
	note := func(t *table, what string) {
		changes, routine = append(changes, t.String()+" "+what), routine && t.matched
	}
	for _, t := range was.tables {
		switch now := s.byName[t.tableName()]; {
		case now == nil:
			note(t, "was dropped")
		case now.oid != t.oid:
			note(t, "was recreated")
		case now.hasIdentity != t.hasIdentity || now.publishesUpdates != t.publishesUpdates || now.deferrable != t.deferrable:
			note(t, "has a different replica identity")
		}
	}
	for _, t := range s.tables {
		if was.byName[t.tableName()] == nil {
			note(t, "now exists")
		}
	}
	return changes, routine
}

// maxFormerTables limits how many tables that no longer match a pattern are remembered in the checkpoint.
const maxFormerTables = 100

// missingTables returns the names in the checkpoint of the selected tables that no longer exist. Their states identify
// their remaining changes in the stream, and the former keys and columns of a table that returns.
func (f *feed) missingTables() []string {
	keep, existing := map[string]bool{}, map[string]bool{}
	for _, t := range f.tables {
		existing[t.String()] = true
	}
	for _, name := range f.absent {
		keep[name.String()] = true
	}
	for _, t := range f.droppedTables() {
		keep[t.String()] = true
	}
	var names, former []string
	for _, name := range slices.Sorted(maps.Keys(f.checkpoint.Tables)) {
		switch schema, table, _ := strings.Cut(name, "."); {
		case existing[name]:
		case keep[name]:
			names = append(names, name)
		case f.connector.matches(tableName{schema, table}):
			former = append(former, name)
		}
	}
	slices.SortStableFunc(former, func(a, b string) int { // the newest first
		return cmp.Compare(parseNumber(f.checkpoint.Tables[b].OID), parseNumber(f.checkpoint.Tables[a].OID))
	})
	return append(names, former[:min(len(former), maxFormerTables)]...)
}
