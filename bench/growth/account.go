//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"time"

	"github.com/gesta-db/gesta/client"
)

// account is the state of an entity, and its event.
type account struct {
	Email   string `json:"email,omitempty"`
	Name    string `json:"name,omitempty"`
	Balance int    `json:"balance"`
}

type deposit struct {
	Amount      int           `json:"amount"`
	Email       string        `json:"email,omitempty"`
	RemindAfter time.Duration `json:"remind_after,omitempty"`
}

var accounts = &client.Entity[account, deposit, account]{
	Kind: "account",
	Decide: func(a account, d deposit, about *client.About) (client.Decision[account], error) {
		e := account{Email: d.Email, Balance: a.Balance + d.Amount}
		decision := client.Decision[account]{Events: []account{e}, Reply: e}
		if d.RemindAfter > 0 {
			decision.Actions = []client.Action{client.Timer("reminder", about.Received.Add(d.RemindAfter), "Deposit", deposit{})}
		}
		return decision, nil
	},
	Fold: func(a, e account) account {
		return account{cmp.Or(e.Email, a.Email), cmp.Or(e.Name, a.Name), e.Balance}
	},
	Commands: client.Commands[deposit]{"Deposit": {}},
	Events:   client.Events[account]{"Saved": {0: {}}},
	Sends:    []string{"account"},
}

func service(build string) client.Service {
	warnings := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return client.Service{Name: "bank", Build: build, Kinds: []client.Kind{accounts}, Logger: warnings}
}

// opened returns the first event of an account. Names are in no order, and have two of 60,000 words.
func opened(i int) client.Append {
	return saved("account", i, `{"email":"user%d@example.com","name":"first%d last%d","balance":0}`,
		i, i*7919%10007, i*104729%50021)
}

const accountFields = "topic: account, columns: {email: data.email, name: data.name, balance: data.balance}"

// send deposits into an account, and returns its balance.
func send(ctx context.Context, c *client.Client, key string, d deposit) (int, error) {
	outcome, err := accounts.Send(ctx, c, key, d, "")
	if err != nil {
		return 0, err
	}
	var reply account
	err = json.Unmarshal(outcome.Reply.Data, &reply)
	return reply.Balance, err
}
