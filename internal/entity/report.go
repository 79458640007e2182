package entity

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// maxReportedTypeBytes keeps a Report well within the 8 MiB of a request between nodes.
const maxReportedTypeBytes = 3 * limits.MiB

// Report describes a node's handlers and quarantines to the other nodes. Its JSON form is part of the peer protocol.
type Report struct {
	// Origin identifies one run of the node, and Revision increases with each change during that run.
	Origin   string `json:"origin"`
	Revision uint64 `json:"revision"`
	// SentAt is the time of the report, on the clock to which its other times refer.
	SentAt      time.Time            `json:"sent_at"`
	Processes   map[string][]process `json:"processes,omitempty"` // by kind
	Profiles    map[uint64]*profile  `json:"profiles,omitempty"`  // by ID
	Departed    map[uint64]time.Time `json:"departed,omitempty"`  // as in fleets
	Quarantines []sharedQuarantine   `json:"quarantines,omitempty"`
	Crashes     []sharedCrash        `json:"crashes,omitempty"`
	// Unresponsive lists the processes that do not answer this node, by the ID of their primary attachment.
	Unresponsive []uint64 `json:"unresponsive,omitempty"`
	// HasTypes is set unless the types of the profiles were too large to include.
	HasTypes bool `json:"has_types,omitempty"`
	// AcceptsTickets and UsesCommandVersions are always set, and only release 0.7 reads them. Without the first, such a
	// node would drain its secondary attachments. Without the second, it would route commands differently.
	AcceptsTickets      bool `json:"accepts_tickets,omitempty"`
	UsesCommandVersions bool `json:"uses_command_versions,omitempty"`
}

// limitTypes sets HasTypes, and removes the types from the profiles if they are too large.
func (r *Report) limitTypes() {
	size := 0
	for _, p := range r.Profiles {
		size += p.typeBytes
	}
	r.HasTypes = size <= maxReportedTypeBytes
	if r.HasTypes {
		return
	}
	for id, p := range r.Profiles {
		untyped := *p
		untyped.Types = nil
		r.Profiles[id] = &untyped
	}
}

// Localize converts the times of a report that has just been decoded to this node's clock.
func (r *Report) Localize(now time.Time) {
	for id, at := range r.Departed {
		r.Departed[id] = now.Add(at.Sub(r.SentAt))
	}
	for i := range r.Quarantines {
		q := &r.Quarantines[i]
		q.Last = now.Add(q.Last.Sub(r.SentAt))
	}
	r.SentAt = now
}

// Peer is what this node knows about the handlers of another live node.
type Peer struct {
	Node uint64 // its replica ID
	// Name is its node ID, and Address its advertised gRPC address.
	Name, Address string
	// Report is its latest report. While that is nil, StateVersions has the state version of each kind that it serves.
	Report        *Report
	StateVersions map[string]uint32
}

// lacksTypes reports whether the peer is known not to report the types of its handlers.
func (p Peer) lacksTypes() bool { return p.Report != nil && !p.Report.HasTypes }

// addProcesses adds the peer's handlers of a kind to a fleet that is being built.
func (p *Peer) addProcesses(f *fleet, kind string) {
	if p.Report != nil {
		for _, proc := range p.Report.Processes[kind] {
			proc.node = p.Node
			f.add(proc, p.Report.Profiles[proc.Profile])
		}
	} else if version, serves := p.StateVersions[kind]; serves {
		assumed := newProfile(&KindConfig{Name: kind, Version: version})
		f.add(process{ID: mix(p.Node), Seed: mix(p.Node), Profile: assumed.ID, node: p.Node, assumed: true}, assumed)
	}
}

// SetPeers replaces what the core knows about the other nodes, and resumes the work that is waiting for a build.
func (p *handlerPool) SetPeers(peers []Peer) {
	kinds := slices.Collect(maps.Keys(p.directory.current.Load().byKind))
	for _, peer := range peers {
		if peer.Report == nil {
			kinds = slices.AppendSeq(kinds, maps.Keys(peer.StateVersions))
			continue
		}
		kinds = slices.AppendSeq(kinds, maps.Keys(peer.Report.Processes))
		if !slices.ContainsFunc(p.directory.peers, func(old Peer) bool { return old.Report == peer.Report }) {
			p.directory.addDeparted(peer.Report.Departed, p.now)
			p.crashes.adopt(peer.Report.Origin, peer.Report.Quarantines, p.now)
		}
	}
	p.directory.peers = peers
	slices.Sort(kinds)
	for _, name := range slices.Compact(kinds) {
		k := p.entities.kind(name)
		old := k.fleet
		p.updateFleet(k)
		if k.fleet != old {
			p.resumeWaiting(k)
		}
		p.entities.removeKindIfUnused(k)
	}
	p.crashes.reconcileCrashes()
	p.reconcileSecondaries()
}

// updateFleet records a change of a kind's handlers on any node.
func (p *handlerPool) updateFleet(k *kind) {
	old := k.fleet
	joined := p.directory.update(k, p.cfg.Migrations, p.now)
	if k.fleet != old {
		p.crashes.clearReplacedBuilds(k.name, k.fleet.builds(), joined)
	}
	if checker := p.cfg.FoldChecker; checker != nil && k.fleet.LastAttach > old.LastAttach {
		checker.enqueue(takeover{k.bindings[0], k.fleet.LastAttach}) // the other handlers are suspended
	}
}

// publishReport replaces this node's report, and notifies the listener.
func (p *handlerPool) publishReport() {
	old := p.directory.report.Load()
	r := &Report{
		Origin: old.Origin, Revision: old.Revision + 1, Quarantines: p.crashes.witnessed(p.now),
		Processes: map[string][]process{}, Profiles: map[uint64]*profile{},
		Crashes: p.crashes.reportedCrashes(),
	}
	for _, a := range p.attachments {
		if a.unresponsive {
			r.Unresponsive = append(r.Unresponsive, a.processID)
		}
	}
	for name, k := range p.entities.kinds {
		for _, b := range k.bindings {
			r.Processes[name] = append(r.Processes[name], b.process)
			r.Profiles[b.profile.ID] = b.profile
		}
	}
	r.limitTypes()
	p.directory.report.Store(r)
	if r.HasTypes != old.HasTypes {
		for _, k := range slices.SortedFunc(maps.Values(p.entities.kinds), compareKinds) {
			p.updateFleet(k)
		}
	}
	if notify := p.cfg.Listener.Reported; notify != nil {
		notify(p.entities.serving())
	}
}

// Report returns this node's report as of now. Its maps and slices must not be modified. Unlike the core's other
// methods, it is safe for concurrent use.
func (c *Core) Report(now time.Time) Report {
	r := *c.directory.report.Load()
	r.SentAt = now
	r.AcceptsTickets, r.UsesCommandVersions = true, true
	r.Departed = c.directory.current.Load().departed
	return r
}

// Report implements Core.Report.
func (d *Dispatcher) Report() Report { return d.core.Report(d.clock.Now()) }

// SetPeers queues a call of Core.SetPeers. The returned channel is closed once it has taken effect.
func (d *Dispatcher) SetPeers(peers []Peer) <-chan struct{} {
	applied := make(chan struct{})
	queued := d.runOnLoop(func(c *Core) {
		c.SetPeers(peers)
		close(applied)
	})
	if !queued {
		close(applied)
	}
	return applied
}
