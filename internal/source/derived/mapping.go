package derived

import (
	"bytes"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// mapping is the compiled definition of a derived topic. It is safe for concurrent use.
type mapping struct {
	env    source.Environment
	topic  string
	spec   *resource.EventsSource
	limits *limits.Limits

	types  [][]byte // spec.Types as byte slices
	latest bool     // whether input events are migrated to their latest schema version

	// Each expression is nil if the definition omits it.
	split, where, key, data *filter.Value
	kind                    *filter.Name
}

// newMapping compiles a definition. An error names the invalid field.
func newMapping(at source.Environment, s *resource.Source) (*mapping, error) {
	m, err := compile(at, s)
	if err != nil && s.Events.Split == "" && strings.Contains(err.Error(), "'item'") {
		err = errs.New(errs.Invalid, "%w; the variable item is defined only when events.split is set", err)
	}
	return m, err
}

func compile(at source.Environment, s *resource.Source) (m *mapping, err error) {
	m = &mapping{env: at, topic: s.Topic, spec: s.Events, limits: at.Limits, types: toBytes(s.Events.Types)}
	if at.SchemaView != nil {
		m.env.JSON, m.latest = at.SchemaView.DataAsJSON, s.Events.Schema != resource.SchemaStored
	}
	language := filter.NewValues(false)
	if m.split, err = value(language, s.Events.Split, "events.split"); err != nil {
		return nil, err
	}
	if m.split != nil {
		language = filter.NewItemValues()
	}
	if s.Events.Where != "" {
		if m.where, err = language.Condition(string(s.Events.Where), "events.where"); err != nil {
			return nil, err
		}
	}
	if m.key, err = value(language, s.Events.Key, "events.key"); err != nil {
		return nil, err
	}
	if m.data, err = value(language, s.Events.Data, "events.data"); err != nil {
		return nil, err
	}
	if s.Events.Type != "" {
		m.kind, err = language.Name("events.type", resource.Template(s.Events.Type).All())
	}
	return m, err
}

func value(l *filter.Language, x resource.Expression, field string) (*filter.Value, error) {
	if x == "" {
		return nil, nil
	}
	return l.Value(string(x), field)
}

func toBytes(all []string) (out [][]byte) {
	for _, t := range all {
		out = append(out, []byte(t))
	}
	return out
}

// matchesType reports whether an event has a selected type or erases its stream's history.
func (m *mapping) matchesType(v *eventwire.View) bool {
	switch {
	case string(v.Type) == event.Tombstone && event.RemovesHistory(v.Event):
		return true
	case m.latest:
		return m.env.SchemaView.HasType(v, m.types)
	}
	return slices.ContainsFunc(m.types, func(t []byte) bool { return bytes.Equal(t, v.Type) })
}

// selects reports whether an event may produce a result. gesta.refused events are skipped unless their type is listed
// explicitly.
func (m *mapping) selects(v *eventwire.View) bool {
	if !m.spec.Reads(string(v.Topic)) || len(m.types) == 0 && string(v.Type) == tabledef.ChangeRefused {
		return false
	}
	if len(m.types) > 0 && !m.matchesType(v) {
		return false
	}
	// If keys are unchanged, the shard of the results is already known.
	return m.key != nil || m.env.OwnsStream(m.topic, string(v.Key))
}
