// Command cosbench benchmarks a Chief of State server. Its components run as separate processes, as in a real
// deployment, and use only the Chief of State protocol.
//
//	cosbench handler ADDR                  runs minimal write and read handlers
//	cosbench proxy ADDR HANDLER            calls the write handler twice per command and stores nothing
//	cosbench commands ADDR [flags]         sends commands concurrently and prints the results as JSON
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

func main() {
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	if err := run(ctx, os.Args[1:]); err != nil {
		release()
		fmt.Fprintln(os.Stderr, "cosbench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) == 2 && args[0] == "handler":
		return serve(ctx, args[1], func(s *grpc.Server) {
			cospb.RegisterWriteSideHandlerServiceServer(s, echoHandler{})
			cospb.RegisterReadSideHandlerServiceServer(s, discardHandler{})
		})
	case len(args) == 3 && args[0] == "proxy":
		conn, err := dial(args[2])
		if err != nil {
			return err
		}
		defer conn.Close()
		return serve(ctx, args[1], func(s *grpc.Server) {
			cospb.RegisterChiefOfStateServiceServer(s, proxy{handler: cospb.NewWriteSideHandlerServiceClient(conn)})
		})
	case len(args) >= 2 && args[0] == "commands":
		return commands(ctx, args[1], args[2:])
	}
	return errors.New("usage: cosbench handler ADDR | proxy ADDR HANDLER | commands ADDR [flags]")
}

// commands runs the workload and prints the results.
func commands(ctx context.Context, addr string, args []string) error {
	l := load{addr: addr}
	set := flag.NewFlagSet("cosbench commands", flag.ContinueOnError)
	set.IntVar(&l.callers, "callers", 64, "number of concurrent callers")
	set.IntVar(&l.entities, "entities", 10_000, "number of entities to send commands to")
	set.DurationVar(&l.warmup, "warmup", time.Second, "warm-up time before measuring")
	set.DurationVar(&l.measure, "duration", 3*time.Second, "measurement duration")
	set.Int64Var(&l.count, "count", 0, "send this many `commands`, regardless of duration")
	if err := set.Parse(args); err != nil {
		return err
	}
	if l.callers < 1 || l.entities < l.callers || l.measure <= 0 {
		return errors.New("callers and duration must be positive, and entities must be at least callers")
	}
	r, err := l.run(ctx)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// serve runs a gRPC server until ctx is done.
func serve(ctx context.Context, addr string, register func(*grpc.Server)) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	register(s)
	defer context.AfterFunc(ctx, s.Stop)()
	fmt.Println("listening at", l.Addr())
	return s.Serve(l)
}

func dial(addr string) (*grpc.ClientConn, error) {
	return grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
}
