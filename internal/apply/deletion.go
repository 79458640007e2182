package apply

import (
	"context"
	"fmt"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// DeleteResource deletes a resource, or all the definitions of a view that its plain name stands for.
func (s *Server) DeleteResource(ctx context.Context, q *gestav1.DeleteResourceRequest) (*gestav1.DeleteResourceResponse, error) {
	r, err := s.catalog.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	k := s.checkers[r.Kind]
	all, err := s.checkDeletions(ctx, r, q.GetName(), q.GetForce())
	if err != nil {
		return nil, err
	}
	d := &deletion{catalog: s.catalog, kind: r.Kind, force: q.GetForce(), expect: q.Expect}
	for i := range all {
		d.name = all[i].Name
		if err := k.delete(ctx, d); err != nil {
			return nil, err
		}
		d.expect = nil // the deletion has changed the resource version
	}
	return &gestav1.DeleteResourceResponse{}, nil
}

// checkDeletions returns the resources that a name stands for, if all may be deleted. r is the first of them.
func (s *Server) checkDeletions(ctx context.Context, r resource.Resource, name string, force bool) ([]resource.Resource, error) {
	all := []resource.Resource{r}
	if r.Name != name {
		all = s.catalog.resolve(ctx, r.Kind, name)
	}
	for i := range all {
		if err := s.checkers[r.Kind].checkDeletion(ctx, &all[i], force); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// deletion is an authorized request to delete a resource. The kind's checker chooses the method.
type deletion struct {
	catalog    catalog
	kind, name string
	force      bool
	expect     *uint64 // the resource version that must be current; nil for any
}

// checkVersion returns an error if the request expects another resource version than the current one.
func (d *deletion) checkVersion() error {
	if version := d.catalog.store.ResourceVersion(); d.expect != nil && *d.expect != version {
		return errModified(version, *d.expect)
	}
	return nil
}

// deleteByName deletes the resource, whatever its definition is by now.
func (d *deletion) deleteByName(ctx context.Context) error {
	return d.catalog.store.DeleteResource(ctx, d.kind, d.name, d.expect)
}

// deleteChecked deletes exactly the version of a resource that it has authorized, and reports that to the audit log.
// A change of another resource never fails the deletion, unless the request expects a resource version.
func (d *deletion) deleteChecked(ctx context.Context) error {
	for {
		checked := d.catalog.store.ResourceVersion()
		r, err := d.catalog.find(ctx, d.kind, d.name)
		if err != nil {
			return err
		}
		if d.expect != nil && *d.expect != checked {
			return errModified(checked, *d.expect)
		}
		err = d.catalog.store.DeleteResource(ctx, d.kind, d.name, &checked)
		if err == nil {
			audit.RecordChange(ctx, &r, nil)
		}
		if !isConcurrentChange(err) || d.expect != nil {
			return err
		}
	}
}

// errModified returns the error for a request that expects another resource version than the current one.
func errModified(version, expected uint64) error {
	return errs.New(errs.Conflict, "resources were modified concurrently (version %d, expected %d); review them and retry",
		version, expected).With("actual", fmt.Sprint(version))
}
