package apply

import (
	"context"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// PlanResourceDeletion runs the checks of DeleteResource and describes the consequences, without changing anything.
func (s *Server) PlanResourceDeletion(ctx context.Context, q *gestav1.PlanResourceDeletionRequest) (*gestav1.PlanResourceDeletionResponse, error) {
	r, err := s.catalog.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	plan := &gestav1.PlanResourceDeletionResponse{Notes: slices.Clone(resource.KindOf(r.Kind).DeletionNotes)}
	k := s.checkers[r.Kind]
	k.planDeletion(ctx, &r, &deletionPlan{result: plan, readers: s.readersAfter(nil)})
	plan.Change = s.store.ResourceVersion()
	_, err = s.checkDeletions(ctx, r, q.GetName(), false)
	if err == nil {
		return plan, nil
	}
	switch errs.CodeOf(err) {
	case errs.Invalid, errs.Conflict, errs.Forbidden, errs.Unauthenticated:
		plan.Obstacles = append(plan.Obstacles, err.Error())
		return plan, nil
	}
	return nil, err
}

// deletionPlan collects the consequences of a deletion.
type deletionPlan struct {
	readers *readerList
	result  *gestav1.PlanResourceDeletionResponse
}

// warn reports a loss beyond the resource itself.
func (p *deletionPlan) warn(loss string) {
	p.result.Notes = append(p.result.Notes, resource.DeletionWarning+loss+".")
}

// warnReaders reports a loss with the readers that it affects, if there are any.
func (p *deletionPlan) warnReaders(loss string, readers []topicReader) {
	if len(readers) > 0 {
		p.warn(loss + ": " + joinReaders(readers))
	}
}
