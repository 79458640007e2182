package view

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	statisticsInterval      = 250 * time.Millisecond
	statisticsRetryInterval = time.Minute
)

// runAnalyzer keeps the planner's statistics of one file up to date, until ctx is done.
func runAnalyzer(ctx context.Context, w *writer, logger *slog.Logger) {
	for retry.Sleep(ctx, statisticsInterval) == nil {
		if err := w.analyze(ctx); err != nil && ctx.Err() == nil {
			logger.Warn("cannot update the statistics of the views; retrying", "file", w.file.Path, "error", err)
			_ = retry.Sleep(ctx, statisticsRetryInterval)
		}
	}
}
