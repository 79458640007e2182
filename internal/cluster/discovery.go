package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// bootstrapByDiscovery bootstraps a cluster once BootstrapConfig.Join has discovered enough nodes, or joins an existing
// cluster.
func (b *bootstrapper) bootstrapByDiscovery(ctx context.Context) error {
	for {
		reason, err := b.discoveryRound(ctx)
		if err != nil || b.roster.Identity().Cluster != "" {
			return err
		}
		b.setWaitReason(reason)
		if retry.Sleep(ctx, probeRetryInterval) != nil {
			return errs.New(errs.Unavailable, "%s (%w)", reason, ctx.Err())
		}
	}
}

// discoveryRound probes every discovered node once. The new nodes with the lowest replica IDs become the founders, but
// only after all nodes report the same choice, so that a node discovered late cannot bootstrap a second cluster.
func (b *bootstrapper) discoveryRound(ctx context.Context) (reason string, err error) {
	addrs, err := b.o.Bootstrap.Join(ctx)
	if err != nil {
		return fmt.Sprintf("discovering other nodes: %v", err), nil
	}
	present, silent, err := b.probeAll(ctx, addrs)
	if err != nil || b.roster.Identity().Cluster != "" {
		return "", err
	}
	required := b.o.Bootstrap.Count
	if len(present) < required || len(present) == 1 && len(silent) > 0 {
		b.prober.choose(nil)
		return fmt.Sprintf("found %d of the %d nodes required to bootstrap the cluster; waiting for %s", len(present), required, cmp.Or(strings.Join(silent, ", "), "others")), nil
	}
	founders := make([]Founder, required)
	for i := range founders {
		founders[i] = present[i].Founder
	}
	chosen := founderIDs(founders)
	b.prober.choose(chosen)
	if slices.ContainsFunc(present, func(p candidate) bool { return p.Replica != b.roster.self && !slices.Equal(p.chosen, chosen) }) || !slices.Contains(chosen, b.roster.self) {
		return "waiting for all nodes to agree on the initial members", nil
	}
	return "", b.adopt(deriveClusterID(founders), founders)
}

// candidate is a new node and the founders that it has chosen.
type candidate struct {
	Founder
	chosen []uint64
}

// probeAll returns the new nodes, including this one, sorted by replica ID. If it finds an existing cluster, it assigns
// the data directory to that cluster instead.
func (b *bootstrapper) probeAll(ctx context.Context, addrs []string) (present []candidate, silent []string, err error) {
	present = []candidate{{Founder: b.roster.selfAsFounder()}}
	for _, addr := range addrs {
		if addr == b.o.Self.Peer {
			continue
		}
		p, err := b.prober.probe(ctx, addr)
		switch {
		case err != nil:
			silent = append(silent, addr)
		case p.Cluster != "":
			return nil, nil, b.adoptOrJoin(ctx, &p)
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
func (b *bootstrapper) adoptOrJoin(ctx context.Context, p *probeInfo) error {
	if slices.Contains(founderIDs(p.Founders), b.roster.self) {
		return b.adopt(p.Cluster, p.Founders)
	}
	return b.join(ctx, b.o.Bootstrap.Join)
}
