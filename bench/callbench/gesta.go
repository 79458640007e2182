package main

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/client"
)

const accountsView = `{kind: view, name: accounts, topic: account, with_state: true,
	columns: {version: state.version, balance: state.balance}}`

var accounts = &client.Entity[account, deposit, deposit]{
	Kind: "account",
	Decide: func(_ account, command deposit, _ *client.About) (client.Decision[deposit], error) {
		return client.Decision[deposit]{Events: []deposit{command}}, nil
	},
	Fold:     account.fold,
	Commands: client.Commands[deposit]{"Deposit": {}},
	Events:   client.Events[deposit]{"Deposited": {0: {}}},
}

// gestaStore implements store with entities and a view of their states.
type gestaStore struct {
	db       *client.Client
	position string // includes the changes of the last checksum
}

// openGesta connects to the nodes, attaches the handler and creates the view.
func openGesta(ctx context.Context, addrs string) (*gestaStore, error) {
	db, err := client.New(client.Options{Addrs: strings.Split(addrs, ",")})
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
	return &gestaStore{db: db}, err
}

// openGestaBank opens and fills an empty cluster.
func openGestaBank(ctx context.Context, addrs, suffix string, accounts int) (*gestaStore, *bank, error) {
	s, err := openGesta(ctx, addrs)
	if err != nil {
		return nil, nil, err
	}
	b, err := openBank(ctx, s, suffix, accounts)
	return s, b, err
}

func (s *gestaStore) apply(ctx context.Context, _ int, changes []change) (err error) {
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

func (s *gestaStore) balance(ctx context.Context, _, id int) (int64, error) {
	return onlyInt(s.db.Query(ctx, balanceQuery(id, "")))
}

func (s *gestaStore) checksum(ctx context.Context) (int64, error) {
	r, err := s.db.Query(ctx, client.Query{SQL: "select sum(version * (cast(key as integer) + 1)) from accounts"})
	if err == nil {
		s.position = r.Position
	}
	return onlyInt(r, err)
}

// positionedStore passes a position with its queries, so they need not contact the leader.
type positionedStore struct{ *gestaStore }

func (s positionedStore) balance(ctx context.Context, _, id int) (int64, error) {
	return onlyInt(s.db.Query(ctx, balanceQuery(id, s.position)))
}

func balanceQuery(id int, after string) client.Query {
	return client.Query{SQL: "select balance from accounts where key = ?", Params: []any{strconv.Itoa(id)}, After: after}
}

func onlyInt(r *client.QueryResult, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	if len(r.Rows) == 1 {
		if n, ok := r.Rows[0][0].(int64); ok {
			return n, nil
		}
	}
	return 0, fmt.Errorf("a query returned %v, want one integer", r.Rows)
}
