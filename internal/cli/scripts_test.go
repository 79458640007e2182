package cli

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/examples/bank/account"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/ports"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestMain puts the test binary on the PATH as gesta, for the scripts and for the nodes that gesta dev starts.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"gesta": func() { os.Exit(Main(os.Args[1:], ProcessEnvironment("v0.0.0-test"))) },

		"article-handler": serveArticles,
	})
}

// quickScripts are the scripts that also run under -short. Each command is a process, so all scripts take a minute.
var quickScripts = []string{"script-append", "script-entities", "script-topics"}

// TestScripts runs each script in testdata against the real command, with its own directory, server and processes.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			if testing.Short() && !slices.Contains(quickScripts, filepath.Base(env.WorkDir)) {
				env.T().Skip("not in the quick tier")
			}
			env.Setenv("COLUMNS", "80")
			env.Setenv("GESTA_ADDR", "127.0.0.1:1") // unreachable; each script starts its own server
			env.Values[serverKey{}] = newTestNode(env.T().(testing.TB))
			env.Values[tallyKey{}] = new(func())
			env.Values[terminalKey{}] = &terminal{}
			history, err := filepath.Abs("demo/history.ndjson.gz")
			env.Setenv("DEMO_HISTORY", history)
			env.Setenv("LONG_TOPIC", strings.Repeat("t", 129))
			env.Setenv("LONG_KEY", strings.Repeat("k", 1025))
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits":    scriptExits,
			"until":    scriptUntil,
			"server":   scriptServer,
			"bytes":    scriptBytes,
			"handler":  scriptHandler,
			"alarms":   scriptAlarms,
			"tally":    scriptTally,
			"freeport": scriptFreePort,
			"ready":    scriptReady,
			"flip":     scriptFlip,
			"cluster":  scriptCluster,
			"type":     scriptType,
			"post":     scriptPost,
		},
		RequireExplicitExec: true,
		ContinueOnError:     true,
	})
}

// scriptExits implements "exits CODE COMMAND…", which runs a command and checks its exit code.
func scriptExits(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var ended *exec.ExitError
		if !errors.As(err, &ended) {
			ts.Fatalf("%v", err)
		}
		got = ended.ExitCode()
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// scriptUntil implements "until REGEXP CODE COMMAND…". It is like exits, but repeats the command until its output
// matches, or with "!" until it does not. Every run must have the exit code.
func scriptUntil(ts *testscript.TestScript, neg bool, args []string) {
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	matched := testkit.Poll(func() bool {
		scriptExits(ts, false, args[1:])
		return pattern.MatchString(ts.ReadFile("stdout")+ts.ReadFile("stderr")) != neg
	})
	if !matched {
		ts.Fatalf("timed out waiting for the expected output")
	}
}

// scriptBytes implements "bytes CODE COMMAND…". It is like exits, but replaces each % with an invalid UTF-8 byte.
func scriptBytes(ts *testscript.TestScript, neg bool, args []string) {
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "%", "\xff")
	}
	scriptExits(ts, neg, args)
}

// newTestNode configures a node like gesta serve does, but with small segments that are quick to zero-fill.
func newTestNode(t testing.TB) *testcluster.Node {
	c := testcluster.DefaultConfig(t)
	c.Limits = limits.Default()
	c.Limits.CommitBytes = 2 << 20
	c.Limits.CommitEvents = 256
	c.Limits.SegmentBytes = 16 << 20
	return testcluster.NewNode(t, c, node.WithVersion("v0.0.0-test"), node.WithViews(viewnode.Start))
}

// scriptServer implements "server", which starts a node in gesta-data and sets GESTA_ADDR and HTTP_ADDR. "! server"
// stops it.
func scriptServer(ts *testscript.TestScript, stop bool, _ []string) {
	n := ts.Value(serverKey{}).(*testcluster.Node)
	if stop {
		n.Stop()
		return
	}
	n.Config.Data = ts.MkAbs("gesta-data")
	ts.Check(n.TryStart(context.Background()))
	ts.Defer(n.Stop)
	ts.Setenv("GESTA_ADDR", n.Addr())
	ts.Setenv("HTTP_ADDR", n.HTTPAddr())
}

type serverKey struct{}

// scriptPost implements "post PATH JSON", which writes the response body to standard output regardless of the status.
func scriptPost(ts *testscript.TestScript, _ bool, args []string) {
	resp, err := http.Post("http://"+ts.Getenv("HTTP_ADDR")+args[0], "application/json", strings.NewReader(args[1]))
	ts.Check(err)
	defer resp.Body.Close()
	_, err = io.Copy(ts.Stdout(), resp.Body)
	ts.Check(err)
}

// scriptHandler implements "handler", which attaches the account handler for the rest of the script.
func scriptHandler(ts *testscript.TestScript, _ bool, _ []string) { serveKind(ts, account.Entity) }

// serveKind attaches a handler for an entity kind until detach is called or the script ends.
func serveKind(ts *testscript.TestScript, kind client.Kind) (detach func()) {
	c, err := client.New(client.Options{Addrs: []string{ts.Getenv("GESTA_ADDR")}})
	ts.Check(err)
	ctx, stop := context.WithCancel(context.Background())
	attached, served := make(chan string, 1), make(chan error, 1)
	go func() {
		served <- c.Serve(ctx, client.Service{Name: "bank", Kinds: []client.Kind{kind}, OnAttach: func(node string) { attached <- node }})
	}()
	detach = sync.OnceFunc(func() {
		stop()
		ts.Check(<-served)
		ts.Check(c.Close())
	})
	ts.Defer(detach)
	<-attached
	return detach
}

// scriptFreePort implements "freeport NAME…", which sets each variable to an unused address.
func scriptFreePort(ts *testscript.TestScript, _ bool, names []string) {
	for _, name := range names {
		port, release, err := ports.Reserve("127.0.0.1", 1)
		ts.Check(err)
		ts.Defer(release)
		ts.Setenv(name, "127.0.0.1:"+strconv.Itoa(port))
	}
}

// scriptReady implements "ready ADDR", which waits until the server at that HTTP address is ready.
func scriptReady(ts *testscript.TestScript, _ bool, args []string) {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	if !testkit.Poll(func() bool { return isReady(ctx, args[0]) }) {
		ts.Fatalf("%s is not ready", args[0])
	}
}

func isReady(ctx context.Context, addr string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/ready", nil)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// scriptFlip implements "flip FILE OFFSET", which flips one bit of a file.
func scriptFlip(ts *testscript.TestScript, _ bool, args []string) {
	at, err := strconv.ParseInt(args[1], 10, 64)
	ts.Check(err)
	f, err := os.OpenFile(ts.MkAbs(args[0]), os.O_RDWR, 0)
	ts.Check(err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], at)
	ts.Check(err)
	b[0] ^= 1
	_, err = f.WriteAt(b[:], at)
	ts.Check(err)
}

// terminal holds the input and output of a running gesta dev.
type (
	terminalKey struct{}
	terminal    struct {
		keys  io.Writer
		lines *bufio.Scanner
	}
)

// scriptCluster implements "cluster", which runs gesta dev with three nodes and sets GESTA_ADDR.
func scriptCluster(ts *testscript.TestScript, _ bool, _ []string) {
	found, err := exec.LookPath("gesta")
	ts.Check(err)
	cmd := exec.Command(found, "dev", "--data", ts.MkAbs("dev"), "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--peer", "127.0.0.1:0")
	for _, name := range []string{"PATH", "HOME", "TMPDIR"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	cmd.Env = append(cmd.Env, "GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB")
	keys, err := cmd.StdinPipe()
	ts.Check(err)
	out, err := cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	t := ts.Value(terminalKey{}).(*terminal)
	t.keys, t.lines = keys, bufio.NewScanner(out)
	ts.Defer(func() {
		_, _ = io.WriteString(keys, "quit\n") // it may have exited already
		_ = keys.Close()
		_, _ = io.Copy(io.Discard, out)
		ts.Check(cmd.Wait())
	})
	var addrs []string
	t.until(ts, "nodes are ready", func(line string) {
		if _, rest, ok := strings.Cut(line, ": gRPC "); ok {
			addr, _, _ := strings.Cut(rest, ",")
			addrs = append(addrs, addr)
		}
	})
	ts.Setenv("GESTA_ADDR", strings.Join(addrs, ","))
}

// until reads lines until one contains text.
func (t *terminal) until(ts *testscript.TestScript, text string, each func(line string)) {
	for t.lines.Scan() {
		each(t.lines.Text())
		if strings.Contains(t.lines.Text(), text) {
			return
		}
	}
	ts.Fatalf("gesta dev exited before printing %q", text)
}

// scriptType implements "type kill|stop|start N", which enters a gesta dev command and waits for it to complete. "!
// type start N" expects the node to exit.
func scriptType(ts *testscript.TestScript, neg bool, args []string) {
	t := ts.Value(terminalKey{}).(*terminal)
	_, err := io.WriteString(t.keys, strings.Join(args, " ")+"\n")
	ts.Check(err)
	expected := map[string]string{"kill": "was killed", "stop": "has stopped", "start": "is ready again"}
	if neg {
		expected["start"] = "exited"
	}
	t.until(ts, "n"+args[1]+" "+expected[args[0]], func(string) {})
}
