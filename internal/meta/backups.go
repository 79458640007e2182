package meta

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// isBackup reports whether an item is a backup.
func isBackup(item resource.Item) bool { return item.Kind == resource.KindBackup }

// checkBackups rejects an application after which two backups would write to the same repository.
func (s *state) checkBackups(a *resource.Application) error {
	if !slices.ContainsFunc(a.Items, isBackup) {
		return nil
	}
	var all []resource.Resource
	for _, r := range s.Resources {
		if r.Kind == resource.KindBackup {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b resource.Resource) int { return compareRefs(refOf(&a), refOf(&b)) })
	var locations []resource.BackupLocation
	for _, r := range all {
		b, err := r.Backup()
		if err != nil {
			return errs.New(errs.Invalid, "cannot decode backup %s: %w", r.Name, err)
		}
		if i := slices.IndexFunc(locations, b.To.Overlaps); i >= 0 {
			return errs.New(errs.Invalid, "backups %s and %s would both write to %s; give each its own directory or prefix", all[i].Name, r.Name, b.To).
				With("field", "to")
		}
		locations = append(locations, b.To)
	}
	return nil
}

// StartTimeline resumes a backup and sets its Resource.Timeline, so that it continues on a new timeline.
func (m *Meta) StartTimeline(ctx context.Context, name, timeline string) error {
	return m.propose(ctx, command{Pause: &pause{Of: []ref{{resource.KindBackup, name}}, Timeline: timeline}})
}
