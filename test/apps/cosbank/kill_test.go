package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	testTimeout = time.Minute
	rounds      = 8
	callers     = 8
)

// programEnv is the environment variable that selects the program that the test binary runs as.
const programEnv = "COSBANK_TEST_AS"

func TestMain(m *testing.M) {
	switch os.Getenv(programEnv) {
	case "gesta":
		os.Exit(cli.Main(os.Args[1:], cli.ProcessEnvironment("v0.0.0-test")))
	case "cosbank":
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// process is a component of a deployment that can be killed and restarted with the same arguments.
type process struct {
	t       *testing.T
	program string
	args    []string
	env     []string
	ready   string // output that signals readiness

	cmd   *exec.Cmd
	ended chan struct{}
}

func (p *process) start() {
	p.t.Helper()
	p.cmd, p.ended = exec.Command(os.Args[0], p.args...), make(chan struct{})
	p.cmd.Env = append(os.Environ(), append(p.env, programEnv+"="+p.program)...)
	out, in := io.Pipe()
	p.cmd.Stdout, p.cmd.Stderr = in, in
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	cmd, ended := p.cmd, p.ended
	go func() {
		_ = cmd.Wait()
		in.Close()
		close(ended)
	}()
	p.t.Cleanup(func() { _ = cmd.Process.Kill(); <-ended })
	served := make(chan bool, 1)
	go func() {
		lines, signaled := bufio.NewScanner(out), false
		for lines.Scan() {
			if !signaled && strings.Contains(lines.Text(), p.ready) {
				signaled = true
				served <- true
			}
		}
		if !signaled {
			served <- false
		}
	}()
	select {
	case ok := <-served:
		if !ok {
			p.t.Errorf("%s %v exited during startup", p.program, p.args)
		}
	case <-time.After(testTimeout):
		p.t.Errorf("%s %v did not start serving", p.program, p.args)
	}
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill()
	<-p.ended
}

// deployment is an application and the Gesta nodes that serve it.
type deployment struct {
	t         *testing.T
	nodes     []*process
	clients   []cospb.ChiefOfStateServiceClient // one per node
	writeside *process
	readside  *process
	statement string // the read side's output file
}

func deploy(t *testing.T, nodes int) *deployment {
	t.Helper()
	writes, reads := testkit.FreeAddr(t), testkit.FreeAddr(t)
	d := &deployment{t: t, statement: filepath.Join(t.TempDir(), "statement")}
	d.writeside = &process{t: t, program: "cosbank", args: []string{"writeside", writes}, ready: "listening"}
	d.readside = &process{t: t, program: "cosbank", args: []string{"readside", reads, d.statement}, ready: "listening"}
	d.writeside.start()
	d.readside.start()
	writeHost, writePort, _ := net.SplitHostPort(writes)
	readHost, readPort, _ := net.SplitHostPort(reads)
	env := []string{
		"COS_WRITE_SIDE_HOST=" + writeHost, "COS_WRITE_SIDE_PORT=" + writePort, "COS_READ_SIDE_ENABLED=true",
		"COS_READ_SIDE_CONFIG__HOST__statement=" + readHost, "COS_READ_SIDE_CONFIG__PORT__statement=" + readPort, "COS_READ_SIDE_CONFIG__FAILURE_POLICY__statement=STOP",
	}
	peers := make([]string, nodes)
	for i := range peers {
		peers[i] = testkit.FreeAddr(t)
	}
	for i := range peers {
		d.node(i, peers, env)
	}
	var starting sync.WaitGroup
	for _, n := range d.nodes {
		starting.Go(n.start)
	}
	starting.Wait()
	return d
}

// node adds a node with its own client address.
func (d *deployment) node(i int, peers, env []string) {
	at := testkit.FreeAddr(d.t)
	host, port, _ := net.SplitHostPort(at)
	args := []string{"as", "chief-of-state", "run", "--data", filepath.Join(d.t.TempDir(), "data"), "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--probes", "127.0.0.1:0"}
	if len(peers) > 1 {
		args = append(args, "--peer-listen", peers[i], "--join", strings.Join(peers, ","), "--founders", strconv.Itoa(len(peers)))
	}
	d.nodes = append(d.nodes, &process{t: d.t, program: "gesta", ready: "serving Chief of State clients", args: args, env: append([]string{"COS_ADDRESS=" + host, "COS_PORT=" + port}, env...)})
	conn, err := grpc.NewClient(at, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = conn.Close() })
	d.clients = append(d.clients, cospb.NewChiefOfStateServiceClient(conn))
}

// send sends a command to any node, waiting for the node if it is down.
func (d *deployment) send(id, command string, amount uint64) (*cospb.ProcessCommandResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	return d.clients[testkit.Random.IntN(len(d.clients))].ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: id, Command: pack(command, amount)}, grpc.WaitForReady(true))
}

// open opens an account, retrying while the nodes elect a leader.
func (d *deployment) open(id string) {
	d.t.Helper()
	for deadline := time.Now().Add(testTimeout); ; {
		_, err := d.send(id, "open", 0)
		switch status.Code(err) {
		case codes.OK, codes.AlreadyExists:
			return
		case codes.Unavailable, codes.DeadlineExceeded, codes.Internal:
			if time.Now().Before(deadline) {
				continue
			}
		}
		d.t.Fatal(err)
	}
}

// account is a caller's model of its account.
type account struct {
	credited uint64 // acknowledged credits
	unknown  uint64 // credits with an unknown outcome
}

// creditLoop credits an account repeatedly, until ctx is done and at least one credit has succeeded.
func (a *account) creditLoop(ctx context.Context, d *deployment, id string) error {
	for end := time.Now().Add(testTimeout); ctx.Err() == nil || a.credited == 0 && time.Now().Before(end); {
		resp, err := d.send(id, "credit", 1)
		switch status.Code(err) {
		case codes.OK:
			a.credited++
			if err := a.check(id, resp); err != nil {
				return err
			}
		case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
			a.unknown++
		case codes.Internal: // nothing was stored
		default:
			return err
		}
	}
	return nil
}

// state is the response of ProcessCommand or GetState.
type state interface {
	GetState() *anypb.Any
	GetMeta() *cospb.MetaData
}

// check compares a state with the earlier responses.
func (a *account) check(id string, s state) error {
	has, revision := unpack(s.GetState()), uint64(s.GetMeta().GetRevisionNumber())
	if has < a.credited || has > a.credited+a.unknown || revision != has+1 {
		return fmt.Errorf("%s has %d at revision %d after %d credits, and perhaps %d more", id, has, revision, a.credited, a.unknown)
	}
	return nil
}

// delivered checks that the read side received every event of each entity, in order and with the resulting state.
// Duplicates are allowed after a crash.
func (d *deployment) delivered() (last map[string]uint64, err error) {
	text, err := os.ReadFile(d.statement)
	if err != nil {
		return nil, err
	}
	last = map[string]uint64{}
	for line := range strings.Lines(string(text)) {
		var id, event string
		var revision, amount, state uint64
		if _, err := fmt.Sscan(line, &id, &revision, &event, &amount, &state); err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
		if revision > last[id]+1 || state != revision-1 {
			return nil, fmt.Errorf("after revision %d of %s came %q", last[id], id, line)
		}
		last[id] = max(last[id], revision)
	}
	return last, nil
}

// awaitDelivery waits until the read side has all events up to these revisions.
func (d *deployment) awaitDelivery(want map[string]uint64) {
	d.t.Helper()
	check := time.NewTicker(50 * time.Millisecond)
	defer check.Stop()
	for deadline := time.After(testTimeout); ; {
		got, err := d.delivered()
		if err != nil {
			d.t.Fatal(err)
		}
		if maps.Equal(got, want) {
			return
		}
		select {
		case <-check.C:
		case <-deadline:
			d.t.Fatalf("the read side has %v, not %v", got, want)
		}
	}
}

// TestKilledDeployment repeatedly kills nodes and handlers under load. Acknowledged results must be correct and
// durable, and the read side must receive every event.
func TestKilledDeployment(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("needs a signal that a process cannot catch")
	}
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			d := deploy(t, nodes)
			accounts := make([]account, callers)
			for i := range accounts {
				d.open(fmt.Sprint("acc-", i))
			}
			d.killUnderLoad(accounts)
			revisions := map[string]uint64{}
			for i := range accounts {
				a := &accounts[i]
				resp, err := d.state(fmt.Sprint("acc-", i))
				if err == nil {
					err = a.check(fmt.Sprint("acc-", i), resp)
				}
				if err != nil || a.credited == 0 {
					t.Errorf("after %d credits: %v", a.credited, err)
				}
				revisions[fmt.Sprint("acc-", i)] = uint64(resp.GetMeta().GetRevisionNumber())
			}
			d.awaitDelivery(revisions)
		})
	}
}

// killUnderLoad kills processes while each caller credits its own account.
func (d *deployment) killUnderLoad(accounts []account) {
	ctx, stop := context.WithCancel(d.t.Context())
	var using sync.WaitGroup
	for i := range accounts {
		using.Go(func() {
			if err := accounts[i].creditLoop(ctx, d, fmt.Sprint("acc-", i)); err != nil {
				d.t.Error(err)
			}
		})
	}
	parts := append([]*process{d.writeside, d.readside}, d.nodes...)
	for i := range rounds {
		<-time.After(time.Duration(50+testkit.Random.IntN(250)) * time.Millisecond)
		p := parts[i%len(parts)]
		p.kill()
		p.start()
	}
	stop()
	using.Wait()
}

// state gets an entity's state, retrying until there is a leader.
func (d *deployment) state(id string) (resp *cospb.GetStateResponse, err error) {
	ctx, cancel := context.WithTimeout(d.t.Context(), testTimeout)
	defer cancel()
	check := time.NewTicker(20 * time.Millisecond)
	defer check.Stop()
	for {
		resp, err = d.clients[0].GetState(ctx, &cospb.GetStateRequest{EntityId: id}, grpc.WaitForReady(true))
		if err == nil || ctx.Err() != nil {
			return resp, err
		}
		<-check.C
	}
}
