package ownership

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A search cannot find the events that a rewound source has yet to import again. The request therefore stays incomplete
// until it is repeated after the source has caught up.

// recordReimports adds the rewound sources to the searches that will replace those of r.Request.
func (s *Service) recordReimports(r *record, next []search) {
	for i := range next {
		next[i].addReimports(s.Erasures.RewoundSources(next[i].Topic, false))
		for _, earlier := range r.Request.Searches {
			if earlier.Topic == next[i].Topic {
				next[i].addReimports(earlier.Reimport)
			}
		}
	}
}

func (q *search) addReimports(sources []string) {
	all := slices.Concat(q.Reimport, sources)
	slices.Sort(all)
	q.Reimport = slices.Compact(all)
}

// checkReimports updates q.Reimport before the search reads anything, so that it covers all that a source has imported
// while catching up. A lookup does not depend on the erasures of other keys.
func (s *Service) checkReimports(ctx context.Context, q *search) (err error) {
	hasStarted := q.Positions != nil
	if hasStarted || q.isLookup() && len(q.Reimport) == 0 {
		return nil
	}
	q.Reimport, err = s.Erasures.PendingReimports(ctx, q.Topic, q.Reimport)
	return err
}

// awaitsSource reports whether a finished request must be repeated once a source has caught up.
func (r *request) awaitsSource() bool {
	return r.Finished && slices.ContainsFunc(r.Searches, func(q search) bool { return len(q.Reimport) > 0 })
}

// addReimports reports the sources that may import events that a search has missed.
func (p *report) addReimports(q *search) {
	reason := "may import the owner's events into topic " + q.Topic + " again after a recovery or restore; " +
		"once it has caught up or been deleted, repeat the request"
	for _, source := range q.Reimport {
		p.limitState(receipt.StateRemoved)
		p.holders = addHolder(p.holders, receipt.Holder{Kind: receipt.HolderSource, Name: source, Reason: reason})
	}
}
