package node

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node/clusteradmin"
	"github.com/gesta-db/gesta/internal/server/transport"
)

// clusterMetrics holds the metrics for peer traffic and Raft groups. Node IDs are safe to use as labels, because a
// cluster has few nodes.
type clusterMetrics struct {
	sent, sentBytes, received, receivedBytes, dropped, lost *prometheus.CounterVec
	rejected, forwarded, elections                          *prometheus.CounterVec
	forwardedBytes, fetched, served                         prometheus.Counter
	repaired, corrupt                                       prometheus.Counter
	roundTrip                                               prometheus.Histogram

	links sync.Map // linkKey to *linkCounters; avoids a label lookup per frame
}

// linkKey identifies the connection that carries one class of messages to or from a peer.
type linkKey struct {
	replica uint64
	class   transport.Class
}

type linkCounters struct {
	sent, sentBytes, received, receivedBytes, dropped, lost prometheus.Counter
}

func (m *metrics) clusterMetrics() {
	c := &m.cluster
	c.sent = m.counterVec("gesta_peer_messages_sent_total", "Raft and health messages sent to a peer, by connection class (control: heartbeats, votes and acknowledgments; log: entries).", "node", "class")
	c.sentBytes = m.counterVec("gesta_peer_sent_bytes_total", "Bytes of messages sent to a peer.", "node", "class")
	c.received = m.counterVec("gesta_peer_messages_received_total", "Messages received from a peer.", "node", "class")
	c.receivedBytes = m.counterVec("gesta_peer_received_bytes_total", "Bytes of messages received from a peer.", "node", "class")
	c.dropped = m.counterVec("gesta_peer_messages_dropped_total", "Messages dropped because the send queue was full or the peer was disconnected. Raft retransmits them.", "node", "class")
	c.lost = m.counterVec("gesta_peer_connections_lost_total", "Established peer connections that were lost.", "node", "class")
	c.rejected = m.counterVec("gesta_peer_refused_total", "Peer connections rejected, by reason: wrong cluster (cluster), wrong replica (addressee), duplicate node ID (node), incompatible release (protocol, feature), certificate that matches no member's host in enforced mode (certificate), or not a member (admission).", "reason")
	c.forwarded = m.counterVec("gesta_forwarded_total", "Appends forwarded to the shard leader, by result: ok or an error code.", "code")
	c.forwardedBytes = m.counter("gesta_forwarded_bytes_total", "Bytes of appends forwarded to the shard leader.")
	c.roundTrip = m.histogram("gesta_peer_round_trip_seconds", "Round-trip time of pings to peers, in seconds.", latencyBuckets)
	c.fetched = m.counter("gesta_catch_up_fetched_bytes_total", "Segment bytes fetched from peers for catch-up or repair.")
	c.served = m.counter("gesta_catch_up_served_bytes_total", "Segment bytes sent to peers.")
	c.repaired = m.counter("gesta_scrub_repaired_total", "Corrupt segments repaired from another replica.")
	c.corrupt = m.counter("gesta_scrub_damaged_total", "Times that the scrubber (the background checksum scan) found corruption that no replica could repair. The same corruption is counted again on every scan.")
	for _, reason := range []string{"cluster", "addressee", "node", "protocol", "feature", "certificate", "admission"} {
		c.rejected.WithLabelValues(reason)
	}
	c.forwarded.WithLabelValues("ok")
	for _, row := range errs.Table() {
		c.forwarded.WithLabelValues(string(row.Code))
	}
	c.elections = m.counterVec("gesta_elections_total", "Raft elections observed by this node, counted as term increases. Shard 0 is the meta group.", "shard")
}

// link returns the counters of a peer connection. They are cached only once the peer's node ID is known.
func (c *clusterMetrics) link(replica uint64, class transport.Class, name func(uint64) string) *linkCounters {
	key := linkKey{replica, class}
	if w, ok := c.links.Load(key); ok {
		return w.(*linkCounters)
	}
	node := name(replica)
	known := node != ""
	if !known {
		node = "unknown"
	}
	counter := func(v *prometheus.CounterVec) prometheus.Counter { return v.WithLabelValues(node, class.String()) }
	w := &linkCounters{counter(c.sent), counter(c.sentBytes), counter(c.received), counter(c.receivedBytes), counter(c.dropped), counter(c.lost)}
	if known {
		c.links.Store(key, w)
	}
	return w
}

func (m *metrics) peerListener(name func(uint64) string) *transport.Listener {
	c := &m.cluster
	return &transport.Listener{
		Connected:    func(to uint64, class transport.Class) { c.link(to, class, name) },
		Disconnected: func(to uint64, class transport.Class, _ error) { c.link(to, class, name).lost.Inc() },
		Sent: func(to uint64, class transport.Class, messages, bytes int) {
			w := c.link(to, class, name)
			w.sent.Add(float64(messages))
			w.sentBytes.Add(float64(bytes))
		},
		Received: func(from uint64, class transport.Class, messages, bytes int) {
			w := c.link(from, class, name)
			w.received.Add(float64(messages))
			w.receivedBytes.Add(float64(bytes))
		},
		Dropped: func(to uint64, class transport.Class, messages int) {
			c.link(to, class, name).dropped.Add(float64(messages))
		},
		Rejected:  func(reason string) { c.rejected.WithLabelValues(reason).Inc() },
		RoundTrip: func(_ uint64, elapsed time.Duration) { c.roundTrip.Observe(elapsed.Seconds()) },
		Forwarded: func(_ uint64, bytes int, err error) {
			code := "ok"
			if err != nil {
				code = string(errs.RowOf(errs.CodeOf(err)).Code)
			}
			c.forwarded.WithLabelValues(code).Inc()
			c.forwardedBytes.Add(float64(bytes))
		},
		Fetched: func(bytes int) { c.fetched.Add(float64(bytes)) },
		Served:  func(bytes int) { c.served.Add(float64(bytes)) },
	}
}

func (m *metrics) clusterListener() *cluster.Listener {
	c := &m.cluster
	return &cluster.Listener{
		Elected:      func(group uint32, terms uint64) { c.elections.WithLabelValues(shardLabel(group)).Add(float64(terms)) },
		Repaired:     func(uint32) { c.repaired.Inc() },
		OnCorruption: func(uint32) { c.corrupt.Inc() },
		Poisoned:     func(error) { m.poisoned.Set(1) },
	}
}

func shardLabel(number uint32) string { return strconv.FormatUint(uint64(number), 10) }

// nodeStates lists all node states. Each is exported even when no node is in that state.
var nodeStates = []string{gateway.NodeReady, gateway.NodeNotReady, gateway.NodeDraining, gateway.NodeStopping, gateway.NodeUnresponsive}

// clusterGauges registers the gauges that describe the cluster as this node sees it.
func (m *metrics) clusterGauges(host *cluster.Host, status *clusteradmin.Server) {
	m.gaugeFunc("gesta_cluster_feature_level", "Active feature level of the cluster.", func() float64 { return float64(host.FeatureLevel()) })
	m.group([]metricDoc{
		{Name: "gesta_cluster_nodes", Help: "Cluster members by state, as seen by this node: ready, not_ready, draining, stopping or silent (no contact for several seconds).", Labels: []string{"state"}},
		{Name: "gesta_cluster_leads", Help: "Number of Raft groups led by a node, including the meta group, as last reported by that node.", Labels: []string{"node"}},
		{Name: "gesta_cluster_disk_free_bytes", Help: "Free bytes on a node's data volume, as last reported by that node.", Labels: []string{"node"}},
		{Name: "gesta_peer_connected", Help: "1 if this node is connected to the peer.", Labels: []string{"node"}},
		{Name: "gesta_peer_clock_offset_seconds", Help: "Offset of the peer's clock from this node's clock, in seconds. Positive if the peer is ahead.", Labels: []string{"node"}},
		{Name: "gesta_peer_shortest_round_trip_seconds", Help: "Minimum recent round-trip time to the peer, in seconds.", Labels: []string{"node"}},
		{Name: "gesta_shard_voters", Help: "Voting replicas of a shard, as last reported by its leader. Shard 0 is the meta group.", Labels: []string{"shard"}},
		{Name: "gesta_shard_learners", Help: "Non-voting replicas of a shard: those that are catching up, and those that are not promoted because the number of voters would become even.", Labels: []string{"shard"}},
		{Name: "gesta_shard_tolerates", Help: "Number of node failures that the shard can currently tolerate without losing quorum; -1 if it has no quorum.", Labels: []string{"shard"}},
		{Name: "gesta_replica_lag_entries", Help: "Replication lag of a replica in Raft entries. Reported only by the leader.", Labels: []string{"shard", "node"}},
		{Name: "gesta_replica_lag_seconds", Help: "Replication lag of a replica in whole seconds, capped at 600. Reported only by the leader.", Labels: []string{"shard", "node"}},
	}, func(emit func(int, float64, ...string)) {
		nodes := status.Nodes()
		emitNodeGauges(nodes, emit)
		for _, g := range status.Groups() {
			label := shardLabel(g.Shard)
			emit(6, float64(len(g.Voters)), label)
			emit(7, float64(len(g.Learners)), label)
			emit(8, float64(g.Tolerates), label)
		}
		for _, l := range host.Lags() {
			emit(9, float64(l.Entries), shardLabel(l.Group), l.Node)
			emit(10, l.Time.Seconds(), shardLabel(l.Group), l.Node)
		}
	})
}

func emitNodeGauges(nodes []*gestav1.ClusterNode, emit func(int, float64, ...string)) {
	states := map[string]int{}
	for _, n := range nodes {
		states[n.State]++
		led := 0
		for _, r := range n.Replicas {
			if r.Role == "leader" && n.State != gateway.NodeUnresponsive {
				led++
			}
		}
		emit(1, float64(led), n.NodeId)
		emit(2, float64(n.DiskFreeBytes), n.NodeId)
		emit(3, boolToFloat(n.Connected), n.NodeId)
		emit(4, n.ClockOffset.AsDuration().Seconds(), n.NodeId)
		emit(5, n.RoundTrip.AsDuration().Seconds(), n.NodeId)
	}
	for _, state := range nodeStates {
		emit(0, float64(states[state]), state)
	}
}
