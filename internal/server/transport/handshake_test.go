package transport

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/test/testkit"
)

// handshake opens an exchange with a modified hello, and returns the rejection.
func (n *node) handshake(t *testing.T, to *node, change func(*peerv1.Hello)) error {
	t.Helper()
	conn, err := n.dial(to.addr, Control)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	h := n.hello(to.opts.Self.Incarnation)
	change(h)
	b, err := proto.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(testContext(t), metadata.Pairs(helloHeader, string(b))))
	defer cancel()
	s, err := conn.NewStream(ctx, &bidiStreamDesc, peerv1.Peer_Exchange_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	if md, err := s.Header(); err == nil && md != nil {
		return nil
	}
	err = s.RecvMsg(&peerv1.Pong{})
	e, ok := rpc.FromStatus(err)
	if !ok {
		t.Fatalf("error has no code: %v", err)
	}
	return e
}

func TestHandshakeRejections(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	refused := map[string]int{}
	known := newAddressBook()
	a := start(t, known, 1, "")
	b := start(t, known, 2, "", func(o *Options) {
		o.Listener = &Listener{Rejected: func(reason string) {
			mu.Lock()
			defer mu.Unlock()
			refused[reason]++
		}}
		o.Level = func() uint32 { return feature.MaxLevel }
		o.Admit = func(p Peer) error {
			if p.Node == "removed" {
				return errs.New(errs.Gone, "node %s was removed", p.Node)
			}
			return nil
		}
	})
	for _, c := range []struct {
		name   string
		change func(*peerv1.Hello)
		code   errs.Code
		reason string
	}{
		{"as it is", func(*peerv1.Hello) {}, "", ""},
		{"another cluster", func(h *peerv1.Hello) { h.Cluster = "d" }, errs.Forbidden, "cluster"},
		{"what was recovered out of this cluster", func(h *peerv1.Hello) { h.Cluster = "c-1" }, errs.Forbidden, "cluster"},
		{"no cluster", func(h *peerv1.Hello) { h.Cluster = "" }, errs.Unavailable, "forming"},
		{"another incarnation is meant", func(h *peerv1.Hello) { h.Addressee = 99 }, errs.Gone, "addressee"},
		{"no addressee", func(h *peerv1.Hello) { h.Addressee = 0 }, errs.Gone, "addressee"},
		{"an old protocol", func(h *peerv1.Hello) { h.Protocol, h.OldestProtocol = 0, 0 }, errs.Unsupported, "protocol"},
		{"a new protocol", func(h *peerv1.Hello) { h.Protocol, h.OldestProtocol = 9, 8 }, errs.Unsupported, "protocol"},
		{"a newer one that still speaks ours", func(h *peerv1.Hello) { h.Protocol, h.OldestProtocol = 9, 1 }, "", ""},
		{"too few features", func(h *peerv1.Hello) { h.Feature = feature.MinLevel }, errs.Unsupported, "feature"},
		{"too many features", func(h *peerv1.Hello) { h.Feature, h.Level = 99, feature.MaxLevel+1 }, errs.Unsupported, "feature"},
		{"a removed node", func(h *peerv1.Hello) { h.Node = "removed" }, errs.Gone, "admission"},
		{"no incarnation", func(h *peerv1.Hello) { h.Incarnation = 0 }, errs.Invalid, "protocol"},
	} {
		err := a.handshake(t, b, c.change)
		if errs.CodeOf(err) != c.code {
			t.Errorf("%s: %v, want %q", c.name, err, c.code)
			continue
		}
		mu.Lock()
		if err != nil && (errs.As(err).Details[reasonKey] != c.reason || refused[c.reason] == 0) {
			t.Errorf("%s: %+v, counted %v, want the reason %q", c.name, errs.As(err).Details, refused, c.reason)
		}
		clear(refused)
		mu.Unlock()
	}
}

// A peer from before release 0.7 is refused, even while the cluster's level is one that it supports.
func TestPeerBelowMinLevelIsRefused(t *testing.T) {
	t.Parallel()
	const want = "node n2 runs 0.6.0; a rolling upgrade needs 0.7 or later; stop all nodes, and start them with this release"
	known := newAddressBook()
	current := start(t, known, 1, "", func(o *Options) { o.Level = func() uint32 { return 2 } })
	old := start(t, known, 2, "", func(o *Options) { o.Self.Feature, o.Self.Version = 10, "0.6.0" })
	previous := start(t, known, 3, "", func(o *Options) { o.Self.Feature = feature.MinLevel })

	_, callErr := old.Call(testContext(t), 1, "echo", nil)
	_, responderErr := current.checkResponder(old.header(1), 2)
	for name, err := range map[string]error{
		"its stream":     old.handshake(t, current, func(*peerv1.Hello) {}),
		"its call":       callErr,
		"a stream to it": responderErr,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
	if err := previous.handshake(t, current, func(*peerv1.Hello) {}); err != nil {
		t.Errorf("got %v for a stream of the previous release, want no error", err)
	}
}

// A member that gesta recover turned into a new cluster rejects the other members, which detect that and log it once.
func TestMemberLeavesByRecovery(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	old := start(t, known, 1, "")
	made := start(t, known, 2, "", func(o *Options) { o.Self.Cluster = event.RecoveredCluster("c", "1") })
	old.SetPeers([]uint64{2})
	made.SetPeers([]uint64{1})
	testkit.Eventually(t, "the old node detects the secession", func() bool { return old.LeftByRecovery(2) })
	testkit.Eventually(t, "the recovered node has been rejected too", func() bool { return made.logs.count("retrying") > 0 })
	if made.LeftByRecovery(1) || old.LeftByRecovery(3) {
		t.Error("the wrong node seceded")
	}
	made.SetCluster("c")
	testkit.Eventually(t, "both nodes are in one cluster again", func() bool { return old.Connected(2) && !old.LeftByRecovery(2) })
	if n := old.logs.count("level=ERROR"); n != 1 {
		t.Errorf("logged %d times", n)
	}
}

// Logs identify a peer by its address until its node ID is known.
func TestUnknownPeerIsLoggedByAddress(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	a, b := start(t, known, 1, ""), start(t, known, 2, "")
	b.kill(t)
	a.SetPeers([]uint64{2})
	testkit.Eventually(t, "the peer is logged as unreachable", func() bool { return a.logs.count("peer is unreachable") > 0 })
	if a.logs.count(`node=""`) > 0 || a.logs.count("addr="+b.addr) == 0 {
		t.Error("the log does not identify the peer by its address")
	}
}

// If both clusters were created by recovery, neither is the successor.
func TestSuccessors(t *testing.T) {
	for _, c := range [][3]string{{"c", "c-1", "c-1"}, {"c-1", "c", "c-1"}, {"c-1", "c-2", ""}} {
		if got := successorOf(c[0], c[1]); got != c[2] {
			t.Errorf("of %s and %s: %q", c[0], c[1], got)
		}
	}
}

func TestDuplicateNodeIDIsRejected(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	a, b := start(t, known, 1, ""), start(t, known, 2, "")
	a.connectTo(t, 2)
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1)})
	testkit.Eventually(t, "the first node is connected", func() bool { return b.count(1) == 1 })
	twin := start(t, known, 11, "", func(o *Options) { o.Self.Node = "n1" })
	wantCode(t, twin.handshake(t, b, func(*peerv1.Hello) {}), errs.Conflict)
	a.kill(t)
	testkit.Eventually(t, "the node ID is free again", func() bool { return twin.handshake(t, b, func(*peerv1.Hello) {}) == nil })
}

func TestCallsWithoutHandshakeAreRejected(t *testing.T) {
	t.Parallel()
	a := start(t, newAddressBook(), 1, "")
	conn, err := a.dial(a.addr, Work)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, err = peerv1.NewPeerClient(conn).Call(testContext(t), &peerv1.CallRequest{Method: "x"})
	if e, ok := rpc.FromStatus(err); !ok || e.Code != errs.Invalid {
		t.Error(err)
	}
	s, err := conn.NewStream(testContext(t), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, peerv1.Peer_Forward_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	if e, ok := rpc.FromStatus(s.RecvMsg(&peerv1.Pong{})); !ok || e.Code != errs.Invalid {
		t.Error(e)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	_, err := New(Options{})
	wantCode(t, err, errs.Invalid)
}

func FuzzHello(f *testing.F) {
	b, _ := proto.Marshal(&peerv1.Hello{Cluster: "c", Node: "n", Incarnation: 1})
	f.Add(string(b))
	f.Fuzz(func(t *testing.T, b string) {
		h, err := helloOf(metadata.Pairs(helloHeader, b))
		if err == nil && h.GetIncarnation() == 0 {
			t.Error("a caller without a handshake was accepted")
		}
		var e *errs.Error
		if err != nil && !errors.As(err, &e) {
			t.Error("no code", err)
		}
	})
}
