package main

import (
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/examples/bank/account"
)

// The optional commands of the handler scripts, and the event that cannot be folded.
type (
	depositEach struct {
		Amounts []int64 `json:"amounts"`
	}
	crash struct {
		In string `json:"in"`
	}
	crashed struct{}
)

// accounts is the example's account with the optional commands.
var accounts = func() *client.Entity[account.Account, any, any] {
	base := account.Entity
	e := &client.Entity[account.Account, any, any]{
		Kind: base.Kind, StateType: base.StateType, StateVersion: base.StateVersion, Decide: decide, Fold: fold,
		Commands: client.Commands[any]{"DepositEach": depositEach{}, "Crash": crash{}},
		Events:   client.Events[any]{"Crashed": {0: crashed{}}},
	}
	for name, command := range base.Commands {
		e.Commands[name] = command
	}
	for name, versions := range base.Events {
		e.Events[name] = client.Versions[any]{}
		for version, event := range versions {
			e.Events[name][version] = event
		}
	}
	return e
}()

func decide(a account.Account, command any, about *client.About) (d client.Decision[any], err error) {
	switch c := command.(type) {
	case depositEach:
		for _, amount := range c.Amounts {
			d.Events = append(d.Events, account.Deposited{Amount: amount})
		}
	case crash:
		if c.In == "decide" {
			panic("crash in decide")
		}
		d.Events = []any{account.Deposited{Amount: 1}, crashed{}}
	case account.Command:
		var base account.Decision
		base, err = account.Entity.Decide(a, c, about)
		d.Reply, d.Delete = base.Reply, base.Delete
		for _, e := range base.Events {
			d.Events = append(d.Events, e)
		}
	}
	return d, err
}

func fold(a account.Account, event any) account.Account {
	e, ok := event.(account.Event)
	if !ok {
		panic("crash in fold")
	}
	return account.Entity.Fold(a, e)
}
