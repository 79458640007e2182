package meta

import (
	"context"
	"time"
)

// Causes of a timer pause.
const (
	TimersPausedByOperator = "operator"
	TimersPausedByRecovery = "recovery" // a forced recovery, a restore or the flag --paused
	TimersPausedByClock    = "clock"
)

// Timers is the cluster-wide state that controls the timer workers.
type Timers struct {
	// Paused is the cause of the pause, or empty while timers fire. Detail describes a clock jump.
	Paused string `json:"paused,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Resumed is when an operator last resumed timers, which confirms that the clock was right at that time.
	Resumed time.Time `json:"resumed,omitzero"`
	// CommandShift and TimerShift are how far the test clock is ahead for commands and for timers. Neither decreases.
	CommandShift time.Duration `json:"command_shift,omitempty"`
	TimerShift   time.Duration `json:"timer_shift,omitempty"`
}

// Reason explains why timers are paused. It returns "" if they are not.
func (t Timers) Reason() string {
	switch t.Paused {
	case TimersPausedByOperator:
		return "requested by an operator"
	case TimersPausedByRecovery:
		return "the cluster was recovered, restored or started with --paused"
	}
	return t.Detail
}

// timersChange is the command that changes Timers. One group of fields is set.
type timersChange struct {
	// Pause is the cause of a pause. If timers are already paused, the first cause remains.
	Pause  string `json:"pause,omitempty"`
	Detail string `json:"detail,omitempty"`
	// IfResumed, if not nil, is the value of Timers.Resumed on which the pause is based. A later resume overrides it.
	IfResumed *time.Time `json:"if_resumed,omitempty"`

	Resume time.Time `json:"resume,omitzero"`

	CommandShift time.Duration `json:"command_shift,omitempty"`
	TimerShift   time.Duration `json:"timer_shift,omitempty"`
}

// change applies a command.
func (t *Timers) change(c *timersChange) {
	switch {
	case !c.Resume.IsZero():
		t.Paused, t.Detail, t.Resumed = "", "", c.Resume
	case c.Pause != "" && t.Paused == "" && (c.IfResumed == nil || c.IfResumed.Equal(t.Resumed)):
		t.Paused, t.Detail = c.Pause, c.Detail
	}
	t.CommandShift, t.TimerShift = max(t.CommandShift, c.CommandShift), max(t.TimerShift, c.TimerShift)
}

// Timers returns the state that controls the timer workers. The channel is closed when it or the result of
// CanHaveTimers changes.
func (c *catalog) Timers() (t Timers, changed <-chan struct{}) {
	c.watchMu.Lock()
	changed = c.timersChanged
	c.watchMu.Unlock()
	return c.state.Load().Timers, changed // Load the state after the channel, so that no change is missed.
}

// CanHaveTimers reports whether a handler has declared actions, or an operator has paused timers or advanced the test
// clock. It never becomes false again, because the subscriptions that deliver actions cannot be deleted.
//
// Other clusters run no timer workers, and need no "gesta timers resume" after a restore or a long outage.
func (c *catalog) CanHaveTimers() bool { return c.state.Load().canHaveTimers() }

func (s *state) canHaveTimers() bool { return s.summary.actionKinds > 0 || s.Timers != Timers{} }

// PauseTimers pauses all timers at an operator's request.
func (m *Meta) PauseTimers(ctx context.Context) error {
	return m.changeTimers(ctx, timersChange{Pause: TimersPausedByOperator})
}

// PauseTimersForClock pauses all timers because of the clock jump that detail describes. It has no effect if
// Timers.Resumed no longer equals resumed.
func (m *Meta) PauseTimersForClock(ctx context.Context, detail string, resumed time.Time) error {
	return m.changeTimers(ctx, timersChange{Pause: TimersPausedByClock, Detail: detail, IfResumed: &resumed})
}

// ResumeTimers ends a pause with any cause, and records now as a time that the operator has confirmed.
func (m *Meta) ResumeTimers(ctx context.Context, now time.Time) error {
	if err := m.Refresh(ctx); err != nil || !m.CanHaveTimers() {
		return err
	}
	return m.changeTimers(ctx, timersChange{Resume: now.UTC()})
}

// ShiftClock raises the shifts of the test clock to at least the given values.
func (m *Meta) ShiftClock(ctx context.Context, commands, timers time.Duration) error {
	return m.changeTimers(ctx, timersChange{CommandShift: commands, TimerShift: timers})
}

// autoPauseTimers pauses all timers after a recovery, if the cluster can have any.
func (m *Meta) autoPauseTimers(ctx context.Context) error {
	if !m.CanHaveTimers() {
		return nil
	}
	return m.changeTimers(ctx, timersChange{Pause: TimersPausedByRecovery})
}

// changeTimers proposes a change of Timers.
func (m *Meta) changeTimers(ctx context.Context, c timersChange) error {
	return m.propose(ctx, command{Timers: &c})
}
