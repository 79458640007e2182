// Command run benchmarks Gesta against its targets and against other databases. After each part it updates the
// generated block of benchmarks.md, benchmarks.json and the charts. Parts that are not run keep their results from
// the JSON file. A part that fails or is interrupted is recorded with its partial results, and a failure does not
// prevent the next part from running.
//
// Every server listens on loopback, uses a temporary data directory, and is stopped by process ID. The command uses
// Gesta only through its binary.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// config holds the command-line flags.
type config struct {
	binary  string // path of the gesta binary
	tools   string // directory of the peers' servers
	dir     string // data directory, on the disk to be measured
	out     string // output directory
	pagila  string // path of Pagila's data
	rounds  int
	warmup  time.Duration
	measure time.Duration
	probe   time.Duration // duration of each half of a disk probe
	idle    time.Duration // wait before memory is measured
	streams int           // number of streams in the load workload
	peers   bool
	quick   bool
	large   bool // use 100 million events in the restart part

	only         string        // comma-separated parts to run; "" means all
	growEvents   uint64        // events in the growth benchmark
	growStreams  int           // streams in the growth benchmark
	growTime     time.Duration // time limit for growing the log
	filterEvents int
	failovers    int
	catchUp      int64 // MiB that a new node must copy
	entities     int   // entities that each receive one command
	delivered    int   // events delivered by subscriptions
	captured     int   // rows ingested by CDC
	rewritten    int   // MiB of log rewritten to delete events
	updates      int   // updates written to the compacted topic
	viewRows     int   // rows in the view
	viewEvents   int   // events in the log that SQL queries read

	conditionEvents int // events in the log that reads by tag and uniqueness checks search
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cfg, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err == nil {
		err = execute(ctx, cfg)
	}
	if err != nil {
		stop()
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parse(args []string) (config, error) {
	var c config
	set := flag.NewFlagSet("bench/run", flag.ContinueOnError)
	set.StringVar(&c.binary, "gesta", "bin/gesta", "gesta `binary` to measure")
	set.StringVar(&c.tools, "tools", "bin/bench", "`directory` that contains the other databases' server binaries")
	set.StringVar(&c.dir, "dir", "bin/bench", "data `directory`, on the disk to measure")
	set.StringVar(&c.out, "out", "docs", "output `directory` for benchmarks.md, .json and the charts; a quick run writes to bin/bench")
	set.StringVar(&c.only, "only", "", "comma-separated `parts` to measure: "+strings.Join(partNames(), ", ")+"; other parts keep their previous results")
	set.StringVar(&c.pagila, "pagila", "", "`file` for the pagila part: pagila-data.sql from github.com/devrimgunduz/pagila, optionally gzipped")
	set.IntVar(&c.rounds, "rounds", 5, "number of rounds")
	set.DurationVar(&c.warmup, "warmup", 700*time.Millisecond, "warm-up time before each measurement")
	set.DurationVar(&c.measure, "measure", 2500*time.Millisecond, "duration of each measurement")
	set.IntVar(&c.streams, "streams", 200_000, "number of 10-event streams in the stream load benchmark")
	set.Uint64Var(&c.growEvents, "grow-events", 20_000_000, "number of events in the growth benchmark")
	set.IntVar(&c.growStreams, "grow-streams", 2_000_000, "number of streams in the growth benchmark")
	set.DurationVar(&c.growTime, "grow-time", 10*time.Minute, "time limit for the growth benchmark")
	set.IntVar(&c.filterEvents, "filter-events", 1_000_000, "number of events in the filter benchmark, which selects one in 1,000")
	set.IntVar(&c.failovers, "failover-rounds", 20, "number of leader kills in the three-node failover benchmark")
	set.Int64Var(&c.catchUp, "catch-up", 2048, "`MiB` of log that a new node replicates in the catch-up benchmark")
	set.IntVar(&c.entities, "entities", 1_000_000, "number of entities that receive one command each")
	set.IntVar(&c.delivered, "delivered", 200_000, "number of events to deliver to tables, webhooks and consumer groups")
	set.IntVar(&c.captured, "captured", 100_000, "number of rows in the CDC benchmarks")
	set.IntVar(&c.rewritten, "rewritten", 1024, "`MiB` of log to rewrite in the retention benchmark")
	set.IntVar(&c.updates, "updates", 10_000_000, "number of updates in the compaction benchmark")
	set.IntVar(&c.viewRows, "view-rows", 1_000_000, "number of rows in the view benchmarks")
	set.IntVar(&c.viewEvents, "view-events", 5_000_000, "number of events in the view benchmarks, including one for each row")
	set.IntVar(&c.conditionEvents, "condition-events", 20_000_000, "number of events for the reads by tag and the uniqueness checks")
	set.BoolVar(&c.peers, "peers", true, "also measure the other databases")
	set.BoolVar(&c.large, "large", false, "run the restart part with 100 million events and the default segment size (needs 45 GB of disk)")
	set.BoolVar(&c.quick, "quick", false, "smoke test: run one short round")
	if err := set.Parse(args); err != nil {
		return c, err
	}
	c.probe, c.idle = 1500*time.Millisecond, 3*time.Second
	if c.quick {
		c.rounds, c.warmup, c.measure, c.probe, c.idle, c.streams = 1, 200*time.Millisecond, time.Second, 200*time.Millisecond, 500*time.Millisecond, 2_000
		c.growEvents, c.growStreams, c.filterEvents, c.failovers, c.catchUp, c.entities = 300_000, 30_000, 50_000, 1, 96, 2_000
		c.delivered, c.captured, c.rewritten, c.updates = 5_000, 5_000, 256, 100_000
		c.viewRows, c.viewEvents, c.conditionEvents = 5_000, 25_000, 20_000
		c.out = "bin/bench"
	}
	if c.rounds < 1 || c.measure <= 0 {
		return c, errors.New("the number of rounds and the amounts to measure must be positive")
	}
	for name := range strings.SplitSeq(c.only, ",") {
		if c.only != "" && !slices.Contains(partNames(), name) {
			return c, fmt.Errorf("unknown part %q; valid parts: %s", name, strings.Join(partNames(), ", "))
		}
	}
	return c, c.absolute()
}

// absolute makes the paths absolute, because servers run in other working directories.
func (c *config) absolute() (err error) {
	for _, path := range []*string{&c.binary, &c.tools, &c.dir, &c.out} {
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	return nil
}
