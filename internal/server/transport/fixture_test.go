package transport

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is how long a test waits for an expected result.
const testTimeout = testkit.Timeout

// host is a Handler with an in-memory shard.
type host struct {
	shard *gatewaytest.Shard

	mu          sync.Mutex
	got         map[uint32][]*raftpb.Message
	unreachable map[lostKey]int
	health      []byte
	files       map[string]*file
	// Each function, if not nil, replaces the default behavior.
	deliver func(group uint32, ms []*raftpb.Message)
	call    func(ctx context.Context, from Peer, method string, body []byte) ([]byte, error)
	submit  func(from Peer, shard uint32, calls []*event.Call)
	execute func(body []byte, deadline time.Time, done func([]byte, error))
	read    func(from Peer, spec event.ReadSpec)
}

func newHost() *host {
	return &host{shard: gatewaytest.NewShard(), got: map[uint32][]*raftpb.Message{}, unreachable: map[lostKey]int{}, files: map[string]*file{}}
}

func (h *host) Deliver(group uint32, ms []*raftpb.Message) {
	h.mu.Lock()
	deliver := h.deliver
	h.mu.Unlock()
	if deliver != nil {
		deliver(group, ms)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.got[group] = append(h.got[group], ms...)
}

func (h *host) Unreachable(group uint32, to uint64)  { h.recordLoss(lostKey{group, to, false}) }
func (h *host) SnapshotLost(group uint32, to uint64) { h.recordLoss(lostKey{group, to, true}) }

func (h *host) recordLoss(k lostKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unreachable[k]++
}

func (h *host) Health() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.health
}

func (h *host) Call(ctx context.Context, from Peer, method string, body []byte) ([]byte, error) {
	if h.call != nil {
		return h.call(ctx, from, method, body)
	}
	var mux peer.Mux
	ServeShards(&mux, h.shardOf)
	return mux.Serve(ctx, method, body)
}

// countedShard reports one event in every bucket.
type countedShard struct{ *gatewaytest.Shard }

func (countedShard) Counts(_ context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error) {
	if !from.Before(to) {
		return nil, errs.New(errs.Invalid, "no time").With("field", "to")
	}
	counts := make([]uint64, buckets)
	for i := range counts {
		counts[i] = uint64(len(topic) + i)
	}
	return counts, nil
}

// Load returns an entity that echoes the request.
func (s countedShard) Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	h, at, err := s.Head(ctx, spec.Topic, spec.Key)
	if err != nil {
		return event.LoadResult{}, err
	}
	return event.LoadResult{
		Head: h, Base: spec.After, Events: [][]byte{[]byte(fmt.Sprintf("%+v", spec))}, Revision: h.Revision, Position: at, More: spec.Barrier, Deleted: spec.MaxRevision == 9,
		Snapshot: &event.State{Version: 3, Payload: event.Payload{Type: "S", ContentType: "c", Data: []byte("state")}},
	}, nil
}

// Lookup finds every second command.
func (s countedShard) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	for _, l := range lookups {
		h, at, err := s.Head(ctx, l.Topic, l.Key)
		if err != nil {
			return err
		}
		l.Head = h.Revision
		for i := 1; i < len(l.IDs); i += 2 {
			o := event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: 1, LastRevision: 2, FirstOffset: 3, LastOffset: 4}}, Position: at, Duplicate: true, Reply: &event.Payload{Data: []byte(l.IDs[i])}}
			l.Results = append(l.Results, event.CommandResult{Index: i, Outcome: o, Digest: [32]byte{1, 31: 2}})
		}
	}
	return nil
}

func (h *host) shardOf(shard uint32) (event.Log, error) {
	if shard != 1 {
		return nil, errs.New(errs.NotFound, "there is no shard %d here", shard)
	}
	return countedShard{h.shard}, nil
}

func (h *host) Execute(_ Peer, body []byte, deadline time.Time, done func([]byte, error)) {
	h.execute(body, deadline, done)
}

func (h *host) Submit(from Peer, shard uint32, calls []*event.Call) {
	if h.submit != nil {
		h.submit(from, shard, calls)
		return
	}
	h.shard.Submit(calls)
}

func (h *host) Read(ctx context.Context, from Peer, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	if h.read != nil {
		h.read(from, spec)
	}
	if shard != 1 {
		return nil, errs.New(errs.NotFound, "there is no shard %d here", shard)
	}
	return h.shard.Read(ctx, spec)
}

func (h *host) Open(_ context.Context, group uint32, name string) (Source, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := h.files[fmt.Sprint(group, "/", name)]
	if f == nil {
		return nil, errs.New(errs.NotFound, "there is no %s", name)
	}
	f.open.Add(1)
	return f, nil
}

func (h *host) count(group uint32) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.got[group])
}

func (h *host) lossReports(group uint32, to uint64, snapshot bool) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unreachable[lostKey{group, to, snapshot}]
}

// file is an in-memory Source.
type file struct {
	data     []byte
	identity []byte
	open     atomic.Int32
	reads    atomic.Int32
}

func (f *file) Size() int64      { return int64(len(f.data)) }
func (f *file) Identity() []byte { return f.identity }
func (f *file) Close() error     { f.open.Add(-1); return nil }
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	f.reads.Add(1)
	return bytes.NewReader(f.data).ReadAt(p, offset)
}

// addressBook maps incarnations to addresses.
type addressBook struct {
	mu   sync.Mutex
	addr map[uint64]string
}

func (b *addressBook) resolve(incarnation uint64) (string, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	addr, ok := b.addr[incarnation]
	return addr, ok
}

func (b *addressBook) set(incarnation uint64, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addr[incarnation] = addr
}

func (b *addressBook) remove(incarnation uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.addr, incarnation)
}

// node is a transport that serves on loopback, with its handler.
type node struct {
	*Transport
	h      *host
	book   *addressBook
	addr   string
	logs   *logBuffer
	served chan error
	once   sync.Once
}

// logBuffer captures log output for assertions.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (w *logBuffer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.b.Write(p)
}

func (w *logBuffer) count(s string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Count(w.b.Bytes(), []byte(s))
}

// start serves node n<id> at addr, or at any address if addr is empty.
func start(t testing.TB, b *addressBook, id uint64, addr string, change ...func(*Options)) *node {
	t.Helper()
	l := limits.Default()
	n := &node{h: newHost(), book: b, logs: new(logBuffer), served: make(chan error, 1)}
	o := Options{
		Self: Self{Cluster: "c", Node: fmt.Sprint("n", id), Incarnation: id, Feature: feature.MaxLevel, Version: "v"}, Resolver: b.resolve, Handler: n.h, Limits: &l,
		Logger: slog.New(slog.NewTextHandler(n.logs, nil)), extraTimeout: testTimeout,
	}
	if testkit.IsVirtual(t) { // no stall can reach the production timeouts
		o.Dial, o.extraTimeout = testkit.Dialer(t), 0
	}
	for _, c := range change {
		c(&o)
	}
	var err error
	if n.Transport, err = New(o); err != nil {
		t.Fatal(err)
	}
	listener := testkit.Listen(t, addr)
	n.addr = listener.Addr().String()
	b.set(o.Self.Incarnation, n.addr)
	go func() { n.served <- n.Serve(listener) }()
	t.Cleanup(func() { n.stop(t) })
	return n
}

func (n *node) stop(t testing.TB) {
	t.Helper()
	n.once.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error("close:", err)
		}
		if err := <-n.served; err != nil {
			t.Error("serve:", err)
		}
	})
}

// kill stops a node without notifying its peers.
func (n *node) kill(t testing.TB) {
	t.Helper()
	n.once.Do(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = n.Close(ctx)
		<-n.served
	})
}

func (n *node) count(group uint32) int { return n.h.count(group) }
func (n *node) lossReports(group uint32, to uint64, snap bool) int {
	return n.h.lossReports(group, to, snap)
}

func newAddressBook() *addressBook {
	return &addressBook{addr: map[uint64]string{}}
}

// pair returns two nodes that know each other's addresses.
func pair(t testing.TB, change ...func(*Options)) (a, b *node) {
	t.Helper()
	known := newAddressBook()
	a, b = start(t, known, 1, "", change...), start(t, known, 2, "", change...)
	return a, b
}

// receive waits for a value.
func receive[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(testTimeout):
		t.Fatal("timed out waiting for a value")
	}
	return v
}

func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func wantCode(t testing.TB, err error, code errs.Code) *errs.Error {
	t.Helper()
	if errs.CodeOf(err) != code {
		t.Fatalf("got %q (%v), want %q", errs.CodeOf(err), err, code)
	}
	if code == "" {
		return nil
	}
	return errs.As(err)
}

func (n *node) peer(id uint64) Status {
	for _, s := range n.Peers() {
		if s.Incarnation == id {
			return s
		}
	}
	return Status{}
}

// connectTo waits until both lanes to each of the given peers are connected.
func (n *node) connectTo(t testing.TB, others ...uint64) {
	t.Helper()
	n.SetPeers(others)
	for _, id := range others {
		testkit.Eventually(t, fmt.Sprintf("%d connected to %d", n.opts.Self.Incarnation, id), func() bool { return n.lanesConnected(id) })
	}
}

// lanesConnected reports whether both lanes to a peer have a stream. Status.Connected covers only the control lane, and
// the log lane drops its queue when an attempt to connect fails.
func (n *node) lanesConnected(id uint64) bool {
	if !n.peer(id).Connected {
		return false
	}
	lane := n.link(id).log
	lane.mu.Lock()
	defer lane.mu.Unlock()
	return lane.cancel != nil
}

// heartbeatMsg and app return numbered heartbeat and append messages.
func heartbeatMsg(from, to, number uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: &from, To: &to, Term: new(uint64(1)), Commit: &number}
}

func appendMsg(from, to, number uint64, bytes int) *raftpb.Message {
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: &from, To: &to, Term: new(uint64(1)), Index: &number}
	if bytes > 0 {
		m.Entries = []*raftpb.Entry{{Term: new(uint64(1)), Index: new(number + 1), Data: make([]byte, bytes)}}
	}
	return m
}

func snapshotMsg(from, to uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: &from, To: &to, Snapshot: &raftpb.Snapshot{Data: []byte("manifest")}}
}
