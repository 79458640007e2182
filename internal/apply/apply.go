package apply

import (
	"cmp"
	"context"
	"crypto/rand"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// ApplyResources validates and applies the resources in the request's files.
func (s *Server) ApplyResources(ctx context.Context, q *gestav1.ApplyResourcesRequest) (_ *gestav1.ApplyResourcesResponse, err error) {
	defer errs.Recover(&err)
	all, err := readFiles(q.GetFiles())
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errs.New(errs.Invalid, "no resources found; each resource needs a kind and a name")
	}
	if err := s.permissions.authorizeDeclared(ctx, all); err != nil {
		return nil, err
	}
	if err := checkSize(all); err != nil {
		return nil, err
	}
	written := versionsOf(all)
	all, err = s.compile(ctx, all, q.GetAttachments())
	if err != nil {
		return nil, err
	}
	all, err = s.deriveListedColumns(ctx, all)
	if err != nil {
		return nil, err
	}
	effects, change, err := s.apply(ctx, all, applyOptions{dryRun: q.GetDryRun(), force: q.GetForce(), skipGracePeriod: q.GetNow(), expect: q.Expect, written: written})
	return &gestav1.ApplyResourcesResponse{Effects: effects, Change: change}, err
}

// readFiles parses the resources of a request.
func readFiles(sent []*gestav1.ResourceFile) ([]*resource.Declaration, error) {
	files := make([]resource.File, len(sent))
	for i, f := range sent {
		files[i] = resource.File{Name: f.GetName(), Text: f.GetText()}
	}
	return resource.Read(files...)
}

// compile returns the resources with the files that they reference, and validates their schemas and expressions.
func (s *Server) compile(
	ctx context.Context, all []*resource.Declaration, attachments []*gestav1.ResourceFile,
) ([]*resource.Declaration, error) {
	all, err := inlineAttachments(ctx, all, attachments)
	if err != nil {
		return nil, err
	}
	keepStoredDescriptors(s.store, all)
	return all, s.checkers.checkExpressions(ctx, all)
}

// applyOptions controls how resources are applied.
type applyOptions struct {
	dryRun, force   bool
	rollback        bool    // the resources restore an earlier version
	skipGracePeriod bool    // new retention policies apply without a grace period
	expect          *uint64 // the resource version that must be current; nil for any
	// written holds the schema versions as they appeared in the files.
	written map[string]map[string]resource.SchemaVersion

	started bool            // the resources belong to a buildPlan
	refold  bool            // the build will replace the attached handlers, so their states do not matter
	records []resource.Item // the build's records of types, which are stored in the same change
}

// acceptsFailures reports whether a failed check of an external system is only a note. The dry run of a start predicts
// its refusal instead.
func (o *applyOptions) acceptsFailures() bool { return o.force || (o.dryRun && !o.started) }

// isForcedByCaller reports whether the caller has asked for force, which a rollback merely implies.
func (o *applyOptions) isForcedByCaller() bool { return o.force && !o.rollback }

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
	p, err := s.validate(ctx, all, opts)
	if err != nil {
		return nil, 0, err
	}
	if opts.dryRun || !resource.HasChanges(p.after.effects) {
		return p.results(), s.store.ResourceVersion(), nil
	}
	if err := s.commit(ctx, p); err != nil {
		return nil, 0, err
	}
	return p.results(), p.version, nil
}

// validate runs all checks on the resources, and returns the plan to store them at the current resource version.
func (s *Server) validate(ctx context.Context, all []*resource.Declaration, opts applyOptions) (*plan, error) {
	all, expect, err := restoreSecrets(s.store, all)
	if err != nil {
		return nil, err
	}
	a := resource.ChangeSet{
		Expect: cmp.Or(opts.expect, expect), Actor: actorOf(admin.CallerOf(ctx)), Salt: strings.ToLower(rand.Text()[:8]), Time: time.Now().UTC(),
	}
	a.Items = append(itemsOf(all, opts.skipGracePeriod), opts.records...)
	if err := a.CheckSize(); err != nil { // before contacting other nodes or systems
		return nil, err
	}
	effects, _, err := s.store.Plan(a)
	if err != nil {
		return nil, err
	}
	p := s.newPlan(all, &a, effects, opts)
	for _, check := range s.checks {
		if err := check(ctx, p); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// commit stores a plan unless resources have changed since its validation, and waits until it takes effect.
func (s *Server) commit(ctx context.Context, p *plan) (err error) {
	_, p.version, err = s.store.ApplyResources(ctx, *p.changeSet)
	if err != nil {
		return err
	}
	auditChanges(ctx, p.after.effects)
	s.expiry.observeApplied(p.readers)
	for _, wait := range s.waits {
		wait(ctx, p)
	}
	if s.waitApplied != nil && slices.ContainsFunc(p.changes, s.checkers.affectsWorkers) {
		s.waitApplied(ctx)
	}
	return nil
}

// itemsOf returns the items that store some resources.
func itemsOf(all []*resource.Declaration, skipGracePeriod bool) (items []resource.Item) {
	for _, d := range all {
		item := resource.Item{Kind: d.Kind, Name: d.Name, PreviousName: d.PreviousName, Spec: d.Spec, SkipGracePeriod: skipGracePeriod}
		if s, is := d.Body.(*resource.Source); is {
			item.Topics, item.SingleShard = s.Topics(), s.IsExternal()
		}
		items = append(items, item)
	}
	return items
}

// newPlan joins each declaration with its item in a change set, and with the effect that the store has planned for it.
func (s *Server) newPlan(
	all []*resource.Declaration, a *resource.ChangeSet, effects []resource.Effect, opts applyOptions,
) *plan {
	p := &plan{applyOptions: opts, changeSet: a, after: overlay{s.store, effects}, readers: s.readersAfter(effects)}
	p.topics = sync.OnceValue(func() map[string]bool { return topicsWith(s.log, all) })
	for i, d := range all {
		c := &change{Declaration: d, Effect: effects[i], item: &a.Items[i]}
		c.result = &gestav1.ResourceEffect{Kind: d.Kind, Name: d.Name, Action: c.Action}
		if c.Old != nil {
			c.result.Differences = differences(d.Kind, c.Old.Version().Spec, d.Spec)
		}
		p.changes = append(p.changes, c)
	}
	return p
}

// restoreSecrets replaces redaction markers with the stored passwords. It also returns the resource version that they
// were read from.
func restoreSecrets(
	store StoreReader, all []*resource.Declaration,
) (full []*resource.Declaration, at *uint64, err error) {
	change := store.ResourceVersion()
	var problems resource.Problems
	for _, d := range all {
		r, known := store.Resource(d.Kind, d.Name)
		if !known && d.PreviousName != "" {
			r, known = store.Resource(d.Kind, d.PreviousName)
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
