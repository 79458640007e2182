package cdcoracle

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/internal/retry"
	"github.com/gesta-db/gesta/internal/testkit"
)

// An upstream is a running database server.
type upstream interface {
	// sessions returns a pool that opens a new session for every call.
	sessions() *sql.DB
	// rejected reports whether err is the server's response to a statement.
	rejected(err error) bool
	// reset removes everything that a script or a source has created.
	reset(ctx context.Context) error
	// crash kills the server and starts it again.
	crash() error
	// connector returns the connector's section of a source that captures the tables.
	connector(tables []string) string
	// tables returns the existing tables among t1 to t9.
	tables(ctx context.Context) ([]string, error)
	// read returns a table's rows without using any of Gesta's code.
	read(ctx context.Context, table string) (*contents, error)
}

// A verdict classifies the outcome of a script.
type verdict string

const (
	equal    verdict = "equal"    // every check passed
	refused  verdict = "refused"  // the source was rejected when it was applied
	stopped  verdict = "stopped"  // the source stopped and gave a reason
	diverged verdict = "diverged" // the source caught up, but a target differs from the upstream
	stalled  verdict = "stalled"  // the source neither caught up nor stopped
	crashed  verdict = "crashed"  // the node exited or the source panicked
)

type outcome struct {
	verdict verdict
	detail  string
	table   string // the table that diverged
}

func (o outcome) failed() bool {
	return o.verdict == diverged || o.verdict == stalled || o.verdict == crashed
}

const (
	sourceName = "oracle"
	// liveWait is how long a check waits for the targets before it restarts the source. It affects only the speed.
	liveWait = 1500 * time.Millisecond
	// drainAttempt is how long a drain may take before the source's status is checked and the drain is retried.
	drainAttempt = 10 * time.Second
	// maxStops is how many times a source must be found stopped, and resumed in between, for that to be the outcome.
	maxStops = 3
)

// A run executes one script against an empty database and a new node.
type run struct {
	t        *testing.T
	upstream upstream
	program  string
	dir      string
	fleet    *localcluster.Fleet
	client   *client.Client
	targets  []target
	exits    chan error
	// grace is how long a source that has been drained and restarted may take to repair a difference.
	grace time.Duration

	captured []string // nil until the source is applied
	paused   bool

	script  script // the steps so far
	outcome outcome
	values  int // the number of values that were found equal
}

// newRun resets the database. The caller must call close.
func newRun(t *testing.T, program string, db upstream) *run {
	r := &run{t: t, upstream: db, program: program, dir: t.TempDir(), exits: make(chan error, 1), grace: *grace, outcome: outcome{verdict: equal}}
	r.must(db.reset(t.Context()))
	return r
}

// createNode configures the node and the targets.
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
	var err error
	r.fleet, err = localcluster.New(o)
	r.must(err)
	r.client, err = client.New(client.Options{Addrs: r.fleet.Addrs()})
	r.must(err)
	r.targets = []target{logFold{r.client}}
}

// close kills the node and removes its data.
func (r *run) close() {
	if r.client == nil {
		return
	}
	_ = r.client.Close() // no call is in flight
	immediately, cancel := context.WithCancel(context.Background())
	cancel()
	r.fleet.Close(immediately)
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
	case s.action == "":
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
	case r.captured == nil: // the other actions need a source
		if s.action == applySource {
			r.apply(ctx)
		}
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
		if err := r.fleet.Ready(ctx, node); err != nil {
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
	tables, err := r.upstream.tables(ctx)
	r.must(err)
	if len(tables) == 0 {
		return
	}
	r.createNode()
	if r.startNode(ctx); r.ended() {
		return
	}
	text := fmt.Sprintf(`{kind: source, name: %s, topic: "{table}", %s}`, sourceName, r.upstream.connector(tables))
	for { // the preflight check can time out on a busy machine, whereas a refusal is repeatable
		_, _, now := r.client.Apply(ctx, []client.Declarations{{Text: []byte(text)}})
		switch {
		case now == nil:
			r.captured = tables
			return
		case r.nodeExited():
			return
		case err != nil && err.Error() == now.Error():
			r.must(ctx.Err())
			r.outcome = outcome{verdict: refused, detail: now.Error()}
			return
		}
		err = now
	}
}

// check waits until all targets equal the upstream tables, or else records why they do not.
func (r *run) check(ctx context.Context) {
	if r.startNode(ctx); r.ended() {
		return
	}
	want := r.readUpstream(ctx)
	if r.paused {
		r.paused = false
		_ = r.client.ResumeSource(ctx, sourceName, false) // settle retries
	}
	// Leave the source alone at first, so that one connection sees a long series of changes.
	if !r.await(ctx, want, liveWait) && !r.ended() {
		r.settle(ctx, want)
	}
}

// await reports whether the targets become equal within the time limit while the source is streaming.
func (r *run) await(ctx context.Context, want map[string]*contents, limit time.Duration) bool {
	for start, wait := time.Now(), 10*time.Millisecond; time.Since(start) < limit; wait = min(2*wait, 200*time.Millisecond) {
		if retry.Sleep(ctx, wait) != nil {
			return false
		}
		status := r.status(ctx)
		if r.ended() || status.State == "stopped" {
			return false
		}
		if status.State == "running" && status.Phase == "streaming" {
			if o, err := r.compare(ctx, want, false); err == nil && o.verdict == equal {
				return true
			}
		}
	}
	return false
}

// settle drains the source and compares the targets. If they differ, it restarts the source, because a source that
// polls the catalog notices a schema change at the latest when it starts. A difference that outlasts the grace period
// and another drain is a divergence.
//
// A source that has stopped is resumed, since the cause may have passed.
func (r *run) settle(ctx context.Context, want map[string]*contents) {
	ctx, cancel := context.WithTimeout(ctx, *stallTimeout+r.grace)
	defer cancel()
	var last client.SourceStatus
	var cause error
	for restarted, stops := false, 0; ctx.Err() == nil && !r.ended(); {
		var o outcome
		attempt, cancel := context.WithTimeout(ctx, drainAttempt)
		err := r.client.PauseSource(attempt, sourceName, true)
		cancel()
		if err == nil {
			o, err = r.compare(ctx, want, true)
		}
		if o.verdict == diverged && restarted {
			r.outcome = o
			return
		}
		if err != nil {
			_ = retry.Sleep(ctx, 100*time.Millisecond) // the loop tests ctx
			cause, last = err, r.status(r.t.Context())
			if last.State == "stopped" {
				if stops++; stops == maxStops {
					break
				}
			}
		}
		// Resuming also cuts short the backoff of a source that is retrying.
		if r.client.ResumeSource(ctx, sourceName, false) != nil || err != nil {
			continue
		}
		if restarted = true; o.verdict == equal || r.await(ctx, want, r.grace) {
			return
		}
	}
	switch {
	case r.nodeExited():
	case last.State == "stopped":
		r.outcome = outcome{verdict: stopped, detail: last.Reason}
	default:
		r.outcome = outcome{verdict: stalled, detail: fmt.Sprintf("state %q, phase %q, reason %q, last error %q; cannot drain: %v%s",
			last.State, last.Phase, last.Reason, last.LastError, cause, r.nodeLog())}
	}
}

// status returns the source's status, which is zero if the node does not respond. If the node has exited or the source
// has panicked, it records that as the outcome.
func (r *run) status(ctx context.Context) client.SourceStatus {
	if r.nodeExited() {
		return client.SourceStatus{}
	}
	all, err := r.client.Sources(ctx, sourceName)
	if err != nil || len(all) == 0 {
		return client.SourceStatus{}
	}
	if s := all[0]; s.State == "stopped" && (s.Reason == "" || strings.Contains(s.Reason, "internal error")) {
		r.outcome = outcome{verdict: crashed, detail: s.Reason + r.nodeLog()}
	}
	return all[0]
}

// readUpstream returns the captured tables that still exist.
func (r *run) readUpstream(ctx context.Context) map[string]*contents {
	tables, err := r.upstream.tables(ctx)
	r.must(err)
	want := map[string]*contents{}
	for _, table := range tables {
		if slices.Contains(r.captured, table) {
			want[table], err = r.upstream.read(ctx, table)
			r.must(err)
		}
	}
	return want
}

// compare returns the verdict equal or diverged for the current state of the targets.
func (r *run) compare(ctx context.Context, want map[string]*contents, drained bool) (outcome, error) {
	text, values := r.script.String(), 0
	existed := func(column string) bool { return strings.Contains(text, column) }
	for _, target := range r.targets {
		for _, table := range r.captured {
			if want[table] == nil {
				continue
			}
			got, err := target.rows(ctx, table, drained)
			if err != nil {
				return outcome{}, fmt.Errorf("cannot read %s from %s: %w", table, target, err)
			}
			if diff := want[table].diff(got, existed); diff != "" {
				return outcome{verdict: diverged, table: table, detail: fmt.Sprintf("table %s in %s: %s", table, target, diff)}, nil
			}
			values += len(got) * len(want[table].columns)
		}
	}
	r.values += values
	return outcome{verdict: equal}, nil
}

// finish performs the last check. Unlike the others, it always drains the source, so that it also finds wrong events
// that arrive after the targets were equal.
func (r *run) finish() {
	ctx, cancel := r.stepContext()
	defer cancel()
	if r.ended() || r.captured == nil {
		return
	}
	if r.startNode(ctx); !r.ended() {
		r.settle(ctx, r.readUpstream(ctx))
	}
}

// queryText returns a query's result with each value as text.
func queryText(ctx context.Context, db *sql.DB, query string) (all [][]sql.NullString, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	defer func() { err = errors.Join(err, rows.Err(), rows.Close()) }()
	names, err := rows.Columns()
	for err == nil && rows.Next() {
		values, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range values {
			into[i] = &values[i]
		}
		all, err = append(all, values), rows.Scan(into...)
	}
	return all, err
}

// queryNames returns the first column of a query's result.
func queryNames(ctx context.Context, db *sql.DB, query string) (names []string, err error) {
	all, err := queryText(ctx, db, query)
	for _, values := range all {
		names = append(names, values[0].String)
	}
	return names, err
}
