package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/bench/floor"
	"github.com/gesta-db/gesta/client"
)

func serveFloor(_ context.Context, c config) error {
	server, err := floor.Create(c.file)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.addr)
	if err != nil {
		return err
	}
	fmt.Println("ready")
	return server.Serve(l)
}

// measureAppends is the Go counterpart of the appends in sdk/python/bench.
func measureAppends(ctx context.Context, c config) error {
	op, err := newAppender(ctx, c)
	if err != nil {
		return err
	}
	r, err := repeat(ctx, 1, c.warmup, c.duration, op)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// newAppender connects to the selected system, and returns an operation that appends an event to one stream.
func newAppender(ctx context.Context, c config) (operation, error) {
	key := client.NewID()
	data, err := json.Marshal(deposit{1, note})
	if err != nil {
		return nil, err
	}
	switch {
	case c.floor != "":
		stream, err := floor.Dial(ctx, c.floor, floor.Append)
		return func(context.Context, int) error {
			_, err := stream.Call(data)
			return err
		}, err
	case c.postgres != "":
		conn, err := pgx.Connect(ctx, c.postgres)
		version := 0
		return func(ctx context.Context, _ int) error {
			version++
			_, err := conn.Exec(ctx, insertEvent, key, version, data)
			return err
		}, err
	}
	db, err := client.New(client.Options{Addrs: []string{c.addr}})
	return func(ctx context.Context, _ int) error {
		events := []client.Event{{Type: "Deposited", Data: data}}
		_, err := db.Append(ctx, client.Append{Topic: "appends", Key: key, Events: events})
		return err
	}, err
}
