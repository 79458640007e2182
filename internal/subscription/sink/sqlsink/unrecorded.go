package sqlsink

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Release 0.5, or another definition of the subscription, writes rows without recording their columns. To detect that,
// each lane has a second row in gesta_cursors, whose counter only a recording sink increments. The recorded columns are
// complete as long as both counters are equal.
const recordingSuffix = "/recording"

// unrecordedColumns is recorded as a name if the subscription may have written other columns. A rebuild removes it.
const unrecordedColumns = ""

// recordsStateMembers reports whether the sink maintains the second rows.
func (s *Sink[S]) recordsStateMembers() bool { return s.plan.hasStateMembers() && s.shadow == nil }

// Pause is like Store.Pause, and keeps the lane's counters equal.
func (s *Sink[S]) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	if !s.recordsStateMembers() {
		return s.Store.Pause(ctx, lane, paused)
	}
	return s.WithConn(ctx, func(c S) error {
		if err := s.dialect.PauseCheckpoint(ctx, c, lane, paused); err != nil {
			return err
		}
		if err := c.Exec(ctx, s.cursors.pause(auxiliaryRow(lane, recordingSuffix), paused)...); err != nil {
			return err
		}
		return CommitRepeatable(ctx, c)
	})
}

// countRecorded must accompany each write of a lane's checkpoint.
func (s *Sink[S]) countRecorded(ctx context.Context, c S, lane subscription.Lane) error {
	if !s.recordsStateMembers() {
		return nil
	}
	where := s.cursors.WhereLane(auxiliaryRow(lane, recordingSuffix))
	return c.Exec(ctx, "update "+s.cursors.cursors+" set counter = counter + 1"+where)
}

// detectUnrecorded creates a lane's second row, and records unrecordedColumns if the counters of any lane differ.
func (s *Sink[S]) detectUnrecorded(ctx context.Context, c S, lane subscription.Lane) error {
	if !s.recordsStateMembers() {
		return nil
	}
	if err := c.Exec(ctx, s.cursors.EnsureLanes(auxiliaryRow(lane, recordingSuffix))); err != nil {
		return err
	}
	names := s.syntax.Text(lane.Subscription) + ", " + s.syntax.Text(lane.Subscription+recordingSuffix)
	rows, err := s.cursors.read(ctx, c, " where subscription in ("+names+")") // one query, because other lanes commit
	if err != nil {
		return err
	}
	for other, row := range rows {
		second := rows[auxiliaryRow(other, recordingSuffix)]
		if row.Saved && (second == nil || second.Counter != row.Counter) {
			return c.Exec(ctx, s.recordColumns(lane, []string{unrecordedColumns}))
		}
	}
	return nil
}

// markRecorded returns statements that make the counters of each of a subscription's lanes equal.
func (s *Sink[S]) markRecorded(sub string) []string {
	const insert = "insert into %s (subscription, shard, lane, counter, paused, %s) " +
		"select %s, 0, shard * %d + lane, counter, paused, %s from %[1]s where subscription = %[6]s"
	t := s.cursors
	name := s.syntax.Text(sub + recordingSuffix)
	return []string{
		"delete from " + t.cursors + " where subscription = " + name,
		fmt.Sprintf(insert, t.cursors, t.cursor, name, lanesPerShard, fmt.Sprintf(s.syntax.Bytes, ""), s.syntax.Text(sub)),
	}
}
