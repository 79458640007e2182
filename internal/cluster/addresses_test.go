package cluster

import (
	"testing"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// newRoster returns the roster of replica 1, whose meta group is open and has the given members.
func newRoster(t *testing.T, o *Options, members ...meta.Member) *roster {
	t.Helper()
	r := &roster{o: o, self: 1, meta: openMeta(t, 1), opened: true}
	for _, m := range members {
		if err := r.meta.PutMember(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

var (
	node1 = meta.Member{Node: "n1", Replica: 1, Peer: "n1:7090", Feature: MaxFeatureLevel}
	node2 = meta.Member{Node: "n2", Replica: 2, Peer: "n2:7090", Feature: MaxFeatureLevel}
)

// A self-reported address overrides the registered one, which overrides one that a third node reported.
func TestAddressPrecedence(t *testing.T) {
	b := addressBook{
		roster:     newRoster(t, &Options{}, node1, node2),
		knownAddrs: map[uint64]string{}, selfReported: map[uint64]string{},
	}
	check := func(id uint64, want string, unresolved bool) {
		t.Helper()
		if got, _ := b.Addr(id); got != want || b.isUnresolved(id) != unresolved {
			t.Errorf("replica %d: address %q, unresolved %t; want %q, %t", id, got, b.isUnresolved(id), want, unresolved)
		}
	}
	check(3, "", true)

	b.recordAddrs(&probeInfo{Replica: 4, Members: map[uint64]string{2: "stale:7090", 3: "n3:7090"}})
	check(2, node2.Peer, false)
	check(3, "n3:7090", false)

	moved := node2
	moved.Peer = "moved:7090"
	b.recordAddrs(&probeInfo{Replica: 2, Members: map[uint64]string{2: moved.Peer}})
	check(2, moved.Peer, true)

	if err := b.roster.meta.PutMember(t.Context(), moved); err != nil {
		t.Fatal(err)
	}
	check(2, moved.Peer, false)
}
