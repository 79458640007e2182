package cluster

import (
	"context"

	"github.com/gesta-db/gesta/internal/errs"
)

// Expect allows a node to join later under the given name and address. The node need not be running yet, but if the
// address answers, it must be that node, and its data directory must not belong to another cluster.
func (h *Host) Expect(ctx context.Context, node, addr string) error {
	m, err := h.openedMeta()
	if err != nil {
		return err
	}
	if h.o.Self.Peer == "" {
		return errs.New(errs.Conflict, "node %s has no peer listener, so other nodes cannot join; restart it with --peer-listen", h.o.Self.Node).With("node", h.o.Self.Node)
	}
	p, err := h.probe(ctx, addr)
	switch code := errs.CodeOf(err); {
	case code == errs.Forbidden:
		return errs.New(errs.Invalid, "the node at %s belongs to another cluster; to move it, start it with an empty data directory (%w)", addr, err).With("field", "peer_address")
	case code == errs.Unsupported:
		return err
	case err != nil: // not running yet
	case p.Node != node:
		return errs.New(errs.Invalid, "found node %s at %s, expected %s; correct the node ID or the address", p.Node, addr, node).With("field", "peer_address")
	case p.Cluster != "" && p.Cluster != h.identity().Cluster:
		return errForeignCluster(node, p.Cluster, h.identity().Cluster).With("field", "peer_address")
	}
	return m.Expect(ctx, node, addr)
}
