package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// waitLogInterval is the minimum interval between log messages about an ongoing wait.
const waitLogInterval = 5 * time.Second

// bootstrapper assigns a new data directory to a cluster, in one of the ways that the package comment describes. On a
// member, it admits the nodes that ask to join. It owns only the reason why the node is still waiting, and stores its
// result in the roster.
type bootstrapper struct {
	o      *Options
	life   *lifecycle
	roster *roster
	addrs  *addressBook
	rpc    *peerRPC
	prober *prober

	mu   sync.RWMutex
	wait waitState
}

// bootstrapOrJoin assigns the data directory to a cluster, unless it already belongs to one.
func (b *bootstrapper) bootstrapOrJoin(ctx context.Context) error {
	f := b.o.Bootstrap
	switch {
	case b.roster.Identity().Cluster != "":
		return nil
	case len(f.Initial) > 0:
		return b.bootstrapStatic(ctx)
	case f.Count > 0:
		return b.bootstrapByDiscovery(ctx)
	case f.Join != nil:
		return b.join(ctx, f.Join)
	}
	id := make([]byte, 16)
	_, _ = rand.Read(id) // never fails; it crashes the program instead
	return b.adopt(hex.EncodeToString(id), []Founder{b.roster.selfAsFounder()})
}

// adopt durably assigns the data directory to a cluster.
func (b *bootstrapper) adopt(cluster string, founders []Founder) error {
	enforced := b.o.EnforceAccess && slices.ContainsFunc(founders, func(f Founder) bool { return f.Replica == b.roster.self })
	if err := b.o.SaveCluster(cluster, founders, enforced); err != nil {
		return fmt.Errorf("save cluster ID: %w", err)
	}
	b.roster.setCluster(cluster, founders, enforced)
	b.mu.Lock()
	b.wait.reason = ""
	b.mu.Unlock()
	b.o.Transport.SetCluster(cluster)
	b.o.Logger.Info("data directory assigned to cluster", "cluster", cluster, "founders", len(founders))
	return nil
}

// proposeEnforcedMode records in the meta group that this node bootstrapped the cluster with access control enforced.
// It retries until there is a leader.
func (b *bootstrapper) proposeEnforcedMode() {
	for b.roster.meta.InitEnforcedMode(b.life.ctx) != nil {
		if retry.Sleep(b.life.ctx, reconcileInterval) != nil {
			return
		}
	}
}

// waitState records why a node has not joined a cluster yet.
type waitState struct {
	reason string
	logged string // the reason last logged
	at     time.Time
}

// WaitReason returns the reason why this node has not joined a cluster yet, or "" if it is not waiting.
func (b *bootstrapper) WaitReason() string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.wait.reason
}

// setWaitReason records why this node is waiting, and logs a changed reason with the given attributes.
func (b *bootstrapper) setWaitReason(reason string, attrs ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w, now := &b.wait, b.o.Clock.Now()
	if w.reason = reason; reason != w.logged && now.Sub(w.at) >= waitLogInterval {
		w.logged, w.at = reason, now
		b.o.Logger.Info("waiting to join or bootstrap a cluster", append([]any{"reason", reason}, attrs...)...)
	}
}

// bootstrapStatic bootstraps a cluster with the other initial members, or joins it if it already exists.
func (b *bootstrapper) bootstrapStatic(ctx context.Context) error {
	for {
		missing, err := b.staticRound(ctx)
		if err != nil || b.roster.Identity().Cluster != "" {
			return err
		}
		if retry.Sleep(ctx, probeRetryInterval) != nil {
			return errs.New(errs.Unavailable, "initial members %v are unreachable; start them, or check their addresses in --initial-members (%w)", missing, ctx.Err())
		}
	}
}

// staticRound probes every initial member once, and bootstraps the cluster if all of them are new.
func (b *bootstrapper) staticRound(ctx context.Context) (missing []string, err error) {
	all := []Founder{b.roster.selfAsFounder()}
	var last error
	for _, s := range b.o.Bootstrap.Initial {
		if s.Node == b.o.Self.Node {
			continue
		}
		p, err := b.prober.probe(ctx, s.Addr)
		if err != nil {
			missing, last = append(missing, fmt.Sprintf("%s (%s)", s.Node, s.Addr)), err
			continue
		}
		if err := b.checkSeed(s, &p); err != nil {
			return nil, err
		}
		if p.Cluster != "" {
			return nil, b.adoptOrJoinSeed(ctx, s, &p)
		}
		all = append(all, Founder{p.Replica, s.Node, s.Addr})
	}
	if len(missing) > 0 {
		b.setWaitReason(fmt.Sprintf("waiting for %s; all initial members must be running to bootstrap the cluster", strings.Join(missing, ", ")), "error", last)
		return missing, nil
	}
	slices.SortFunc(all, func(a, b Founder) int { return cmp.Compare(a.Replica, b.Replica) })
	return nil, b.adopt(deriveClusterID(all), all)
}

// checkSeed rejects a configuration with which the nodes could never form one cluster.
func (b *bootstrapper) checkSeed(s Seed, p *probeInfo) error {
	switch {
	case p.Node != s.Node:
		return errs.New(errs.Invalid, "--initial-members lists node %s at %s, but node %s is running there; give every node the same list and its own --node-id", s.Node, s.Addr, p.Node).With("field", "initial_members")
	case p.Replica == b.roster.self:
		return errs.New(errs.Invalid, "node %s at %s has the same data directory ID as this node; start each node with its own empty directory", s.Node, s.Addr).With("field", "data")
	case p.Cluster == "" && !slices.Equal(p.Initial, b.o.Bootstrap.initialNames()):
		return errs.New(errs.Invalid, "node %s was started with --initial-members %v, but this node with %v; give every node the same list", s.Node, p.Initial, b.o.Bootstrap.initialNames()).With("field", "initial_members")
	}
	return nil
}

// adoptOrJoinSeed handles an initial member that already belongs to a cluster. The data directory adopts that cluster
// if it is one of the founders, and otherwise asks to join.
func (b *bootstrapper) adoptOrJoinSeed(ctx context.Context, s Seed, p *probeInfo) error {
	if slices.Contains(founderIDs(p.Founders), b.roster.self) {
		return b.adopt(p.Cluster, p.Founders)
	}
	b.o.Logger.Info("cluster was bootstrapped without this data directory; requesting to join", "at", s.Addr, "cluster", p.Cluster)
	return b.join(ctx, func(context.Context) ([]string, error) { return []string{s.Addr}, nil })
}

// deriveClusterID derives the cluster ID from the founders, sorted by replica ID, so that all of them compute the same
// ID.
func deriveClusterID(all []Founder) (cluster string) {
	sum := sha256.New()
	for _, f := range all {
		fmt.Fprintf(sum, "%016x\n", f.Replica)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// initialNames returns the sorted names of the initial members.
func (f *BootstrapConfig) initialNames() []string {
	var names []string
	for _, s := range f.Initial {
		names = append(names, s.Node)
	}
	slices.Sort(names)
	return names
}
