package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// TestAckCoversOnlyComparedEntries checks the response to a probe of an old entry, which Raft answers with the local
// commit index.
func TestAckCoversOnlyComparedEntries(t *testing.T) {
	c := logComparer{matched: matched{leader: 2, term: 3, upTo: 5}}
	for acked, want := range map[uint64]uint64{4: 4, 5: 5, 9: 5} {
		m := &pb.Message{Type: pb.MsgAppResp.Enum(), To: new(uint64(2)), Term: new(uint64(3)), Index: new(acked)}
		c.clampAck(m)
		if m.GetIndex() != want {
			t.Errorf("an acknowledgement of entry %d was sent as %d, want %d", acked, m.GetIndex(), want)
		}
	}
}
