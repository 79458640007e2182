// Command boxoffice sells tickets over HTTP. Its process also runs the entity and the consumer.
package main

import (
	"cmp"
	"context"
	_ "embed"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

//go:embed resources.yaml
var resources string

var service = client.Service{Name: "box-office", Kinds: []client.Kind{tickets}}

func main() {
	if err := run("127.0.0.1:" + cmp.Or(os.Getenv("PORT"), "8000")); err != nil {
		log.Fatal(err)
	}
}

// run serves until the process is interrupted, or the HTTP server fails.
func run(listen string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	db, err := client.Start(ctx, client.Options{}, service, client.WithResources(resources))
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.Consume(ctx, "receipts", sendReceipt, client.SubscribeOptions{}); err != nil {
		return err
	}

	server := &http.Server{Addr: listen, Handler: routes(db), ReadTimeout: 10 * time.Second}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		slog.Info("serving", "url", "http://"+listen)
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			return err
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		return server.Shutdown(context.Background()) // waits for the requests in progress
	})
	return group.Wait()
}
