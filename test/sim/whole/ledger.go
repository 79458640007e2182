package whole

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/sim"
)

// The ledger's accounts exchange money in transactions. The command Move changes a balance by the amount in its data,
// unless the balance would become negative. The command Require writes nothing, and rejects an account that has events.

const (
	ledgerKind     = "ledger"
	ledgerAccounts = 10
	// pairInterval is how long the clients compete for one pair of accounts, of which only one may get an event.
	pairInterval = time.Second
)

// ledger holds the operations of the ledger's clients.
type ledger struct {
	mu      sync.Mutex
	entries []*entry
}

// entry is a transaction or, if it has one step, a single command. It is retried with the same ID.
type entry struct {
	id                string
	client            int
	steps             []step
	invoked, returned int64
	results           []event.Result // set if it succeeded
	unknown           bool           // an attempt had an unknown outcome
}

// step is a command of an entry.
type step struct {
	key, command string
	amount       int
}

// openLedger starts the clients and a reader.
func (w *simulation) openLedger() {
	w.bankOpen.Store(true)
	for i := range 4 {
		w.bankClients.Add(1)
		w.running.Go(func() {
			defer w.bankClients.Done()
			w.sendEntries(i, rand.New(rand.NewPCG(w.cfg.Seed, 400+uint64(i))))
		})
	}
	w.running.Go(func() { w.followLedger(rand.New(rand.NewPCG(w.cfg.Seed, 500))) })
}

// sendEntries executes random entries until the clients are stopped.
func (w *simulation) sendEntries(client int, rng *rand.Rand) {
	account := func() string { return fmt.Sprint("a", rng.IntN(ledgerAccounts)) }
	for n := 0; !w.stopping() && !w.hasFailed(); n++ {
		e := &entry{id: fmt.Sprintf("e%d-%d", client, n), client: client, invoked: w.record.nextLogicalTime()}
		switch x, amount := rng.IntN(10), 1+rng.IntN(openingBalance); {
		case x < 3:
			e.steps = []step{{account(), "Move", 0}}
		case x < 5:
			pair, side := fmt.Sprint("pair", int(time.Since(w.startedAt)/pairInterval), "-"), rng.IntN(2)
			e.steps = []step{{fmt.Sprint(pair, 1-side), "Require", 0}, {fmt.Sprint(pair, side), "Move", 0}}
		default:
			e.steps = []step{{account(), "Move", amount}, {account(), "Move", -amount}}
		}
		for done := false; !done && !w.stopping() && !w.hasFailed(); {
			w.sleep(time.Duration(1+rng.IntN(120)) * time.Millisecond)
			if l := w.randomMachine(rng).running(); l != nil {
				done = w.attemptEntry(e, l, time.Duration(300+rng.IntN(4000))*time.Millisecond)
			}
		}
		e.returned = w.record.nextLogicalTime()
		w.ledger.mu.Lock()
		w.ledger.entries = append(w.ledger.entries, e)
		w.ledger.mu.Unlock()
	}
}

// attemptEntry makes one attempt through a process, and reports whether the entry has its outcome.
func (w *simulation) attemptEntry(e *entry, l *process, timeout time.Duration) (done bool) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	t := &gateway.Transaction{Transaction: entity.Transaction{ID: e.id}}
	for _, s := range e.steps {
		t.Commands = append(t.Commands, &entity.Call{
			Request: entity.Request{
				Kind: ledgerKind, Key: s.key, Command: s.command,
				Payload: event.Payload{Data: []byte(strconv.Itoa(s.amount))},
			},
		})
	}
	var err error
	if len(e.steps) > 1 {
		err = l.gateway().Transact(ctx, simCaller, t)
	} else {
		var o entity.Outcome
		t.Commands[0].ID = e.id + "/0"
		o, err = l.gateway().ExecuteOne(ctx, simCaller, t.Commands[0])
		t.Results = []event.Result{{Revision: o.Revision, Events: o.Events}}
	}
	w.trace("client %d: %s %v through %s: %s", e.client, e.id, e.steps, l.m.name, outcomeOf(err))
	switch code := errs.CodeOf(err); {
	case err == nil:
		e.results = t.Results
		w.record.count(func(s *Stats) { s.Acked++ })
		return true
	case code == errs.Rejected:
		w.record.count(func(s *Stats) { s.Rejected++ })
		return true
	case code == errs.UnknownOutcome || l.dead.Load(): // a process whose disk is gone can return any error
		e.unknown = true
		w.record.count(func(s *Stats) { s.Unknown++ })
	case code != errs.NoLeader && code != errs.Unavailable && code != errs.Busy && code != errs.Unsupported:
		w.fail("%s got an unexpected error from %s: %v", e.id, l.m.name, err)
	}
	return false
}

// serveLedger keeps a handler attached to the process's node. It sometimes takes longer than a lease.
func (l *process) serveLedger() {
	w := l.m.w
	l.serve(&gestav1.EntityKind{Name: ledgerKind, State: &gestav1.StateType{Name: "balance"}}, func(t *handling.Task) *handling.Result {
		if t.ID%97 == 0 && !w.faultsStopped.Load() {
			w.sleep(entity.Lease * 3 / 2)
		}
		return w.decideLedger(t)
	})
}

// decideLedger decides a task's commands, as a handler without sessions.
func (w *simulation) decideLedger(t *handling.Task) *handling.Result {
	balance, revision := openingBalance, t.Revision
	if t.Carried != nil {
		balance, _ = strconv.Atoi(string(t.Carried.Data))
	}
	for _, recorded := range t.Events {
		_, amount := w.moveOf(recorded)
		balance += amount
	}
	r := &handling.Result{TaskID: t.ID}
	for _, c := range t.Commands {
		amount, _ := strconv.Atoi(string(c.Payload.Data))
		d := handling.Decision{Verdict: handling.Accepted}
		switch {
		case balance+amount < 0, c.Name == "Require" && revision > 0:
			d = handling.Decision{Verdict: handling.Rejected, Code: "limit"}
		case c.Name == "Move":
			balance, revision = balance+amount, revision+1
			d.Events = [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "Moved", Data: c.Payload.Data})}
			d.State, d.StateRevision = &handling.State{Payload: handling.Payload{Type: "balance", Data: []byte(strconv.Itoa(balance))}}, revision
		}
		r.Decisions = append(r.Decisions, d)
	}
	return r
}

// moveOf decodes a recorded event of the ledger.
func (w *simulation) moveOf(recorded []byte) (r eventwire.Recorded, amount int) {
	err := eventwire.DecodeRecorded(recorded, &r)
	if err == nil {
		amount, err = strconv.Atoi(string(r.Data))
	}
	if err != nil {
		w.fail("cannot decode an event of the ledger: %v", err)
	}
	return r, amount
}

// followLedger follows the ledger through random nodes, and fails the run if a batch has half of a transfer.
func (w *simulation) followLedger(rng *rand.Rand) {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(ledgerKind), Follow: true, Stale: true}
	for !w.stopping() {
		w.sleep(100 * time.Millisecond)
		l := w.randomMachine(rng).running()
		if l == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		r, err := l.gateway().Read(ctx, simCaller, 0, spec)
		for err == nil {
			var b event.Batch
			if b, err = r.Next(ctx); err != nil {
				r.Close()
				break
			}
			sum := 0
			for _, recorded := range b.Events {
				_, amount := w.moveOf(recorded)
				sum += amount
			}
			if sum != 0 {
				w.fail("a batch from %s that ends at offset %d changes the total by %d", l.m.name, b.Position.Offset, sum)
			}
			spec.From = event.Point{Kind: event.AtPosition, Position: b.Position}
			w.record.count(func(s *Stats) { s.Followed += len(b.Events) })
		}
		cancel()
	}
}

// auditLedger compares the entries with the log.
func (w *simulation) auditLedger() {
	w.bankClients.Wait()
	w.sleep(responseTimeout) // attempts with an unknown outcome may still be running
	var events [][]byte
	for _, m := range w.machines {
		if l := m.running(); l != nil && !m.removed.Load() && events == nil {
			events, _ = w.readAll(l.gateway(), 0, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(ledgerKind)})
		}
	}
	revisions, changes, winners := map[string]uint64{}, map[string]int{}, map[string]string{}
	for _, recorded := range events {
		r, amount := w.moveOf(recorded)
		pair, _, isPair := strings.Cut(r.Key, "-")
		switch changes[r.Key] += amount; {
		case revisions[r.ID] > 0:
			w.fail("event %s was written twice", r.ID)
		case openingBalance+changes[r.Key] < 0:
			w.fail("event %s overdraws %s", r.ID, r.Key)
		case isPair && winners[pair] != "" && winners[pair] != r.Key:
			w.fail("write skew: both accounts of %s have events", pair)
		}
		revisions[r.ID], winners[pair] = r.Revision, r.Key
	}
	histories := map[string][]sim.Operation{}
	for _, e := range w.ledger.entries {
		if err := e.verify(revisions, histories); err != nil {
			w.fail("%s %v: %w", e.id, e.steps, err)
		}
	}
	for key, ops := range histories {
		if err := sim.Linearizable(ops); err != nil {
			w.fail("account %s: %w: %+v", key, err, ops)
		}
	}
}

// verify checks that an entry is stored completely or not at all, as its outcome says. revisions maps event IDs to
// their revisions. It adds the entry's effects to the histories of its accounts.
func (e *entry) verify(revisions map[string]uint64, histories map[string][]sim.Operation) error {
	moves, stored := 0, 0
	for i, s := range e.steps {
		o := sim.Operation{Client: e.client, Kind: sim.Append, Count: 1, First: revisions[fmt.Sprintf("%s/%d/0", e.id, i)], Invoked: e.invoked, Returned: e.returned}
		if s.command == "Move" {
			moves++
		}
		switch {
		case e.results != nil && e.results[i].Revision != o.First:
			return fmt.Errorf("command %d was acknowledged at revision %d, but the log has %d", i, e.results[i].Revision, o.First)
		case o.First > 0:
			if stored++; e.results == nil {
				o.Returned = math.MaxInt64
			}
		case e.results != nil && s.command == "Require":
			o.Kind = sim.Read
		default:
			continue
		}
		histories[s.key] = append(histories[s.key], o)
	}
	switch {
	case stored > 0 && stored < moves:
		return fmt.Errorf("only %d of %d events are stored", stored, moves)
	case stored > 0 && e.results == nil && !e.unknown:
		return fmt.Errorf("it was reported as not written, but has %d events", stored)
	}
	return nil
}
