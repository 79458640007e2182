package retention

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// unchangedValueWarnings returns the warnings for erasing single events of a row that is captured from PostgreSQL.
func (l *Lineage) unchangedValueWarnings(ctx context.Context, e *receipt.Record) []notice.Notice {
	if e.Event == "" || e.Key == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	tables, _ := l.Definitions(ctx, e.Shard) // rowCopies reports a failure
	i := slices.IndexFunc(tables, func(t *tabledef.Table) bool { return t.Topic == e.Topic && t.Engine == tabledef.Postgres })
	if i < 0 {
		return nil
	}
	return []notice.Notice{{Code: notice.UnchangedValuesLost, Text: "PostgreSQL can omit unchanged large (TOAST) values from updates, so views and " +
		"rebuilt sinks lose any such value that only an erased event has; to capture the current rows again, " +
		`run "gesta sources resync ` + tables[i].Source + `" after the erasure`}}
}
