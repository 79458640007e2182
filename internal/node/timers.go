package node

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/action/actionadmin"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/router"
)

// TimerConfig holds the settings of the timer workers.
type TimerConfig struct {
	MaxClockJump time.Duration // a larger forward jump of the clock pauses timers; 0 means no limit
	TestClock    bool          // allows advancing the time of timers and commands
}

// minClockJump is the lower bound of timers.max_clock_jump. It is well above the interval between checkpoints.
const minClockJump = time.Hour

func timerFields() []Field {
	return []Field{
		duration(Field{Name: "timers.max_clock_jump", Default: "168h", Range: "0s, or at least 1h",
			Help:   "pause all timers until gesta timers resume if the clock is more than this past their last checkpoint, because it is wrong or the cluster was down. 0s disables the check",
			Reason: "a clock that is set to the wrong year must not fire every timer, but an outage over a long weekend should need no intervention"},
			func(c *Config) *time.Duration { return &c.Timers.MaxClockJump }),
		boolean(Field{Name: "timers.test_clock", Default: "false",
			Help: "allow gesta timers advance, which permanently moves the time of timers and commands forward. For development and tests only; gesta dev sets it. Use the same value on all nodes"},
			func(c *Config) *bool { return &c.Timers.TestClock }),
	}
}

func (c *Config) checkTimers() error {
	if d := c.Timers.MaxClockJump; d != 0 && d < minClockJump {
		return invalidSetting("timers.max_clock_jump", "is %s; it must be 0s or at least 1h", d)
	}
	return nil
}

// startTimers fires the timers of the shards that this node leads, and registers the admin API for timers and actions.
func (n *Node) startTimers(o *options) *actionadmin.Server {
	group := n.engine.host.Meta()
	lateness := n.metrics.timerLateness()
	n.timers = timers.New(timers.Options{
		Control: n.timerControl.Control, Refresh: group.Refresh, Pause: group.PauseTimersForClock,
		Fired:        func(delay time.Duration) { lateness.Observe(delay.Seconds()) },
		TopicDeleted: func(topic string, shard uint32) bool { return slices.Contains(group.DroppedTopics()[topic], shard) },
		MaxClockJump: n.config.Timers.MaxClockJump, Clock: o.clock, Logger: n.log.With("part", "timers"), Health: n.health,
	})
	n.health.Register(n.timerControl.Problems)
	n.metrics.timerGauges(n.timers, n.timerControl.Control)
	n.engine.router.RegisterWorker("timers", health.TimersStalled, func(ctx context.Context, lead router.LeaderHandle) {
		if replica := n.engine.awaitReplica(ctx, lead.Shard); replica != nil {
			n.timers.RunOnLeader(ctx, lead.Shard, timers.Log{Replica: replica, Submit: lead.Submit})
		}
	})
	server := actionadmin.NewServer(actionadmin.Options{
		Router: n.engine.router, Meta: n.engine.host.Meta(), Gateway: n.gateway, Outbox: n.outbox, Subscriptions: n.consumers,
		Limits: &n.config.Limits, Now: o.clock.Now, TimerNow: n.timerControl.Now, Advance: n.timerControl.Advance,
	})
	n.commands = server.NewCommandFinder()
	gestav1.RegisterActionsServer(n.gateway.Admin(), server)
	return server
}

func (m *metrics) timerLateness() prometheus.Histogram {
	return m.histogram("gesta_timer_lateness_seconds", "Time from a timer's due time until its firing was committed, in seconds. The count is the number of timers that this node has fired.", latencyBuckets)
}

func (m *metrics) timerGauges(workers *timers.Workers, control func() (timers.Control, <-chan struct{})) {
	m.gaugeFunc("gesta_timers_queued", "Timers that are overdue or due within about two minutes, up to 250,000 for each shard that this node leads. Cancelled timers count until their due time.", func() float64 {
		return float64(workers.Stats().Queued)
	})
	m.gaugeFunc("gesta_timers_overdue_seconds", "How long the earliest queued timer has been due, in seconds. Covers the shards that this node leads.", func() float64 {
		return workers.Stats().Overdue.Seconds()
	})
	m.gaugeFunc("gesta_timers_paused", "1 if timers are paused by an operator, a recovery or a clock jump, otherwise 0.", func() float64 {
		if c, _ := control(); c.Paused {
			return 1
		}
		return 0
	})
}

// actionMetrics registers the counter of action outcomes, and returns the function that increments it.
func (m *metrics) actionMetrics() func(kind, outcome string) {
	outcomes := m.counterVec("gesta_actions_total",
		"Commands between entities whose outcome this node has recorded, by the target's kind and the outcome: accepted, rejected, gone or abandoned.", "kind", "outcome")
	for _, outcome := range []string{handling.OutcomeAccepted, handling.OutcomeRejected, handling.OutcomeGone, handling.OutcomeAbandoned} {
		outcomes.WithLabelValues(otherKinds, outcome)
	}
	return func(kind, outcome string) { outcomes.WithLabelValues(m.entity.kinds.served(kind).name, outcome).Inc() }
}
