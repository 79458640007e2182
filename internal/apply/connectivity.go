package apply

import (
	"context"
	"slices"
	"strings"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/server/admin"
)

// attempt is the check of one changed resource, with the nodes' results.
type attempt struct {
	declaration *resource.Declaration   // the resource as submitted
	planned     resource.Resource       // the resource as it would be stored
	answer      *gestav1.ResourceEffect // receives the notes
	found       []*finding
	err         error
}

// untriedKinds lists the kinds that tryAll skips. They depend on no other system, except for backups; see prepareBackups.
var untriedKinds = []string{resource.KindAccess, resource.KindSchema, resource.KindBackup}

// tryAll checks that the caller may apply each changed resource, and that the systems it names are usable. A failed
// check is an error, unless this is a dry run or forced, in which case it is a note.
func (s *Server) tryAll(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, answer []*gestav1.ResourceEffect,
	opts applyOptions,
) error {
	var attempts []*attempt
	for i, d := range all {
		if d.Kind == resource.KindTopic && !isExternal(d.Body) || slices.Contains(untriedKinds, d.Kind) || effects[i].Action == resource.Unchanged {
			continue
		}
		if isExternal(d.Body) {
			if err := s.MayReach(admin.CallerOf(ctx)); err != nil {
				return err
			}
		}
		attempts = append(attempts, &attempt{declaration: d, planned: effects[i].Now, answer: answer[i]})
	}
	s.try(ctx, attempts, s.readingAfter(effects))
	var problems resource.Problems
	for _, a := range attempts {
		a.report(&problems, opts.dry || opts.force)
	}
	return problems.Err()
}

// isExternal reports whether a resource uses an external system through the nodes' network and secrets.
func isExternal(body any) bool {
	b, is := body.(interface{ IsExternal() bool })
	return is && b.IsExternal()
}

// checkConcurrency limits how many resources are checked against external systems at once.
const checkConcurrency = 16

// try checks the resources concurrently on their nodes, and stores the results in the attempts.
func (s *Server) try(ctx context.Context, attempts []*attempt, by event.Reading) {
	slots := make(chan struct{}, checkConcurrency)
	var wg sync.WaitGroup
	for _, a := range attempts {
		slots <- struct{}{}
		wg.Go(func() {
			a.found, a.err = s.tryNodes(ctx, a.declaration.Body, a.planned, by)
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

// report converts the findings to problems, or to notes if failures are accepted.
func (a *attempt) report(problems *resource.Problems, accepted bool) {
	if a.err != nil {
		problems.Add(a.declaration.Problem(connectionField(a.declaration.Body), "cannot be used: %s", a.err))
		return
	}
	for _, f := range a.found {
		if f.Notes != "" {
			a.answer.Notes = append(a.answer.Notes, strings.Split(f.Notes, "\n")...)
		}
		switch {
		case f.Code == errs.Invalid:
			problems.Add(a.declaration.Problem(connectionField(a.declaration.Body), "cannot be used: %s", f))
		case f.Code == "" && !f.unreachable:
		case accepted, f.unreachable && isExternal(a.declaration.Body): // other nodes can run the resource
			a.answer.Notes = append(a.answer.Notes, f.String())
		default:
			problems.Add(a.declaration.Problem(connectionField(a.declaration.Body),
				"failed its check: %s; pass --force to apply it anyway", f))
		}
	}
}
