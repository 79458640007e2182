package receipt

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
)

// States of an erasure.
const (
	StateRequested = "requested" // readers may still receive the events
	StateRemoved   = "removed"   // the events are hidden
	StateErased    = "erased"    // they have left the files of every member
)

// Receipt describes the progress of a deletion or erasure.
type Receipt struct {
	// State is empty if nothing was requested, as in a dry run.
	State    string
	Holders  []Holder
	Warnings []notice.Notice
	// LaterBuilds describes what later builds of an entity's handler must do. It is the API's field warning, which has
	// no code.
	LaterBuilds string
}

// Facts holds all that the receipt of a recorded erasure depends on.
type Facts struct {
	Record  Record
	Cluster Cluster
	// Topics has the derived topics, and the other streams of a captured row, in which retention.Lineage has found that
	// copies may remain. Dependents has the places that receive such copies, and those behind any derived topic.
	Topics, Dependents []Holder
	// SinkWarnings describes the sinks in which the topic's tombstones can delete the rows of other streams.
	SinkWarnings []notice.Notice
	// IsPart is set if the erasure is a part of an owner's receipt.
	IsPart bool
}

// Cluster holds the facts that the receipts of one listing share.
type Cluster struct {
	Now time.Time
	// Nodes has the report of each node that has responded.
	Nodes map[string]NodeReport
	// Replicas has the nodes of each shard, and ViewNodes those that may have views of each topic.
	Replicas     map[uint32][]string
	ViewNodes    map[string][]string
	RemovedNodes []string
	Readers      []Reader
	Backups      []Backup
	// Repositories has the location of each retained version of a backup.
	Repositories []event.ErasureRepository
	// HasForked is set if a shard has been restored or recovered.
	HasForked bool
}

// Of returns the receipt of a recorded erasure.
func Of(f Facts) (r Receipt) {
	e, c := &f.Record, &f.Cluster

	// These places keep the receipt from becoming erased.
	r.add(c.replicaHolders(e))
	r.addUnlessNamed(c.viewHolders(e)) // an offline node with a replica and a view is named once
	r.add(e.reimportHolders())
	r.State = e.state()
	if r.State == StateRemoved && len(r.Holders) == 0 {
		r.State = StateErased
	}

	// These places are only named.
	r.add(c.backupHolders(e))
	r.add(c.formerRepositories(&e.Erasure))
	r.add(c.removedNodeHolders())
	r.add(e.unreadHolders())
	r.addUnlessNamed(c.readerHolders(e)) // a reader that is behind, and also in Record.Unread, is named once
	r.add(c.sinkFileHolders())
	r.add(f.Topics)
	r.addUnlessNamed(f.Dependents)

	if f.IsPart {
		// An owner's receipt has its own warnings, and checks the backups for its own request. Suppose that it was made
		// at 12:00, uploaded at 12:01, and erased this stream at 12:02. A restore repeats the whole search, so the
		// backup lacks nothing, although it ends before this record.
		return r
	}
	r.warnOfOtherRows(e, f.SinkWarnings)
	if e.HasSnapshot {
		// The handlers that are attached now may be of a later build, so their states need not be the snapshot's.
		r.LaterBuilds = laterBuildsWarning(e, "a snapshot")
		r.warnOfState(e)
	}
	if request := e.NewestRequest(); request != nil { // a restore repeats no deletion, so a backup cannot lack one
		holders, warnings := Unshipped(c.Backups, request.Requested)
		r.add(holders)
		r.warn(warnings...)
	}
	return r
}

// add adds holders, even if they name a place again for another reason.
func (r *Receipt) add(holders []Holder) { r.Holders = append(r.Holders, holders...) }

// addUnlessNamed adds the holders of places that the receipt does not name yet.
func (r *Receipt) addUnlessNamed(holders []Holder) {
	for _, h := range holders {
		if !slices.ContainsFunc(r.Holders, h.IsSamePlace) {
			r.Holders = append(r.Holders, h)
		}
	}
}
