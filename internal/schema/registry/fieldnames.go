package registry

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

// pathMember matches a member name in a field's path, either plain or quoted.
var pathMember = regexp.MustCompile(`\["(?:[^"\\]|\\.)*"\]|\.[^.\[]+`)

// markFields marks the paths that contain a name which the schema does not mention. Such a name, for example the key of
// a map, is event data. The summary has * in its place. c is nil if the schema no longer exists.
func markFields(c *Schema, topic string, violations []*gestav1.SchemaMisfit) {
	var definition []byte
	var declared []string
	if c != nil && len(violations) > 0 {
		definition, _ = json.Marshal(c.Spec) // on failure, more names are withheld
		for _, form := range c.versions {
			declared = append(declared, form.Fields()...)
		}
	}
	for _, v := range violations {
		if !strings.HasPrefix(v.GetField(), "data") {
			continue
		}
		subject := sensitive.Subject{Topics: []string{topic}}
		if v.GetLastTime() != nil {
			subject.Read = v.GetLastTime().AsTime()
		}
		v.Field = sensitive.Mark(subject, pathMember.ReplaceAllStringFunc(v.GetField(), func(member string) string {
			if name := strings.Trim(member, `.[]"`); slices.Contains(declared, name) || bytes.Contains(definition, []byte(name)) {
				return member
			}
			return ".*"
		}), v.GetField())
	}
}
