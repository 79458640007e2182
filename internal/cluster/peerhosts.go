package cluster

import (
	"net"
	"slices"
)

// AccessEnforced reports whether access control is in enforced mode, according to this node's copy of the metadata.
func (h *Host) AccessEnforced() bool {
	m, err := h.openedMeta()
	return err == nil && m.Access().Closed
}

// PeerHosts returns the hosts on which the cluster has or expects nodes: those of members, founders, initial members
// and added nodes.
func (h *Host) PeerHosts() []string {
	var addrs []string
	if m, err := h.openedMeta(); err == nil {
		for _, o := range m.Members() {
			addrs = append(addrs, o.Peer)
		}
		for _, e := range m.Expected() {
			addrs = append(addrs, e.Peer)
		}
	}
	for _, f := range h.identity().Founders {
		addrs = append(addrs, f.Peer)
	}
	for _, s := range h.o.Forming.Initial {
		addrs = append(addrs, s.Addr)
	}
	return HostsOf(addrs)
}

// HostsOf returns the distinct hosts of the addresses.
func HostsOf(addrs []string) (hosts []string) {
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil && host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
