package apply

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// schemaViewAfter returns the schema view that applies after the effects.
func (s *Server) schemaViewAfter(effects []resource.Effect) registry.SchemaView {
	schemas := s.resourcesAfter(resource.KindSchema, effects)
	return registry.SchemaViewOf(append(schemas, s.resourcesAfter(resource.KindDescriptors, effects)...))
}

// noteMigrations adds notes for the operator if existing events will be migrated differently, or will reach readers in
// several versions.
func (s *Server) noteMigrations(ctx context.Context, all []*resource.Declaration, effects []resource.Effect,
	resp []*gestav1.ResourceEffect, readers *readerList) error {
	for i, d := range all {
		spec, is := d.Body.(*resource.EventSchema)
		if !is || effects[i].Action == resource.Unchanged {
			continue
		}
		was := &resource.EventSchema{} // has no versions
		if r := effects[i].Old; r != nil {
			if before, err := r.Schema(); err == nil && sameEvents(before, spec) {
				was = before
			}
		}
		notes, err := s.migrationNotes(ctx, d.Name, was, spec, readers)
		if err != nil {
			return err
		}
		resp[i].Notes = slices.Concat(resp[i].Notes, notes, changedFieldNotes(ctx, d.Name, was, spec, readers))
	}
	return nil
}

// migrationNotes describes the changed and missing migrations that affect existing events.
func (s *Server) migrationNotes(
	ctx context.Context, name string, was, now *resource.EventSchema, readers *readerList,
) (notes []string, err error) {
	c, _ := registry.Compile(name, now) // already validated
	numbers, noted := now.VersionNumbers(), false
	for i, number := range numbers[1:] {
		v, _ := now.Version(number)
		before, known := was.Version(number)
		changed := known && !noted && v.Migrate != nil && !reflect.DeepEqual(before.Migrate, v.Migrate)
		missing := v.Migrate == nil && (!known || before.Migrate != nil)
		if !changed && !missing {
			continue
		}
		old, err := registry.HasEventsBelow(ctx, s.log, c, number)
		switch {
		case err != nil:
			return nil, err
		case !old:
		case missing:
			notes = append(notes, mixedVersionNotes(numbers[i], number, readers.ofSchema(ctx, now, false))...)
		default:
			notes = append(notes, staleDataNotes(now, number, readers.ofSchema(ctx, now, false))...)
			noted = true
		}
	}
	return notes, nil
}

// sameEvents reports whether two schemas describe the same events.
func sameEvents(was, now *resource.EventSchema) bool {
	return was.Topic == now.Topic && (was.Type == now.Type || slices.Contains(now.Aliases, was.Type))
}

// mixedVersionNotes names the readers that receive two versions because there is no migration between them.
func mixedVersionNotes(older, newer uint32, readers []topicReader) []string {
	if len(readers) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("version %d defines no migration (migrate), so these readers receive both version %d and version %d: %s",
		newer, older, newer, joinReaders(readers))}
}

// staleDataNotes explains how to rebuild the data that was derived with an earlier migration.
func staleDataNotes(of *resource.EventSchema, version uint32, readers []topicReader) []string {
	notes := []string{fmt.Sprintf("the migration to version %d changed; it applies to future reads, "+
		"and existing derived data is not updated", version)}
	for _, r := range readers {
		switch b := r.body().(type) {
		case *resource.Subscription:
			if b.To.TableMapping() != nil {
				notes = append(notes, "  `gesta subscriptions rebuild "+r.name+"` rebuilds its table")
			}
		case *resource.Source:
			notes = append(notes, "  `gesta sources resync "+r.name+"` derives all events again in topic "+b.Topic)
		case *resource.View:
			notes = append(notes, "  view "+r.name+" is rebuilt automatically")
		}
	}
	return append(notes, "  a handler for "+of.Topic+" rebuilds its snapshots when you increase their version")
}

// ofSchema returns the readers that receive a schema's events with migration. If stored is set, it includes those that
// read them as stored.
func (l *readerList) ofSchema(ctx context.Context, of *resource.EventSchema, stored bool) (readers []topicReader) {
	receives := func(form string, types []string) bool {
		return (stored || form != resource.SchemaStored) && (len(types) == 0 || slices.ContainsFunc(types, of.HasType))
	}
	for _, r := range l.of(ctx, of.Topic) {
		affected := r.evidence.certain
		switch b := r.body().(type) {
		case *resource.Subscription:
			affected = receives(b.Schema, b.Types)
		case *resource.Source:
			affected = receives(b.Events.Schema, b.Events.Types)
		case *resource.View:
			affected = !b.WithState && receives("", b.EventTypes())
		}
		if affected {
			readers = append(readers, r)
		}
	}
	return readers
}

// changedFieldNotes names the readers of the fields that events will no longer have, or that a new migration sets.
func changedFieldNotes(ctx context.Context, name string, was, now *resource.EventSchema, list *readerList) (notes []string) {
	before, _ := registry.Compile(name, was)
	after, _ := registry.Compile(name, now) // both already validated
	removedEarlier := before.RemovedFields(before)
	noteRemoved := func(field string, readers []topicReader) {
		if users := fieldUsers(readers, field); len(users) > 0 {
			notes = append(notes, fmt.Sprintf("the latest schema version no longer has %s, which is used by: %s; "+
				"update these resources", field, strings.Join(users, ", ")))
		}
		if users := payloadUsers(readers); len(users) > 0 && !slices.Contains(removedEarlier, field) {
			notes = append(notes, fmt.Sprintf("check that the code behind these readers does not need %s "+
				"in the latest schema version: %s", field, joinReaders(users)))
		}
	}
	for _, field := range after.RemovedFields(before) {
		noteRemoved(field, list.ofSchema(ctx, now, false))
	}
	for _, field := range before.Renamed(after) {
		noteRemoved(field, list.ofSchema(ctx, now, true))
	}
	for _, field := range after.NewlySetFields(before) {
		if users := fieldUsers(list.ofSchema(ctx, now, false), field); len(users) > 0 {
			notes = append(notes, fmt.Sprintf("a migration now sets %s in older events, which is read by: %s",
				field, strings.Join(users, ", ")))
		}
	}
	return notes
}
