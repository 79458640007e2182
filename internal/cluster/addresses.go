package cluster

import (
	"cmp"
	"time"
)

// A node's self-reported address takes precedence over the one registered in the meta group. A node that restarts at a
// new address needs a leader to register it, and there may be no leader until the others can reach that node. The
// registered address may also be stale or arrive late. While the two differ, the node is probed again (see
// hasUnresolvedPeers), so the correct address eventually wins.

// recordAddrs records the addresses that a node reported for itself and for other members.
func (h *Host) recordAddrs(p *probeInfo) {
	for id, addr := range p.Members {
		h.learnAddr(id, addr)
	}
	if addr := p.Members[p.Replica]; addr != "" {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.selfReported[p.Replica] = addr
	}
}

// learnAddr records a replica's address.
func (h *Host) learnAddr(replica uint64, addr string) {
	if addr == "" {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.knownAddrs[replica] = addr
}

// Addr returns the peer address of a replica's node, and whether it is known.
func (h *Host) Addr(replica uint64) (string, bool) {
	var registered string
	if m, err := h.openedMeta(); err == nil {
		if _, gone := m.Gone(replica); gone {
			return "", false
		}
		o, _ := m.Member(replica)
		registered = o.Peer
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	addr := cmp.Or(h.selfReported[replica], registered, h.knownAddrs[replica])
	return addr, addr != ""
}

// Agreed returns the peer address of a replica's node, provided that its registered and self-reported addresses agree.
func (h *Host) Agreed(replica uint64) (string, bool) {
	m, err := h.openedMeta()
	if err != nil || h.addrMismatch(replica) {
		return "", false
	}
	o, known := m.Member(replica)
	return o.Peer, known && o.Peer != ""
}

// addrMismatch reports whether a node's self-reported address differs from its registered one.
func (h *Host) addrMismatch(replica uint64) bool {
	m, member := h.meta.Member(replica)
	h.mu.RLock()
	defer h.mu.RUnlock()
	reported, ok := h.selfReported[replica]
	return member && ok && reported != m.Peer
}

// silentPeers returns the nodes that are reachable but send no health reports. They may still be dialing a previous
// address of this node.
func (h *Host) silentPeers() (ids []uint64) {
	for _, id := range h.others() {
		if h.isReachable(id) && !h.inContact(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// announceTo sends the known peer addresses, including this node's, to the given nodes, and then pauses.
func (h *Host) announceTo(ids []uint64) {
	for _, id := range ids {
		if addr, known := h.Addr(id); known {
			_, _ = h.probe(h.context, addr) // an unresponsive node is probed again later
		}
	}
	h.sleep(silenceTimeout)
}

// sleep waits for d, or until the host is closed.
func (h *Host) sleep(d time.Duration) {
	select {
	case <-h.context.Done():
	case <-time.After(d):
	}
}
