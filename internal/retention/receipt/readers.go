package receipt

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// Reader describes the progress of a subscription, or of the source of a derived topic, in one shard.
type Reader struct {
	// Kind is HolderSubscription, HolderSink or HolderSource.
	Kind, Name string
	Shard      uint32
	Offset     uint64
	Reads      func(topic string) bool
	// Parked has the keys of the streams that the reader has parked, or of which it has parked an event, by topic.
	Parked map[string][]string
	// Residue describes output of the reader that a stream deletion does not reach, and how to clean it up. It is empty
	// if no such output is known.
	Residue string
	// Restarted is when the reader was last restarted or skipped a tombstone, or zero. Offset may be past an undelivered
	// tombstone, and Remedy describes how to remove the stream's data in that case.
	Restarted time.Time
	Remedy    string
}

// readerHolders returns the readers that may have written the erased events elsewhere.
func (c *Cluster) readerHolders(f *Record) (all []Holder) {
	for i := range c.Readers {
		r := &c.Readers[i]
		if reason := f.readerCopyReason(r); reason != "" {
			all = append(all, NewHolder(r.Kind, r.Name, reason))
		}
	}
	return all
}

// readerCopyReason describes the copies of the erased events that a reader may have written elsewhere. It returns "" if
// none are known.
func (f *Record) readerCopyReason(r *Reader) string {
	had := r.Offset >= f.Offset
	switch {
	case r.Shard != f.Shard || !r.Reads(f.Topic):
		return ""
	case f.Event != "" && !had:
		// A single event has no tombstone, so here the reader that is behind is the clean one. If the event was at
		// offset 10, a reader at 9 will never receive it, and a reader at 10 is never notified.
		return ""
	case f.Event != "":
		return "may have received the event and is not notified of its erasure; clean up its output manually"
	case slices.ContainsFunc(r.Parked[f.Topic], f.coversParked):
		// Suppose that the sink rejects the tombstone at offset 10, and the subscription parks the stream and continues
		// to offset 50. By its offset alone, it would count as clean.
		return fmt.Sprintf("the stream is blocked by a failed event; "+
			"run \"gesta subscriptions replay %s %s\" to deliver the deletion",
			r.Name, usertext.ShellWord(f.Topic+"/"+f.Key))
	case !had && r.Kind == HolderSource:
		// Only "may": a restore pauses the source before the tombstone, and erases the copy in its topic itself.
		return "has not reached the deletion yet; its topic may have the data until then"
	case !had:
		return "has not reached the deletion yet; its sink keeps the data until then"
	case f.precedes(r.Restarted):
		// A subscription at offset 9 that is restarted from the end passes the tombstone at 10 without delivering it.
		return "was restarted after the deletion was requested, or has passed an undelivered deletion since, " +
			"and may have skipped it; " + r.Remedy
	}
	return r.Residue
}

// precedes reports whether the stream may have been deleted before a restart, whose time has millisecond precision.
//
// A restart at 12:00:00.0008 is recorded as 12:00:00.000. Without the truncation, it would seem to precede a deletion
// at 12:00:00.0005, which it may have skipped.
func (f *Record) precedes(restart time.Time) bool {
	return !restart.IsZero() && !restart.Before(f.DeletionTime().Truncate(time.Millisecond))
}

// unreadHolders returns the readers that may have missed the erasure's tombstone.
//
// Suppose that a subscription is paused at offset 9, the tombstone is at 10, and the topic is deleted at 15. Once
// resumed, the subscription passes offset 10 and finds nothing there. Its offset would clear it, but its sink keeps the
// row.
func (f *Record) unreadHolders() (all []Holder) {
	const reason = "may have missed the deletion when the topic was deleted; check it, and delete the data manually"
	for _, u := range f.Unread {
		// A tombstone at 30, in the recreated topic, is delivered as usual. But its record may represent the one at 10.
		hasTombstone := u.After < f.Offset && (f.Offset <= u.UpTo || f.Represents != nil)
		if f.Event == "" && hasTombstone {
			all = append(all, NewHolder(u.Kind, u.Name, reason))
		}
	}
	return all
}

// reimportHolders returns a holder for each source that may import the stream again.
//
// Suppose that a restore rewinds a source to before an update of row 7, and people/7 is erased while the source is
// paused. Every file is then clean, but the resumed source captures the update again, with the row's values.
func (f *Record) reimportHolders() (all []Holder) {
	for _, source := range f.Reimport {
		reason := fmt.Sprintf("may import the stream again after a recovery or restore; once it has caught up, "+
			"run \"gesta erase %s\" again", usertext.ShellWord(f.Topic+"/"+f.Key))
		all = append(all, NewHolder(HolderSource, source, reason))
	}
	return all
}
