package repository

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// OwnerShard is the shard that stores the topic event.OwnerErasures.
const OwnerShard = 1

// OwnerMark records how far the topic event.OwnerErasures has been shipped. Release 0.5 writes none, and drops the
// owners' requests when it stores a catalog, so only the mark of the newest checkpoint counts.
type OwnerMark struct {
	Chain  ChainID `json:"chain"`
	Offset uint64  `json:"offset"`
}

// hasAllOwners reports whether the catalog has the owners' requests up to the end of the shipped log.
func (c *Catalog) hasAllOwners() bool {
	if c.OwnerMark == (OwnerMark{}) {
		return false
	}
	chain := c.Chain(c.OwnerMark.Chain)
	return chain == nil || c.OwnerMark.Offset >= chain.End.Offset
}

// knownUntil returns the lowest watermark of the current chains. The catalog may lack the requests after it.
func (c *Catalog) knownUntil() (until time.Time) {
	if len(c.Metas) == 0 {
		return until
	}
	for _, id := range c.Metas[len(c.Metas)-1].Chains {
		chain := c.Chain(id)
		if chain == nil { // a new shard
			continue
		}
		if until.IsZero() || chain.End.Through.Before(until) {
			until = chain.End.Through
		}
	}
	return until
}

// requestID is equal for two descriptions of the same request.
type requestID struct {
	time  int64
	shard uint32
	name  [3]string
}

func erasureID(e *Erasure) requestID {
	return requestID{e.Requested.UnixNano(), e.Shard, [3]string{e.Topic, e.Key, e.Event}}
}

func ownerID(q *event.OwnerRequest) requestID {
	return requestID{time: q.Requested.UnixNano(), name: [3]string{q.Ownership, q.Owner}}
}

// addErasures adds the erasures and owners' requests of a checkpoint, or updates earlier descriptions of them.
func (c *Catalog) addErasures(cp *Checkpoint) {
	if len(cp.Erasures)+len(cp.Owners) == 0 {
		return
	}
	c.Erasures = merge(c.Erasures, cp.Erasures, erasureID, func(*Erasure) bool { return false })
	c.Owners = MergeOwners(c.Owners, cp.Owners)
	c.inventoryChanged()
}

// MergeOwners adds requests to a list that has one description of each: the first in which it has ended.
func MergeOwners(known, added []event.OwnerRequest) []event.OwnerRequest {
	return merge(known, added, ownerID, func(q *event.OwnerRequest) bool { return !q.Ended.IsZero() })
}

// merge appends the new requests to known, and replaces the descriptions of the others unless they are final.
func merge[T any](known, added []T, id func(*T) requestID, final func(*T) bool) []T {
	if len(added) == 0 {
		return known
	}
	oldest := id(&added[0]).time
	for i := range added {
		oldest = min(oldest, id(&added[i]).time)
	}
	indexes := map[requestID]int{}
	for i := range known {
		if key := id(&known[i]); key.time >= oldest {
			indexes[key] = i
		}
	}
	for i := range added {
		key := id(&added[i])
		at, exists := indexes[key]
		if !exists {
			indexes[key] = len(known)
			known = append(known, added[i])
		} else if !final(&known[at]) {
			known[at] = added[i]
		}
	}
	return known
}

// RequestIndex is the set of the erasures and owners' requests that a timeline has recorded.
type RequestIndex map[requestID]bool

// IndexRequests returns the index of the catalog's requests.
func (c *Catalog) IndexRequests() RequestIndex {
	index := RequestIndex{}
	for i := range c.Erasures {
		index[erasureID(&c.Erasures[i])] = true
	}
	for i := range c.Owners {
		index[ownerID(&c.Owners[i])] = true
	}
	return index
}

// Has reports whether the index has an erasure, which may come from another timeline.
func (x RequestIndex) Has(e Erasure) bool { return x[erasureID(&e)] }

// HasOwner is like Has, for an owner's request.
func (x RequestIndex) HasOwner(q event.OwnerRequest) bool { return x[ownerID(&q)] }
