package meta

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// constraintOutcome is the command that confirms or withdraws a version of a unique constraint; see resource.Pending.
type constraintOutcome struct {
	Name     string `json:"name"`
	Change   uint64 `json:"change"`
	Withdraw bool   `json:"withdraw,omitempty"`
}

// ConfirmConstraint records that a build relies on a version of a constraint. It returns errs.Conflict if that is gone.
func (m *Meta) ConfirmConstraint(ctx context.Context, name string, change uint64) error {
	return m.propose(ctx, command{ConstraintOutcome: &constraintOutcome{Name: name, Change: change}})
}

// WithdrawConstraint undoes a version of a constraint, and removes it from the history, so that a start can apply it again.
// It returns errs.Conflict unless the version is current and pending.
func (m *Meta) WithdrawConstraint(ctx context.Context, name string, change uint64) error {
	return m.propose(ctx, command{ConstraintOutcome: &constraintOutcome{Name: name, Change: change, Withdraw: true}})
}

// pendingOf returns Version.Pending for an item of a change set.
func pendingOf(d *resource.Item, a *resource.ChangeSet, exists bool) resource.Pending {
	switch {
	case d.Kind != resource.KindUnique || a.Service == "":
		return ""
	case exists:
		return resource.PendingChange
	}
	return resource.PendingCreation
}

func (s *state) applyConstraintOutcome(o *constraintOutcome) error {
	r := s.Resources.At(ref{resource.KindUnique, o.Name}.key())
	i := slices.IndexFunc(r.Versions, func(v resource.Version) bool { return v.Change == o.Change })
	if i < 0 || (o.Withdraw && (i < len(r.Versions)-1 || r.Version().Pending == "")) {
		return errs.New(errs.Conflict, "unique %s has changed concurrently", o.Name)
	}
	r.Versions = slices.Clone(r.Versions)
	if o.Withdraw {
		return s.withdrawConstraint(r)
	}
	r.Versions[i].Pending = ""
	s.setResource(r)
	s.ResourcesIndex = s.Index
	return nil
}

// withdrawConstraint drops the current version of a constraint. It modifies r.Versions.
func (s *state) withdrawConstraint(r resource.Resource) error {
	if r.Version().Pending == resource.PendingCreation {
		return s.deleteResource(&resourceDeletion{Ref: refOf(&r)})
	}
	r.Versions = r.Versions[:len(r.Versions)-1]
	if len(r.Versions) == 0 { // see trimVersions
		return errs.New(errs.Conflict, "the previous definition of unique %s is no longer stored", r.Name)
	}
	next := *s
	next.ResourceVersion++
	r.Version().Change = next.ResourceVersion // the fence and the backfill need an increasing version
	next.setResource(r)
	if err := next.checkConstraints(); err != nil {
		return err
	}
	next.ResourcesIndex = next.Index
	*s = next
	return nil
}
