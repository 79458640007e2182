package committed

import (
	"context"
	"maps"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin/importspan"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// importSpan records that the past of some types is imported. Committed stores no times, so all requests extend one
// span, which starts at the beginning.
type importSpan struct{ importspan.Recorder }

func (s *session) newImportSpan(typeIDs []string) *importSpan {
	span := &importSpan{importspan.Recorder{ID: actor}}
	for _, id := range typeIDs {
		span.Topics = append(span.Topics, nameOf(id))
	}
	span.Record = func(ctx context.Context, q *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) {
		var response *gestav1.RecordImportResponse
		err := retryTransient(ctx, func() (err error) {
			response, err = gestav1.NewTopicsClient(s.admin).RecordImport(ctx, q)
			return err
		})
		return response, err
	}
	return span
}

// write runs a write that the span covers.
func (s *importSpan) write(ctx context.Context, run func() error) error {
	if len(s.Topics) == 0 {
		return run()
	}
	if err := s.BeforeWrite(ctx, time.Time{}); err != nil {
		return err
	}
	if err := run(); err != nil {
		return err // the write stays unresolved, so that Close keeps what earlier requests have recorded
	}
	return s.AfterWrite(ctx, time.Time{}, importspan.Written)
}

// typesOf returns the IDs of the existing types that have entities in some commits.
func typesOf(c *catalog, commits []ImportedCommit) []string {
	ids := map[string]bool{}
	for _, commit := range commits {
		for _, e := range commit.Entities {
			ids[e.TypeID] = true
		}
	}
	maps.DeleteFunc(ids, func(id string, _ bool) bool { return !c.get(document.KindType, id).exists() })
	return slices.Sorted(maps.Keys(ids))
}
