// Command search finds accounts by owner. "serve" maintains a table of accounts in accounts.db, and "find" queries it.
//
// It is an example of a read model. The subscription account-search delivers each event with the resulting state, at
// least once and in order, so the table stays correct after any crash. The program connects to the server in
// GESTA_ADDR.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	_ "modernc.org/sqlite"

	"github.com/gesta-db/gesta/client"
)

const table = `create table if not exists accounts
	(key text primary key, restart integer, revision integer, owner text, balance integer)`

// write ignores duplicates, which can arrive even after later events. A closed account therefore keeps its row, without
// an owner.
const write = `insert into accounts values (?, ?, ?, ?, ?) on conflict do update
	set restart = excluded.restart, revision = excluded.revision, owner = excluded.owner, balance = excluded.balance
	where (excluded.restart, excluded.revision) > (restart, revision)`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	db, err := sql.Open("sqlite", "accounts.db?_pragma=busy_timeout(5000)")
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.ExecContext(ctx, table); err != nil {
		return err
	}
	switch {
	case len(args) == 1 && args[0] == "serve":
		return serve(ctx, db)
	case len(args) == 2 && args[0] == "find":
		return find(ctx, db, args[1])
	}
	return errors.New("usage: search serve | find OWNER")
}

// serve writes a row for each event. The event is acknowledged when the callback returns.
func serve(ctx context.Context, db *sql.DB) error {
	var addrs []string
	if a := os.Getenv("GESTA_ADDR"); a != "" {
		addrs = strings.Split(a, ",")
	}
	c, err := client.New(client.Options{Addrs: addrs})
	if err != nil {
		return err
	}
	defer c.Close()
	fmt.Println("projecting accounts into accounts.db")
	return c.Subscribe(ctx, "account-search", func(ctx context.Context, d *client.Delivery) error {
		var account struct {
			Owner   *string
			Balance *int64
		}
		if d.State != nil { // nil for a closed account
			if err := d.State.Into(&account); err != nil {
				return err
			}
		}
		_, err := db.ExecContext(ctx, write, d.Key, d.Restart, d.Revision, account.Owner, account.Balance)
		return err
	}, client.SubscribeOptions{})
}

func find(ctx context.Context, db *sql.DB, owner string) error {
	const query = `select key, owner, balance from accounts where instr(lower(owner), lower(?)) order by key`
	rows, err := db.QueryContext(ctx, query, owner)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var key, owner string
		var balance int64
		if err := rows.Scan(&key, &owner, &balance); err != nil {
			return err
		}
		fmt.Println(key, owner, balance)
	}
	return rows.Err()
}
