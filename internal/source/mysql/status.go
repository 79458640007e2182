package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// watchInterval is how often the source's lag is measured.
const watchInterval = 10 * time.Second

// watch updates the feed's status until ctx is done. It retries failed queries, because the stream detects a lost
// server.
func (f *feed) watch(ctx context.Context) error {
	const minInterval = 100 * time.Millisecond
	f.state.ExpectPoll(0)
	for {
		if err := f.scheduleCascadeSnapshots(ctx); err != nil {
			return err
		}
		if executed, err := f.server.executed(ctx, f.sql); err == nil {
			f.updateStatus(executed)
			f.state.ExpectPoll(watchInterval)
		}
		select {
		case <-f.watchWake:
		case <-time.After(watchInterval):
		case <-ctx.Done():
		}
		if err := retry.Sleep(ctx, minInterval); err != nil {
			return err
		}
	}
}

// wakeWatcher makes watch update the status, because the warnings have changed.
func (f *feed) wakeWatcher() {
	cdc.Signal(f.watchWake)
}

// updateStatus publishes the source's position, lag and warnings. executed is the server's current GTID set.
func (f *feed) updateStatus(executed gtids) {
	f.merger.mu.Lock()
	lag, positionText := time.Duration(0), f.merger.emitted.String()
	if newest := f.merger.newest; !newest.IsZero() && !executed.within(f.merger.emitted) {
		lag = max(time.Since(newest), 0)
	}
	oldest := ""
	for name, h := range f.merger.prepared {
		if since := time.Since(time.Unix(h.Since, 0)); since > xaWarningAge {
			oldest = fmt.Sprintf("XA transaction %s has been open for %s; commit it or roll it back, because the source needs the binlog from that point",
				name, since.Round(time.Minute))
		}
	}
	warnings := slices.Concat(uncapturedWarnings(f.uncaptured), f.renameWarnings(), f.deferred.warnings(), f.delays.warnings())
	if warnings = append(warnings, busyWarnings(f.tracked)...); f.connector.cascadesInterval == 0 {
		warnings = append(warnings, f.cascadeWarnings...)
	}
	warnings = append(warnings, legacyWarnings(f.checkpoint.Tables)...)
	notes := ambiguousKeyNotes(f.tracked)
	f.merger.mu.Unlock()
	if keeps := f.server.binlogRetention(); keeps > 0 && lag > keeps/2 {
		warnings = append(warnings, fmt.Sprintf("source lag is %s and binlog retention is %s; changes will be lost if the lag exceeds the retention",
			lag.Round(time.Minute), keeps))
	}
	for _, warning := range []*string{f.xaWarning.Load(), f.statementWarning.Load()} {
		if warning != nil {
			warnings = append(warnings, *warning)
		}
	}
	if oldest != "" {
		warnings = append(warnings, oldest)
	}
	const longest = 200 // maximum length of the displayed position
	f.state.Update(func(is *source.FeedStatus) {
		is.Lag, is.Position, is.Warnings = lag, positionText[:min(len(positionText), longest)], warnings
		is.Backlog, is.Notes = lag > 0, notes
	})
}

// uncapturedWarnings describes the tables that match a pattern but cannot be captured.
func uncapturedWarnings(problems map[tableName]string) (warnings []string) {
	for t, problem := range problems {
		warnings = append(warnings, t.String()+" matches a pattern but is not captured: "+problem+", or add the table to exclude_tables")
	}
	slices.Sort(warnings)
	return warnings
}

// legacyWarnings describes the tables that are not read until a resync.
func legacyWarnings(tables map[string]*tableState) (warnings []string) {
	for name, m := range tables {
		if m.Legacy {
			warnings = append(warnings, cdc.IncompleteWarning(name))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// xaWarningAge is how long an XA transaction may stay unresolved before a warning is shown.
const xaWarningAge = time.Hour

// binlogRetention returns how long the server keeps its binlog, or 0 if it never expires.
func (s *server) binlogRetention() time.Duration {
	if s.rdsRetention > 0 { // RDS purges by its own setting, although binlog_expire_logs_seconds may report 30 days
		return s.rdsRetention
	}
	seconds, _ := strconv.ParseFloat(s.values["binlog_expire_logs_seconds"], 64)
	if days, err := strconv.ParseFloat(s.values["expire_logs_days"], 64); err == nil && seconds == 0 {
		seconds = days * 24 * 3600
	}
	return time.Duration(seconds) * time.Second
}
