// Command consumer is the Go consumer of test/sdk/consume_test.go, which describes its behavior.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/gesta-db/gesta/client"
)

type note struct{ Text string }

func main() {
	if err := run(context.Background(), os.Getenv("NAME"), os.Getenv("RESOURCES")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, name, resources string) error {
	notes := &client.Entity[note, note, note]{
		Kind:     name,
		Commands: client.Commands[note]{"Write": note{}},
		Events:   client.Events[note]{"Written": {0: note{}}},
		Decide: func(_ note, command note, _ *client.About) (client.Decision[note], error) {
			return client.Decision[note]{Events: []note{command}}, nil
		},
		Fold: func(_, event note) note { return event },
	}
	service := client.Service{Name: name, Kinds: []client.Kind{notes}}
	db, err := client.Start(ctx, client.Options{Timeout: 2 * time.Minute}, service, client.WithResources(resources))
	if err != nil {
		return err
	}
	defer db.Close()

	closing := make(chan struct{})
	defer close(closing)
	handle := func(ctx context.Context, d *client.Delivery) error {
		fmt.Println("key", d.IdempotencyKey)
		if d.Type != "Last" {
			return nil
		}
		<-closing
		time.Sleep(500 * time.Millisecond)
		_, err := notes.Send(ctx, db, "last", note{"done"}, "")
		return err
	}
	for _, other := range []string{"missing", "hook"} {
		if e, ok := errors.AsType[*client.Error](db.Consume(ctx, other, handle, client.SubscribeOptions{})); ok {
			fmt.Println(other, e.Code)
		}
	}
	checking, cancel := context.WithCancel(ctx)
	err = db.Consume(checking, name, handle, client.SubscribeOptions{Concurrency: 4})
	cancel() // must not stop the consumer
	if err != nil {
		return err
	}
	fmt.Println("consuming")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
