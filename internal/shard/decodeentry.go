package shard

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// EntryDecoder decodes a shard's entries one after another, and checks that each continues the previous one. It is the
// one place that knows the structure of an entry, and is used when applying entries, at startup and by offline checks.
type EntryDecoder struct {
	Shard uint32
	// LastOffset and LastTime are the last offset and the recorded time of the previous entry. Entry advances them.
	LastOffset uint64
	LastTime   int64
	// Settings is set once an entry with the shard's settings has been decoded.
	Settings *event.Settings
	// Events, Commands, States and StreamStarts describe the last entry decoded. Decode reuses the array of Events.
	Events        []index.Event
	Commands      []Command
	States        []State
	StreamStarts  []uint64 // offsets of events that start a stream above revision 1
	SchemaVersion uint64   // the newest schema version recorded in the log
	// Compacted is set by the caller for entries of a compacted segment, in which events may be missing.
	Compacted bool
	// Removal is set if the last entry decoded is a removal record.
	Removal *event.Removal
	entry   uint64 // index of the last entry decoded

	statesSeen   int // number of States whose event has been seen
	commandsSeen int // number of Commands whose first event has been seen
}

// State locates the snapshot of a stream at a revision. Topic and Key point into the entry's data.
type State struct {
	Topic, Key []byte
	Revision   uint64
	Loc        index.Loc
}

// Command describes a command ID or a transaction ID in an entry: its hash, the offset of its commit's first event, and
// the location of its record.
type Command struct {
	Hash, Offset uint64
	Loc          index.Loc
	lastOffset   uint64 // of a transaction's last event
}

// Produced reports whether the event at an offset is the first of the command, or belongs to the transaction.
func (c *Command) Produced(offset uint64) bool {
	return c.Offset <= offset && offset <= max(c.Offset, c.lastOffset)
}

// Decode decodes the next entry. It returns an error if the entry is inconsistent with its prelude or with the previous
// entry.
func (f *EntryDecoder) Decode(e replica.Entry) error {
	walk := seglog.WalkRecords(e.Data)
	if !walk.Next() || event.Kind(walk.Kind()).Base() != event.KindPrelude {
		return errInconsistent(e, "does not begin with a header record")
	}
	p, err := event.DecodePrelude(walk.Payload())
	if err != nil {
		return err
	}
	switch {
	case p.Term != e.Term:
		return errInconsistent(e, "was validated in term %d but committed in term %d", p.Term, e.Term)
	case p.FirstOffset != f.LastOffset+1 && !(f.Compacted && p.FirstOffset > f.LastOffset):
		return errInconsistent(e, "was validated for offset %d but applied at %d", p.FirstOffset, f.LastOffset+1)
	case p.Recorded < f.LastTime:
		return errInconsistent(e, "has an earlier recorded time than the previous entry")
	}
	f.Events, f.Commands, f.States, f.StreamStarts, f.statesSeen, f.commandsSeen = slices.Grow(f.Events[:0], int(p.Events)), nil, nil, nil, 0, 0
	f.entry, f.Removal, f.LastOffset = e.Index, nil, p.FirstOffset-1
	for walk.Next() {
		if err := f.record(e, &walk); err != nil {
			return err
		}
	}
	if walk.Err() != nil {
		return errInconsistent(e, "%v", walk.Err())
	}
	if len(f.Events) != int(p.Events) && !(f.Compacted && len(f.Events) < int(p.Events)) {
		return errInconsistent(e, "declares %d events but contains %d", p.Events, len(f.Events))
	}
	f.LastOffset = p.FirstOffset + uint64(p.Events) - 1
	f.LastTime = p.Recorded
	return nil
}

// record decodes w's current record of entry e, according to its kind.
func (f *EntryDecoder) record(e replica.Entry, w *seglog.Records) error {
	switch kind := event.Kind(w.Kind()).Base(); kind {
	case event.KindEvent:
		return f.event(e, w)
	case event.KindCommand:
		cmd, err := event.DecodeCommand(w.Payload())
		if err != nil {
			return err
		}
		f.Commands = append(f.Commands, Command{
			Hash: index.CommandHash(cmd.Topic, cmd.Key, cmd.ID),
			Loc:  index.Loc{Entry: e.Index, Off: w.Off(), Size: uint32(len(w.Payload()))},
		})
	case event.KindTransaction:
		tx, err := event.DecodeTransaction(w.Payload())
		if err != nil {
			return err
		}
		f.Commands = append(f.Commands, Command{
			Hash: transactionHash(tx.ID), lastOffset: tx.LastOffset,
			Loc: index.Loc{Entry: e.Index, Off: w.Off(), Size: uint32(len(w.Payload()))},
		})
	case event.KindReply:
		_, err := event.DecodeReply(w.Payload())
		return err
	case event.KindState:
		return f.state(e, w)
	case event.KindSettings:
		s, err := event.DecodeSettings(w.Payload())
		if err != nil {
			return err
		}
		f.Settings = &s
	case event.KindRemoval:
		r, err := event.DecodeRemoval(w.Payload())
		if err != nil {
			return err
		}
		f.Removal, f.Settings = &r, &r.Settings
	default:
		return errs.New(errs.Unsupported, "entry %d of shard %d has unknown record kind %d; run the version that wrote it or a newer one", e.Index, f.Shard, kind)
	}
	return nil
}

// event decodes an event record, checks that its offset is the next one, and adds it to Events.
func (f *EntryDecoder) event(e replica.Entry, w *seglog.Records) error {
	v, err := viewOf(w.Payload())
	if err != nil {
		return errInconsistent(e, "has a malformed event: %v", err)
	}
	if v.Offset != f.LastOffset+1 && !(f.Compacted && v.Offset > f.LastOffset) {
		return errInconsistent(e, "has offset %d after %d", v.Offset, f.LastOffset)
	}
	f.LastOffset = v.Offset
	for ; f.commandsSeen < len(f.Commands); f.commandsSeen++ {
		f.Commands[f.commandsSeen].Offset = v.Offset
	}
	f.SchemaVersion = max(f.SchemaVersion, event.SchemaChangeVersion(v.Topic, v.Key, v.ID))
	if v.Begins {
		f.StreamStarts = append(f.StreamStarts, v.Offset)
	}
	if f.statesSeen < len(f.States) && f.States[f.statesSeen].belongsTo(&v) {
		f.statesSeen++
	}
	if f.statesSeen < len(f.States) && event.Kind(w.Kind()).EndsCommit() {
		s := &f.States[f.statesSeen]
		return errInconsistent(e, "has a snapshot of %s/%s at revision %d without a matching event", s.Topic, s.Key, s.Revision)
	}
	tags, err := tagHashes(&v)
	if err != nil {
		return errInconsistent(e, "has a malformed event: %v", err)
	}
	f.Events = append(f.Events, index.Event{
		Offset: v.Offset, Revision: v.Revision, Topic: v.Topic, Key: v.Key, Type: v.Type, Tags: tags, ID: index.IDHash(v.Topic, v.Key, v.ID),
		Loc: index.Loc{Entry: e.Index, Off: w.Off(), Size: uint32(len(w.Payload()))}, Time: v.Recorded,
	})
	return nil
}

// viewOf parses the payload of an event record. The view points into the payload.
func viewOf(recorded []byte) (v eventwire.View, err error) {
	err = eventwire.ViewRecorded(recorded, &v)
	return v, err
}

// tagHashes returns the hashes under which an event's tags are indexed.
func tagHashes(v *eventwire.View) (hashes []uint64, err error) {
	tags := eventwire.WalkTags(v.Event)
	for tags.Next() {
		hashes = append(hashes, index.TagHash(tags.Tag()))
	}
	return hashes, tags.Err()
}

// state decodes an entity snapshot record and adds it to States.
func (f *EntryDecoder) state(e replica.Entry, w *seglog.Records) error {
	c, err := event.DecodeSnapshot(w.Payload())
	if err != nil {
		return err
	}
	f.States = append(f.States, State{Topic: c.Topic, Key: c.Key, Revision: c.Revision, Loc: index.Loc{Entry: e.Index, Off: w.Off(), Size: uint32(len(w.Payload()))}})
	return nil
}

// belongsTo reports whether s is the snapshot taken after the given event.
func (s *State) belongsTo(v *eventwire.View) bool {
	return v.Revision == s.Revision && bytes.Equal(v.Topic, s.Topic) && bytes.Equal(v.Key, s.Key)
}

// AddToDraft adds the events, command IDs and snapshots of the last entry decoded to d, an index table that is being
// rebuilt.
func (f *EntryDecoder) AddToDraft(d *index.Draft) {
	d.Add(f.Events)
	for _, c := range f.Commands {
		d.AddCommand(c.Hash, c.Offset)
	}
	for i := range f.States {
		s := &f.States[i]
		d.AddState(s.Topic, s.Key, s.Revision, s.Loc)
	}
}

// index adds the last entry decoded to the in-memory part of the index.
func (f *EntryDecoder) index(ix *index.Index) {
	ix.Add(f.Events)
	for _, c := range f.Commands {
		ix.AddCommand(c.Hash, c.Loc, c.Offset)
	}
	for i := range f.States {
		s := &f.States[i]
		ix.AddState(s.Topic, s.Key, s.Revision, s.Loc)
	}
	if f.Removal != nil {
		ix.AddRemoval(f.entry)
	}
}

// errInconsistent returns the error for a committed entry that violates an invariant, because of a bug or of corruption
// that no checksum caught. It stops the shard.
func errInconsistent(e replica.Entry, format string, args ...any) error {
	return errs.New(errs.Corrupt, "entry %d (term %d) "+format, append([]any{e.Index, e.Term}, args...)...)
}
