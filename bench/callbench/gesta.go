package main

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

const accountsView = `{kind: view, name: accounts, topic: account, with_state: true,
	columns: {version: state.version, balance: state.balance}}`

// accounts stores its state with every event, as the PostgreSQL application does.
var accounts = &client.Entity[account, deposit, deposit]{
	Kind: "account", SnapshotEvery: 1,
	Decide: func(_ account, command deposit, _ *client.About) (client.Decision[deposit], error) {
		return client.Decision[deposit]{Events: []deposit{command}}, nil
	},
	Fold:     account.fold,
	Commands: client.Commands[deposit]{"Deposit": {}},
	Events:   client.Events[deposit]{"Deposited": {0: {}}},
}

// gestaStore implements store with entities and a view of their states.
type gestaStore struct{ db *client.Client }

// openGesta connects to the nodes, attaches the handler and creates the view.
func openGesta(ctx context.Context, addrs string) (store, error) {
	db, err := client.New(client.Options{Addrs: strings.Split(addrs, ","), Timeout: time.Minute})
	if err != nil {
		return nil, err
	}
	service := client.Service{Name: "callbench", Build: "1"}
	service.Kinds = append(service.Kinds, accounts)
	go func() {
		if err := db.Serve(ctx, service); err != nil {
			log.Fatal(err)
		}
	}()
	_, _, err = db.Apply(ctx, []client.Declarations{{Text: []byte(accountsView)}})
	return gestaStore{db}, err
}

func (s gestaStore) apply(ctx context.Context, _ int, changes []change) (err error) {
	commands := make([]client.Command, len(changes))
	for i, c := range changes {
		commands[i], err = accounts.Command(strconv.Itoa(c.id), deposit{c.amount, note})
		if err != nil {
			return err
		}
	}
	if len(commands) == 1 {
		_, err = s.db.Execute(ctx, commands[0])
	} else {
		_, err = s.db.Transact(ctx, client.Transaction{Commands: commands})
	}
	return err
}

func (s gestaStore) balance(ctx context.Context, _, id int) (int64, error) {
	return s.queryInt(ctx, "select balance from accounts where key = ?", strconv.Itoa(id))
}

func (s gestaStore) changes(ctx context.Context) (int64, error) {
	return s.queryInt(ctx, "select sum(version) from accounts")
}

func (s gestaStore) queryInt(ctx context.Context, sql string, params ...any) (int64, error) {
	r, err := s.db.Query(ctx, client.Query{SQL: sql, Params: params})
	if err != nil {
		return 0, err
	}
	if len(r.Rows) == 1 {
		if n, ok := r.Rows[0][0].(int64); ok {
			return n, nil
		}
	}
	return 0, fmt.Errorf("%s with %v returned %v, want one integer", sql, params, r.Rows)
}
