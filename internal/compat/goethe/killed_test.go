package goethe_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/test/testkit"
)

const testTimeout = time.Minute

// fastBackoff makes clients reconnect quickly to a restarted node.
var fastBackoff = backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.2, MaxDelay: 500 * time.Millisecond}

// asGesta is the environment variable that makes the test binary run as gesta.
const asGesta = "GOETHE_TEST_AS_GESTA"

func TestMain(m *testing.M) {
	if os.Getenv(asGesta) != "" {
		os.Exit(cli.Main(os.Args[1:], cli.ProcessEnvironment("v0.0.0-test")))
	}
	os.Exit(m.Run())
}

// server is a "gesta as goethe" process that can be killed and restarted with the same data and addresses.
type server struct {
	id, grpcAddr, peerAddr, data string

	cmd        *exec.Cmd
	exited     chan struct{}
	goetheAddr chan string // receives the Goethe address once the process is listening
}

func (s *server) start(t *testing.T, initial string) {
	t.Helper()
	s.cmd = exec.Command(os.Args[0], "as", "goethe", "--grpc", s.grpcAddr, "--http", "127.0.0.1:0", "--node-id", s.id, "--peer-listen", s.peerAddr, "--initial-members", initial)
	s.cmd.Env = append(os.Environ(), asGesta+"=1", "PORT=0", "PROMETHEUS_PORT=0", "STORAGE_FILE="+s.data)
	log, output := io.Pipe()
	s.cmd.Stderr = output
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, ended, at := s.cmd, make(chan struct{}), make(chan string, 1)
	s.exited, s.goetheAddr = ended, at
	go func() {
		_ = cmd.Wait()
		output.Close()
		close(ended)
	}()
	go func() {
		for lines := bufio.NewScanner(log); lines.Scan(); {
			var line struct{ Msg, Door, Addr string }
			if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "listening" && line.Door == "goethe" {
				at <- line.Addr
			}
		}
	}()
}

func (s *server) kill() {
	_ = s.cmd.Process.Kill()
	<-s.exited
}

// client returns a client for the current process.
func (s *server) client(t *testing.T) goethepb.GoetheClient {
	t.Helper()
	select {
	case at := <-s.goetheAddr:
		_, port, _ := net.SplitHostPort(at)
		return goethepb.NewGoetheClient(dial(t, "127.0.0.1:"+port))
	case <-s.exited:
		t.Fatal(s.id, " exited")
	case <-time.After(testTimeout):
		t.Fatal(s.id, " did not start serving")
	}
	return nil
}

func dial(t *testing.T, addr string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithConnectParams(grpc.ConnectParams{Backoff: fastBackoff}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// deploy runs three nodes until the test ends.
func deploy(t *testing.T) (all []*server, initial string) {
	t.Helper()
	var names []string
	for i := range 3 {
		s := &server{id: fmt.Sprint("n", i+1), grpcAddr: testkit.FreeAddr(t), peerAddr: testkit.FreeAddr(t), data: t.TempDir()}
		all, names = append(all, s), append(names, s.id+"="+s.peerAddr)
	}
	initial = strings.Join(names, ",")
	for _, s := range all {
		s.start(t, initial)
		t.Cleanup(s.kill)
	}
	return all, initial
}

// leader returns the node that leads the events' shard.
func leader(ctx context.Context, t *testing.T, all []*server) *server {
	t.Helper()
	shards := gestav1.NewClusterClient(dial(t, all[0].grpcAddr))
	for {
		list, err := shards.ListShards(ctx, &gestav1.ListShardsRequest{}, grpc.WaitForReady(true))
		select {
		case <-all[0].exited:
			t.Fatal("node exited")
		case <-ctx.Done():
			t.Fatal("no leader: ", err)
		case <-time.After(10 * time.Millisecond):
		}
		for _, s := range all {
			if err == nil && len(list.GetShards()) > 0 && list.GetShards()[0].GetLeader() == s.id {
				return s
			}
		}
	}
}

// ackedEvents records the events that were acknowledged to producers.
type ackedEvents struct {
	mu   sync.Mutex
	ids  map[string]string // by payload
	more chan struct{}     // signaled after each acknowledgment
}

func (a *ackedEvents) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.ids)
}

// produce appends events one at a time, on any available node, until stop is done. It does not retry unacknowledged
// events. It completes the last call, because a canceled append could still be committed later.
func (a *ackedEvents) produce(ctx, stop context.Context, clients []goethepb.GoetheClient, name string) {
	for i := 0; stop.Err() == nil; i++ {
		payload := fmt.Sprint(name, "-", i)
		e, err := clients[i%len(clients)].Produce(ctx, &goethepb.Event{Topic: &goethepb.Topic{Id: "t"}, Payload: []byte(payload)})
		if err != nil {
			continue
		}
		a.mu.Lock()
		a.ids[payload] = e.GetId()
		a.mu.Unlock()
		select {
		case a.more <- struct{}{}:
		default:
		}
	}
}

// read consumes a topic from the consumer's position until the end, or until it has acknowledged limit events.
func read(ctx context.Context, c goethepb.GoetheClient, consumer string, limit int) (events []*goethepb.Event, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Consume(ctx, grpc.WaitForReady(true))
	if err != nil {
		return nil, err
	}
	err = stream.Send(&goethepb.Cursor{Topic: &goethepb.Topic{Id: "t"}, Consumer: consumer})
	for err == nil {
		cursor, bad := stream.Recv()
		if bad != nil {
			return events, bad
		}
		if events = append(events, cursor.GetCurrentEvent()); len(events) == limit {
			return events, nil
		}
		err = stream.Send(cursor)
	}
	return events, err
}

// TestLeaderFailover kills the leader while clients produce and consume. No acknowledged event is lost, no ID changes,
// and a consumer resumes on another node without skipping events.
func TestLeaderFailover(t *testing.T) {
	testkit.Chaos(t)
	t.Parallel()
	all, initial := deploy(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	victim := leader(ctx, t, all)
	var clients []goethepb.GoetheClient // surviving nodes first; the restarted node is added later
	for _, s := range slices.SortedFunc(slices.Values(all), func(a, b *server) int { return cmp.Compare(boolToInt(a == victim), boolToInt(b == victim)) }) {
		clients = append(clients, s.client(t))
	}
	known := &ackedEvents{ids: map[string]string{}, more: make(chan struct{}, 1)}
	produced, end := context.WithCancel(ctx)
	var producers sync.WaitGroup
	defer producers.Wait()
	defer end()
	for i, at := range [][]goethepb.GoetheClient{clients[:1], clients[1:2], slices.Clone(clients)} {
		producers.Go(func() { known.produce(ctx, produced, at, fmt.Sprint("p", i)) })
	}
	reach := func(n int) {
		for known.count() < n {
			select {
			case <-known.more:
			case <-ctx.Done():
				t.Fatal("producers stalled")
			}
		}
	}
	reach(50)
	seen := map[string]bool{}
	var newest string
	follow := func(c goethepb.GoetheClient, limit int) {
		t.Helper()
		events, err := read(ctx, c, "one", limit)
		if code := status.Code(err); code != codes.OK && code != codes.ResourceExhausted && code != codes.Unavailable {
			t.Error(err)
		}
		for i, e := range events {
			if i == 0 && newest != "" && e.GetId() > newest {
				t.Errorf("after %s, a stream begins at %s", newest, e.GetId())
			}
			seen[string(e.GetPayload())], newest = true, max(newest, e.GetId())
		}
	}
	follow(clients[2], 30)
	before := known.count()
	victim.kill()
	follow(clients[0], 40)
	reach(before + 100)
	victim.start(t, initial)
	clients[2] = victim.client(t)
	end()
	producers.Wait()
	follow(clients[1], 0)
	var first []*goethepb.Event
	for i, c := range clients { // the killed node is last
		events, err := read(ctx, c, fmt.Sprint("reader-", i), 0)
		if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded { // an election interrupted saving the cursor
			events, err = read(ctx, c, fmt.Sprint("second-reader-", i), 0)
		}
		if status.Code(err) != codes.ResourceExhausted {
			t.Fatal(err)
		}
		if i == 0 {
			first = events
		}
		if !slices.EqualFunc(first, events, func(a, b *goethepb.Event) bool {
			return a.GetId() == b.GetId() && string(a.GetPayload()) == string(b.GetPayload())
		}) {
			t.Errorf("nodes disagree: %d events on one, %d on another", len(first), len(events))
		}
	}
	ids := map[string]string{}
	for _, e := range first {
		ids[string(e.GetPayload())] = e.GetId()
		if !seen[string(e.GetPayload())] {
			t.Errorf("consumer never received %s", e.GetPayload())
		}
	}
	for payload, id := range known.ids {
		if ids[payload] != id {
			t.Errorf("%s was acknowledged with ID %s, but has ID %q", payload, id, ids[payload])
		}
	}
	if len(ids) != len(first) {
		t.Errorf("%d events, of which %d differ", len(first), len(ids))
	}
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
