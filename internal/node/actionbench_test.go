package node

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// BenchmarkActions compares plain commands with commands that each send one action, end to end over loopback: client,
// server, handler, log and fsync. It runs b.N of each, and waits until every action's command is committed. The target for
// the ratio of the rates is 0.35.
func BenchmarkActions(b *testing.B) {
	c := DefaultConfig()
	c.Data, c.GRPC, c.HTTP = b.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.TuneMemory()
	n, err := Start(b.Context(), c)
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close(b.Context())
	cl, err := client.New(client.Options{Addrs: []string{n.Addr()}, Timeout: 10 * time.Minute})
	if err != nil {
		b.Fatal(err)
	}
	defer cl.Close()

	type command struct{ To string }
	type added struct{}
	counter := func(kind string, sends ...string) client.Kind {
		return &client.Entity[int, command, added]{
			Kind: kind, Sends: sends, Commands: client.Commands[command]{"Add": command{}}, Events: client.Events[added]{"Added": {0: added{}}},
			Fold: func(sum int, _ added) int { return sum + 1 },
			Decide: func(_ int, c command, _ *client.About) (d client.Decision[added], err error) {
				if d.Events = []added{{}}; c.To != "" {
					d.Actions = []client.Action{client.Send("target", c.To, "Add", command{})}
				}
				return d, nil
			},
		}
	}
	ctx, stop := context.WithCancel(b.Context())
	attached, served := make(chan struct{}), make(chan error)
	go func() {
		onAttach := sync.OnceFunc(func() { close(attached) })
		served <- cl.Serve(ctx, client.Service{Name: "bench", Kinds: []client.Kind{counter("source", "target"), counter("target")}, OnAttach: func(string) { onAttach() }})
	}()
	select {
	case <-attached:
	case err := <-served:
		b.Fatal(err)
	}
	defer func() { stop(); <-served }()

	const callers, entities = 256, 10_000
	rate := func(commands int, sends bool) float64 {
		var next atomic.Int64
		var wg sync.WaitGroup
		began := time.Now()
		for range callers {
			wg.Go(func() {
				for i := next.Add(1); i <= int64(commands); i = next.Add(1) {
					key, data := fmt.Sprint(i%entities), []byte(`{}`)
					if sends {
						data = fmt.Appendf(nil, `{"To":%q}`, key)
					}
					if _, err := cl.Execute(ctx, client.Command{Kind: "source", Key: key, Name: "Add", Payload: client.Payload{Data: data}}); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
		if err := cl.WaitForSubscription(ctx, "@actions.target", ""); err != nil {
			b.Fatal(err)
		}
		return float64(commands) / time.Since(began).Seconds()
	}
	rate(min(b.N, 2*entities), true) // warms the caches
	b.ResetTimer()
	plain, sending := rate(b.N, false), rate(b.N, true)
	b.ReportMetric(plain, "plain/s")
	b.ReportMetric(sending, "sending/s")
	b.ReportMetric(sending/plain, "ratio")
}
