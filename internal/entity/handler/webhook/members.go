package webhook

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// Decoding ignores the members of a response that it does not know. A misspelled one can change the outcome: without its
// "reject", a decision accepts the command. Only such a response fails. All other unknown members are logged.

// synonyms maps names to the members that they stand for. Most are those of the gRPC protocol or an SDK. They are in the
// form that simplify returns, and apply only in an object that has such a member.
var synonyms = map[string][]string{
	"acceptance":   {"events"},
	"after":        {"after_ms"},
	"aftermillis":  {"after_ms"},
	"delay":        {"after_ms"},
	"delayms":      {"after_ms"},
	"atunixnanos":  {"at"},
	"base64":       {"data_base64"},
	"cancellation": {"cancel"},
	"cancelled":    {"cancel"},
	"eventid":      {"id"},
	"eventtype":    {"type"},
	"fail":         {"failure"},
	"failed":       {"failure"},
	"meta":         {"metadata"},
	"msg":          {"message"},
	"onerror":      {"on_failure"},
	"onfail":       {"on_failure"},
	"payload":      {"data"},
	"replies":      {"reply"},
	"retryafter":   {"retry", "after_ms"},
	"retryafterms": {"retry", "after_ms"},
	"stateversion": {"version"},
	"version":      {"schema_version"},
}

// otherWords differ from a member by one letter, but have a meaning of their own.
var otherWords = []string{"date", "stage", "stats", "replay", "node", "mode", "sent"}

// simplify removes the differences between naming conventions.
func simplify(name string) string {
	return strings.ToLower(strings.Map(func(r rune) rune {
		if strings.ContainsRune("_- .", r) {
			return -1
		}
		return r
	}, name))
}

// misspells reports whether an unknown name is another spelling, another form or a synonym of a member.
func misspells(name, member string) bool {
	word := simplify(name)
	known := simplify(member)
	if word == known || slices.Contains(synonyms[word], member) {
		return true
	}
	if len(known) < 3 || len(word) > len(known)+4 || slices.Contains(otherWords, word) {
		return false
	}
	ending, sameStem := strings.CutPrefix(word, strings.TrimSuffix(known, "e"))
	if sameStem && slices.Contains([]string{"ed", "ing", "ion", "ions"}, ending) {
		return true
	}
	return suggest.Distance(word, known) <= 1+len(known)/9
}

// shape maps the members of a JSON object to the shapes of their values or elements. Scalars, and the objects whose
// names the application chooses, have none.
type shape map[string]shape

// shapeOf returns the shape of the JSON form of t.
func shapeOf(t reflect.Type) shape {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return nil
	}
	s := shape{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name != "" {
			s[name] = shapeOf(f.Type)
		}
	}
	return s
}

var (
	responseShape  = shapeOf(reflect.TypeFor[responseBody]())
	rejectionShape = shapeOf(reflect.TypeFor[rejection]())
)

// misspellingError reports a member of a response that was probably meant to be a known one.
type misspellingError struct{ path, member string }

// Error names both members.
func (e *misspellingError) Error() string {
	return fmt.Sprintf("unknown member %.120q; use %q instead, or remove it", e.path, e.member)
}

// memberCheck searches a value for unknown members.
type memberCheck struct {
	prefix  string            // the path of the value
	unused  bool              // the value does not affect the outcome, like the events of a rejection
	unknown func(path string) // receives the members that are ignored, unless they are null
}

// check returns an error for the first misspelled member that changes the outcome, in an object of shape s or in an array
// of such objects.
func (c memberCheck) check(s shape, value json.RawMessage) error {
	if s == nil {
		return nil
	}
	objects, err := objectsOf(value)
	if err != nil {
		return err
	}
	members := slices.Sorted(maps.Keys(s))
	for _, object := range objects {
		if err := c.checkObject(s, members, object); err != nil {
			return err
		}
	}
	return nil
}

// checkObject checks one object. members has the sorted keys of s.
func (c memberCheck) checkObject(s shape, members []string, object map[string]json.RawMessage) error {
	known, others := partition(object, members)
	for _, member := range slices.Sorted(maps.Keys(known)) {
		inner := memberCheck{prefix: c.prefix + member + ".", unused: c.unused || known.overrides(member), unknown: c.unknown}
		if err := inner.check(s[member], known[member]); err != nil {
			return err
		}
	}
	for _, name := range others {
		value := object[name]
		for _, member := range members {
			replacesMember := known.lacks(member) && misspells(name, member) && !hasOwnMeaning(name, value)
			if replacesMember && !c.unused && !s.isDefault(member, value) {
				return &misspellingError{path: c.prefix + name, member: member}
			}
		}
		c.unknown(c.prefix + name)
	}
	return nil
}

// partition returns the known members of an object, and the sorted names of the others. It omits those that are null.
func partition(object map[string]json.RawMessage, members []string) (known knownMembers, others []string) {
	known = knownMembers{}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		i := slices.IndexFunc(members, func(m string) bool { return strings.EqualFold(name, m) }) // decoding ignores case
		switch {
		case string(object[name]) == "null":
		case i >= 0:
			known[members[i]] = object[name]
		default:
			others = append(others, name)
		}
	}
	return known, others
}

// objectsOf decodes one level of an object, or of the objects in an array.
func objectsOf(value json.RawMessage) ([]map[string]json.RawMessage, error) {
	objects := make([]map[string]json.RawMessage, 1)
	var into any = &objects[0]
	if value[0] == '[' {
		into = &objects
	}
	err := json.Unmarshal(value, into)
	return objects, err
}

// maxUnknownMembers limits the warnings of an attachment, since a webhook can return any number of names.
const maxUnknownMembers = 64

// unknownMembers remembers the unknown members that have been logged.
type unknownMembers struct {
	mu    sync.Mutex
	paths []string
}

// warn logs a member the first time that it occurs.
func (u *unknownMembers) warn(log *slog.Logger, kind, path string) {
	path = fmt.Sprintf("%.120s", path)
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.paths) >= maxUnknownMembers || slices.Contains(u.paths, path) {
		return
	}
	u.paths = append(u.paths, path)
	log.Warn("ignoring an unknown member of the webhook response; remove or rename it", "kind", kind, "member", path)
}
