package document

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// reader holds the state of one call to Parse. It records the first error, so that callers need not check each field.
type reader struct {
	err       error
	sections  []*section
	templates []Template
}

// section is a TOML table or a JSON object. Its keys match in any case.
type section struct {
	*reader
	prefix string // the section's path followed by a dot, or "" for the document itself
	values map[string]any
	known  []string // the keys that have been looked up
}

func (r *reader) newSection(prefix string, values map[string]any) *section {
	s := &section{reader: r, prefix: prefix, values: values}
	r.sections = append(r.sections, s)
	return s
}

// maxWarnings limits the number of unknown keys that a response names.
const maxWarnings = 100

// unknownKeys returns a warning for each key that was never looked up.
func (r *reader) unknownKeys() (warnings []string) {
	for _, s := range r.sections {
		for _, key := range s.sortedKeys() {
			if !containsFold(s.known, key) && len(warnings) < maxWarnings {
				warnings = append(warnings, fmt.Sprintf("unknown key %s%.80s is ignored%s", s.prefix, key, suggest.DidYouMean(key, s.known)))
			}
		}
	}
	return warnings
}

func (s *section) fail(key, format string, args ...any) {
	if s.err == nil {
		s.err = FieldError(s.prefix+key, format, args...)
	}
}

// value returns the value of a key, or nil if it is absent.
func (s *section) value(key string) (found any) {
	if !slices.Contains(s.known, key) {
		s.known = append(s.known, key)
	}
	matches := 0
	for name, value := range s.values {
		if strings.EqualFold(name, key) {
			found, matches = value, matches+1
		}
	}
	if matches > 1 {
		s.fail(key, "occurs more than once, in different cases")
		return nil
	}
	return found
}

// verbatim returns a string as it is written, or "" if the key is absent.
func (s *section) verbatim(key string) string { return s.asString(key, s.value(key)) }

func (s *section) asString(key string, value any) string {
	text, is := value.(string)
	if !is && value != nil {
		s.fail(key, "must be a string in quotes")
	}
	return text
}

// text returns a string in which variables are not allowed, or "" if the key is absent.
func (s *section) text(key string) string { return s.asText(key, s.value(key)) }

func (s *section) asText(key string, value any) string {
	text, err := Expand(s.asString(key, value), func(string) (string, bool) { return "", false })
	if err != nil {
		s.fail(key, "contains a variable, but variables are expanded only in connection strings, webhook URLs and header values; write $$ for a dollar sign")
	}
	return text
}

// required is like text, but fails if the string is empty.
func (s *section) required(key string) string {
	text := s.text(key)
	if text == "" {
		s.fail(key, "is missing")
	}
	return text
}

// template returns a required string in which variables are expanded.
func (s *section) template(key string) Template {
	t := Template{Field: s.prefix + key, Text: s.verbatim(key)}
	if _, err := Expand(t.Text, func(string) (string, bool) { return "", true }); err != nil {
		s.fail(key, "%s", err)
	} else if t.Text == "" {
		s.fail(key, "is missing")
	}
	s.templates = append(s.templates, t)
	return t
}

// oneOf returns a required string that must equal one of the choices in any case.
func (s *section) oneOf(key string, choices ...string) string {
	text := s.required(key)
	i := slices.IndexFunc(choices, func(choice string) bool { return strings.EqualFold(choice, text) })
	if i < 0 {
		s.fail(key, "is %.80q; it must be %s", text, strings.Join(choices, " or "))
		return ""
	}
	return choices[i]
}

// items returns the elements of a list. Any other value stands for a list of one.
func (s *section) items(key string) []any {
	switch value := s.value(key).(type) {
	case nil:
		return nil
	case []any:
		return value
	default:
		return []any{value}
	}
}

// names returns a list of distinct strings. An empty string stands for an empty list.
func (s *section) names(key string) (all []string) {
	items, seen := s.items(key), map[string]bool{}
	for _, item := range items {
		switch name := s.asText(key, item); {
		case name == "" && len(items) == 1:
		case name == "" || seen[name]:
			s.fail(key, "contains an empty or repeated name: %.80q", name)
		default:
			all, seen[name] = append(all, name), true
		}
	}
	return all
}

func (s *section) boolean(key string) bool {
	value := s.value(key)
	if value != nil && value != true && value != false {
		s.fail(key, "must be true or false, without quotes")
	}
	return value == true
}

// count returns a non-negative integer, or 0 if the key is absent.
func (s *section) count(key string) int {
	number := 0.0
	switch value := s.value(key).(type) {
	case nil:
	case int64:
		number = float64(value)
	case float64:
		number = value
	case json.Number, string: // Committed converts a string too
		var err error
		if number, err = strconv.ParseFloat(fmt.Sprint(value), 64); err != nil {
			number = -1
		}
	default:
		number = -1
	}
	if number < 0 || number > math.MaxInt32 || number != math.Trunc(number) {
		s.fail(key, "must be a whole number from 0 to %d", math.MaxInt32)
		return 0
	}
	return int(number)
}

// section returns a nested table, which is empty if the key is absent.
func (s *section) section(key string) *section { return s.asSection(key, s.value(key)) }

func (s *section) asSection(key string, value any) *section {
	values, is := value.(map[string]any)
	if !is && value != nil {
		s.fail(key, "must be a table")
	}
	return s.newSection(s.prefix+key+".", values)
}

// maxItems limits the length of a list of tables. It exceeds the number of columns that any database allows.
const maxItems = 5000

// list returns a list of tables.
func (s *section) list(key string) (all []*section) {
	items := s.items(key)
	if len(items) > maxItems {
		s.fail(key, "has %d entries; the maximum is %d", len(items), maxItems)
		return nil
	}
	for i, item := range items {
		all = append(all, s.asSection(key+"["+strconv.Itoa(i)+"]", item))
	}
	return all
}

// requiredList is like list, but fails if the list is empty.
func (s *section) requiredList(key string) []*section {
	all := s.list(key)
	if len(all) == 0 {
		s.fail(key, "is missing")
	}
	return all
}

// exactlyOne returns the one of the keys that is present.
func (s *section) exactlyOne(keys ...string) (found string) {
	for _, key := range keys {
		if s.value(key) == nil {
			continue
		}
		if found != "" {
			s.fail(key, "cannot be combined with %s", found)
		}
		found = key
	}
	if found == "" {
		s.fail(strings.Join(keys, " or "), "is missing")
	}
	return found
}

// refuseUnreleased fails if one of the keys is present.
func (s *section) refuseUnreleased(keys ...string) {
	for _, name := range s.sortedKeys() {
		if containsFold(keys, name) {
			s.fail(name, "is not supported, because it is not part of a release of Committed; use rules, aggregates and lookups")
		}
	}
}

// refuseUnknown fails if a key was never looked up.
func (s *section) refuseUnknown() {
	for _, name := range s.sortedKeys() {
		if !containsFold(s.known, name) {
			s.fail(fmt.Sprintf("%.80s", name), "is an unknown key%s", suggest.DidYouMean(name, s.known))
		}
	}
}

func (s *section) sortedKeys() []string { return slices.Sorted(maps.Keys(s.values)) }

func containsFold(keys []string, name string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, name) })
}
