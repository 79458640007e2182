package apply

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// prepareBackups checks the store of each backup and creates its repository. It is the last check, because it has an
// effect. An unchanged backup is prepared too, so that applying it again creates a repository that is missing, but a
// failure is then only a note.
func (s *Server) prepareBackups(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect, opts applyOptions,
) error {
	var problems resource.Problems
	for i, d := range all {
		if d.Kind != resource.KindBackup {
			continue
		}
		unchanged := effects[i].Action == resource.Unchanged
		if err := s.AuthorizeExternal(admin.CallerOf(ctx)); err != nil && unchanged {
			continue
		} else if err != nil {
			return err
		}
		notes, err := s.PrepareBackup(ctx, &effects[i].New, opts.dryRun)
		if !unchanged {
			resp[i].Notes = append(resp[i].Notes, notes...)
		}
		switch {
		case err == nil:
		case !unchanged && errs.CodeOf(err) == errs.Invalid:
			problems.Add(d.Problem("to", "cannot be used: %s", err))
		case unchanged || opts.dryRun || opts.force:
			resp[i].Notes = append(resp[i].Notes, err.Error()+"; apply the backup again once this is fixed")
		default:
			problems.Add(d.Problem("to", "failed its check: %s; pass --force to apply it anyway", err))
		}
	}
	return problems.Err()
}
