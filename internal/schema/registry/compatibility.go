package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// Edit is a proposed replacement of a schema.
type Edit struct {
	Old, New *Schema
	// SourceVersions holds the versions as the user wrote them, with file names instead of file contents.
	SourceVersions map[string]resource.SchemaVersion
	// Readers returns the resources that read a field of the events.
	Readers func(field string) []string
}

// CheckCompatibility returns an error if the edit would make valid stored events invalid, or would stop them from being
// migrated to the latest version. A version may be edited as long as it accepts everything that it accepted before. A
// version without events may change freely.
func (e *Edit) CheckCompatibility(ctx context.Context, log Events) error {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	for _, version := range e.Old.Versions() {
		changes := e.changes(version)
		have, example, err := e.sampleEvents(ctx, log, version, &changes)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if len(changes) > 0 && (have || ctx.Err() != nil) {
			return e.incompatibleError(version, changes, example)
		}
	}
	return e.checkMigrations(ctx, log)
}

// checkMigrations rejects an edit that removes a migration which stored events still need.
func (e *Edit) checkMigrations(ctx context.Context, log Events) error {
	all := e.New.Versions()
	for i, from := range all[:len(all)-1] {
		was, led := e.Old.steps[from]
		if _, leads := e.New.steps[from]; !led || leads {
			continue
		}
		example := ""
		err := search(ctx, log, e.Old, versionBelow(from+1), false, 1, func(v *eventwire.View) { example = describeEvent(e.Old, v) })
		if err != nil && ctx.Err() == nil {
			return err
		}
		if example != "" {
			return e.missingMigrationError(from, all[i+1], was.to, example)
		}
	}
	return nil
}

func (e *Edit) missingMigrationError(from, next, was uint32, example string) error {
	text := []byte("{}")
	if v, _ := e.Old.Spec.Version(was); next == was {
		text, _ = json.Marshal(v.Migrate)
	}
	return errs.New(errs.Invalid, "schema %s: version %d defines no migration (migrate), so older events would stay at version %d, for example %s\n"+
		"  add migrate: %s\npass --force to apply anyway; readers then receive both versions", e.New.Name, next, from,
		example, text).With("schema", e.New.Name).With("field", join(versionPath(next), "migrate"))
}

// describeEvent returns an event's stream and revision for use in messages.
func describeEvent(c *Schema, v *eventwire.View) string {
	return fmt.Sprintf("%s/%s revision %d", c.Spec.Topic, v.Key, v.Revision)
}

// changes returns the incompatible differences between the old and new definitions of a version.
func (e *Edit) changes(version uint32) []schema.Change {
	was, now := e.Old.versions[version], e.New.versions[version]
	if now == nil {
		return []schema.Change{{Field: "the version", Old: "declared",
			New: "removed, so its events would have no schema"}}
	}
	full := e.New.Spec.Compatibility == resource.Full
	switch was := was.(type) {
	case jsonForm:
		if now, same := now.(jsonForm); same {
			changes := was.BreakingChanges(now.JSON)
			if full {
				changes = append(changes, was.ForwardBreakingChanges(now.JSON)...)
			}
			return changes
		}
	case messageForm:
		if now, same := now.(messageForm); same {
			changes := was.BreakingChanges(now.Message)
			if full {
				changes = append(changes, was.ForwardBreakingChanges(now.Message)...)
			}
			return changes
		}
	}
	return []schema.Change{{Field: "data", Old: describe(was), New: describe(now)}}
}

func describe(f Form) string {
	if _, text := f.(jsonForm); text {
		return "JSON"
	}
	return "a Protobuf message"
}

// sampleEvents reports whether events of a version exist. It also validates the oldest and newest of them, and adds a
// change if only the new definition rejects one.
func (e *Edit) sampleEvents(ctx context.Context, log Events, version uint32, changes *[]schema.Change) (have bool,
	example string, err error) {
	was, now := e.Old.versions[version], e.New.versions[version]
	inspect := func(v *eventwire.View) {
		if !have {
			have, example = true, describeEvent(e.Old, v)
		}
		if len(*changes) > 0 {
			return
		}
		_, contentType, data := eventwire.ViewPayload(v.Event)
		if m := checkForm(now, v.Type, string(contentType), data); m != nil && checkForm(was, v.Type, string(contentType), data) == nil {
			*changes = append(*changes, schema.Change{Field: m.Field, Old: "anything",
				New: "a different type, and in existing events it " + m.Rule})
			example = describeEvent(e.Old, v)
		}
	}
	for _, last := range []bool{false, true} {
		if err := sampleVersion(ctx, log, e.Old, version, last, inspect); err != nil || !have || len(*changes) > 0 {
			return have, example, err
		}
	}
	return have, example, nil
}

// incompatibleError returns the error for an incompatible edit, with the old and new constraints of each field and a
// remedy.
func (e *Edit) incompatibleError(version uint32, changes []schema.Change, example string) error {
	lines := []string{fmt.Sprintf("schema %s: the change to version %d is not backward compatible", e.New.Name, version)}
	if example != "" {
		lines[0] += ", and events of this version exist, for example " + example
	}
	for i, c := range changes {
		if i == maxListedFields {
			lines = append(lines, fmt.Sprintf("  and %d more", len(changes)-i))
			break
		}
		lines = append(lines, fmt.Sprintf("  %s   was: %s   now: %s", c.Field, c.Old, c.New))
	}
	lines = append(lines, e.advice(version, changes)...)
	for _, c := range changes {
		if readers := e.Readers(c.Field); len(readers) > 0 {
			lines = append(lines, "resources that use "+c.Field+": "+strings.Join(readers, ", "))
		}
	}
	lines = append(lines, "pass --force to apply anyway; stored events that violate the schema are not changed")
	return errs.New(errs.Invalid, "%s", strings.Join(lines, "\n")).With("schema", e.New.Name).With("field",
		changes[0].Field)
}

// maxSnippetBytes limits the size of a version definition that is shown for copying.
const maxSnippetBytes = 4 << 10

// advice returns the lines that show how to add the new definition as a separate version.
func (e *Edit) advice(version uint32, changes []schema.Change) []string {
	name := strconv.FormatUint(uint64(version), 10)
	was, _ := e.Old.Spec.Version(version)
	old, err := json.Marshal(was)
	if err != nil || len(old) > maxSnippetBytes {
		old = []byte("as shown by `gesta get schema " + e.Old.Name + "`")
	}
	written, exists := e.SourceVersions[name]
	if !exists {
		return []string{"keep the existing version:", "  " + name + ": " + string(old)}
	}
	next := max(slices.Max(e.Old.Versions()), slices.Max(e.New.Versions())) + 1
	var more []string
	if written.Migrate = nil; version+1 == next {
		written.Migrate, more = renames(changes)
	}
	text, err := json.Marshal(written)
	if err != nil || len(text) > maxSnippetBytes {
		text = []byte("the new definition")
	}
	return append([]string{
		"keep the existing version and add a new one, which writers send as schema_version:",
		"  " + name + ": " + string(old), fmt.Sprintf("  %d: %s", next, text),
	}, more...)
}

// renames returns a migration for the renamed fields, or nil if there are none. more holds a generic hint if a field's
// new name is ambiguous.
func renames(changes []schema.Change) (m *resource.Migration, more []string) {
	m = &resource.Migration{Set: map[string]resource.Expression{}}
	for _, c := range changes {
		if !c.Renamed {
			continue
		}
		from, to := inData(c.Field), inData(c.RenamedTo)
		names, err := splitPath(from)
		if _, wrong := splitPath(to); err != nil || wrong != nil {
			more = []string{"for a renamed field, add a migration such as migrate: {set: {NEW: data.OLD}, drop: [OLD]}"}
			continue
		}
		m.Set[to], m.Drop = pathTo(names), append(m.Drop, from)
	}
	if len(m.Set) == 0 {
		return nil, more
	}
	return m, more
}

// inData returns a field's path relative to the payload.
func inData(location string) string {
	return strings.TrimPrefix(strings.TrimPrefix(location, "data"), ".")
}

// pathTo returns the expression that reads a field.
func pathTo(names []string) resource.Expression {
	path := resource.Expression("data")
	for _, name := range names {
		path = path.Member(name)
	}
	return path
}

// sampleVersion calls do for the oldest events of a version, or for the newest if last is true.
func sampleVersion(ctx context.Context, log Events, c *Schema, version uint32, last bool, do func(*eventwire.View)) error {
	return search(ctx, log, c, versionIs(version), last, maxSampled, do)
}

// search calls do for up to limit of a schema's events that match where, starting with the oldest, or with the newest
// if last is true.
func search(
	ctx context.Context, log Events, c *Schema, where event.Predicate, last bool, limit uint64, do func(*eventwire.View),
) error {
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(c.Spec.Topic), Types: c.names(), Where: storedTypeIs{c.names(), where},
		Limit: limit,
	}
	if last {
		spec.From, spec.Backwards = event.Point{Kind: event.End}, true
	}
	for e, err := range logscan.Events(ctx, logscan.IfExists(log.Read), spec) {
		if err != nil {
			return err
		}
		do(&e.View)
	}
	return nil
}
