// Package bench implements the benchmarks behind gesta bench. They measure a running server through the public client,
// and the disk beneath it. The package returns results and prints nothing. Each benchmark is a function with a Config
// and a Result type; start reading at [Append].
//
// Benchmarks verify that the measured work was really done, and report this in their Verified field. For example, the
// append benchmark checks that every acknowledged event is in the log exactly once. The read benchmark checks that
// offsets increase, without gaps unless internal events may exist, and the load benchmark checks that every stream has
// the expected events.
//
// Latencies are measured from before a request until after its response, in histogram buckets less than 0.8% wide.
package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/client"
)

// Topic is the default topic of the append benchmark.
const Topic = "bench"

// Phase is a stage of a benchmark run.
type Phase string

// The phases, as they are shown to the user.
const (
	Filling    Phase = "filling"
	Warming    Phase = "warming up"
	Measuring  Phase = "measuring"
	Verifying  Phase = "verifying"
	Rewriting  Phase = "rewriting files"
	Compacting Phase = "waiting for compaction"
)

// Progress receives progress updates about four times a second, from a separate goroutine.
type Progress func(p Phase, done, total uint64)

// Target holds the settings that all server benchmarks share.
type Target struct {
	Client   client.Options
	Progress Progress // may be nil
}

// Node is a node that runs in the benchmark's process.
type Node interface {
	Addr() string
	Client() *client.Client
	Handle(context.Context, client.Service) error
	Close(context.Context) error
}

// OpenNode starts a Node on a data directory. The caller supplies it, so that this package does not link the node.
type OpenNode func(ctx context.Context, dir string) (Node, error)

// Latency holds request latency percentiles, in milliseconds.
type Latency struct {
	P50  float64 `json:"p50_ms"`
	P90  float64 `json:"p90_ms"`
	P99  float64 `json:"p99_ms"`
	P999 float64 `json:"p999_ms"`
	Max  float64 `json:"max_ms"`
}

func (t Target) open() (*client.Client, error) {
	if t.Client.UserAgent == "" {
		t.Client.UserAgent = "gesta-bench"
	}
	return client.New(t.Client)
}

// watch reports progress periodically until stop is called.
func (t Target) watch(p Phase, total uint64, done func() uint64) (stop func()) {
	if t.Progress == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				t.Progress(p, done(), total)
			case <-ctx.Done():
				t.Progress(p, done(), total)
				return
			}
		}
	}()
	return func() { cancel(); <-ended }
}

func invalid(format string, args ...any) error {
	return &client.Error{Code: client.CodeInvalid, Message: fmt.Sprintf(format, args...)}
}

func perSecond(n uint64, d time.Duration) float64 {
	if d <= 0 {
		return 0
	}
	return float64(n) / d.Seconds()
}

const mib = 1 << 20
