package gateway

import (
	"strconv"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// maxFilterTypes limits the types in a filter, because each is compared with every event.
const maxFilterTypes = 256

// Filter selects the events of a read. An event must match every field that is set.
type Filter struct {
	// Types matches events that have one of these types.
	Types []string
	// KeyPrefix matches events whose key has this prefix.
	KeyPrefix string
	// Tags matches events that have all of these tags.
	Tags []string
	// Query matches events that match one of its items.
	Query []wire.QueryItem
	// Where matches events for which this expression is true. See package filter.
	Where string
}

// ApplyFilter validates a filter and adds it to spec. The "field" detail of an error is types, key_prefix, tags, where
// or a path that starts with query; servers replace it with their own parameter name.
func (s *readService) ApplyFilter(spec *event.ReadSpec, f Filter) (err error) {
	if spec.Types, err = filterValues("types", f.Types, maxFilterTypes); err != nil {
		return err
	}
	if spec.Tags, err = filterValues("tags", f.Tags, s.limits.Tags); err != nil {
		return err
	}
	if spec.Query, err = event.NewQuery(f.Query, s.limits); err != nil {
		return err
	}
	if f.KeyPrefix != "" {
		if err := event.CheckKey(f.KeyPrefix, s.limits); err != nil {
			return errs.As(err).With("field", "key_prefix")
		}
		spec.KeyPrefix = []byte(f.KeyPrefix)
	}
	if f.Where == "" {
		return nil
	}
	where, err := s.language().Compile(f.Where)
	if err != nil {
		return err
	}
	spec.Where = where
	return nil
}

// Matches evaluates an expression from ApplyFilter on an event and its view, as a shard would.
func (s *readService) Matches(where event.Predicate, recorded []byte, v *eventwire.View) (bool, error) {
	if s.formConverter != nil {
		v.JSON = s.formConverter.Data
	}
	return where.Match(recorded, v)
}

// filterValues converts the values of a filter field to bytes. It rejects empty values and more than limit of them.
func filterValues(field string, given []string, limit int) (list [][]byte, err error) {
	if len(given) > limit {
		return nil, errs.New(errs.TooLarge, "%d %s exceed the maximum of %d", len(given), field, limit).With("field", field).With("max", strconv.Itoa(limit))
	}
	for _, s := range given {
		if s == "" {
			return nil, errs.New(errs.Invalid, "%s must not contain an empty value", field).With("field", field)
		}
		list = append(list, []byte(s))
	}
	return list, nil
}
