package node

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// gateLogInterval is how often a gated node logs why it waits.
const gateLogInterval = 5 * time.Second

// awaitFeatureLevel is the gate: it waits until this node's metadata has meta.MinFeatureLevel, so that nothing which
// starts afterward has to check whether the members support a feature. Meanwhile the node runs Raft, and serves only the
// calls with which an operator finds and removes a node that blocks the level.
func (n *Node) awaitFeatureLevel(ctx context.Context) error {
	group := n.engine.host.Meta()
	level, changed := group.WatchFeatureLevel()
	if level >= meta.MinFeatureLevel {
		return nil
	}
	reason := func() string {
		_, reasons := n.clusterReady()
		return strings.Join(reasons, "; ")
	}
	n.starting.gateReason.Store(&reason)
	defer n.starting.gateReason.Store(nil)

	// The access rules can change during the wait, for example when this node catches up with a token's revocation.
	var updating sync.WaitGroup
	defer updating.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	updating.Go(func() { n.authn.Run(ctx) })
	n.listeners.openGated(n.gateway)

	tick := time.NewTicker(gateLogInterval)
	defer tick.Stop()
	for level < meta.MinFeatureLevel {
		select {
		case <-changed:
			level, changed = group.WatchFeatureLevel()
		case <-tick.C:
			n.log.Warn("node is not serving clients yet", "reason", reason())
		case err := <-n.failed:
			return err
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "%s (%w)", reason(), ctx.Err())
		}
	}
	return nil
}
