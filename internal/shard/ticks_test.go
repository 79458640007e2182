package shard

import (
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

// TestTicks counts the ticks of a leader and a follower, at rest and not: as many as time has passed, whenever the timer rings.
func TestTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTicker(replica.NewTurns())
		defer k.timer.Stop()
		ring := func(after time.Duration, want int) {
			t.Helper()
			began := time.Now()
			<-k.timer.C
			if took := time.Since(began); took != after {
				t.Errorf("rang after %v, want %v", took, after)
			}
			if got := k.elapsed(); got != want {
				t.Errorf("%d ticks passed, want %d", got, want)
			}
		}
		const leads, follows = true, false
		ring(TickEvery, 1)
		k.reschedule(true, true, follows) // nobody was heard: it may have to ask for votes
		ring(TickEvery, 1)
		k.reschedule(true, false, leads) // something waits
		ring(TickEvery, 1)
		k.reschedule(true, true, leads)
		k.reschedule(false, true, leads) // a message that left nothing to wait for
		ring(heartbeatTicks*TickEvery, heartbeatTicks)

		k.reschedule(true, true, leads)
		<-time.After(TickEvery + TickEvery/2)
		k.reschedule(false, false, leads) // something began to wait: its time is looked after at once
		ring(TickEvery/2, 2)

		k.reschedule(true, false, follows)
		k.observe(&pb.Message{Type: pb.MsgHeartbeat.Enum()})
		ring(TickEvery, 1)
		k.reschedule(true, true, follows)
		<-time.After(TickEvery + TickEvery/5)
		k.observe(&pb.Message{Type: pb.MsgHeartbeat.Enum()}) // the wait for the leader begins anew
		ring(heartbeatTicks*TickEvery-TickEvery-TickEvery/5, 2)
		k.reschedule(true, true, follows)
		ring(heartbeatTicks*TickEvery, heartbeatTicks)
		k.reschedule(true, true, follows) // it has not been heard since
		ring(TickEvery, 1)

		k.reschedule(true, true, leads)
		<-time.After(time.Hour) // the process stood still
		if got := k.elapsed(); got != heartbeatTicks {
			t.Errorf("%d ticks passed in an hour of standing still", got)
		}
	})
}
