package outbox

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// This file checks the receipt protocol in every interleaving. An old and a new leader each deliver all actions of one
// pair, from the first, and an operator abandons any action whose predecessors have outcomes. Each time that the handler
// is asked, it may accept with or without events, reject or fail. A write may time out and take effect at any later time.
// Command IDs detect no duplicates.
//
// The actors run the real code. Their next step depends only on the responses that they have received, so the search runs
// the code once for each distinct series of responses.

var actions = flag.Int("actions", 2, "the number of actions in the model")

// maxDelayed is the number of writes that can be in flight after their callers have given up.
const maxDelayed = 2

// response is the result of a step.
type response struct {
	kind     byte   // r: a read; e: accepted with events; w: succeeded; n: rejected; c: conflict; ?: any other error
	revision uint64 // of the receipt that was read
	data     string
}

// write is a commit that ends with a receipt. The zero value is none.
type write struct {
	action   int // counted from 1
	expected uint64
	data     string
	outcome  string
	reports  bool // it has a command that reports a failure
}

// step is the next call of an actor, or the result of its attempt.
type step struct {
	call  string // read, execute or append; done or failed at the end
	write write
}

// attempt is a node in the tree of an attempt's possible responses.
type attempt struct {
	number    int64 // unique
	action    int
	abandons  bool
	responses []response
	step      step
	next      map[response]*attempt
}

var attempts atomic.Int64

// newAttempt runs the real code on a series of responses, to find the step that follows them.
func newAttempt(n int, abandons bool, responses []response) *attempt {
	a := &attempt{number: attempts.Add(1), action: n, abandons: abandons, responses: responses, next: map[response]*attempt{}}
	s := &script{attempt: a, left: responses}
	o := New(Options{Execute: s.execute, Receipts: s, Logger: slog.New(slog.DiscardHandler)})
	e := &Entry{Action: action.Action{ID: fmt.Sprint(n), OnFailure: "Failed"}, Sequence: inbox.Sequence{Recorded: 1, Revision: uint64(n)}}
	if n == 1 {
		e.previous = &storedReceipt{}
	}
	var err error
	if abandons {
		_, err = o.Abandon(context.Background(), e)
	} else {
		_, err = o.deliver(context.Background(), e)
	}
	if a.step.call == "" {
		a.step.call = map[bool]string{true: "done", false: "failed"}[err == nil]
	}
	return a
}

// after returns the attempt's state after one more response.
func (a *attempt) after(r response) *attempt {
	if a.next[r] == nil {
		a.next[r] = newAttempt(a.action, a.abandons, append(slices.Clone(a.responses), r))
	}
	return a.next[r]
}

// script replays responses, and records the first call for which it has none.
type script struct {
	attempt *attempt
	left    []response
}

func (s *script) respond(to step) (response, error) {
	if len(s.left) == 0 {
		if s.attempt.step.call == "" {
			s.attempt.step = to
		}
		return response{}, errors.New("no response yet")
	}
	r := s.left[0]
	s.left = s.left[1:]
	return r, map[byte]error{
		'n': errs.New(errs.Rejected, "no"), 'c': errs.New(errs.Conflict, "conflict").With("topic", event.Inbox), '?': errs.New(errs.UnknownOutcome, "timeout"),
	}[r.kind]
}

func (s *script) Newest(context.Context, inbox.Target, string) (uint64, []byte, error) {
	r, err := s.respond(step{call: "read"})
	return r.revision, []byte(r.data), err
}

func (s *script) execute(_ context.Context, c *entity.Call) (entity.Outcome, error) {
	r, err := s.respond(step{"execute", write{s.attempt.action, c.Receipt.Expected, string(c.Receipt.Data), "events", false}})
	if r.kind == 'e' {
		return entity.Outcome{Events: 1}, nil
	}
	return entity.Outcome{}, err
}

func (s *script) Append(_ context.Context, _ inbox.Target, c *event.Commit) error {
	r := c.Receipt()
	w := write{s.attempt.action, r.Expected, string(r.Data), "accepted", len(c.Streams) > 1}
	if strings.Contains(w.data, "refused") {
		w.outcome = "failed"
	}
	_, err := s.respond(step{"append", w})
	return err
}

// state is the state of the target's shard and of all actors.
type state struct {
	revision uint64 // of the pair's receipts
	receipt  string
	outcomes int // the number of actions that have an outcome
	delayed  [maxDelayed]write
	actors   [3]*attempt // two leaders and the operator; nil while idle
}

// variant changes the protocol.
type variant struct {
	unconditional bool   // writes ignore their expected revision
	noReceipt     string // this outcome leaves no receipt
}

// search explores the states of a model, and records the first violation.
type search struct {
	variant
	actions           int
	delivers, abandon []*attempt // the first state of an attempt, by action
	seen              map[state]bool
	queue             []state
	finished          bool // both leaders have delivered all actions in some state
	violation         string
}

func (m *search) fail(format string, args ...any) {
	if m.violation == "" {
		m.violation = fmt.Sprintf(format, args...)
	}
}

// visit queues a state unless it, or one that differs only in the order of its leaders or delayed writes, was seen.
func (m *search) visit(s state) {
	for i, w := range s.delayed {
		if w.expected < s.revision && !m.unconditional { // it can never take effect
			s.delayed[i] = write{}
		}
	}
	slices.SortFunc(s.delayed[:], func(a, b write) int { return cmp.Or(a.action-b.action, strings.Compare(a.outcome, b.outcome)) })
	if a, b := s.actors[0], s.actors[1]; a == nil || b != nil && a.number > b.number {
		s.actors[0], s.actors[1] = b, a
	}
	m.finished = m.finished || s.actors[0] == nil
	if !m.seen[s] {
		m.seen[s] = true
		m.queue = append(m.queue, s)
	}
}

// commit applies a write to s if its condition holds, and checks the guarantees.
func (m *search) commit(s *state, w write) bool {
	switch {
	case w.expected != s.revision && !m.unconditional:
		return false
	case w.action <= s.outcomes:
		m.fail("action %d has a second outcome", w.action)
	case w.action > s.outcomes+1:
		m.fail("action %d has overtaken action %d", w.action, s.outcomes+1)
	case w.reports != (w.outcome == "failed"):
		m.fail("action %d has the outcome %s, but the report of a failure is %v", w.action, w.outcome, w.reports)
	}
	if s.outcomes++; w.outcome != m.noReceipt {
		s.revision, s.receipt = s.revision+1, w.data
	}
	return true
}

// respond visits the state in which an actor has received a response.
func (m *search) respond(s state, actor int, r response) {
	a := s.actors[actor].after(r)
	if a.step.call == "done" && a.action > s.outcomes {
		m.fail("action %d counts as done, but has no outcome", a.action)
	}
	switch {
	case a.step.call != "done" && a.step.call != "failed":
	case a.abandons:
		a = nil
	case a.step.call == "done":
		a = m.delivers[a.action+1]
	default:
		a = m.delivers[a.action]
	}
	s.actors[actor] = a
	m.visit(s)
}

// expand visits the successors of a state.
func (m *search) expand(s state) {
	for i, w := range s.delayed {
		if next := s; w.action != 0 {
			next.delayed[i] = write{}
			m.commit(&next, w)
			m.visit(next)
		}
	}
	for n := 1; s.actors[2] == nil && n <= min(s.outcomes+1, m.actions); n++ {
		next := s
		next.actors[2] = m.abandon[n]
		m.visit(next)
	}
	for i, a := range s.actors {
		if a == nil {
			continue
		}
		m.respond(s, i, response{kind: '?'}) // without any effect
		success := response{kind: 'w'}
		switch a.step.call {
		case "read":
			m.respond(s, i, response{'r', s.revision, s.receipt})
			continue
		case "execute":
			m.respond(s, i, success)
			m.respond(s, i, response{kind: 'n'})
			success.kind = 'e'
		}
		if next := s; m.commit(&next, a.step.write) {
			m.respond(next, i, success)
		} else {
			m.respond(s, i, response{kind: 'c'})
		}
		if next, free := s, slices.Index(s.delayed[:], write{}); free >= 0 {
			next.delayed[free] = a.step.write
			m.respond(next, i, response{kind: '?'})
		}
	}
}

// explore searches all states of a variant with the given number of actions, until it finds a violation.
func explore(v variant, actions int) *search {
	m := &search{variant: v, actions: actions, seen: map[state]bool{}, delivers: make([]*attempt, actions+2), abandon: make([]*attempt, actions+2)}
	for n := 1; n <= actions; n++ {
		m.delivers[n], m.abandon[n] = newAttempt(n, false, nil), newAttempt(n, true, nil)
	}
	m.visit(state{actors: [3]*attempt{m.delivers[1], m.delivers[1]}})
	for i := 0; i < len(m.queue) && m.violation == ""; i++ {
		m.expand(m.queue[i])
	}
	if !m.finished {
		m.fail("the leaders never finish")
	}
	return m
}

func TestEveryInterleaving(t *testing.T) {
	m := explore(variant{}, *actions)
	if t.Logf("%d actions, %d states", *actions, len(m.seen)); m.violation != "" {
		t.Fatal(m.violation)
	}
}

// TestModelFindsFaults checks that the search catches the protocols that were rejected.
func TestModelFindsFaults(t *testing.T) {
	for name, v := range map[string]variant{
		"receipts without an expected revision":           {unconditional: true},
		"no receipt for a rejection or an abandonment":    {noReceipt: "failed"},
		"no receipt for an acceptance without events":     {noReceipt: "accepted"},
		"no receipt in the commit of a decision's events": {noReceipt: "events"},
	} {
		if got := explore(v, 2).violation; !strings.Contains(got, "second outcome") {
			t.Errorf("%s: the violation is %q", name, got)
		}
	}
}
