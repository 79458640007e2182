package shard

import (
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

// TestTicks checks that a leader and a follower, idle or busy, count one tick per elapsed interval whenever the timer
// fires.
func TestTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTicker(replica.NewWriteScheduler())
		defer k.timer.Stop()
		ring := func(after time.Duration, want int) {
			t.Helper()
			startedAt := time.Now()
			<-k.timer.C
			if took := time.Since(startedAt); took != after {
				t.Errorf("fired after %v, want %v", took, after)
			}
			if got := k.elapsed(); got != want {
				t.Errorf("%d ticks passed, want %d", got, want)
			}
		}
		const leads, follows = true, false
		ring(TickInterval, 1)
		k.reschedule(true, true, follows) // no leader was heard, so an election may be due
		ring(TickInterval, 1)
		k.reschedule(true, false, leads) // work is pending
		ring(TickInterval, 1)
		k.reschedule(true, true, leads)
		k.reschedule(false, true, leads) // a message that left no pending work
		ring(heartbeatTicks*TickInterval, heartbeatTicks)

		k.reschedule(true, true, leads)
		<-time.After(TickInterval + TickInterval/2)
		k.reschedule(false, false, leads) // new work needs its timeouts checked promptly
		ring(TickInterval/2, 2)

		k.reschedule(true, false, follows)
		k.observe(&pb.Message{Type: pb.MsgHeartbeat.Enum()})
		ring(TickInterval, 1)
		k.reschedule(true, true, follows)
		<-time.After(TickInterval + TickInterval/5)
		k.observe(&pb.Message{Type: pb.MsgHeartbeat.Enum()}) // restarts the election timeout
		ring(heartbeatTicks*TickInterval-TickInterval-TickInterval/5, 2)
		k.reschedule(true, true, follows)
		ring(heartbeatTicks*TickInterval, heartbeatTicks)
		k.reschedule(true, true, follows) // no leader was heard since
		ring(TickInterval, 1)

		k.reschedule(true, true, leads)
		<-time.After(time.Hour) // the process was paused
		if got := k.elapsed(); got != heartbeatTicks {
			t.Errorf("%d ticks elapsed during a one-hour pause", got)
		}
	})
}
