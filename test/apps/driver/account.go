package main

import (
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/examples/bank/account"
)

// The optional commands of the handler scripts, and their events.
type (
	depositEach struct {
		Amounts []int64 `json:"amounts"`
	}
	annotate struct {
		Note   string                     `json:"note.text"`
		Labels map[string]string          `json:"labels"`
		Limits map[string]account.Deposit `json:"limits"`
		Lines  []account.Deposit          `json:"lines"`
	}
	crash struct {
		In string `json:"in"`
	}
	transfer struct {
		To     string `json:"to"`
		Amount int64  `json:"amount"`
	}
	transferFailed client.ActionFailure
	schedule       struct {
		Name        string `json:"name"`
		AfterMillis int64  `json:"after_ms"`
		Amount      int64  `json:"amount"`
		To          string `json:"to"`
	}
	unschedule struct {
		Names []string `json:"names"`
	}

	crashed          struct{} // cannot be folded
	transferReturned struct {
		To   string `json:"to"`
		Code string `json:"code"`
	}
	scheduled struct {
		Name string `json:"name"`
	}
	unscheduled scheduled
)

// accounts is the example's account with the optional commands.
var accounts = func() *client.Entity[account.Account, any, any] {
	base := account.Entity
	e := &client.Entity[account.Account, any, any]{
		Kind: base.Kind, StateType: base.StateType, StateVersion: base.StateVersion, Decide: decide, Fold: fold,
		Sends: []string{base.Kind},
		Commands: client.Commands[any]{
			"DepositEach": depositEach{}, "Crash": crash{}, "Annotate": annotate{},
			"Transfer": transfer{}, "TransferFailed": transferFailed{}, "Schedule": schedule{}, "Unschedule": unschedule{},
		},
		Events: client.Events[any]{
			"Crashed": {0: crashed{}}, "TransferReturned": {0: transferReturned{}}, "Scheduled": {0: scheduled{}}, "Unscheduled": {0: unscheduled{}},
		},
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
	case annotate:
		d.Reply = c.Note
	case crash:
		if c.In == "decide" {
			panic("crash in decide")
		}
		d.Events = []any{account.Deposited{Amount: 1}, crashed{}}
	case transfer:
		d, err = decide(a, account.Withdraw{Amount: c.Amount}, about)
		deposit := client.Send(account.Kind, c.To, "Deposit", account.Deposit{Amount: c.Amount})
		d.Reply, d.Actions = nil, []client.Action{deposit.OnFailure("TransferFailed").With("from", about.Key)}
	case transferFailed:
		d.Events = []any{transferReturned{To: c.Key, Code: c.Code}}
	case schedule:
		timer := client.Timer(c.Name, about.Received.Add(time.Duration(c.AfterMillis)*time.Millisecond), "Deposit", account.Deposit{Amount: c.Amount})
		if c.To != "" {
			timer = timer.To(account.Kind, c.To)
		}
		d.Events, d.Actions = []any{scheduled{c.Name}}, []client.Action{timer}
	case unschedule:
		for _, name := range c.Names {
			d.Events, d.Actions = append(d.Events, unscheduled{name}), append(d.Actions, client.Cancel(name))
		}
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
	switch e := event.(type) {
	case crashed:
		panic("crash in fold")
	case account.Event:
		return account.Entity.Fold(a, e)
	}
	return a
}
