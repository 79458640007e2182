//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/client"
)

// step is a part of an installation's life. An interrupted step can be run again.
type step struct {
	name string
	run  func(*installation, context.Context) error
}

var steps = []step{
	{"load", (*installation).load},
	{"views", (*installation).buildViews},
	{"start", (*installation).deployFirstBuild},
	{"backup", (*installation).backUp},
	{"expire", (*installation).expire},
	{"erase", (*installation).erase},
	{"index", (*installation).addIndex},
	{"deploy", (*installation).deploySecondBuild},
	{"restart", (*installation).restart},
	{"join", (*installation).join},
	{"verify", (*installation).verify},
}

const (
	// Each account has its events in two commits, which are half of the log apart.
	passes          = 2
	eventsPerPass   = 5
	loadedBalance   = passes*eventsPerPass - 1
	erasures        = 100
	searchedHistory = accountFields + ", history: true, search: [name]"

	// The last digit of an account's number is its caller, or one of these.
	untouchedDigit = 8
	erasedDigit    = 9
)

// load stores a position for each row, and then the accounts. It skips the events that the topics already have.
func (in *installation) load(ctx context.Context) error {
	resume := func(topic string, count, eventsEach int, generate func(int) client.Append) error {
		t, err := in.first.Topic(ctx, topic)
		if err != nil && client.CodeOf(err) != client.CodeNotFound {
			return err
		}
		done := int(t.Events) / eventsEach
		return in.first.load(ctx, count-done, trucks, func(i int) client.Append { return generate(done + i) })
	}
	if err := resume("position", in.rows, 1, position); err != nil {
		return err
	}
	return resume("account", passes*in.rows, eventsPerPass, func(i int) client.Append {
		pass, number := i/in.rows, i%in.rows
		a := opened(number)
		if pass > 0 {
			a.Events = nil
		}
		for len(a.Events) < eventsPerPass {
			next := saved("account", number, `{"balance":%d}`, pass*eventsPerPass+len(a.Events))
			a.Events = append(a.Events, next.Events...)
		}
		return a
	})
}

func (in *installation) buildViews(ctx context.Context) error {
	if err := in.first.applyView(ctx, "positions", positionFields); err != nil {
		return err
	}
	return in.first.applyView(ctx, "accounts", searchedHistory)
}

func (in *installation) deployFirstBuild(ctx context.Context) error {
	if err := in.deploy(ctx, "1", "email, balance"); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		c, err := in.first.Constraints(ctx, "email")
		return len(c) == 1 && c[0].State == "valid", err
	})
}

func (in *installation) deploySecondBuild(ctx context.Context) error {
	return in.deploy(ctx, "2", "email, balance, name")
}

// deploy starts a build with a unique constraint and a view of states, and then stops the previous build.
func (in *installation) deploy(ctx context.Context, build, columns string) error {
	resources := fmt.Sprintf(`{kind: topic, name: account, writers: handler}
---
{kind: unique, name: email, topic: account, value: state.email}
---
{kind: view, name: balances, topic: account, with_state: true, columns: [%s]}`, columns)
	app, err := client.Start(ctx, in.first.options(), service(build), client.WithResources(resources))
	if err != nil {
		return err
	}
	in.serving.Lock()
	previous := in.app
	in.app = app
	in.serving.Unlock()
	if previous == nil {
		return nil
	}
	return previous.Close()
}

func (in *installation) backUp(ctx context.Context) error { return in.first.applyBackup(ctx) }

func (in *installation) expire(ctx context.Context) error {
	t, err := in.first.Topic(ctx, "position")
	if err != nil {
		return err
	}
	if t.Events == uint64(in.rows) {
		if err := in.first.expire(ctx, "position", in.rows/10); err != nil {
			return err
		}
	}
	return expect(ctx, in.first.Client, trucks, "select count(*) from positions")
}

// erase erases accounts that are spread evenly over the log.
func (in *installation) erase(ctx context.Context) error {
	var keys []string
	for i := range erasures {
		keys = append(keys, key(in.rows/erasures*i+erasedDigit))
	}
	if err := in.first.erase(ctx, "account", client.EraseOptions{}, keys...); err != nil {
		return err
	}
	return in.first.awaitBackup(ctx)
}

func (in *installation) addIndex(ctx context.Context) error {
	if err := in.first.applyView(ctx, "accounts", searchedHistory+", indexes: [[email]]"); err != nil {
		return err
	}
	return in.first.awaitIndex(ctx, "select key from accounts where email = ''")
}

// restart holds the callers back until the node is ready, and ends when a command and its lookups have succeeded.
func (in *installation) restart(ctx context.Context) error {
	in.serving.Lock()
	in.first.stop()
	err := in.first.start(ctx, in.first)
	in.serving.Unlock()
	if err != nil {
		return err
	}
	return in.use(ctx, callers)
}

// join sends lookups to the second node from the moment that it is ready, until it has built its views.
func (in *installation) join(ctx context.Context) error {
	if err := in.second.start(ctx, in.first); err != nil {
		return err
	}
	in.traffic.add(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		k := key(rand.N(in.rows/10)*10 + untouchedDigit)
		return expect(ctx, in.second.Client, loadedBalance, "select balance from accounts where key = ?", k)
	})
	return in.second.awaitViews(ctx, "")
}

// verify checks the views of the running nodes, and the constraint.
func (in *installation) verify(ctx context.Context) error {
	var failures []error
	for _, n := range []*node{in.first, in.second} {
		if n.process == nil {
			continue
		}
		failures = append(failures,
			expect(ctx, n.Client, in.rows-erasures, "select count(*) from accounts"),
			expect(ctx, n.Client, in.rows-erasures, "select count(*) from balances"),
			expect(ctx, n.Client, 0, "select count(*) from accounts_history where key = ?", key(erasedDigit)),
			expect(ctx, n.Client, 1, "select count(*) from accounts_search('first0 last0')"))
	}
	taken := fmt.Sprintf("user%d@example.com", untouchedDigit)
	if _, err := send(ctx, in.app, "duplicate", deposit{Email: taken}); client.RejectionOf(err) == nil {
		failures = append(failures, fmt.Errorf("a duplicate value was not rejected: %v", err))
	}
	return errors.Join(failures...)
}
