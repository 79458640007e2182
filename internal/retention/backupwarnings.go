package retention

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// noteUnshipped adds the result of unshipped to a receipt.
func noteUnshipped(e *gestav1.Erasure, backups []receipt.Backup, requested time.Time) {
	holders, warnings := receipt.Unshipped(backups, requested)
	for _, h := range holders {
		e.Holders = append(e.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	addWarnings(e, warnings...)
}

// Unshipped describes the backups that lack a request that was made at the given time.
func (s *Erasures) Unshipped(ctx context.Context, requested time.Time) ([]receipt.Holder, []notice.Notice) {
	if s.o.Backups == nil {
		return nil, nil
	}
	return receipt.Unshipped(s.o.Backups(ctx), requested)
}

// warnOfStalledBackups adds warnings to the receipts of new requests, without waiting for a repository.
func (s *Erasures) warnOfStalledBackups(ctx context.Context, receipts []*gestav1.Erasure) {
	if len(receipts) == 0 || s.o.StalledBackups == nil {
		return
	}
	for _, b := range s.o.StalledBackups(ctx) {
		for _, e := range receipts {
			addWarnings(e, b.StalledWarning())
		}
	}
}

func addWarnings(e *gestav1.Erasure, warnings ...notice.Notice) {
	for _, w := range warnings {
		e.Warnings = append(e.Warnings, w.Text)
		e.WarningCodes = append(e.WarningCodes, string(w.Code))
	}
}
