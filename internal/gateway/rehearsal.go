package gateway

import (
	"context"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// CheckBuild checks the declaration of a build that is not attached.
func (h handlersServer) CheckBuild(ctx context.Context, q *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) {
	if err := h.entities.admission.admit(); err != nil {
		return nil, err
	}
	return h.router.dispatcher.CheckBuild(ctx, q)
}

// Load returns a part of an entity's history for a build that is not attached.
func (h handlersServer) Load(ctx context.Context, q *gestav1.LoadRequest) (*gestav1.LoadResponse, error) {
	if err := h.entities.admission.admit(); err != nil {
		return nil, err
	}
	if err := h.entities.checkNames(q.Kind, q.Key); err != nil {
		return nil, err
	}
	r, err := h.router.dispatcher.LoadTask(ctx, q)
	if err != nil || !q.WithServedState {
		return r, err
	}
	r.ServedState, err = h.servedState(ctx, r.Task, q.Declaration.GetState().GetVersion())
	if err != nil && isEntityFailure(err) {
		r.ServedError = strings.ToValidUTF8(errs.As(err).Message, "\uFFFD")
		return r, nil
	}
	return r, err
}

// servedState returns the state that an attached build decides commands on, at the revision of a task. It prefers the
// given state version.
func (h handlersServer) servedState(ctx context.Context, t *gestav1.Task, version uint32) (*gestav1.EntityState, error) {
	attached := h.router.dispatcher.Deployment(t.Kind).StateVersions
	if len(attached) > 0 && !slices.Contains(attached, version) {
		version = slices.Max(attached)
	}
	o, err := h.router.fold(ctx, &StateQuery{
		Kind: t.Kind, Key: t.Key, Revision: t.Revision, StateVersion: &version, Exact: true, JSON: true, Background: true,
		Unverified: true,
	})
	return entity.StateMessage(o.State, t.Revision), err
}

// isEntityFailure reports whether a state read failed because of the entity's history, so that a retry cannot succeed.
func isEntityFailure(err error) bool {
	e := errs.As(err)
	reasons := []string{entity.ReasonUnreadable, "handler_failed", "replay", "handler_crashed"}
	return e.Code == errs.Trimmed || e.Code == errs.TooLarge || slices.Contains(reasons, e.Details["reason"])
}
