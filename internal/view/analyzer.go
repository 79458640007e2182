package view

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// analyzer keeps the planner's statistics of one file up to date. Its state is in table.statistics.
type analyzer struct {
	logger  *slog.Logger
	tables  *tableSet
	readers *readers
	file    *file
}

func (a analyzer) run(ctx context.Context) {
	for retry.Sleep(ctx, statisticsInterval) == nil {
		var tables []*table
		a.tables.inspect(func() {
			tables = slices.DeleteFunc(slices.Clone(a.tables.all), func(t *table) bool { return !t.built() })
		})
		err := errors.Join(a.measureLegacyTables(ctx), a.scanLegacyDates(ctx))
		for i := 0; i < len(tables) && err == nil; i++ {
			err = a.countIfDue(ctx, tables[i])
		}
		if err == nil {
			err = a.save(tables)
		}
		if err != nil && ctx.Err() == nil {
			a.logger.Warn("cannot update the statistics of the views; retrying", "file", a.file.path, "error", err)
			_ = retry.Sleep(ctx, statisticsRetryInterval)
		}
	}
}
