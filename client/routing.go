package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/partition"
)

const (
	// maxTopicLookups limits the topics that are looked up in one cluster refresh.
	maxTopicLookups = 32
	// topicCacheTTL is how long a topic's layout is cached. A topic never moves, but it can be deleted and recreated on
	// other shards. A missing topic is looked up on every refresh, because the next append creates it.
	topicCacheTTL = time.Minute
)

// lanes routes appends. The default lane targets the node that leads the most shards. If several nodes lead shards,
// there is also one lane for each of them. Routing is only an optimization, because any node forwards an append to the
// shard's leader.
type lanes struct {
	client      *Client
	defaultLane *lane
	all         atomic.Pointer[[]*lane]      // includes defaultLane; extended only by a cluster refresh
	routes      atomic.Pointer[routingTable] // nil if one node leads all shards or the leaders are unknown
	mu          sync.Mutex                   // guards the fields below
	wanted      map[string]struct{}          // topics to look up
	closed      bool
}

// routingTable maps streams to lanes. It is immutable.
type routingTable struct {
	lanes  map[uint32]*lane // by shard
	topics map[string]*topicLayout
}

// topicLayout lists the shards of a topic.
type topicLayout struct {
	shards    []uint32 // empty if the topic does not exist
	fetchedAt time.Time
	used      atomic.Bool // used since the last lookup
}

func newLanes(c *Client) *lanes {
	s := &lanes{client: c, defaultLane: newLane(c, &appendRPC), wanted: map[string]struct{}{}}
	s.all.Store(&[]*lane{s.defaultLane})
	return s
}

// lane returns the lane for a commit. If one of its streams has calls from Client.Start in flight, it returns their
// lane and ordered is true. Otherwise it returns the lane to the shard's leader.
func (ls *lanes) lane(ctx context.Context, streams []Append) (l *lane, ordered bool) {
	for _, one := range *ls.all.Load() {
		if one.queueCount.Load() == 0 || !one.ordered(streams) {
			continue
		}
		if l == nil {
			l = one
			continue
		}
		one.waitForStreams(ctx, streams) // the streams are on different lanes after a leader change
	}
	if l != nil {
		return l, true
	}
	return ls.pick(streams), false
}

// pick returns the lane to the leader of a commit's shard, or the default lane if that is unknown.
func (ls *lanes) pick(streams []Append) *lane {
	p := ls.routes.Load()
	if p == nil || len(streams) == 0 {
		return ls.defaultLane
	}
	t := p.topics[streams[0].Topic]
	if t == nil {
		ls.requestLookup(streams[0].Topic)
		return ls.defaultLane
	}
	if !t.used.Load() {
		t.used.Store(true)
	}
	if len(t.shards) == 0 {
		return ls.defaultLane
	}
	if l := p.lanes[t.shards[partition.Of([]byte(streams[0].Key), len(t.shards))]]; l != nil {
		return l
	}
	return ls.defaultLane
}

// requestLookup schedules a lookup of a topic's layout.
func (ls *lanes) requestLookup(topic string) {
	ls.mu.Lock()
	first := len(ls.wanted) == 0
	if len(ls.wanted) < maxTopicLookups {
		ls.wanted[topic] = struct{}{}
	}
	ls.mu.Unlock()
	if first {
		ls.client.nodes.requestRefresh()
	}
}

// updateRoutes rebuilds the routing table for the given shard leaders, and looks up topics on n. It is called only by
// refreshCluster, so calls are serialized.
func (ls *lanes) updateRoutes(ctx context.Context, n *node, leaders map[uint32]*node) {
	if !multipleLeaders(leaders) {
		ls.routes.Store(nil)
		return
	}
	p := &routingTable{lanes: map[uint32]*lane{}, topics: map[string]*topicLayout{}}
	for shard, n := range leaders {
		if l := ls.laneTo(n); l != nil {
			p.lanes[shard] = l
		}
	}
	ls.lookUpTopics(ctx, n, p)
	ls.routes.Store(p)
}

// multipleLeaders reports whether more than one node leads a shard.
func multipleLeaders(leaders map[uint32]*node) bool {
	var one *node
	for _, n := range leaders {
		if one != nil && n != one {
			return true
		}
		one = n
	}
	return false
}

// laneTo returns the lane to n, reusing the lane of a removed node if possible. It returns nil if the client is closed.
func (ls *lanes) laneTo(n *node) *lane {
	all := *ls.all.Load()
	var free *lane
	for _, l := range all[1:] {
		switch preferred := l.preferred.Load(); {
		case preferred == n:
			return l
		case preferred.removed.Load():
			free = l
		}
	}
	if free != nil {
		free.preferred.Store(n)
		return free
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed {
		return nil
	}
	l := newLane(ls.client, &appendRPC)
	l.preferred.Store(n)
	all = append(all[:len(all):len(all)], l)
	ls.all.Store(&all)
	return l
}

// lookUpTopics fills in p.topics with the cached topics that are still in use and the newly requested ones.
func (ls *lanes) lookUpTopics(ctx context.Context, n *node, p *routingTable) {
	ls.mu.Lock()
	wanted := ls.wanted
	ls.wanted = map[string]struct{}{}
	ls.mu.Unlock()
	now := time.Now()
	if was := ls.routes.Load(); was != nil {
		for name, t := range was.topics {
			age := now.Sub(t.fetchedAt)
			switch {
			case age < topicCacheTTL && len(t.shards) > 0 || len(wanted) >= maxTopicLookups:
				p.topics[name] = t
			case t.used.Load():
				wanted[name] = struct{}{}
				p.topics[name] = t // keep the old layout in case the lookup fails
			}
		}
	}
	for name := range wanted {
		m, err := gestav1.NewTopicsClient(n.conn).GetTopic(ctx, &gestav1.GetTopicRequest{Name: name})
		if err == nil {
			p.topics[name] = &topicLayout{shards: topicOf(m.GetTopic()).Partitions, fetchedAt: now}
		} else if e, _ := errorOf(n.addr, err); e.Code == CodeNotFound {
			p.topics[name] = &topicLayout{fetchedAt: now}
		} else if !e.retryable() || ctx.Err() != nil {
			return // not permitted or out of time; keep the cached layouts
		}
	}
}

// wakeSenders makes every lane check its target node.
func (ls *lanes) wakeSenders() {
	for _, l := range *ls.all.Load() {
		l.wakeSender()
	}
}

// busy reports whether any lane has been used since the previous call of busy.
func (ls *lanes) busy() (busy bool) {
	for _, l := range *ls.all.Load() {
		busy = l.busy() || busy
	}
	return busy
}

// close closes all lanes.
func (ls *lanes) close() {
	ls.mu.Lock()
	ls.closed = true
	ls.mu.Unlock()
	for _, l := range *ls.all.Load() {
		l.close()
	}
}
