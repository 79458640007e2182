// Command tickets runs the handlers of the ticket shop. The domain logic is in package shop, and README.md shows
// how to use it.
//
// The program connects to the server in GESTA_ADDR.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/examples/tickets/shop"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "tickets:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 || args[0] != "serve" {
		return errors.New("usage: tickets serve")
	}
	options := client.Options{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	c, err := client.Start(ctx, options, client.Service{Name: "tickets", Kinds: shop.Kinds})
	if err != nil {
		return err
	}
	<-ctx.Done()
	return c.Close()
}
