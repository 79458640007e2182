package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// awaitListening waits until the log contains the given message. It returns the Chief of State address and Gesta's own.
func awaitListening(t *testing.T, log io.Reader, wantText string) (addr, own string) {
	t.Helper()
	var all []string
	served := false
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		var line struct{ Msg, Door, Addr, GRPC string }
		_ = json.Unmarshal(lines.Bytes(), &line) // every line is JSON
		switch {
		case line.Msg == "listening" && line.Door == "chief-of-state":
			addr = line.Addr
		case line.Msg == "ready":
			own = line.GRPC
		}
		served = served || line.Msg == wantText
		if served && own != "" {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return addr, own
		}
		all = append(all, lines.Text())
	}
	t.Fatalf("the log never contained %q: %v", wantText, all)
	return "", ""
}

// asChiefOfState runs a Chief of State replacement until the test ends. Its write handler listens on the given port.
func asChiefOfState(t *testing.T, port int) cospb.ChiefOfStateServiceClient {
	t.Helper()
	client, _ := startAsChiefOfState(t, "serving Chief of State clients", "COS_WRITE_SIDE_HOST=127.0.0.1", "COS_WRITE_SIDE_PORT="+strconv.Itoa(port))
	return client
}

// startAsChiefOfState starts a Chief of State replacement and waits for a log message. It also returns Gesta's own gRPC
// address.
func startAsChiefOfState(t *testing.T, wantText string, environ ...string) (cospb.ChiefOfStateServiceClient, string) {
	t.Helper()
	data := filepath.Join(t.TempDir(), "data") // created first, so that it is removed after the server has stopped
	ctx, stop := context.WithCancel(context.Background())
	log, output := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- Run(ctx, []string{"as", "chief-of-state", "run", "--probes", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", data},
			Environment{Env: command.Env{Out: io.Discard, Err: output, Environ: append(environ, "COS_ADDRESS=127.0.0.1", "COS_PORT=0")}})
		output.Close()
	}()
	t.Cleanup(func() {
		stop()
		if code := <-ended; code != 0 {
			t.Errorf("exit code %d", code)
		}
	})
	addr, own := awaitListening(t, log, wantText)
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return cospb.NewChiefOfStateServiceClient(conn), own
}

// While the journal database is unreachable, requests fail with Unavailable, so that clients retry as they do during
// startup.
func TestUnreachableJournalReturnsUnavailable(t *testing.T) {
	client, _ := startAsChiefOfState(t, "Chief of State API is not available yet", "COS_DB_HOST=127.0.0.1", "COS_DB_PORT=1")
	_, err := client.GetState(t.Context(), &cospb.GetStateRequest{EntityId: "a"})
	if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Error(err)
	}
}

func TestAsChiefOfState(t *testing.T) {
	client := asChiefOfState(t, 1)
	if _, err := client.GetState(t.Context(), &cospb.GetStateRequest{EntityId: "a"}); status.Code(err) != codes.NotFound {
		t.Errorf("nonexistent entity: %v", err)
	}
}

// The error for a port that is in use names the variable that sets the port.
func TestPortInUseNamesVariable(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	var output strings.Builder
	code := Run(t.Context(), []string{"as", "chief-of-state", "--probes", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", t.TempDir()},
		Environment{Env: command.Env{Out: io.Discard, Err: &output, Environ: []string{"COS_ADDRESS=127.0.0.1", "COS_PORT=" + port}}})
	if code == 0 || !strings.Contains(output.String(), "choose another address for COS_PORT") {
		t.Errorf("%d %s", code, output.String())
	}
}

// configFromEnv returns the node configuration that results from the given environment.
func configFromEnv(t *testing.T, environ ...string) (node.Config, error) {
	t.Helper()
	s, _, err := chiefofstate.ParseSettings(environ)
	if err != nil {
		t.Fatal(err)
	}
	c := compatcmd.ChiefOfStateCmd{ServeCmd: servecmd.ServeCmd{Plugins: servecmd.SettingFlags(nil)}}
	return c.Settings(&command.App{Ctx: t.Context(), Env: command.Env{Environ: environ}}, &s)
}

func TestChiefOfStateDiscoverySettings(t *testing.T) {
	c, err := configFromEnv(t)
	if err != nil || c.Cluster.PeerListen != "" || !c.Insecure || c.Limits.StateBytes <= 4<<20 || c.LogLevel != "info" {
		t.Errorf("one node: %+v, %v", c, err)
	}
	c, err = configFromEnv(t, "COS_REPLICA_COUNT=3", "COS_SERVICE_NAME=bank", "POD_IP=10.0.0.7", "LOG_LEVEL=ERROR")
	if k := c.Cluster; err != nil || k.Discover != "dns:bank:7090" || k.Founders != 3 || k.PeerAdvertise != "10.0.0.7:7090" || c.LogLevel != "error" {
		t.Errorf("three nodes: %+v, %v", c, err)
	}
	c, err = configFromEnv(t, "COS_SERVICE_NAME=localhost")
	if k := c.Cluster; err != nil || k.Discover != "dns:localhost:7090" || k.Founders != 1 || k.PeerAdvertise == "" {
		t.Errorf("one node with a resolvable service name: %+v, %v", c, err)
	}
	c, err = configFromEnv(t, "COS_DEPLOYMENT_MODE=kubernetes", "COS_KUBERNETES_APP_LABEL=bank")
	if k := c.Cluster; err != nil || k.Discover != "kubernetes:app=bank,port=7090" || k.Founders != 1 {
		t.Errorf("in Kubernetes: %+v, %v", c, err)
	}
	c, err = configFromEnv(t, "COS_REPLICA_COUNT=3", "GESTA_PEER_LISTEN=127.0.0.1:0", "GESTA_JOIN=10.0.0.1:7090", "GESTA_LOG_LEVEL=debug", "LOG_LEVEL=ERROR")
	if k := c.Cluster; err != nil || k.Discover != "" || k.Founders != 0 || c.LogLevel != "debug" {
		t.Errorf("explicit Gesta settings: %+v, %v", c, err)
	}
	if _, err = configFromEnv(t, "COS_DEPLOYMENT_MODE=kubernetes"); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "COS_KUBERNETES_APP_LABEL" {
		t.Errorf("without a label: %v", err)
	}
}

// largeHandler is a write handler that produces events or states of the maximum size.
type largeHandler struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

// maxPayload leaves room for the envelope in a 4 MiB message.
const maxPayload = 4<<20 - 1<<10

func (largeHandler) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	event := &anypb.Any{TypeUrl: q.GetCommand().GetTypeUrl()}
	if event.GetTypeUrl() == "test/LargeEvent" {
		event.Value = make([]byte, maxPayload)
	}
	return &cospb.HandleCommandResponse{Event: event}, nil
}

func (largeHandler) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	state := &anypb.Any{TypeUrl: "test/State"}
	if q.GetEvent().GetTypeUrl() == "test/LargeState" {
		state.Value = make([]byte, maxPayload)
	}
	return &cospb.HandleEventResponse{ResultingState: state}, nil
}

// TestLargeMessagesPass checks that events and states of the largest size that Chief of State allows are accepted.
func TestLargeMessagesPass(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	handler := grpc.NewServer()
	cospb.RegisterWriteSideHandlerServiceServer(handler, largeHandler{})
	go func() { _ = handler.Serve(l) }()
	defer handler.Stop()
	client := asChiefOfState(t, l.Addr().(*net.TCPAddr).Port)
	for i, what := range []string{"LargeEvent", "LargeState", "LargeState", "Small", "LargeEvent"} {
		resp, err := client.ProcessCommand(t.Context(), &cospb.ProcessCommandRequest{EntityId: "a", Command: &anypb.Any{TypeUrl: "test/" + what}})
		if err != nil || int(resp.GetMeta().GetRevisionNumber()) != i+1 || (what == "LargeState") != (len(resp.GetState().GetValue()) == maxPayload) {
			t.Fatalf("%d. %s: revision %d, a state of %d bytes, %v", i+1, what, resp.GetMeta().GetRevisionNumber(), len(resp.GetState().GetValue()), err)
		}
	}
}

func TestChiefOfStateVerifiesAndAnnouncesCompaction(t *testing.T) {
	addr := testkit.FreeAddr(t)
	testcluster.ServeGRPC(t, addr, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, largeHandler{}) })
	_, port, _ := net.SplitHostPort(addr)
	client, own := startAsChiefOfState(t, "serving Chief of State clients", "COS_WRITE_SIDE_HOST=127.0.0.1",
		"COS_WRITE_SIDE_PORT="+port, "COS_JOURNAL_LOGICAL_DELETION=true", "COS_COMMAND_HANDLER_TIMEOUT=60")
	q := &cospb.ProcessCommandRequest{EntityId: "a", Command: &anypb.Any{TypeUrl: "test/Small"}}
	if _, err := client.ProcessCommand(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	succeed := func(args ...string) string {
		var output strings.Builder
		if code := Run(t.Context(), append(args, "--addr", own), testEnvironment(t, nil, &output, &output)); code != 0 {
			t.Fatalf("%q exits with %d: %s", args, code, &output)
		}
		return output.String()
	}
	if got := succeed("entities", "verify", chiefofstate.Topic); !strings.Contains(got, "not replayed") {
		t.Errorf("verify prints %q", got)
	}
	testkit.Eventually(t, "the status announces the compaction", func() bool {
		return strings.Contains(succeed("status", "-o", "json"), "COS_JOURNAL_LOGICAL_DELETION")
	})
}
