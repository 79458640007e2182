package apply

import (
	"context"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkCapturedTables compares the changed readers with the definitions of the captured tables that can be read in time.
func (s *Server) checkCapturedTables(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect,
) error {
	var problems resource.Problems
	ctx, cancel := context.WithTimeout(ctx, applyTrialTimeout)
	defer cancel()
	var tables []*tabledef.Table
	unread := s.Definitions != nil
	for i, d := range all {
		var reads func(topic string) bool
		if v, is := d.Body.(*resource.View); is {
			reads = func(topic string) bool { return topic == v.Topic }
		} else if r := readerOf(d.Body); r != nil {
			reads = r.Reads
		} else {
			continue
		}
		if effects[i].Action == resource.Unchanged {
			continue
		}
		if unread {
			for _, shard := range s.log.Shards() {
				some, _ := s.Definitions(ctx, shard)
				tables, unread = append(tables, some...), false
			}
		}
		own := slices.DeleteFunc(slices.Clone(tables), func(t *tabledef.Table) bool { return !reads(t.Topic) })
		if v, is := d.Body.(*resource.View); is {
			resp[i].Notes = append(resp[i].Notes, capturedViewNotes(v, own)...)
			problems = append(problems, capturedViewProblems(d, v, own)...)
		} else if out, is := d.Body.(*resource.Subscription); is && out.IsMirror() {
			resp[i].Notes = append(resp[i].Notes, unknownTableNotes(out.To.TableMapping().Tables, own)...)
		} else if readerOf(d.Body).StartingPoint() != "end" {
			resp[i].Notes = append(resp[i].Notes, staleColumnNotes(own)...)
		}
	}
	return problems.Err()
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
