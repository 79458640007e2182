package dbfile

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// adoptedPages is the number of pages after which AdoptPages saves its progress. A checkpoint may wait for their sync.
	adoptedPages = 2048
	// corruptionReportTime is how long corruption is a problem. The rebuild may be too short for an alert.
	corruptionReportTime = 24 * time.Hour
)

// rawFile is the database, for the page layer's access outside SQLite.
type rawFile struct{ *os.File }

func (f rawFile) SyncData() error { return f.Sync() }

// AdoptPages clears and checksums the pages that an earlier release has written. Queries and writes continue meanwhile,
// but no wipe completes.
func (f *File) AdoptPages(ctx context.Context, logger *slog.Logger) {
	if f.pages.Pending() == 0 {
		return
	}
	logger.Info("adding checksums to the file of the views", "file", f.Path, "pages", f.pages.Pending())
	backoff := retry.Backoff{Min: time.Second, Max: time.Minute}
	for f.pages.Pending() > 0 {
		if ctx.Err() != nil {
			return
		}
		if err := f.pages.Adopt(f.raw, adoptedPages); err != nil {
			logger.Error("cannot add checksums to the file of the views; retrying", "file", f.Path, "error", err)
			_ = backoff.Wait(ctx)
		}
	}
	logger.Info("added checksums to the file of the views", "file", f.Path)
}

// HasPendingPages reports whether AdoptPages has yet to clear some pages.
func (f *File) HasPendingPages() bool { return f.pages.Pending() > 0 }

// ReportUnusable logs why a file is being replaced. Corruption also becomes a problem.
func (d *Dir) ReportUnusable(path string, cause error) {
	d.Logger.Warn("cannot use the file of the views; rebuilding them from the log", "file", path, "error", cause)
	if errors.Is(cause, sqlite.ErrCorrupt) {
		d.corruption.Store(&health.Problem{
			Code: health.ViewCorrupt, Subject: d.Node, Since: time.Now(),
			Cause: "the file of the views was discarded, and a rebuild from the log was started: " + cause.Error(),
		})
	}
}

// HealthCheck returns the corruption that was found recently.
func (d *Dir) HealthCheck() []health.Problem {
	if p := d.corruption.Load(); p != nil && time.Since(p.Since) < corruptionReportTime {
		return []health.Problem{*p}
	}
	return nil
}
