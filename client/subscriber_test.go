package client

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Handlers share goroutines, but one that blocks, panics or exits must not delay or lose the others.
func TestHandlersAreIndependent(t *testing.T) {
	const (
		returns = iota
		blocks
		panics
		returnsNilRetry
		exits
	)
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			behaviors, release := make([]int, 1+random.IntN(40)), make(chan struct{})
			var started atomic.Int64
			s := &subscriber{
				client: &Client{opts: Options{Logger: slog.New(slog.DiscardHandler)}}, ready: make(chan struct{}, 1), tasks: map[string]context.CancelFunc{},
				handle: func(_ context.Context, d *Delivery) error {
					started.Add(1)
					switch behaviors[d.Offset] {
					case blocks:
						<-release
					case panics:
						panic("test")
					case returnsNilRetry:
						return (*Retry)(nil)
					case exits:
						runtime.Goexit()
					}
					return nil
				},
			}
			for i := range behaviors {
				behaviors[i] = random.IntN(exits + 1)
				s.startHandler(t.Context(), strconv.Itoa(i), &Delivery{Recorded: &Recorded{Offset: uint64(i)}})
				if random.IntN(8) == 0 {
					synctest.Wait()
				}
			}
			synctest.Wait()
			if n := int(started.Load()); n != len(behaviors) {
				t.Errorf("seed %d: %d of %d handlers started", seed, n, len(behaviors))
			}
			close(release)
			s.working.Wait()
			if len(s.verdicts) != len(behaviors) {
				t.Errorf("seed %d: %d verdicts for %d deliveries", seed, len(s.verdicts), len(behaviors))
			}
			for _, v := range s.verdicts {
				i, _ := strconv.Atoi(v.GetAttempt())
				if want := behaviors[i] >= panics; v.GetRetry() != want {
					t.Errorf("seed %d: delivery %d: retry = %v, want %v", seed, i, v.GetRetry(), want)
				}
			}
		})
	}
}
