package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/gesta-db/gesta/internal/event"
)

// EntityOwner returns the replica ID of the node that runs an entity, and whether that is this node. It uses rendezvous
// hashing over the handler processes that serve the kind on live nodes, so when a process or node joins or leaves, only
// the entities that it gains or loses move. If there are no handlers, it returns true and 0, since one may still attach
// here. Nodes may disagree briefly; correctness relies on the conditions of each commit, not on ownership.
//
// It counts only primary attachments. Package entity chooses the owner itself for a kind that has secondary ones.
func (t *healthTracker) EntityOwner(kind, key string) (local bool, node uint64) {
	best, maxWeight := uint64(0), uint64(0)
	for _, s := range (*t.serving.Load())[kind].nodes {
		for n := range s.processes {
			if weight := rendezvousWeight(s.node, n, kind, key); best == 0 || weight > maxWeight {
				best, maxWeight = s.node, weight
			}
		}
	}
	return best == 0 || best == t.roster.self, best
}

// Service returns the service that serves a kind, and the node on which it has done so the longest. The service is
// empty if none is known.
func (t *healthTracker) Service(kind string) (service string, node uint64) {
	k := (*t.serving.Load())[kind]
	return k.service, k.firstNode
}

// AllowsRecreate reports whether a kind's handlers allow deleted entities to be recreated.
func (t *healthTracker) AllowsRecreate(kind string) bool {
	return (*t.serving.Load())[kind].allowsRecreate
}

// WrittenState returns the type and version of the states that a kind's handlers write, using the newest version if
// they differ. The type is empty if no handler is known.
func (t *healthTracker) WrittenState(kind string) (state string, version uint32) {
	k := (*t.serving.Load())[kind]
	return k.state, k.version
}

// ReadableStates returns the snapshot formats (state versions) that every handler of an entity kind can load, across
// all builds, or nil if the kind is not served.
func (t *healthTracker) ReadableStates(kind string) *event.SnapshotSelector {
	return (*t.serving.Load())[kind].reads
}

// kindInfo describes the handlers of an entity kind. Only the service that has served the kind the longest counts. Two
// services can start at the same time on nodes that have not yet exchanged health reports.
type kindInfo struct {
	service        string
	firstNode      uint64    // the node on which the service has served the kind the longest
	since          time.Time // when it started there
	allowsRecreate bool
	state          string // state type and its newest version
	version        uint32
	reads          *event.SnapshotSelector // the state versions that every handler can load
	nodes          []handlerNode           // sorted by node
}

// handlerNode is a node with the number of handler processes that are attached to it for one entity kind.
type handlerNode struct {
	node      uint64
	processes int
}

// rendezvousWeight returns the score of one handler process, on the node with the given replica ID, for an entity. The
// process with the highest score runs the entity.
func rendezvousWeight(id uint64, process int, kind, key string) uint64 {
	var d xxhash.Digest
	d.ResetWithSeed(id + uint64(process)<<32)
	_, _ = d.WriteString(kind) // writing to a hash never fails
	_, _ = d.WriteString("/")
	_, _ = d.WriteString(key)
	return d.Sum64()
}

// handlersByKind merges the handlers in the health reports of all live nodes into one description per entity kind.
func handlersByKind(nodes []Node) map[string]kindInfo {
	serving := map[string]kindInfo{}
	for _, n := range nodes {
		for _, s := range n.Health.Serving {
			k, known := serving[s.Kind]
			if n.Unresponsive || known && !servedLonger(s.Since, n.Member.Replica, k.since, k.firstNode) {
				continue
			}
			serving[s.Kind] = kindInfo{
				service: s.Service, firstNode: n.Member.Replica, since: s.Since, allowsRecreate: s.AllowsRecreate,
				state: s.State, version: s.Version,
			}
		}
	}
	for _, n := range nodes {
		for _, s := range n.Health.Serving {
			k := serving[s.Kind]
			if n.Unresponsive || s.Service != k.service {
				continue
			}
			k.reads = s.intersectReads(k.reads)
			if s.Processes > 0 && !n.Health.Stopping {
				k.nodes = append(k.nodes, handlerNode{n.Member.Replica, min(s.Processes, maxProcesses)})
				if s.Version > k.version {
					k.state, k.version = s.State, s.Version
				}
			}
			serving[s.Kind] = k
		}
	}
	for _, k := range serving {
		slices.SortFunc(k.nodes, func(a, b handlerNode) int { return cmp.Compare(a.node, b.node) })
	}
	return serving
}

// intersectReads returns the subset of the given states that this node's handlers can also read. Nil stands for all
// states.
func (s *ServiceHandlers) intersectReads(states *event.SnapshotSelector) *event.SnapshotSelector {
	own := event.SnapshotSelector{Type: s.State, Versions: s.ReadableVersions}
	if states != nil {
		own.Versions = slices.DeleteFunc(slices.Clone(own.Versions), func(v uint32) bool { return !states.Has(own.Type, v) })
	}
	return &own
}

// maxProcesses limits the processes counted per node, and with it the hashing done for each command.
const maxProcesses = 64

// servedLonger reports whether nodeA started to serve a kind before nodeB, given their start times. The lower replica
// ID breaks a tie.
func servedLonger(sinceA time.Time, nodeA uint64, sinceB time.Time, nodeB uint64) bool {
	return cmp.Or(sinceA.Compare(sinceB), cmp.Compare(nodeA, nodeB)) < 0
}
