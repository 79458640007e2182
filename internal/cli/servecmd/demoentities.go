package servecmd

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/demo"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// In the entities part of the demo, each of demoCallers clients sends demoCommands commands to demoAccounts accounts.
const (
	demoCallers  = 16
	demoCommands = 250
	demoAccounts = 4
)

// attach attaches the account handler, which runs in this process until the demo ends.
func (d *demoRun) attach() error {
	ctx, stop := context.WithCancel(context.Background())
	attached, served := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		served <- d.server.Serve(ctx, client.Service{Name: "demo", Kinds: []client.Kind{demo.Accounts}, OnAttach: func(string) {
			select {
			case attached <- struct{}{}:
			default: // the handler reattached
			}
		}})
	}()
	d.detach = func() {
		stop()
		<-served
	}
	select {
	case <-attached:
	case err := <-served:
		served <- nil
		return err
	case <-d.Ctx.Done():
		return d.Ctx.Err()
	}
	d.step("Attach a handler", "two Go functions, decide and fold, for entity kind %s", demo.Accounts.Kind)
	return nil
}

// commandTally counts the outcomes of commands.
type commandTally struct {
	mu                 sync.Mutex
	accepted, rejected int
	err                error
}

// add counts the outcome of one command. An error other than a rejection is kept in t.err.
func (t *commandTally) add(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.accepted++
	case client.RejectionOf(err) != nil:
		t.rejected++
	default:
		t.err = err
	}
}

// sendCommands sends commands from many clients concurrently. Each account processes its commands one at a time.
func (d *demoRun) sendCommands() error {
	started := time.Now()
	var tally commandTally
	var all sync.WaitGroup
	for caller := range demoCallers {
		all.Go(func() {
			for n := range demoCommands {
				key := "a-" + strconv.Itoa((caller+n)%demoAccounts)
				amount := int64((caller*7+n*13)%40 - 20)
				var command any = demo.Deposit{Amount: amount + 1}
				if amount < 0 {
					command = demo.Withdraw{Amount: -amount}
				}
				_, err := demo.Accounts.Send(d.Ctx, d.server, key, command, "")
				tally.add(err)
			}
		})
	}
	all.Wait()
	if tally.err != nil {
		return tally.err
	}
	elapsed := time.Since(started)
	d.step("Send commands", "%s in %s, %s: %s accepted, %s rejected", display.Thousands(demoCallers*demoCommands), display.SecondsText(elapsed),
		display.Rate(demoCallers*demoCommands, elapsed), display.Thousands(uint64(tally.accepted)), display.Thousands(uint64(tally.rejected)))
	return d.checkAccounts(tally.accepted)
}

// checkAccounts verifies that each accepted command produced one event, and shows an account's current and past
// balance.
func (d *demoRun) checkAccounts(accepted int) error {
	events := 0
	for i := range demoAccounts {
		_, revision, err := demo.Accounts.State(d.Ctx, d.server, "a-"+strconv.Itoa(i))
		if err != nil {
			return err
		}
		events += int(revision)
	}
	if events != accepted {
		return errs.New(errs.Internal, "demo check failed: the accounts have %d events, but %d commands were accepted; expected one event per command", events, accepted)
	}
	now, last, err := demo.Accounts.State(d.Ctx, d.server, "a-1")
	if err != nil {
		return err
	}
	then, _, err := demo.Accounts.State(d.Ctx, d.server, "a-1", client.AtRevision(last/2))
	if err != nil {
		return err
	}
	d.step("Query an entity", "account a-1 has a balance of %d at revision %d, and had %d at revision %d", now.Balance, last, then.Balance, last/2)
	return nil
}
