package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// ownedTopic is an entry of an ownership.
type ownedTopic struct {
	resource.OwnedTopic
	ownership string
}

// noteOwnershipGaps warns about each ownership that a retention policy or a migration defeats. The note goes to the one
// of the two resources that changes, or to the ownership if both do.
func noteOwnershipGaps(p *plan) {
	owned := ownedTopicsAfter(p)
	if len(owned) == 0 {
		return
	}
	check := func(was, now *resource.Resource) {
		for _, gap := range ownershipGaps(owned, was, now) {
			c := cmp.Or(p.modification(resource.KindOwnership, gap.ownership), p.modification(now.Kind, now.Name))
			if c != nil && !slices.Contains(c.result.Notes, gap.note) {
				c.note(gap.note)
			}
		}
	}
	ownershipChanges := false
	for _, c := range p.changes {
		if !c.isUnchanged() {
			check(c.Old, &c.New)
			ownershipChanges = ownershipChanges || c.Kind == resource.KindOwnership
		}
	}
	if !ownershipChanges {
		return
	}
	for _, kind := range []string{resource.KindTopic, resource.KindSchema} {
		for _, r := range p.after.resources(kind) {
			check(nil, &r)
		}
	}
}

// ownedTopicsAfter returns, by topic, the entries of ownerships that need more than a stream's key.
func ownedTopicsAfter(p *plan) map[string][]ownedTopic {
	owned := map[string][]ownedTopic{}
	for _, r := range p.after.resources(resource.KindOwnership) {
		body, err := resource.Parse(r.Kind, r.Version().Spec)
		if err != nil { // a newer version wrote it
			continue
		}
		for _, t := range body.(*resource.Ownership).Topics {
			if !t.IsKeyOnly() {
				owned[t.Topic] = append(owned[t.Topic], ownedTopic{t, r.Name})
			}
		}
	}
	return owned
}

// ownershipGap is a warning about an ownership.
type ownershipGap struct{ ownership, note string }

// ownershipGaps returns the gaps that a resource causes. was is the version that it replaces, or nil.
func ownershipGaps(owned map[string][]ownedTopic, was, now *resource.Resource) []ownershipGap {
	switch now.Kind {
	case resource.KindTopic:
		return retentionGaps(owned[now.Name], now)
	case resource.KindSchema:
		return migrationGaps(owned, was, now)
	}
	return nil
}

func retentionGaps(entries []ownedTopic, r *resource.Resource) (gaps []ownershipGap) {
	topic, err := r.Topic()
	if err != nil || topic.Keep == nil {
		return nil
	}
	for _, t := range entries {
		note := fmt.Sprintf("warning: the retention policy of topic %s can remove the events in which ownership %s "+
			"finds a stream's owner (%s), and erasing that owner then misses the stream and its copies; "+
			"name the owner in every event", t.Topic, t.ownership, strings.Join(t.Parts(), ", "))
		gaps = append(gaps, ownershipGap{t.ownership, note})
	}
	return gaps
}

// migrationGaps warns about fields that new events lack, unless an ownership also reads their replacements.
func migrationGaps(owned map[string][]ownedTopic, was, now *resource.Resource) (gaps []ownershipGap) {
	spec, err := now.Schema()
	if err != nil || len(owned[spec.Topic]) == 0 {
		return nil
	}
	after, violations := registry.Compile(now.Name, spec)
	if len(violations) > 0 { // a newer version wrote it
		return nil
	}
	before := after
	if was != nil {
		if old, err := was.Schema(); err == nil && sameEvents(old, spec) {
			before, _ = registry.Compile(now.Name, old)
		}
	}
	removed := slices.Concat(after.RemovedFields(before), before.Renamed(after))
	for _, t := range owned[spec.Topic] {
		lost := slices.DeleteFunc(t.fieldsRead(removed), func(field string) bool {
			return len(t.fieldsRead(replacements(after, field))) > 0
		})
		if len(lost) == 0 {
			continue
		}
		note := fmt.Sprintf("warning: the latest version of schema %s no longer has %s, in which ownership %s finds "+
			"the owners of topic %s, so erasing an owner can miss streams; add the field that names the owner now",
			now.Name, strings.Join(lost, ", "), t.ownership, t.Topic)
		gaps = append(gaps, ownershipGap{t.ownership, note})
	}
	return gaps
}

// replacements returns the fields of a schema's latest version that its migrations compute from a field.
func replacements(schema *registry.Schema, field string) []string {
	derived := []string{field}
	for _, a := range schema.Assignments() {
		if slices.ContainsFunc(derived, func(input string) bool { return readsField(a.Value, input) }) {
			derived = append(derived, a.Field)
		}
	}
	removed := schema.RemovedFields(schema)
	return slices.DeleteFunc(derived, func(f string) bool { return f == field || slices.Contains(removed, f) })
}

// fieldsRead returns those of the fields that the entry's expressions read.
func (t *ownedTopic) fieldsRead(fields []string) (read []string) {
	for _, field := range fields {
		if slices.ContainsFunc(t.Owners, func(x resource.Expression) bool { return readsField(x, field) }) {
			read = append(read, field)
		}
	}
	return read
}
