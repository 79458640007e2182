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
	return registry.SchemaViewOf(s.resourcesAfter(resource.KindSchema, effects))
}

// noteMigrations adds notes for the operator if existing events will be migrated differently, or will reach readers in
// several versions.
func (s *Server) noteMigrations(ctx context.Context, all []*resource.Declaration, effects []resource.Effect,
	resp []*gestav1.ResourceEffect) error {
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
		notes, err := s.migrationNotes(ctx, d.Name, was, spec, all)
		if err != nil {
			return err
		}
		resp[i].Notes = append(append(resp[i].Notes, notes...), s.noteRemovedFields(d.Name, was, spec, all)...)
	}
	return nil
}

// migrationNotes describes the changed and missing migrations that affect existing events.
func (s *Server) migrationNotes(
	ctx context.Context, name string, was, now *resource.EventSchema, all []*resource.Declaration,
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
			notes = append(notes, s.mixedVersionNotes(now, numbers[i], number, all)...)
		default:
			notes, noted = append(notes, s.staleDataNotes(now, number, all)...), true
		}
	}
	return notes, nil
}

// sameEvents reports whether two schemas describe the same events.
func sameEvents(was, now *resource.EventSchema) bool {
	return was.Topic == now.Topic && (was.Type == now.Type || slices.Contains(now.Aliases, was.Type))
}

// mixedVersionNotes names the readers that receive two versions because there is no migration between them.
func (s *Server) mixedVersionNotes(of *resource.EventSchema, older, newer uint32, all []*resource.Declaration) []string {
	var readers []string
	for _, d := range s.readers(of, all, false) {
		readers = append(readers, d.Kind+" "+d.Name)
	}
	if readers == nil {
		return nil
	}
	return []string{fmt.Sprintf("version %d defines no migration (migrate), so these readers receive both version %d and version %d: %s",
		newer, older, newer, strings.Join(readers, ", "))}
}

// staleDataNotes explains how to rebuild the data that was derived with an earlier migration.
func (s *Server) staleDataNotes(of *resource.EventSchema, version uint32, all []*resource.Declaration) []string {
	notes := []string{fmt.Sprintf("the migration to version %d changed; it applies to future reads, "+
		"and existing derived data is not updated", version)}
	for _, d := range s.readers(of, all, false) {
		switch b := d.Body.(type) {
		case *resource.Subscription:
			if b.To.TableMapping() != nil {
				notes = append(notes, "  `gesta subscriptions rebuild "+d.Name+"` rebuilds its table")
			}
		case *resource.Source:
			notes = append(notes, "  `gesta sources resync "+d.Name+"` derives all events again in topic "+b.Topic)
		}
	}
	return append(notes, "  a handler for "+of.Topic+" rebuilds its snapshots when you increase their version")
}

// readers returns the resources that will read a schema's events with migration. If stored is set, it includes those
// that read them as stored.
func (s *Server) readers(
	of *resource.EventSchema, all []*resource.Declaration, stored bool,
) (readers []*resource.Declaration) {
	for _, d := range s.withExisting(all) {
		from, form, types := readerOf(d.Body), "", []string(nil)
		switch b := d.Body.(type) {
		case *resource.Subscription:
			form, types = b.Schema, b.Types
		case *resource.Source:
			if b.Events != nil {
				form, types = b.Events.Schema, b.Events.Types
			}
		}
		if from == nil || !from.Reads(of.Topic) || form == resource.SchemaStored && !stored {
			continue
		}
		if len(types) == 0 || slices.ContainsFunc(types, of.HasType) {
			readers = append(readers, d)
		}
	}
	return readers
}

// noteRemovedFields names the expressions that refer to fields that events will no longer have.
func (s *Server) noteRemovedFields(name string, was, now *resource.EventSchema, all []*resource.Declaration) (notes []string) {
	before, _ := registry.Compile(name, was)
	after, _ := registry.Compile(name, now) // both already validated
	note := func(field string, readers []string) {
		if len(readers) > 0 {
			notes = append(notes, fmt.Sprintf("the latest schema version no longer has %s, which is used by: %s; "+
				"update these resources", field, strings.Join(readers, ", ")))
		}
	}
	for _, field := range after.RemovedFields(before) {
		note(field, fieldUsers(s.readers(now, all, false), field))
	}
	for _, field := range before.Renamed(after) {
		note(field, s.readersOf(now, field, all))
	}
	return notes
}
