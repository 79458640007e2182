package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkTableLoops rejects a change after which a subscription writes to a table that is captured back into its own
// input. Each event would then produce another one forever.
func (*subscriptionChecker) checkTableLoops(_ context.Context, p *plan) error {
	changes := func(kind, name string) bool { return p.modification(kind, name) != nil }
	into := map[string]*resource.Source{}
	for _, r := range p.after.resources(resource.KindSource) {
		if of, err := r.Source(); err == nil {
			into[r.Name] = of
		}
	}
	if len(into) == 0 {
		return nil
	}
	for _, r := range p.after.resources(resource.KindSubscription) {
		out, err := r.Subscription()
		if err != nil {
			continue // written by a newer version
		}
		for name, in := range into {
			table, loops := out.FeedbackLoop(in)
			switch {
			case !loops || !changes(resource.KindSource, name) && !changes(resource.KindSubscription, r.Name):
			case out.IsMirror():
				return errs.New(errs.Invalid, "subscription %s would create a loop: it mirrors the tables of source %s into the database "+
					"that the source captures; mirror them into another database", r.Name, name).With("subscription", r.Name).With("source", name)
			default:
				return errs.New(errs.Invalid, "subscription %s would create a loop: it writes to table %s, which source %s captures "+
					"into a topic that the subscription reads; use another table, or exclude those events with a \"where\" filter", r.Name, table, name).
					With("subscription", r.Name).With("source", name)
			}
		}
	}
	return nil
}
