package meta

import (
	"testing"
	"time"
)

func TestTimersChange(t *testing.T) {
	var never time.Time
	resumed := time.Unix(100, 0).UTC()
	var state Timers
	for _, step := range []struct {
		what   string
		change timersChange
		want   Timers
	}{
		{"clock jump", timersChange{Pause: TimersPausedByClock, Detail: "jump", IfResumed: &never}, Timers{Paused: TimersPausedByClock, Detail: "jump"}},
		{"the first cause remains", timersChange{Pause: TimersPausedByOperator}, Timers{Paused: TimersPausedByClock, Detail: "jump"}},
		{"resume", timersChange{Resume: resumed}, Timers{Resumed: resumed}},
		{"a delayed report of the jump", timersChange{Pause: TimersPausedByClock, Detail: "jump", IfResumed: &never}, Timers{Resumed: resumed}},
		{"shift", timersChange{CommandShift: 2, TimerShift: 1}, Timers{Resumed: resumed, CommandShift: 2, TimerShift: 1}},
		{"a pause keeps the shift", timersChange{Pause: TimersPausedByRecovery}, Timers{Paused: TimersPausedByRecovery, Resumed: resumed, CommandShift: 2, TimerShift: 1}},
	} {
		if state.change(&step.change); state != step.want || (state.Reason() == "") != (state.Paused == "") {
			t.Fatalf("%s: got %+v with reason %q, want %+v", step.what, state, state.Reason(), step.want)
		}
	}
}
