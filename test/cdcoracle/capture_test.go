package cdcoracle

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// capture describes what a script's source captures.
type capture struct {
	isPattern        bool
	tables           []string // names or patterns
	excludedTables   []string // patterns
	excludedColumns  []string // as table.column
	cascadesInterval string
}

// captureOf returns the capture that a script's actions configure. Without a pattern, it lists those of the existing
// tables whose names start with t.
func captureOf(s script, existing []string) *capture {
	c := &capture{tables: s.arguments(matchTables), excludedTables: s.arguments(excludeTables), excludedColumns: s.arguments(excludeColumn),
		cascadesInterval: strings.Join(s.arguments(resyncCascades), "")}
	if c.isPattern = len(c.tables) > 0; !c.isPattern {
		c.excludedTables = nil
		c.tables = slices.DeleteFunc(existing, func(name string) bool { return !strings.HasPrefix(name, "t") })
	}
	return c
}

// workTable matches the tables of gh-ost and pt-online-schema-change, which no pattern selects.
var workTable = regexp.MustCompile(`^_.+_(gho|ghc|del|new|old)$`)

func (c *capture) selects(table string) bool {
	matches := func(pattern string) bool {
		ok, _ := path.Match(pattern, table) // a malformed pattern matches nothing
		return ok
	}
	return slices.ContainsFunc(c.tables, matches) && !slices.ContainsFunc(c.excludedTables, matches) && !workTable.MatchString(table)
}

func (c *capture) excludes(table, column string) bool {
	return slices.Contains(c.excludedColumns, table+"."+column)
}

// source returns the source's resource.
func (c *capture) source(upstream server) string {
	connector, url, schema := upstream.connector()
	section := map[string]any{"url": url}
	for field, names := range map[string][]string{"tables": c.tables, "exclude_tables": c.excludedTables, "exclude_columns": c.excludedColumns} {
		var qualified []string
		for _, name := range names {
			qualified = append(qualified, schema+"."+name)
		}
		if len(names) > 0 {
			section[field] = qualified
		}
	}
	if c.cascadesInterval != "" {
		section["cascades_every"] = c.cascadesInterval
	}
	text, _ := json.Marshal(section) // it contains only strings
	return fmt.Sprintf(`{kind: source, name: %s, topic: "%s{table}", %s: %s}`, sourceName, topicPrefix, connector, text)
}
