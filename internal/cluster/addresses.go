package cluster

import (
	"cmp"
	"maps"
	"sync"
)

// addressBook resolves replica IDs to peer addresses. It owns the addresses that were learned outside the meta group.
//
// A node's self-reported address takes precedence over the one registered in the meta group. A node that restarts at a
// new address needs a leader to register it, and there may be no leader until the others can reach that node. The
// registered address may also be stale or arrive late. While the two differ, the node is probed again (see
// isUnresolved), so the correct address eventually wins.
type addressBook struct {
	roster *roster

	mu           sync.RWMutex
	knownAddrs   map[uint64]string // by replica ID; used if the meta group has no address
	selfReported map[uint64]string // by replica ID; addresses that nodes reported for themselves
}

// recordAddrs records the addresses that the sender of a probe or probe response reported for itself and for other
// members.
func (b *addressBook) recordAddrs(p *probeInfo) {
	for id, addr := range p.Members {
		b.learnAddr(id, addr)
	}
	if addr := p.Members[p.Replica]; addr != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.selfReported[p.Replica] = addr
	}
}

// learnAddr records a replica's address.
func (b *addressBook) learnAddr(replica uint64, addr string) {
	if addr == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.knownAddrs[replica] = addr
}

// learnSalvagedAddrs recovers peer addresses from the meta group state that was salvaged after corruption.
func (b *addressBook) learnSalvagedAddrs() {
	for _, m := range b.roster.meta.SalvagedMembers() {
		if _, known := b.Addr(m.Replica); !known {
			b.learnAddr(m.Replica, m.Peer)
		}
	}
}

// learned returns a copy of the addresses that were learned outside the meta group, by replica ID.
func (b *addressBook) learned() map[uint64]string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return maps.Clone(b.knownAddrs)
}

// Addr returns the peer address of a replica's node, and whether it is known.
func (b *addressBook) Addr(replica uint64) (string, bool) {
	var registered string
	if m, err := b.roster.openedMeta(); err == nil {
		if _, removed := m.RemovedReplica(replica); removed {
			return "", false
		}
		o, _ := m.Member(replica)
		registered = o.Peer
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	addr := cmp.Or(b.selfReported[replica], registered, b.knownAddrs[replica])
	return addr, addr != ""
}

// ConfirmedAddr returns the peer address of a replica's node, provided that its registered and self-reported addresses
// agree.
func (b *addressBook) ConfirmedAddr(replica uint64) (string, bool) {
	m, err := b.roster.openedMeta()
	if err != nil || b.addrMismatch(replica) {
		return "", false
	}
	o, known := m.Member(replica)
	return o.Peer, known && o.Peer != ""
}

// addrMismatch reports whether a node's self-reported address differs from its registered one.
func (b *addressBook) addrMismatch(replica uint64) bool {
	m, member := b.roster.meta.Member(replica)
	b.mu.RLock()
	defer b.mu.RUnlock()
	reported, ok := b.selfReported[replica]
	return member && ok && reported != m.Peer
}

// isUnresolved reports whether another node's address has to be discovered, because it is unknown or differs from the
// registered one. It returns false for removed nodes.
func (b *addressBook) isUnresolved(id uint64) bool {
	_, known := b.Addr(id)
	_, removed := b.roster.meta.RemovedReplica(id)
	return (!known || b.addrMismatch(id)) && !removed && id != 0 && id != b.roster.self
}
