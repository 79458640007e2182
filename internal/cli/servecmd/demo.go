package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/demo"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/importcmd"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/server/console"
)

// DemoCmd is "gesta demo".
type DemoCmd struct {
	Exit        bool   `name:"exit" xor:"end" help:"Exit when the demo finishes. By default, in a terminal, the server keeps running so that you can explore it."`
	KeepRunning bool   `name:"keep-running" xor:"end" help:"Keep the server running until it is interrupted, even if the output is not a terminal."`
	GRPC        string `name:"grpc" placeholder:"HOST:PORT" help:"gRPC address of the server (default 127.0.0.1:7070, or a free port if that is in use)."`
	HTTP        string `name:"http" placeholder:"HOST:PORT" help:"HTTP address of the server (default 127.0.0.1:7080, or a free port if that is in use)."`
}

// Help returns the detailed help for gesta demo.
func (DemoCmd) Help() string {
	return `Starts a server in a temporary directory, on the default ports if they are free, and shows three features:

Event store: imports the Git history of a public repository (10,246 events, one stream for each of 763 files), replays every stream,
and compares the results with Git. The exit code is 1 if any stream differs.

Entities: attaches a command handler, sends 4,000 commands, and shows an entity's current and past state.

SQL: defines views of the events, and queries them, also as of past positions.

If the server keeps running, the demo then starts a small bank to explore in the web console, with live payments, a schema, a SQL read model,
a backup and one parked event. The directory is removed on exit.`
}

// demoTopic is the topic of the demo's events. It has one stream for each file of the sample repository.
const demoTopic = "files"

// demoRun holds the state of one run of gesta demo.
type demoRun struct {
	*command.App
	server *client.Client
	addr   string
	files  map[string]demo.File
	detach func() // stops the command handler; nil until it is attached
	cancel context.CancelFunc
}

// Run executes the command.
func (c *DemoCmd) Run(a *command.App) error {
	dir, err := os.MkdirTemp("", "gesta-demo-")
	if err != nil {
		return errs.New(errs.NoSpace, "cannot create a temporary directory for the demo: %w", err)
	}
	defer os.RemoveAll(dir)
	d := &demoRun{App: a, cancel: handleDemoSignals(a, dir)}
	defer d.cancel()
	d.title("Gesta demo: the Git history of a public repository, %s events in %d streams, one per file", display.Thousands(demo.Events), demo.Streams)
	running, err := c.startNode(a, dir)
	if err != nil {
		return err
	}
	defer closeQuickly(running)
	d.addr = running.Addr()
	d.step("Start a server", "%s, data in %s", d.addr, dir)
	if d.server, err = a.Connect(command.Remote{Addr: []string{d.addr}, Timeout: demoTimeout}); err != nil {
		return err
	}
	defer d.server.Close()
	defer d.stopHandler()
	if err := d.runSteps(); err != nil {
		return err
	}
	if c.Exit || !a.OutTerminal && !c.KeepRunning {
		return nil
	}
	return d.keepRunning(running, filepath.Join(dir, "backup"))
}

// keepRunning runs the demo's bank until the demo is interrupted or the node fails.
func (d *demoRun) keepRunning(running *node.Node, backupDir string) error {
	if err := os.Mkdir(backupDir, 0o700); err != nil {
		return errs.New(errs.NoSpace, "cannot create a directory for the demo's backup: %w", err)
	}
	starting, cancel := context.WithTimeout(d.Ctx, demoTimeout)
	defer cancel()
	bank, err := demo.StartBank(starting, d.server, backupDir)
	if err != nil {
		return err
	}
	defer bank.Close()
	ctx, stop := context.WithCancel(d.Ctx)
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer stop()
	d.step("Start a bank", "live payments, a schema, a SQL read model, a backup, and one receipt that cannot be delivered")
	d.printNextSteps(running.ConsoleURL())
	traffic.Go(func() { bank.RunTraffic(ctx) })
	select {
	case <-ctx.Done():
		return nil // Ctrl-C is the normal way to exit
	case err := <-running.Failed():
		return err
	}
}

// closeQuickly closes a node with a short drain timeout, because its data is about to be deleted.
func closeQuickly(n *node.Node) {
	expiresSoon, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = n.Close(expiresSoon)
}

// handleDemoSignals makes a second interrupt remove the data directory before the process exits. It ignores SIGPIPE,
// which a write to any closed client connection raises too; printf detects a closed output instead. The returned
// function cancels the demo.
func handleDemoSignals(a *command.App, dir string) context.CancelFunc {
	signal.Ignore(syscall.SIGPIPE)
	ctx, release := context.WithCancel(a.Ctx)
	stop := context.AfterFunc(a.Ctx, func() {
		again := make(chan os.Signal, 1)
		signal.Notify(again, os.Interrupt, syscall.SIGTERM)
		<-again
		_ = os.RemoveAll(dir) // best effort; the process is exiting
		os.Exit(command.ExitInterrupted)
	})
	a.Ctx = ctx
	return func() { stop(); release() }
}

// startNode starts a server with default settings that logs only errors. Warnings would interrupt the demo's output,
// because one of its deliveries fails on purpose.
func (c *DemoCmd) startNode(a *command.App, dir string) (*node.Node, error) {
	config := node.DefaultConfig()
	config.Data, config.LogLevel, config.Cluster.Name = filepath.Join(dir, "data"), "error", "demo"
	config.GRPC, config.HTTP = cmp.Or(c.GRPC, addrOrFreePort(config.GRPC)), cmp.Or(c.HTTP, addrOrFreePort(config.HTTP))
	config.TuneMemory()
	opts := append(sinkOptions(redact.Store{}, nil, filepath.Join(dir, "sqlite")), node.WithVersion(a.Version), node.WithLogger(config.NewLogger(a.Err)), node.WithConsole(console.Files()))
	return node.Start(a.Ctx, config, opts...)
}

// demoTimeout is longer than the default request timeout, because the demo may run on a slow machine.
const demoTimeout = 60 * time.Second

// addrOrFreePort returns addr if it is available, and otherwise the same host with port 0.
func addrOrFreePort(addr string) string {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		host, _, _ := net.SplitHostPort(addr) // addr is a built-in default
		return net.JoinHostPort(host, "0")
	}
	l.Close()
	return addr
}

// runSteps runs the steps of the demo in order, and stops at the first error.
func (d *demoRun) runSteps() error {
	steps := []func() error{
		d.load, d.fold, d.queryPastState, d.check, d.attach, d.sendCommands, d.buildView, d.readOwnWrite, d.queryView,
		d.queryHistory,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// stopHandler stops the command handler if it was attached.
func (d *demoRun) stopHandler() {
	if d.detach != nil {
		d.detach()
	}
}

// load imports the sample events.
func (d *demoRun) load() error {
	history, size := demo.History()
	total, err := importcmd.Events(d.App, d.server, demoTopic, "the history", history, size)
	if err != nil {
		return err
	}
	if total.New != demo.Events {
		return errs.New(errs.Internal, "imported %d events, expected %d", total.New, demo.Events)
	}
	elapsed := time.Duration(total.Seconds * float64(time.Second))
	d.step("Import", "%s events in %s, %s, each synced to disk before it was acknowledged", display.Thousands(uint64(total.New)), display.SecondsText(elapsed), display.Rate(total.New, elapsed))
	return nil
}

// fold replays each stream separately, as an application would to load an entity.
func (d *demoRun) fold() error {
	started := time.Now()
	keys, err := d.streams()
	if err != nil {
		return err
	}
	if d.files, err = d.foldAll(keys); err != nil {
		return err
	}
	var lines, exist int64
	for _, f := range d.files {
		if f.Exists {
			exist, lines = exist+1, lines+f.Lines
		}
	}
	d.step("Replay", "%d streams in %s: %d files exist, with %s lines", len(d.files), display.SecondsText(time.Since(started)), exist, display.Thousands(uint64(lines)))
	return d.busiest()
}

// streams returns the keys of the demo's streams.
func (d *demoRun) streams() ([]string, error) {
	var keys []string
	for s, err := range d.server.Streams(d.Ctx, demoTopic, "") {
		if err != nil {
			return nil, err
		}
		keys = append(keys, s.Key)
	}
	return keys, nil
}

// demoReaders is the number of streams that are read concurrently.
const demoReaders = 16

// foldAll replays the given streams concurrently and returns the state of each file.
func (d *demoRun) foldAll(keys []string) (map[string]demo.File, error) {
	p := command.StartProgress(d.Env, "replaying  ", "streams")
	defer p.Finish()
	ctx, cancel := context.WithCancelCause(d.Ctx)
	defer cancel(nil)
	work := make(chan string)
	files := make(map[string]demo.File, len(keys))
	var mu sync.Mutex
	var all sync.WaitGroup
	for range demoReaders {
		all.Go(func() {
			for key := range work {
				file, _, err := d.foldStream(ctx, key, 0)
				if err != nil {
					cancel(err)
				}
				mu.Lock()
				files[key] = file
				p.Set(int64(len(files)), command.FractionOf(int64(len(files)), uint64(len(keys))))
				mu.Unlock()
			}
		})
	}
	for _, key := range keys {
		work <- key
	}
	close(work)
	all.Wait()
	return files, context.Cause(ctx)
}

// foldStream folds the first limit events of a stream, or all of them if limit is 0. It also returns the time of the
// last event folded.
func (d *demoRun) foldStream(ctx context.Context, key string, limit uint64) (demo.File, time.Time, error) {
	reader := d.server.Read(ctx, client.StreamScope(demoTopic, key), client.ReadOptions{Limit: limit})
	defer reader.Close()
	var file demo.File
	var at time.Time
	for {
		e, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return file, at, nil
		}
		if err != nil {
			return file, at, err
		}
		if file, err = file.Fold(e.Type, e.Data); err != nil {
			return file, at, err
		}
		at = e.Time
	}
}

// busiest prints the five most frequently changed files.
func (d *demoRun) busiest() error {
	paths := demo.Busiest(d.files, 5)
	limit := d.files[paths[0]].Changes
	t := display.NewTable(d.Out, d.screenWidth(), display.Column{Title: "    most changed files", Min: 12}, display.Column{Title: "changes", Right: true}, display.Column{}, display.Column{Title: "lines", Right: true})
	for _, path := range paths {
		f := d.files[path]
		err := t.Row("    "+path, display.Thousands(uint64(f.Changes)), strings.TrimRight(display.Bar(float64(f.Changes)/float64(limit), 20), "░"), display.Thousands(uint64(f.Lines)))
		if err != nil {
			return err
		}
	}
	return t.Flush()
}

// screenWidth returns the terminal's width, or 0 if the output is not a terminal.
func (d *demoRun) screenWidth() int {
	if d.OutTerminal {
		return d.Width
	}
	return 0
}

// pastRevision is the revision used to demonstrate a point-in-time query.
const pastRevision = 100

// queryPastState compares the past and current states of a frequently changed source file.
func (d *demoRun) queryPastState() error {
	path := "store/store.go"
	then, at, err := d.foldStream(d.Ctx, path, pastRevision)
	if err != nil {
		return err
	}
	now := d.files[path]
	if then.Changes != pastRevision {
		return errs.New(errs.Internal, "%s has %d events, expected at least %d", path, then.Changes, pastRevision)
	}
	d.step("Query a past state", "%s at revision %d, %s: %s lines; now, at revision %d: %s lines", path, pastRevision,
		at.Format(time.DateOnly), display.Thousands(uint64(then.Lines)), now.Changes, display.Thousands(uint64(now.Lines)))
	return nil
}

// check compares the replayed states with those that Git reports.
func (d *demoRun) check() error {
	want, err := demo.Expected()
	if err != nil {
		return err
	}
	found := demo.Compare(d.files, want)
	if len(found) == 0 {
		d.step("Verify", "the replayed state of all %d streams matches Git", len(want))
		return nil
	}
	for _, f := range found {
		d.Note("mismatch: %s", f)
	}
	return errs.New(errs.Internal, "demo verification failed: the replayed state differs from the Git repository for %d of %d streams", len(found), len(want))
}

// printNextSteps suggests commands to try against the running server.
func (d *demoRun) printNextSteps(consoleURL string) {
	addr := ""
	if d.addr != client.DefaultAddr {
		addr = " --addr " + d.addr
	}
	d.title("\nThe server is still running. Try these commands in another terminal:")
	gesta := "  " + usertext.ShellWord(d.InvokedAs)
	d.printf("%s read %s/store/store.go --tail 5%s", gesta, demoTopic, addr)
	d.printf("%s streams list %s --prefix http/%s", gesta, demoTopic, addr)
	d.printf(`%s append %s/README.md FileChanged '{"added":1,"removed":0}' --expect %d%s`, gesta, demoTopic, d.files["README.md"].Changes, addr)
	d.printf(`%s send account/alice Deposit '{"amount":5}' --state%s`, gesta, addr)
	d.printf("%s state account/alice --at 3%s", gesta, addr)
	d.printf("%s get view changes%s", gesta, addr)
	d.printf("%s sql 'select key, sum(added) from changes group by key order by 2 desc limit 5'%s", gesta, addr)
	d.printf("%s sql --at -30s 'select owner, balance from accounts'%s", gesta, addr)
	d.printf("\nOpen the web console to see how the account alice reached its balance, and why a receipt is parked.")
	d.printf("Console: %s", consoleURL)
	d.printf("\nPress Ctrl-C to stop the server and remove its data.")
}

func (d *demoRun) title(format string, values ...any) {
	d.printf("%s", d.bold(fmt.Sprintf(format, values...)))
}

// step prints the name and the result of one step of the demo.
func (d *demoRun) step(name, format string, values ...any) {
	d.printf("  %s  %s", d.bold(display.Pad(name, 26, false)), fmt.Sprintf(format, values...))
}

// printf prints a line. It cancels the demo if the output is closed, as with "| head".
func (d *demoRun) printf(format string, values ...any) {
	if _, err := fmt.Fprintf(d.Out, format+"\n", values...); err != nil {
		d.cancel()
	}
}

func (d *demoRun) bold(s string) string {
	if d.NoColor || !d.OutTerminal {
		return s
	}
	return "\x1b[1m" + s + "\x1b[0m"
}
