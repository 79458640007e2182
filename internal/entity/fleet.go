package entity

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
)

// localNode stands for this node where a replica ID is expected.
const localNode = 0

// unknownNode differs from every replica ID.
const unknownNode = math.MaxUint64

// fleet is an immutable list of the processes that serve a kind in the whole cluster, excluding draining ones. A
// process has an entry for each of its attachments.
type fleet struct {
	processes      []process
	profiles       []*profile // distinct
	migrations     func() Migrations
	hasSecondaries bool
	Deployment

	// The next two fields are set if two builds declare different types for their commands, or their states and events.
	commandTypesDiffer, storedTypesDiffer bool
	// confinesTypes is set while the report of some node lacks types. Nodes could then disagree about the best build
	// forever, so types only choose among the handlers of one node.
	confinesTypes bool

	compareOnce sync.Once
	compared    []string // the result of valueLimits
}

// process is a handler of a kind on some node. Its JSON form is part of the peer protocol.
type process struct {
	ID      uint64 `json:"id"` // a hash that identifies the attachment in the cluster
	Name    string `json:"name"`
	Build   string `json:"build"`
	Profile uint64 `json:"profile"`
	// Service is empty if the process is assumed.
	Service string `json:"service,omitempty"`
	// Unreadable describes the stored events that the build cannot read.
	Unreadable string `json:"unreadable,omitempty"`
	// States describes the encoding of its states. It is empty if the process is assumed.
	States string `json:"states,omitempty"`
	// Converts is set if it reads the snapshots of other state versions.
	Converts bool `json:"converts,omitempty"`
	// Primary is the ID of the process's primary attachment, or 0 if this is that attachment.
	Primary uint64 `json:"primary,omitempty"`
	// Seed is its input to rendezvous hashing, which all attachments of a process share.
	Seed uint64 `json:"seed,omitempty"`

	node uint64
	// assumed is set if it stands for the handlers of a node whose Report has not arrived.
	// Only its state version is known.
	assumed bool
}

// processID returns the ID that all attachments of the process have in common.
func (p *process) processID() uint64 { return cmp.Or(p.Primary, p.ID) }

// Deployment summarizes the builds that are attached for a kind in the whole cluster. It is zero if there are none.
type Deployment struct {
	// StateVersions lists the distinct versions that the builds write, in ascending order. It must not be modified.
	StateVersions []uint32
	// Profiles is a fingerprint of the builds' distinct declarations. It is the same on all nodes and after a restart.
	Profiles uint64
	// LastAttach increases whenever a handler attaches.
	LastAttach uint64
	// FoldID identifies the fold on a node that refolds, and is 0 on any other. States that were computed under another
	// ID are invalid. An ID outlasts a handler, or a restart of the node, only with a FoldChecker.
	FoldID uint64
	// IsCheckingFold is set until a FoldChecker has determined the FoldID of a new handler.
	IsCheckingFold bool
	// HasProtobufStates is set if a build describes its state, or if messages are registered for the kind, with or
	// without a build.
	HasProtobufStates bool
}

// add adds a process with its profile to a fleet that is being built.
func (f *fleet) add(proc process, p *profile) {
	f.processes = append(f.processes, proc)
	f.hasSecondaries = f.hasSecondaries || proc.Primary != 0
	f.HasProtobufStates = f.HasProtobufStates || proc.States == describedStates
	if f.hasProfile(p.ID) {
		return
	}
	f.profiles = append(f.profiles, p)
	f.Profiles += p.ID
	f.compareTypes(p)
	if at, found := slices.BinarySearch(f.StateVersions, p.Version); !found {
		f.StateVersions = slices.Insert(f.StateVersions, at, p.Version)
	}
}

// hasProfile reports whether any process has the profile with an ID.
func (f *fleet) hasProfile(id uint64) bool {
	return slices.ContainsFunc(f.profiles, func(p *profile) bool { return p.ID == id })
}

// hasNode reports whether any process is attached to a node.
func (f *fleet) hasNode(node uint64) bool {
	return slices.ContainsFunc(f.processes, func(p process) bool { return p.node == node })
}

// isAttached reports whether a process has an attachment to a node.
func (f *fleet) isAttached(processID, node uint64) bool {
	return slices.ContainsFunc(f.processes, func(p process) bool { return p.node == node && p.processID() == processID })
}

// owner returns the default owner of an entity. It first chooses a process, by the same hash as kind.choose, so that
// each gets its share wherever it is attached. The owner is the leader if that process is attached there, and otherwise
// the node of its primary attachment.
func (f *fleet) owner(key string, leader uint64) uint64 {
	hash := hashOf(key)
	var best *process
	var bestScore uint64
	for i := range f.processes {
		p := &f.processes[i]
		score := mix(hash ^ p.Seed)
		if best == nil || score > bestScore || (score == bestScore && p.isPreferredTo(best, leader)) {
			best, bestScore = p, score
		}
	}
	return best.node
}

// isPreferredTo orders the attachments of one process, in the same way on all nodes.
func (p *process) isPreferredTo(other *process, leader uint64) bool {
	if p.node == leader || other.node == leader {
		return p.node == leader
	}
	return cmp.Or(cmp.Compare(p.Primary, other.Primary), cmp.Compare(p.ID, other.ID)) < 0
}

// supports reports whether any build accepts a command.
func (f *fleet) supports(command string) bool {
	return slices.ContainsFunc(f.profiles, func(p *profile) bool { return p.supports(command) })
}

// builds returns the distinct names of the known builds.
func (f *fleet) builds() (names []string) {
	for _, p := range f.processes {
		if !p.assumed && !slices.Contains(names, p.Build) {
			names = append(names, p.Build)
		}
	}
	return names
}

// leavesNoChoice reports whether no node can serve a call better than the entity's default owner.
func (f *fleet) leavesNoChoice(owner uint64) bool {
	return len(f.profiles) == 0 || (len(f.profiles) == 1 && f.hasNode(owner))
}

// rank orders the candidates for a call. Its fields are in order of importance, and lower values are better.
type rank struct {
	loss         loss
	unresponsive bool
	otherVersion bool   // it does not write the state version that the caller prefers
	moves        bool   // the entity would leave its current handler, or its default owner
	score        uint64 // for rendezvous hashing, so that a joining or leaving handler moves only its own keys
}

// beats reports whether r fits and is better than o.
func (r rank) beats(o rank) bool {
	switch {
	case r.loss != o.loss || r.loss == lossUnfit:
		return r.loss < o.loss
	case r.unresponsive != o.unresponsive:
		return o.unresponsive
	case r.otherVersion != o.otherVersion:
		return o.otherVersion
	case r.moves != o.moves:
		return o.moves
	}
	return r.score < o.score
}

// route returns the process that best fits all the given calls for one entity, or nil if none fits. Among equals it
// prefers those of the entity's default owner.
func (f *fleet) route(owner uint64, calls ...*Call) (best *process) {
	hash := hashOf(calls[0].Key)
	bestRank := rank{loss: lossUnfit}
	for _, p := range f.profiles {
		r := rank{loss: f.totalLoss(p, calls), otherVersion: calls[0].prefersOtherVersion(p)}
		for i := range f.processes {
			candidate := &f.processes[i]
			r.moves = candidate.node != owner
			r.score = mix(hash ^ candidate.ID)
			if candidate.Profile == p.ID && r.beats(bestRank) {
				best, bestRank = candidate, r
			}
		}
	}
	return best
}

// totalLoss returns the sum of a profile's losses for several calls.
func (f *fleet) totalLoss(p *profile, calls []*Call) (total loss) {
	for _, call := range calls {
		one := f.untypedLoss(p, call.requirements())
		if one == lossUnfit {
			return lossUnfit
		}
		total += one
		if !f.confinesTypes {
			total += f.typeLoss(p, call.requirements())
		}
	}
	return total
}

// mayWriteUnreadable reports whether any build declares an event version that reader cannot load.
func (f *fleet) mayWriteUnreadable(reader *profile) bool {
	return slices.ContainsFunc(f.profiles, func(writer *profile) bool {
		return writer.ID != reader.ID && reader.unreadable(writer.eventVersions(), f.migrations) != nil
	})
}

// rollbackLimits describes what attached builds cannot read: the events that are stored, and the events and values
// that another build may write.
func (f *fleet) rollbackLimits() (limits []string) {
	for _, p := range f.processes {
		if p.Unreadable != "" {
			limits = append(limits, fmt.Sprintf("%s cannot read stored events: %s", f.describe(p.Profile), p.Unreadable))
		}
	}
	for _, reader := range f.profiles {
		for _, writer := range f.profiles {
			if missing := reader.unreadable(writer.eventVersions(), f.migrations); missing != nil {
				limits = append(limits, f.describeLimit(reader, writer, formatVersions(missing)))
			}
		}
	}
	limits = append(limits, f.valueLimits()...)
	slices.Sort(limits)
	return slices.Compact(limits)
}

func (f *fleet) describeLimit(reader, writer *profile, unreadable string) string {
	return fmt.Sprintf("%s cannot read %s, which %s may write", f.describe(reader.ID), unreadable, f.describe(writer.ID))
}

// describe names the builds that have a profile, for a message. A build without a name is identified by its processes.
func (f *fleet) describe(profile uint64) string {
	var names []string
	for _, p := range f.processes {
		if p.Profile == profile {
			names = append(names, cmp.Or(p.Build, "of process "+p.Name))
		}
	}
	slices.Sort(names)
	return "build " + joinTruncated(slices.Compact(names))
}
