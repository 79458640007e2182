// Package evolution decides whether the types of a started build may follow those of earlier builds. It performs no I/O.
//
// A Record lists the state and event types that a kind has had. Admit maintains two invariants:
//
//   - All builds with one state version have the same state type, and the same fields in each event version. None of them
//     can therefore store a snapshot that lacks what another would have folded.
//   - Each new type of an event version accepts everything that the earlier ones do.
//
// A recorded build is always admitted again, so the record prevents neither a restart nor a rollback.
package evolution

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// maxRecordBytes limits a record, which every member holds in its meta state.
const maxRecordBytes = 256 << 10

// Record is the history of a kind's state and event types.
type Record struct {
	entries []*entry // oldest first
	history map[slot][]*entry
}

// storedRecord is the JSON form of a Record.
type storedRecord struct {
	Types []*entry `json:"types"`
}

// slot identifies a version of an event, or of the state if Event is empty.
type slot struct {
	Event   string `json:"event,omitempty"`
	Version uint32 `json:"version"`
}

func (s slot) isState() bool { return s.Event == "" }

// String names the slot in a message.
func (s slot) String() string {
	return fmt.Sprintf("%s version %d", cmp.Or(s.Event, "state"), s.Version)
}

// typeIn returns the type that a build declares for one of its slots.
func (s slot) typeIn(k *declared.Kind) *declared.Type {
	if s.isState() {
		return k.State
	}
	return k.Events[s.Event][s.Version]
}

// slotsOf returns a build's state version and its event versions, in a fixed order.
func slotsOf(k *declared.Kind) []slot {
	slots := []slot{{Version: k.StateVersion}}
	for _, name := range slices.Sorted(maps.Keys(k.Events)) {
		for _, version := range slices.Sorted(maps.Keys(k.Events[name])) {
			slots = append(slots, slot{name, version})
		}
	}
	return slots
}

// entry is one type that a slot has had.
type entry struct {
	slot
	// Type is nil if it was not declared, or has been pruned.
	Type *declared.Type `json:"type,omitempty"`
	// Digest identifies a pruned type.
	Digest string `json:"digest,omitempty"`
	// StateVersions lists the state versions of the builds that had this type.
	StateVersions []uint32 `json:"state_versions"`
}

func (e *entry) isPruned() bool { return e.Digest != "" }

func (e *entry) isUsedBy(stateVersion uint32) bool {
	return slices.Contains(e.StateVersions, stateVersion)
}

// matches reports whether t equals the entry's type, as far as both are described.
func (e *entry) matches(t *declared.Type) bool {
	if e.isPruned() {
		return e.Digest == digestOf(t)
	}
	return declared.Equal(e.Type, t)
}

// Read decodes a stored record. Without data, it returns an empty one.
func Read(stored []byte) (*Record, error) {
	if len(stored) == 0 {
		return newRecord(nil), nil
	}
	var decoded storedRecord
	if err := json.Unmarshal(stored, &decoded); err != nil {
		return nil, errs.New(errs.Internal, "cannot decode the recorded types: %w", err)
	}
	return newRecord(decoded.Types), nil
}

func newRecord(entries []*entry) *Record {
	r := &Record{history: map[slot][]*entry{}}
	for _, e := range entries {
		r.append(e)
	}
	return r
}

func (r *Record) append(e *entry) {
	r.entries = append(r.entries, e)
	r.history[e.slot] = append(r.history[e.slot], e)
}

// Kind returns the state that was recorded last, and the widest type of every recorded event version. It returns nil if
// the record is empty.
func (r *Record) Kind(name string) *declared.Kind {
	if len(r.entries) == 0 {
		return nil
	}
	k := &declared.Kind{Name: name}
	for _, e := range r.entries {
		if e.isState() {
			k.StateVersion, k.State = e.Version, e.Type
			continue
		}
		if k.Events == nil {
			k.Events = map[string]map[uint32]*declared.Type{}
		}
		if k.Events[e.Event] == nil {
			k.Events[e.Event] = map[uint32]*declared.Type{}
		}
		k.Events[e.Event][e.Version] = e.Type
	}
	return k
}

// States returns the known types of the recorded state versions.
func (r *Record) States() map[uint32]*declared.Type {
	states := map[uint32]*declared.Type{}
	for _, e := range r.entries {
		if e.isState() && e.Type != nil {
			states[e.Version] = e.Type
		}
	}
	return states
}

// newest returns the last entry of a slot, or nil.
func (r *Record) newest(s slot) *entry {
	history := r.history[s]
	if len(history) == 0 {
		return nil
	}
	return history[len(history)-1]
}

// find returns the newest entry that matches a build's type, or nil. It prefers those of the build's state version.
func (r *Record) find(s slot, k *declared.Kind) (found *entry) {
	for _, e := range slices.Backward(r.history[s]) {
		if !e.matches(s.typeIn(k)) {
			continue
		}
		if e.isUsedBy(k.StateVersion) {
			return e
		}
		found = cmp.Or(found, e)
	}
	return found
}

// contains reports whether all of a build's types are recorded for its state version.
func (r *Record) contains(k *declared.Kind) bool {
	return !slices.ContainsFunc(slotsOf(k), func(s slot) bool {
		e := r.find(s, k)
		return e == nil || !e.isUsedBy(k.StateVersion)
	})
}

// add records a build's types. A more complete description replaces an equal one, since an opaque field would otherwise
// match every later change.
func (r *Record) add(k *declared.Kind) {
	for _, s := range slotsOf(k) {
		t := s.typeIn(k)
		e := r.find(s, k)
		switch {
		case e == nil:
			e = &entry{slot: s, Type: t}
			r.append(e)
		case !e.isPruned() && describesAll(t, e.Type) && !describesAll(e.Type, t):
			e.Type = t
		}
		if !e.isUsedBy(k.StateVersion) {
			e.StateVersions = append(e.StateVersions, k.StateVersion)
		}
	}
}

// describesAll reports whether t is opaque or refined only where the equal type other is too.
func describesAll(t, other *declared.Type) bool {
	gaps := other.Unchecked()
	for _, u := range t.Unchecked() {
		covers := func(gap declared.Unchecked) bool { return gap == u || !gap.Refined && isWithin(u.Path, gap.Path) }
		if !slices.ContainsFunc(gaps, covers) {
			return false
		}
	}
	return true
}

// isWithin reports whether a path equals or continues another.
func isWithin(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (parent == "" || rest == "" || rest[0] == '.' || rest[0] == '[')
}

// encode returns the stored form. To stay within maxRecordBytes, it replaces the oldest types with their digests. The
// given state version and the widest type of each event version are pruned last.
func (r *Record) encode(stateVersion uint32) []byte {
	var superseded, current []*entry
	for _, e := range r.entries {
		switch {
		case e.Type == nil:
		case e != r.newest(e.slot), e.isState() && e.Version != stateVersion:
			superseded = append(superseded, e)
		default:
			current = append(current, e)
		}
	}
	size := len(marshal(storedRecord{r.entries}))
	for _, e := range slices.Concat(superseded, current) {
		if size <= maxRecordBytes {
			break
		}
		size -= len(marshal(e))
		e.Digest = digestOf(e.Type)
		e.Type = nil
		size += len(marshal(e))
	}
	return marshal(storedRecord{r.entries})
}

func digestOf(t *declared.Type) string {
	sum := sha256.Sum256(marshal(t))
	return hex.EncodeToString(sum[:8])
}

func marshal(v any) []byte {
	encoded, _ := json.Marshal(v) // types and entries always encode
	return encoded
}
