package entity

import (
	"slices"
	"time"
)

// Stats is a snapshot of the runtime's counters, for metrics and status reports.
type Stats struct {
	Entities int       // entities in memory
	Bytes    int64     // their estimated size
	Pending  int       // unfinished calls
	InFlight int       // tasks and loads in flight
	Handlers int       // primary attachments, including draining ones
	Serving  []Serving // the kinds that have a handler
}

// Serving describes an entity kind that has handlers attached to this node, and the service that they belong to.
type Serving struct {
	Kind, Service  string
	Processes      int       // number of primary attachments, excluding draining ones
	Since          time.Time // when the service began serving the kind on this node
	AllowsRecreate bool      // deleted entities may be recreated
	// State and Version identify the states that the newest handler writes. ReadableVersions lists the versions that
	// all handlers read.
	State            string
	Version          uint32
	ReadableVersions []uint32
}

// Stats returns the current statistics.
func (c *Core) Stats() Stats {
	s := Stats{Entities: c.entities.count, Bytes: c.entities.bytes, Handlers: c.countPrimaries()}
	for _, k := range c.entities.kinds {
		s.Pending += k.queued
		for _, q := range k.quotas {
			s.InFlight += q.inFlight
		}
	}
	s.Serving = c.entities.serving()
	return s
}

// countPrimaries returns the number of processes that this node counts as its own.
func (p *handlerPool) countPrimaries() (n int) {
	for _, a := range p.attachments {
		if !a.isSecondary() {
			n++
		}
	}
	return n
}

// countPrimaries is like the pool's method, for one kind and without draining processes.
func (k *kind) countPrimaries() (n int) {
	for _, b := range k.bindings {
		if !b.attachment.isSecondary() {
			n++
		}
	}
	return n
}

// serving describes the kinds that have a handler on this node.
func (t *entityTable) serving() (kinds []Serving) {
	for _, k := range t.kinds {
		if k.attached > 0 {
			kinds = append(kinds, Serving{
				Kind: k.name, Service: k.service, Processes: k.countPrimaries(), Since: k.servedSince, AllowsRecreate: k.conf.AllowRecreate,
				State: k.conf.State, Version: k.conf.Version, ReadableVersions: k.commonStateVersions(),
			})
		}
	}
	return kinds
}

// commonStateVersions returns the versions of the newest handler's state type that all of the kind's handlers can load
// from a snapshot.
func (k *kind) commonStateVersions() []uint32 {
	return slices.DeleteFunc(slices.Clone(k.conf.States.Versions), func(v uint32) bool {
		return slices.ContainsFunc(k.bindings, func(b *binding) bool { return !b.conf.States.Has(k.conf.State, v) })
	})
}
