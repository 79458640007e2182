package meta

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Member is a node of the cluster, as it last registered.
type Member struct {
	// Node is the node's name. Replica is its ID in every Raft group; a recreated data directory gets a new one.
	Node    string `json:"node"`
	Replica uint64 `json:"replica"`
	// Peer, GRPC and HTTP are the HOST:PORT addresses for other nodes and for clients.
	Peer string `json:"peer"`
	GRPC string `json:"grpc,omitempty"`
	HTTP string `json:"http,omitempty"`
	// Zone is the node's failure domain, or empty if unknown.
	Zone    string `json:"zone,omitempty"`
	Version string `json:"version,omitempty"`
	// Feature is the highest feature level that the node supports.
	Feature uint32 `json:"feature,omitempty"`
	// Draining is set if the node should lead no group and receive no new replicas.
	Draining bool `json:"draining,omitempty"`
	// Stopping is set while the node shuts down. It leads no group until it has restarted.
	Stopping bool      `json:"stopping,omitempty"`
	Joined   time.Time `json:"joined"`
}

// CanLead reports whether the node is eligible for leadership.
func (m *Member) CanLead() bool { return !m.Draining && !m.Stopping }

// Shard is the desired placement of one shard.
type Shard struct {
	Number uint32 `json:"number"`
	// Initial lists the group's initial voters. A new replica opens its log with them and learns later changes from the
	// log.
	Initial []uint64 `json:"initial"`
	// Replicas is the desired replica set, to which the group's Raft configuration converges.
	Replicas []uint64 `json:"replicas"`
	// Factor is the desired number of replicas, once there are enough nodes.
	Factor int `json:"factor"`
	// Leader is the preferred leader, or 0 if there is no preference.
	Leader uint64 `json:"leader,omitempty"`
	// Pinned is set if an operator chose the leader. Rebalancing does not move it.
	Pinned  bool      `json:"pinned,omitempty"`
	Created time.Time `json:"created"`
	// LossAccepted is set if an operator has accepted data loss because too many replicas are lost. Survivor is the
	// replica from which the shard continues, or 0 until it is chosen.
	LossAccepted bool   `json:"lost,omitempty"`
	Survivor     uint64 `json:"survivor,omitempty"`
	// History and Forks record the forks of the shard's log by forced recoveries. Both are zero if there were none.
	History uint64 `json:"history,omitempty"`
	Forks   []Fork `json:"forks,omitempty"`
	// CompressByDefault makes release 0.7 compress segments without being configured to. It is preserved for a rollback.
	CompressByDefault bool `json:"compress,omitempty"`
	// CreatedLevel, on the first shard, is the highest feature level of the release that created the cluster. It is 0
	// if release 0.5 or earlier has run the cluster.
	CreatedLevel uint32 `json:"created_level,omitempty"`
}

// Fork is the point at which a forced recovery left an older history. The log contains that history's events up to
// Offset, but no later ones.
type Fork struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Recorded is the recorded time at Offset, and Forked is the time of the recovery, both in Unix nanoseconds. They
	// are 0 if an older release has written the fork.
	Recorded int64 `json:"recorded,omitempty"`
	Forked   int64 `json:"forked,omitempty"`
}

// removal is the command that removes a member.
type removal struct {
	Node string `json:"node"`
	// Replica, if not 0, guards against removing another node that has since taken the same name.
	Replica uint64 `json:"replica,omitempty"`
	// Checked lists the groups that were verified to tolerate the removal; 0 is the meta group. The removal fails if
	// another shard has since been placed on the node. An empty list disables this check.
	Checked []uint32 `json:"checked,omitempty"`
	// Placements holds the desired replicas of the checked shards at the time of the check. If a shard has since lost a
	// replica other than on a removed node, it may now depend on this node.
	Placements map[uint32][]uint64 `json:"places,omitempty"`
}

// rescue is the command that sets a shard's LossAccepted and Survivor fields.
type rescue struct {
	Shard        uint32 `json:"shard"`
	LossAccepted bool   `json:"lost,omitempty"`
	Survivor     uint64 `json:"survivor,omitempty"`
}

// drain is the command that starts or stops draining a member.
type drain struct {
	Node string `json:"node"`
	On   bool   `json:"on"`
}

// putMember adds a node or updates its description.
func (s *state) putMember(m *Member) error {
	was, known := s.Members[m.Node]
	if _, gone := s.Removed[m.Replica]; gone {
		return errs.New(errs.Exists, "node %s was removed from the cluster; it can rejoin as a new node with an empty data directory", m.Node).With("node", m.Node).With("removed", "true")
	}
	if known && was.Replica != m.Replica {
		return errs.New(errs.Exists, "node %s already exists with a different data directory; remove it first (gesta cluster remove %s), or use a different --node-id", m.Node, m.Node).With("node", m.Node)
	}
	if m.Feature < s.Feature {
		return errs.New(errs.Unsupported, "cluster uses feature level %d, but node %s supports only %d; upgrade it", s.Feature, m.Node, m.Feature).With("node", m.Node)
	}
	for _, o := range s.Members {
		if o.Node != m.Node && o.Replica == m.Replica {
			return errs.New(errs.Exists, "nodes %s and %s have the same data directory ID; start the new node with an empty directory, not a copy", o.Node, m.Node).With("node", m.Node)
		}
	}
	next := *m
	if known {
		next.Joined, next.Draining = was.Joined, was.Draining
	}
	s.Members = maps.Clone(s.Members)
	if s.Members == nil {
		s.Members = map[string]Member{}
	}
	s.Members[m.Node] = next
	s.clearExpected(m.Node)
	return nil
}

// removeMember removes a member or an expected node. A member's replica ID is remembered, so that it cannot rejoin.
func (s *state) removeMember(r *removal) error {
	was, known := s.Members[r.Node]
	if _, expected := s.Expected[r.Node]; expected && !known {
		s.clearExpected(r.Node)
		return nil
	}
	if !known || r.Replica != 0 && r.Replica != was.Replica {
		return errs.New(errs.NotFound, "node %s not found in the cluster", r.Node).With("node", r.Node)
	}
	for number, sh := range s.Shards {
		changed := !slices.Contains(r.Checked, number) || slices.ContainsFunc(r.Placements[number], func(id uint64) bool {
			return s.Removed[id] == "" && !slices.Contains(sh.Replicas, id)
		})
		if s.Feature >= levelPlacementChecks && len(r.Checked) > 0 && slices.Contains(sh.Replicas, was.Replica) && changed {
			return errs.New(errs.Busy, "shard placement on node %s changed concurrently; retry", r.Node).With("node", r.Node)
		}
	}
	s.Members = maps.Clone(s.Members)
	delete(s.Members, r.Node)
	s.Removed = maps.Clone(s.Removed)
	if s.Removed == nil {
		s.Removed = map[uint64]string{}
	}
	s.Removed[was.Replica] = r.Node
	return nil
}

// drainMember sets or clears a member's Draining flag.
func (s *state) drainMember(d *drain) error {
	was, known := s.Members[d.Node]
	if !known {
		return errs.New(errs.NotFound, "node %s not found in the cluster", d.Node).With("node", d.Node)
	}
	was.Draining = d.On
	s.Members = maps.Clone(s.Members)
	s.Members[d.Node] = was
	return nil
}

// putShard creates a shard, subject to limit, or changes its placement if its replicas still equal expected.
func (s *state) putShard(sh *Shard, limit int, expected []uint64) error {
	next := *sh
	was, known := s.Shards[sh.Number]
	switch {
	case known && len(expected) > 0 && s.Feature >= levelPlacementChecks && (!slices.Equal(was.Replicas, expected) || was.Factor != sh.Factor):
		return errs.New(errs.Conflict, "placement of shard %d changed concurrently; retry", sh.Number)
	case s.Feature >= levelPlacementChecks && slices.ContainsFunc(sh.Replicas, func(id uint64) bool { return s.Removed[id] != "" && !slices.Contains(was.Replicas, id) }):
		return errs.New(errs.Conflict, "a node chosen for shard %d was removed concurrently; retry", sh.Number)
	case known && limit > 0:
		return errs.New(errs.Conflict, "shard %d was created concurrently; retry to add another shard", sh.Number)
	case !known && limit > 0 && len(s.Shards) >= limit:
		return errs.New(errs.TooLarge, "cluster has reached the limit of %d shards", len(s.Shards)).With("limit", "shards")
	case known:
		if next.History == 0 {
			next.History, next.Forks = was.History, was.Forks
		}
		// A new history completes the rescue.
		if next.LossAccepted, next.Survivor = was.LossAccepted, was.Survivor; next.History != was.History {
			next.LossAccepted, next.Survivor = false, 0
		}
		next.Initial, next.Factor, next.Created = was.Initial, was.Factor, was.Created
		next.CompressByDefault = was.CompressByDefault
		next.CreatedLevel = was.CreatedLevel
	}
	s.Shards = maps.Clone(s.Shards)
	if s.Shards == nil {
		s.Shards = map[uint32]Shard{}
	}
	s.Shards[sh.Number] = next
	return nil
}

// replicateShard changes a shard's placement and replication factor.
func (s *state) replicateShard(sh *Shard, expected []uint64) error {
	was, known := s.Shards[sh.Number]
	if !known {
		return errs.New(errs.NotFound, "shard %d not found", sh.Number).With("field", "shard")
	}
	// It may be the only replica that was meant to stay.
	if slices.ContainsFunc(sh.Replicas, func(id uint64) bool { return s.Removed[id] != "" }) {
		return errs.New(errs.Conflict, "a node chosen for shard %d was removed concurrently; retry", sh.Number)
	}
	placed := *sh
	placed.Factor = was.Factor
	if err := s.putShard(&placed, 0, expected); err != nil {
		return err
	}
	placed = s.Shards[sh.Number]
	placed.Factor = sh.Factor
	s.Shards[sh.Number] = placed // putShard has already cloned the map
	return nil
}

// rescueShard sets a shard's LossAccepted and Survivor fields.
func (s *state) rescueShard(r *rescue) error {
	sh, known := s.Shards[r.Shard]
	if !known {
		return errs.New(errs.NotFound, "shard %d not found", r.Shard).With("field", "shard")
	}
	sh.LossAccepted, sh.Survivor = r.LossAccepted, r.Survivor
	s.Shards = maps.Clone(s.Shards)
	s.Shards[r.Shard] = sh
	return nil
}

// raiseFeatureLevel raises the feature level if every member supports it.
func (s *state) raiseFeatureLevel(level uint32) error {
	for _, m := range s.Members {
		if m.Feature < level {
			return errs.New(errs.Unsupported, "node %s (version %s) supports only feature level %d; upgrade it first", m.Node, m.Version, m.Feature).With("node", m.Node)
		}
	}
	s.Feature = max(s.Feature, level)
	return nil
}
