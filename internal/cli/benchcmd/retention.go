package benchcmd

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/cli/bench"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type benchRetentionCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Events uint64 `name:"events" placeholder:"N" help:"Number of events, written in commits of 100 (default 10,000,000)."`
	Size   int    `name:"size" placeholder:"BYTES" help:"Payload size per event (default 100)."`
	MiB    int    `name:"mib" placeholder:"N" help:"Size limit of the topic's retention policy in MiB; with --dir, the MiB of log to rewrite (default 1024)."`
	Dir    string `name:"dir" placeholder:"DIR" help:"Measure segment rewrites on an embedded server, in a temporary directory under DIR, instead of measuring retention on the server at --addr."`
}

// Help returns the detailed help for gesta bench keep.
func (benchRetentionCmd) Help() string {
	return `By default, the command measures retention on the server at --addr. It sets a size limit (--mib) on the topic bench-keep,
appends events to it, and reports the append rate and the peak size of the log.

With --dir, it measures compaction and erasure instead, on an embedded server whose temporary directory is removed afterward. Both
work by rewriting log segments. The command reports how fast segments are rewritten compared with a plain file copy, and how much this
slows concurrent appends. It also erases a stream that is stored in a single segment, and reports how many segments were rewritten.
Finally, it updates 10,000 keys many times, compacts them ("keep: newest"), and reports the size of the log.`
}

func (c *benchRetentionCmd) Run(a *command.App) error {
	if err := notNegative("size", c.Size, "mib", c.MiB); err != nil {
		return err
	}
	if c.Dir != "" {
		return c.runEmbedded(a)
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Retention(a.Ctx, bench.RetentionConfig{Target: t, Events: c.Events, Size: c.Size, MiB: c.MiB})
		return r, r.Verified, []string{
			"events/s", display.PerSecond(r.EventsPerSecond),
			"events", fmt.Sprintf("%s in %.1f s; %s retained", display.Thousands(r.Events), r.Seconds, display.Thousands(r.RemainingEvents)),
			"log", fmt.Sprintf("%s peak, with a limit of %s; the last minute of writes (%s) is always retained", display.BytesText(r.PeakBytes), display.BytesText(r.LimitBytes), display.BytesText(r.BytesPerMinute)),
			"verified", fmt.Sprintf("%s: %s failed", yesNo(r.Verified), display.Thousands(r.Failed))}, err
	})
}

// runEmbedded runs the segment rewrite benchmark on an embedded server.
func (c *benchRetentionCmd) runEmbedded(a *command.App) error {
	r, err := bench.RetentionDisk(a.Ctx, bench.RetentionDiskConfig{Open: openNode, Dir: c.Dir, MiB: c.MiB, Updates: c.Events, Size: c.Size})
	if err != nil {
		return err
	}
	var details []string
	for i, one := range r.Rounds {
		details = append(details, fmt.Sprintf("round %d", i+1), fmt.Sprintf("%.0f MiB/s rewritten (%.2f × file copy); concurrent appends %s/s (%.2f × baseline), p99 %.2f ms (%.2f × baseline)",
			one.Rewrite, ratio(one.Rewrite, one.Copy), display.PerSecond(one.ConcurrentAppends), ratio(one.ConcurrentAppends, one.Appends), one.ConcurrentP99, ratio(one.ConcurrentP99, one.AppendsP99)))
	}
	return printBench(a, c.OutputFlag, r, r.Verified, append(details,
		"one erasure", fmt.Sprintf("%d of %s rewritten", r.Touched, display.Count(uint64(r.Segments), "segment")),
		"compaction", fmt.Sprintf("%s for %s retained after %s; the log uses %s (%.1f × the live data) and opens in %.0f ms",
			display.Count(uint64(r.Events), "event"), display.Count(uint64(r.Keys), "key"), display.Count(r.Updates, "update"), display.BytesText(r.RemainingBytes), ratio(float64(r.RemainingBytes), float64(r.NewestBytes)), r.OpenMs),
		"verified", yesNo(r.Verified)))
}

// ratio returns v/to, or 0 if to is 0.
func ratio(v, to float64) float64 {
	if to == 0 {
		return 0
	}
	return v / to
}
