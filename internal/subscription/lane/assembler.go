package lane

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The parts of a split source transaction are joined up to these limits, which include the commits between the parts.
const (
	MaxJoinedEvents = 65_536
	MaxJoinedBytes  = 32 << 20
)

// Assembler groups the events of a SQL sink's lane into units, each of which belongs in one transaction of the sink. A
// unit is a commit, or the parts of a split source transaction together with the commits between them. The assembler
// withholds a unit until it is complete, so the window never contains a part of one. It performs no I/O.
type Assembler struct {
	MaxEvents, MaxBytes int

	Split   []*SplitTransaction    // the transactions whose end has not been passed yet
	Pending [][]subscription.Event // the commits of the incomplete unit
	// events and Bytes are the number and total size of the pending events.
	events, Bytes int
}

// SplitTransaction is a source transaction that was too large for one commit.
type SplitTransaction struct {
	Source, ID string
	// First is the offset of an event in the first part that the lane has read. Last is an offset in the commit that
	// ends the transaction, or 0 while that is unknown.
	First, Last uint64
	// Recorded is the recorded time of the event at First.
	Recorded int64
	// oversized is set once the transaction has been cut at a limit. Joining its remaining parts would only cost
	// memory.
	oversized bool
	sourceCheckpoint
}

// sourceCheckpoint locates the checkpoint of the source that writes a split transaction.
type sourceCheckpoint struct {
	Searched bool // the log has been searched for the stream
	// Key is the key of the checkpoint's stream. It is nil if no CDC source wrote the events, which then only carry a
	// copy of the metadata.
	Key []byte
	// Revision is the last revision that is known not to end the transaction.
	Revision uint64
}

// joinsAfter reports whether the transaction has begun at an offset, has not ended, and is still being joined.
func (t *SplitTransaction) joinsAfter(offset uint64) bool {
	return !t.oversized && t.First <= offset && (t.Last == 0 || offset < t.Last)
}

// LeadingCommit returns the events at the start of a non-empty list that were committed together.
func LeadingCommit(events []subscription.Event) []subscription.Event {
	n := 1
	for n < len(events) && events[n].Commit == events[0].Commit {
		n++
	}
	return events[:n]
}

// FindParts records the split transactions that have a part in events, and reports whether there are any. It may be
// called again for the same events.
func (a *Assembler) FindParts(events []subscription.Event) (found bool) {
	for len(events) > 0 {
		commit := LeadingCommit(events)
		events = events[len(commit):]
		// The placeholder of a refused change has no metadata.
		first := 0
		for first < len(commit)-1 && string(commit[first].View.Type) == tabledef.ChangeRefused {
			first++
		}
		found = a.notePart(&commit[first].View) || found
	}
	return found
}

// notePart updates the split transaction that an event belongs to, and reports whether there is one.
func (a *Assembler) notePart(v *eventwire.View) bool {
	if !bytes.Contains(v.Event, []byte("transaction_part")) {
		return false
	}
	var e eventwire.Event
	if eventwire.DecodeEvent(v.Event, &e) != nil || e.Metadata["transaction_part"] == "" {
		return false
	}
	id := e.Metadata["transaction"]
	i := slices.IndexFunc(a.Split, func(t *SplitTransaction) bool { return t.Source == e.Source && t.ID == id })
	if i < 0 {
		i, a.Split = len(a.Split), append(a.Split, &SplitTransaction{Source: e.Source, ID: id, First: v.Offset, Recorded: v.Recorded})
	}
	if e.Metadata["transaction_end"] != "" {
		a.Split[i].Last = v.Offset
	}
	return true
}

// Add takes the next whole commits, which FindParts has examined, and returns the units that are now complete. upTo is
// the offset up to which the log has been read.
func (a *Assembler) Add(events []subscription.Event, upTo uint64) (complete []subscription.Event) {
	for i := 1; i < len(events); i++ {
		events[i].Joined = events[i].Commit == events[i-1].Commit
	}
	if len(a.Pending) == 0 && !slices.ContainsFunc(a.Split, func(t *SplitTransaction) bool { return !t.oversized }) {
		complete, events = events, nil
	}
	for len(events) > 0 {
		commit := LeadingCommit(events)
		events = events[len(commit):]
		size := 0
		for i := range commit {
			size += len(commit[i].Recorded)
		}
		if len(a.Pending) > 0 && (a.events+len(commit) > a.MaxEvents || a.Bytes+size > a.MaxBytes) {
			for _, t := range a.Split {
				t.oversized = t.oversized || t.joinsAfter(commit[0].View.Offset-1)
			}
		}
		if commit[0].Joined = a.joins(&commit[0]); !commit[0].Joined {
			complete = a.flush(complete)
		}
		a.Pending, a.events, a.Bytes = append(a.Pending, commit), a.events+len(commit), a.Bytes+size
	}
	a.Split = slices.DeleteFunc(a.Split, func(t *SplitTransaction) bool { return t.Last != 0 && t.Last <= upTo })
	if a.OpenAt(upTo) == nil {
		complete = a.flush(complete)
	}
	return complete
}

// joins reports whether the commit that begins with an event belongs to the pending unit. A definition does not if the
// unit has an earlier event of the same table, because a mirror applies definitions first.
func (a *Assembler) joins(first *subscription.Event) bool {
	if len(a.Pending) == 0 || a.OpenAt(first.View.Offset-1) == nil {
		return false
	}
	inTable := func(e subscription.Event) bool { return e.Table != nil && isSameTable(e.Table, first.Table) }
	return !first.IsDefinition() || !slices.ContainsFunc(a.Pending, func(commit []subscription.Event) bool { return slices.ContainsFunc(commit, inTable) })
}

// isSameTable reports whether two definitions describe the same streams or the same table of a source.
func isSameTable(a, b *tabledef.Table) bool {
	return a.Topic == b.Topic && a.KeyPrefix == b.KeyPrefix || a.Name == b.Name && a.Schema == b.Schema && a.Source == b.Source
}

// OpenAt returns a split transaction that joins the commit after an offset, or nil.
func (a *Assembler) OpenAt(offset uint64) *SplitTransaction {
	for _, t := range a.Split {
		if t.joinsAfter(offset) {
			return t
		}
	}
	return nil
}

// flush ends the pending unit and appends it to complete.
func (a *Assembler) flush(complete []subscription.Event) []subscription.Event {
	complete = slices.Grow(complete, a.events)
	for _, commit := range a.Pending {
		complete = append(complete, commit...)
	}
	a.Pending, a.events, a.Bytes = nil, 0, 0
	return complete
}

// CompleteUpTo returns the offset up to which Add has returned all events, given that the log has been read up to upTo.
func (a *Assembler) CompleteUpTo(upTo uint64) uint64 {
	if len(a.Pending) > 0 {
		return a.Pending[0][0].View.Offset - 1
	}
	return upTo
}
