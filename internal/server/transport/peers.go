package transport

import (
	"cmp"
	"slices"
	"time"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
)

// updatePeer applies a change to the recorded state of an incarnation.
func (t *Transport) updatePeer(incarnation uint64, change func(*peerState)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.peers[incarnation]
	if k == nil {
		k = new(peerState)
		t.peers[incarnation] = k
	}
	change(k)
	if k.streams == 0 && t.links[incarnation] == nil {
		delete(t.peers, incarnation) // forget non-members once they disconnect
	}
}

// recordHello records a peer's handshake.
func (t *Transport) recordHello(h *peerv1.Hello) {
	t.updatePeer(h.GetIncarnation(), func(k *peerState) { k.hello, k.lastContact = h, time.Now() })
}

// recordContact records the time at which something was received from a peer.
func (t *Transport) recordContact(incarnation uint64, now time.Time) {
	t.updatePeer(incarnation, func(k *peerState) { k.lastContact = now })
}

// nodeOf returns the node ID of an incarnation, or "" before its first handshake.
func (t *Transport) nodeOf(incarnation uint64) string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if k := t.peers[incarnation]; k != nil {
		return k.hello.GetNode()
	}
	return ""
}

// Peers returns the status of every incarnation that this node is connected or connecting to, ordered by incarnation.
func (t *Transport) Peers() []Status {
	list := make([]Status, 0, 8)
	for _, l := range t.allLinks() {
		list = append(list, l.status())
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for incarnation := range t.peers {
		if t.links[incarnation] == nil {
			list = append(list, Status{Incarnation: incarnation, Reason: "inbound connection only"})
		}
	}
	for i := range list {
		if k := t.peers[list[i].Incarnation]; k != nil {
			k.fillStatus(&list[i])
		}
	}
	slices.SortFunc(list, func(a, b Status) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	return list
}

// Connected reports whether messages to an incarnation can be sent.
func (t *Transport) Connected(to uint64) bool {
	t.mu.RLock()
	l := t.links[to]
	t.mu.RUnlock()
	return l != nil && l.status().Connected
}

// PeerStopped reports whether a member is known not to run, rather than merely unreachable: it refused the last
// connection, or has not answered since it announced its shutdown. An announcement outlasts the attempts that get no
// answer, because the address of a stopped container disappears.
func (t *Transport) PeerStopped(member uint64) bool {
	t.mu.RLock()
	l, k := t.links[member], t.peers[member]
	inbound := k != nil && k.streams > 0
	t.mu.RUnlock()
	return l != nil && !inbound && l.peerStopped()
}

// LeftByRecovery reports whether a member has rejected this node because gesta recover turned it into a new cluster
// that continues this cluster's data. It stays true until the member accepts this node again or is removed.
func (t *Transport) LeftByRecovery(member uint64) bool {
	t.mu.RLock()
	l := t.links[member]
	t.mu.RUnlock()
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leftByRecovery
}

// fillStatus copies the peer's handshake, last contact and health report into s.
func (k *peerState) fillStatus(s *Status) {
	s.Node, s.Feature, s.Level, s.Version = k.hello.GetNode(), k.hello.GetFeature(), k.hello.GetLevel(), k.hello.GetVersion()
	s.LastContact, s.Health, s.HealthAt = k.lastContact, k.health, k.healthAt
}
