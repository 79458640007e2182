package whole

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// An account withdraws an amount and sends it to another account as an action. The target rejects a deposit that would
// exceed its maximum balance, and the sender then refunds it. Balances keep changing, so a deposit that was decided
// twice would soon be both refunded and accepted.

const (
	accountKind = "account"
	accounts    = 6
	// An account starts with openingBalance, and accepts deposits up to maxBalance.
	openingBalance = 100
	maxBalance     = 125
	// bankIDWindow is so short that command IDs rarely detect a repeated delivery.
	bankIDWindow = 100
)

// payment is the data of all commands and events of an account. From and Revision identify the withdrawal.
type payment struct {
	From, To string
	Revision uint64
	Amount   int
}

// openBank creates the accounts' topic on two shards and starts the clients.
func (w *simulation) openBank() {
	w.waitUntil(60*time.Second, "the accounts are on two shards", func() bool {
		if !w.allReady() {
			return false
		}
		ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
		defer cancel()
		g := w.machines[0].running().gateway()
		if shards, _ := shardsOf(ctx, g); len(shards) == 1 {
			_, _ = clusterOf(g).AddShard(ctx, &gestav1.AddShardRequest{Factor: 3})
			return false
		}
		_, err := gestav1.NewTopicsClient(g.AdminConn(simCaller)).CreateTopic(ctx, &gestav1.CreateTopicRequest{Name: accountKind, Partitions: 2})
		return err == nil || errs.CodeOf(err) == errs.Exists
	})
	w.bankOpen.Store(true)
	for i := range uint64(3) {
		w.bankClients.Add(1)
		w.running.Go(func() {
			defer w.bankClients.Done()
			w.sendTransfers(rand.New(rand.NewPCG(w.cfg.Seed, 300+i)))
		})
	}
}

// sendTransfers starts transfers through random nodes until the clients are stopped. Their results do not matter.
func (w *simulation) sendTransfers(rng *rand.Rand) {
	for !w.stopping() && !w.hasFailed() {
		w.sleep(time.Duration(1+rng.IntN(120)) * time.Millisecond)
		l := w.randomMachine(rng).running()
		if l == nil {
			continue
		}
		p := payment{From: fmt.Sprint("a", rng.IntN(accounts)), To: fmt.Sprint("a", rng.IntN(accounts)), Amount: 1 + rng.IntN(20)}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, _ = l.gateway().ExecuteOne(ctx, simCaller, &entity.Call{
			Request: entity.Request{
				Kind: accountKind, Key: p.From, Command: "Transfer", Payload: event.Payload{Data: p.encode()},
			},
		})
		cancel()
	}
}

func (p payment) encode() []byte {
	data, _ := json.Marshal(p) // cannot fail for strings and numbers
	return data
}

// serveAccounts keeps a handler attached to the process's node until the process ends.
func (l *process) serveAccounts() {
	l.serve(&gestav1.EntityKind{Name: accountKind, Sends: []string{accountKind}, State: &gestav1.StateType{Name: "balance"}}, l.m.w.runTask)
}

// serve keeps a handler for a kind attached, which answers each task with run.
func (l *process) serve(kind *gestav1.EntityKind, run func(*handling.Task) *handling.Result) {
	hello := &gestav1.Hello{Service: "bank", Protocol: 1, Kinds: []*gestav1.EntityKind{kind}}
	for w := l.m.w; l.context.Err() == nil; w.sleep(100 * time.Millisecond) {
		if !w.bankOpen.Load() { // attaching would create the topic on one shard
			continue
		}
		link, _, err := l.node.Load().Attach(l.context, hello)
		if err != nil {
			continue
		}
		for f := (handling.Frame{}); link.Receive(&f) == nil && f.Drain == ""; {
			for _, t := range f.Tasks {
				link.Results([]*handling.Result{run(t)}, max(len(t.Commands), 1))
			}
		}
		link.Detach("the node is stopping")
	}
}

// runTask decides a task's commands, as a handler without sessions. A snapshot is never so old that a task has parts.
func (w *simulation) runTask(t *handling.Task) *handling.Result {
	balance, revision := openingBalance, t.Revision
	if t.Carried != nil {
		balance, _ = strconv.Atoi(string(t.Carried.Data))
	}
	for _, recorded := range t.Events {
		typ, p := w.paymentOf(recorded)
		balance += effects[typ] * p.Amount
	}
	r := &handling.Result{TaskID: t.ID}
	for _, c := range t.Commands {
		var p payment
		if err := json.Unmarshal(c.Payload.Data, &p); c.Name == "Refund" || err != nil {
			for _, m := range c.Metadata {
				if m.Name == "payment" {
					_ = json.Unmarshal([]byte(m.Value), &p) // the audit detects an empty payment
				}
			}
		}
		after := balance + effects[c.Name]*p.Amount
		if after < 0 || c.Name == "Deposit" && after > maxBalance {
			r.Decisions = append(r.Decisions, handling.Decision{Verdict: handling.Rejected, Code: "limit"})
			continue
		}
		balance, revision = after, revision+1
		d := handling.Decision{
			Verdict: handling.Accepted, StateRevision: revision, State: &handling.State{Payload: handling.Payload{Type: "balance", Data: []byte(strconv.Itoa(balance))}},
		}
		if c.Name == "Transfer" {
			p.Revision = revision
			d.ActionList = []handling.Action{{Send: &handling.SendCommand{
				Kind: accountKind, Key: p.To, Command: "Deposit", Payload: handling.Payload{Data: p.encode()},
				OnFailure: "Refund", Metadata: map[string]string{"payment": string(p.encode())},
			}}}
		}
		d.Events = [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: c.Name, Data: p.encode()})}
		r.Decisions = append(r.Decisions, d)
	}
	return r
}

// effects holds the sign of each command's effect on the balance. Its event has the same name.
var effects = map[string]int{"Transfer": -1, "Deposit": 1, "Refund": 1}

// paymentOf returns the type and data of an account's recorded event.
func (w *simulation) paymentOf(recorded []byte) (typ string, p payment) {
	var r eventwire.Recorded
	err := eventwire.DecodeRecorded(recorded, &r)
	if err == nil {
		err = json.Unmarshal(r.Data, &p)
	}
	if err != nil {
		w.fail("cannot decode an event of an account: %v", err)
	}
	return r.Type, p
}

// auditBank waits until no transfer is pending and the sum of the balances is what it was at the start.
func (w *simulation) auditBank() {
	w.bankClients.Wait()
	var counts map[string]int
	w.waitUntil(3*time.Minute, "every withdrawal is deposited or refunded", func() (balanced bool) {
		w.sleep(time.Second)
		counts, balanced = w.audit()
		return balanced
	})
	w.record.count(func(s *Stats) { s.Deposits, s.Refunds = counts["Deposit"], counts["Refund"] })
}

// audit reads all accounts, and fails the run if a transfer has two outcomes or has overtaken another. It returns the
// number of events by type, and whether all transfers are complete.
func (w *simulation) audit() (counts map[string]int, balanced bool) {
	var events [][]byte
	for _, m := range w.machines {
		if l := m.running(); l != nil && !m.removed.Load() && events == nil {
			events, _ = w.readAll(l.gateway(), 0, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(accountKind)})
		}
	}
	counts = map[string]int{}
	sum, withdrawn, ended, newest := 0, map[payment]bool{}, map[payment]string{}, map[string]uint64{}
	for _, recorded := range events {
		typ, p := w.paymentOf(recorded)
		counts[typ]++
		if sum += effects[typ] * p.Amount; typ == "Transfer" {
			withdrawn[p] = true
			continue
		}
		series := typ + p.From + p.To
		if before := ended[p]; before != "" {
			w.fail("transfer %+v has two outcomes: %s and %s", p, before, typ)
		} else if p.Revision < newest[series] {
			w.fail("the %s of transfer %+v follows that of revision %d", typ, p, newest[series])
		}
		ended[p], newest[series] = typ, p.Revision
	}
	balanced = len(events) > 0 && sum == 0 && len(ended) == len(withdrawn)
	for p := range withdrawn {
		balanced = balanced && ended[p] != ""
	}
	w.trace("audit: %v, the sum has changed by %d", counts, sum)
	return counts, balanced
}
