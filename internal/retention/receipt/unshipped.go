package receipt

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
)

// lacks reports whether a restore from the backup may be unaware of a request that was made at the given time. Other
// timelines may belong to copies of the cluster, so they count only for the requests that a restore has inherited, and
// only until the current one can be restored.
//
// Suppose that a cluster is restored at 11:00, and the original keeps uploading until 13:00. The original's timeline
// has a request of 10:00, so the new cluster need not warn before its first upload. That timeline also covers 12:00,
// but lacks a request that the new cluster receives then. Likewise, the uploads of a staging copy must not hide that
// the original's backup is paused.
func (b *Backup) lacks(requested time.Time) bool {
	covers := func(t Timeline) bool {
		return slices.ContainsFunc(t.Ranges, func(p Period) bool { return !p.To.Before(requested) })
	}
	for _, t := range b.Timelines {
		if t.Current && len(t.Ranges) > 0 {
			return !covers(t)
		}
	}
	inherited := requested.Before(b.Forked)
	return !inherited || !slices.ContainsFunc(b.Timelines, covers)
}

// Unshipped describes the backups that lack a request. That is normal until the next upload, so only a stalled backup
// causes a warning.
func Unshipped(backups []Backup, requested time.Time) (holders []Holder, warnings []notice.Notice) {
	for i := range backups {
		b := &backups[i]
		switch {
		case !b.lacks(requested):
		case b.Stalled != "":
			warnings = append(warnings, b.stalledWarning())
		case b.Err != nil:
			holders = append(holders, NewHolder(HolderBackup, b.Name, "may lack this request; its repository could not be read"))
		default:
			const reason = "lacks this request until its next upload, so a restore would not repeat it yet"
			holders = append(holders, NewHolder(HolderBackup, b.Name, reason))
		}
	}
	return holders, warnings
}

// stalledWarning returns the warning for a request that a stalled backup lacks.
func (b *Backup) stalledWarning() notice.Notice {
	lacks := "lacks"
	if b.Err != nil {
		lacks = "may lack"
	}
	return notice.New(notice.RequestNotBackedUp, "backup %s is %s and %s this request, so a restore could bring "+
		`the erased data back; see "gesta backup status"`, b.Name, b.Stalled, lacks)
}
