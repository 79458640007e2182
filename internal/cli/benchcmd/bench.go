package benchcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/bench"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// BenchCmd is "gesta bench".
type BenchCmd struct {
	Append   benchAppendCmd    `cmd:"" name:"append" help:"Measure append throughput and latency, then verify the events in the log."`
	Execute  benchExecuteCmd   `cmd:"" name:"execute" help:"Measure entity command throughput and latency, compared with plain appends."`
	Read     benchReadCmd      `cmd:"" name:"read" help:"Measure the throughput of one reader scanning a shard."`
	Consume  benchConsumeCmd   `cmd:"" name:"consume" help:"Measure consumer group throughput and delivery latency."`
	Load     benchLoadCmd      `cmd:"" name:"load" help:"Measure the latency of reading random uncached streams."`
	Grow     benchGrowCmd      `cmd:"" name:"grow" help:"Measure how append throughput changes as the log grows."`
	Keep     benchRetentionCmd `cmd:"" name:"keep" help:"Measure retention, compaction and erasure under a sustained write load."`
	Filter   benchFilterCmd    `cmd:"" name:"filter" help:"Compare reads filtered by type, tag or topic with a full scan."`
	SSE      benchSSECmd       `cmd:"" name:"sse" help:"Measure the cost of many idle server-sent events (SSE) connections."`
	Failover benchFailoverCmd  `cmd:"" name:"failover" help:"Measure failover time by repeatedly killing the leader of a three-node cluster."`
	Disk     benchDiskCmd      `cmd:"" name:"disk" help:"Measure a disk's fsync rate and write throughput."`
}

// Help returns the detailed help for gesta bench.
func (BenchCmd) Help() string {
	return `Benchmarks write to topics whose names start with "bench" and do not delete them afterward. The exit code is 1 if the result
fails verification.`
}

type benchAppendCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Topic       string        `name:"topic" placeholder:"TOPIC" help:"Topic to write to (default bench)."`
	Concurrency int           `name:"concurrency" placeholder:"N" help:"Number of concurrent writers; each waits for its acknowledgments (default 256, or 1 with --batch)."`
	Size        int           `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	Payload     []byte        `name:"payload" type:"filecontent" placeholder:"FILE" help:"File to use as the payload of every event (default: random bytes)."`
	Batch       int           `name:"batch" placeholder:"N" help:"Number of events per commit (default 1)."`
	InFlight    int           `name:"in-flight" placeholder:"N" help:"Maximum number of unacknowledged commits per writer (default 1, or 8 with --batch)."`
	Streams     int           `name:"streams" placeholder:"N" help:"Number of streams to write to (default 100,000)."`
	Partitions  int           `name:"partitions" placeholder:"N" help:"Number of topic partitions. Runs with different partition counts write to different topics (default 1)."`
	Duration    time.Duration `name:"duration" placeholder:"DURATION" help:"Duration of the measurement (default 10s)."`
	Warmup      time.Duration `name:"warmup" default:"2s" placeholder:"DURATION" help:"Warm-up time before the measurement (default 2s)."`
	Expect      bool          `name:"expect" help:"Set the expected revision on every append (optimistic concurrency control)."`
	NoVerify    bool          `name:"no-verify" help:"Skip reading the events back for verification."`
}

type benchExecuteCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Concurrency int           `name:"concurrency" placeholder:"N" help:"Number of concurrent clients; each waits for its reply (default 256)."`
	Entities    int           `name:"entities" placeholder:"N" help:"Number of entities to send commands to (default 10,000)."`
	Size        int           `name:"size" placeholder:"BYTES" help:"Payload size of each command and its event (default 256)."`
	Duration    time.Duration `name:"duration" placeholder:"DURATION" help:"Duration of the measurement (default 10s)."`
	Warmup      time.Duration `name:"warmup" default:"2s" placeholder:"DURATION" help:"Warm-up time before the measurement (default 2s)."`
	Transact    int           `name:"transact" placeholder:"N" help:"Send transactions, each with commands for N random entities. The rate counts commands, and the latency is that of a transaction."`
	Once        bool          `name:"once" help:"Send exactly one command to each entity, ignoring --duration."`
	Cold        int           `name:"cold" placeholder:"EVENTS" help:"Measure how long it takes to load uncached entity states: create 20 entities with this many events each, then load their states at random past revisions."`
	NoHandler   bool          `name:"no-handler" help:"Do not attach the built-in handler; use one that runs in another process."`
	InProcess   string        `name:"in-process" placeholder:"DIR" type:"path" help:"Benchmark an embedded node that uses this data directory."`
	NoAppends   bool          `name:"no-appends" help:"Skip the comparison with plain appends."`
}

type benchReadCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Shard uint32 `name:"shard" default:"1" placeholder:"N" help:"Shard to read (default 1)."`
	Limit uint64 `name:"limit" placeholder:"N" help:"Stop after N events."`
	Reuse bool   `name:"reuse" help:"Decode each event into the memory of the previous one."`
}

type benchLoadCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Streams     int           `name:"streams" placeholder:"N" help:"Number of streams to choose from; missing streams are created first (default 200,000)."`
	Events      int           `name:"events" placeholder:"N" help:"Number of events per stream (default 10)."`
	Size        int           `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	Concurrency int           `name:"concurrency" placeholder:"N" help:"Number of concurrent readers (default 1)."`
	Duration    time.Duration `name:"duration" placeholder:"DURATION" help:"Duration of the measurement (default 10s)."`
}

type benchSSECmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	HTTP     string        `name:"http" default:"127.0.0.1:7080" placeholder:"HOST:PORT" help:"HTTP address of the server (default 127.0.0.1:7080)."`
	Readers  int           `name:"readers" placeholder:"N" help:"Number of SSE streams, one connection each (default 1,000)."`
	Duration time.Duration `name:"duration" placeholder:"DURATION" help:"Duration of the idle measurement (default 10s)."`
}

type benchDiskCmd struct {
	command.OutputFlag `embed:""`

	Dir       string        `name:"dir" default:"." placeholder:"DIR" help:"Directory on the disk to measure (default: the current directory)."`
	FileBytes int64         `name:"file-bytes" placeholder:"BYTES" help:"Size of the test file (default 64 MiB, the size of a segment)."`
	Duration  time.Duration `name:"duration" placeholder:"DURATION" help:"Duration of each of the two measurements (default 3s)."`
}

func (c *benchAppendCmd) Run(a *command.App) error {
	if err := notNegative("concurrency", c.Concurrency, "size", c.Size, "batch", c.Batch, "in-flight", c.InFlight, "streams", c.Streams, "partitions", c.Partitions); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Append(a.Ctx, bench.AppendConfig{Target: t, Topic: c.Topic, Concurrency: c.Concurrency, Size: c.Size, Payload: c.Payload, Batch: c.Batch, InFlight: c.InFlight,
			Streams: c.Streams, Partitions: c.Partitions, Duration: c.Duration, Warmup: warmup(c.Warmup), Expect: c.Expect, NoVerify: c.NoVerify})
		return r, r.Verified || c.NoVerify && r.Failed == 0, append(
			[]string{"events/s", display.PerSecond(r.EventsPerSecond), "MiB/s", fmt.Sprintf("%.1f", r.MiBPerSecond)},
			append(latencies("commits", r.Latency),
				"events", display.Thousands(r.Events)+" in "+fmt.Sprintf("%.1f s", r.Seconds),
				"verified", verifiedAppends(r, c.NoVerify))...), err
	})
}

func (c *benchExecuteCmd) Run(a *command.App) error {
	if err := notNegative("concurrency", c.Concurrency, "entities", c.Entities, "size", c.Size, "cold", c.Cold, "transact", c.Transact); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Execute(a.Ctx, bench.ExecuteConfig{Target: t, Concurrency: c.Concurrency, Entities: c.Entities, Size: c.Size, Duration: c.Duration,
			Warmup: warmup(c.Warmup), Transact: c.Transact, Once: c.Once, Cold: c.Cold, NoHandler: c.NoHandler, InProcess: c.InProcess, Open: openNode, NoAppends: c.NoAppends})
		what := "commands"
		if c.Cold > 0 {
			what = "loads"
		}
		details := append([]string{what + "/s", display.PerSecond(r.CommandsPerSecond)}, latencies(what, r.Latency)...)
		if r.Appends > 0 {
			details = append(details, "plain appends/s", fmt.Sprintf("%s (commands reach %.0f %% of this rate)", display.PerSecond(r.Appends), 100*r.Share))
		}
		return r, r.Verified, append(details, what, display.Thousands(r.Commands)+" in "+fmt.Sprintf("%.1f s", r.Seconds), "verified", verifiedCommands(r)), err
	})
}

// verifiedCommands describes the outcome of verifying a command benchmark.
func verifiedCommands(r bench.ExecuteResult) string {
	text := fmt.Sprintf("%s: %s acknowledged, %s events found", yesNo(r.Verified), display.Thousands(r.Acknowledged), display.Thousands(r.Found))
	if r.Failed > 0 {
		text += fmt.Sprintf("; %s failed, first error: %s", display.Count(r.Failed, "command"), r.FirstError)
	}
	return text
}

// warmup converts the --warmup flag for package bench, where 0 selects the default and a negative value disables it.
func warmup(d time.Duration) time.Duration {
	if d == 0 {
		return -1
	}
	return d
}

// verifiedAppends describes the outcome of reading back a benchmark's events. skipped is true with --no-verify.
func verifiedAppends(r bench.AppendResult, skipped bool) string {
	text := fmt.Sprintf("%s: %s acknowledged, %s read back, %s duplicated", yesNo(r.Verified), display.Thousands(r.Acknowledged), display.Thousands(r.Found), display.Thousands(r.Duplicates))
	if skipped {
		text = "skipped"
	}
	if r.Failed > 0 {
		text += fmt.Sprintf("; %s failed, first error: %s", display.Count(r.Failed, "commit"), r.FirstError)
	}
	return text
}

func (c *benchReadCmd) Run(a *command.App) error {
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Read(a.Ctx, bench.ReadConfig{Target: t, Shard: c.Shard, Limit: c.Limit, Reuse: c.Reuse})
		return r, r.Verified, []string{
			"events/s", display.PerSecond(r.EventsPerSecond), "MiB/s", fmt.Sprintf("%.1f", r.MiBPerSecond), "first event", fmt.Sprintf("%.2f ms", r.FirstMs),
			"events", display.Thousands(r.Events) + " in " + fmt.Sprintf("%.1f s", r.Seconds),
			"verified", yesNo(r.Verified) + ": " + offsetsRead(r.Skipped)}, err
	})
}

// offsetsRead describes whether the read benchmark saw every offset.
func offsetsRead(skipped uint64) string {
	if skipped == 0 {
		return "offsets are contiguous"
	}
	return fmt.Sprintf("offsets are increasing; %s are used by internal records", display.Thousands(skipped))
}

func (c *benchLoadCmd) Run(a *command.App) error {
	if err := notNegative("streams", c.Streams, "events", c.Events, "size", c.Size, "concurrency", c.Concurrency); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Load(a.Ctx, bench.LoadConfig{Target: t, Streams: c.Streams, Events: c.Events, Size: c.Size, Concurrency: c.Concurrency, Duration: c.Duration})
		return r, r.Verified, append(
			[]string{"streams/s", display.PerSecond(r.StreamsPerSecond), "events/s", display.PerSecond(r.EventsPerSecond)},
			append(latencies("loads", r.Latency),
				"loads", display.Thousands(r.Loads)+" in "+fmt.Sprintf("%.1f s", r.Seconds),
				"verified", yesNo(r.Verified)+": every stream was complete and in order")...), err
	})
}

func (c *benchSSECmd) Run(a *command.App) error {
	if err := notNegative("readers", c.Readers); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.SSE(a.Ctx, bench.SSEConfig{Target: t, HTTP: c.HTTP, Readers: c.Readers, Duration: c.Duration})
		return r, r.Verified, []string{
			"followers", display.Thousands(uint64(r.Readers)) + fmt.Sprintf(", all connected after %.2f s", r.OpenSeconds),
			"memory", fmt.Sprintf("%.1f MiB added, %.1f MiB total", r.MemoryMiB, r.ServerMiB),
			"CPU", fmt.Sprintf("%.2f %% of one core while idle", r.CPUPercent),
			"fan-out latency", fmt.Sprintf("%.1f ms", r.DeliverMs),
			"verified", yesNo(r.Verified) + ": every follower received the event"}, err
	})
}

func (c *benchDiskCmd) Run(a *command.App) error {
	r, err := bench.Disk(a.Ctx, bench.DiskConfig{Dir: c.Dir, FileBytes: c.FileBytes, Duration: c.Duration})
	if err != nil {
		return err
	}
	return printBench(a, c.OutputFlag, r, r.Verified, append(
		[]string{"fdatasync/s", display.PerSecond(r.SyncsPerSecond) + ", each after a 4 KiB write to a zero-filled file", "fill+write", fmt.Sprintf("%.0f MiB/s, including zero-fill and fsync", r.FillMiBPerSec)},
		append(latencies("syncs", r.Latency), "verified", yesNo(r.Verified)+": read back")...))
}

// openNode starts an embedded node with the default settings.
func openNode(ctx context.Context, dir string) (bench.Node, error) {
	return gesta.Open(ctx, gesta.Options{Data: dir})
}

// runBench runs a benchmark against a server, shows its progress, and prints the result.
func runBench(a *command.App, r command.Remote, o command.OutputFlag, run func(bench.Target) (result any, verified bool, details []string, err error)) error {
	options, err := a.ClientOptions(r)
	if err != nil {
		return err
	}
	p := command.StartProgress(a.Env, "", "")
	result, verified, details, err := run(bench.Target{Client: options, Progress: func(phase bench.Phase, done, total uint64) {
		p.SetPhase(string(phase), int64(done), command.FractionOf(int64(done), total))
	}})
	p.Finish()
	if err != nil {
		return err
	}
	return printBench(a, o, result, verified, details)
}

// printBench prints result as JSON, or details as name and value pairs. It returns an error unless verified is true.
func printBench(a *command.App, o command.OutputFlag, result any, verified bool, details []string) error {
	var err error
	if o.JSON() {
		err = a.PrintJSON(result)
	} else {
		err = a.PrintDetails(o, details...)
	}
	if err == nil && !verified {
		err = errs.New(errs.Internal, "benchmark result failed verification: events were missing or wrong; see the verified field in the output")
	}
	return err
}

// latencies returns the name and value pairs that describe a latency distribution.
func latencies(what string, l bench.Latency) []string {
	return []string{"latency of " + what, fmt.Sprintf("p50 %.2f ms, p90 %.2f ms, p99 %.2f ms, p99.9 %.2f ms, max %.2f ms", l.P50, l.P90, l.P99, l.P999, l.Max)}
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "NO"
}

// notNegative takes alternating flag names and int values, and returns an error for the first negative value.
func notNegative(pairs ...any) error {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1].(int) < 0 {
			return errs.New(errs.Invalid, "--%s must not be negative", pairs[i]).With("field", pairs[i].(string))
		}
	}
	return nil
}
