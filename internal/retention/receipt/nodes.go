package receipt

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
)

// NodeReport is a node's report on its files.
type NodeReport struct {
	Node string
	// UpTo is the last removal applied to the files, by shard.
	UpTo map[uint32]uint64
	// Checked is the offset up to which each replica has searched its files for erased events.
	Checked map[uint32]uint64 `json:",omitempty"`
	// Sinks lists the sinks' files that may contain erased events.
	Sinks []Holder `json:",omitempty"`
	// Views describes the files of the node's views.
	Views []ViewProgress `json:",omitempty"`
}

// replicaHolders returns the nodes whose replicas may still have the erased events.
func (c *Cluster) replicaHolders(f *Record) (all []Holder) {
	for _, node := range c.Replicas[f.Shard] {
		if reason := f.nodeCopyReason(node, c.Nodes); reason != "" {
			all = append(all, NewHolder(HolderNode, node, reason))
		}
	}
	return all
}

// nodeCopyReason returns the reason why a node may still have the erased events, or "" if it does not have them.
func (f *Record) nodeCopyReason(node string, nodes map[string]NodeReport) string {
	there, answers := nodes[node]
	upTo, known := there.UpTo[f.Shard]
	awaitsRewrite := f.Removal == 0 || upTo < f.Removal
	switch {
	case !answers:
		return "unreachable; it will erase the events when it returns"
	case f.Cause == event.CauseCopy && f.Due.IsZero():
		// A source has just propagated an erasure to a derived topic, and the erase job is about to set the deadline.
		// The next case would tell the operator to set it.
		return "the rewriting of its files is being scheduled"
	case f.Removal == 0 && f.Due.IsZero():
		return "files will be rewritten once enough of their events have been deleted; use gesta erase to set a deadline"
	case awaitsRewrite && f.NextBatch.After(f.Due):
		// Suppose that a stream is erased with --now at 12:00, and the shard pauses its rewrites until 12:40. The next
		// cases would report a rewrite as due or in progress for 40 minutes.
		return "files may not be rewritten before " + f.NextBatch.Format("2006-01-02 15:04:05 MST") +
			", because the shard batches rewrites to limit its number of small segments"
	case f.Removal == 0:
		return "files will be rewritten at " + f.Due.Format("2006-01-02 15:04 MST") + " or later"
	case !known || upTo < f.Removal || there.Checked[f.Shard] < f.Recorded:
		// Applying the removal does not suffice. Suppose that Ann's first event was compacted, and only the leader has
		// rewritten its segment. The removal record omits that segment, so a follower reaches UpTo with the event still
		// on disk, until its own check finds it.
		return "files are being rewritten"
	}
	return ""
}

// removedNodeHolders returns the former members, which no longer report on their files.
func (c *Cluster) removedNodeHolders() []Holder {
	const reason = "removed from the cluster; its disk may contain the events until its data directory is deleted"
	return newHolders(HolderRemovedNode, c.RemovedNodes, reason)
}

// sinkFileHolders returns the sinks' files that the nodes have reported.
func (c *Cluster) sinkFileHolders() (all []Holder) {
	for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
		all = append(all, c.Nodes[node].Sinks...)
	}
	return all
}
