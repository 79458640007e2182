package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// backupChecker is the checker of backups. It is not a connectorChecker, because prepareBackup checks all nodes.
type backupChecker struct {
	baseChecker
	authorizeExternal func(caller admin.Caller) error
	prepareBackup     func(ctx context.Context, r *resource.Resource, dryRun bool) ([]string, error)
}

func (*backupChecker) planDeletion(_ context.Context, _ *resource.Resource, p *deletionPlan) {
	p.warn("the repository keeps its data, but the receipts of later erasures will not name it")
}

// prepareBackups checks the store of each backup and creates its repository. It is the last check, because it has an
// effect. An unchanged backup is prepared too, so that applying it again creates a repository that is missing, but a
// failure is then only a note.
func (bc *backupChecker) prepareBackups(ctx context.Context, p *plan) error {
	var problems resource.Problems
	for c := range declared[*resource.Backup](p) {
		unchanged := c.isUnchanged()
		if err := bc.authorizeExternal(admin.CallerOf(ctx)); err != nil && unchanged {
			continue
		} else if err != nil {
			return err
		}
		notes, err := bc.prepareBackup(ctx, &c.New, p.dryRun)
		if !unchanged {
			c.note(notes...)
		}
		switch {
		case err == nil:
		case !unchanged && errs.CodeOf(err) == errs.Invalid:
			problems.Add(c.Problem("to", "cannot be used: %s", err))
		case unchanged || p.acceptsFailures():
			c.note(err.Error() + "; apply the backup again once this is fixed")
		default:
			problems.Add(c.Problem("to", "failed its check: %s; pass --force to apply it anyway", err))
		}
	}
	return problems.Err()
}
