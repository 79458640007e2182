package dbfile

import (
	"errors"
	"os"
	"time"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// corruptionReportTime is how long corruption is a problem. The rebuild may be too short for an alert.
const corruptionReportTime = 24 * time.Hour

// rawFile is the database, for the page layer's access outside SQLite.
type rawFile struct{ *os.File }

func (f rawFile) SyncData() error { return f.Sync() }

// ReportUnusable logs why a file is being replaced. Corruption also becomes a problem.
func (d *Dir) ReportUnusable(path string, cause error) {
	if errors.Is(cause, pages.ErrNoChecksums) {
		d.Logger.Info("rebuilding the views from the log, as is expected after an upgrade", "file", path, "reason", cause)
		return
	}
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
