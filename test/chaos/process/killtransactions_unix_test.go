//go:build unix

package process

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/test/sim"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	transferAccounts = 10
	openingBalance   = 100
	// balancesTable holds each account's newest event.
	balancesTable = `{kind: subscription, name: balances, topic: accounts, to: {sqlite: {file: bank.db, node_id: n1, table: balances,
  upsert: {id: key}, columns: {earlier: data.Before, amount: data.By}}}}`
)

// transferLoad is the workload of TestTransactionsSurviveKills.
type transferLoad struct {
	*timerCluster
	handlers  [3]*exec.Cmd
	clock     atomic.Int64 // orders invocations and returns
	completed atomic.Int64

	mu        sync.Mutex
	histories map[string][]sim.Operation // by account
}

// TestTransactionsSurviveKills transfers money among ten accounts, mixed with single commands, while nodes and handler
// processes are killed, and handlers are frozen for longer than a lease. Neither a reader nor a SQL table may ever see
// another total, and each account's history must be linearizable.
func TestTransactionsSurviveKills(t *testing.T) {
	testkit.Chaos(t)
	tables := t.TempDir()
	l := &transferLoad{timerCluster: newTimerCluster(t, "--sqlite", tables), histories: map[string][]sim.Operation{}}
	for i := range l.handlers {
		l.startHandler(i)
		t.Cleanup(func() { l.killHandler(i) })
	}
	var opening []client.Command
	for i := range transferAccounts {
		opening = append(opening, moveOn(i, openingBalance))
	}
	l.execute(0, "opening", opening...)
	apply(t, l.bin, l.servers[0].addr, balancesTable)
	waiting, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := l.db.WaitForSubscription(waiting, "balances", ""); err != nil {
		t.Fatal(err)
	}
	table := openFile(t, filepath.Join(tables, "bank.db"))
	defer table.Close()

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for caller := range 6 {
		running.Go(func() { l.transfer(ctx, caller) })
	}
	running.Go(func() { l.watchTable(ctx, table) })
	running.Go(func() { l.read(ctx, true) })
	for round := range 3 {
		l.awaitProgress()
		victim := (l.leader() + round) % len(l.servers)
		l.servers[victim].end(t, os.Kill)
		l.start(victim)
		l.awaitProgress()
		l.killHandler(round)
		l.startHandler(round)
		frozen := l.handlers[(round+1)%len(l.handlers)].Process
		_ = frozen.Signal(syscall.SIGSTOP) // it fails only if the process has ended, which stalls the test
		<-time.After(entity.Lease * 3 / 2)
		_ = frozen.Signal(syscall.SIGCONT)
	}
	l.awaitProgress()
	stop()
	running.Wait()

	written := 0
	for key, ops := range l.histories {
		if written += len(ops); sim.Linearizable(ops) != nil {
			t.Errorf("the history of %s is not linearizable: %+v", key, ops)
		}
	}
	if stored := l.read(t.Context(), false); stored != written {
		t.Errorf("%d events were acknowledged, but the log has %d", written, stored)
	}
}

func moveOn(account, by int) client.Command {
	return client.Command{Kind: "accounts", Key: fmt.Sprint("a", account), Name: "move", Payload: client.Payload{Data: fmt.Appendf(nil, `{"By":%d}`, by)}}
}

func (l *transferLoad) startHandler(i int) {
	l.handlers[i] = exec.Command(os.Args[0])
	l.handlers[i].Env = append(os.Environ(), handlerAddr+"="+l.servers[i].addr)
	if err := l.handlers[i].Start(); err != nil {
		l.Fatal(err)
	}
}

func (l *transferLoad) killHandler(i int) {
	_ = l.handlers[i].Process.Kill()
	_ = l.handlers[i].Wait() // reports the signal
}

func (l *transferLoad) awaitProgress() {
	goal := l.completed.Load() + 60
	testkit.Eventually(l, "more transfers complete", func() bool { return l.completed.Load() >= goal })
}

// transfer sends transfers and single commands until ctx is done.
func (l *transferLoad) transfer(ctx context.Context, caller int) {
	for n := 0; ctx.Err() == nil; n++ {
		commands, amount := []client.Command{moveOn(testkit.Random.IntN(transferAccounts), 0)}, 1+testkit.Random.IntN(openingBalance)
		if n%3 > 0 {
			commands = []client.Command{moveOn(testkit.Random.IntN(transferAccounts), amount), moveOn(testkit.Random.IntN(transferAccounts), -amount)}
		}
		l.execute(caller, fmt.Sprint(caller, "-", n), commands...)
		l.completed.Add(1)
	}
}

// execute repeats a transaction or a single command until it is accepted or rejected, and records its events.
func (l *transferLoad) execute(caller int, id string, commands ...client.Command) {
	db, invoked := l.clients[caller%len(l.clients)], l.clock.Add(1)
	var result client.TransactionResult
	var err error
	for end := time.Now().Add(testkit.Timeout); ; {
		if len(commands) > 1 {
			result, err = db.Transact(l.Context(), client.Transaction{ID: id, Commands: commands})
		} else {
			var o client.Outcome
			commands[0].ID = id
			o, err = db.Execute(l.Context(), commands[0])
			result.Results = []client.CommandResult{{Revision: o.Revision}}
		}
		if err == nil || client.CodeOf(err) == client.CodeRejected {
			break
		}
		if time.Now().After(end) {
			l.Errorf("%s: %v", id, err)
			return
		}
		<-time.After(20 * time.Millisecond)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, returned := 0, l.clock.Add(1); err == nil && i < len(commands); i++ {
		key := commands[i].Key
		l.histories[key] = append(l.histories[key], sim.Operation{Client: caller, Kind: sim.Append, Count: 1, First: result.Results[i].Revision, Invoked: invoked, Returned: returned})
	}
}

// watchTable checks the total in the SQL table until ctx is done.
func (l *transferLoad) watchTable(ctx context.Context, table *sql.DB) {
	for ctx.Err() == nil {
		var total float64
		if err := table.QueryRow("select sum(earlier + amount) from balances").Scan(&total); err != nil || total != transferAccounts*openingBalance {
			l.Errorf("the table has the total %v (%v)", total, err)
			return
		}
		<-time.After(5 * time.Millisecond)
	}
}

// read checks that each event was decided on its account's balance, and that every commit leaves the total unchanged.
// It returns the number of events.
func (l *transferLoad) read(ctx context.Context, follow bool) (events int) {
	kind, balances, total := accounts(), map[string]int{}, 0
	for r, err := range l.db.Read(ctx, client.TopicScope(kind.Kind), client.ReadOptions{Follow: follow, CommitEnds: true}).All() {
		if ctx.Err() != nil {
			break
		}
		var m move
		if err == nil {
			m, err = kind.ReadEvent(r)
		}
		if err != nil {
			l.Error(err)
			break
		}
		key := strings.Clone(r.Key)
		if m.Before != balances[key] {
			l.Errorf("event %s was decided on the balance %d, but %s had %d", r.ID, m.Before, key, balances[key])
		}
		balances[key] += m.By
		if events, total = events+1, total+m.By; r.EndsCommit && total != transferAccounts*openingBalance {
			l.Errorf("the total is %d after offset %d", total, r.Offset)
		}
	}
	return events
}
