package cdc

import (
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/resource"
)

// minTypoLength is the shortest name in which one differing letter is taken for a typo.
const minTypoLength = 5

// CheckExcludedTables returns a note for each entry of exclude_tables that matches none of the existing tables. The log
// is immutable, so it returns an error instead if the entry is very likely a misspelling of a table that would be
// captured. defaultDatabase and foldCase are as in resource.Source.Selector.
func CheckExcludedTables(s *resource.Source, defaultDatabase string, foldCase bool, existing []resource.TableName) (notes []string, err error) {
	entries, split := []string(nil), resource.SplitTable
	if s.MySQL != nil {
		entries, split = s.MySQL.ExcludeTables, resource.SplitDatabase
	} else {
		entries = s.Postgres.ExcludeTables
	}
	selector := s.Selector(defaultDatabase, foldCase)
	captured := slices.DeleteFunc(slices.Clone(existing), func(t resource.TableName) bool { return !selector.Selects(t.Schema, t.Table) })
	var typos []string
	for _, entry := range entries {
		schema, table := split(entry)
		if schema == "" {
			schema = defaultDatabase
		}
		pattern := selector.Normalize(schema, table)
		if slices.ContainsFunc(existing, func(t resource.TableName) bool {
			t = selector.Normalize(t.Schema, t.Table)
			return resource.MatchesName(pattern.Schema, t.Schema) && resource.MatchesName(pattern.Table, t.Table)
		}) {
			continue
		}
		note := entry + " in exclude_tables matches no table"
		similar, found := similarTable(pattern, captured)
		if found {
			note += " (did you mean " + similar.Schema + "." + similar.Table + ", which would be captured?)"
		}
		if found && similar.Schema == pattern.Schema && isTypo(table, similar.Table) {
			typos = append(typos, note)
		} else {
			notes = append(notes, note)
		}
	}
	if len(typos) > 0 {
		err = errors.New(strings.Join(typos, "; "))
	}
	return notes, err
}

// similarTable returns the table whose name is closest to a name without wildcards, preferably in the same schema.
func similarTable(name resource.TableName, tables []resource.TableName) (similar resource.TableName, found bool) {
	if resource.IsPattern(name.Table) {
		return similar, false
	}
	best := len(name.Table)/3 + 1
	for _, t := range tables {
		if max(len(t.Table)-len(name.Table), len(name.Table)-len(t.Table)) > best {
			continue
		}
		d := suggest.Distance(strings.ToLower(name.Table), strings.ToLower(t.Table))
		if d < best || d == best && found && t.Schema == name.Schema {
			similar, found, best = t, true, d
		}
	}
	return similar, found
}

// isTypo reports whether two names differ only in case or by one edit. Names with different digits do not count,
// because they usually belong to a series, such as logs_2025 and logs_2026.
func isTypo(a, b string) bool {
	digits := func(s string) string {
		return strings.Map(func(r rune) rune {
			if r < '0' || r > '9' {
				return -1
			}
			return r
		}, s)
	}
	d := suggest.Distance(strings.ToLower(a), strings.ToLower(b))
	return d == 0 || d == 1 && max(len(a), len(b)) >= minTypoLength && digits(a) == digits(b)
}
