package cdcoracle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// liveWait is how long a check waits for the targets before it restarts the source. It affects only the speed.
	liveWait = time.Second
	// pollInterval is the longest time between two requests for a status.
	pollInterval = 200 * time.Millisecond
	// drainAttempt is how long the first drain may take before the source's status is checked. Each retry gets that
	// much more.
	drainAttempt = 2 * time.Second
	// maxStops is how many times a source must be found stopped, and resumed in between, for that to be the outcome.
	maxStops = 3
)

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
	r.checkLedger(want)
}

// finish performs the last check. Unlike the others, it always drains the source, so that it also finds wrong events
// that arrive after the targets were equal.
func (r *run) finish() {
	ctx, cancel := r.stepContext()
	defer cancel()
	if r.ended() || r.capture == nil {
		return
	}
	if r.startNode(ctx); r.ended() {
		return
	}
	want := r.readUpstream(ctx)
	r.settle(ctx, want)
	r.checkLedger(want)
	r.verifyMirrors(ctx)
}

func (r *run) checkLedger(want map[string]*contents) {
	if violation := r.ledger.violation.Load(); violation != nil {
		r.outcome = outcome{verdict: torn, detail: *violation}
	}
	r.ledger.checked(want)
}

// await reports whether the targets become equal within the time limit while the source is streaming.
func (r *run) await(ctx context.Context, want map[string]*contents, limit time.Duration) bool {
	compared := -1 // the number of events at the last comparison; another is worth its cost only after a new event
	for start, wait := time.Now(), 20*time.Millisecond; time.Since(start) < limit; wait = min(2*wait, pollInterval) {
		if retry.Sleep(ctx, wait) != nil {
			return false
		}
		status := r.status(ctx)
		if r.ended() || status.State == "stopped" {
			return false
		}
		if status.State != "running" || status.Phase != "streaming" || r.fold.advance(ctx, r.client) != nil || r.fold.events == compared {
			continue
		}
		compared = r.fold.events
		if o, err := r.compare(ctx, want); err == nil && o.verdict == equal {
			return true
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
	for restarted, stops, limit := false, 0, drainAttempt; ctx.Err() == nil && !r.ended(); {
		var o outcome
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := r.client.PauseSource(attempt, sourceName, true)
		cancel()
		if err == nil {
			o, err = r.compare(ctx, want)
		}
		if o.verdict == diverged && restarted {
			r.outcome = o
			return
		}
		if err != nil {
			_ = retry.Sleep(ctx, 100*time.Millisecond) // the loop tests ctx
			cause, last = err, r.status(r.t.Context())
			if last.State != "stopped" {
				limit += drainAttempt
			} else {
				if stops++; stops == maxStops {
					break
				}
				// No script renames or copies an excluded column, so the list is always correct.
				if strings.Contains(last.Reason, "--confirm-exclusions") && r.client.ConfirmSourceExclusions(ctx, sourceName) == nil {
					continue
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
	case r.ended() || r.nodeExited():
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

// readUpstream waits for the statements in the background, and returns the captured columns of the captured tables.
func (r *run) readUpstream(ctx context.Context) map[string]*contents {
	r.background.Wait()
	want, err := r.upstream.read(ctx, r.capture.selects)
	r.must(err)
	maps.DeleteFunc(want, func(table string, _ *contents) bool { return !r.capture.selects(table) })
	for table, c := range want {
		maps.DeleteFunc(c.columns, func(name string, _ columnInfo) bool { return r.capture.excludes(table, name) })
	}
	return want
}

// compare returns the verdict equal or diverged for the current state of the log and of the mirrors.
func (r *run) compare(ctx context.Context, want map[string]*contents) (outcome, error) {
	differs := func(table string, target any, diff string) (outcome, error) {
		return outcome{verdict: diverged, table: table, detail: fmt.Sprintf("table %s in %s: %s", table, target, diff)}, nil
	}
	if err := r.fold.advance(ctx, r.client); err != nil {
		return outcome{}, fmt.Errorf("cannot read the log: %w", err)
	}
	text, values := r.script.String(), 0
	for _, table := range slices.Sorted(maps.Keys(want)) {
		existed := func(column string) bool { return mentions(text, column) && !r.capture.excludes(table, column) }
		if diff := want[table].diff(r.fold.rows(table), existed); diff != "" && r.hasConsumer() {
			return differs(table, "the fold of the log", diff)
		}
		values += len(want[table].rows) * len(want[table].columns)
	}
	for table := range r.fold.topics {
		if !r.capture.selects(table) {
			return differs(table, "the log", "the source does not select the table")
		}
	}
	targets := 1
	for _, m := range r.mirrors {
		if err := r.catchUp(ctx, m); err != nil {
			return outcome{}, err
		}
		if m.blockedReason != "" {
			continue
		}
		table, diff, err := r.compareMirror(ctx, m, want)
		if err != nil {
			return outcome{}, err
		}
		if diff != "" {
			return differs(table, m, diff)
		}
		targets++
	}
	r.values += targets * values
	return outcome{verdict: equal}, nil
}
