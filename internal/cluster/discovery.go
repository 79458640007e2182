package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// bootstrapByDiscovery bootstraps a cluster once Forming.Join has discovered enough nodes, or joins an existing
// cluster.
func (h *Host) bootstrapByDiscovery(ctx context.Context) error {
	for {
		reason, err := h.discoveryRound(ctx)
		if err != nil || h.identity().Cluster != "" {
			return err
		}
		h.setWaitReason(reason)
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "%s (%w)", reason, ctx.Err())
		case <-time.After(probeRetryInterval):
		}
	}
}

// discoveryRound probes every discovered node once. The new nodes with the lowest replica IDs become the founders, but
// only after all nodes report the same choice, so that a node discovered late cannot bootstrap a second cluster.
func (h *Host) discoveryRound(ctx context.Context) (reason string, err error) {
	addrs, err := h.o.Forming.Join(ctx)
	if err != nil {
		return fmt.Sprintf("discovering other nodes: %v", err), nil
	}
	present, silent, err := h.probeAll(ctx, addrs)
	if err != nil || h.identity().Cluster != "" {
		return "", err
	}
	enough := h.o.Forming.Count
	if len(present) < enough || len(present) == 1 && len(silent) > 0 {
		h.choose(nil)
		return fmt.Sprintf("found %d of the %d nodes required to bootstrap the cluster; waiting for %s", len(present), enough, cmp.Or(strings.Join(silent, ", "), "others")), nil
	}
	founding := make([]Founder, enough)
	for i := range founding {
		founding[i] = present[i].Founder
	}
	chosen := founderIDs(founding)
	h.choose(chosen)
	if slices.ContainsFunc(present, func(p candidate) bool { return p.Replica != h.id.Replica && !slices.Equal(p.chosen, chosen) }) || !slices.Contains(chosen, h.id.Replica) {
		return "waiting for all nodes to agree on the initial members", nil
	}
	return "", h.adopt(deriveClusterID(founding), founding)
}

// candidate is a new node and the founders that it has chosen.
type candidate struct {
	Founder
	chosen []uint64
}

// probeAll returns the new nodes, including this one, sorted by replica ID. If it finds an existing cluster, it assigns
// the data directory to that cluster instead.
func (h *Host) probeAll(ctx context.Context, addrs []string) (present []candidate, silent []string, err error) {
	present = []candidate{{Founder: h.selfAsFounder()}}
	for _, addr := range addrs {
		if addr == h.o.Self.Peer {
			continue
		}
		p, err := h.probe(ctx, addr)
		switch {
		case err != nil:
			silent = append(silent, addr)
		case p.Cluster != "":
			return nil, nil, h.adoptOrJoin(ctx, &p)
		// A known node, possibly this one, at another address.
		case slices.ContainsFunc(present, func(a candidate) bool { return a.Replica == p.Replica }):
		case slices.ContainsFunc(present, func(a candidate) bool { return a.Node == p.Node }):
			return nil, nil, errs.New(errs.Invalid, "duplicate node ID %s; give each node its own --node-id", p.Node).With("field", "node_id")
		default:
			present = append(present, candidate{Founder{p.Replica, p.Node, addr}, p.Chosen})
		}
	}
	slices.SortFunc(present, func(a, b candidate) int { return cmp.Compare(a.Replica, b.Replica) })
	return present, silent, nil
}

// adoptOrJoin assigns the data directory to the cluster that another node has already bootstrapped, with or without
// this node as a founder.
func (h *Host) adoptOrJoin(ctx context.Context, p *probeInfo) error {
	if slices.Contains(founderIDs(p.Founders), h.id.Replica) {
		return h.adopt(p.Cluster, p.Founders)
	}
	return h.join(ctx, h.o.Forming.Join)
}

// choose records this node's choice of founders, which probes report.
func (h *Host) choose(with []uint64) {
	h.mu.Lock()
	h.chosen = with
	h.mu.Unlock()
}
