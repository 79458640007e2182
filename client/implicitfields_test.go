package client

import (
	"slices"
	"testing"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// release6Entities answers transactions like release 0.6, which rejects their state versions.
type release6Entities struct {
	gestav1.UnimplementedEntitiesServer
	received chan *gestav1.TransactionCommand
}

func (e release6Entities) ExecuteStream(s gestav1.Entities_ExecuteStreamServer) error {
	for {
		in, err := s.Recv()
		if err != nil {
			return nil
		}
		for _, call := range in.GetCalls() {
			command := call.GetTransaction().GetCommands()[0]
			e.received <- command
			reply := &gestav1.ExecuteReply{CallId: call.GetCallId()}
			reply.Outcome = &gestav1.ExecuteReply_Transaction{Transaction: &gestav1.TransactResponse{}}
			if command.StateVersion != nil {
				unknown := &gestav1.Error{Code: "unsupported", Details: map[string]string{"field": "transaction.commands."}}
				reply.Outcome = &gestav1.ExecuteReply_Error{Error: unknown}
			}
			if err := s.Send(&gestav1.ExecuteStreamResponse{Replies: []*gestav1.ExecuteReply{reply}}); err != nil {
				return err
			}
		}
	}
}

func TestTransactionIsRepeatedWithoutOnlyItsStateVersions(t *testing.T) {
	server := release6Entities{received: make(chan *gestav1.TransactionCommand, 8)}
	c := newClient(t, Options{}, newFakeWith(t, func(g *grpc.Server) { gestav1.RegisterEntitiesServer(g, server) }))
	kind := counterKind(nil)
	c.build = newStartedBuild(c, Service{}, nil)
	command, err := kind.Command("k", add{1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.addLocalBuild([]Kind{kind}).remove()
	if _, err := c.Transact(t.Context(), Transaction{Commands: []Command{command}}); err != nil {
		t.Fatal(err)
	}
	close(server.received)
	var got [][2]bool
	for received := range server.received {
		got = append(got, [2]bool{received.GetStrict(), received.StateVersion != nil})
	}
	if want := [][2]bool{{true, true}, {true, false}}; !slices.Equal(got, want) {
		t.Errorf("the attempts had strict and state_version %v, want %v", got, want)
	}
}
