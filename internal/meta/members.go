package meta

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// Member is a node of the cluster, as it described itself last.
type Member struct {
	// Node names it to people. Replica is its number in every group: a folder that was lost and made anew has another.
	Node    string `json:"node"`
	Replica uint64 `json:"replica"`
	// Where other nodes and clients reach it: HOST:PORT.
	Peer string `json:"peer"`
	GRPC string `json:"grpc,omitempty"`
	HTTP string `json:"http,omitempty"`
	// Zone is what fails together with it; empty: unknown.
	Zone    string `json:"zone,omitempty"`
	Version string `json:"version,omitempty"`
	// Feature is the highest feature level that it can follow.
	Feature uint32 `json:"feature,omitempty"`
	// Draining: it shall lead nothing and get no new replica.
	Draining bool `json:"draining,omitempty"`
	// Stopping: it is about to stop and leads nothing until it is back.
	Stopping bool      `json:"stopping,omitempty"`
	Joined   time.Time `json:"joined"`
}

// Leads tells whether the node may lead.
func (m *Member) Leads() bool { return !m.Draining && !m.Stopping }

// Shard is a log of the cluster and where its replicas shall be.
type Shard struct {
	Number uint32 `json:"number"`
	// Initial are the voters that its group began with: a new replica opens its log with them, and learns what changed from the log.
	Initial []uint64 `json:"initial"`
	// Replicas are the replicas it shall have; the group's own configuration follows.
	Replicas []uint64 `json:"replicas"`
	// Factor is how many replicas it shall have once there are nodes enough.
	Factor int `json:"factor"`
	// Leader is the replica that shall lead when nothing speaks against it; 0: any.
	Leader uint64 `json:"leader,omitempty"`
	// Pinned tells that somebody chose the leader by hand: it is not moved for the sake of balance.
	Pinned  bool      `json:"pinned,omitempty"`
	Created time.Time `json:"created"`
	// Lost: somebody accepted that events may be lost, because too many replicas are. Survivor is the one that goes on with what it has; 0: it
	// is still to be found.
	Lost     bool   `json:"lost,omitempty"`
	Survivor uint64 `json:"survivor,omitempty"`
	// History and Forks say how the shard's log was forked by forced recoveries; 0 and none: never.
	History uint64 `json:"history,omitempty"`
	Forks   []Fork `json:"forks,omitempty"`
}

// Fork is where a forced recovery left an older history: what it had up to Offset is in the log, what came after is not.
type Fork struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
}

// removal takes a member out of the cluster.
type removal struct {
	Node string `json:"node"`
	// Replica guards against removing another node that got the same name since; 0: any.
	Replica uint64 `json:"replica,omitempty"`
	// Checked are the groups that can do without it, the meta group being 0. A shard that was placed there since is none of them. Empty: it
	// does not matter.
	Checked []uint32 `json:"checked,omitempty"`
	// Places are where the replicas of the checked shards were to be when that was found out. If others than removed nodes have lost theirs
	// since, the shard may be left to this one.
	Places map[uint32][]uint64 `json:"places,omitempty"`
}

// rescue says that a shard may lose events, and who goes on with it; or that it need not.
type rescue struct {
	Shard    uint32 `json:"shard"`
	Lost     bool   `json:"lost,omitempty"`
	Survivor uint64 `json:"survivor,omitempty"`
}

// drain sets or ends a member's draining.
type drain struct {
	Node string `json:"node"`
	On   bool   `json:"on"`
}

// putMember takes in a node, or a node's newer description of itself.
func (s *state) putMember(m *Member) error {
	was, known := s.Members[m.Node]
	if _, gone := s.Gone[m.Replica]; gone {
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
	s.came(m.Node)
	return nil
}

func (s *state) removeMember(r *removal) error {
	was, known := s.Members[r.Node]
	if _, expected := s.Expected[r.Node]; expected && !known {
		s.came(r.Node)
		return nil
	}
	if !known || r.Replica != 0 && r.Replica != was.Replica {
		return errs.New(errs.NotFound, "node %s not found in the cluster", r.Node).With("node", r.Node)
	}
	for number, sh := range s.Shards {
		changed := !slices.Contains(r.Checked, number) || slices.ContainsFunc(r.Places[number], func(id uint64) bool {
			return s.Gone[id] == "" && !slices.Contains(sh.Replicas, id)
		})
		if s.Feature >= FeatureLayouts && len(r.Checked) > 0 && slices.Contains(sh.Replicas, was.Replica) && changed {
			return errs.New(errs.Busy, "shard placement on node %s changed concurrently; retry", r.Node).With("node", r.Node)
		}
	}
	s.Members = maps.Clone(s.Members)
	delete(s.Members, r.Node)
	s.Gone = maps.Clone(s.Gone)
	if s.Gone == nil {
		s.Gone = map[uint64]string{}
	}
	s.Gone[was.Replica] = r.Node
	return nil
}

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

// putShard declares a shard, which limit is for, or places one anew in the place of what it was judged on. An older member does not
// know that judgement: it counts from the level on that brings it.
func (s *state) putShard(sh *Shard, limit int, judged []uint64) error {
	next := *sh
	was, known := s.Shards[sh.Number]
	switch {
	case known && len(judged) > 0 && s.Feature >= FeatureLayouts && (!slices.Equal(was.Replicas, judged) || was.Factor != sh.Factor):
		return errs.New(errs.Conflict, "placement of shard %d changed concurrently; retry", sh.Number)
	case s.Feature >= FeatureLayouts && slices.ContainsFunc(sh.Replicas, func(id uint64) bool { return s.Gone[id] != "" && !slices.Contains(was.Replicas, id) }):
		return errs.New(errs.Conflict, "a node chosen for shard %d was removed concurrently; retry", sh.Number)
	case known && limit > 0:
		return errs.New(errs.Conflict, "shard %d already exists; retry", sh.Number)
	case !known && limit > 0 && len(s.Shards) >= limit:
		return errs.New(errs.TooLarge, "cluster has reached the limit of %d shards", len(s.Shards)).With("limit", "shards")
	case known:
		if next.History == 0 {
			next.History, next.Forks = was.History, was.Forks
		}
		if next.Lost, next.Survivor = was.Lost, was.Survivor; next.History != was.History { // it goes on, in another one
			next.Lost, next.Survivor = false, 0
		}
		next.Initial, next.Factor, next.Created = was.Initial, was.Factor, was.Created
	}
	s.Shards = maps.Clone(s.Shards)
	if s.Shards == nil {
		s.Shards = map[uint32]Shard{}
	}
	s.Shards[sh.Number] = next
	return nil
}

// replicateShard places a shard anew for another number of replicas than it had.
func (s *state) replicateShard(sh *Shard, judged []uint64) error {
	was, known := s.Shards[sh.Number]
	if !known {
		return errs.New(errs.NotFound, "shard %d not found", sh.Number).With("field", "shard")
	}
	if slices.ContainsFunc(sh.Replicas, func(id uint64) bool { return s.Gone[id] != "" }) { // it may be the only one that was to stay
		return errs.New(errs.Conflict, "a node chosen for shard %d was removed concurrently; retry", sh.Number)
	}
	placed := *sh
	placed.Factor = was.Factor
	if err := s.putShard(&placed, 0, judged); err != nil {
		return err
	}
	placed = s.Shards[sh.Number]
	placed.Factor = sh.Factor
	s.Shards[sh.Number] = placed // putShard has made a map of its own
	return nil
}

func (s *state) rescueShard(r *rescue) error {
	sh, known := s.Shards[r.Shard]
	if !known {
		return errs.New(errs.NotFound, "shard %d not found", r.Shard).With("field", "shard")
	}
	sh.Lost, sh.Survivor = r.Lost, r.Survivor
	s.Shards = maps.Clone(s.Shards)
	s.Shards[r.Shard] = sh
	return nil
}

// raise lets the cluster use a feature level, when every member can.
func (s *state) raise(level uint32) error {
	for _, m := range s.Members {
		if m.Feature < level {
			return errs.New(errs.Unsupported, "node %s (version %s) supports only feature level %d; upgrade it first", m.Node, m.Version, m.Feature).With("node", m.Node)
		}
	}
	s.Feature = max(s.Feature, level)
	return nil
}

// Members lists the nodes in the order of their names.
func (m *Meta) Members() []Member {
	st := m.state.Load()
	return slices.SortedFunc(maps.Values(st.Members), func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
}

// Size is how many nodes the cluster has.
func (m *Meta) Size() int { return len(m.state.Load().Members) }

// Member finds a node by its replica number.
func (m *Meta) Member(replica uint64) (Member, bool) {
	for _, o := range m.state.Load().Members {
		if o.Replica == replica {
			return o, true
		}
	}
	return Member{}, false
}

// Gone tells whether a replica was removed from the cluster, and which node it was.
func (m *Meta) Gone(replica uint64) (node string, gone bool) {
	node, gone = m.state.Load().Gone[replica]
	return node, gone
}

// Removed names the nodes that were removed from the cluster and are not members again.
func (m *Meta) Removed() []string {
	st := m.state.Load()
	var nodes []string
	for _, node := range st.Gone {
		if _, back := st.Members[node]; !back {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Shards lists the shards in the order of their numbers.
func (m *Meta) Shards() []Shard {
	st := m.state.Load()
	return slices.SortedFunc(maps.Values(st.Shards), func(a, b Shard) int { return cmp.Compare(a.Number, b.Number) })
}

// Shard gives a shard by its number.
func (m *Meta) Shard(number uint32) (Shard, bool) {
	s, ok := m.state.Load().Shards[number]
	return s, ok
}

// Feature is the level that every member of the cluster follows.
func (m *Meta) Feature() uint32 { return m.state.Load().Feature }
