package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// Events reads stored events from any shard of the cluster.
type Events interface {
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
}

// Findings summarizes the result of validating stored events against a schema.
type Findings struct {
	Events, Invalid uint64
	all             map[findingKey]*Finding
}

type findingKey struct {
	version uint32
	field   string
}

// Finding counts the events that have a violation in one field.
type Finding struct {
	Version     uint32
	Field, Rule string
	Count       uint64
	// Key and Revision identify the first such event.
	Key      string
	Revision uint64
}

// add validates an event and records the result.
func (f *Findings) add(c *Schema, v *eventwire.View) {
	f.Events++
	version, contentType, data := eventwire.ViewPayload(v.Event)
	m := c.validate(v.Type, version, string(contentType), data)
	if m == nil {
		m = c.validateMigrated(version, v)
	}
	if m == nil {
		return
	}
	f.Invalid++
	at := findingKey{version, withoutIndexes(m.Field)}
	if f.all[at] == nil && len(f.all) >= maxCountedFields {
		at.field = ""
	}
	one := f.all[at]
	if one == nil {
		if f.all == nil {
			f.all = map[findingKey]*Finding{}
		}
		one = &Finding{Version: version, Field: at.field, Rule: m.Rule, Key: string(v.Key), Revision: v.Revision}
		f.all[at] = one
	}
	one.Count++
}

// validateMigrated migrates an event through each later version and returns the first violation, or nil.
func (c *Schema) validateMigrated(version uint32, v *eventwire.View) *schema.Violation {
	for {
		next, more := c.steps[version]
		if !more {
			return nil
		}
		version = next.to
		var e eventwire.Event
		err := eventwire.AliasEvent(v.Event, &e)
		if err == nil {
			err = c.migrate(&e, v, version)
		}
		if err != nil {
			reason := err.Error()
			if step, ok := errors.AsType[*stepError](err); ok {
				reason = step.reason
			}
			return &schema.Violation{Field: versionPath(version) + ".migrate", Rule: "cannot be applied: " + reason}
		}
		if m := checkForm(c.versions[version], v.Type, e.ContentType, e.Data); m != nil {
			return &schema.Violation{Field: m.Field, ValidNames: m.ValidNames, Rule: fmt.Sprintf("%s after migration to version %d", m.Rule,
				version)}
		}
	}
}

// Sorted returns the findings, the most frequent first.
func (f *Findings) Sorted() []*Finding {
	return slices.SortedFunc(maps.Values(f.all), func(a, b *Finding) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Field, b.Field))
	})
}

const (
	// maxSampled is the number of oldest events, and also of newest events, that are sampled for each version.
	maxSampled = 1000
	// sampleTimeout limits the duration of sampling, because events of a version may be rare.
	sampleTimeout = 3 * time.Second
)

// versionIs is a predicate that matches the events of one version.
type versionIs uint32

// Match implements event.Predicate.
func (n versionIs) Match(_ []byte, v *eventwire.View) (bool, error) {
	return eventwire.ViewVersion(v.Event) == uint32(n), nil
}

// String returns the equivalent expression, for evaluation on another node.
func (n versionIs) String() string { return fmt.Sprintf("schema_version == %d", uint32(n)) }

// ValidateSample validates the oldest and newest events of each version against a schema. The oldest are the most
// likely to differ.
func ValidateSample(ctx context.Context, log Events, c *Schema) (*Findings, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	f := &Findings{}
	for _, version := range c.Versions() {
		seen := map[string]bool{}
		for _, last := range []bool{false, true} {
			if err := f.sample(ctx, log, c, version, last, seen); err != nil && ctx.Err() == nil {
				return f, err
			}
		}
	}
	return f, nil
}

// sample validates the oldest or newest events of a version, skipping those already seen.
func (f *Findings) sample(
	ctx context.Context, log Events, c *Schema, version uint32, last bool, seen map[string]bool,
) error {
	return sampleVersion(ctx, log, c, version, last, func(v *eventwire.View) {
		if at := fmt.Sprintf("%d %s", v.Revision, v.Key); !seen[at] {
			seen[at] = true
			f.add(c, v)
		}
	})
}

// maxListedFields limits the number of fields listed in the output of an apply.
const maxListedFields = 5

// Notes summarizes the findings for the operator.
func (f *Findings) Notes(c *Schema) []string {
	if f.Invalid == 0 {
		if f.Events == 0 {
			return nil
		}
		return []string{fmt.Sprintf("all sampled events (%d) match the schema", f.Events)}
	}
	notes := []string{fmt.Sprintf("of %d sampled events, %d violate the schema; check all events with `gesta schemas check %s`",
		f.Events, f.Invalid, c.Name)}
	for i, one := range f.Sorted() {
		if i == maxListedFields {
			break
		}
		notes = append(notes, one.note(c))
	}
	return notes
}

// SlowPathNotes returns a note for each version whose validation cannot use the fast path.
func (c *Schema) SlowPathNotes() (notes []string) {
	for _, version := range c.Versions() {
		form, _ := c.versions[version].(jsonForm)
		if form.JSON == nil {
			continue
		}
		if slow := form.SlowPaths(); len(slow) > 0 {
			more := ""
			if len(slow) > maxListedFields {
				more = fmt.Sprintf(" and %d more", len(slow)-maxListedFields)
			}
			notes = append(notes, fmt.Sprintf("version %d: the schema needs the general validator, which is about 20 times slower, because it uses %s%s", version,
				strings.Join(slow[:min(len(slow), maxListedFields)], ", "), more))
		}
	}
	return notes
}

func (f *Finding) note(c *Schema) string {
	what := strings.TrimSpace(f.Field + " " + f.Rule)
	return fmt.Sprintf("version %d: %s (events: %d, for example %s/%s revision %d)", f.Version, what, f.Count, c.Spec.Topic, f.Key,
		f.Revision)
}
