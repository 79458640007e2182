package maintain

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view/tables"
)

const (
	statisticsInterval      = 250 * time.Millisecond
	statisticsRetryInterval = time.Minute
)

// runAnalyzer keeps the planner's statistics of one file up to date, until ctx is done.
func runAnalyzer(ctx context.Context, w *tables.Writer, logger *slog.Logger) {
	for retry.Sleep(ctx, statisticsInterval) == nil {
		if err := w.Analyze(ctx); err != nil && ctx.Err() == nil {
			logger.Warn("cannot update the statistics of the views; retrying", "file", w.File.Path, "error", err)
			_ = retry.Sleep(ctx, statisticsRetryInterval)
		}
	}
}
