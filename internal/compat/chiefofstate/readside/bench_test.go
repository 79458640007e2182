package readside

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testkit"
)

// countingHandler is a trivial read handler.
type countingHandler struct {
	cospb.UnimplementedReadSideHandlerServiceServer
	events atomic.Int64
}

func (c *countingHandler) HandleReadSide(context.Context, *cospb.HandleReadSideRequest) (*cospb.HandleReadSideResponse, error) {
	c.events.Add(1)
	return &cospb.HandleReadSideResponse{Successful: true}, nil
}

// BenchmarkSixteenTags measures a read side catching up, with the handler and node on one machine. It also reports CPU
// time per event.
func BenchmarkSixteenTags(b *testing.B) {
	const entities, together = 64, 50
	h := &countingHandler{}
	at, _ := serve(b, func(s *grpc.Server) { cospb.RegisterReadSideHandlerServiceServer(s, h) })
	d := deploy(b, 16, Definition{ID: "reads", Handler: at, Enabled: true}) // starts paused
	var sent sync.WaitGroup
	each := b.N/entities/together + 1
	for i := range entities {
		entity := inTag(i%16, i)
		sent.Go(func() {
			for range each {
				d.send(entity, fmt.Sprintf("%d events", together))
			}
		})
	}
	sent.Wait()
	d.offsets("reads")
	all := int64(entities * each * together)
	before, began := cpuTime(), time.Now()
	b.ResetTimer()
	if _, err := d.manager().ResumeReadSide(b.Context(), &cospb.ResumeReadSideRequest{ReadSideId: "reads"}); err != nil {
		b.Fatal(err)
	}
	testkit.Eventually(b, "all events have arrived", func() bool { return h.events.Load() >= all })
	b.StopTimer()
	b.ReportMetric(float64(all)/time.Since(began).Seconds(), "events/s")
	b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(all), "µs-cpu/event")
}

// inTag returns an entity ID that maps to the given tag out of 16.
func inTag(tag, number int) string {
	for i := 0; ; i++ {
		if id := fmt.Sprintf("entity-%d-%d", number, i); subscription.LaneOf([]byte(id), 16) == tag {
			return id
		}
	}
}

// cpuTime returns the CPU time used by this process.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
