package shard

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

func (g *group) others(than *member) (ms []*member) {
	for _, m := range g.members {
		if m != than {
			ms = append(ms, m)
		}
	}
	return ms
}

// A distant follower retries its barrier before the first response can arrive, and must still accept that response.
func TestFollowerReadOverSlowLink(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	follower := g.others(leader)[0]
	answered := false
	follower.s.Barrier(time.Time{}, func(err error) { answered = err == nil })
	var under []*pb.Message // each takes two ticks, and there are two round trips
	for tick := 0; !answered; tick++ {
		if tick > 20 {
			t.Fatal("no answer after 20 ticks")
		}
		for range 2 {
			g.now = g.now.Add(TickInterval)
			for _, m := range g.members {
				m.s.Tick()
				g.step(m)
				g.step(m)
			}
		}
		due := under
		under, g.net = g.net, nil
		for _, m := range due {
			g.member(m.GetTo()).s.Receive(m)
		}
	}
}

// A leadership transfer that fails during a membership change must not leave the group in joint consensus, even without
// appends.
func TestIdleGroupLeavesJointConsensus(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	others := g.others(leader)
	goes, stays := others[0], others[1]
	if err := leader.s.ChangeConf(replica.ConfChange{Change: replica.Remove, ID: goes.id}); err != nil {
		t.Fatal(err)
	}
	leader.s.Transfer(stays.id)
	joint := false
	for i := range 300 {
		g.round(i%3 == 0)
		kept := g.net[:0]
		for _, m := range g.net {
			if m.GetType() != pb.MsgTimeoutNow {
				kept = append(kept, m)
			}
		}
		g.net = kept
		conf := leader.s.Conf()
		joint = joint || len(conf.VotersOutgoing) > 0
	}
	if conf := leader.s.Conf(); !joint || len(conf.VotersOutgoing) > 0 || conf.IsMember(goes.id) {
		t.Errorf("after 100 ticks: %+v", conf)
	}
}
