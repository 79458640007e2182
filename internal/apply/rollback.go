package apply

import (
	"context"
	"fmt"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// RollbackResource restores an earlier version of a resource.
func (s *Server) RollbackResource(ctx context.Context, q *gestav1.RollbackResourceRequest) (*gestav1.RollbackResourceResponse, error) {
	r, err := s.catalog.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	v, err := versionOf(&r, q.GetChange())
	if err != nil {
		return nil, err
	}
	if err := s.permissions.authorizeStored(ctx, &r, v); err != nil {
		return nil, err
	}
	d, err := resource.FromSpec(r.Kind, r.Name, v.Spec)
	if err != nil {
		return nil, err
	}
	effects, change, err := s.apply(ctx, []*resource.Declaration{d}, applyOptions{dryRun: q.GetDryRun(), force: true, rollback: true, expect: q.Expect})
	if err != nil {
		return nil, err
	}
	return &gestav1.RollbackResourceResponse{Effect: effects[0], Change: change}, nil
}

// versionOf returns the version with the given number, or the previous version if change is 0.
func versionOf(r *resource.Resource, change uint64) (*resource.Version, error) {
	if v := r.RollbackTarget(change); v != nil {
		return v, nil
	}
	var kept []string
	for _, v := range r.Versions {
		kept = append(kept, fmt.Sprint(v.Change))
	}
	if change == 0 {
		return nil, errs.New(errs.NotFound, "cannot roll back: %s %s has no previous version", r.Kind, r.Name)
	}
	return nil, errs.New(errs.NotFound, "%s %s has no version %d; available versions: %s", r.Kind, r.Name, change, strings.Join(kept, ", ")).With("field", "change")
}
