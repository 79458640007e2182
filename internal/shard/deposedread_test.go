package shard

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// readWhileDeposed starts a read on the leader, drops messages until it has stepped down, and returns the result.
func (g *group) readWhileDeposed(leader *member, drop func(*pb.Message) bool) (result error) {
	answered := false
	leader.s.Barrier(time.Time{}, func(err error) { answered, result = true, err })
	for round := 0; leader.s.Status().Role == replica.Leader; round++ {
		if answered {
			g.t.Fatalf("the read ended before the leader stepped down: %v", result)
		}
		g.round(round%3 == 0)
		g.net = slices.DeleteFunc(g.net, drop)
	}
	g.until("the read is answered", func() bool { return answered })
	return result
}

func TestReadOutlastsTransfer(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	leader.s.Transfer(g.others(leader)[0].id)
	isConfirmation := func(m *pb.Message) bool { return m.GetType() == pb.MsgHeartbeatResp }
	if err := g.readWhileDeposed(leader, isConfirmation); err != nil {
		t.Fatal(err)
	}
}

func TestReadFailsOnIsolatedLeader(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	if err := g.readWhileDeposed(leader, func(*pb.Message) bool { return true }); errs.CodeOf(err) != errs.NoLeader {
		t.Fatalf("got %v, want no_leader", err)
	}
}
