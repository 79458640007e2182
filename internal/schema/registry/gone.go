package registry

import (
	"maps"
	"slices"
	"strings"
)

// Gone lists the fields that the newest form of events lacks, as expressions read them: its migrations drop them, or those of
// the schema that was there before gave them, and these do not.
func (c *Contract) Gone(was *Contract) []string {
	gone, given := c.led()
	_, before := was.led()
	for field := range before {
		if !given[field] && !c.declares(field) {
			gone[field] = true
		}
	}
	return slices.Sorted(maps.Keys(gone))
}

// led gives the fields that migrations take from older events, and those that they give them.
func (c *Contract) led() (gone, given map[string]bool) {
	gone, given = map[string]bool{}, map[string]bool{}
	move := func(to, from map[string]bool, field string) {
		to[field] = true
		delete(from, field)
	}
	before := []string(nil)
	for _, number := range c.Versions() {
		fields := c.versions[number].Fields()
		if v, _ := c.Spec.Version(number); v.Migrate != nil {
			for place := range v.Migrate.Set {
				move(given, gone, readAs(place))
			}
			for _, place := range v.Migrate.Drop {
				move(gone, given, readAs(place))
			}
			if v.Migrate.Data != "" {
				without(before, fields, func(name string) { move(gone, given, string(pathTo([]string{name}))) })
				without(fields, before, func(name string) { move(given, gone, string(pathTo([]string{name}))) })
			}
		}
		before = fields
	}
	return gone, given
}

// without gives the names of one list that another lacks.
func without(all, others []string, do func(name string)) {
	for _, name := range all {
		if !slices.Contains(others, name) {
			do(name)
		}
	}
}

// declares reports whether the newest version has a field, or the one that it lies in.
func (c *Contract) declares(field string) bool {
	return slices.ContainsFunc(c.versions[slices.Max(c.Versions())].Fields(), func(name string) bool {
		within, is := strings.CutPrefix(field, string(pathTo([]string{name})))
		return is && (within == "" || within[0] == '.' || within[0] == '[')
	})
}

// readAs is the expression that reads the field at a place of a migration.
func readAs(place string) string {
	names, _ := namesIn(place) // it was complete before
	return string(pathTo(names))
}

// Renamed lists the fields that an edit of a schema gives another name in all events, as expressions read them: Protobuf
// has no names in the bytes.
func (c *Contract) Renamed(next *Contract) (fields []string) {
	for _, number := range c.Versions() {
		was, is := c.versions[number].(asMessage)
		if now, same := next.versions[number].(asMessage); is && same {
			fields = append(fields, was.Renamed(now.Message)...)
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}
