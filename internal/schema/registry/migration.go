package registry

import (
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// migration converts a payload from one schema version to the next.
type migration struct {
	edits edits
	data  *filter.Value
}

// expressions returns the language for migrations, which sees the event but no entity state.
var expressions = sync.OnceValue(func() *filter.Language { return filter.NewValues(false) })

func migrationOf(spec *resource.Migration) (*migration, []schema.Violation) {
	m := &migration{}
	var problems []schema.Violation
	refuse := func(field string, err error) {
		problems = append(problems, schema.Violation{Field: field, Rule: errfield.Reason(err), Panic: panicIn(err)})
	}
	value := func(field string, x resource.Expression) *filter.Value {
		v, err := expressions().Value(string(x), field)
		if err != nil {
			refuse(field, err)
		}
		return v
	}
	if spec.Data != "" {
		m.data = value("data", spec.Data)
		return m, problems
	}
	for _, location := range slices.Sorted(maps.Keys(spec.Set)) {
		field := join("set", location)
		if e, err := m.edit(location); err != nil {
			refuse(field, err)
		} else {
			e.value = value(field, spec.Set[location])
		}
	}
	for _, location := range spec.Drop {
		if e, err := m.edit(location); err != nil {
			refuse("drop", errs.New(errs.Invalid, "%.80s %w", location, err))
		} else {
			e.drop = true
		}
	}
	return m, problems
}

func (m *migration) edit(location string) (*edit, error) {
	names, err := splitPath(location)
	if err != nil {
		return nil, err
	}
	return m.edits.insert(names)
}

// maxMigratedBytes limits the size of a migrated payload. Without it, each of many versions could double the size.
const maxMigratedBytes = 2 * limits.GroupBytes

// apply returns the payload for the next version. The scope holds the payload of the previous one.
func (m *migration) apply(s *filter.Scope) (doc []byte, err error) {
	var r filter.Result
	switch {
	case m.data != nil:
		if r, err = m.data.Eval(s); err == nil && r.Kind == filter.None {
			err = errs.New(errs.Invalid, "data: the expression reads a field that the event does not have")
		}
		doc = r.AppendJSON(nil)
	case len(m.edits) == 0:
		return s.Payload().AppendJSON(nil), nil
	default:
		if r = s.Payload(); !r.IsObject() {
			return nil, errs.New(errs.Invalid, "the migration cannot set or drop fields: the data is not a JSON object")
		}
		doc, err = m.edits.apply([]byte(r.Text), s)
	}
	if err == nil && len(doc) > maxMigratedBytes {
		err = errs.New(errs.TooLarge, "the migrated data would have %d bytes; the fixed limit is %d", len(doc), maxMigratedBytes)
	}
	return doc, err
}

// stepError is the failure of the migration to one version.
type stepError struct {
	to     uint32
	reason string // quotes no values
}

func (e *stepError) Error() string { return versionPath(e.to) + ".migrate: " + e.reason }
