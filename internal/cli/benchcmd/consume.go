package benchcmd

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/cli/bench"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type benchConsumeCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Consumers int `name:"consumers" placeholder:"N" help:"Number of consumers, one connection each (default 8)."`
	InFlight  int `name:"in-flight" placeholder:"N" help:"Maximum number of events that each consumer processes concurrently (default 32)."`
	Streams   int `name:"streams" placeholder:"N" help:"Number of streams, with 10 events each; missing streams are created first (default 20,000)."`
	Size      int `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	Singles   int `name:"singles" placeholder:"N" help:"Number of events to append one at a time to measure delivery latency (default 500)."`
}

func (c *benchConsumeCmd) Run(a *command.App) error {
	if err := notNegative("consumers", c.Consumers, "in-flight", c.InFlight, "streams", c.Streams, "size", c.Size, "singles", c.Singles); err != nil {
		return err
	}
	return runBench(a, c.Remote, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Consume(a.Ctx, bench.ConsumeConfig{
			Target: t, Consumers: c.Consumers, InFlight: c.InFlight, Streams: c.Streams, Size: c.Size, Singles: c.Singles,
		})
		return r, r.Verified, append([]string{"events/s", display.PerSecond(r.EventsPerSecond)},
			append(latencies("single events", r.Latency),
				"events", display.Thousands(r.Events)+" in "+fmt.Sprintf("%.1f s", r.Seconds),
				"verified", yesNo(r.Verified)+": each event was delivered once")...), err
	})
}
