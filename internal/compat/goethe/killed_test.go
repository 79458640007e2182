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
	"github.com/gesta-db/gesta/internal/testkit"
)

const testTimeout = time.Minute

// soon has clients find a node that has just come.
var soon = backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.2, MaxDelay: 500 * time.Millisecond}

// asGesta is set for processes of this binary that are gesta.
const asGesta = "GOETHE_TEST_AS_GESTA"

func TestMain(m *testing.M) {
	if os.Getenv(asGesta) != "" {
		os.Exit(cli.Main(os.Args[1:], cli.Process("v0.0.0-test")))
	}
	os.Exit(m.Run())
}

// server is a process of gesta as goethe, which is killed and started again where it was.
type server struct {
	id, own, peer, data string

	cmd   *exec.Cmd
	ended chan struct{}
	at    chan string // where clients of Goethe are served, once they are
}

func (s *server) start(t *testing.T, initial string) {
	t.Helper()
	s.cmd = exec.Command(os.Args[0], "as", "goethe", "--grpc", s.own, "--http", "127.0.0.1:0", "--node-id", s.id, "--peer-listen", s.peer, "--initial-members", initial)
	s.cmd.Env = append(os.Environ(), asGesta+"=1", "PORT=0", "PROMETHEUS_PORT=0", "STORAGE_FILE="+s.data)
	log, said := io.Pipe()
	s.cmd.Stderr = said
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, ended, at := s.cmd, make(chan struct{}), make(chan string, 1)
	s.ended, s.at = ended, at
	go func() {
		_ = cmd.Wait()
		said.Close()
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
	<-s.ended
}

// client is one of the process that runs now.
func (s *server) client(t *testing.T) goethepb.GoetheClient {
	t.Helper()
	select {
	case at := <-s.at:
		_, port, _ := net.SplitHostPort(at)
		return goethepb.NewGoetheClient(dial(t, "127.0.0.1:"+port))
	case <-s.ended:
		t.Fatal(s.id, " has ended")
	case <-time.After(testTimeout):
		t.Fatal(s.id, " does not serve")
	}
	return nil
}

func dial(t *testing.T, addr string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithConnectParams(grpc.ConnectParams{Backoff: soon}))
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
		s := &server{id: fmt.Sprint("n", i+1), own: testkit.FreeAddr(t), peer: testkit.FreeAddr(t), data: t.TempDir()}
		all, names = append(all, s), append(names, s.id+"="+s.peer)
	}
	initial = strings.Join(names, ",")
	for _, s := range all {
		s.start(t, initial)
		t.Cleanup(s.kill)
	}
	return all, initial
}

// leader is the node that leads the events' shard.
func leader(ctx context.Context, t *testing.T, all []*server) *server {
	t.Helper()
	shards := gestav1.NewClusterClient(dial(t, all[0].own))
	for {
		list, err := shards.ListShards(ctx, &gestav1.ListShardsRequest{}, grpc.WaitForReady(true))
		select {
		case <-all[0].ended:
			t.Fatal("the node has ended")
		case <-ctx.Done():
			t.Fatal("nobody leads: ", err)
		default:
		}
		for _, s := range all {
			if err == nil && len(list.GetShards()) > 0 && list.GetShards()[0].GetLeader() == s.id {
				return s
			}
		}
	}
}

// answered are events whose ids producers know.
type answered struct {
	mu   sync.Mutex
	ids  map[string]string // by payload
	more chan struct{}     // holds a value after each
}

func (a *answered) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.ids)
}

// produce adds events one by one until ctx ends, at whatever node takes them. An event that was not answered is not sent again.
func (a *answered) produce(ctx context.Context, clients []goethepb.GoetheClient, name string) {
	for i := 0; ctx.Err() == nil; i++ {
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

// read consumes a topic until its end, or from wherever the consumer is until it has confirmed as many as most.
func read(ctx context.Context, c goethepb.GoetheClient, consumer string, most int) (events []*goethepb.Event, err error) {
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
		if events = append(events, cursor.GetCurrentEvent()); len(events) == most {
			return events, nil
		}
		err = stream.Send(cursor)
	}
	return events, err
}

// TestALeaderIsKilled kills the leader while clients produce and consume: nothing answered is missing, no id changes, and a consumer goes on at
// another node without leaving anything out.
func TestALeaderIsKilled(t *testing.T) {
	testkit.Chaos(t)
	t.Parallel()
	all, initial := deploy(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	victim := leader(ctx, t, all)
	var clients []goethepb.GoetheClient // of the nodes that live on, and then of all
	for _, s := range slices.SortedFunc(slices.Values(all), func(a, b *server) int { return cmp.Compare(yes(a == victim), yes(b == victim)) }) {
		clients = append(clients, s.client(t))
	}
	known := &answered{ids: map[string]string{}, more: make(chan struct{}, 1)}
	produced, end := context.WithCancel(ctx)
	var producers sync.WaitGroup
	defer producers.Wait()
	defer end()
	for i, at := range [][]goethepb.GoetheClient{clients[:1], clients[1:2], slices.Clone(clients)} {
		producers.Go(func() { known.produce(produced, at, fmt.Sprint("p", i)) })
	}
	reach := func(n int) {
		for known.count() < n {
			select {
			case <-known.more:
			case <-ctx.Done():
				t.Fatal("nothing is produced any more")
			}
		}
	}
	reach(50)
	seen := map[string]bool{}
	var newest string
	follow := func(c goethepb.GoetheClient, most int) {
		t.Helper()
		events, err := read(ctx, c, "one", most)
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
	for i, c := range clients { // the one that was killed is the last
		events, err := read(ctx, c, fmt.Sprint("reader-", i), 0)
		if status.Code(err) != codes.ResourceExhausted {
			t.Fatal(err)
		}
		if i == 0 {
			first = events
		}
		if !slices.EqualFunc(first, events, func(a, b *goethepb.Event) bool {
			return a.GetId() == b.GetId() && string(a.GetPayload()) == string(b.GetPayload())
		}) {
			t.Errorf("%d events at one node, %d at another, or others", len(first), len(events))
		}
	}
	ids := map[string]string{}
	for _, e := range first {
		ids[string(e.GetPayload())] = e.GetId()
		if !seen[string(e.GetPayload())] {
			t.Errorf("the consumer never had %s", e.GetPayload())
		}
	}
	for payload, id := range known.ids {
		if ids[payload] != id {
			t.Errorf("%s was answered with the id %s, and has %q", payload, id, ids[payload])
		}
	}
	if len(ids) != len(first) {
		t.Errorf("%d events, of which %d differ", len(first), len(ids))
	}
}

func yes(b bool) int {
	if b {
		return 1
	}
	return 0
}
