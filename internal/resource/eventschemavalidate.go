package resource

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

func (s *EventSchema) setDefaults() {}

// The values of Mode and Compatibility, and of a topic's Schemas.
const (
	Observe  = "observe"
	Enforce  = "enforce"
	Required = "required"
	Full     = "full"
)

func (s *EventSchema) check(report reportFunc) {
	checkTopic(report, "topic", s.Topic)
	switch {
	case s.Type == "":
		report("type", "is empty; specify the event type")
	case strings.HasPrefix(s.Type, systemTypePrefix):
		report("type", "starts with %s, which is reserved for system events", systemTypePrefix)
	}
	if len(s.Versions) == 0 {
		report("versions", "is empty; define at least one version, for example 0: {json: {type: object}}")
	}
	s.checkAliases(report)
	first := s.VersionNumbers()
	for _, name := range slices.Sorted(maps.Keys(s.Versions)) {
		field := join("versions", name)
		if n, err := strconv.ParseUint(name, 10, 32); err != nil || strconv.FormatUint(n, 10) != name {
			report(field,
				"is not a valid version; use the events' schema_version number, or 0 for events without one")
		}
		v := s.Versions[name]
		v.check(field, report)
		if v.Migrate != nil && len(first) > 0 && name == strconv.FormatUint(uint64(first[0]), 10) {
			report(join(field, "migrate"), "is not allowed on the lowest version, %s, because there is no earlier version to migrate from", name)
		}
	}
}

func (s *EventSchema) checkAliases(report reportFunc) {
	for i, name := range s.Aliases {
		field := "aliases[" + strconv.Itoa(i) + "]"
		switch {
		case name == "":
			report(field, "is empty; specify a former name of the event type")
		case strings.HasPrefix(name, systemTypePrefix):
			report(field, "starts with %s, which is reserved for system events", systemTypePrefix)
		case name == s.Type, slices.Contains(s.Aliases[:i], name):
			report(field, "is a duplicate of %.80q", name)
		}
	}
}

// systemTypePrefix is the prefix of the event types that the server reserves.
const systemTypePrefix = "gesta."

func (v *SchemaVersion) check(field string, report reportFunc) {
	given := 0
	for _, is := range []bool{len(v.JSON) > 0, v.Proto != "", v.Descriptors != ""} {
		if is {
			given++
		}
	}
	switch {
	case given == 0:
		report(field, "has no definition; set json, proto or descriptors")
	case given > 1:
		report(field, "has several definitions; set only one of json, proto and descriptors")
	case len(v.JSON) == 0 && v.Message == "":
		report(join(field, "message"),
			"is missing; specify the fully qualified Protobuf message name, such as shop.OrderPlaced")
	case len(v.JSON) > 0 && v.Message != "":
		report(join(field, "message"), "is supported only with proto or descriptors")
	case len(v.Refs) > 0 && len(v.JSON) == 0:
		report(join(field, "refs"), "is supported only with json")
	}
	if m := v.Migrate; m != nil && m.Data != "" && (len(m.Set) > 0 || len(m.Drop) > 0) {
		report(join(field, "migrate"), "cannot combine data with set or drop")
	}
}

// HasType reports whether typ is the schema's type or one of its aliases.
func (s *EventSchema) HasType(typ string) bool {
	return typ == s.Type || slices.Contains(s.Aliases, typ)
}

// VersionNumbers returns the version numbers in ascending order.
func (s *EventSchema) VersionNumbers() (all []uint32) {
	for name := range s.Versions {
		if n, err := strconv.ParseUint(name, 10, 32); err == nil {
			all = append(all, uint32(n))
		}
	}
	slices.Sort(all)
	return all
}

// Version returns the definition of a version.
func (s *EventSchema) Version(number uint32) (SchemaVersion, bool) {
	v, ok := s.Versions[strconv.FormatUint(uint64(number), 10)]
	return v, ok
}

// Schema parses the current version of a schema resource, with defaults applied.
func (r *Resource) Schema() (*EventSchema, error) {
	body, err := Parse(KindSchema, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*EventSchema), nil
}

// WithBody returns a copy of d with a different body of the same kind.
func (d *Declaration) WithBody(body any) (*Declaration, error) {
	spec, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	full := *d
	full.Spec = spec
	if full.Body, err = Parse(d.Kind, spec); err != nil {
		return nil, err
	}
	if limit := maxBytesOf(d.Kind); len(spec) > limit {
		return nil, Problems{d.Problem("",
			"has %d bytes including referenced files; it can have at most %d, which is a fixed limit", len(spec), limit)}.Err()
	}
	return &full, nil
}

// EditSpec returns a modified copy of a resource whose Go type is B. Unlike an edit of its Body, it stores no defaults.
func EditSpec[B any](d *Declaration, edit func(*B)) (*Declaration, error) {
	body := new(B)
	if err := json.Unmarshal(d.Spec, body); err != nil {
		return nil, err
	}
	edit(body)
	return d.WithBody(body)
}

// File returns the name of the file that contains the resource.
func (d *Declaration) File() string { return d.file }
