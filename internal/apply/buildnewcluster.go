package apply

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
)

// A process can reconnect to a cluster that has never had its build, as when a developer deletes the node's data. If it
// only resumed, its handler would create topics without constraints, and accept duplicates. It gets a full start instead.
// The process reconnects its handler independently, so the handler has to wait for that start.

// isNewTo reports whether the cluster has never had a build's topics.
//
// One missing topic is enough, because an import may have created another since the reset. It does not count if the
// cluster has recorded the types of another kind, or remembers a deletion: an operator may have deleted that topic, and
// perhaps a subscription too, which must not come back.
func (b *Builds) isNewTo(kinds []entity.KindConfig) bool {
	isMissing := func(k entity.KindConfig) bool { return b.Cluster.ShardsOf(k.Name) == nil }
	isKnown := func(k entity.KindConfig) bool {
		_, hasTypes := b.server.store.Resource(resource.KindTypes, k.Name)
		return hasTypes || b.Cluster.WasDropped(k.Name)
	}
	return slices.ContainsFunc(kinds, isMissing) && !slices.ContainsFunc(kinds, isKnown)
}

// detectNewCluster turns a resumed start into a full one if the cluster has never had the build's topics.
func (p *buildPlan) detectNewCluster(context.Context) error {
	p.isReconnecting = p.resumed != nil
	if p.isReconnecting && p.declaration.GetServes() && p.isNewTo(p.hello.Kinds) {
		p.resumed = nil
		p.note("the cluster has never had the topics of service " + p.hello.Service + ", so its resources are applied again")
	}
	return nil
}

// AdmitHandler returns errs.Unavailable for a started handler until its start is applied, and its constraints are
// enforced.
func (b *Builds) AdmitHandler(ctx context.Context, h *entity.Hello) error {
	if b.isNewTo(h.Kinds) {
		if err := b.server.store.Refresh(ctx); err != nil { // another node may just have applied the start
			return errs.New(errs.Unavailable, "cannot check whether service %s has started: %w", h.Service, err)
		}
	}
	if b.isNewTo(h.Kinds) {
		return errs.New(errs.Unavailable, "the cluster lacks the topics of service %s, which its start creates; "+
			"if this persists, restart the process", h.Service)
	}
	// The start waits for the same fence, but a reconnecting handler does not wait for the start.
	constraints, _, _ := b.server.store.Resources(resource.KindUnique)
	for _, r := range constraints {
		isServed := func(k entity.KindConfig) bool { return k.Name == topicOf(&r) }
		if r.Version().Pending == "" || !slices.ContainsFunc(h.Kinds, isServed) {
			continue
		}
		if err := b.AwaitFence(ctx, r.Version().Change, b.Cluster.ShardsOf(topicOf(&r))); err != nil {
			return err
		}
	}
	return nil
}
