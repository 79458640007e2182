package entity

import (
	"slices"
	"time"
)

// Stats describes the current load of the runtime.
type Stats struct {
	Entities int
	Bytes    int64
	Pending  int
	InHand   int
	Handlers int
	Serving  []Serving
}

// Serving describes a kind that a service serves on this node.
type Serving struct {
	Kind, Service string
	Processes     int // excluding draining ones
	Since         time.Time
	NewLife       bool // deleted entities may be recreated
	// State and Version identify the states that the newest handler writes. Reads lists the versions that all handlers
	// read.
	State   string
	Version uint32
	Reads   []uint32
}

// Stats returns the current statistics.
func (c *Core) Stats() Stats {
	s := Stats{Entities: c.entities.count, Bytes: c.entities.bytes, Handlers: len(c.attachments)}
	for _, k := range c.entities.kinds {
		s.Pending += k.queued
		s.InHand += k.inFlight
		if k.attached > 0 {
			s.Serving = append(s.Serving, Serving{
				Kind: k.name, Service: k.service, Processes: len(k.bindings), Since: k.servedSince, NewLife: k.conf.NewLife,
				State: k.conf.State, Version: k.conf.Version, Reads: k.commonStateVersions(),
			})
		}
	}
	return s
}

// commonStateVersions returns the versions of the newest handler's state type that all handlers can read.
func (k *kind) commonStateVersions() []uint32 {
	return slices.DeleteFunc(slices.Clone(k.conf.States.Versions), func(v uint32) bool {
		return slices.ContainsFunc(k.bindings, func(b *binding) bool { return !b.conf.States.Has(k.conf.State, v) })
	})
}
