package apply

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// connectivity tries resources on the nodes that may run them.
type connectivity struct {
	checkers          checkers
	self              string
	nodes             Nodes
	authorizeExternal func(caller admin.Caller) error
	logger            *slog.Logger
}

// connection describes what a resource connects to.
type connection struct {
	// field is the name of the field that specifies the system.
	field string
	// fileNode is set if that is a SQLite file. It names the node that stores the file, and may be empty.
	fileNode *string
}

// connectivityCheck is the check of one changed resource, with the nodes' results.
type connectivityCheck struct {
	*change
	*connection
	findings []*finding
	err      error
}

// checkAll checks that the caller may apply each changed resource, and that the systems it names are usable. A failed
// check is an error, unless this is a dry run or forced, in which case it is a note.
func (cn *connectivity) checkAll(ctx context.Context, p *plan) error {
	var attempts []*connectivityCheck
	for _, c := range p.changes {
		k, is := cn.checkers[c.Kind].(connectorChecker)
		if !is || c.isUnchanged() {
			continue
		}
		conn := k.connection(c.Declaration)
		if conn == nil {
			continue
		}
		if c.IsExternal() {
			if err := cn.authorizeExternal(admin.CallerOf(ctx)); err != nil {
				return err
			}
		}
		attempts = append(attempts, &connectivityCheck{change: c, connection: conn})
	}
	cn.runChecks(ctx, attempts, p.after.schemaView())
	var problems, slow resource.Problems
	for _, a := range attempts {
		a.report(&problems, &slow, p.acceptsFailures())
	}
	if len(problems) > 0 || len(slow) == 0 {
		return append(problems, slow...).Err()
	}
	return errs.New(errs.Unavailable, "%s", errs.As(slow.Err()).Message) // the resources may be valid
}

// checkConcurrency limits how many resources are checked against external systems at once.
const checkConcurrency = 16

// runChecks checks the resources concurrently on their nodes, and stores the results in the attempts.
func (cn *connectivity) runChecks(ctx context.Context, attempts []*connectivityCheck, by event.SchemaView) {
	ctx = login.WithRequestStart(ctx, time.Now())
	slots, deadline := make(chan struct{}, checkConcurrency), checkDeadline(ctx)
	var wg sync.WaitGroup
	for _, a := range attempts {
		slots <- struct{}{}
		wg.Go(func() {
			a.findings, a.err = cn.checkOnNodes(ctx, a, by, deadline)
			<-slots
		})
	}
	wg.Wait()
}

// report converts the findings to problems, or to notes if failures are accepted. Timeouts are added to slow.
func (a *connectivityCheck) report(problems, slow *resource.Problems, accepted bool) {
	if a.err != nil {
		problems.Add(a.Problem(a.field, "cannot be used: %s", a.err))
		return
	}
	for _, f := range a.findings {
		if f.Notes != "" {
			a.note(strings.Split(f.Notes, "\n")...)
		}
		switch {
		case f.Code == errs.Invalid:
			problems.Add(a.Problem(a.field, "cannot be used: %s", f))
		case f.Code == "" && !f.unreachable:
		case accepted, f.unreachable && a.IsExternal(): // other nodes can run the resource
			a.note(f.String())
		case f.Slow:
			slow.Add(a.Problem(a.field,
				"did not respond in time: %s; retry with a longer --timeout, or pass --force to apply it anyway", f))
		default:
			problems.Add(a.Problem(a.field,
				"failed its check: %s; pass --force to apply it anyway", f))
		}
	}
}
