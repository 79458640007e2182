package committed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	reconcileInterval = time.Minute
	// settleTime is the age from which a resource can no longer belong to a request in progress.
	settleTime = 2 * configureTimeout
)

// runReconciler reconciles the resources at the start and then periodically, while this node is the shard's leader.
func (s *Server) runReconciler(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	for {
		if own.isLeader(ctx) {
			err := errs.Guard(func() error { return own.reconcile(ctx, time.Now().Add(-settleTime)) })
			if err != nil && ctx.Err() == nil {
				s.Logger.Warn("failed to reconcile resources with Committed documents; retrying later", "error", err)
			}
		}
		if retry.Sleep(ctx, reconcileInterval) != nil {
			return
		}
	}
}

func (s *session) isLeader(ctx context.Context) bool {
	return s.leader(ctx) == s.gateway.Identity().NodeID
}

// reconcile makes the resources match the documents, except for those that were modified after settled. It lists the
// resources before it reads the documents and expects that version, so it never reverts a concurrent request.
func (s *session) reconcile(ctx context.Context, settled time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, configureTimeout)
	defer cancel()
	list, err := gestav1.NewResourcesClient(s.admin).ListResources(ctx, &gestav1.ListResourcesRequest{})
	if err != nil {
		return err
	}
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return err
	}
	var failures []error
	record := func(err error) {
		if !isConcurrentChange(err) { // after any change, the remaining ones wait for the next round
			failures = append(failures, err)
		}
	}
	unclaimed := map[[2]string]*gestav1.Resource{}
	for _, r := range list.GetResources() {
		unclaimed[[2]string{r.GetKind(), r.GetName()}] = r
	}
	for _, kind := range document.Kinds {
		for _, e := range c.list(kind) {
			key := [2]string{cmp.Or(resourceKinds[kind], resource.KindSchema), nameOf(e.id)}
			if !unclaimed[key].GetTime().AsTime().After(settled) {
				record(s.applyIfChanged(ctx, c, e, list.Change))
			}
			delete(unclaimed, key)
		}
	}
	for id, h := range c.handovers {
		if h.isOpen() {
			delete(unclaimed, [2]string{resource.KindSource, nameOf(id)})
		}
	}
	for _, r := range unclaimed {
		deletable := r.GetKind() == resource.KindSource || r.GetKind() == resource.KindSubscription
		if deletable && r.GetActor() == actor && !r.GetTime().AsTime().After(settled) {
			record(s.deleteResource(ctx, &gestav1.DeleteResourceRequest{Kind: r.GetKind(), Name: r.GetName(), Expect: &list.Change}))
		}
	}
	return errors.Join(failures...)
}

// applyIfChanged applies the resources of a document if they differ from those at a resource version. It starts with a
// dry run, because the audit log would otherwise record every document in every round.
func (s *session) applyIfChanged(ctx context.Context, c *catalog, e entry, change uint64) error {
	files, err := s.translate(ctx, c, e)
	if err != nil || len(files) == 0 {
		return err
	}
	q := &gestav1.ApplyResourcesRequest{Files: files, Force: true, Expect: &change, DryRun: true}
	plan, err := gestav1.NewResourcesClient(s.admin).ApplyResources(ctx, q)
	changes := func(effect *gestav1.ResourceEffect) bool { return effect.GetAction() != resource.Unchanged }
	if err != nil || !slices.ContainsFunc(plan.GetEffects(), changes) {
		return err
	}
	_, err = s.apply(ctx, c, e, &gestav1.ApplyResourcesRequest{Force: true, Expect: &change})
	return err
}
