package entity

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// transactions is the part of a simulation that runs transactions. They are coordinated by the simulated core, or by a
// second core that owns no entities, whose messages are delayed or lost and which may crash.
type transactions struct {
	remote   *Core
	messages []func()
	open     map[*Transaction]*Core
	retry    []*Transaction
	stored   map[string]*event.Outcome // by ID, including proposed commits
	events   map[string]int            // number of stored events, by transaction ID
	rejected map[string]bool           // IDs whose only attempt was rejected
	tries    map[string]int
}

// enableTransactions adds transactions to the simulation's workload.
func (w *simulation) enableTransactions() {
	w.tx = &transactions{open: map[*Transaction]*Core{}, stored: map[string]*event.Outcome{}, events: map[string]int{}, rejected: map[string]bool{}, tries: map[string]int{}}
	w.restartRemote()
}

// restartRemote replaces the second coordinator, as if its node had crashed. Its commits in flight continue.
func (w *simulation) restartRemote() {
	if old := w.tx.remote; old != nil {
		w.counts["coordinator crashes"]++
		old.Halt(errs.New(errs.Unavailable, "crashed"))
		finished := old.Take().Finished
		slices.SortFunc(finished, func(a, b *Transaction) int { return strings.Compare(a.ID, b.ID) })
		w.finishTransactions(finished)
	}
	w.tx.remote = New(Config{
		Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler), IDPrefix: fmt.Sprint("r", w.counts["coordinator crashes"]),
		Owner: func(string, string) (bool, uint64) { return false, 1 },
	})
	w.tx.remote.At(w.now)
}

// stepTransactions performs one random action.
func (w *simulation) stepTransactions() {
	switch n := w.rand.IntN(100); {
	case n < 70:
		w.deliverMessage()
	case n < 71:
		w.restartRemote()
	case n < 85 && len(w.tx.retry) > 0:
		w.transact(w.tx.retry[0])
		w.tx.retry = w.tx.retry[1:]
	case len(w.tx.open) < 4:
		t := w.newTransaction()
		for range 1 + w.rand.IntN(4) {
			name := []string{"do", "do", "do", "do", "two", "two", "look", "look", "look", "no"}[w.rand.IntN(10)]
			if w.deletes && w.rand.IntN(40) == 0 {
				name = "end"
			}
			t.add(w.key(), name)
		}
		if w.transact(t); w.chance(10) {
			w.transact(t)
		}
	}
}

func (w *simulation) newTransaction() *Transaction {
	w.made++
	return &Transaction{ID: fmt.Sprint("t", w.made)}
}

func (t *Transaction) add(key, command string) *Transaction {
	t.Commands = append(t.Commands, &Call{Request: Request{Kind: kindOf(key), Key: key, Command: command}})
	return t
}

// transact sends a copy of a transaction to a random coordinator.
func (w *simulation) transact(of *Transaction) {
	core := w.core
	if w.rand.IntN(3) == 0 {
		core = w.tx.remote
	}
	w.transactOn(core, of, time.Duration(1+w.rand.IntN(20))*time.Second)
}

func (w *simulation) transactOn(core *Core, of *Transaction, timeout time.Duration) *Transaction {
	t := &Transaction{ID: of.ID}
	for i, c := range of.Commands {
		t.add(c.Key, c.Command)
		t.Commands[i].Received, t.Commands[i].Deadline = w.now, w.now.Add(timeout)
	}
	w.tx.open[t] = core
	w.tx.tries[t.ID]++
	core.Transact(t, t.Digest())
	return t
}

// applyRemoteStep carries out the second coordinator's pending Step.
func (w *simulation) applyRemoteStep() {
	remote := w.tx.remote
	s := remote.Take()
	for _, call := range s.Commits {
		call.Shard = remote
		w.validate(call)
	}
	w.finishTransactions(s.Finished)
	for _, q := range s.Peers {
		switch c := q.Call; {
		case q.Release != nil && w.chance(10):
			w.counts["lost releases"]++
		case q.Release != nil:
			w.tx.messages = append(w.tx.messages, func() { w.core.Release(q.Release) })
		default:
			sent := &Call{
				Request:  Request{Kind: c.Kind, Key: c.Key, Command: c.Command, ID: c.ID},
				Received: c.Received, Deadline: c.Deadline, Forwarded: true,
				Part: &Part{Reservation: c.Part.Reservation, Continues: c.Part.Continues, Holds: c.Part.Holds, Retry: c.Part.Retry},
			}
			sent.Done = func(*Call) {
				c.Outcome, c.Err, c.Part.Commit, c.Part.NeedsStates = sent.Outcome, sent.Err, sent.Part.Commit, sent.Part.NeedsStates
				w.tx.messages = append(w.tx.messages, func() { remote.Decided(c) })
			}
			w.tx.messages = append(w.tx.messages, func() { w.core.Execute(sent) })
		}
	}
}

// deliverMessage delivers a random message between the cores, if there is one.
func (w *simulation) deliverMessage() {
	if n := len(w.tx.messages); n > 0 {
		i := w.rand.IntN(n)
		deliver := w.tx.messages[i]
		w.tx.messages = slices.Delete(w.tx.messages, i, i+1)
		deliver()
	}
}

// validateTransaction accepts or rejects a transaction's commit, as the shard does. It uses the commit as another node
// would receive it.
func (w *simulation) validateTransaction(call *event.Call) {
	lim := limits.Default()
	c, err := event.DecodeTransactionCommit(event.EncodeTransactionCommit(call.Commit), &lim)
	if err != nil {
		w.t.Fatal(err)
	}
	call.Commit = c
	respond := func() { w.waiting = append(w.waiting, pendingResponse{call, len(w.inFlight)}) }
	if prior := w.tx.stored[string(c.CommandID)]; prior != nil {
		call.Outcome = event.Outcome{Reply: prior.Reply, Duplicate: true}
		respond()
		return
	}
	head := func(key string) uint64 { return max(uint64(len(w.stream(key).records)), w.heads[key]) }
	for i := range c.NumChecked() {
		if s, key := c.Checked(i), string(c.Checked(i).Key); !s.Expect.Met(head(key)) || s.ExpectedID != nil && string(s.ExpectedID) != w.lastEventID(key) {
			w.counts["transaction conflicts"]++
			call.Err = errs.New(errs.Conflict, "conflict").With("topic", string(s.Topic)).With("key", key)
			respond()
			return
		}
	}
	w.checkSerial(call.User.(*transaction), c, head)
	call.Outcome.Reply = event.EncodeResults(c.Transaction.Results)
	if len(c.Streams) == 0 {
		respond()
		return
	}
	for _, s := range c.Streams {
		before := head(string(s.Key))
		w.heads[string(s.Key)] = before + uint64(len(s.Events))
		call.Outcome.Streams = append(call.Outcome.Streams, event.StreamOutcome{FirstRevision: before + 1, LastRevision: w.heads[string(s.Key)]})
	}
	w.tx.stored[string(c.CommandID)] = &event.Outcome{Reply: call.Outcome.Reply}
	w.inFlight = append(w.inFlight, call)
}

// checkSerial asserts that the commands of an accepted commit were decided at the current revisions, which rules out
// write skew.
func (w *simulation) checkSerial(tx *transaction, c *event.Commit, head func(string) uint64) {
	added := map[string]uint64{}
	for i, r := range c.Transaction.Results {
		key := tx.Commands[i].Key
		if added[key] += uint64(r.Events); r.Revision != head(key)+added[key] {
			w.t.Fatalf("command %d of %s was decided at revision %d, but %s is at %d", i, tx.ID, r.Revision, key, head(key)+added[key])
		}
	}
}

// applyTransaction applies each stream of a transaction's commit.
func (w *simulation) applyTransaction(call *event.Call) {
	for i, s := range call.Commit.Streams {
		w.tx.events[string(call.Commit.CommandID)] += len(s.Events)
		w.apply(&event.Call{Commit: &event.Commit{Streams: []event.Append{s}}, Outcome: event.Outcome{Streams: call.Outcome.Streams[i:]}})
	}
}

// finishTransactions asserts that the results of transactions are consistent with the log.
func (w *simulation) finishTransactions(finished []*Transaction) {
	for _, t := range finished {
		if w.tx.open[t] == nil {
			w.t.Fatalf("transaction %s was answered twice", t.ID)
		}
		delete(w.tx.open, t)
		code := errs.CodeOf(t.Err)
		w.counts["transaction "+string(code)]++
		switch code {
		case "":
			w.checkTransaction(t)
		case errs.Rejected:
			first := slices.IndexFunc(t.Commands, func(c *Call) bool { return c.Command == "no" })
			if got := errs.As(t.Err).Details["command_index"]; got != fmt.Sprint(first) {
				w.t.Fatalf("transaction %s reports the rejection of command %s, want %d", t.ID, got, first)
			}
			w.tx.rejected[t.ID] = true
		case errs.Gone, errs.Internal:
			w.tx.rejected[t.ID] = w.tx.rejected[t.ID] || w.tx.tries[t.ID] == 1
		case errs.Busy, errs.Unavailable, errs.NoLeader, errs.UnknownOutcome:
			w.tx.retry = append(w.tx.retry, t)
		default:
			w.t.Fatalf("transaction %s: %v", t.ID, t.Err)
		}
	}
}

func (w *simulation) checkTransaction(t *Transaction) {
	events := 0
	for i, r := range t.Results {
		c := &Call{
			Request: Request{Key: t.Commands[i].Key, Command: t.Commands[i].Command, ID: fmt.Sprint(t.ID, "/", i)},
			Outcome: Outcome{Reply: r.Reply, Revision: r.Revision, Events: r.Events},
		}
		w.checkResponse(c, w.stream(c.Key))
		events += r.Events
	}
	if events != w.tx.events[t.ID] {
		w.t.Fatalf("transaction %s reports %d events, but the log has %d", t.ID, events, w.tx.events[t.ID])
	}
	if t.Repeated {
		w.counts["transaction duplicates"]++
	}
}

// checkTransactionsIdle asserts that all transactions have been answered, and that refused ones wrote nothing.
func (w *simulation) checkTransactionsIdle() {
	if n := len(w.tx.open) + len(w.core.coordinator.active) + len(w.tx.remote.coordinator.active); n > 0 {
		w.t.Fatalf("%d transactions have no answer", len(w.tx.open))
	}
	for id, rejected := range w.tx.rejected {
		if rejected && w.tx.events[id] > 0 {
			w.t.Fatalf("transaction %s was refused, but has events", id)
		}
	}
}

// TestTransactionSimulation is TestSimulation with transactions among the single commands.
func TestTransactionSimulation(t *testing.T) {
	simulate(t, (*simulation).enableTransactions, "transaction ", "transaction rejected", "transaction gone", "transaction internal", "transaction unavailable", "transaction unknown_outcome",
		"transaction conflicts", "transaction duplicates", "lost releases", "coordinator crashes", "carried between")
}

// newQuietSimulation returns a simulation without faults, with one handler that has ample credit.
func newQuietSimulation(t *testing.T) (*simulation, *actor) {
	w := newSimulation(t, 2)
	w.noFaults = true
	w.enableTransactions()
	h := w.attach()
	h.stateless = false
	w.core.Grant(h.a, 100)
	w.applyStep()
	return w, h
}

// settleExcept completes all work in flight, except for the tasks of one kind. It returns the number of those.
func (w *simulation) settleExcept(h *actor, kind string) (held int) {
	h.stalled = kind
	w.applyStep()
	w.settle()
	h.stalled = ""
	return len(h.tasks)
}

// sendSingle sends a command, and returns it.
func (w *simulation) sendSingle(key string) *request {
	w.made++
	q := &request{key: key, id: fmt.Sprint("c", w.made), command: "do"}
	w.send(q)
	return q
}

func TestSlowHandlerStallsOtherKindsForOneLease(t *testing.T) {
	w, h := newQuietSimulation(t)
	for _, key := range []string{"k0", "k1", "k2", "k0"} {
		w.transactOn(w.core, w.newTransaction().add("other", "do").add(key, "do"), time.Minute)
	}
	w.settleExcept(h, testKind)
	single := w.sendSingle("other")
	if w.settleExcept(h, testKind); single.done {
		t.Fatal("a command was decided while its entity was reserved")
	}
	w.advance(Lease)
	if w.settleExcept(h, testKind); !single.done {
		t.Fatal("a command waits for more than one lease")
	}
	if w.settle(); w.counts["transaction "] != 4 {
		t.Fatalf("not all transactions succeeded: %v", w.counts)
	}
}

func TestTransactionWithSlowHandlerIsNotStarved(t *testing.T) {
	w, h := newQuietSimulation(t)
	tx := w.transactOn(w.core, w.newTransaction().add("other", "do").add("k0", "do"), time.Minute)
	w.settleExcept(h, testKind)
	w.advance(Lease)
	w.sendSingle("other")
	w.settleExcept(h, testKind)
	h.work() // the slow decision, after which the commit conflicts
	if held := w.settleExcept(h, testKind); held > 0 || w.tx.open[tx] != nil || tx.Err != nil || w.counts["transaction conflicts"] != 1 {
		t.Fatalf("the slow handler has %d tasks, and the transaction has the error %v: %v", held, tx.Err, w.counts)
	}
}

func TestTransactionIsNotStarvedBySingleCommands(t *testing.T) {
	for _, remote := range []bool{false, true} {
		w, h := newQuietSimulation(t)
		core := map[bool]*Core{false: w.core, true: w.tx.remote}[remote]
		var tx *Transaction
		for round := 0; round < 40; round++ { // a command for each entity is always in flight
			if round == 5 {
				tx = w.transactOn(core, w.newTransaction().add("k0", "do").add("k1", "look"), time.Minute)
			}
			for _, key := range []string{"k0", "k1"} {
				if len(w.calls) < 20 {
					w.sendSingle(key)
				}
			}
			w.applyStep()
			for range 2 {
				h.work()
				w.deliverMessage()
				w.applyStep()
			}
			for range 4 {
				w.stepLog()
				w.applyStep()
			}
		}
		if w.tx.open[tx] != nil || tx.Err != nil || w.counts["transaction conflicts"] > 0 {
			t.Fatalf("remote %v: the transaction did not succeed at once: %v %v", remote, tx.Err, w.counts)
		}
	}
}

func TestMissingHandlerReservesNothing(t *testing.T) {
	w, _ := newQuietSimulation(t)
	tx := &Transaction{ID: "t", Commands: []*Call{{Request: Request{Kind: testKind, Key: "k0", Command: "do"}}, {
		Request: Request{Kind: "unserved", Key: "u", Command: "do"},
	}}}
	for _, c := range tx.Commands {
		c.Received, c.Deadline = w.now, w.now.Add(time.Minute)
	}
	w.tx.open[tx] = w.core
	w.core.Transact(tx, tx.Digest())
	single := w.sendSingle("k0")
	w.applyStep()
	if w.settle(); !single.done {
		t.Fatal("a command waits for a transaction that has no handler")
	}
	w.advance(handlerWaitTimeout)
	w.settle()
	if e := errs.As(tx.Err); e == nil || e.Details["reason"] != "no_handler" || e.Details["command_index"] != "1" {
		t.Fatalf("got %v", tx.Err)
	}
}

func TestEntityThatOccursTwiceGetsSnapshots(t *testing.T) {
	w, _ := newQuietSimulation(t)
	for range 3 { // revision 5 is due, and is the first event of the third commit
		w.transactOn(w.core, w.newTransaction().add("k0", "do").add("k0", "do"), time.Minute)
		w.applyStep()
		w.settle()
	}
	if records := w.stream("k0").records; len(records) != 6 || records[5].state == nil {
		t.Fatalf("the last of %d events has no snapshot", len(records))
	}
}

// A transaction that blocks k0 must not wait for the whole queue of k1.
func TestTransactionWithReservationGoesFirst(t *testing.T) {
	w, h := newQuietSimulation(t)
	for range 10 {
		w.transactOn(w.core, w.newTransaction().add("k1", "do"), time.Minute)
	}
	tx := w.transactOn(w.core, w.newTransaction().add("k0", "do").add("k1", "do"), time.Minute)
	if w.settleExcept(h, ""); tx.Err != nil || w.tx.open[tx] != nil || tx.Results[1].Revision != 2 {
		t.Fatalf("got %+v, %v", tx.Results, tx.Err)
	}
}

// A transaction decides on top of a commit that then fails. That commit's retry writes the same event ID at the same
// revision, but on another state, so the shard cannot detect that the waiting transaction's decision is invalid.
func TestDecisionOnFailedCommitIsDiscarded(t *testing.T) {
	w, h := newQuietSimulation(t)
	send := func(t *Transaction) *Transaction { return w.transactOn(w.core, t, time.Minute) }
	w.sendSingle("other")
	w.settleExcept(h, "")
	for range 2 { // revisions 2 and 3 stay in flight
		send(w.newTransaction().add("other", "do"))
		w.applyStep()
		h.work()
		w.applyStep()
	}
	waiting := send(w.newTransaction().add("other", "do").add("k0", "do"))
	w.applyStep()
	h.stalled = testKind
	h.work()
	w.applyStep()
	second := w.inFlight[1].User.(*transaction).Transaction
	w.loseLeadership()
	w.settleExcept(h, testKind)
	w.sendSingle("other")
	w.settleExcept(h, testKind)
	send(second)
	w.settleExcept(h, testKind)
	if w.settle(); waiting.Err != nil || waiting.Results[0].Revision != 4 { // the log checks the state of each decision
		t.Fatalf("got %+v, %v", waiting.Results, waiting.Err)
	}
}

// The lease on one busy entity expires while the transaction is in the long queue of another.
func TestTransactionIsNotStarvedByALongQueue(t *testing.T) {
	w, h := newQuietSimulation(t)
	for _, b := range h.a.bindings {
		b.singleCommand = true
	}
	var tx *Transaction
	for round := range 60 {
		for w.core.entities.kinds[testKind].queued < 15 {
			w.sendSingle("k0")
		}
		if w.sendSingle("other"); round == 0 {
			tx = w.transactOn(w.core, w.newTransaction().add("other", "do").add("k0", "do"), time.Minute)
		}
		w.settleExcept(h, testKind)
		h.work()
		w.settleExcept(h, testKind)
		w.advance(Lease / 5)
	}
	if w.tx.open[tx] != nil || tx.Err != nil || w.counts["transaction conflicts"] != 1 {
		t.Fatalf("the transaction did not succeed in its second attempt: %v %v", tx.Err, w.counts)
	}
}

func TestTransactionDigestIgnoresJSONWhitespace(t *testing.T) {
	digest := func(contentType, data string) [32]byte {
		return (&Transaction{Commands: []*Call{{
			Request: Request{
				Kind: "k", Key: "a", Command: "Do",
				Payload: event.Payload{ContentType: contentType, Data: []byte(data)},
			},
		}}}).Digest()
	}
	const typeJSON = "application/json"
	if digest(typeJSON, `{"n":1}`) != digest(typeJSON, "{\n \"n\": 1}") {
		t.Error("whitespace changes the digest")
	}
	if digest(typeJSON, `"a b"`) == digest(typeJSON, `"ab"`) || digest("text/plain", "[1, 2]") == digest("text/plain", "[1,2]") {
		t.Error("different content has the same digest")
	}
}
