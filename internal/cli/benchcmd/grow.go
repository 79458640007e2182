package benchcmd

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/cli/bench"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type benchGrowCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Events      uint64        `name:"events" placeholder:"N" help:"Number of single-event commits (default 20,000,000)."`
	Streams     int           `name:"streams" placeholder:"N" help:"Number of streams to write to; later runs reuse them (default 2,000,000)."`
	Concurrency int           `name:"concurrency" placeholder:"N" help:"Number of concurrent writers; each waits for its acknowledgment (default 256)."`
	Size        int           `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	AtMost      time.Duration `name:"max-duration" placeholder:"DURATION" help:"Stop after this duration, even if not all events have been written."`
}

type benchFilterCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Events int `name:"events" placeholder:"N" help:"Number of events in the test data; those that do not exist yet are written first (default 1,000,000)."`
	Topics int `name:"topics" placeholder:"N" help:"Number of topics to distribute the events over; one in N events has the type and tag being searched for (default 1,000)."`
	Size   int `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	Rounds int `name:"rounds" placeholder:"N" help:"Number of times to repeat each read (default 5)."`
}

func (c *benchGrowCmd) Run(a *command.App) error {
	if err := notNegative("streams", c.Streams, "concurrency", c.Concurrency, "size", c.Size); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Grow(a.Ctx, bench.GrowConfig{Target: t, Events: c.Events, Streams: c.Streams, Concurrency: c.Concurrency, Size: c.Size, MaxDuration: c.AtMost})
		return r, r.Verified, append([]string{"events/s", display.PerSecond(r.EventsPerSecond),
			"after event 100,000", display.PerSecond(r.First) + fmt.Sprintf(" over %.1f s", r.Window),
			"at the end", display.PerSecond(r.Last) + fmt.Sprintf(" over %.1f s", r.Window)},
			append(latencies("commits", r.Latency),
				"events", display.Thousands(r.Events)+" in "+fmt.Sprintf("%.1f s", r.Seconds),
				"verified", fmt.Sprintf("%s: %s acknowledged, %s found in the topic, %s failed", yesNo(r.Verified), display.Thousands(r.Events), display.Thousands(r.Topic), display.Thousands(r.Failed)))...), err
	})
}

func (c *benchFilterCmd) Run(a *command.App) error {
	if err := notNegative("events", c.Events, "topics", c.Topics, "size", c.Size, "rounds", c.Rounds); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Filter(a.Ctx, bench.FilterConfig{Target: t, Events: c.Events, Topics: c.Topics, Size: c.Size, Rounds: c.Rounds})
		return r, r.Verified, []string{
			"everything", filteredReadText(r.All), "one type", filteredReadText(r.Type) + ratioText(r.ByType, "as fast"), "one tag", filteredReadText(r.Tag) + ratioText(r.ByTag, "as fast"),
			"one topic", filteredReadText(r.Topic) + ratioText(r.PerByte, "the cost per byte"),
			"verified", yesNo(r.Verified) + ": every read returned the expected events"}, err
	})
}

// filteredReadText describes the result of one filtered read of gesta bench filter.
func filteredReadText(p bench.ReadMeasurement) string {
	return fmt.Sprintf("%s in %.2f ms", display.Count(uint64(p.Events), "event"), median(p.Seconds)*1000)
}

// ratioText formats the median of ratios as a multiple of the baseline named by what.
func ratioText(ratios []float64, what string) string {
	return fmt.Sprintf(", %.2f × %s", median(ratios), what)
}

// median returns the median of v, or 0 if v is empty.
func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(v))[len(v)/2]
}
