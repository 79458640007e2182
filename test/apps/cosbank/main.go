// Command cosbank is a sample Chief of State application for tests. It provides a write handler, a read side and a
// client, which run as separate processes as in a real deployment. It uses only the Chief of State protocol.
//
//	cosbank writeside ADDR                decides commands and folds events
//	cosbank readside ADDR FILE            appends one line per event to FILE
//	cosbank open|credit|debit ID AMOUNT   sends a command
//	cosbank get ID                        prints an account's state
//
// The last two connect to the address in COS (default 127.0.0.1:9000).
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "cosbank:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "writeside":
		return serve(args[1], func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, accounts{}) })
	case len(args) == 3 && args[0] == "readside":
		file, err := os.OpenFile(args[2], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer file.Close()
		return serve(args[1], func(s *grpc.Server) { cospb.RegisterReadSideHandlerServiceServer(s, statement{file: file}) })
	case len(args) == 2 && args[0] == "get":
		return call(args[1], "", 0)
	case len(args) == 3:
		amount, err := strconv.ParseUint(args[2], 10, 63)
		if err != nil {
			return err
		}
		return call(args[1], args[0], amount)
	}
	return errors.New("usage: cosbank writeside|readside|open|credit|debit|get …")
}

// serve runs a gRPC server until SIGINT or SIGTERM.
func serve(addr string, register func(*grpc.Server)) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	register(s)
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	defer context.AfterFunc(ctx, s.GracefulStop)()
	fmt.Println("listening at", l.Addr())
	return s.Serve(l)
}

// call sends a command, or gets the state if command is empty, and prints the result.
func call(id, command string, amount uint64) error {
	conn, err := grpc.NewClient(cmp.Or(os.Getenv("COS"), "127.0.0.1:9000"), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	client := cospb.NewChiefOfStateServiceClient(conn)
	var resp interface {
		GetState() *anypb.Any
		GetMeta() *cospb.MetaData
	}
	if command == "" {
		resp, err = client.GetState(ctx, &cospb.GetStateRequest{EntityId: id}, grpc.WaitForReady(true))
	} else {
		resp, err = client.ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: id, Command: pack(command, amount)}, grpc.WaitForReady(true))
	}
	if err != nil {
		return err
	}
	fmt.Printf("%s has %d at revision %d\n", resp.GetMeta().GetEntityId(), unpack(resp.GetState()), resp.GetMeta().GetRevisionNumber())
	return nil
}

// events maps each command to the event that it produces.
var events = map[string]string{"open": "AccountOpened", "credit": "AccountCredited", "debit": "AccountDebited"}

// pack returns a bank.v1 message with amount in field 1.
func pack(name string, amount uint64) *anypb.Any {
	m := &anypb.Any{TypeUrl: "type.googleapis.com/bank.v1." + name}
	if amount > 0 {
		m.Value = protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), amount)
	}
	return m
}

func unpack(m *anypb.Any) uint64 {
	_, _, n := protowire.ConsumeTag(m.GetValue())
	amount, _ := protowire.ConsumeVarint(m.GetValue()[max(n, 0):])
	return amount
}

// name returns the name of a bank.v1 message without its package.
func name(m *anypb.Any) string { return m.GetTypeUrl()[len("type.googleapis.com/bank.v1."):] }

// accounts is the write handler.
type accounts struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

// HandleCommand validates a command against the account. A zero credit or debit produces no event.
func (accounts) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	command, amount := name(q.GetCommand()), unpack(q.GetCommand())
	opened := q.GetPriorEventMeta().GetRevisionNumber() > 0
	switch {
	case command == "open" && opened:
		return nil, status.Error(codes.AlreadyExists, "account is already open")
	case command != "open" && !opened:
		return nil, status.Error(codes.NotFound, "account not found")
	case command == "debit" && amount > unpack(q.GetPriorState()):
		return nil, status.Errorf(codes.FailedPrecondition, "insufficient funds: balance is %d", unpack(q.GetPriorState()))
	case command != "open" && amount == 0:
		return &cospb.HandleCommandResponse{}, nil
	}
	return &cospb.HandleCommandResponse{Event: pack(events[command], amount)}, nil
}

// HandleEvent applies an event to the balance.
func (accounts) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	amount := unpack(q.GetEvent())
	switch name(q.GetEvent()) {
	case "AccountCredited":
		amount += unpack(q.GetPriorState())
	case "AccountDebited":
		amount = unpack(q.GetPriorState()) - amount
	}
	return &cospb.HandleEventResponse{ResultingState: pack("Account", amount)}, nil
}

// statement is a read side that logs events to a file.
type statement struct {
	cospb.UnimplementedReadSideHandlerServiceServer
	file *os.File
}

// HandleReadSide appends one line for the event.
func (s statement) HandleReadSide(_ context.Context, q *cospb.HandleReadSideRequest) (*cospb.HandleReadSideResponse, error) {
	_, err := fmt.Fprintf(s.file, "%s %d %s %d %d\n", q.GetMeta().GetEntityId(), q.GetMeta().GetRevisionNumber(), name(q.GetEvent()), unpack(q.GetEvent()), unpack(q.GetState()))
	return &cospb.HandleReadSideResponse{Successful: err == nil}, err
}
