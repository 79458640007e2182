package entity

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

// restartWindow is how long after its last process has left a build still counts as part of a rollout.
const restartWindow = 10 * time.Minute

// directory knows the handlers of the whole cluster. The loop updates it, and publishes immutable copies that any
// goroutine can read.
type directory struct {
	peers    []Peer
	attaches uint64 // the last value of Deployment.LastAttach

	current atomic.Pointer[fleets]
	report  atomic.Pointer[Report] // this node's
}

// fleets is one version of a directory's content.
type fleets struct {
	byKind   map[string]*fleet
	departed map[uint64]time.Time // by profile.untypedID: when its last process left
	changed  chan struct{}        // closed when this version is replaced
}

// noFleet is the fleet of a kind without handlers.
var noFleet = &fleet{}

// newDirectory returns an empty directory. origin identifies this run of the node.
func newDirectory(origin string) *directory {
	d := &directory{}
	d.current.Store(&fleets{byKind: map[string]*fleet{}, departed: map[uint64]time.Time{}, changed: make(chan struct{})})
	d.report.Store(&Report{Origin: origin, HasTypes: true})
	return d
}

// fleet returns the processes of a kind. It is safe for concurrent use.
func (d *directory) fleet(kind string) *fleet {
	if f := d.current.Load().byKind[kind]; f != nil {
		return f
	}
	return noFleet
}

// collect returns the fleet that results from a kind's local handlers and the peers' reports.
func (d *directory) collect(k *kind, migrations func() Migrations) *fleet {
	f := &fleet{migrations: migrations, processes: make([]process, 0, len(k.fleet.processes)+1)}
	f.confinesTypes = !d.report.Load().HasTypes
	for _, b := range k.bindings {
		f.add(b.process, b.profile)
	}
	for _, peer := range d.peers {
		f.confinesTypes = f.confinesTypes || peer.lacksTypes()
		peer.addProcesses(f, k.name)
	}
	if len(f.processes) == 0 {
		return noFleet
	}
	return f
}

// update replaces a kind's fleet if its handlers have changed, and reports whether a known build has attached.
func (d *directory) update(k *kind, migrations func() Migrations, now time.Time) (attached bool) {
	old := k.fleet
	f := d.collect(k, migrations)
	if slices.Equal(f.processes, old.processes) && f.confinesTypes == old.confinesTypes {
		return false
	}
	lastAttach := old.LastAttach
	oldProfiles := make(map[uint64]uint64, len(old.processes)) // by process ID
	for _, p := range old.processes {
		oldProfiles[p.processID()] = p.Profile
	}
	for _, p := range f.processes {
		if profile, known := oldProfiles[p.processID()]; !known || profile != p.Profile {
			d.attaches++
			lastAttach = d.attaches
			attached = attached || !p.assumed
		}
	}
	k.fleet = f
	d.publish(now, func(next *fleets) {
		delete(next.byKind, k.name)
		if f != noFleet {
			f.LastAttach = lastAttach
			next.byKind[k.name] = f
		}
		for _, p := range old.profiles {
			if !f.hasProfile(p.ID) {
				next.departed[p.untypedID()] = now
			}
		}
	})
	return attached
}

// addDeparted records the departures that another node has reported, which may precede this node's start.
func (d *directory) addDeparted(departed map[uint64]time.Time, now time.Time) {
	d.publish(now, func(next *fleets) {
		for id, at := range departed {
			if at.After(next.departed[id]) {
				next.departed[id] = at
			}
		}
	})
}

// publish replaces the directory's content with an edited copy.
func (d *directory) publish(now time.Time, edit func(next *fleets)) {
	old := d.current.Load()
	next := &fleets{byKind: maps.Clone(old.byKind), departed: maps.Clone(old.departed), changed: make(chan struct{})}
	edit(next)
	maps.DeleteFunc(next.departed, func(_ uint64, at time.Time) bool { return now.Sub(at) >= restartWindow })
	d.current.Store(next)
	close(old.changed)
}

// isAttached reports whether a process has the same profile, apart from its types. It is safe for concurrent use.
func (d *directory) isAttached(p *profile) bool {
	return slices.ContainsFunc(d.fleet(p.Kind).profiles, func(other *profile) bool { return other.untypedID() == p.untypedID() })
}

// isRestart reports whether a build that cannot read some stored events is an old replica in a rollout: its profile
// was attached recently, and another attached build reads those events. It is safe for concurrent use.
func (d *directory) isRestart(p *profile, missing []eventVersion, now time.Time) bool {
	f := d.fleet(p.Kind)
	if !d.isAttached(p) && now.Sub(d.current.Load().departed[p.untypedID()]) >= restartWindow {
		return false
	}
	return slices.ContainsFunc(f.profiles, func(other *profile) bool {
		known := slices.ContainsFunc(f.processes, func(proc process) bool { return proc.Profile == other.ID && !proc.assumed })
		return known && other.unreadable(missing, f.migrations) == nil
	})
}

// defaultOwner returns the node that runs an entity while all builds fit equally. It is safe for concurrent use.
func (e *env) defaultOwner(kind, key string) uint64 {
	if e.cfg.Owner == nil {
		return localNode
	}
	if f := e.directory.fleet(kind); f.hasSecondaries {
		return f.owner(key, e.leaderOf(kind, key))
	}
	if local, node := e.cfg.Owner(kind, key); !local {
		return node
	}
	return localNode
}

// leaderOf returns the node that leads an entity's shard, which may be localNode or unknownNode.
func (e *env) leaderOf(kind, key string) uint64 {
	switch leader := e.cfg.Shards.Leader(kind, key); leader {
	case 0:
		return unknownNode
	case e.cfg.Shards.Self():
		return localNode
	default:
		return leader
	}
}

// Owner returns the node with the build that fits a call best, and whether that is this node. A call that no build fits
// waits on this node. Unlike the core's other methods, it is safe for concurrent use.
func (c *Core) Owner(call *Call) (local bool, node uint64) {
	return c.ownerWithDefault(call, c.defaultOwner(call.Kind, call.Key))
}

func (c *Core) ownerWithDefault(call *Call, owner uint64) (local bool, node uint64) {
	f := c.directory.fleet(call.Kind)
	if f.leavesNoChoice(owner) {
		return owner == localNode, owner
	}
	if best := f.route(owner, call); best != nil {
		return best.node == localNode, best.node
	}
	return true, localNode
}

// Owner implements Core.Owner.
func (d *Dispatcher) Owner(call *Call) (local bool, node uint64) { return d.core.Owner(call) }

// DefaultOwner returns the node that runs an entity while all builds fit equally, or 0 for this node.
func (d *Dispatcher) DefaultOwner(kind, key string) uint64 { return d.core.defaultOwner(kind, key) }

// OwnerWithDefault is like Owner, for an earlier result of DefaultOwner.
func (d *Dispatcher) OwnerWithDefault(call *Call, owner uint64) (local bool, node uint64) {
	return d.core.ownerWithDefault(call, owner)
}

// FollowsLeader reports whether a kind has secondary attachments, so that its entities move with their shard's leader.
func (d *Dispatcher) FollowsLeader(kind string) bool {
	return d.core.directory.fleet(kind).hasSecondaries
}

// Deployment returns a summary of the builds that are attached for a kind in the whole cluster.
func (d *Dispatcher) Deployment(kind string) Deployment {
	deployment := d.core.directory.fleet(kind).Deployment
	if d.cfg.Descriptors != nil && d.cfg.Descriptors.HasMessages(kind) {
		deployment.HasProtobufStates = true
	}
	if d.cfg.Refold && deployment.LastAttach != 0 {
		deployment.FoldID, deployment.IsCheckingFold = d.foldID(kind, deployment.LastAttach)
	}
	return deployment
}

// DeploymentChanged returns a channel that is closed when the Deployment of any kind may have changed.
func (d *Dispatcher) DeploymentChanged() <-chan struct{} {
	return d.core.directory.current.Load().changed
}

// RollbackLimits describes what prevents a rollback to an attached build, for the kinds in which something does.
func (d *Dispatcher) RollbackLimits() map[string][]string {
	return d.describeFleets((*fleet).rollbackLimits)
}

// describeFleets returns the result of describe for each kind for which it is not nil.
func (d *Dispatcher) describeFleets(describe func(*fleet) []string) map[string][]string {
	byKind := map[string][]string{}
	for kind, f := range d.core.directory.current.Load().byKind {
		if descriptions := describe(f); descriptions != nil {
			byKind[kind] = descriptions
		}
	}
	return byKind
}
