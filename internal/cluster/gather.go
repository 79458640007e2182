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

// gather founds a cluster together with the nodes that Join finds, once there are enough, or finds one founded.
func (h *Host) gather(ctx context.Context) error {
	for {
		why, err := h.gatherRound(ctx)
		if err != nil || h.identity().Cluster != "" {
			return err
		}
		h.await(why)
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "%s (%w)", why, ctx.Err())
		case <-time.After(askAgain):
		}
	}
}

// gatherRound asks everybody once. Of those who are new, the ones with the lowest numbers found. They do when all have answered that they
// chose the same, so that nobody who was found late founds with others.
func (h *Host) gatherRound(ctx context.Context) (why string, err error) {
	addrs, err := h.o.Forming.Join(ctx)
	if err != nil {
		return fmt.Sprintf("discovering other nodes: %v", err), nil
	}
	present, silent, err := h.askAll(ctx, addrs)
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
	chosen := founders(founding)
	h.choose(chosen)
	if slices.ContainsFunc(present, func(p answered) bool { return p.Replica != h.id.Replica && !slices.Equal(p.chosen, chosen) }) || !slices.Contains(chosen, h.id.Replica) {
		return "waiting for all nodes to agree on the initial members", nil
	}
	return "", h.adopt(foundedBy(founding), founding)
}

// answered is a new node, and with whom it would found.
type answered struct {
	Founder
	chosen []uint64
}

// askAll gives the nodes that are new, this one among them, by their numbers. Where it meets a cluster, the folder belongs to that.
func (h *Host) askAll(ctx context.Context, addrs []string) (present []answered, silent []string, err error) {
	present = []answered{{Founder: h.self()}}
	for _, addr := range addrs {
		if addr == h.o.Self.Peer {
			continue
		}
		p, err := h.probe(ctx, addr)
		switch {
		case err != nil:
			silent = append(silent, addr)
		case p.Cluster != "":
			return nil, nil, h.belong(ctx, &p)
		case slices.ContainsFunc(present, func(a answered) bool { return a.Replica == p.Replica }): // or this node, at another address
		case slices.ContainsFunc(present, func(a answered) bool { return a.Node == p.Node }):
			return nil, nil, errs.New(errs.Invalid, "duplicate node ID %s; give each node its own --node-id", p.Node).With("field", "node_id")
		default:
			present = append(present, answered{Founder{p.Replica, p.Node, addr}, p.Chosen})
		}
	}
	slices.SortFunc(present, func(a, b answered) int { return cmp.Compare(a.Replica, b.Replica) })
	return present, silent, nil
}

// belong has the folder belong to the cluster that another node has founded already, with this one or without it.
func (h *Host) belong(ctx context.Context, p *presence) error {
	if slices.Contains(founders(p.Founders), h.id.Replica) {
		return h.adopt(p.Cluster, p.Founders)
	}
	return h.join(ctx, h.o.Forming.Join)
}

// choose notes with whom this node would found, for those who ask.
func (h *Host) choose(with []uint64) {
	h.mu.Lock()
	h.chosen = with
	h.mu.Unlock()
}
