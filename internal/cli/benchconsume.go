package cli

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/cli/bench"
)

type benchConsumeCmd struct {
	remote `embed:""`
	output `embed:""`

	Consumers int `name:"consumers" placeholder:"N" help:"Number of consumers, one connection each (default 8)."`
	InFlight  int `name:"in-flight" former:"in-hand" placeholder:"N" help:"Maximum number of events that each consumer processes concurrently (default 32)."`
	Streams   int `name:"streams" placeholder:"N" help:"Number of streams, with 10 events each; missing streams are created first (default 20,000)."`
	Size      int `name:"size" placeholder:"BYTES" help:"Payload size per event (default 256)."`
	Singles   int `name:"singles" placeholder:"N" help:"Number of events to append one at a time to measure delivery latency (default 500)."`
}

func (c *benchConsumeCmd) Run(a *app) error {
	if err := notNegative("consumers", c.Consumers, "in-flight", c.InFlight, "streams", c.Streams, "size", c.Size, "singles", c.Singles); err != nil {
		return err
	}
	return a.bench(c.remote, c.output, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Consume(a.ctx, bench.ConsumeConfig{
			Target: t, Consumers: c.Consumers, InFlight: c.InFlight, Streams: c.Streams, Size: c.Size, Singles: c.Singles,
		})
		return r, r.Verified, append([]string{"events/s", perSecond(r.EventsPerSecond)},
			append(latencies("single events", r.Latency),
				"events", thousands(r.Events)+" in "+fmt.Sprintf("%.1f s", r.Seconds),
				"verified", yesNo(r.Verified)+": each event was delivered once")...), err
	})
}
