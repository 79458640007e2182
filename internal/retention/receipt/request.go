package receipt

import (
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Request holds all that the response to a deletion or erasure, or to its dry run, depends on.
type Request struct {
	Record Record
	// Topics has the copies that the request has found, and erased or skipped. A later receipt may be unable to trace them.
	Topics []Holder
	// OldTimelines names the backups that may have events that a restore has discarded.
	OldTimelines []string
	// StalledBackups has the backups that are not uploading, without their timelines.
	StalledBackups []Backup
	// SinkWarnings is that of Facts.
	SinkWarnings []notice.Notice
	// States lists the snapshots that the topic's handlers can read, as in "tally/0". It is empty if no handler is known.
	States string
	// Tables has the definitions of the captured tables in the stream's shard.
	Tables []*tabledef.Table
}

// OfRequest returns the receipt in the response to a request. No node has reported on its files, so the state is never
// erased.
func OfRequest(q Request) (r Receipt) {
	e := &q.Record
	if e.Asked && !e.Dry {
		r.State = e.state()
	}
	r.add(q.Topics)
	if e.Unmatched {
		r.add(oldTimelineHolders(q.OldTimelines))
	}
	if e.isEventOfStream() && q.States != "" {
		r.LaterBuilds = laterBuildsWarning(e, "a snapshot ("+q.States+")")
		r.warnOfState(e)
	}
	if e.IsNewRequest() {
		for i := range q.StalledBackups {
			r.warn(q.StalledBackups[i].stalledWarning())
		}
	}
	r.warnOfOtherRows(e, q.SinkWarnings)
	r.warnOfUnchangedValues(e, q.Tables)
	return r
}

// oldTimelineHolders returns the holders for a request that has found no stream.
//
// For example, a restore to 10:00 has discarded a stream that was created at 11:00. There is nothing to erase and no
// later receipt, so only the response can say that the old timeline still has the stream.
func oldTimelineHolders(backups []string) []Holder {
	const reason = "an old timeline may have a stream that was not found; the request is recorded for a restore to repeat"
	return newHolders(HolderBackup, backups, reason)
}
