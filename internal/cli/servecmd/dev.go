package servecmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/clustercmd"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// DevCmd is "gesta dev".
type DevCmd struct {
	Nodes int    `name:"nodes" default:"3" placeholder:"N" help:"Number of nodes of a cluster (default 3)."`
	Data  string `name:"data" default:"gesta-dev" placeholder:"DIR" help:"Directory for the nodes' data and logs. Reuse it to restart with the same data (default gesta-dev)."`
	GRPC  string `name:"grpc" env:"GESTA_DEV_GRPC" default:"127.0.0.1:7070" placeholder:"HOST:PORT" help:"gRPC address of the first node; the other nodes use consecutive ports. An existing cluster keeps its addresses (default 127.0.0.1:7070)."`
	HTTP  string `name:"http" env:"GESTA_DEV_HTTP" default:"127.0.0.1:7080" placeholder:"HOST:PORT" help:"HTTP address of the first node; the other nodes use consecutive ports. An existing cluster keeps its addresses (default 127.0.0.1:7080)."`
	Peer  string `name:"peer" env:"GESTA_DEV_PEER" default:"127.0.0.1:7090" placeholder:"HOST:PORT" help:"Peer address of a cluster's first node; the other nodes use consecutive ports. An existing cluster keeps its addresses (default 127.0.0.1:7090)."`
	Logs  bool   `name:"logs" help:"Also print the nodes' logs to the terminal."`

	Reset   bool     `name:"reset" help:"Delete the node's data first. Requires a command."`
	Refold  bool     `name:"refold" help:"Rebuild views and constraints whenever a handler attaches, even if fold appears unchanged. Requires a command."`
	Command []string `arg:"" optional:"" name:"command" passthrough:"partial" help:"Your application's executable and its arguments, after --."`
}

// Help returns the detailed help for gesta dev.
func (DevCmd) Help() string {
	return `With a command, starts one node for development and runs the command with GESTA_ADDR set to the node's address:

    gesta dev -- uvicorn app:app --reload

You can edit types, fold and resources without new versions, and the node has a test clock. Its data is in gesta-dev/single, and its log
in gesta-dev/single.log. When the command exits, its remaining processes and then the node are stopped, and the exit code is the
command's. See docs/reference/start.md#development.

Without a command, runs a cluster with each node as a separate process, and reads these commands from the terminal:

    kill N    kill node N, to simulate a crash
    stop N    shut node N down gracefully
    start N   restart node N
    status    show the cluster status
    quit      stop all nodes (or press Ctrl-C)

Each node logs to a file in the data directory. Commands can also be piped to standard input. If standard input is empty, the cluster
runs until it receives a signal.`
}

// devSession holds the state of one run of gesta dev.
type devSession struct {
	*command.App
	fleet  *localcluster.Fleet
	prompt *display.Prompt
}

// Run executes the command.
func (c *DevCmd) Run(a *command.App) error {
	args, err := c.applicationArgs(a)
	if err != nil {
		return err
	}
	if len(args) > 0 {
		return c.runApplication(a, args)
	}
	return c.runCluster(a)
}

// runCluster runs the nodes of a cluster, and executes the commands that the user types.
func (c *DevCmd) runCluster(a *command.App) error {
	if c.Nodes < 1 {
		return errs.New(errs.Invalid, "--nodes is %d; it must be at least 1", c.Nodes).With("field", "nodes")
	}
	d := &devSession{App: a, prompt: &display.Prompt{Text: "dev> ", Out: a.Out, Terminal: a.OutTerminal}}
	o := localcluster.Options{
		Program: a.Program, Args: []string{"--log-format", "text", "--timers-test-clock"}, Dir: c.Data, Nodes: c.Nodes, GRPC: c.GRPC, HTTP: c.HTTP, Peer: c.Peer, MutualTLS: true,
		OnExit: func(fault error) { d.printf("%v", fault) },
	}
	if c.Logs {
		o.Log = func(node string) io.Writer { return &prefixWriter{session: d, prefix: node + " | "} }
	}
	var err error
	if d.fleet, err = localcluster.New(o); err != nil {
		return devError(err)
	}
	defer d.close()
	if err := d.startAll(); err != nil {
		return devError(err)
	}
	watching, stop := context.WithCancel(a.Ctx)
	defer stop()
	go d.watchLeaders(watching)
	return d.commandLoop()
}

// devError wraps a startup error, and adds advice for the most common one: a port that is already in use.
func devError(err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return command.WithHint(errs.New(errs.Unavailable, "%w", err),
			"stop the process that uses the port (possibly another gesta dev), or choose another directory and ports with --data, --grpc, --http and --peer")
	}
	return errs.New(errs.Unavailable, "%w", err)
}

// close stops the nodes gracefully, or kills them if another signal arrives.
func (d *devSession) close() {
	force, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	d.fleet.Close(force)
}

// startAll starts every node and waits until all are ready.
func (d *devSession) startAll() error {
	nodes := d.fleet.Nodes()
	for _, n := range nodes {
		d.printf("%s: gRPC %s, HTTP %s, log %s", n.ID, n.GRPC, n.HTTP, d.fleet.LogFile(n))
	}
	ctx, cancel := context.WithTimeout(d.Ctx, localcluster.ReadyTimeout)
	defer cancel()
	if err := d.fleet.StartAll(ctx); err != nil {
		return err
	}
	ready := display.Number(uint64(len(nodes))) + " nodes are ready"
	if len(nodes) == 1 {
		ready = "1 node is ready"
	}
	d.printf("Console: http://%s/console/", dialableAddr(nodes[0].HTTP))
	d.printf("%s: type kill N, stop N, start N, status or quit", ready)
	return nil
}

// leaderPollInterval is how often the cluster is polled for leadership changes.
const leaderPollInterval = 250 * time.Millisecond

// watchLeaders prints the leader of each shard whenever it changes.
func (d *devSession) watchLeaders(ctx context.Context) {
	server, err := d.Connect(command.Remote{Addr: d.fleet.Addrs(), Timeout: time.Second})
	if err != nil {
		return
	}
	defer server.Close()
	tick := time.NewTicker(leaderPollInterval)
	defer tick.Stop()
	leaders := map[uint32]string{}
	for ctx.Err() == nil {
		s, _ := server.Cluster(ctx) // on error there are no groups to report
		for _, g := range s.Groups {
			if g.Shard > 0 && g.Leader != "" && g.Leader != leaders[g.Shard] {
				leaders[g.Shard] = g.Leader
				d.printf("%s is led by %s", clustercmd.GroupText(g.Shard), g.Leader)
			}
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// commandLoop executes commands from standard input until quit, the end of the input, or a signal.
func (d *devSession) commandLoop() error {
	input := make(chan string)
	go func() {
		defer close(input)
		lines := bufio.NewScanner(d.In)
		for lines.Scan() {
			select {
			case input <- lines.Text():
			case <-d.Ctx.Done():
				return
			}
		}
	}()
	gotInput := false
	for {
		d.prompt.Show()
		select {
		case <-d.Ctx.Done():
			return nil
		case line, more := <-input:
			d.prompt.Consumed()
			if !more && !gotInput {
				input = nil // no input at all; run until a signal arrives
				continue
			}
			if gotInput = true; !more || strings.TrimSpace(line) == "quit" {
				return nil
			}
			if err := d.do(strings.Fields(line)); err != nil {
				d.printf("%v", err)
			}
		}
	}
}

// do executes one interactive command, such as "kill 2".
func (d *devSession) do(words []string) error {
	switch {
	case len(words) == 0:
		return nil
	case len(words) == 1 && words[0] == "status":
		return d.status()
	case len(words) != 2:
		return fmt.Errorf("unknown command %q; type kill N, stop N, start N, status or quit", strings.Join(words, " "))
	}
	n, err := d.fleet.Find(words[1])
	if err != nil {
		return err
	}
	switch words[0] {
	case "kill":
		if err = d.fleet.Kill(n); err == nil {
			d.printf("%s was killed", n.ID)
		}
	case "stop":
		if err = d.fleet.Stop(n); err == nil {
			d.printf("%s has stopped", n.ID)
		}
	case "start":
		err = d.start(n)
	default:
		err = fmt.Errorf("unknown command %q; type kill N, stop N, start N, status or quit", words[0])
	}
	return err
}

// start restarts a node, and waits until it is ready if enough nodes are running for a quorum.
func (d *devSession) start(n *localcluster.Node) error {
	if err := d.fleet.Start(n); err != nil {
		return err
	}
	if limit := len(d.fleet.Nodes())/2 + 1; d.running() < limit {
		d.printf("%s has started and is waiting for a quorum: %d of %d nodes must be running", n.ID, limit, len(d.fleet.Nodes()))
		return nil
	}
	ctx, cancel := context.WithTimeout(d.Ctx, localcluster.ReadyTimeout)
	defer cancel()
	if err := d.fleet.WaitReady(ctx, n); err != nil && !d.fleet.Running(n) {
		return nil // the exit has already been reported
	} else if err != nil {
		return err
	}
	if err := d.fleet.WaitStable(ctx); err != nil {
		return err
	}
	d.printf("%s is ready again", n.ID)
	return nil
}

// running returns the number of running nodes.
func (d *devSession) running() (n int) {
	for _, node := range d.fleet.Nodes() {
		if d.fleet.Running(node) {
			n++
		}
	}
	return n
}

// statusTimeout limits the request made by the status command.
const statusTimeout = 5 * time.Second

// status prints the state of each process, followed by the cluster status.
func (d *devSession) status() error {
	for _, n := range d.fleet.Nodes() {
		state := "is stopped"
		if d.fleet.Running(n) {
			state = "is running"
		}
		d.printf("%s %s: gRPC %s, HTTP %s", n.ID, state, n.GRPC, n.HTTP)
	}
	c := clustercmd.ClusterStatusCmd{Remote: command.Remote{Addr: d.fleet.Addrs(), Timeout: statusTimeout}, OutputFlag: command.OutputFlag{Output: "auto"}}
	return d.prompt.Exclusive(func() error { return c.Run(d.App) })
}

// printf prints one line above the prompt.
func (d *devSession) printf(format string, values ...any) {
	d.prompt.PrintAbove(d.Out, fmt.Sprintf(format, values...))
}

// prefixWriter prefixes each line and writes only whole lines, because several nodes log concurrently.
type prefixWriter struct {
	session *devSession
	prefix  string
	rest    []byte
}

func (p *prefixWriter) Write(b []byte) (int, error) {
	p.rest = append(p.rest, b...)
	for {
		line, rest, whole := bytes.Cut(p.rest, []byte{'\n'})
		if !whole {
			return len(b), nil
		}
		p.session.prompt.PrintAbove(p.session.Err, p.prefix+string(line))
		p.rest = append(p.rest[:0:0], rest...)
	}
}
