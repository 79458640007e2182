package receipt

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// States of an erasure.
const (
	StateRequested = "requested"
	StateRemoved   = "removed"
	StateErased    = "erased"
)

// Cluster holds the cluster-wide inputs to an erasure receipt.
type Cluster struct {
	Nodes        map[string]NodeReport // by node
	Replicas     map[uint32][]string
	RemovedNodes []string
	ViewNodes    map[string][]string // the nodes that may have views, by topic
	Readers      []Reader
	Backups      []Backup
	Now          time.Time

	Repositories []event.ErasureRepository
}

// Receipt returns the state of an erasure and the parties that may still have its events.
func (c *Cluster) Receipt(f *Record) (state string, holders []Holder) {
	for _, node := range c.Replicas[f.Shard] {
		if reason := f.nodeCopyReason(node, c.Nodes); reason != "" {
			holders = append(holders, NewHolder(HolderNode, node, reason))
		}
	}
	holders = append(holders, c.viewHolders(f, holders)...)
	switch {
	case !f.Removed:
		state = StateRequested
	case len(holders) > 0, len(f.Reimport) > 0:
		state = StateRemoved
	default:
		state = StateErased
	}
	holders = append(holders, f.reimportHolders()...)
	for i := range c.Backups {
		holders = append(holders, c.Backups[i].holders(&f.Erasure, c.Now)...)
	}
	holders = append(holders, c.formerRepositories(&f.Erasure)...)
	for _, node := range c.RemovedNodes {
		holders = append(holders, NewHolder(HolderRemovedNode, node, "removed from the cluster; its disk may contain the events until its data directory is deleted"))
	}
	holders = append(holders, f.unreadHolders()...)
	for i := range c.Readers {
		r := &c.Readers[i]
		known := func(h Holder) bool { return h.Kind == r.Kind && h.Name == r.Name }
		if reason := f.readerCopyReason(r); reason != "" && !slices.ContainsFunc(holders, known) {
			holders = append(holders, NewHolder(r.Kind, r.Name, reason))
		}
	}
	for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
		holders = append(holders, c.Nodes[node].Sinks...)
	}
	return state, holders
}
