package subscription

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// The parts of a split source transaction are joined up to these limits, which include the commits between the parts.
const (
	maxJoinedEvents = 65_536
	maxJoinedBytes  = 32 << 20
)

// assembler groups the events of a SQL sink's lane into units, each of which belongs in one transaction of the sink. A
// unit is a commit, or the parts of a split source transaction together with the commits between them. The assembler
// withholds a unit until it is complete, so the window never contains a part of one. It performs no I/O.
type assembler struct {
	maxEvents, maxBytes int

	split   []*splitTransaction // the transactions whose end has not been passed yet
	pending [][]Event           // the commits of the incomplete unit
	// events and bytes are the number and total size of the pending events.
	events, bytes int
}

// splitTransaction is a source transaction that was too large for one commit.
type splitTransaction struct {
	source, id string
	// first is the offset of an event in the first part that the lane has read. last is an offset in the commit that
	// ends the transaction, or 0 while that is unknown.
	first, last uint64
	// recorded is the recorded time of the event at first.
	recorded int64
	// oversized is set once the transaction has been cut at a limit. Joining its remaining parts would only cost memory.
	oversized bool
	sourceCheckpoint
}

// joinsAfter reports whether the transaction has begun at an offset, has not ended, and is still being joined.
func (t *splitTransaction) joinsAfter(offset uint64) bool {
	return !t.oversized && t.first <= offset && (t.last == 0 || offset < t.last)
}

// commitOf returns the value of Event.Commit for an event of a batch whose commits begin at the given offsets. If the
// batch does not list them, all events with the same recorded time count as one commit. That may merge consecutive
// commits, but never splits one.
func commitOf(starts []uint64, v *eventwire.View) uint64 {
	if n, _ := slices.BinarySearch(starts, v.Offset+1); n > 0 {
		return starts[n-1]
	}
	return uint64(v.Recorded)
}

// leadingCommit returns the events at the start of a non-empty list that were committed together.
func leadingCommit(events []Event) []Event {
	n := 1
	for n < len(events) && events[n].Commit == events[0].Commit {
		n++
	}
	return events[:n]
}

// findParts records the split transactions that have a part in events, and reports whether there are any. It may be
// called again for the same events.
func (a *assembler) findParts(events []Event) (found bool) {
	for len(events) > 0 {
		commit := leadingCommit(events)
		events = events[len(commit):]
		// The placeholder of a refused change has no metadata. The two ends differ only if commitOf has merged commits.
		first, last := 0, len(commit)-1
		for first < last && string(commit[first].View.Type) == resource.TypeRefused {
			first++
		}
		if found = a.notePart(&commit[first].View) || found; first < last {
			found = a.notePart(&commit[last].View) || found
		}
	}
	return found
}

// notePart updates the split transaction that an event belongs to, and reports whether there is one.
func (a *assembler) notePart(v *eventwire.View) bool {
	if !bytes.Contains(v.Event, []byte("transaction_part")) {
		return false
	}
	var e eventwire.Event
	if eventwire.DecodeEvent(v.Event, &e) != nil || e.Metadata["transaction_part"] == "" {
		return false
	}
	id := e.Metadata["transaction"]
	i := slices.IndexFunc(a.split, func(t *splitTransaction) bool { return t.source == e.Source && t.id == id })
	if i < 0 {
		i, a.split = len(a.split), append(a.split, &splitTransaction{source: e.Source, id: id, first: v.Offset, recorded: v.Recorded})
	}
	if e.Metadata["transaction_end"] != "" {
		a.split[i].last = v.Offset
	}
	return true
}

// add takes the next whole commits, which findParts has examined, and returns the units that are now complete. upTo is
// the offset up to which the log has been read.
func (a *assembler) add(events []Event, upTo uint64) (complete []Event) {
	for i := 1; i < len(events); i++ {
		events[i].joined = events[i].Commit == events[i-1].Commit
	}
	if len(a.pending) == 0 && !slices.ContainsFunc(a.split, func(t *splitTransaction) bool { return !t.oversized }) {
		complete, events = events, nil
	}
	for len(events) > 0 {
		commit := leadingCommit(events)
		events = events[len(commit):]
		size := 0
		for i := range commit {
			size += len(commit[i].Recorded)
		}
		if len(a.pending) > 0 && (a.events+len(commit) > a.maxEvents || a.bytes+size > a.maxBytes) {
			for _, t := range a.split {
				t.oversized = t.oversized || t.joinsAfter(commit[0].View.Offset-1)
			}
		}
		if commit[0].joined = a.joins(&commit[0]); !commit[0].joined {
			complete = a.flush(complete)
		}
		a.pending, a.events, a.bytes = append(a.pending, commit), a.events+len(commit), a.bytes+size
	}
	a.split = slices.DeleteFunc(a.split, func(t *splitTransaction) bool { return t.last != 0 && t.last <= upTo })
	if a.openAt(upTo) == nil {
		complete = a.flush(complete)
	}
	return complete
}

// joins reports whether the commit that begins with an event belongs to the pending unit. A definition does not if the
// unit has an earlier event of the same table, because a mirror applies definitions first.
func (a *assembler) joins(first *Event) bool {
	if len(a.pending) == 0 || a.openAt(first.View.Offset-1) == nil {
		return false
	}
	return !first.isDefinition() || !a.hasTable(first.Table)
}

// hasTable reports whether the pending unit has an event of a table.
func (a *assembler) hasTable(table *tabledef.Table) bool {
	for _, commit := range a.pending {
		for i := range commit {
			if t := commit[i].Table; t != nil && isSameTable(t, table) {
				return true
			}
		}
	}
	return false
}

// isSameTable reports whether two definitions describe the same streams or the same table of a source.
func isSameTable(a, b *tabledef.Table) bool {
	return a.Topic == b.Topic && a.KeyPrefix == b.KeyPrefix || a.Name == b.Name && a.Schema == b.Schema && a.Source == b.Source
}

// openAt returns a split transaction that joins the commit after an offset, or nil.
func (a *assembler) openAt(offset uint64) *splitTransaction {
	for _, t := range a.split {
		if t.joinsAfter(offset) {
			return t
		}
	}
	return nil
}

// flush ends the pending unit and appends it to complete.
func (a *assembler) flush(complete []Event) []Event {
	complete = slices.Grow(complete, a.events)
	for _, commit := range a.pending {
		complete = append(complete, commit...)
	}
	a.pending, a.events, a.bytes = nil, 0, 0
	return complete
}

// completeUpTo returns the offset up to which add has returned all events, given that the log has been read up to upTo.
func (a *assembler) completeUpTo(upTo uint64) uint64 {
	if len(a.pending) > 0 {
		return a.pending[0][0].View.Offset - 1
	}
	return upTo
}
