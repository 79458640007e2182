package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// joinRequest asks to join a cluster. The reply is a joinResponse.
type joinRequest struct {
	Member meta.Member `json:"member"`
	// Cluster is the cluster of the node's data directory, or empty if the directory is new.
	Cluster string `json:"cluster,omitempty"`
	// Wait asks to be admitted only after an operator has added the node to the cluster (see Host.AddExpectedNode).
	Wait bool `json:"wait,omitempty"`
}

// joinResponse admits a node. It holds the cluster's ID, its founders, and the members' addresses by replica ID.
type joinResponse struct {
	Cluster  string            `json:"cluster"`
	Founders []Founder         `json:"founders"`
	Members  map[uint64]string `json:"members"`
}

// join asks the seed nodes to admit this node, and retries until one does.
func (b *bootstrapper) join(ctx context.Context, seeds func(context.Context) ([]string, error)) error {
	for {
		done, reason := b.joinRound(ctx, seeds)
		if done || isPermanent(reason) {
			return reason
		}
		b.setWaitReason(fmt.Sprintf("waiting to join a cluster: %v", reason))
		if retry.Sleep(ctx, probeRetryInterval) != nil {
			return errs.New(errs.Unavailable, "cannot join the cluster; check --join, and that the cluster has a leader (%w)", cmp.Or(reason, ctx.Err()))
		}
	}
}

// isPermanent reports whether retrying after err is pointless.
func isPermanent(err error) bool {
	switch errs.CodeOf(err) {
	case errs.Exists, errs.Unsupported, errs.Invalid, errs.Forbidden, errs.Unauthenticated:
		return true
	}
	return false
}

// joinRound asks each seed address once to admit this node. If one does, it assigns the data directory to that cluster
// and returns true, with any error from saving the identity. Otherwise it returns the last failure.
func (b *bootstrapper) joinRound(ctx context.Context, seeds func(context.Context) ([]string, error)) (done bool, reason error) {
	addrs, err := seeds(ctx)
	if err != nil {
		return false, err
	}
	reason = errs.New(errs.Unavailable, "no addresses to join were found; check --join or --discover")
	for _, addr := range addrs {
		if addr == b.o.Self.Peer {
			continue
		}
		var got joinResponse
		if got, reason = methodJoin.Send(ctx, b.rpc.addr(addr), joinRequest{Member: b.o.Self, Wait: b.o.Bootstrap.Wait}); reason != nil {
			if isPermanent(reason) {
				return false, reason
			}
			continue
		}
		for id, a := range got.Members {
			b.addrs.learnAddr(id, a)
		}
		return true, b.adopt(got.Cluster, got.Founders)
	}
	return false, reason
}

// handleJoin serves methodJoin: it validates the node and registers it in the meta group. Existing members also send
// this request, to find out whether they were removed.
func (b *bootstrapper) handleJoin(ctx context.Context, j joinRequest) (joinResponse, error) {
	m, err := b.roster.openedMeta()
	if err != nil {
		return joinResponse{}, err
	}
	if b.life.recovering.Load() {
		return joinResponse{}, errs.New(errs.Unavailable, "node %s is completing a forced recovery and cannot accept new members yet; retry", b.o.Self.Node)
	}
	p := b.prober.probeInfo()
	if j.Cluster != "" && j.Cluster != p.Cluster {
		return joinResponse{}, errForeignCluster(j.Member.Node, j.Cluster, p.Cluster).With("field", "join")
	}
	if err := b.checkFoundersRegistered(); err != nil {
		return joinResponse{}, err
	}
	if err := b.checkJoin(m, &j); err != nil {
		return joinResponse{}, err
	}
	// Otherwise the new node would serve unauthenticated callers until it learned that access control is enforced.
	if err := m.InitEnforcedMode(ctx); err != nil {
		return joinResponse{}, err
	}
	if err := m.PutMember(ctx, j.Member); err != nil {
		return joinResponse{}, err
	}
	return joinResponse{Cluster: p.Cluster, Founders: p.Founders, Members: p.Members}, nil
}

// errForeignCluster returns the error for a node whose data directory belongs to cluster remoteID instead of localID.
func errForeignCluster(node, remoteID, localID string) *errs.Error {
	return errs.New(errs.Invalid, "node %s belongs to cluster %s, not %s; to move a node to another cluster, start it with an empty data directory", node, remoteID, localID)
}

// checkJoin validates a joining node against the name and address with which it was added. Current and former members
// are left for the meta group to validate.
func (b *bootstrapper) checkJoin(m *meta.Meta, j *joinRequest) error {
	o := &j.Member
	_, known := m.Member(o.Replica)
	_, removed := m.RemovedReplica(o.Replica)
	if _, taken := b.roster.memberNamed(o.Node); known || removed || taken {
		return nil
	}
	e, expected := m.ExpectedNode(o.Node)
	switch occupant := m.NodeAt(o.Peer); {
	case expected && e.Peer != o.Peer:
		return errs.New(errs.Invalid, "node %s was added with address %s but advertises %s; start it with --peer-advertise %s, or add it again with the correct address", o.Node, e.Peer, o.Peer, e.Peer).With("field", "peer_advertise")
	case occupant != "" && occupant != o.Node:
		return errs.New(errs.Exists, "address %s is already used by node %s; start node %s with a different --peer-advertise, or remove the existing node first (gesta cluster remove %s)", o.Peer, occupant, o.Node, occupant).With("node", occupant)
	case j.Wait && !expected:
		return errs.New(errs.Unavailable, "node %s is waiting to be added; run: gesta cluster add %s", o.Node, usertext.ShellWord(o.Node+"="+o.Peer)).With("node", o.Node)
	}
	return nil
}

// checkFoundersRegistered blocks joins until every founder has registered, so that a new node cannot take a founder's
// name.
func (b *bootstrapper) checkFoundersRegistered() error {
	for _, f := range b.roster.AbsentFounders() {
		return errs.New(errs.Unavailable, "initial member %s (%s) has not started since the cluster was bootstrapped; start it, or remove it if its data directory is lost (gesta cluster remove %s)", f.Node, f.Peer, f.Node).With("node", f.Node)
	}
	return nil
}

// AddExpectedNode implements gesta cluster add: it allows a node to join later under the given name and address. The
// node need not be running yet, but if the address answers, it must be that node, and its data directory must not
// belong to another cluster.
func (b *bootstrapper) AddExpectedNode(ctx context.Context, node, addr string) error {
	m, err := b.roster.openedMeta()
	if err != nil {
		return err
	}
	if b.o.Self.Peer == "" {
		return errs.New(errs.Conflict, "node %s has no peer listener, so other nodes cannot join; restart it with --peer-listen", b.o.Self.Node).With("node", b.o.Self.Node)
	}
	p, err := b.prober.probe(ctx, addr)
	switch code := errs.CodeOf(err); {
	case code == errs.Forbidden:
		return errs.New(errs.Invalid, "the node at %s belongs to another cluster; to move it, start it with an empty data directory (%w)", addr, err).With("field", "peer_address")
	case code == errs.Unsupported:
		return err
	case err != nil: // not running yet
	case p.Node != node:
		return errs.New(errs.Invalid, "found node %s at %s, expected %s; correct the node ID or the address", p.Node, addr, node).With("field", "peer_address")
	case p.Cluster != "" && p.Cluster != b.roster.Identity().Cluster:
		return errForeignCluster(node, p.Cluster, b.roster.Identity().Cluster).With("field", "peer_address")
	}
	return m.AddExpectedNode(ctx, node, addr)
}
