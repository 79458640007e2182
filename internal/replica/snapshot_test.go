package replica

import (
	"log/slog"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// nopMachine is a state machine that only records the applied index.
type nopMachine struct{ applied uint64 }

func (s *nopMachine) Apply(e Entry)                  { s.applied = e.Index }
func (*nopMachine) RoleChanged(uint64, Role, uint64) {}
func (*nopMachine) Confirmed(n, index uint64)        {}
func config(d *Disk, id uint64) Config {
	return Config{ID: id, Disk: d, ElectionTicks: 10, HeartbeatTicks: 1, EntryBytes: 1 << 20, UncommittedBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler)}
}

// TestCorruptionStopsReplica corrupts unapplied entries in an open log. The replica must stop without Raft crashing the
// process.
func TestCorruptionStopsReplica(t *testing.T) {
	disk := crashfs.New(1)
	d := openDisk(t, disk)
	for i := range uint64(5) {
		w := write(i+1, 1, 100)
		w.commit = 0 // only the next leader commits it
		if err := d.Store([]*Write{w}); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Open(config(d, 1), &nopMachine{})
	if err != nil {
		t.Fatal(err)
	}
	if err := disk.Flip("log/00000000000000000001.seg", 4096+64+32+40); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		out, more := r.Ready()
		if out.Fatal != nil {
			if errs.CodeOf(out.Fatal) != errs.Corrupt {
				t.Fatal(out.Fatal)
			}
			if _, _, err := r.Propose([]byte{}); err == nil {
				t.Fatal("a corrupt replica accepts proposals")
			}
			r.Tick()
			if out, more := r.Ready(); out.Fatal == nil || more {
				t.Fatal("the corruption error was not sticky")
			}
			_ = d.Close()
			return
		}
		if out.Write != nil {
			if err := d.Store([]*Write{out.Write}); err != nil {
				t.Fatal(err)
			}
			r.Wrote(out.Write)
		}
		if !more {
			r.Tick()
		}
	}
	t.Fatal("the corruption was not detected")
}

// TestUnneededOffer offers a snapshot whose entry the replica has. No offer must be returned, and the leader must get
// an acknowledgement.
func TestUnneededOffer(t *testing.T) {
	disk := crashfs.New(1)
	d, err := OpenDisk(seglog.Options{FS: disk, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, []uint64{1, 2, 3})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for i := range uint64(5) {
		w := write(i+1, 1, 100)
		w.commit = 0
		if err := d.Store([]*Write{w}); err != nil {
			t.Fatal(err)
		}
	}
	m := &nopMachine{}
	r, err := Open(config(d, 1), m)
	if err != nil {
		t.Fatal(err)
	}
	offer := func(term, index uint64) (offers []Snapshot, peerStamp *pb.Message) {
		r.Step(&pb.Message{
			Type: pb.MsgSnap.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(4)),
			Snapshot: &pb.Snapshot{Data: []byte("data"), Metadata: &pb.SnapshotMetadata{Index: new(index), Term: new(term), ConfState: &pb.ConfState{}}},
		})
		for {
			out, more := r.Ready()
			if !more {
				return offers, peerStamp
			}
			offers = append(offers, out.Offers...)
			if out.Write != nil {
				if err := d.Store([]*Write{out.Write}); err != nil {
					t.Fatal(err)
				}
				for _, m := range append(out.Messages, r.Wrote(out.Write)...) {
					if m.GetType() == pb.MsgAppResp {
						peerStamp = m
					}
				}
			}
		}
	}
	if got, peerStamp := offer(1, 4); len(got) != 0 || peerStamp.GetIndex() != 4 || peerStamp.GetReject() || m.applied != 4 {
		t.Fatalf("%d offers, %v, applied %d", len(got), peerStamp, m.applied)
	}
	if got, peerStamp := offer(1, 3); len(got) != 0 || peerStamp.GetIndex() != 4 {
		t.Fatalf("already committed entry: %d offers, %v", len(got), peerStamp)
	}
	for _, end := range [][2]uint64{{2, 5}, {3, 9}} { // a conflicting entry, and one beyond the end
		got, peerStamp := offer(end[0], end[1])
		if len(got) != 1 || got[0].Index != end[1] || got[0].From != 2 || string(got[0].Data) != "data" || !peerStamp.GetReject() {
			t.Fatalf("%d offers, %v", len(got), peerStamp)
		}
	}
	if s := r.Status(); s.Last != 5 || s.Commit != 4 {
		t.Fatalf("the log was modified: %+v", s)
	}
}

// TestSnapshotOfferGetsResponse offers a follower a snapshot that it has already installed, after it compared an older message
// from the leader. It must acknowledge the whole snapshot, or the leader would offer it forever.
func TestSnapshotOfferGetsResponse(t *testing.T) {
	a, b := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	a.elect(a, b)
	for range 5 {
		a.propose()
		settle(a, b)
	}
	last, term := a.r.Status().Last, a.r.Status().Term
	b.r.comparer.matched.upTo = 2
	meta := &pb.SnapshotMetadata{Index: new(last), Term: new(term), ConfState: &pb.ConfState{Voters: []uint64{1, 2}}}
	b.r.Step(&pb.Message{Type: pb.MsgSnap.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(term), Snapshot: &pb.Snapshot{Metadata: meta}})
	for range 3 { // it may first ask whether the leader has its committed entries
		for _, m := range append(b.ready(), b.store()...) {
			if m.GetType() == pb.MsgAppResp && m.GetIndex() == last {
				return
			}
			a.r.Step(m)
		}
		for _, m := range append(a.ready(), a.store()...) {
			b.r.Step(m)
		}
	}
	t.Fatal("follower did not acknowledge the whole snapshot")
}

// TestReplicationResumesAfterInstall checks that once a follower has installed a snapshot and reopened, the leader
// sends the next entries without waiting for the offer to expire.
func TestReplicationResumesAfterInstall(t *testing.T) {
	a, b, c := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	a.elect(a, b, c)
	for range 5 {
		a.propose()
		settle(a, c)
	}
	offer := Snapshot{Index: a.r.Status().Last, Term: a.r.Status().Term}
	a.r.store.firstAfterCorruption = offer.Index + 1 // make the earlier entries unavailable
	a.r.store.cfg.Snapshot = func() (Snapshot, error) { return offer, nil }
	for range 10 {
		a.r.Tick()
		settle(a, b, c)
	}
	if _, waits := a.r.offered[b.id]; !waits {
		t.Fatal("nothing was offered")
	}
	conf := b.r.Conf()
	if err := b.disk.Close(); err != nil {
		t.Fatal(err)
	}
	o := seglog.Options{FS: b.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}
	if err := Install(o, Installation{Assembly: seglog.Assembly{Index: offer.Index, Term: offer.Term}, Conf: conf, ConfIndex: 1}); err != nil {
		t.Fatal(err)
	}
	b.open()
	a.propose()
	for range 10 {
		a.r.Tick()
		b.r.Tick()
		settle(a, b, c)
	}
	if got, want := b.r.Status().Last, a.r.Status().Last; got != want {
		t.Fatalf("follower has entries up to %d, leader up to %d", got, want)
	}
}
