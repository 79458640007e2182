package mysql

import (
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// selection decides which tables a source captures, and under which names the checkpoint stores them.
type selection struct {
	foldCase bool
	listed   map[tableName]tableName // the configured spellings, by folded name
	// patterns is nil if the source has none.
	patterns *resource.TableSelector
}

// newSelection returns the selection of a source. foldCase is set if the server ignores the case of table names.
func newSelection(s *settings, foldCase bool) *selection {
	sel := &selection{foldCase: foldCase, listed: map[tableName]tableName{}}
	for _, t := range s.tables {
		sel.listed[sel.fold(t)] = t
	}
	if s.hasPatterns() {
		sel.patterns = s.resource.Selector(s.address.Database, foldCase)
	}
	return sel
}

// fold returns a name that is equal for all spellings of a table.
func (s *selection) fold(t tableName) tableName {
	if s.foldCase {
		return tableName{strings.ToLower(t.schema), strings.ToLower(t.name)}
	}
	return t
}

// nameOf returns a table's name in the checkpoint, or "" if the table is not selected.
func (s *selection) nameOf(t tableName) string {
	if listed, ok := s.listed[s.fold(t)]; ok {
		return listed.String()
	}
	if s.patterns != nil && t.name != "" && s.patterns.Selects(t.schema, t.name) {
		return s.fold(t).String()
	}
	return ""
}

// lists reports whether a table is selected by its name rather than by a pattern. Such a table must exist.
func (s *selection) lists(t tableName) bool {
	_, listed := s.listed[s.fold(t)]
	return listed
}

// parse is the inverse of nameOf. It reports false if the source no longer selects the table.
func (s *selection) parse(name string) (tableName, bool) {
	for i := range name {
		if name[i] != '.' {
			continue
		}
		if t := (tableName{name[:i], name[i+1:]}); s.nameOf(t) == name {
			return t, true
		}
	}
	return tableName{}, false
}
