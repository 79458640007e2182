package node

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// declared is the meta group for schemas, once the host has opened it. Nothing is appended before.
type declared struct{ host *cluster.Host }

// Refresh waits until what was changed anywhere before the call is seen here.
func (d declared) Refresh(ctx context.Context) error { return d.host.Meta().Refresh(ctx) }

// Change is the number of the newest change that is seen here.
func (d declared) Change() uint64 { return d.host.Meta().Change() }

// Declared lists a kind.
func (d declared) Declared(kind string) ([]resource.Resource, uint64, <-chan struct{}) {
	return d.host.Meta().Declared(kind)
}

// reading is how events are read by what is declared now.
func (n *Node) reading() event.Reading { return n.engine.book.Reading() }

// startSchemas answers for schemas, and brings their changes into the logs of the shards that this node leads.
func (n *Node) startSchemas() {
	book := n.engine.book
	server := registry.NewServer(book, n.engine.router, func(ctx context.Context, method string,
		body []byte) (answers [][]byte) {
		for _, a := range n.askOthers(ctx, method, body) {
			if a.Err == nil {
				answers = append(answers, a.Body)
			}
		}
		return answers
	})
	server.Described = n.gate.Described
	gestav1.RegisterSchemasServer(n.gate.Admin(), server)
	if n.engine.peers != nil {
		n.engine.peers.schemas.Store(server)
	}
	n.metrics.schemaMetrics(book.Tallies)
	n.engine.router.Leads(func(ctx context.Context, lead router.Lead) { book.Lead(ctx, lead) })
}

// enterFor is how long the answer to a declaration waits for shards without a leader.
const enterFor = 5 * time.Second

// enterSchemas waits until a change of schemas holds in all shards.
func (n *Node) enterSchemas(ctx context.Context, change uint64) (from string, left []uint32) {
	ctx, cancel := context.WithTimeout(ctx, enterFor)
	defer cancel()
	at, left := registry.Await(ctx, change, n.engine.router.Shards(),
		func(shard uint32) (registry.Loader, error) { return n.engine.router.Shard(shard) })
	return at.String(), left
}
