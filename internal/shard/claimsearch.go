package shard

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
)

// claimCacheSlots limits a claimCache to about 7 MiB for one constraint. It is a prime, because the offsets of claim
// events often have a common stride.
const claimCacheSlots = 65_521

// claimCache holds the tags of claim events by offset, so that an active entity's commands read no record. Applied
// events never change, so it needs no invalidation. It is safe for concurrent use.
type claimCache struct {
	once  sync.Once
	slots []atomic.Pointer[cachedTags]
}

// cachedTags holds the tags of the event at an offset.
type cachedTags struct {
	offset uint64
	tags   []string
}

// slot returns the only slot that can hold an offset.
func (c *claimCache) slot(offset uint64) *atomic.Pointer[cachedTags] {
	c.once.Do(func() { c.slots = make([]atomic.Pointer[cachedTags], claimCacheSlots) })
	return &c.slots[offset%claimCacheSlots]
}

// resolveClaims finds the applied values of a task's claimants and, if the task changes them, other holders of the new
// ones. The results are exact for the streams that have no event after t.claimsAsOf.
func (r *resolver) resolveClaims(t *task) (err error) {
	if t.claimants == nil {
		t.claimants = claimantsOf(t.call.Commit)
	}
	if len(t.claimants) == 0 || t.claimsResolved {
		return nil
	}
	t.claimsResolved = true // an error fails the task
	t.claimsAsOf, _, _ = r.tail.end()
	for i := range t.claimants {
		e := &t.claimants[i]
		e.holders = nil
		e.applied, err = r.claimHead([]byte(e.stream))
		if err == nil && (e.mustSearch || !e.applied.equals(e.values)) {
			err = r.findHolders(t, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findHolders sets e.holders.
func (r *resolver) findHolders(t *task, e *claimant) error {
	e.holders = make([]holder, len(e.values))
	for i, value := range e.values {
		err := r.eachHolder(value.Tag, t.claimsAsOf, func(v *eventwire.View) (more bool) {
			if slices.ContainsFunc(t.claimants, func(o claimant) bool { return o.stream == string(v.Key) }) {
				return true
			}
			e.holders[i] = holder{stream: string(v.Key), shared: string(v.Type) == claim.Shared}
			return false
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// claimHead returns the newest applied event of a claim stream.
func (r *resolver) claimHead(stream []byte) (_ claimHead, err error) {
	h, isActive := r.ix.ActiveHead(uniqueTopic, stream)
	if !isActive {
		h, _, err = r.ix.SealedHead(uniqueTopic, stream)
	}
	if err != nil || h.Revision == 0 {
		return claimHead{}, err
	}
	slot := r.claims.slot(h.Offset)
	if cached := slot.Load(); cached != nil && cached.offset == h.Offset {
		return claimHead{offset: h.Offset, revision: h.Revision, tags: cached.tags}, nil
	}
	v, err := r.viewClaim(h.Offset)
	if err != nil {
		return claimHead{}, err
	}
	tags := claim.Tags(&v)
	slot.Store(&cachedTags{offset: h.Offset, tags: tags})
	return claimHead{offset: h.Offset, revision: h.Revision, tags: tags}, nil
}

// viewClaim reads the event at an offset. The view is empty if the event is no longer in the files.
func (r *resolver) viewClaim(offset uint64) (eventwire.View, error) {
	v, err := r.view(offset)
	if isRemovedError(err) {
		return eventwire.View{}, nil
	}
	if err == nil && v.Offset != offset {
		err = errs.New(errs.Corrupt,
			"the index maps offset %d to the wrong event; stop the node, delete its index directory and restart it", offset)
	}
	return v, err
}

// eachHolder calls visit with the events up to the offset end that have a tag, if their entities still have it. It
// searches backward, and stops at the first exclusive event: all earlier holders had released the tag by then. The cost
// therefore does not depend on how often the value has changed hands.
func (r *resolver) eachHolder(tag string, end uint64, visit func(*eventwire.View) (more bool)) error {
	r.ix.RequestTagTables()
	finder := r.ix.Find(index.Query{Topic: uniqueTopic, Tags: [][]byte{[]byte(tag)}}, end, true)
	var at [1]index.Posting
	for {
		n, more, err := finder.Next(at[:])
		if err != nil || !more {
			return err
		}
		if n == 0 {
			continue
		}
		v, err := r.viewClaim(at[0].Offset)
		if err != nil {
			return err
		}
		if !bytes.Equal(v.Topic, uniqueTopic) || !slices.Contains(claim.Tags(&v), tag) {
			continue
		}
		head, err := r.claimHead(v.Key)
		if err != nil {
			return err
		}
		if slices.Contains(head.tags, tag) {
			more = visit(&v)
		}
		if !more || string(v.Type) == claim.Exclusive {
			return nil
		}
	}
}

// Holders returns the sorted keys of up to limit entities that have a claim's tag, as applied on this replica.
func (s *store) Holders(tag string, limit int) (keys []string, err error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	end, _, _ := s.tail.end()
	err = s.resolver.eachHolder(tag, end, func(v *eventwire.View) (more bool) {
		if key := claim.Holder(v).Key; !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		return len(keys) < limit
	})
	slices.Sort(keys)
	return keys, s.reportCorruption(err)
}
