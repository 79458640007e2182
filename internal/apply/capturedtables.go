package apply

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// capturedTables provides the definitions of captured tables to the checkers.
type capturedTables struct {
	checkers    checkers
	log         LogReader
	definitions func(ctx context.Context, shard uint32) ([]*tabledef.Table, error)
}

// check compares the modified consumers with the definitions that can be read in time.
func (ct capturedTables) check(ctx context.Context, p *plan) error {
	ctx, cancel := context.WithTimeout(ctx, applyTrialTimeout)
	defer cancel()
	all := sync.OnceValue(func() []*tabledef.Table { return ct.read(ctx) })
	var problems resource.Problems
	for _, c := range p.changes {
		k, is := ct.checkers[c.Kind].(consumerChecker)
		if !is || c.isUnchanged() {
			continue
		}
		own := func() []*tabledef.Table {
			return slices.DeleteFunc(slices.Clone(all()), func(t *tabledef.Table) bool { return !c.Reads(t.Topic) })
		}
		problems = append(problems, k.checkCaptured(c, own)...)
	}
	noteDialect(p)
	return problems.Err()
}

// read returns the definitions in the available shards.
func (ct capturedTables) read(ctx context.Context) (tables []*tabledef.Table) {
	if ct.definitions == nil {
		return nil
	}
	for _, shard := range ct.log.Shards() {
		some, _ := ct.definitions(ctx, shard)
		tables = append(tables, some...)
	}
	return tables
}

// unknownTableNotes warns about the tables and columns in a mirror's tables field that have no definition.
func unknownTableNotes(settings map[string]resource.MirroredTable, tables []*tabledef.Table) (notes []string) {
	for _, entry := range slices.Sorted(maps.Keys(settings)) {
		var latest *tabledef.Table
		name := resource.ParseTableName(entry)
		for _, t := range tables {
			if t.Name == name.Table && (t.Schema == name.Schema || t.DefaultSchema && name.Schema == "") {
				latest = t
			}
		}
		if latest == nil && len(tables) > 0 { // otherwise, the source has yet to start
			notes = append(notes, "warning: tables lists "+entry+", but no such table has been captured into the subscription's topics yet")
		}
		for _, column := range slices.Sorted(maps.Keys(settings[entry].Cast)) {
			if latest != nil && latest.Index(column) < 0 {
				notes = append(notes, "warning: tables casts column "+column+", which "+entry+" does not have")
			}
		}
	}
	return notes
}

// staleColumnNotes warns about the latest schema change that a source may have followed without a snapshot.
func staleColumnNotes(tables []*tabledef.Table) []string {
	for _, t := range slices.Backward(tables) {
		for _, c := range t.Columns {
			renamed := func(was tabledef.Column) bool { return was.ID == c.ID && was.Name != c.Name }
			if c.Initial != "" || t.Previous != nil && slices.ContainsFunc(t.Previous.Columns, renamed) {
				return []string{"warning: column " + c.Name + " of " + t.QualifiedName() + " was renamed or added with a default, so older " +
					"events lack it; unless the table has had a snapshot since, run `gesta sources resync " + t.Source + "`"}
			}
		}
	}
	return nil
}
