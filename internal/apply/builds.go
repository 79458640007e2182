package apply

import (
	"context"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// Runtime describes the attached handlers, and checks new ones without attaching them. The gateway implements it.
type Runtime interface {
	AuthorizeHandler(caller admin.Caller, h *entity.Hello) error
	CheckService(ctx context.Context, h *entity.Hello) error
	CheckAttach(ctx context.Context, h *entity.Hello, k entity.KindConfig, m entity.Migrations, c entity.Compaction) error
	Builds(kind string) []decltypes.Build
	Deployment(kind string) entity.Deployment
}

// Cluster is the metadata that a start uses in addition to the resources. The meta group implements it.
type Cluster interface {
	// ShardsOf returns nil if the topic does not exist.
	ShardsOf(topic string) []uint32
	// DroppedTopics returns the deleted topics whose events have not been removed yet.
	DroppedTopics() map[string][]uint32
	// WasDropped reports whether a topic was deleted with its events, and has not been recreated.
	WasDropped(topic string) bool
	RebuildView(ctx context.Context, name string) error
	ConfirmConstraint(ctx context.Context, name string, change uint64) error
	WithdrawConstraint(ctx context.Context, name string, change uint64) error
}

// BuildOptions holds the dependencies of Builds.
type BuildOptions struct {
	Runtime Runtime
	Cluster Cluster
	Audit   *audit.Log
	Tables  *viewuse.Tracker
	// ViewProgress returns the state of some views on each node. It is nil if this node maintains no views.
	ViewProgress     func(ctx context.Context, views []string) []*gestav1.ViewStatus
	ConstraintStatus func(ctx context.Context, r *resource.Resource) *gestav1.ConstraintStatus
	// AwaitFence waits until no leader of the shards can use older constraints or schemas than a resource version.
	AwaitFence func(ctx context.Context, version uint64, shards []uint32) error
	// IsDown reports whether a node receives no queries.
	IsDown func(node string) bool
	// StallThreshold is how long a new view or constraint may be stalled before its start fails.
	StallThreshold time.Duration
	Limits         *limits.Limits
	// Refold is entity.Config.Refold.
	Refold bool
	// OnMisread is called if Refold has admitted a build that may not decode the stored events of a type as before.
	OnMisread func(context.Context, evolution.Misread)
}

// Builds implements the Builds service. Both calls make a buildPlan, and only StartBuild stores it.
type Builds struct {
	gestav1.UnimplementedBuildsServer
	BuildOptions
	server *Server
}

// NewBuilds returns the Builds service that applies resources with s.
func NewBuilds(s *Server, o BuildOptions) *Builds { return &Builds{BuildOptions: o, server: s} }

// CheckStart returns the findings of a build's plan, including the reason for a refusal.
func (b *Builds) CheckStart(
	ctx context.Context, q *gestav1.CheckStartRequest,
) (_ *gestav1.CheckStartResponse, err error) {
	defer errs.Recover(&err)
	p, err := b.attempt(ctx, buildRequest{declaration: q.GetDeclaration(), dryRun: true})
	switch {
	case isRefusal(err):
		for line := range strings.SplitSeq(errs.As(err).Message, "\n") {
			p.findings = append(p.findings, &gestav1.BuildFinding{Type: findingRefused, Subject: line, Fails: true})
		}
	case err != nil:
		return nil, err
	default:
		p.notices = append(p.notices, p.uncheckedFindings()...)
	}
	return &gestav1.CheckStartResponse{Findings: slices.Concat(p.findings, p.notices)}, nil
}

// isRefusal reports whether err describes the build, rather than the caller or the availability of the cluster.
func isRefusal(err error) bool {
	codes := []errs.Code{errs.Invalid, errs.Unsupported, errs.Exists, errs.NotFound, errs.Conflict, errs.TooLarge}
	return slices.Contains(codes, errs.CodeOf(err))
}

// Start serves StartBuild.
func (b *Builds) Start(
	ctx context.Context, q *gestav1.StartBuildRequest, send func(*gestav1.StartBuildResponse) error,
) (err error) {
	defer errs.Recover(&err)
	err = b.start(ctx, q, send)
	if code := errs.CodeOf(err); code == errs.UnknownOutcome || code == errs.NoLeader { // every step can be repeated
		return errs.New(errs.Unavailable, "the start was interrupted, and can be retried: %s", errs.As(err).Message)
	}
	return err
}

func (b *Builds) start(
	ctx context.Context, q *gestav1.StartBuildRequest, send func(*gestav1.StartBuildResponse) error,
) error {
	p, err := b.attemptAfterScans(ctx, buildRequest{declaration: q.GetDeclaration(), resumed: q.Resumed}, send)
	if isRefusal(err) && p.resumed == nil {
		return p.explainRefusal(err)
	}
	if err != nil {
		return err
	}
	for _, m := range p.misread {
		b.OnMisread(ctx, m)
	}
	if err := p.rebuildRolledBackViews(ctx); err != nil { // before the hold, which marks them as used
		return err
	}
	tables := p.tables()
	hold := b.Tables.Hold(p.hello.Service, tables)
	defer hold.Release()
	if err := hold.Record(ctx); err != nil {
		return err
	}
	if err := p.awaitEnforcement(ctx); err != nil {
		return err
	}
	wait := newBuildWait(p) // before the response, after which the process attaches
	if err := send(&gestav1.StartBuildResponse{Tables: resource.FormatTables(tables), Warnings: p.warnings()}); err != nil {
		return err
	}
	if err := wait.run(ctx, send); err != nil {
		return err
	}
	if err := p.confirmConstraints(ctx); err != nil {
		return err
	}
	// A process that only sends commands does not show which views its service needs.
	declaresViews := p.declaration.GetServes() || len(tables) > 0
	mayManage := func(topic string) bool {
		return declaresViews && b.server.permissions.access.IsAllowed(admin.CallerOf(ctx), authz.ManageViews, []byte(topic))
	}
	if err := hold.Ready(ctx, mayManage); err != nil {
		return err
	}
	if err := send(&gestav1.StartBuildResponse{Ready: true, Warnings: wait.warnings}); err != nil {
		return err
	}
	return hold.Wait(ctx)
}

// attemptAfterScans repeats attempt while that waits for the scan of a topic, and reports the progress to send.
func (b *Builds) attemptAfterScans(
	ctx context.Context, q buildRequest, send func(*gestav1.StartBuildResponse) error,
) (*buildPlan, error) {
	for {
		p, err := b.attempt(ctx, q)
		progress := entity.ScanProgress(err)
		if progress == "" || ctx.Err() != nil {
			return p, err
		}
		if err := send(&gestav1.StartBuildResponse{WaitingFor: progress}); err != nil {
			return p, err
		}
	}
}

// attempt plans a start at one resource version and, unless it is a dry run, stores the plan. It starts over after a
// concurrent change. The plan is never nil, but is incomplete after an error.
func (b *Builds) attempt(ctx context.Context, q buildRequest) (p *buildPlan, err error) {
	store := b.server.store
	for range maxAttempts {
		p = &buildPlan{Builds: b, buildRequest: q}
		if err := store.Refresh(ctx); err != nil {
			return p, err
		}
		p.version = store.ResourceVersion()
		err = p.prepare(ctx)
		if store.ResourceVersion() != p.version && entity.ScanProgress(err) == "" {
			continue
		}
		if err == nil && !q.dryRun {
			err = p.commit(ctx)
		}
		if !isConcurrentChange(err) {
			return p, err
		}
	}
	return p, errs.New(errs.Unavailable, "resources kept changing while the build was checked; retry")
}
