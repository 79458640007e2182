package registry

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// RemovedFields returns, as expressions, the fields that events lack after migration to the latest version. These are
// the fields that c's migrations drop, and those that the migrations of the previous schema set but c no longer
// provides.
func (c *Schema) RemovedFields(was *Schema) []string {
	removed, given := c.migratedFields()
	_, before := was.migratedFields()
	for field := range before {
		if !given[field] && !c.declares(field) {
			removed[field] = true
		}
	}
	return slices.Sorted(maps.Keys(removed))
}

// Assignment is a field that a migration sets, with the expression that computes it.
type Assignment struct {
	Field string
	Value resource.Expression
}

// Assignments returns the assignments of all migrations, oldest first. A migration that replaces the data assigns each
// new field.
func (c *Schema) Assignments() (all []Assignment) {
	var before []string
	for _, number := range c.Versions() {
		fields := c.versions[number].Fields()
		if v, _ := c.Spec.Version(number); v.Migrate != nil {
			for _, location := range slices.Sorted(maps.Keys(v.Migrate.Set)) {
				all = append(all, Assignment{fieldExpression(location), v.Migrate.Set[location]})
			}
			if v.Migrate.Data != "" {
				without(fields, before, func(name string) {
					all = append(all, Assignment{string(pathTo([]string{name})), v.Migrate.Data})
				})
			}
		}
		before = fields
	}
	return all
}

// NewlySetFields returns, as expressions, the fields that are set by the migrations which the previous schema lacks.
func (c *Schema) NewlySetFields(was *Schema) []string {
	fields := map[string]bool{}
	for _, number := range c.Versions() {
		v, _ := c.Spec.Version(number)
		before, _ := was.Spec.Version(number)
		if v.Migrate == nil || before.Migrate != nil {
			continue
		}
		if v.Migrate.Data != "" {
			fields[string(pathTo(nil))] = true
		}
		for location := range v.Migrate.Set {
			fields[fieldExpression(location)] = true
		}
	}
	return slices.Sorted(maps.Keys(fields))
}

// migratedFields returns the fields that the migrations remove from older events, and those that they add.
func (c *Schema) migratedFields() (removed, given map[string]bool) {
	removed, given = map[string]bool{}, map[string]bool{}
	move := func(to, from map[string]bool, field string) {
		to[field] = true
		delete(from, field)
	}
	before := []string(nil)
	for _, number := range c.Versions() {
		fields := c.versions[number].Fields()
		if v, _ := c.Spec.Version(number); v.Migrate != nil {
			for location := range v.Migrate.Set {
				move(given, removed, fieldExpression(location))
			}
			for _, location := range v.Migrate.Drop {
				move(removed, given, fieldExpression(location))
			}
			if v.Migrate.Data != "" {
				without(before, fields, func(name string) { move(removed, given, string(pathTo([]string{name}))) })
				without(fields, before, func(name string) { move(given, removed, string(pathTo([]string{name}))) })
			}
		}
		before = fields
	}
	return removed, given
}

// without calls do for each name in all that is not in others.
func without(all, others []string, do func(name string)) {
	for _, name := range all {
		if !slices.Contains(others, name) {
			do(name)
		}
	}
}

// declares reports whether the latest version declares a field or the top-level field that contains it.
func (c *Schema) declares(field string) bool {
	return slices.ContainsFunc(c.versions[slices.Max(c.Versions())].Fields(), func(name string) bool {
		within, is := strings.CutPrefix(field, string(pathTo([]string{name})))
		return is && (within == "" || within[0] == '.' || within[0] == '[')
	})
}

// fieldExpression converts a field path from a migration into the expression that reads the field.
func fieldExpression(location string) string {
	names, _ := splitPath(location) // already validated by Complete
	return string(pathTo(names))
}

// Renamed returns, as expressions, the Protobuf fields that next renames. Such a rename affects all stored events,
// because names are not encoded.
func (c *Schema) Renamed(next *Schema) (fields []string) {
	for _, number := range c.Versions() {
		was, is := c.versions[number].(messageForm)
		if now, same := next.versions[number].(messageForm); is && same {
			fields = append(fields, was.Renamed(now.Message)...)
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}
