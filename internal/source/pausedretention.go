package source

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// pausedPollInterval is the pause between two measurements of the data that is retained for a paused source.
	pausedPollInterval = 5 * time.Second
	// pausedPollTimeout limits one measurement, so that an unreachable database does not block those of the others.
	pausedPollTimeout = 10 * time.Second
)

// watchPaused measures the data that upstream systems retain for a shard's paused sources, until ctx is done.
func (m *Sources) watchPaused(ctx context.Context, shard uint32) {
	for retry.Sleep(ctx, pausedPollInterval) == nil {
		for _, r := range m.all.All() {
			if r.shard != shard || !r.def.needsPausedPoll() {
				continue
			}
			err := errs.Guard(func() error { return m.measureRetention(ctx, r) })
			if err != nil {
				warning := "cannot check how close the source is to its wal_limit: " + err.Error()
				r.whilePaused.Store(&FeedStatus{Warnings: []string{warning}})
			}
		}
	}
}

// needsPausedPoll reports whether the source is paused and has a limit to warn of. A cluster that has paused it
// automatically may be a copy, which must not contact the upstream system.
func (s *source) needsPausedPoll() bool {
	return s.paused && !s.autoPaused && s.spec.Postgres != nil && s.spec.Postgres.WALLimit > 0
}

// measureRetention updates r.whilePaused.
func (m *Sources) measureRetention(ctx context.Context, r *sourceRunner) error {
	ctx, cancel := context.WithTimeout(ctx, pausedPollTimeout)
	defer cancel()
	connector, err := m.open(&r.def, r.shard, r.log)
	reporter, ok := connector.(RetentionReporter)
	if err != nil || !ok {
		return err
	}
	stored, err := loadCheckpoint(ctx, r.log, checkpointKey(r.def.id))
	if err != nil {
		return err
	}
	if err := reporter.MeasureRetention(ctx, stored.at.connectorState()); err != nil {
		return err
	}
	r.whilePaused.Store(retentionStatus(reporter))
	return nil
}

// retentionStatus returns the part of a feed's status that a connector knows without an open feed.
func retentionStatus(r RetentionReporter) *FeedStatus {
	return &FeedStatus{RetainedBytes: r.RetainedBytes(), Warnings: r.RetentionWarnings()}
}

// setRetention adds the result of retentionStatus, which may be nil, to the sample of a source without an open feed.
func (s *sample) setRetention(f *FeedStatus) {
	if f != nil {
		s.feed = *f
		s.HeldBytes = f.RetainedBytes
		s.Warnings = append(s.Warnings, f.Warnings...)
	}
}
