package source

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// The states of a source.
const (
	Running  = "running"
	Retrying = "retrying" // ingestion failed and will be retried
	Stopped  = "stopped"  // an operator must intervene
	Paused   = "paused"
	Starting = "starting"
)

// coreStatus is a copy of the core's state for status reports.
type coreStatus struct {
	open                bool
	openedAt            time.Time
	writing             bool  // a write has not been committed yet
	positioned          bool  // see Core.positioned
	upstreamErr, logErr error // upstream error and log error
	lastErr             error
	lastErrAt           time.Time
	resyncs             int // automatic resyncs in roughly the last day
}

// status returns a copy of the state that status reports need.
func (c *Core) status() coreStatus {
	s := coreStatus{open: c.feed == feedOpen, upstreamErr: c.upstreamErr, logErr: c.logErr, lastErr: c.lastErr, lastErrAt: c.lastErrAt}
	s.openedAt, s.writing = c.openedAt, len(c.writes) > 0
	s.positioned = c.positioned
	if c.upstreamErr != nil {
		s.resyncs = len(c.checkpoint.coreState().Resyncs)
	}
	return s
}

// stopped returns the error that requires an operator's intervention, or nil if there is none.
func (s *coreStatus) stopped() error {
	if NeedsOperator(s.upstreamErr) {
		return s.upstreamErr
	}
	return nil
}

// state returns the source's state and, unless it is running, the reason.
func (s *coreStatus) state(name string) (state, reason string) {
	var gap *GapError
	var stop *StopError
	switch {
	case errors.As(s.upstreamErr, &gap):
		return Stopped, gap.Message + s.remedy(gap, name)
	case errors.As(s.upstreamErr, &stop):
		return Stopped, stop.Message
	case s.upstreamErr != nil:
		return Retrying, s.upstreamErr.Error()
	case s.logErr != nil:
		return Retrying, "cannot append to the log: " + s.logErr.Error()
	case !s.open:
		return Starting, ""
	}
	return Running, ""
}

// remedy returns the sentences to append to a gap's message that explain how to continue, or "" if the message already
// names a command.
func (s *coreStatus) remedy(gap *GapError, name string) string {
	if gap.NamesCommand {
		return ""
	}
	text := fmt.Sprintf(". If no changes are missing, run `gesta sources resume %s --accept-history`", name)
	if gap.Resyncable {
		text = fmt.Sprintf(". To take a new snapshot, run `%s %s`.%s", wiretext.ResyncCommand, name, text[1:])
	}
	if s.resyncs >= maxResyncs {
		text += fmt.Sprintf(". Automatic resync is suspended after %d resyncs within one day", s.resyncs)
	}
	return text
}

// sample returns the worker's current state.
func (w *worker) sample(name string) sample {
	w.mu.Lock()
	defer w.mu.Unlock()
	core := w.coreStatus
	s := sample{core: core, SourceStatus: &gestav1.SourceStatus{
		Commits: w.stats.commits, Events: w.stats.events, Refused: w.stats.refused, LagSeconds: w.stats.lag.Seconds(), LagUnknown: true,
	}}
	if s.State, s.Reason = core.state(name); core.lastErr != nil {
		s.LastError, s.Failed = core.lastErr.Error(), timestamppb.New(core.lastErrAt)
	}
	if core.upstreamErr != nil {
		s.LagSeconds = max(s.LagSeconds, time.Since(w.stats.newest).Seconds())
	}
	if w.observer != nil {
		if reason := w.observer.WriteErr(); reason != nil {
			if errs.AsPanic(reason) != nil {
				s.State, s.Reason, s.LastError = Stopped, panicReason(name, reason), reason.Error()
				s.panicked = true
				return s
			}
			s.writeErr, s.Warnings = reason, append(s.Warnings, "appends are blocked: "+reason.Error())
		}
	}
	if w.open == nil {
		if other, ok := w.connector.(RetentionReporter); ok {
			s.setRetention(retentionStatus(other))
		}
		return s
	}
	f := w.open.Status()
	s.Phase, s.RowsRead, s.RowsTotal, s.Position = f.Phase, f.Read, f.Total, f.Position
	s.Tables = snapshotsOf(f.Tables)
	s.LagBytes, s.HeldBytes, s.Warnings = f.LagBytes, f.RetainedBytes, slices.Concat(s.Warnings, f.Notes, f.Warnings)
	if f.Err != nil {
		s.Warnings = append(s.Warnings, f.Err.Error())
	}
	s.feed, s.LagUnknown = f, s.State != Running || f.Err != nil || f.isOverdue()
	if core.upstreamErr == nil && w.stats.newest.Add(-w.stats.lag).Before(f.CaughtUpAt) {
		s.LagSeconds = 0
	}
	s.LagSeconds = max(s.LagSeconds, f.Lag.Seconds())
	return s
}

// snapshotsOf converts the snapshot progress of a feed's tables, and sorts it by name.
func snapshotsOf(tables []TableProgress) (all []*gestav1.TableSnapshot) {
	for _, t := range tables {
		state := "pending"
		switch {
		case t.Done:
			state = "done"
		case t.Started:
			state = "reading"
		}
		all = append(all, &gestav1.TableSnapshot{Table: t.Table, State: state, RowsRead: t.Read, RowsTotal: t.Total})
	}
	slices.SortFunc(all, func(a, b *gestav1.TableSnapshot) int { return cmp.Compare(a.GetTable(), b.GetTable()) })
	return all
}

// Status returns the status of the named source on the shards that this node leads, or of all sources if name is empty.
func (m *Sources) Status(name string) []*gestav1.SourceStatus {
	var all []*gestav1.SourceStatus
	for _, r := range m.local(name) {
		all = append(all, m.status(r))
	}
	return all
}

// sample returns the source's state, whether or not it has a worker.
func (r *sourceRunner) sample() sample {
	w, reason := r.Worker()
	s := sample{SourceStatus: &gestav1.SourceStatus{State: Starting, LagUnknown: true}}
	if w != nil {
		reason = r.Guard(func() error { s = w.sample(r.def.name); return nil })
	}
	switch {
	case r.def.paused:
		s.State, s.Reason = Paused, "resume it with `gesta sources resume "+r.def.name+"`; until then, "+r.def.pauseEffect()
		s.setRetention(r.whilePaused.Load())
	case errs.AsPanic(reason) != nil:
		s.State, s.Reason, s.LastError = Stopped, panicReason(r.def.name, reason), reason.Error()
		s.panicked = true
	case reason != nil:
		s.State, s.Reason, s.LastError, s.startErr = Retrying, reason.Error(), reason.Error(), reason
	case s.State == Running && r.def.isDatabase() && !s.core.positioned:
		s.Reason, s.LagUnknown = reasonNoPosition, true
	}
	if s.Refused > 0 && r.def.isDatabase() {
		s.Warnings = append(s.Warnings, fmt.Sprintf("%d changes could not be stored, so copies of the data may lack them; "+
			"the events of type %s give the reasons", s.Refused, tabledef.ChangeRefused))
	}
	s.Source, s.Shard = r.def.name, r.shard
	return s
}

func (s *source) isDatabase() bool { return s.spec.Postgres != nil || s.spec.MySQL != nil }

// panicReason describes the panic that stopped a source, and the remedy.
func panicReason(name string, cause error) string {
	return fmt.Sprintf("stopped by an internal error (%s); the checkpoint was kept, and the stack is in the node's log. "+
		"Report the bug, then retry with `gesta sources resume %s`", cause, name)
}

// pauseEffect describes what happens to upstream changes while the source is paused.
func (s *source) pauseEffect() string {
	if s.backing != nil || s.spec.Kafka != nil {
		return "records remain in Kafka, subject to the topic's retention"
	}
	return "the upstream system retains its changes"
}

// local returns the matching sources on this node, sorted by name and shard.
func (m *Sources) local(name string) []*sourceRunner {
	all := slices.DeleteFunc(m.all.All(), func(r *sourceRunner) bool { return name != "" && r.def.name != name })
	slices.SortFunc(all, func(a, b *sourceRunner) int {
		return cmp.Or(cmp.Compare(a.def.name, b.def.name), cmp.Compare(a.shard, b.shard))
	})
	return all
}
