//go:build unix

package cdcstates

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// The kinds of queries of the present.
const current, stale, live = "current", "stale", "live"

const sampleInterval = 300 * time.Millisecond

// answer is the outcome of allRows.
type answer struct {
	// query is a kind of query of the present, or the value of at.
	query string
	// asked encloses the time that the query has asked for. Its start is zero if it is unknown.
	asked period
	rows  string
	// warnings has the warnings with their codes, or the refusal of a past time.
	warnings string
}

func newAnswer(query string, asked period, r *client.QueryResult) answer {
	return answer{query, asked, formatRows(r.Rows), strings.Join(slices.Concat(r.WarningCodes, r.Warnings), "; ")}
}

func (a answer) String() string {
	when := a.asked.until.Format(time.StampMicro)
	return fmt.Sprintf("the query %s of %s has the warnings %q and the rows %s", a.query, when, a.warnings, a.rows)
}

// answerLog collects the answers about the present. It is safe for concurrent use.
type answerLog struct {
	mu     sync.Mutex
	unread []answer
	newest sync.Map // answer by kind
}

func (l *answerLog) add(a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unread = append(l.unread, a)
	l.newest.Store(a.query, a)
}

// take returns the answers since its previous call.
func (l *answerLog) take() []answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.unread
	l.unread = nil
	return all
}

// watch creates the views, and queries their present until the test ends.
func (f *fixture) watch() {
	var group sync.WaitGroup
	f.t.Cleanup(group.Wait)
	for _, u := range f.upstreams {
		u.applyViews(true)
		for _, kind := range []string{current, stale, live} {
			group.Go(func() {
				for ctx := f.t.Context(); ctx.Err() == nil; _ = retry.Sleep(ctx, sampleInterval) {
					u.sample(ctx, kind)
				}
			})
		}
	}
}

// sample logs the answers of one query. It may fail, because awaitAnswers requires that a later one succeeds.
func (u *upstream) sample(ctx context.Context, kind string) {
	q := client.Query{SQL: u.expand(allRows), Stale: kind == stale}
	if kind == live {
		for r, err := range u.client.Watch(ctx, q) {
			if err == nil {
				u.answers.add(newAnswer(kind, period{until: time.Now()}, r))
			}
		}
		return
	}
	from := time.Now()
	if r, err := u.client.Query(ctx, q); err == nil {
		u.answers.add(newAnswer(kind, period{from, time.Now()}, r))
	}
}

// awaitAnswers waits until the newest answer of each kind meets a condition.
func (u *upstream) awaitAnswers(want string, condition func(answer) bool) {
	u.t.Helper()
	u.retry(func() error {
		for _, kind := range []string{current, stale, live} {
			newest, _ := u.answers.newest.Load(kind)
			if a, exists := newest.(answer); !exists || !condition(a) {
				sources, _ := u.client.Sources(u.t.Context(), u.source)
				return fmt.Errorf("%v, want %s; the source is %+v", a, want, sources)
			}
		}
		return nil
	})
}

func (u *upstream) awaitWarning(text string) {
	u.t.Helper()
	u.awaitAnswers("the warning "+text, func(a answer) bool { return strings.Contains(a.warnings, text) })
}

// converge commits a transaction for each source, and waits until every kind of query shows it without a warning.
func (f *fixture) converge() {
	f.t.Helper()
	f.work(0)
	for _, u := range f.upstreams {
		rows := u.states[len(u.states)-1].rows
		u.awaitAnswers("only "+rows, func(a answer) bool { return a.warnings == "" && a.rows == rows })
	}
}

// past queries each second since a time, the position of each event, and the times at and just before it.
func (u *upstream) past(since time.Time) (answers []answer) {
	var times []time.Time
	for t, now := since, time.Now(); t.Before(now); t = t.Add(time.Second) {
		times = append(times, t)
	}
	present, err := u.client.Query(u.t.Context(), client.Query{SQL: u.expand(allRows)})
	u.must(err)
	at, err := position.Parse(present.Position)
	u.must(err)
	for _, e := range u.events(u.tables()...) {
		if e.RecordedTime.After(since) {
			times = append(times, e.RecordedTime.Add(-1), e.RecordedTime)
			at.Offset = e.Offset
			answers = append(answers, u.ask("pos:"+at.String(), period{until: e.RecordedTime}))
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for _, t := range slices.CompactFunc(times, time.Time.Equal) {
		answers = append(answers, u.ask("time:"+t.UTC().Format(time.RFC3339Nano), period{t, t}))
	}
	return answers
}

// ask queries the past. It waits for the end of a rebuild or an election.
func (u *upstream) ask(at string, asked period) (a answer) {
	u.retry(func() error {
		r, err := u.client.Query(u.t.Context(), client.Query{SQL: u.expand(allRows), At: at})
		switch {
		case client.CodeOf(err) == client.CodeInvalid && strings.Contains(err.Error(), "initial snapshot"):
			a = answer{query: at, asked: asked, warnings: err.Error()}
		case err != nil:
			return err
		case slices.Contains(r.WarningCodes, "outdated_definition"), slices.Contains(r.WarningCodes, "no_leader"):
			return fmt.Errorf("the query at %s has the warnings %q", at, r.Warnings)
		default:
			a = newAnswer(at, asked, r)
		}
		return nil
	})
	return a
}

// checkStates checks that each answer without a warning is a saved state within the window. It returns their number.
func (u *upstream) checkStates(answers []answer) (checked int) {
	u.t.Helper()
	for _, a := range answers {
		if a.warnings != "" {
			continue
		}
		checked++
		window := period{a.asked.from.Add(-coverage.Window), a.asked.until}
		number := slices.IndexFunc(u.states, func(s state) bool { return s.rows == a.rows })
		if number < 0 {
			u.t.Errorf("%s: %v, which the database never had", u.source, a)
			break
		}
		if s := u.states[number]; !s.overlaps(window) {
			u.t.Errorf("%s: %v, which the database had only from %v until %v", u.source, a, s.from, s.until)
			break
		}
	}
	return checked
}

func hasWarning(answers []answer, text string) bool {
	return slices.ContainsFunc(answers, func(a answer) bool { return strings.Contains(a.warnings, text) })
}

// checkWarned checks that one of the answers has a warning with a text.
func (u *upstream) checkWarned(answers []answer, text string) {
	u.t.Helper()
	if !hasWarning(answers, text) {
		u.t.Errorf("%s: none of %d answers has the warning %q", u.source, len(answers), text)
	}
}

// checkSilent is like checkStates, but also rejects warnings.
func (u *upstream) checkSilent(answers []answer) {
	u.t.Helper()
	if u.checkStates(answers) == 0 {
		u.t.Errorf("%s: all %d answers have warnings", u.source, len(answers))
	}
	for _, a := range answers {
		if a.warnings != "" {
			u.t.Errorf("%s is healthy, but %v", u.source, a)
			return
		}
	}
}
