package replica

import (
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// TestRaftPanicStopsReplica makes Raft panic by reporting more applied entries than exist. The process must survive,
// and the replica must not store or send anything more.
func TestRaftPanicStopsReplica(t *testing.T) {
	one := newMember(t, 1, 1, 2, 3)
	one.r.Step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(5))})
	one.ready()
	one.r.Step(&pb.Message{Type: pb.MsgStorageApplyResp.Enum(), From: new(raft.LocalApplyThread), To: new(uint64(1)), Entries: []*pb.Entry{{Index: new(uint64(100))}}})
	for _, w := range one.writes {
		if out := one.r.Wrote(w); len(out) > 0 {
			t.Errorf("stopped replica sent %v", out)
		}
	}
	one.r.Tick()
	out, more := one.r.Ready()
	if errs.CodeOf(out.Fatal) != errs.Internal || !strings.Contains(out.Fatal.Error(), "out of range") || more || out.Write != nil || len(out.Messages) > 0 {
		t.Fatalf("%+v, more %v", out, more)
	}
	if _, _, err := one.r.Propose(nil); err == nil {
		t.Error("stopped replica accepts proposals")
	}
}
