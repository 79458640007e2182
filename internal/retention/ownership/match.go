package ownership

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// matcher determines the owners of a topic's events. It is not safe for concurrent use.
type matcher struct {
	values    []*filter.Value
	tagPrefix []byte
	schemas   event.SchemaView
	scope     filter.Scope
	found     []string
	// effective has a bit for each of resource.OwnedTopic.Parts that has named an owner.
	effective uint
}

func (s *Service) newMatcher(t resource.OwnedTopic, schemas event.SchemaView) (*matcher, error) {
	m := &matcher{tagPrefix: []byte(t.TagPrefix), schemas: schemas}
	for i, text := range t.Owners {
		x, err := s.language().Value(string(text), fmt.Sprintf("owners[%d]", i))
		if err != nil {
			return nil, err
		}
		if kind, _ := x.Kind(); kind == filter.Bool || kind == filter.Time || kind == filter.Bytes {
			return nil, errNotAnID(x)
		}
		m.values = append(m.values, x)
	}
	return m, nil
}

func errNotAnID(x *filter.Value) error {
	return errs.New(errs.Invalid, "%s must return a string, a number or a list of them", x.Field())
}

// owners returns the owners that an event names, as stored or migrated. The result is valid until the next call. An
// error means that there may be others; it never quotes the event.
func (m *matcher) owners(recorded []byte, v *eventwire.View) ([]string, error) {
	m.found = m.found[:0]
	isTombstone := string(v.Type) == event.Tombstone
	if isTombstone && event.RemovesHistory(v.Event) {
		return nil, nil
	}
	for tags := eventwire.WalkTags(v.Event); len(m.tagPrefix) > 0 && tags.Next(); {
		if id, has := bytes.CutPrefix(tags.Tag(), m.tagPrefix); has && len(id) > 0 {
			m.effective |= 1 << len(m.values)
			m.found = append(m.found, string(id))
		}
	}
	err := m.evaluate(v)
	if isTombstone || len(m.values) == 0 {
		return m.found, nil
	}
	migrated := *v
	latest, failure := m.schemas.Latest(recorded, &migrated)
	if failure != nil {
		return m.found, errors.New("its migration fails")
	}
	if !bytes.Equal(latest, recorded) {
		err = m.evaluate(&migrated) // an expression need not fit the stored version
	}
	return m.found, err
}

// evaluate adds the results of the expressions to m.found.
func (m *matcher) evaluate(v *eventwire.View) (failure error) {
	v.JSON = m.schemas.DataAsJSON
	m.scope.Set(v, nil)
	defer m.scope.Reset()
	for i, x := range m.values {
		before := len(m.found)
		result, err := x.Eval(&m.scope)
		switch {
		case err != nil:
			failure = fmt.Errorf("%s cannot be evaluated", x.Field())
		case result.Kind == filter.None && x.Reads("data") && isOpaque(m.scope.Payload()):
			failure = errors.New("its data is not a JSON object, and no schema describes it")
		case !m.add(result):
			failure = errNotAnID(x)
		}
		if len(m.found) > before {
			m.effective |= 1 << i
		}
	}
	return failure
}

func isOpaque(payload filter.Result) bool {
	return payload.Text != "" && (payload.Kind == filter.Bytes || payload.Kind == filter.Text)
}

// add adds the IDs in a result to m.found, and reports whether it has nothing else.
func (m *matcher) add(result filter.Result) bool {
	if result.Kind != filter.JSON || result.IsObject() {
		return m.addOne(result)
	}
	valid := true
	for _, item := range result.Members() {
		valid = m.addOne(item) && valid
	}
	return valid
}

func (m *matcher) addOne(result filter.Result) bool {
	id := result.Text
	switch {
	case result.Kind == filter.None, result.Kind == filter.Null:
		return true
	case result.Kind == filter.Number && !strings.ContainsAny(id, "eE"):
		if strings.Contains(id, ".") { // some encoders write 17 as 17.0
			id = strings.TrimSuffix(strings.TrimRight(id, "0"), ".")
		}
	case result.Kind != filter.Text:
		return false
	}
	if id != "" {
		m.found = append(m.found, id)
	}
	return true
}

// usesKey reports whether a stream's key is one of its owners.
func (s *search) usesKey() bool { return slices.Contains(s.Owners, "key") }

// isLookup reports whether a stream's key is its only owner.
func (s *search) isLookup() bool { return s.IsKeyOnly() }

// isByTag reports whether only tags name the owners.
func (s *search) isByTag() bool { return len(s.Owners) == 0 }
