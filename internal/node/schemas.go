package node

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// resourceStore adapts the meta group for the schema registry. It is usable once the host is open, which happens
// before any append.
type resourceStore struct{ host *cluster.Host }

// Refresh waits until every change committed before the call is visible on this node.
func (s resourceStore) Refresh(ctx context.Context) error { return s.host.Meta().Refresh(ctx) }

// ResourceVersion returns the latest resource version that is visible on this node.
func (s resourceStore) ResourceVersion() uint64 { return s.host.Meta().ResourceVersion() }

// Resources returns the resources of a kind, the resource version, and a channel that is closed on the next change.
func (s resourceStore) Resources(kind string) ([]resource.Resource, uint64, <-chan struct{}) {
	return s.host.Meta().ForWorkers().Resources(kind)
}

// startSchemas registers the schema API, and starts recording schema changes in the shards that this node leads.
func (n *Node) startSchemas() {
	schemas := n.engine.schemas
	server := registry.NewServer(schemas, n.engine.router, n.engine.callOthers)
	server.DescribedEvents = n.gateway.DescribedEvents
	gestav1.RegisterSchemasServer(n.gateway.Admin(), server)
	server.ServePeers(&n.engine.mux)
	n.metrics.schemaMetrics(schemas.ViolationCounts)
	n.engine.router.RegisterWorker("schemas", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		schemas.RunOnLeader(ctx, lead)
	})
}
