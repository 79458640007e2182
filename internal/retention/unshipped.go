package retention

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/notice"
)

// lacks reports whether a restore from the backup may be unaware of a request that was made at the given time. Other
// timelines may belong to copies of the cluster, so they count only for the requests that a restore has inherited, and
// only until the current one can be restored.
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

// unshipped describes the backups that lack a request. That is normal until the next upload, so only a stalled backup
// causes a warning.
func unshipped(backups []Backup, requested time.Time) (holders []Holder, warnings []notice.Notice) {
	for i := range backups {
		b := &backups[i]
		switch {
		case !b.lacks(requested):
		case b.Stalled != "":
			warnings = append(warnings, b.stalledWarning())
		case b.Err != nil:
			holders = append(holders, Holder{HolderBackup, b.Name, "may lack this request; its repository could not be read"})
		default:
			const reason = "lacks this request until its next upload, so a restore would not repeat it yet"
			holders = append(holders, Holder{HolderBackup, b.Name, reason})
		}
	}
	return holders, warnings
}

// noteUnshipped adds the result of unshipped to a receipt.
func noteUnshipped(e *gestav1.Erasure, backups []Backup, requested time.Time) {
	holders, warnings := unshipped(backups, requested)
	for _, h := range holders {
		e.Holders = append(e.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	addWarnings(e, warnings...)
}

func (b *Backup) stalledWarning() notice.Notice {
	lacks := "lacks"
	if b.Err != nil {
		lacks = "may lack"
	}
	return notice.New(notice.RequestNotBackedUp, "backup %s is %s and %s this request, so a restore could bring "+
		`the erased data back; see "gesta backup status"`, b.Name, b.Stalled, lacks)
}

// Unshipped describes the backups that lack a request that was made at the given time.
func (s *Erasures) Unshipped(ctx context.Context, requested time.Time) ([]Holder, []notice.Notice) {
	if s.o.Backups == nil {
		return nil, nil
	}
	return unshipped(s.o.Backups(ctx), requested)
}

// isNewRequest reports whether the call has recorded a request that no backup has yet.
func (f *eraseResult) isNewRequest() bool {
	return f.Unmatched || f.Asked && !f.Dry && (!f.Before || f.Settled)
}

// warnOfStalledBackups adds warnings to the receipts of new requests, without waiting for a repository.
func (s *Erasures) warnOfStalledBackups(ctx context.Context, receipts []*gestav1.Erasure) {
	if len(receipts) == 0 || s.o.StalledBackups == nil {
		return
	}
	for _, b := range s.o.StalledBackups(ctx) {
		for _, e := range receipts {
			addWarnings(e, b.stalledWarning())
		}
	}
}

func addWarnings(e *gestav1.Erasure, warnings ...notice.Notice) {
	for _, w := range warnings {
		e.Warnings = append(e.Warnings, w.Text)
		e.WarningCodes = append(e.WarningCodes, string(w.Code))
	}
}
