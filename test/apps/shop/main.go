// Command shop is the application of the restore runbook. It writes orders to Gesta and customers to PostgreSQL,
// receives the webhook, and checks a restored cluster against what it has written:
//
//	shop serve ADDR DATABASE   receives the webhook and the other commands at ADDR, until it is interrupted
//	shop ping ADDR             returns once the application is listening
//	shop start ADDR            starts writing, and returns once the backup covers some of the writes
//	shop await ADDR TIME       returns once the backup covers TIME
//	shop stop ADDR             stops writing
//	shop check ADDR [TIME]     checks a cluster that was restored to TIME, or to the latest state
//
// It connects to the cluster at GESTA_ADDR.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// timeout limits each command. It is shorter than the limit of the documentation test, so that the reason is reported.
const timeout = 100 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[0] == "serve":
		err = serve(ctx, args[1], args[2])
	case len(args) >= 2:
		err = call(ctx, args[1], args[0], strings.Join(args[2:], ""))
	default:
		err = errors.New("usage: shop serve|ping|start|await|stop|check ADDR [DATABASE|TIME]")
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "shop:", err)
		os.Exit(1)
	}
}

// serve runs the application until ctx is done.
func serve(ctx context.Context, addr, database string) error {
	db, err := pgxpool.New(ctx, database)
	if err != nil {
		return err
	}
	defer db.Close()
	s := &shop{db: db, keys: map[string]string{}}
	defer s.stopWriting()
	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", s.receive)
	mux.HandleFunc("POST /ping", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("POST /start", command(s.start))
	mux.Handle("POST /await", command(awaitBackup))
	mux.Handle("POST /stop", command(func(context.Context, time.Time) error { s.stopWriting(); return nil }))
	mux.Handle("POST /check", command(s.check))
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	if err := http.Serve(listener, mux); ctx.Err() == nil {
		return err
	}
	return nil
}

// command serves a command whose request body is a time or empty.
type command func(ctx context.Context, at time.Time) error

func (c command) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	var at time.Time
	body, err := io.ReadAll(r.Body)
	if err == nil && len(body) > 0 {
		at, err = time.Parse(time.RFC3339, string(body))
	}
	if err == nil {
		err = c(ctx, at)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
	}
}

// call sends a command to the running application, which may still be starting.
func call(ctx context.Context, addr, name, argument string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var response *http.Response
	err := eventually(ctx, func() (err error) {
		response, err = http.Post("http://"+addr+"/"+name, "text/plain", strings.NewReader(argument))
		return err
	})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	reason, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return errors.New(string(reason))
	}
	return err
}

// eventually repeats try until it succeeds. If ctx ends first, it returns the last error before that.
func eventually(ctx context.Context, try func() error) error {
	for err := try(); err != nil; {
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
		if next := try(); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return nil
}
