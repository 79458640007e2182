package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"

	"github.com/gesta-db/gesta/client"
)

func open() *client.Client {
	c, err := client.New(client.Options{Addrs: []string{client.DefaultAddr}})
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func Example() {
	ctx := context.Background()
	c, err := client.New(client.Options{Addrs: []string{"127.0.0.1:7070"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.Append(ctx, client.Append{
		Topic: "orders", Key: "42", Expect: client.None(),
		Events: []client.Event{{Type: "OrderPlaced", Data: []byte(`{"total":12}`)}},
	})
	if err != nil {
		log.Fatal(err)
	}
	for e, err := range c.Read(ctx, client.StreamScope("orders", "42"), client.ReadOptions{}).All() {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Revision, e.Type, string(e.Data))
	}
}

// This example serves an entity, sends it a command, and queries a view of its states.
func ExampleStart() {
	type Money struct {
		Cents int64 `json:"cents"`
	}
	accounts := &client.Entity[Money, Money, Money]{
		Kind: "account", StateVersion: 1,
		Commands: client.Commands[Money]{"Deposit": {}},
		Events:   client.Events[Money]{"Deposited": {0: {}}},
		Decide: func(_, deposit Money, _ *client.About) (client.Decision[Money], error) {
			return client.Decision[Money]{Events: []Money{deposit}}, nil
		},
		Fold: func(balance, deposit Money) Money { return Money{balance.Cents + deposit.Cents} },
	}
	const view = "{kind: view, name: balances, topic: account, with_state: true, columns: [cents]}"

	ctx := context.Background()
	service := client.Service{Name: "bank", Kinds: []client.Kind{accounts}}
	db, err := client.Start(ctx, client.Options{}, service, client.WithResources(view))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if _, err := accounts.Send(ctx, db, "ann", Money{100}, ""); err != nil {
		log.Fatal(err)
	}
	result, err := db.Query(ctx, client.Query{SQL: "select key, cents from balances"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.Rows)
}

// This example uses optimistic concurrency control: it appends at the revision that it read, and retries after a
// conflict.
func ExampleClient_Append_conflict() {
	ctx := context.Background()
	c := open()
	defer c.Close()
	for {
		head, err := c.Head(ctx, "accounts", "ann")
		if err != nil {
			log.Fatal(err)
		}
		res, err := c.Append(ctx, client.Append{
			Topic: "accounts", Key: "ann", Expect: client.Revision(head.Revision),
			Events: []client.Event{{Type: "Withdrawn", Data: []byte(`{"amount":5}`)}},
		})
		if client.CodeOf(err) == client.CodeConflict {
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("written at revision", res.Streams[0].LastRevision)
		return
	}
}

// This example updates two streams atomically.
func ExampleClient_Commit() {
	c := open()
	defer c.Close()
	res, err := c.Commit(context.Background(), []client.Append{
		{Topic: "accounts", Key: "ann", Events: []client.Event{{Type: "Withdrawn", Data: []byte(`{"amount":5}`)}}},
		{Topic: "accounts", Key: "bob", Events: []client.Event{{Type: "Deposited", Data: []byte(`{"amount":5}`)}}},
	}, client.CommandID("transfer-77"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.Streams[0].LastRevision, res.Streams[1].LastRevision, res.Repeated)
}

// This example pipelines many commits, which keep their order within each stream.
func ExampleClient_Start() {
	ctx := context.Background()
	c := open()
	defer c.Close()
	var started []*client.Pending
	for i := range 1000 {
		started = append(started, c.Start(ctx, []client.Append{{
			Topic: "readings", Key: "sensor-1", Events: []client.Event{{Type: "Read", Data: fmt.Appendf(nil, `{"n":%d}`, i)}},
		}}))
	}
	for _, p := range started {
		if _, err := p.Wait(ctx); err != nil {
			log.Fatal(err)
		}
	}
}

// This example follows a topic. A projection stores the position with its results, so that it can resume after a
// restart.
func ExampleClient_Read_follow() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	c := open()
	defer c.Close()
	from := "start" // or "pos:" + the stored position
	r := c.Read(ctx, client.TopicScope("orders"), client.ReadOptions{
		From: from, Follow: true, OnLive: func() { fmt.Println("caught up") },
	})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) {
			return
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Key, e.Type, "resume from", r.Position())
	}
}

// This example maintains a read model in PostgreSQL. Its position is in a table created with
//
//	create table progress (name text primary key, position text not null);
//	insert into progress values ('orders', '');
func ExampleClient_Project() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	c := open()
	defer c.Close()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL")) // with the driver github.com/jackc/pgx/v5/stdlib
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	err = c.Project(ctx, client.TopicScope("orders"), client.Projection{
		DB:       db,
		Position: `select position from progress where name = 'orders'`,
		Advance:  `update progress set position = $1 where name = 'orders' and position = $2`,
		Apply: func(ctx context.Context, tx *sql.Tx, events []*client.Recorded) error {
			for _, e := range events {
				_, err := tx.ExecContext(ctx, `insert into history values ($1, $2, $3)`, e.Key, e.Type, e.RecordedTime)
				if err != nil {
					return err
				}
			}
			return nil
		},
	}, client.ReadOptions{Follow: true})
	if err != nil {
		log.Fatal(err)
	}
}

// This example reads the ten newest events of a stream.
func ExampleClient_Read_backwards() {
	c := open()
	defer c.Close()
	r := c.Read(context.Background(), client.StreamScope("orders", "42"), client.ReadOptions{Backwards: true, Limit: 10})
	for e, err := range r.All() {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Revision, e.RecordedTime, e.Type)
	}
}

// This example handles an error according to its code.
func ExampleError() {
	c := open()
	defer c.Close()
	_, err := c.Append(context.Background(), client.Append{Topic: "orders", Key: "42", Expect: client.Revision(7)})
	var e *client.Error
	switch {
	case errors.As(err, &e) && e.Code == client.CodeConflict:
		fmt.Println("conflict: the stream is at revision", e.Details["actual_revision"])
	case errors.As(err, &e) && e.Code == client.CodeUnknownOutcome:
		fmt.Println("outcome unknown: retry with the same IDs")
	}
}
