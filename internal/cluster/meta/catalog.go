package meta

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/seglog"
)

// catalog publishes the latest applied state and answers all reads from it. Reads take no lock, because a state is
// immutable. The catalog has one writer at a time: the Raft loop or, after that has stopped, Meta.fetchFromLeader.
type catalog struct {
	// enforcedByDefault is Options.AccessEnforced: access control is enforced until its mode is set explicitly.
	enforcedByDefault bool

	state atomic.Pointer[state]

	// watchMu guards the channels below. No other lock is acquired while it is held.
	watchMu sync.Mutex
	// resourcesChanged is closed and replaced whenever the resources change.
	resourcesChanged chan struct{}
	topicsChanged    chan struct{} // likewise for the set of topics
	timersChanged    chan struct{} // likewise for Timers and CanHaveTimers
	levelChanged     chan struct{} // likewise for the feature level
}

// setState publishes a new state, and wakes the waiters for the parts that have changed.
func (c *catalog) setState(next *state) {
	next.summarize()
	was := c.state.Swap(next)
	if was == nil || was.Timers != next.Timers || was.canHaveTimers() != next.canHaveTimers() {
		c.watchMu.Lock()
		broadcast(&c.timersChanged)
		c.watchMu.Unlock()
	}
	if was == nil || was.Feature != next.Feature {
		c.watchMu.Lock()
		broadcast(&c.levelChanged)
		c.watchMu.Unlock()
	}
	resourcesChanged := was == nil || was.ResourcesIndex != next.ResourcesIndex
	laid := was == nil || was.TopicsIndex != next.TopicsIndex || was.Topics.Len() != next.Topics.Len()
	if !resourcesChanged && !laid {
		return
	}
	c.watchMu.Lock()
	defer c.watchMu.Unlock()
	if resourcesChanged {
		broadcast(&c.resourcesChanged)
	}
	if laid {
		broadcast(&c.topicsChanged)
	}
}

// broadcast closes the current channel and replaces it with a new one.
func broadcast(c *chan struct{}) {
	if *c != nil {
		close(*c)
	}
	*c = make(chan struct{})
}

// applyEntry applies an entry's command unless the state already includes it. rejection is the result for the proposer.
func (c *catalog) applyEntry(e replica.Entry) (rejection, err error) {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 || e.Index <= c.state.Load().Index {
		return nil, nil
	}
	w := seglog.WalkRecords(e.Data)
	for w.Next() {
		next, no, err := c.state.Load().apply(e.Index, w.Payload())
		if err != nil {
			return nil, err
		}
		rejection = no
		c.setState(next)
	}
	return rejection, w.Err()
}

// Topic returns a topic by name.
func (c *catalog) Topic(name string) (Topic, bool) {
	return c.state.Load().Topics.Get(name)
}

// Topics returns a page of topics, sorted by name.
func (c *catalog) Topics(prefix, after string, limit int) ([]Topic, bool) {
	return page(c.state.Load().Topics, prefix, after, limit)
}

// TopicNames returns the names of all topics, sorted.
func (c *catalog) TopicNames() []string { return c.state.Load().Topics.Keys() }

// ShardsOf returns the shards that store a topic, or nil if the topic does not exist.
func (c *catalog) ShardsOf(topic string) []uint32 {
	if t, ok := c.Topic(topic); ok {
		return t.shards()
	}
	return nil
}

// TopicCount returns the number of topics.
func (c *catalog) TopicCount() int { return c.state.Load().Topics.Len() }

// Used reports whether a topic is marked as used, which blocks DeleteTopic.
func (c *catalog) Used(topic []byte) bool { return c.state.Load().Topics.AtBytes(topic).Used }

// Reserved reports whether only a topic's entity handler may append to it. It does not allocate, because every append
// calls it.
func (c *catalog) Reserved(topic []byte) bool {
	s := c.state.Load()
	return s.Resources.Len() > 0 && s.Topics.AtBytes(topic).Reserved
}

// KafkaBackedTopics returns the shard of every Kafka-backed topic, or nil if there are none. The caller must not modify
// the map.
func (c *catalog) KafkaBackedTopics() map[string]uint32 { return c.state.Load().summary.kafkaBacked }

// DroppedTopics returns the deleted topics whose events have not been removed yet, and the shards that still have some.
// The caller must not modify the map.
func (c *catalog) DroppedTopics() map[string][]uint32 { return c.state.Load().summary.deleting }

// Cursor returns a cursor by name.
func (c *catalog) Cursor(name string) (Cursor, bool) {
	return c.state.Load().Cursors.Get(name)
}

// Cursors returns a page of the cursors with the given prefix, sorted by name.
func (c *catalog) Cursors(prefix, after string, limit int) ([]Cursor, bool) {
	return page(c.state.Load().Cursors, prefix, after, limit)
}

// Resources returns the resources of a kind, sorted by name, and the current resource version. An empty kind selects
// all. The channel is closed when any resource is changed, paused or resumed.
func (c *catalog) Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	s, changed := c.watchResources()
	return listResources(s.Resources, kind), s.ResourceVersion, changed
}

// ResourceMap is like Resources for callers that process only the changes, using ordered.Diff.
func (c *catalog) ResourceMap() (all ordered.Map[resource.Resource], changed <-chan struct{}) {
	s, changed := c.watchResources()
	return s.Resources, changed
}

// watchResources returns the state, and a channel that is closed when its resources change.
func (c *catalog) watchResources() (*state, <-chan struct{}) {
	c.watchMu.Lock()
	changed := c.resourcesChanged
	c.watchMu.Unlock()
	return c.state.Load(), changed // Load the state after the channel, so that no change is missed.
}

// HasResourceID reports whether a resource has the given ID.
func (c *catalog) HasResourceID(id string) bool {
	return c.state.Load().summary.resourceIDs.counts.Has(id)
}

// Resource returns a resource by kind and name.
func (c *catalog) Resource(kind, name string) (resource.Resource, bool) {
	return c.state.Load().Resources.Get(ref{kind, name}.key())
}

// ResourceVersion returns the resource version that is applied locally. It does not allocate, because every append
// calls it.
func (c *catalog) ResourceVersion() uint64 { return c.state.Load().ResourceVersion }

// ResourcesIndex returns the last entry applied locally that has changed the resources or the access-control state.
func (c *catalog) ResourcesIndex() uint64 { return c.state.Load().ResourcesIndex }

// Plan returns the effects that an application would have on the current resources.
func (c *catalog) Plan(a resource.ChangeSet) ([]resource.Effect, uint64, error) {
	s := *c.state.Load()
	effects, err := s.applyResources(&a)
	return effects, s.ResourceVersion, err
}

// Access returns the cluster's access-control state, other than the rules, which are resources. A change to it closes
// the channel that Resources returns.
func (c *catalog) Access() authz.State {
	s := c.state.Load().Access
	s.Enforced = s.Enforced || c.enforcedByDefault && s.ModeChanged.IsZero()
	return s
}

// Members returns the cluster's nodes, sorted by name.
func (c *catalog) Members() []Member {
	st := c.state.Load()
	return slices.SortedFunc(maps.Values(st.Members), func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
}

// MemberCount returns the number of nodes in the cluster.
func (c *catalog) MemberCount() int { return len(c.state.Load().Members) }

// Member returns a node by its replica ID.
func (c *catalog) Member(replica uint64) (Member, bool) {
	for _, o := range c.state.Load().Members {
		if o.Replica == replica {
			return o, true
		}
	}
	return Member{}, false
}

// RemovedReplica reports whether a replica was removed from the cluster, and returns its node's name.
func (c *catalog) RemovedReplica(replica uint64) (node string, gone bool) {
	node, gone = c.state.Load().Removed[replica]
	return node, gone
}

// RemovedNodes returns the names of the nodes that were removed and have not rejoined.
func (c *catalog) RemovedNodes() []string {
	st := c.state.Load()
	var nodes []string
	for _, node := range st.Removed {
		if _, rejoined := st.Members[node]; !rejoined {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// ExpectedNodes returns the expected nodes, sorted by name.
func (c *catalog) ExpectedNodes() []ExpectedNode {
	return slices.SortedFunc(maps.Values(c.state.Load().Expected), func(a, b ExpectedNode) int { return cmp.Compare(a.Node, b.Node) })
}

// ExpectedNode returns an expected node by name.
func (c *catalog) ExpectedNode(node string) (ExpectedNode, bool) {
	e, ok := c.state.Load().Expected[node]
	return e, ok
}

// NodeAt returns the name of the member or expected node that has an address, or "" if there is none.
func (c *catalog) NodeAt(peer string) string { return c.state.Load().nodeAt(peer) }

// Shards returns the shards, sorted by number.
func (c *catalog) Shards() []Shard {
	st := c.state.Load()
	return slices.SortedFunc(maps.Values(st.Shards), func(a, b Shard) int { return cmp.Compare(a.Number, b.Number) })
}

// Shard returns a shard by its number.
func (c *catalog) Shard(number uint32) (Shard, bool) {
	s, ok := c.state.Load().Shards[number]
	return s, ok
}

// FeatureLevel returns the cluster's feature level.
func (c *catalog) FeatureLevel() uint32 { return c.state.Load().Feature }

// WatchFeatureLevel returns the cluster's feature level, and a channel that is closed when it changes.
func (c *catalog) WatchFeatureLevel() (level uint32, changed <-chan struct{}) {
	c.watchMu.Lock()
	changed = c.levelChanged
	c.watchMu.Unlock()
	return c.FeatureLevel(), changed // Load the state after the channel, so that no change is missed.
}

// IsUpgraded reports whether the cluster has level 12, from which no member can run release 0.7. Whatever that release
// would misread waits for it.
func (c *catalog) IsUpgraded() bool { return c.FeatureLevel() >= MaxFeatureLevel }

// SupportedFeatureLevel returns the highest feature level that every member supports, or 0 if there are no members.
func (c *catalog) SupportedFeatureLevel() uint32 {
	members := c.Members()
	if len(members) == 0 {
		return 0
	}
	return slices.MinFunc(members, func(a, b Member) int { return cmp.Compare(a.Feature, b.Feature) }).Feature
}
