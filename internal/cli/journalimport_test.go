package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/journal"
	"github.com/gesta-db/gesta/test/cosjournal"
	"github.com/gesta-db/gesta/test/servers"
)

// journalFixture is a Chief of State journal, with the settings and environment that refer to it.
type journalFixture struct {
	*cosjournal.Journal
	settings chiefofstate.Journal
	environ  []string
}

func newJournalFixture(t testing.TB) journalFixture {
	t.Helper()
	server, err := servers.StartPostgres()
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	db, err := pgx.Connect(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	j, err := cosjournal.New(t.Context(), db, "public", cosjournal.LatestVersion)
	if err != nil {
		t.Fatal(err)
	}
	c := db.Config()
	o := journalFixture{Journal: j, environ: []string{"COS_DB_HOST=" + c.Host, "COS_DB_PORT=" + strconv.Itoa(int(c.Port))}}
	s, _, err := chiefofstate.ParseSettings(o.environ)
	if err != nil {
		t.Fatal(err)
	}
	o.settings = s.Journal
	return o
}

// run runs a command line with the Chief of State environment variables.
func (o journalFixture) run(ctx context.Context, args ...string) outcome {
	var out, err bytes.Buffer
	w := Environment{Env: command.Env{Out: &out, Err: &err, Width: 80, Version: "v0.0.0-test", Environ: o.environ}}
	code := Run(ctx, args, w)
	return outcome{code, out.String(), err.String()}
}

// TestImportJournal imports a journal and compares it row by row with the server's log.
func TestImportJournal(t *testing.T) {
	o, n := newJournalFixture(t), newTestNode(t)
	n.Start()
	addr := n.Addr()
	if err := o.Populate(t.Context(), 20, 30); err != nil {
		t.Fatal(err)
	}
	if dry := o.run(t.Context(), "import-journal", "--dry-run", "--addr", addr); dry.code != 0 ||
		!strings.Contains(dry.err, "nothing was changed") {
		t.Fatalf("%+v", dry)
	}
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Topic(t.Context(), chiefofstate.Topic); client.CodeOf(err) != client.CodeNotFound {
		t.Errorf("a dry run created the topic: %v", err)
	}
	got := o.run(t.Context(), "import-journal", "-o", "json", "--addr", addr)
	if got.code != 0 {
		t.Fatalf("%+v", got)
	}
	var total compatcmd.JournalTotals
	if err := json.Unmarshal([]byte(got.out), &total); err != nil {
		t.Fatal(err)
	}
	if total.New != total.Events || total.States == 0 || total.Entities != 20+int64(len(cosjournal.UnusualIDs))+1 ||
		len(total.ReadSides) != 4 {
		t.Errorf("%+v", total)
	}
	o.compare(t, c, total.Events)
	n.ExpectImportRecorded(chiefofstate.Topic)
	if again := o.run(t.Context(), "import-journal", "--addr", addr); again.code != 0 || !strings.Contains(again.err,
		"0 of them new") {
		t.Errorf("a second time: %+v", again)
	}
}

// protoEvent converts an event to its Protobuf form.
func protoEvent(e *client.Recorded) *gestav1.Event {
	return &gestav1.Event{Type: e.Type, Data: e.Data, Metadata: e.Metadata}
}

func (o journalFixture) compare(t *testing.T, c *client.Client, events int64) {
	t.Helper()
	from, err := journal.Open(t.Context(), o.settings)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	there := c.Read(t.Context(), client.TopicScope(chiefofstate.Topic), client.ReadOptions{})
	defer there.Close()
	n := int64(0)
	err = from.Rows(t.Context(), 0, nil, func(r *journal.Row) error {
		e, err := there.Next()
		if err != nil {
			return err
		}
		n++
		if e.Key != r.Entity || e.Revision != r.Revision || !e.Time.Equal(r.GetMeta().GetRevisionDate().AsTime()) ||
			!proto.Equal(codec.DecodeEvent(protoEvent(e)), r.GetEvent()) {
			t.Fatalf("event %d is %+v, want %v", n, e, r)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := there.Next(); !errors.Is(err, io.EOF) || n != events {
		t.Errorf("%d events, want %d; then %v", n, events, err)
	}
}

// startReplacement runs a Chief of State replacement with the journal's environment until the test ends. It returns the
// node's own address, and a channel that receives the Chief of State address once that is being served.
func (o journalFixture) startReplacement(t *testing.T, dir string, writeSide int) (addr string, served <-chan string) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	log, output := io.Pipe()
	ended := make(chan int, 1)
	environ := append([]string{"COS_ADDRESS=127.0.0.1", "COS_PORT=0", "COS_WRITE_SIDE_HOST=127.0.0.1",
		"COS_WRITE_SIDE_PORT=" + strconv.Itoa(writeSide)}, o.environ...)
	go func() {
		ended <- Run(ctx, []string{"as", "chief-of-state", "--probes", "127.0.0.1:0", "--grpc", "127.0.0.1:0",
			"--http", "127.0.0.1:0",
			"--data", dir}, Environment{Env: command.Env{Out: io.Discard, Err: output, Environ: environ}})
		output.Close()
	}()
	t.Cleanup(func() {
		stop()
		if code := <-ended; code != 0 {
			t.Errorf("exit code %d", code)
		}
	})
	own, opened, addrs := make(chan string, 1), make(chan string, 1), map[string]string{}
	go func() {
		lines := bufio.NewScanner(log)
		for lines.Scan() {
			var line struct{ Msg, Door, Addr, GRPC string }
			switch _ = json.Unmarshal(lines.Bytes(), &line); line.Msg {
			case "listening":
				addrs[line.Door] = line.Addr
			case "ready":
				own <- line.GRPC
			case "serving Chief of State clients":
				opened <- addrs["chief-of-state"]
			}
		}
	}()
	return <-own, opened
}

// readHandler is a read handler that records the events of each read side.
type readHandler struct {
	cospb.UnimplementedReadSideHandlerServiceServer
	mu  sync.Mutex
	got map[string][]string
}

func (r *readHandler) HandleReadSide(_ context.Context, q *cospb.HandleReadSideRequest) (*cospb.HandleReadSideResponse,
	error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.got[q.GetReadSideId()] = append(r.got[q.GetReadSideId()], fmt.Sprintf("%s %d", q.GetMeta().GetEntityId(),
		q.GetMeta().GetRevisionNumber()))
	return &cospb.HandleReadSideResponse{Successful: true}, nil
}

func (r *readHandler) of(readSide string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(slices.Values(r.got[readSide]))
}

// After an import, each read side receives exactly the events that it had not handled. The server is always given the
// handler's address, because it disables read sides without one. The import is tested with and without it.
func TestReadSidesResumeAfterImport(t *testing.T) {
	for _, importHasDefinitions := range []bool{true, false} {
		t.Run(fmt.Sprintf("import=%t", importHasDefinitions), func(t *testing.T) { checkReadSidesResume(t, importHasDefinitions) })
	}
}

func checkReadSidesResume(t *testing.T, importHasDefinitions bool) {
	o := newJournalFixture(t)
	if err := o.Populate(t.Context(), 20, 12); err != nil {
		t.Fatal(err)
	}
	r := &readHandler{got: map[string][]string{}}
	port := strconv.Itoa(serveGRPC(t, func(s *grpc.Server) { cospb.RegisterReadSideHandlerServiceServer(s, r) }))
	defined := append(slices.Clone(o.environ), "COS_READ_SIDE_ENABLED=true")
	for _, name := range []string{"all", "half", "paused"} { // "some" is no longer defined
		defined = append(defined, "COS_READ_SIDE_CONFIG__HOST__"+name+"=127.0.0.1",
			"COS_READ_SIDE_CONFIG__PORT__"+name+"="+port, "COS_READ_SIDE_CONFIG__FAILURE_POLICY__"+name+"=STOP")
	}
	server := o
	if server.environ = defined; importHasDefinitions {
		o.environ = defined
	}
	addr, opened := server.startReplacement(t, t.TempDir(), serveGRPC(t, func(s *grpc.Server) {
		cospb.RegisterWriteSideHandlerServiceServer(s,
			appendingHandler{})
	}))
	if got := o.run(t.Context(), "import-journal", "--addr", addr); got.code != 0 {
		t.Fatalf("%+v", got)
	}
	<-opened
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	awaitRunning(t, c, "half", "all")
	for _, name := range []string{"half", "all"} {
		if err := c.WaitForSubscription(t.Context(), name, ""); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := r.of("half"), o.eventsAfter(t, 120); !slices.Equal(got, want) {
		t.Errorf("read side half received %v, want %v", got, want)
	}
	// Chief of State assigned this entity a tag that no read side processed.
	if got := r.of("all"); !slices.Equal(got, []string{"polygenelubricants 1", "polygenelubricants 2"}) {
		t.Errorf("read side all was caught up, but received %v", got)
	}
	for name, want := range map[string]string{"all": "running", "half": "running", "paused": "paused",
		"some": "paused"} {
		lanes, err := c.SubscriptionLanes(t.Context(), name)
		if err != nil || len(lanes) != 9 {
			t.Errorf("%s: %d lanes, %v", name, len(lanes), err)
		}
		for _, l := range lanes {
			if l.Lane == 1 && l.State != want || !l.PolicyHeld {
				t.Errorf("%s: %+v", name, l)
			}
		}
	}
}

// awaitRunning waits until all lanes of the named subscriptions are running.
func awaitRunning(t *testing.T, c *client.Client, names ...string) {
	t.Helper()
	tick, late := time.NewTicker(20*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for _, name := range names {
		for {
			lanes, err := c.SubscriptionLanes(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(lanes, func(l client.SubscriptionLane) bool { return l.State != "running" }) {
				break
			}
			select {
			case <-tick.C:
			case <-late:
				t.Fatalf("%s is not running: %+v", name, lanes)
			}
		}
	}
}

// eventsAfter returns the events after a journal position, sorted by name.
func (o journalFixture) eventsAfter(t *testing.T, place int64) []string {
	t.Helper()
	from, err := journal.Open(t.Context(), o.settings)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	var all []string
	if err := from.Rows(t.Context(), place, nil, func(r *journal.Row) error {
		all = append(all, fmt.Sprintf("%s %d", r.Entity, r.Revision))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(all)
	return all
}

// serveGRPC runs a gRPC server until the test ends, and returns its port.
func serveGRPC(t *testing.T, register func(*grpc.Server)) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	register(s)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().(*net.TCPAddr).Port
}

// appendingHandler is a write handler that appends each event's payload to the state.
type appendingHandler struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

func (appendingHandler) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	return &cospb.HandleCommandResponse{Event: q.GetCommand()}, nil
}

func (appendingHandler) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	state := &anypb.Any{TypeUrl: q.GetPriorState().GetTypeUrl(), Value: append(q.GetPriorState().GetValue(),
		q.GetEvent().GetValue()...)}
	return &cospb.HandleEventResponse{ResultingState: state}, nil
}

// After an import, each entity has its previous state and accepts further commands.
func TestEntitiesContinueAfterImport(t *testing.T) {
	o := newJournalFixture(t)
	if err := o.Populate(t.Context(), 5, 12); err != nil {
		t.Fatal(err)
	}
	addr, opened := o.startReplacement(t, t.TempDir(), serveGRPC(t, func(s *grpc.Server) {
		cospb.RegisterWriteSideHandlerServiceServer(s,
			appendingHandler{})
	}))
	if got := o.run(t.Context(), "import-journal", "--addr", addr); got.code != 0 {
		t.Fatalf("%+v", got)
	}
	conn, err := grpc.NewClient(<-opened, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := cospb.NewChiefOfStateServiceClient(conn)
	newest := map[string]*journal.Row{}
	from, err := journal.Open(t.Context(), o.settings)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	if err := from.Rows(t.Context(), 0, nil,
		func(r *journal.Row) error { newest[r.Entity] = r; return nil }); err != nil {
		t.Fatal(err)
	}
	for id, r := range newest {
		was, err := c.GetState(t.Context(), &cospb.GetStateRequest{EntityId: id})
		if err != nil || !proto.Equal(was.GetState(), r.GetResultingState()) || !proto.Equal(was.GetMeta(),
			r.GetMeta()) {
			t.Fatalf("%q is %.200v, want %.200v; %v", id, was, r, err)
		}
		is, err := c.ProcessCommand(t.Context(), &cospb.ProcessCommandRequest{EntityId: id,
			Command: &anypb.Any{TypeUrl: "test/More", Value: []byte("more")}})
		if err != nil || is.GetMeta().GetRevisionNumber() != uint32(r.Revision)+1 ||
			string(is.GetState().GetValue()) != string(r.GetResultingState().GetValue())+"more" {
			t.Fatalf("%q has become %.200v; %v", id, is, err)
		}
	}
	if again := o.run(t.Context(), "import-journal", "--addr", addr); again.code == 0 || !strings.Contains(again.err,
		"not from this journal") {
		t.Errorf("an import into entities that are in use: %+v", again)
	}
}

// An import into a server that is already serving is rejected before anything is written. It succeeds after the server
// is restarted with the journal's settings.
func TestImportIntoServingNode(t *testing.T) {
	o, dir := newJournalFixture(t), t.TempDir()
	if err := o.Populate(t.Context(), 2, 6); err != nil {
		t.Fatal(err)
	}
	write := serveGRPC(t, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, appendingHandler{}) })
	t.Run("it serves", func(t *testing.T) {
		addr, opened := journalFixture{}.startReplacement(t, dir, write)
		<-opened
		c, err := client.New(client.Options{Addrs: []string{addr}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for declared := false; !declared; <-tick.C { // created when the listener starts serving
			_, err := c.Resource(t.Context(), "topic", chiefofstate.Topic)
			declared = err == nil
		}
		if got := o.run(t.Context(), "import-journal", "--addr", addr); got.code != 5 || !strings.Contains(got.err, "COS_DB_HOST") {
			t.Errorf("%+v", got)
		}
		if _, err := c.Topic(t.Context(), journal.MarkerTopic); client.CodeOf(err) != client.CodeNotFound {
			t.Errorf("the import started: %v", err)
		}
	})
	t.Run("it waits", func(t *testing.T) {
		addr, opened := o.startReplacement(t, dir, write)
		if got := o.run(t.Context(), "import-journal", "--addr", addr); got.code != 0 {
			t.Fatalf("%+v", got)
		}
		<-opened
	})
}
