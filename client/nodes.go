package client

import (
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// Conn is a connection to a node: a [*grpc.ClientConn] or an in-process equivalent.
type Conn interface {
	grpc.ClientConnInterface
	Target() string
	GetState() connectivity.State
	Connect()
	Close() error
}

// node is a server of the cluster.
type node struct {
	addr string
	conn Conn
	// discovered is true for a discovered node, and false for one from Options.Addrs.
	discovered bool
	// verified is true once the server at addr has confirmed its identity. Only discovered nodes are verified. Guarded
	// by nodes.mu.
	verified     bool
	lastResponse atomicTime // when the node last sent an awaited message
	// refusedLookups is when the node last refused a stream of lookups, or zero.
	refusedLookups atomicTime
	// limited is true if the node is behind a proxy that may limit the size and the idle time of streams.
	limited atomic.Bool
	// isLeader is true if the node leads a shard and has not failed since the last refresh. Guarded by nodes.mu.
	isLeader bool
	// removed is true once the node is no longer a member of the cluster.
	removed atomic.Bool
}

// connected reports whether a call can be sent immediately.
func (n *node) connected() bool { return n.conn.GetState() == connectivity.Ready }

// usable reports whether calls may be sent to n. A discovered node must be verified and connected, because its address
// may be unreachable from the client's network.
func (n *node) usable() bool { return !n.discovered || n.verified && n.connected() }

// nodes is the set of servers that the client knows. Calls go to the current node until it fails. Appends and commands
// go to the leader if it is known.
type nodes struct {
	mu     sync.Mutex
	all    []*node // configured nodes first
	inUse  *node
	leader *node // nil if unknown
	closed bool

	refresh        chan struct{} // requests a cluster refresh
	onLeaderChange func()        // called when a leader changes
}

// addSeed adds a node from Options.Addrs.
func (ns *nodes) addSeed(addr string, conn Conn) {
	n := &node{addr: addr, conn: conn}
	if ns.all = append(ns.all, n); ns.inUse == nil {
		ns.inUse = n
		ns.refresh = make(chan struct{}, 1)
	}
}

func (ns *nodes) count() int {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return len(ns.all)
}

// current returns the node to which calls are sent.
func (ns *nodes) current() *node {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return ns.inUse
}

// writeTarget returns the node for appends and commands. It chooses preferred (which may be nil) if that is reachable
// and leads a shard, then the leader if that is known and reachable, and then the current node.
func (ns *nodes) writeTarget(preferred *node) *node {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if preferred != nil && preferred.isLeader && preferred.usable() && preferred.conn.GetState() != connectivity.TransientFailure {
		return preferred
	}
	if ns.leader != nil && ns.leader.usable() && ns.leader.conn.GetState() != connectivity.TransientFailure {
		return ns.leader
	}
	return ns.inUse
}

// markFailed stops using a failed node and requests a cluster refresh. It is idempotent.
func (ns *nodes) markFailed(n *node) {
	ns.stopUsing(n)
	ns.requestRefresh()
}

// stopUsing moves calls away from n, and stops treating it as a leader.
func (ns *nodes) stopUsing(n *node) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	n.isLeader = false
	if ns.leader == n {
		ns.leader = nil
	}
	if ns.inUse == n {
		ns.inUse = ns.after(n)
	}
}

// skip switches to another node without marking n as failed.
func (ns *nodes) skip(n *node) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.inUse == n {
		ns.inUse = ns.after(n)
	}
}

// after returns the node to try after n, preferring one whose connection has not failed.
func (ns *nodes) after(n *node) *node {
	at := slices.Index(ns.all, n)
	next := n
	for i := range ns.all {
		m := ns.all[(at+1+i+len(ns.all))%len(ns.all)]
		if m == n || !m.usable() {
			continue
		}
		switch m.conn.GetState() {
		case connectivity.Ready, connectivity.Idle:
			return m
		}
		if next == n {
			next = m
		}
	}
	return next
}

// alternative returns a usable node other than n, or nil if there is none.
func (ns *nodes) alternative(n *node) *node {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if m := ns.after(n); m != n {
		return m
	}
	return nil
}

// others returns the connected nodes other than n. It starts connecting to idle nodes, so a later call may return more.
func (ns *nodes) others(n *node) (reached []*node) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	for _, m := range ns.all {
		if m == n || m.discovered && !m.verified {
			continue
		}
		m.conn.Connect()
		if m.connected() {
			reached = append(reached, m)
		}
	}
	return reached
}

// requestRefresh schedules a cluster refresh.
func (ns *nodes) requestRefresh() {
	select {
	case ns.refresh <- struct{}{}:
	default:
	}
}

// close closes all connections.
func (ns *nodes) close() {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.closed = true
	for _, n := range ns.all {
		n.conn.Close() // fails only if already closed
	}
}
