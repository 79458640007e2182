// Command embedded counts votes with an embedded Gesta node, so it needs no server. Each run casts the given votes and
// prints the new counts.
//
// A vote is on stable storage before it is printed. Only one process can use the data directory at a time.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
)

// Count is the state of a poll option, Vote is its command, and Voted is the resulting event.
type (
	Count struct{ Votes int }
	Vote  struct{ By string }
	Voted struct{ By string }
)

var poll = &client.Entity[Count, Vote, Voted]{
	Kind: "poll",
	Decide: func(c Count, v Vote, _ *client.About) (client.Decision[Voted], error) {
		if v.By == "" {
			return client.Decision[Voted]{}, client.Reject("nobody", "a voter name is required")
		}
		return client.Decision[Voted]{Events: []Voted{{v.By}}, Reply: c.Votes + 1}, nil
	},
	Fold: func(c Count, _ Voted) Count {
		c.Votes++
		return c
	},
	Commands: client.Commands[Vote]{"Vote": {}},
	Events:   client.Events[Voted]{"Voted": {0: {}}},

	StateVersion: 1,
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, "poll-data", os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "embedded:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, data string, votes []string, out io.Writer) (err error) {
	n, err := gesta.Open(ctx, gesta.Options{Data: data})
	if err != nil {
		return err
	}
	defer func() {
		if closed := n.Close(context.Background()); err == nil {
			err = closed
		}
	}()
	db, err := n.Start(ctx, client.Service{Name: "poll", Kinds: []client.Kind{poll}})
	if err != nil {
		return err
	}
	for _, name := range votes {
		got, err := poll.Send(ctx, db, name, Vote{By: "me"}, "")
		if err != nil {
			return err
		}
		var count int
		if err := got.Reply.Into(&count); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s: %d\n", name, count)
	}
	return nil
}
