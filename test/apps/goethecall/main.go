// Command goethecall is a Goethe client for documentation examples and manual testing:
//
//	goethecall produce TOPIC PAYLOAD
//	goethecall consume TOPIC CONSUMER [ID]
//
// It connects to GOETHE_SERVER (default localhost:1337). The consume command prints and acknowledges each event until
// it reaches the end of the topic.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "goethecall:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 3 || len(args) > 4 || args[0] != "produce" && args[0] != "consume" {
		return errors.New("usage: goethecall produce TOPIC PAYLOAD | consume TOPIC CONSUMER [ID]")
	}
	conn, err := grpc.NewClient(cmp.Or(os.Getenv("GOETHE_SERVER"), "localhost:1337"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	client, topic := goethepb.NewGoetheClient(conn), &goethepb.Topic{Id: args[1]}
	if args[0] == "produce" {
		e, err := client.Produce(ctx, &goethepb.Event{Topic: topic, Payload: []byte(args[2])})
		if err == nil {
			fmt.Println(e.GetId())
		}
		return err
	}
	from := &goethepb.Cursor{Topic: topic, Consumer: args[2]}
	if len(args) == 4 {
		from.CurrentEvent = &goethepb.Event{Id: args[3]}
	}
	return consume(ctx, client, from)
}

func consume(ctx context.Context, client goethepb.GoetheClient, cursor *goethepb.Cursor) error {
	stream, err := client.Consume(ctx)
	for err == nil {
		if err = stream.Send(cursor); err != nil {
			break
		}
		if cursor, err = stream.Recv(); err == nil {
			fmt.Printf("%s  %s\n", cursor.GetCurrentEvent().GetId(), cursor.GetCurrentEvent().GetPayload())
		}
	}
	if status.Code(err) == codes.ResourceExhausted { // end of the topic
		return nil
	}
	return err
}
