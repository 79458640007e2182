package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	maxCallers = 64
	// catchUpTimeout limits the wait for a view that has fallen behind.
	catchUpTimeout = 2 * time.Minute
)

// note pads an event to about 220 bytes.
var note = strings.Repeat("x", 200)

// deposit is the command and the event of an account. A negative amount is a withdrawal.
type deposit struct {
	Amount int64  `json:"amount"`
	Note   string `json:"note"`
}

// account is the state of an account.
type account struct {
	Version int64 `json:"version"`
	Balance int64 `json:"balance"`
}

func (a account) fold(e deposit) account { return account{a.Version + 1, a.Balance + e.Amount} }

// change is a deposit to one account.
type change struct {
	id     int
	amount int64
}

// store is a database of accounts.
type store interface {
	// apply makes the changes atomically. They are sorted by account.
	apply(ctx context.Context, caller int, changes []change) error
	// balance returns a balance that reflects all acknowledged changes.
	balance(ctx context.Context, caller, id int) (int64, error)
	// checksum adds the account's number plus one for each stored change, so that a duplicate does not hide a loss.
	checksum(ctx context.Context) (int64, error)
}

// bank runs the workloads against a store, and verifies it against the acknowledged changes.
type bank struct {
	store
	suffix       string        // of its results' names
	acknowledged *atomic.Int64 // a checksum
	balances     []atomic.Int64
}

// openBank fills an empty store.
func openBank(ctx context.Context, s store, suffix string, accounts int) (*bank, error) {
	b := &bank{s, suffix, new(atomic.Int64), make([]atomic.Int64, accounts)}
	return b, b.prime(ctx)
}

// through returns a bank that accesses the same accounts in another way.
func (b *bank) through(s store, suffix string) *bank {
	return &bank{s, suffix, b.acknowledged, b.balances}
}

func (b *bank) write(ctx context.Context, caller int, changes ...change) error {
	if err := b.apply(ctx, caller, changes); err != nil {
		return err
	}
	for _, c := range changes {
		b.acknowledged.Add(int64(c.id) + 1)
		b.balances[c.id].Add(c.amount)
	}
	return nil
}

// prime sends a command to every account, so that all of them exist and are in memory.
func (b *bank) prime(ctx context.Context) error {
	var g errgroup.Group
	for caller := range maxCallers {
		g.Go(func() error {
			for id := caller; id < len(b.balances); id += maxCallers {
				if err := b.write(ctx, caller, change{id, int64(id)}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return b.verify(ctx)
}

func (b *bank) command(ctx context.Context, caller int) error {
	return b.write(ctx, caller, change{rand.IntN(len(b.balances)), 1})
}

func (b *bank) transfer(ctx context.Context, caller int) error {
	n := len(b.balances)
	one := rand.IntN(n)
	other := (one + 1 + rand.IntN(n-1)) % n
	return b.write(ctx, caller, change{min(one, other), 1}, change{max(one, other), -1})
}

func (b *bank) query(ctx context.Context, caller int) error {
	id := rand.IntN(len(b.balances))
	got, err := b.balance(ctx, caller, id)
	if want := b.balances[id].Load(); err == nil && got != want {
		return fmt.Errorf("the balance of account %d is %d, want %d", id, got, want)
	}
	return err
}

// queryDuringCommands runs one caller's queries while all other callers send commands.
func (b *bank) queryDuringCommands(ctx context.Context, warmup, duration time.Duration) (queries, commands result, err error) {
	const writers = maxCallers - 1
	query := func(ctx context.Context, _ int) error {
		id := rand.IntN(len(b.balances))
		least := b.balances[id].Load()
		got, err := b.balance(ctx, writers, id)
		most := b.balances[id].Load() + writers // each may have an unacknowledged deposit
		if err == nil && (got < least || got > most) {
			return fmt.Errorf("the balance of account %d is %d, want %d to %d", id, got, least, most)
		}
		return err
	}
	var g errgroup.Group
	g.Go(func() (err error) {
		commands, err = repeat(ctx, writers, warmup, duration, b.command)
		return err
	})
	g.Go(func() (err error) {
		queries, err = repeat(ctx, 1, warmup, duration, query)
		return err
	})
	err = g.Wait()
	return queries, commands, err
}

// verify checks that every acknowledged change was stored once. It also waits for Gesta's view, which would otherwise
// catch up during the next measurement.
func (b *bank) verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	stored, err := b.checksum(ctx)
	if want := b.acknowledged.Load(); err == nil && stored != want {
		return fmt.Errorf("the checksum of the stored changes is %d, want %d", stored, want)
	}
	return err
}
