package cdcoracle

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A verdict classifies the outcome of a script.
type verdict string

const (
	equal       verdict = "equal"    // every check passed
	refused     verdict = "refused"  // the source was rejected when it was applied
	stopped     verdict = "stopped"  // the source stopped and gave a reason
	diverged    verdict = "diverged" // the source caught up, but a target differs from the upstream
	stalled     verdict = "stalled"  // the source neither caught up nor stopped
	blocked     verdict = "blocked"  // a mirror keeps failing, and not at a value that its target is known not to store
	torn        verdict = "torn"     // a reader of a mirror saw a part of a transaction
	unconfirmed verdict = "disputed" // a mirror is equal, but gesta subscriptions verify does not confirm it
	crashed     verdict = "crashed"  // the node exited or the source panicked
)

type outcome struct {
	verdict verdict
	detail  string
	table   string // the table that diverged
}

func (o outcome) failed() bool {
	return o.verdict != equal && o.verdict != refused && o.verdict != stopped
}

const sourceName = "oracle"

// A run executes one script against empty databases and a new node.
type run struct {
	testbed
	upstream server
	dir      string
	fleet    *localcluster.Fleet
	client   *client.Client
	exits    chan error
	cleanups []func()
	// grace is how long a source that has been drained and restarted may take to repair a difference, and how long a
	// mirror may keep failing.
	grace time.Duration

	capture    *capture // nil until the source is applied
	paused     bool
	background sync.WaitGroup

	fold    logFold
	mirrors []*mirror
	ledger  *ledgerWatch
	// expired names a table that a new mirror lacks until a resync, if there is one.
	expired string
	// unstorable maps each engine to the columns in which the log has a value that it cannot store.
	unstorable map[string][]string

	script  script // the steps so far
	outcome outcome
	values  int // the number of values that were found equal
}

// newRun returns a run with an empty upstream. The caller must call close.
func newRun(b testbed) *run {
	r := &run{testbed: b, dir: b.t.TempDir(), exits: make(chan error, 1), grace: *grace, outcome: outcome{verdict: equal},
		ledger: newLedgerWatch(b.t.Context()), unstorable: map[string][]string{}}
	r.fold = logFold{topics: map[string]map[string][]row{}, names: map[string]bool{}, observe: r.noteUnstorable}
	r.upstream = r.acquire(b.engine)
	return r
}

// acquire returns an empty server, which close releases.
func (r *run) acquire(engine string) server {
	s := r.servers.acquire(r.t, engine)
	r.cleanups = append(r.cleanups, func() { r.servers.release(engine, s) })
	return s
}

// createNode configures the node.
func (r *run) createNode() {
	o := localcluster.Options{Program: r.program, Dir: r.dir, Nodes: 1, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0"}
	o.OnExit = func(fault error) {
		select {
		case r.exits <- fault:
		default:
		}
	}
	if slices.Contains(r.script, step{action: limitCommits}) {
		o.Args = []string{"--limits-commit-events=20"}
	}
	if !r.hasConsumer() {
		o.Args = append(o.Args, "--limits-id-window=1s") // retention waits for it
	}
	var err error
	r.fleet, err = localcluster.New(o)
	r.must(err)
	r.client, err = client.New(client.Options{Addrs: r.fleet.Addrs()})
	r.must(err)
}

// close kills the node, removes its data and releases the servers.
func (r *run) close() {
	r.background.Wait()
	r.ledger.stop()
	if r.client != nil {
		_ = r.client.Close() // no call is in flight
		immediately, cancel := context.WithCancel(context.Background())
		cancel()
		r.fleet.Close(immediately)
	}
	for _, cleanup := range r.cleanups {
		cleanup()
	}
	_ = os.RemoveAll(r.dir) // the test removes it at the latest
}

func (r *run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v\nscript so far:\n%s", err, r.script)
	}
}

// stepContext limits a step that would otherwise hang.
func (r *run) stepContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.t.Context(), testkit.Timeout+*stallTimeout+r.grace)
}

// ended reports whether the outcome is already decided, in which case further steps are ignored.
func (r *run) ended() bool { return r.outcome.verdict != equal }

// do executes a step and reports whether it succeeded.
func (r *run) do(s step) bool {
	if r.ended() {
		return false
	}
	ctx, cancel := r.stepContext()
	defer cancel()
	r.script = append(r.script, s)
	switch {
	case strings.HasPrefix(s.sql, inBackground):
		r.background.Go(func() {
			ctx, cancel := context.WithTimeout(r.t.Context(), testkit.Timeout)
			defer cancel()
			_, _ = r.upstream.sessions().ExecContext(ctx, s.statements()) // a concurrent step can make it fail
		})
	case s.action == "":
		if r.ledger.armed && strings.Contains(s.sql, debitTable) {
			r.ledger.active.Store(true)
		}
		_, err := r.upstream.sessions().ExecContext(ctx, s.statements())
		if r.upstream.rejected(err) {
			if r.script[len(r.script)-1].rejected = true; *trace {
				r.t.Logf("rejected: %.400s: %v", s.statements(), err)
			}
			return false
		}
		r.must(err)
	case s.action == killDatabase:
		r.must(r.upstream.crash())
	case r.capture == nil: // the other actions need a source
		if s.action == applySource {
			r.apply(ctx)
		}
	case s.action == mirrorInto:
		r.addMirror(ctx, s.argument)
	case s.action == killTarget && r.mirror(s.argument) != nil:
		if target, ok := r.mirror(s.argument).db.(server); ok {
			r.must(target.crash())
		}
	case s.action == alterTarget && r.mirror(s.argument) != nil:
		r.alterTarget(ctx, r.mirror(s.argument))
	case s.action == ageLog:
		r.ageLog(ctx)
	case s.action == resyncSource && r.fleet.Running(r.node()):
		r.expired = ""
		r.must(r.client.ResyncSource(ctx, sourceName))
	case s.action == checkTargets:
		r.check(ctx)
	case s.action == startNode:
		r.startNode(ctx)
	case s.action == killNode && r.fleet.Running(r.node()):
		r.must(r.fleet.Kill(r.node()))
	case s.action == pauseSource && r.fleet.Running(r.node()):
		r.paused = true
		_ = r.client.PauseSource(ctx, sourceName, false) // the next check reports a broken node
	}
	return !r.ended()
}

func (r *run) node() *localcluster.Node { return r.fleet.Nodes()[0] }

func (r *run) startNode(ctx context.Context) {
	if node := r.node(); !r.nodeExited() && !r.fleet.Running(node) {
		r.must(r.fleet.Start(node))
		if err := r.fleet.WaitReady(ctx, node); err != nil {
			r.outcome = outcome{verdict: crashed, detail: err.Error() + r.nodeLog()}
		}
	}
}

// nodeExited reports whether the node has exited without being killed, and records that as the outcome.
func (r *run) nodeExited() bool {
	select {
	case err := <-r.exits:
		r.outcome = outcome{verdict: crashed, detail: err.Error() + r.nodeLog()}
	default:
	}
	return r.outcome.verdict == crashed
}

// nodeLog returns the end of the node's log.
func (r *run) nodeLog() string {
	text, _ := os.ReadFile(r.fleet.LogFile(r.node())) // best effort
	return "\nnode log:\n" + string(text[max(0, len(text)-1000):])
}

func (r *run) apply(ctx context.Context) {
	tables, err := r.upstream.read(ctx, func(string) bool { return false })
	r.must(err)
	c := captureOf(r.script, slices.Sorted(maps.Keys(tables)))
	if len(c.tables) == 0 {
		return
	}
	// A migration may have removed an excluded column already, and a source must not list an unknown one.
	c.excludedColumns = slices.DeleteFunc(c.excludedColumns, func(name string) bool {
		table, column, _ := strings.Cut(name, ".")
		return tables[table] == nil || !slices.Contains(tables[table].names(), column)
	})
	r.createNode()
	if r.startNode(ctx); r.ended() {
		return
	}
	if err := r.applyResource(ctx, c.source(r.upstream)); err != nil {
		if !r.ended() {
			r.outcome = outcome{verdict: refused, detail: err.Error()}
		}
		return
	}
	if r.capture = c; r.hasConsumer() {
		r.must(r.applyResource(ctx, `{kind: subscription, name: fold, topic: "`+topicPrefix+`*", disabled: true, to: {consumers: {}}}`))
	}
}

// hasConsumer reports whether a subscription stands for the fold, which ignores definitions and so needs every snapshot.
func (r *run) hasConsumer() bool { return !slices.Contains(r.script, step{action: onlyMirrors}) }

// applyResource returns the error if the node rejects a resource twice in the same way. The preflight check can time
// out on a busy machine, whereas a refusal is repeatable.
func (r *run) applyResource(ctx context.Context, text string, opts ...client.ApplyOption) (previous error) {
	for {
		_, _, err := r.client.Apply(ctx, []client.Declarations{{Text: []byte(text)}}, opts...)
		r.must(ctx.Err())
		if err == nil || r.nodeExited() || previous != nil && previous.Error() == err.Error() {
			return err
		}
		previous = err
	}
}
