package gateway

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// BuildStarter implements the Builds service. It authorizes the kinds and resources of each build for admin.CallerOf.
type BuildStarter interface {
	gestav1.BuildsServer
	// Start serves StartBuild. It ends only with an error.
	Start(ctx context.Context, q *gestav1.StartBuildRequest, send func(*gestav1.StartBuildResponse) error) error
	// AdmitHandler returns the reason why the handler of a started build cannot attach yet.
	AdmitHandler(ctx context.Context, h *entity.Hello) error
}

// SetBuildStarter enables the Builds service. Call it before the first request arrives.
func (g *Gateway) SetBuildStarter(s BuildStarter) {
	g.starter = s
	gestav1.RegisterBuildsServer(&g.admin, s)
}

// StartBuild starts a build, passes its progress to send, and keeps its tables until ctx is done or the caller's
// credentials expire.
func (g *Gateway) StartBuild(
	ctx context.Context, caller Caller, q *gestav1.StartBuildRequest, send func(*gestav1.StartBuildResponse) error,
) error {
	grant, err := g.auth.Grant(caller, authz.Discover, nil)
	if err != nil {
		return err
	}
	defer grant.Release()
	if g.starter == nil {
		return errs.New(errs.Unsupported, "this node cannot start builds; use another node")
	}
	if err := g.admission.admit(); err != nil {
		return err
	}
	ctx, end := grant.WithContext(admin.WithCaller(ctx, caller))
	defer end()
	err = g.starter.Start(ctx, q, func(r *gestav1.StartBuildResponse) error {
		_ = g.disclose(ctx, caller, r, nil) // it returns only the error that it receives
		return send(r)
	})
	if grant.Err() != nil {
		return grant.Err()
	}
	return g.disclose(ctx, caller, nil, err)
}

// AuthorizeHandler returns an error unless the caller has the permissions that Attach requires.
func (es *entityService) AuthorizeHandler(caller Caller, h *entity.Hello) error {
	grants, err := es.grantKinds(caller, h.Kinds)
	releaseAll(grants)
	return err
}

// CheckService returns an error if another service serves one of a handler's kinds.
func (er *entityRouter) CheckService(ctx context.Context, h *entity.Hello) error {
	if er.clustered() {
		return er.checkService(ctx, h)
	}
	return er.checkServiceConflict(h)
}

// CheckAttach calls entity.Dispatcher.CheckAttach.
func (er *entityRouter) CheckAttach(
	ctx context.Context, h *entity.Hello, k entity.KindConfig, m entity.Migrations, policy entity.Compaction,
) error {
	return er.dispatcher.CheckAttach(ctx, h, k, m, policy)
}
