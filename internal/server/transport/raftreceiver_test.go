package transport

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/test/testkit"
)

// inOrder fails the test unless the message numbers of a class are ascending.
func inOrder(t *testing.T, ms []*raftpb.Message, class Class, number func(*raftpb.Message) uint64) (n int) {
	t.Helper()
	last := uint64(0)
	for _, m := range ms {
		if classOf(m) != class {
			continue
		}
		if number(m) <= last {
			t.Fatalf("message %d of class %v after %d", number(m), class, last)
		}
		last = number(m)
		n++
	}
	return n
}

func TestMessagesArriveInOrder(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	nodes := []*node{start(t, known, 1, ""), start(t, known, 2, ""), start(t, known, 3, "")}
	nodes[0].connectTo(t, 2, 3)
	const each, groups = 300, 5
	for i := uint64(1); i <= each; i++ {
		for g := uint32(0); g < groups; g++ {
			second, third := appendMsg(1, 2, i, int(i)), appendMsg(1, 3, i, 0)
			third.Entries = second.Entries // as Raft does
			nodes[0].Send(g, []*raftpb.Message{second, heartbeatMsg(1, 2, i), third, heartbeatMsg(1, 3, i)})
		}
	}
	for _, n := range nodes[1:] {
		for g := uint32(0); g < groups; g++ {
			testkit.Eventually(t, "all messages", func() bool { return n.count(g) == 2*each })
			n.h.mu.Lock()
			apps := inOrder(t, n.h.got[g], Log, (*raftpb.Message).GetIndex)
			beats := inOrder(t, n.h.got[g], Control, (*raftpb.Message).GetCommit)
			size := len(n.h.got[g][slices.IndexFunc(n.h.got[g], func(m *raftpb.Message) bool { return m.GetIndex() == 7 })].GetEntries()[0].GetData())
			n.h.mu.Unlock()
			if apps != each || beats != each || size != 7 {
				t.Fatalf("%d entries and %d heartbeats, want %d each; entry 7 has %d bytes", apps, beats, each, size)
			}
		}
	}
	if n := nodes[0].lossReports(0, 2, false); n != 0 {
		t.Errorf("unreachable %d times", n)
	}
}

// Messages sent before the connection is established are delivered afterward.
func TestFirstMessagesWaitForTheConnection(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1), appendMsg(1, 2, 1, 1)})
	testkit.Eventually(t, "both", func() bool { return b.count(1) == 2 })
}

// skewedClock is a clock that runs ahead.
type skewedClock struct{ offset time.Duration }

func (c skewedClock) Now() time.Time { return time.Now().Add(c.offset) }

func TestPeersReportHealthAndTime(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	heard := make(chan string, 16)
	a := start(t, known, 1, "", func(o *Options) {
		o.OnHealth = func(from uint64, health []byte, _ time.Time) {
			select {
			case heard <- fmt.Sprint(from, " ", string(health)):
			default:
			}
		}
	})
	b := start(t, known, 2, "", func(o *Options) { o.Clock, o.Self.Version = skewedClock{time.Hour}, "w" })
	b.h.health = []byte("well")
	a.connectTo(t, 2)
	b.connectTo(t, 1)
	if got := receive(t, heard); got != "2 well" {
		t.Fatal(got)
	}
	// A stall just after a pong arrives distorts that sample, and later samples replace it.
	testkit.Eventually(t, "a clock offset of one hour, accurate to the round trip", func() bool {
		s := a.peer(2)
		return s.RoundTrip > 0 && (s.ClockOffset-time.Hour).Abs() <= s.RoundTrip
	})
	s := a.peer(2)
	if s.Node != "n2" || s.Version != "w" || s.Feature != b.opts.Self.Feature || string(s.Health) != "well" || s.HealthAt.IsZero() || s.LastContact.IsZero() || s.Addr != b.addr || s.Reason != "" {
		t.Errorf("%+v", s)
	}
}

func TestClockEstimateResetsAfterJump(t *testing.T) {
	var e clockEstimate
	for range 20 {
		e.add(10*time.Millisecond, time.Second)
	}
	e.add(time.Millisecond, time.Second+4*time.Millisecond)
	if elapsed, ahead := e.best(); elapsed != time.Millisecond || ahead != time.Second+4*time.Millisecond {
		t.Errorf("best sample is %v with %v", elapsed, ahead)
	}
	e.add(50*time.Millisecond, -time.Second)
	if elapsed, ahead := e.best(); elapsed != 50*time.Millisecond || ahead != -time.Second {
		t.Errorf("after the clock jumped: %v with %v", elapsed, ahead)
	}
}

func TestReconnectsToRestartedPeer(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	a.connectTo(t, 2)
	a.Send(4, []*raftpb.Message{appendMsg(1, 2, 1, 10)})
	a.Send(5, []*raftpb.Message{snapshotMsg(1, 2)})
	a.Send(6, []*raftpb.Message{heartbeatMsg(1, 2, 1)})
	testkit.Eventually(t, "the messages", func() bool { return b.count(4) == 1 && b.count(5) == 1 && b.count(6) == 1 })
	b.kill(t)
	testkit.Eventually(t, "unreachable", func() bool {
		return a.lossReports(4, 2, false) > 0 && a.lossReports(5, 2, true) > 0 && !a.peer(2).Connected
	})
	if a.lossReports(6, 2, false) != 0 || a.lossReports(5, 2, false) != 0 {
		t.Error("losses were reported for groups that were sent no entries")
	}
	again := start(t, a.book, 2, b.addr)
	testkit.Eventually(t, "connected", func() bool { return a.lanesConnected(2) })
	a.Send(4, []*raftpb.Message{appendMsg(1, 2, 2, 10)})
	testkit.Eventually(t, "the next message", func() bool { return again.count(4) == 1 })
}

// A node with a recreated data directory is a different replica, and gets no messages meant for the old one.
func TestOtherIncarnationReceivesNoMessages(t *testing.T) {
	t.Parallel()
	var refused sync.Map
	a, b := pair(t)
	b.kill(t)
	c := start(t, newAddressBook(), 22, b.addr, func(o *Options) {
		o.Self.Node, o.Listener = "n2", &Listener{Rejected: func(reason string) { refused.Store(reason, true) }}
	})
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1), appendMsg(1, 2, 1, 1)})
	testkit.Eventually(t, "a refusal", func() bool { _, ok := refused.Load("addressee"); return ok })
	testkit.Eventually(t, "the reason", func() bool { return strings.Contains(a.peer(2).Reason, "incarnation 16") })
	testkit.Eventually(t, "unreachable", func() bool { return a.lossReports(1, 2, false) > 0 })
	if c.count(1) != 0 {
		t.Error("messages for another incarnation were delivered")
	}
	testkit.Eventually(t, "several attempts", func() bool { return a.peer(2).Dropped >= 2 })
	testkit.Eventually(t, "both log lines", func() bool {
		return c.logs.count("rejected a peer") > 0 && a.logs.count("peer is unreachable") > 0
	})
	if n := c.logs.count("rejected a peer"); n != 1 {
		t.Errorf("logged %d times", n)
	}
	if n := a.logs.count("peer is unreachable"); n != 1 {
		t.Errorf("logged %d times", n)
	}
}

// Messages with the wrong addressee, the wrong sender or a local type are dropped from a frame.
func TestMisdirectedMessagesAreDropped(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	a := start(t, known, 1, "")
	b := start(t, known, 2, "")
	a.connectTo(t, 2)
	hup := heartbeatMsg(1, 2, 1)
	hup.Type = raftpb.MsgHup.Enum()
	foreign := heartbeatMsg(9, 2, 2)
	lane := a.link(2).control
	lane.put(1, heartbeatMsg(1, 7, 1))
	a.Send(1, []*raftpb.Message{foreign, hup, heartbeatMsg(1, 2, 3)})
	testkit.Eventually(t, "the valid message", func() bool { return b.count(1) == 1 })
	if b.h.got[1][0].GetCommit() != 3 {
		t.Error("a misdirected message was delivered")
	}
	if n := b.logs.count("messages addressed to another replica"); n != 1 {
		t.Errorf("logged %d times", n)
	}
}

// A frozen or partitioned peer is detected without help from its kernel, in either direction.
func TestUnresponsivePeersAreDetected(t *testing.T) {
	for _, directions := range [][]int{{toTarget}, {fromTarget}, {toTarget, fromTarget}} {
		t.Run(fmt.Sprint(directions), func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				a, b := pair(t)
				wire := startProxy(t, b)
				a.connectTo(t, 2)
				a.Send(1, []*raftpb.Message{appendMsg(1, 2, 1, 1)})
				testkit.Eventually(t, "the message", func() bool { return b.count(1) == 1 })
				wire.hold(directions...)
				began := time.Now()
				testkit.Eventually(t, "noticed", func() bool { return !a.peer(2).Connected && a.lossReports(1, 2, false) > 0 })
				if elapsed := time.Since(began); elapsed > 5*time.Second {
					t.Errorf("it took %v", elapsed)
				}
				if r := a.peer(2).Reason; r == "" {
					t.Error("the status has no reason")
				}
				wire.resume()
				testkit.Eventually(t, "connected again", func() bool { return a.peer(2).Connected })
				a.Send(1, []*raftpb.Message{appendMsg(1, 2, 2, 1)})
				testkit.Eventually(t, "the next message", func() bool { return b.count(1) == 2 })
			})
		})
	}
}

// A peer that stops reading entries blocks neither the sender nor heartbeats, and its queue stays bounded.
func TestStalledPeerDoesNotBlockSender(t *testing.T) {
	t.Parallel()
	dropped := make(chan Class, 1000)
	known := newAddressBook()
	a := start(t, known, 1, "", func(o *Options) {
		o.Listener = &Listener{Dropped: func(_ uint64, class Class, _ int) { dropped <- class }}
	})
	b := start(t, known, 2, "")
	stuck, resume := context.WithCancel(t.Context()) // also ends if the test fails, so that the node can stop
	defer resume()
	b.h.deliver = func(_ uint32, ms []*raftpb.Message) {
		if classOf(ms[0]) == Log {
			<-stuck.Done()
		}
	}
	a.connectTo(t, 2)
	const limit = 2 << 20
	a.link(2).log.limit = limit
	const size, many = 64 << 10, 200
	for i := uint64(1); i <= many; i++ {
		a.Send(1, []*raftpb.Message{appendMsg(1, 2, i, size)})
		if q := a.peer(2).QueuedBytes; q > limit {
			t.Fatalf("%d bytes are queued", q)
		}
	}
	a.Send(2, []*raftpb.Message{heartbeatMsg(1, 2, 9)})
	testkit.Eventually(t, "the heartbeat", func() bool { return b.count(2) == 1 })
	if class := receive(t, dropped); class != Log {
		t.Error("dropped", class)
	}
	testkit.Eventually(t, "unreachable", func() bool { return a.lossReports(1, 2, false) > 0 })
	lost := int(a.peer(2).Dropped)
	if lost < many/2 || lost >= many {
		t.Errorf("%d of %d were dropped", lost, many)
	}
	resume()
	testkit.Eventually(t, "the rest", func() bool { return b.count(1) == many-lost })
	b.h.mu.Lock()
	defer b.h.mu.Unlock()
	inOrder(t, b.h.got[1], Log, (*raftpb.Message).GetIndex)
}

func TestMessagesForUnknownPeersAreDropped(t *testing.T) {
	t.Parallel()
	a := start(t, newAddressBook(), 1, "")
	a.Send(3, []*raftpb.Message{appendMsg(1, 77, 1, 1), heartbeatMsg(1, 77, 1), snapshotMsg(1, 77)})
	testkit.Eventually(t, "unreachable", func() bool { return a.lossReports(3, 77, false) == 1 && a.lossReports(3, 77, true) == 1 })
	if len(a.Peers()) != 0 {
		t.Error("an unknown peer is listed")
	}
}

// Repeated disconnects lose messages but never reorder them.
func TestOrderOverReconnections(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	wire := startProxy(t, b)
	a.connectTo(t, 2)
	number := uint64(0)
	for range 5 {
		from, lastBeforeCut := b.count(1), number
		testkit.Eventually(t, "messages come", func() bool {
			number++
			a.Send(1, []*raftpb.Message{appendMsg(1, 2, number, 10), heartbeatMsg(1, 2, number)})
			b.h.mu.Lock()
			defer b.h.mu.Unlock()
			got := b.h.got[1][from:] // the new streams of both lanes must have delivered before the next cut
			return len(got) > 20 &&
				slices.ContainsFunc(got, func(m *raftpb.Message) bool { return m.GetIndex() > lastBeforeCut }) &&
				slices.ContainsFunc(got, func(m *raftpb.Message) bool { return m.GetCommit() > lastBeforeCut })
		})
		wire.cut()
	}
	b.h.mu.Lock()
	defer b.h.mu.Unlock()
	inOrder(t, b.h.got[1], Log, (*raftpb.Message).GetIndex)
	inOrder(t, b.h.got[1], Control, (*raftpb.Message).GetCommit)
}

func TestPeerAddressChange(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	a.connectTo(t, 2)
	b.kill(t)
	moved := start(t, a.book, 2, "")
	testkit.Eventually(t, "a message", func() bool {
		a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1)})
		return moved.count(1) > 0
	})
}

func TestUnwantedPeersAreDisconnected(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	a := start(t, known, 1, "")
	start(t, known, 2, "")
	c := start(t, known, 3, "")
	a.connectTo(t, 2, 3)
	a.SetPeers([]uint64{1, 3})
	if s := a.peer(2); s.Incarnation != 0 {
		t.Errorf("still there: %+v", s)
	}
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 3, 1)})
	testkit.Eventually(t, "the message", func() bool { return c.count(1) == 1 })
	known.remove(3) // a removed member
	a.link(3).control.abort(errHeartbeatTimeout)
	testkit.Eventually(t, "retired", func() bool { return len(a.Peers()) == 0 })
	known.remove(2)
	if _, err := a.Call(testContext(t), 2, "x", nil); errs.CodeOf(err) != errs.Unavailable {
		t.Error(err)
	}
}

// The meta group's snapshot is sent in one message regardless of the configured limits, which still apply to shards.
func TestLargeMetaSnapshotArrives(t *testing.T) {
	t.Parallel()
	small := func(o *Options) {
		o.Limits.CommitBytes, o.Limits.EntryBytes, o.Limits.CommitEvents = 4*limits.KiB, 4*limits.KiB, 1
	}
	known := newAddressBook()
	a, b := start(t, known, 1, "", small), start(t, known, 2, "", small)
	a.connectTo(t, 2)
	state := snapshotMsg(1, 2)
	state.Snapshot.Data = make([]byte, limits.GroupBytes-limits.KiB)
	a.Send(metaGroup, []*raftpb.Message{state})
	a.Send(1, []*raftpb.Message{state})
	testkit.Eventually(t, "the snapshot has arrived", func() bool { return b.count(metaGroup) == 1 })
	testkit.Eventually(t, "a shard's is refused", func() bool { return a.lossReports(1, 2, true) == 1 })
}
