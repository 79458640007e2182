package apply

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// connectivityCheck is the check of one changed resource, with the nodes' results.
type connectivityCheck struct {
	declaration *resource.Declaration   // the resource as submitted
	planned     resource.Resource       // the resource as it would be stored
	effect      *gestav1.ResourceEffect // receives the notes
	findings    []*finding
	err         error
}

// uncheckedKinds lists the kinds that checkAll skips. They depend on no other system, except for backups; see
// prepareBackups.
var uncheckedKinds = []string{
	resource.KindAccess, resource.KindSchema, resource.KindDescriptors, resource.KindBackup, resource.KindView,
	resource.KindUnique, resource.KindOwnership, resource.KindAudit,
}

// checkAll checks that the caller may apply each changed resource, and that the systems it names are usable. A failed
// check is an error, unless this is a dry run or forced, in which case it is a note.
func (s *Server) checkAll(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect,
	opts applyOptions,
) error {
	var attempts []*connectivityCheck
	for i, d := range all {
		if d.Kind == resource.KindTopic && !d.IsExternal() || slices.Contains(uncheckedKinds, d.Kind) || effects[i].Action == resource.Unchanged {
			continue
		}
		if d.IsExternal() {
			if err := s.AuthorizeExternal(admin.CallerOf(ctx)); err != nil {
				return err
			}
		}
		attempts = append(attempts, &connectivityCheck{declaration: d, planned: effects[i].New, effect: resp[i]})
	}
	s.runChecks(ctx, attempts, s.schemaViewAfter(effects))
	var problems, slow resource.Problems
	for _, a := range attempts {
		a.report(&problems, &slow, opts.dryRun || opts.force)
	}
	if len(problems) > 0 || len(slow) == 0 {
		return append(problems, slow...).Err()
	}
	return errs.New(errs.Unavailable, "%s", errs.As(slow.Err()).Message) // the resources may be valid
}

// checkConcurrency limits how many resources are checked against external systems at once.
const checkConcurrency = 16

// runChecks checks the resources concurrently on their nodes, and stores the results in the attempts.
func (s *Server) runChecks(ctx context.Context, attempts []*connectivityCheck, by event.SchemaView) {
	ctx = login.WithRequestStart(ctx, time.Now())
	slots, deadline := make(chan struct{}, checkConcurrency), checkDeadline(ctx)
	var wg sync.WaitGroup
	for _, a := range attempts {
		slots <- struct{}{}
		wg.Go(func() {
			a.findings, a.err = s.checkOnNodes(ctx, a.declaration, a.planned, by, deadline)
			<-slots
		})
	}
	wg.Wait()
}

// connectionField returns the name of the field that specifies the system that a resource connects to.
func connectionField(body any) string {
	switch b := body.(type) {
	case *resource.Subscription:
		return "to." + b.To.Kind()
	case *resource.Issuer:
		return "issuer"
	case *resource.Topic:
		return "kafka"
	}
	return body.(*resource.Source).Kind()
}

// report converts the findings to problems, or to notes if failures are accepted. Timeouts are added to slow.
func (a *connectivityCheck) report(problems, slow *resource.Problems, accepted bool) {
	if a.err != nil {
		problems.Add(a.declaration.Problem(connectionField(a.declaration.Body), "cannot be used: %s", a.err))
		return
	}
	for _, f := range a.findings {
		if f.Notes != "" {
			a.effect.Notes = append(a.effect.Notes, strings.Split(f.Notes, "\n")...)
		}
		switch {
		case f.Code == errs.Invalid:
			problems.Add(a.declaration.Problem(connectionField(a.declaration.Body), "cannot be used: %s", f))
		case f.Code == "" && !f.unreachable:
		case accepted, f.unreachable && a.declaration.IsExternal(): // other nodes can run the resource
			a.effect.Notes = append(a.effect.Notes, f.String())
		case f.Slow:
			slow.Add(a.declaration.Problem(connectionField(a.declaration.Body),
				"did not respond in time: %s; retry with a longer --timeout, or pass --force to apply it anyway", f))
		default:
			problems.Add(a.declaration.Problem(connectionField(a.declaration.Body),
				"failed its check: %s; pass --force to apply it anyway", f))
		}
	}
}
