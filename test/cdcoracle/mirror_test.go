package cdcoracle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A mirror is a subscription with mirror: true, and its target.
type mirror struct {
	engine    string // also the name of the subscription
	db        database
	allowDrop bool
	// blockedReason is the reason that the subscription shows for waiting at a value that the engine cannot store.
	// The mirror is no longer compared once it has one.
	blockedReason string
	// columns holds the number of columns that each table had at the previous comparison.
	columns map[string]int
	// changes is the number of targetChanges that have been made.
	changes int
}

func (m *mirror) String() string { return "the mirror in " + m.engine }

// addMirror executes the action mirrorInto.
func (r *run) addMirror(ctx context.Context, argument string) {
	engine, allowDrop := strings.CutSuffix(argument, withAllowDrop)
	if r.startNode(ctx); r.ended() || r.mirror(engine) != nil {
		return
	}
	m := &mirror{engine: engine, allowDrop: allowDrop}
	if engine == "sqlite" {
		db, err := openSQLite(filepath.Join(r.dir, r.node().ID, "sqlite"))
		r.must(err)
		m.db, r.cleanups = db, append(r.cleanups, func() { _ = db.db.Close() })
	} else {
		m.db = r.acquire(engine)
	}
	sink, location := m.db.sink()
	if !r.hasConsumer() { // reach the feature level at which a default needs no snapshot
		location += fmt.Sprintf(", tables: {%s: {name: %[1]s}}", probeTable)
	}
	err := r.applyResource(ctx, fmt.Sprintf(`{kind: subscription, name: %s, topic: "%s*", to: {%s: {%s, mirror: true, allow_drop: %t}}}`,
		engine, topicPrefix, sink, location, allowDrop))
	if err != nil && !r.ended() {
		r.outcome = outcome{verdict: blocked, detail: fmt.Sprintf("%s was rejected: %v", m, err)}
	}
	r.mirrors = append(r.mirrors, m)
	r.ledger.watch(m)
}

// mirror returns the mirror in an engine, or nil.
func (r *run) mirror(engine string) *mirror {
	if i := slices.IndexFunc(r.mirrors, func(m *mirror) bool { return m.engine == engine }); i >= 0 {
		return r.mirrors[i]
	}
	return nil
}

// noteUnstorable records the columns of a row whose values a target engine cannot store.
func (r *run) noteUnstorable(values row) {
	for column, value := range values {
		text, _ := value.(string)
		for engine, pattern := range unstorable {
			if pattern.MatchString(text) && !slices.Contains(r.unstorable[engine], column) {
				r.unstorable[engine] = append(r.unstorable[engine], column)
			}
		}
	}
}

// catchUp waits until a mirror has applied the whole log, or has an excuse. A mirror that keeps failing for the grace
// period without one is blocked.
func (r *run) catchUp(ctx context.Context, m *mirror) error {
	var failingSince time.Time
	var offset uint64
	for m.blockedReason == "" {
		attempt, cancel := context.WithTimeout(ctx, pollInterval)
		err := r.client.WaitForSubscription(attempt, m.engine, "")
		cancel()
		if err == nil {
			return nil
		}
		lanes, lanesErr := r.client.SubscriptionLanes(ctx, m.engine)
		if lanesErr != nil || len(lanes) == 0 || r.nodeExited() {
			return fmt.Errorf("%s has not caught up: %w", m, errors.Join(err, lanesErr))
		}
		lane := lanes[0]
		if len(lane.Held) > 0 && lane.Held[0].Parked {
			return r.block(m, "has a dead letter: "+lane.Held[0].Reason)
		}
		if lane.Offset != offset {
			offset, failingSince = lane.Offset, time.Time{}
		}
		if lane.State != "retrying" && lane.State != "stopped" {
			continue
		}
		reason := lane.Reason
		if !strings.Contains(reason, lane.LastError) {
			reason += ": " + lane.LastError
		}
		if err := r.fold.advance(ctx, r.client); err != nil {
			return err
		}
		if r.isDocumented(m, reason) {
			m.blockedReason = reason
			return r.client.PauseSubscription(ctx, m.engine)
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		} else if time.Since(failingSince) > max(r.grace, liveWait) {
			return r.block(m, "keeps failing: "+reason)
		}
		_ = r.client.ResumeSubscription(ctx, m.engine) // cuts short the backoff; the loop repeats it
	}
	return nil
}

// isDocumented reports whether the reason for a mirror's failure names a column with a value that it cannot store.
func (r *run) isDocumented(m *mirror, reason string) bool {
	return slices.ContainsFunc(r.unstorable[m.engine], func(column string) bool { return mentions(reason, column) })
}

// mentions reports whether text contains name other than as a part of a longer word.
func mentions(text, name string) bool {
	words := func(s string) string {
		return " " + strings.Join(strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(" .,:;()\"`'\\", r) }), " ") + " "
	}
	return strings.Contains(words(text), words(name))
}

func (r *run) block(m *mirror, symptom string) error {
	r.outcome = outcome{verdict: blocked, detail: fmt.Sprint(m, " ", symptom)}
	return errors.New(r.outcome.detail)
}

// isBookkeeping reports whether a table in a target is Gesta's own.
func isBookkeeping(table string) bool { return strings.HasPrefix(table, "gesta_") }

// compareMirror returns the first table in which a mirror differs from the upstream, and the difference.
func (r *run) compareMirror(ctx context.Context, m *mirror, want map[string]*contents) (table, diff string, err error) {
	got, err := m.db.read(ctx, func(table string) bool { return want[table] != nil })
	if err != nil {
		return "", "", fmt.Errorf("cannot read %s: %w", m, err)
	}
	if diff := m.checkOwnColumn(got[probeTable]); diff != "" {
		return probeTable, diff, nil
	}
	columns := map[string]int{}
	for table, c := range got {
		columns[table] = len(c.columns)
		switch {
		case isBookkeeping(table) || want[table] != nil:
		case !r.capture.selects(table):
			return table, "the source does not select the table", nil
		case m.allowDrop && r.capture.isPattern:
			return table, "the table no longer exists upstream", nil
		}
		for name := range c.columns {
			if r.capture.excludes(table, name) {
				return table, "it has the excluded column " + name, nil
			}
		}
	}
	for table, count := range m.columns {
		if !m.allowDrop && !isBookkeeping(table) && columns[table] < count {
			return table, fmt.Sprintf("it had %d columns and has %d, although allow_drop is not set", count, columns[table]), nil
		}
	}
	for _, table := range slices.Sorted(maps.Keys(want)) {
		if diff := m.diff(want[table], got[table], m.engine == r.engine); diff != "" && table != r.expired {
			return table, diff, nil
		}
	}
	m.columns = columns
	return "", "", nil
}

// keepsType reports whether a mirror in the same engine must use a column's type. An enum or set becomes text if the
// catalog cannot show its labels, which happens when the server converts it to another character set.
func keepsType(native string) bool {
	return !strings.Contains(native, "?") && !strings.Contains(native, "x'")
}

// diff compares an upstream table with its copy. It returns a description of the difference, or "".
func (m *mirror) diff(want, got *contents, sameEngine bool) string {
	if got == nil {
		return "the table is missing"
	}
	for _, name := range want.names() {
		upstream := want.columns[name]
		if target, ok := got.columns[name]; !ok {
			return fmt.Sprintf("column %s is missing; the columns are %q", name, got.names())
		} else if sameEngine && keepsType(upstream.native) && !upstream.userDefined && target.native != upstream.native {
			return fmt.Sprintf("column %s has the type %s instead of %s", name, target.native, upstream.native)
		}
	}
	if m.allowDrop && len(got.columns) > len(want.columns) {
		return fmt.Sprintf("the columns are %q instead of %q", got.names(), want.names())
	}
	if !slices.Equal(got.key, want.key) {
		return fmt.Sprintf("the key is %q instead of %q", got.key, want.key)
	}
	normalized := func(rows []row) []row {
		all := make([]row, len(rows))
		for i, r := range rows {
			all[i] = row{}
			for name, c := range want.columns {
				if r[name] == nil {
					continue
				}
				switch {
				case !sameEngine:
					all[i][name] = commonClass(c.class, got.columns[name].class).normalize(r[name])
				case c.class == documents: // JSON does not distinguish a NULL element from the document null
					all[i][name] = fmt.Sprint(want.canonical(r, name), " ", r[name])
				default:
					all[i][name] = want.canonical(r, name)
				}
			}
		}
		return all
	}
	return (&contents{columns: want.columns, rows: normalized(want.rows)}).diff(normalized(got.rows), nil)
}

// verifyMirrors requires that `gesta subscriptions verify` finds the mirrors equal, as the test has.
func (r *run) verifyMirrors(ctx context.Context) {
	for _, m := range r.mirrors {
		if m.blockedReason != "" || r.ended() {
			continue
		}
		out, err := exec.CommandContext(ctx, r.program, "subscriptions", "verify", m.engine, "--addr", r.node().GRPC).CombinedOutput()
		if err != nil && !r.nodeExited() {
			r.outcome = outcome{verdict: unconfirmed, detail: fmt.Sprintf("%s is equal, but verify reports (%v):\n%s", m, err, out)}
		}
	}
}
