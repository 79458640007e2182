package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// The cluster forgets deleted resources and old versions, so each erasure records the repositories that are known at
// its time.

// repositories returns the known repositories, each with its last use.
func (s *Erasures) repositories() []event.ErasureRepository {
	if s.o.Repositories == nil {
		return nil
	}
	return receipt.MergeRepositories(s.o.Repositories(), nil)
}

type undoneRepositoriesKey struct{}

// WithUndoneRepositories returns a context in which erasures also record repositories that a restored cluster may not
// know. It applies only to the shards that this node leads.
//
// For example, a backup is added at 11:00, and a stream is erased at 12:00. A restore to 10:00 repeats the erasure but
// lacks the backup's resource, so the receipt would omit a repository that has the events.
func WithUndoneRepositories(ctx context.Context, all []event.ErasureRepository) context.Context {
	return context.WithValue(ctx, undoneRepositoriesKey{}, all)
}

// repositoriesToRecord returns the value of Erasure.Repositories for a new request.
func (s *Erasures) repositoriesToRecord(ctx context.Context) []event.ErasureRepository {
	undone, _ := ctx.Value(undoneRepositoriesKey{}).([]event.ErasureRepository)
	return receipt.MergeRepositories(s.repositories(), undone)
}
