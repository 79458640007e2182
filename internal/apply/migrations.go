package apply

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// noteMigrations adds notes for the operator if existing events will be migrated differently, or will reach readers in
// several versions.
func (sc *schemaChecker) noteMigrations(ctx context.Context, p *plan) error {
	for c, spec := range modified[*resource.EventSchema](p) {
		was := &resource.EventSchema{} // has no versions
		if r := c.Old; r != nil {
			if before, err := r.Schema(); err == nil && sameEvents(before, spec) {
				was = before
			}
		}
		notes, err := sc.migrationNotes(ctx, c.Name, was, spec, p.readers)
		if err != nil {
			return err
		}
		c.note(notes...)
		c.note(changedFieldNotes(ctx, c.Name, was, spec, p.readers)...)
	}
	return nil
}

// migrationNotes describes the changed and missing migrations that affect existing events.
func (sc *schemaChecker) migrationNotes(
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
		old, err := registry.HasEventsBelow(ctx, sc.log, c, number)
		switch {
		case err != nil:
			return nil, err
		case !old:
		case missing:
			notes = append(notes, mixedVersionNotes(numbers[i], number, readers.ofOneVersion(ctx, now, false))...)
		default:
			notes = append(notes, staleDataNotes(now, number, readers.ofOneVersion(ctx, now, false))...)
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
		if r.rebuild != "" {
			notes = append(notes, "  "+r.rebuild)
		}
	}
	return append(notes, "  a handler for "+of.Topic+" rebuilds its snapshots when you increase their version")
}

// ofSchema returns the readers that receive a schema's events with migration. If stored is set, it includes those
// that read them as stored.
func (l *readerList) ofSchema(ctx context.Context, of *resource.EventSchema, stored bool) (readers []topicReader) {
	for _, r := range l.of(ctx, of.Topic) {
		readsType := len(r.types) == 0 || slices.ContainsFunc(r.types, of.HasType)
		if r.readsData && readsType && (stored || !r.readsStored) {
			readers = append(readers, r)
		}
	}
	return readers
}

// ofOneVersion is like ofSchema, but returns only the readers that expect a single version of the events.
func (l *readerList) ofOneVersion(ctx context.Context, of *resource.EventSchema, stored bool) []topicReader {
	return slices.DeleteFunc(l.ofSchema(ctx, of, stored), func(r topicReader) bool { return r.readsAnyVersion })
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
		noteRemoved(field, list.ofOneVersion(ctx, now, false))
	}
	for _, field := range before.Renamed(after) {
		noteRemoved(field, list.ofOneVersion(ctx, now, true))
	}
	for _, field := range after.NewlySetFields(before) {
		if users := fieldUsers(list.ofOneVersion(ctx, now, false), field); len(users) > 0 {
			notes = append(notes, fmt.Sprintf("a migration now sets %s in older events, which is read by: %s",
				field, strings.Join(users, ", ")))
		}
	}
	return notes
}
