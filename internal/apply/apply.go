package apply

import (
	"cmp"
	"context"
	"crypto/rand"
	"net"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// ApplyResources validates and applies the resources in the request's files.
func (s *Server) ApplyResources(ctx context.Context, q *gestav1.ApplyResourcesRequest) (_ *gestav1.ApplyResourcesResponse, err error) {
	defer errs.Recover(&err)
	files := make([]resource.File, len(q.GetFiles()))
	for i, f := range q.GetFiles() {
		files[i] = resource.File{Name: f.GetName(), Text: f.GetText()}
	}
	all, err := resource.Read(files...)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errs.New(errs.Invalid, "no resources found; each resource needs a kind and a name")
	}
	if err := s.authorizeDeclared(ctx, all); err != nil {
		return nil, err
	}
	if err := checkSize(all); err != nil {
		return nil, err
	}
	written := versionsOf(all)
	if all, err = inlineAttachments(ctx, all, q.GetAttachments()); err != nil {
		return nil, err
	}
	s.keepStoredDescriptors(all)
	if err := checkExpressions(ctx, all); err != nil {
		return nil, err
	}
	effects, change, err := s.apply(ctx, all, applyOptions{dryRun: q.GetDryRun(), force: q.GetForce(), skipGracePeriod: q.GetNow(), expect: q.Expect, written: written})
	return &gestav1.ApplyResourcesResponse{Effects: effects, Change: change}, err
}

// applyOptions controls how resources are applied.
type applyOptions struct {
	dryRun, force   bool
	rollback        bool    // the resources restore an earlier version
	skipGracePeriod bool    // new retention policies apply without a grace period
	expect          *uint64 // the resource version that must be current; nil for any
	// written holds the schema versions as they appeared in the files.
	written map[string]map[string]resource.SchemaVersion
}

// maxAttempts limits how often an apply is validated again after concurrent changes.
const maxAttempts = 5

// apply applies resources, or reports the effects for a dry run. It stores exactly what it validated: after a
// concurrent change, it validates again.
func (s *Server) apply(
	ctx context.Context, all []*resource.Declaration, opts applyOptions,
) (effects []*gestav1.ResourceEffect, change uint64, err error) {
	for try := 1; ; try++ {
		effects, change, err = s.applyOnce(ctx, all, opts)
		if !isConcurrentChange(err) || opts.expect != nil || try == maxAttempts {
			return effects, change, err
		}
	}
}

// isConcurrentChange reports whether err means that resources changed after validation.
func isConcurrentChange(err error) bool {
	return errs.CodeOf(err) == errs.Conflict && errs.As(err).Details["actual"] != ""
}

// applyOnce validates the resources against the current ones and, unless this is a dry run, stores them. It returns the
// effect on each resource and the resource version.
func (s *Server) applyOnce(
	ctx context.Context, all []*resource.Declaration, opts applyOptions,
) ([]*gestav1.ResourceEffect, uint64, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, 0, err
	}
	all, expect, err := s.restoreSecrets(all)
	if err != nil {
		return nil, 0, err
	}
	a := resource.ChangeSet{
		Expect: cmp.Or(opts.expect, expect), Actor: actorOf(admin.CallerOf(ctx)), Salt: strings.ToLower(rand.Text()[:8]), Time: time.Now().UTC(),
	}
	for _, d := range all {
		item := resource.Item{Kind: d.Kind, Name: d.Name, PreviousName: d.PreviousName, Spec: d.Spec, SkipGracePeriod: opts.skipGracePeriod}
		if s, is := d.Body.(*resource.Source); is {
			item.Topics, item.SingleShard = s.Topics(), s.IsExternal()
		}
		a.Items = append(a.Items, item)
	}
	if err := a.CheckSize(); err != nil { // before contacting other nodes or systems
		return nil, 0, err
	}
	effects, planned, err := s.store.Plan(a)
	if err != nil {
		return nil, 0, err
	}
	if err := s.authorizeReplaced(ctx, effects); err != nil {
		return nil, 0, err
	}
	if err := s.authorizeExposed(ctx, effects); err != nil {
		return nil, 0, err
	}
	resp := make([]*gestav1.ResourceEffect, len(effects))
	for i := range effects {
		if resp[i], err = s.effect(ctx, &effects[i], &a.Items[i], all[i]); err != nil {
			return nil, 0, err
		}
	}
	if err := s.checkRederivations(ctx, all, effects, a.Items, resp, opts); err != nil {
		return nil, 0, err
	}
	if err := s.checkTableLoops(effects); err != nil {
		return nil, 0, err
	}
	if err := s.checkBackedTopicsEmpty(effects); err != nil {
		return nil, 0, err
	}
	s.noteTopics(all, effects, resp)
	s.noteDescribedTopics(all, resp)
	s.noteViews(ctx, all, effects, resp)
	if err := s.checkCapturedTables(ctx, all, effects, resp); err != nil {
		return nil, 0, err
	}
	if err := s.checkOwnerships(ctx, all, effects, resp); err != nil {
		return nil, 0, err
	}
	noteEmptyScopes(all, resp)
	s.noteCallerTopics(all, resp)
	s.noteKafkaLoops(effects, resp)
	s.noteRedisPrefixes(effects, resp)
	s.noteParkedStreams(ctx, all, effects, resp)
	if err := s.checkAccessRules(ctx, effects, resp, opts); err != nil {
		return nil, 0, err
	}
	if err := s.checkAll(ctx, all, effects, resp, opts); err != nil {
		return nil, 0, err
	}
	readers := s.readersAfter(effects)
	if err := s.checkSchemaEdits(ctx, all, effects, resp, readers, opts); err != nil {
		return nil, 0, err
	}
	if err := checkDescriptorEdits(effects, resp, opts); err != nil {
		return nil, 0, err
	}
	s.noteUndescribedEvents(ctx, all, effects, resp)
	if err := s.validateStoredEvents(ctx, all, effects, resp); err != nil {
		return nil, 0, err
	}
	if err := s.noteMigrations(ctx, all, effects, resp, readers); err != nil {
		return nil, 0, err
	}
	if err := s.checkKeyCompaction(ctx, all, effects); err != nil {
		return nil, 0, err
	}
	if err := s.checkHistories(ctx, all, effects); err != nil {
		return nil, 0, err
	}
	if err := s.tryConstraints(ctx, all, effects, resp, opts.force); err != nil {
		return nil, 0, err
	}
	if err := s.noteRemovals(ctx, all, effects, resp, readers, opts.dryRun); err != nil {
		return nil, 0, err
	}
	if err := s.trials(ctx, all, effects, resp, opts.dryRun); err != nil {
		return nil, 0, err
	}
	if err := s.prepareBackups(ctx, all, effects, resp, opts); err != nil {
		return nil, 0, err
	}
	s.noteRaisedLevels(all, a.Items, resp)
	if opts.dryRun || !resource.HasChanges(effects) {
		return resp, s.store.ResourceVersion(), nil
	}
	if err := s.requireCompiledLevels(ctx, all, effects); err != nil {
		return nil, 0, err
	}
	before := planned - 1
	a.Expect = &before
	_, change, err := s.store.ApplyResources(ctx, a)
	if err != nil {
		return nil, 0, err
	}
	auditChanges(ctx, effects)
	s.expiry.observeApplied(readers)
	s.confirmAudit(ctx, resp)
	s.awaitEnforcement(ctx, all, effects, resp, change)
	s.awaitConstraints(ctx, effects, resp)
	if s.WaitApplied != nil && slices.ContainsFunc(effects, changesRunningWorkers) {
		s.WaitApplied(ctx)
	}
	return resp, change, nil
}

// changesRunningWorkers reports whether an effect changes the behavior of existing subscriptions or sources.
func changesRunningWorkers(e resource.Effect) bool {
	return (e.New.Kind == resource.KindSubscription || e.New.Kind == resource.KindSource) && e.Action == resource.Changed ||
		(e.New.Kind == resource.KindSchema || e.New.Kind == resource.KindDescriptors) && e.Action != resource.Unchanged
}

// restoreSecrets replaces redaction markers with the stored passwords. It also returns the resource version that they
// were read from.
func (s *Server) restoreSecrets(all []*resource.Declaration) (full []*resource.Declaration, at *uint64, err error) {
	change := s.store.ResourceVersion()
	var problems resource.Problems
	for _, d := range all {
		r, known := s.store.Resource(d.Kind, d.Name)
		if !known && d.PreviousName != "" {
			r, known = s.store.Resource(d.Kind, d.PreviousName)
		}
		var was []byte
		if known {
			was = r.Version().Spec
		}
		shown, missing := d.RestoreSecrets(was)
		full, problems = append(full, shown), append(problems, missing...)
	}
	return full, &change, problems.Err()
}

// actorOf returns the name under which a change is recorded: the caller's name or, without one, its host.
func actorOf(caller admin.Caller) string {
	if caller.Name != "" {
		return caller.Name
	}
	if host, _, err := net.SplitHostPort(caller.Addr); err == nil {
		return host
	}
	return caller.Addr
}

// effect describes the effect on one resource, and sets the item's starting positions.
func (s *Server) effect(
	ctx context.Context, e *resource.Effect, item *resource.Item, d *resource.Declaration,
) (*gestav1.ResourceEffect, error) {
	resp := &gestav1.ResourceEffect{Kind: d.Kind, Name: d.Name, Action: e.Action}
	if e.Old != nil {
		resp.Differences = differences(d.Kind, e.Old.Version().Spec, d.Spec)
	}
	return resp, s.setStart(ctx, e, item, d, resp)
}
