package entity

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Unreadable describes the stored data of an entity that some build was found unable to read. A copy is not affected by
// changes to the original.
type Unreadable struct {
	versions   []eventVersion
	mismatches mismatches
}

// mismatch records that the declared types of a profile do not accept an entity's snapshot or events.
type mismatch struct {
	profile uint64
	fit     declared.Fit
}

// mismatches is an immutable list, in which the worst entry of a profile counts.
type mismatches []mismatch

func (list mismatches) of(profile uint64) (fit declared.Fit) {
	for _, m := range list {
		if m.profile == profile {
			fit = max(fit, m.fit)
		}
	}
	return fit
}

func (list mismatches) with(added ...mismatch) mismatches {
	for _, m := range added {
		if m.fit > list.of(m.profile) {
			list = append(slices.Clip(list), m)
		}
	}
	return list
}

func (list mismatches) without(profile uint64) mismatches {
	return slices.DeleteFunc(slices.Clone(list), func(m mismatch) bool { return m.profile == profile })
}

// eventsDetail is the detail of an error with ReasonMoved that holds an encoded Unreadable.
const eventsDetail = "event_versions"

// mismatchFormat encodes a mismatch as a reserved event type. It has no versions, so it does not count as an unreadable event.
const mismatchFormat = "gesta.mismatch/%d/%d"

// IsZero reports whether nothing was found.
func (u *Unreadable) IsZero() bool { return u.count() == 0 }

func (u *Unreadable) count() int { return len(u.versions) + len(u.mismatches) }

// Encode returns a JSON object with the versions of each type, or "" if nothing was found.
func (u *Unreadable) Encode() string {
	if u.IsZero() {
		return ""
	}
	byType := map[string][]uint32{}
	for _, m := range u.mismatches {
		byType[fmt.Sprintf(mismatchFormat, m.profile, m.fit)] = nil
	}
	for _, v := range u.versions {
		byType[v.typ] = append(byType[v.typ], v.version)
	}
	encoded, _ := json.Marshal(byType) // strings and numbers cannot fail
	return string(encoded)
}

// Decode adds the content of a result of Encode.
func (u *Unreadable) Decode(encoded string) error {
	if encoded == "" {
		return nil
	}
	var byType map[string][]uint32
	if err := json.Unmarshal([]byte(encoded), &byType); err != nil {
		return err
	}
	for typ, versions := range byType {
		for _, version := range versions {
			u.add(eventVersion{typ, version})
		}
		var m mismatch
		_, err := fmt.Sscanf(typ, mismatchFormat, &m.profile, &m.fit)
		if err == nil && m.fit <= declared.Rejects {
			u.mismatches = u.mismatches.with(m)
		}
	}
	return nil
}

// Learn adds the findings in the details of an error with ReasonMoved. It reports whether any was new, in which case
// the call can be routed again without a delay.
func (u *Unreadable) Learn(details map[string]string) bool {
	known := u.count()
	err := u.Decode(details[eventsDetail])
	return err == nil && u.count() > known
}

// add adds the versions that are not listed yet.
func (u *Unreadable) add(versions ...eventVersion) {
	for _, v := range versions {
		if !slices.Contains(u.versions, v) {
			u.versions = append(slices.Clip(u.versions), v)
		}
	}
}
