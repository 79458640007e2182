// Package holders finds the parts of a cluster that still need, or may still have, the events that retention and
// erasures delete: replicas, subscriptions and their sinks, derived topics, and backups. Package retention receives the
// results through callbacks, and therefore does not depend on those features.
package holders

import (
	"log/slog"

	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
)

// Options holds the dependencies of a Finder.
type Options struct {
	Host   *cluster.Host
	Router *router.Router
	// Subscriptions runs this node's subscriptions, and Consumers reports on those of the whole cluster.
	Subscriptions *runner.Subscriptions
	Consumers     *subscriptionadmin.Server
	Backups       *backup.Server
	// SinkResidue may be nil.
	SinkResidue SinkResidue
	Logger      *slog.Logger
}

// Finder implements the callbacks in retention.Options and retention.ErasureOptions that concern other features.
type Finder struct {
	o            Options
	meta         *meta.Meta
	sinkWarnings sinkWarningCache
}

// New returns a Finder. The host must be open.
func New(o Options) *Finder { return &Finder{o: o, meta: o.Host.Meta()} }

// Lineage returns the view of the cluster from which erasures find derived topics.
func (f *Finder) Lineage() retention.Lineage {
	return retention.Lineage{
		Read: f.o.Router.Read, Definitions: f.o.Router.Definitions, InputOf: event.InputOf, Topics: f.meta.TopicNames,
		Sources: func() []resource.Resource {
			all, _, _ := f.meta.Resources(resource.KindSource)
			return all
		},
	}
}

// Replicas returns, for each shard, the IDs of the nodes that host a replica.
func (f *Finder) Replicas() map[uint32][]string {
	all := map[uint32][]string{}
	for _, s := range f.meta.Shards() {
		for _, id := range s.Replicas {
			all[s.Number] = append(all[s.Number], f.o.Host.Name(id))
		}
	}
	return all
}

// ErasedUpTo returns, for each local replica, the log index up to which erasures have been applied to its files, and the
// offset up to which it has checked them. It omits shards whose progress is currently unknown.
func (f *Finder) ErasedUpTo() (removals, checked map[uint32]uint64) {
	removals = map[uint32]uint64{}
	checked = map[uint32]uint64{}
	for _, s := range f.meta.Shards() {
		replica := f.o.Host.Local(s.Number)
		if replica == nil {
			continue
		}
		offset, err := replica.CheckErasures()
		if err != nil {
			continue // the replica reports the problem
		}
		if entry, known, err := replica.ErasedUpTo(); known && err == nil {
			removals[s.Number] = entry
			checked[s.Number] = offset
		}
	}
	return removals, checked
}
