package shard

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

const (
	// TickInterval is the Raft tick interval. A follower starts an election after a random 10 to 20 ticks without a
	// message from its leader. That is at least half a second, far longer than a full disk queue or a garbage
	// collection takes, and at most one second.
	TickInterval  = 50 * time.Millisecond
	electionTicks = 10
	// heartbeatTicks is the number of ticks between heartbeats.
	heartbeatTicks = 3
)

// ticker wakes the loop for Raft ticks. An idle group is woken only once per heartbeat interval, because nothing
// happens in between and a node may have many idle groups.
type ticker struct {
	timer      *time.Timer
	scheduler  *replica.WriteScheduler
	from       time.Time // the time from which the next ticks are counted
	leaderSeen bool      // a leader's message has arrived since the timer fired
	idle       bool      // the timer is set to the longer interval of an idle group
}

// newTicker starts a ticker. scheduler, which may be nil, aligns its ticks with those of the node's other shards.
func newTicker(scheduler *replica.WriteScheduler) *ticker {
	return &ticker{timer: time.NewTimer(scheduler.UntilNextTick(TickInterval)), scheduler: scheduler, from: time.Now()}
}

// elapsed returns the number of ticks since the timer last fired. A pause of the process counts as at most one
// heartbeat interval.
func (t *ticker) elapsed() int {
	now := time.Now()
	n := int(now.Sub(t.from).Round(TickInterval) / TickInterval)
	t.from = now
	return min(max(n, 1), heartbeatTicks)
}

// observe restarts the tick count on a leader's message, just as Raft resets its election timer.
func (t *ticker) observe(m *pb.Message) {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		t.from, t.leaderSeen = time.Now(), true
	}
}

// reschedule resets the timer if it has fired, or if work has arrived for an idle group. idle is set if the core has no
// pending work, and leads if this replica is the leader.
func (t *ticker) reschedule(fired, idle, leads bool) {
	if !fired && (idle || !t.idle) {
		return
	}
	every := TickInterval
	if t.idle = idle && (leads || t.leaderSeen); t.idle {
		every *= heartbeatTicks
	}
	if fired {
		t.leaderSeen = false
	}
	t.timer.Reset(t.scheduler.UntilNextTick(every))
}
