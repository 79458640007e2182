// Command callbench measures calls for the benchmark driver, which starts the servers and cannot link the Go client. It
// prints its results as lines of JSON.
//
//	callbench floor -addr ADDR -file PATH                   serves the gRPC floor, and prints "ready"
//	callbench appends -addr ADDR|-floor ADDR|-postgres URL  measures the appends of one caller
//	callbench production -addr ADDRS [-postgres URL] ...    measures commands, transactions and queries
//	callbench sustained -addr ADDRS                         measures queries, lag and memory during continuous writes
//	callbench leaders -addr ADDRS -kill-pid PID             measures commands while the leader changes
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"
)

// config holds the command-line flags.
type config struct {
	addr, floor, postgres, echo string
	leaderAddr, file            string
	relayPid, killPid           int
	round, rounds, accounts     int
	warmup, duration            time.Duration
}

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	commands := map[string]func(context.Context, config) error{
		"floor": serveFloor, "appends": measureAppends, "production": measureProduction,
		"sustained": measureSustained, "leaders": measureLeaderChanges,
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return errors.New("usage: callbench floor|appends|production|sustained|leaders [flags]")
	}
	var c config
	flag.StringVar(&c.addr, "addr", "", "comma-separated `addresses` of Gesta, or the listen address of the floor")
	flag.StringVar(&c.leaderAddr, "leader-addr", "", "`addresses` of a second cluster, starting with its leader")
	flag.StringVar(&c.floor, "floor", "", "`address` of the gRPC floor")
	flag.StringVar(&c.postgres, "postgres", "", "`URL` of a PostgreSQL database")
	flag.StringVar(&c.echo, "echo", "", "`address` of an echo server behind the relay")
	flag.StringVar(&c.file, "file", "", "`path` of the floor's file")
	flag.IntVar(&c.relayPid, "relay-pid", 0, "process `ID` of the relay")
	flag.IntVar(&c.killPid, "kill-pid", 0, "process `ID` of node "+nextLeader+", which the leaders command kills")
	flag.IntVar(&c.accounts, "accounts", 5000, "number of accounts")
	flag.IntVar(&c.round, "round", 1, "number of the round that the leaders command measures")
	flag.IntVar(&c.rounds, "rounds", 1, "number of rounds")
	flag.DurationVar(&c.warmup, "warmup", 0, "warm-up time of each measurement")
	flag.DurationVar(&c.duration, "duration", time.Second, "duration of each measurement")
	if err := flag.CommandLine.Parse(args[1:]); err != nil {
		return err
	}
	return commands[args[0]](ctx, c)
}
