package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// dataPaths returns the member names along each path into the event's data that an expression reads. A path ends at a
// method call or a computed index, which may read anything below it.
func dataPaths(expression string) (paths [][]string) {
	for _, r := range filter.ReferencesIn(expression, "data") {
		paths = append(paths, r.Members)
	}
	return paths
}

// readsField reports whether an expression reads a field, a part of it, or a value that contains it. The field is an
// expression too, such as data.customer.name.
func readsField(x resource.Expression, field string) bool {
	for _, wanted := range dataPaths(field) {
		for _, path := range dataPaths(string(x)) {
			n := min(len(path), len(wanted))
			if slices.Equal(path[:n], wanted[:n]) {
				return true
			}
		}
	}
	return false
}

// fieldUsers names the readers whose expressions read a field, each with the locations of those expressions.
func fieldUsers(readers []topicReader, field string) (users []string) {
	for _, r := range readers {
		if r.declaration == nil {
			continue
		}
		var places []string
		r.declaration.Expressions(func(path string, x resource.Expression) {
			if strings.HasPrefix(path, r.fieldPrefix) && readsField(x, field) {
				places = append(places, path)
			}
		})
		if len(places) > 0 {
			slices.Sort(places)
			users = append(users, fmt.Sprintf("%s (%s)", r, strings.Join(slices.Compact(places), ", ")))
		}
	}
	return users
}

// payloadUsers returns the readers that pass an event's data to code or tables whose use of it is unknown.
func payloadUsers(readers []topicReader) (users []topicReader) {
	for _, r := range readers {
		if r.passesData {
			users = append(users, r)
		}
	}
	return users
}
