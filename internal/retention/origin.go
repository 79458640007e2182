package retention

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// Search describes the owner's request on whose behalf Erasures.Erase is called.
type Search struct {
	// NamedKey is the owner's ID if that is also the key of a stream, which the request then names.
	NamedKey string
	// Repeats is the time of the original request if a restore repeats it, and otherwise zero.
	Repeats time.Time
}

type searchKey struct{}

// WithSearch returns a context in which erasures are recorded as the results of a search.
func WithSearch(ctx context.Context, s Search) context.Context {
	return context.WithValue(ctx, searchKey{}, s)
}

// setCauses sets the causes of the requests of a call to Erasures.Erase.
func setCauses(ctx context.Context, requests []eraseRequest) {
	search, searched := ctx.Value(searchKey{}).(Search)
	for i := range requests {
		q := &requests[i]
		q.Repeats = search.Repeats
		q.Cause = event.CauseNamed
		if searched && (q.Event != "" || q.Key != search.NamedKey) {
			q.Cause = event.CauseOwner
		}
	}
}
