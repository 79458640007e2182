package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// probeRetryInterval is the pause between two rounds of probes.
const probeRetryInterval = 300 * time.Millisecond

// probeInfo is the request and the response of a probe. It identifies a node and the cluster of its data directory.
type probeInfo struct {
	Node     string    `json:"node"`
	Replica  uint64    `json:"replica"`
	Cluster  string    `json:"cluster,omitempty"`
	Founders []Founder `json:"founders,omitempty"`
	// Initial lists the names of the initial members that the node was started with, sorted.
	Initial []string `json:"initial,omitempty"`
	// Chosen lists the discovered nodes with which the node would bootstrap a cluster.
	Chosen []uint64 `json:"chosen,omitempty"`
	// Members holds the addresses that the node knows, by replica ID.
	Members map[uint64]string `json:"members,omitempty"`
}

// prober sends and answers probes. Nodes use them to find each other before they have a cluster, and later to exchange
// peer addresses, which it records in the address book.
type prober struct {
	o      *Options
	life   *lifecycle
	roster *roster
	addrs  *addressBook
	rpc    *peerRPC

	mu     sync.RWMutex
	chosen []uint64 // this node's choice of founders; see bootstrapper.discoveryRound
}

// choose records this node's choice of founders, which probes report.
func (pr *prober) choose(founders []uint64) {
	pr.mu.Lock()
	pr.chosen = founders
	pr.mu.Unlock()
}

// probe exchanges a probeInfo with the node at addr, records the addresses that it reports, and returns its response.
func (pr *prober) probe(ctx context.Context, addr string) (p probeInfo, err error) {
	p, err = methodProbe.Send(ctx, pr.rpc.addr(addr), pr.probeInfo())
	if err == nil {
		pr.addrs.learnAddr(p.Replica, addr)
		pr.addrs.recordAddrs(&p)
	}
	return p, err
}

// handleProbe serves methodProbe: it records the caller's addresses and returns this node's description.
func (pr *prober) handleProbe(_ context.Context, p probeInfo) (probeInfo, error) {
	pr.addrs.recordAddrs(&p)
	return pr.probeInfo(), nil
}

// probeInfo returns this node's description of itself for a probe.
func (pr *prober) probeInfo() probeInfo {
	// Read the identity first. The choice of founders is final once the cluster is set, so the two are consistent.
	id := pr.roster.Identity()
	p := probeInfo{
		Node: pr.o.Self.Node, Replica: id.Replica, Cluster: id.Cluster, Founders: id.Founders,
		Initial: pr.o.Bootstrap.initialNames(), Members: pr.addrs.learned(),
	}
	pr.mu.RLock()
	p.Chosen = pr.chosen
	pr.mu.RUnlock()
	if m, err := pr.roster.openedMeta(); err == nil {
		for _, o := range m.Members() {
			p.Members[o.Replica], _ = pr.addrs.Addr(o.Replica)
		}
		if len(p.Founders) == 0 {
			p.Founders = []Founder{pr.roster.selfAsFounder()}
		}
	}
	p.Members[p.Replica] = pr.o.Self.Peer // may differ from the registered address
	return p
}

// discoverPeers asks every known node for the members' addresses, including nodes that it learns of along the way. It
// then pauses, which limits how often the reconciler can start it.
func (pr *prober) discoverPeers() {
	var addrs []string
	for _, s := range pr.o.Bootstrap.Initial {
		addrs = append(addrs, s.Addr)
	}
	for _, m := range pr.roster.meta.Members() {
		addrs = append(addrs, m.Peer)
	}
	addrs = slices.AppendSeq(addrs, maps.Values(pr.addrs.learned()))
	if join := pr.o.Bootstrap.Join; join != nil {
		found, err := join(pr.life.ctx)
		logFailure(pr.o.Logger, "discover cluster nodes", err)
		addrs = append(addrs, found...)
	}
	for asked := map[string]bool{"": true, pr.o.Self.Peer: true}; len(addrs) > 0; addrs = addrs[1:] {
		addr := addrs[0]
		if asked[addr] {
			continue
		}
		asked[addr] = true
		p, err := pr.probe(pr.life.ctx, addr)
		if err != nil {
			pr.o.Logger.Debug("failed to get peer addresses from a node; retrying", "at", addr, "error", err)
			continue
		}
		addrs = slices.AppendSeq(addrs, maps.Values(p.Members))
	}
	_ = retry.Sleep(pr.life.ctx, probeRetryInterval)
}

// announceTo sends the known peer addresses, including this node's, to the given nodes. It then sleeps, which limits
// the rate of announcements because the reconciler runs only one at a time.
func (pr *prober) announceTo(ids []uint64) {
	for _, id := range ids {
		if addr, known := pr.addrs.Addr(id); known {
			_, _ = pr.probe(pr.life.ctx, addr) // an unresponsive node is probed again later
		}
	}
	_ = retry.Sleep(pr.life.ctx, reportTimeout)
}
