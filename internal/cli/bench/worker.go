package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/client"
)

// maxConsecutiveFailures ends a run, because the server is evidently not responding.
const maxConsecutiveFailures = 10

// worker is one concurrent writer.
type worker struct {
	run      *appendRun
	number   int
	rand     *rand.Rand
	keys     []string // the streams that it writes to
	known    []uint64 // with Expect, the current revision of each stream
	seq      uint64   // number of events generated
	acked    bitmap   // indexed by seq
	failures int      // consecutive failures
	events   []client.Event
	ids      []byte
	ring     []pendingCommit
}

// pendingCommit is an in-flight commit.
type pendingCommit struct {
	pending *client.Pending
	stream  int
	seq     uint64
	started time.Duration
}

func newWorker(r *appendRun, number int) *worker {
	w := &worker{
		run: r, number: number, keys: r.keys, rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		events: make([]client.Event, r.cfg.Batch),
	}
	if r.cfg.Expect {
		n, c := len(r.keys), r.cfg.Concurrency
		w.keys = r.keys[number*n/c : (number+1)*n/c]
		w.known = make([]uint64, len(w.keys))
	}
	return w
}

// work appends until the measurement period ends. An error ends the whole run.
func (w *worker) work(ctx context.Context) error {
	if w.run.cfg.InFlight > 1 {
		return w.pipeline(ctx)
	}
	for w.run.ends.Load() == 0 && ctx.Err() == nil {
		f, a := w.next()
		res, err := w.run.client.Append(context.Background(), a)
		if err := w.recordResult(ctx, f, res, err); err != nil {
			return err
		}
	}
	return nil
}

// pipeline keeps several commits in flight, always waiting for the oldest.
func (w *worker) pipeline(ctx context.Context) error {
	w.ring = make([]pendingCommit, w.run.cfg.InFlight)
	for n := 0; ; n++ {
		f := &w.ring[n%len(w.ring)]
		if f.pending != nil {
			if err := w.await(ctx, f); err != nil {
				return err
			}
		}
		if w.run.ends.Load() != 0 || ctx.Err() != nil {
			return w.awaitAll(ctx, n)
		}
		g, a := w.next()
		g.pending = w.run.client.Start(context.Background(), []client.Append{a})
		*f = g
	}
}

func (w *worker) await(ctx context.Context, f *pendingCommit) error {
	res, err := f.pending.Wait(context.Background())
	f.pending = nil
	return w.recordResult(ctx, *f, res, err)
}

func (w *worker) awaitAll(ctx context.Context, n int) error {
	for i := range w.ring {
		if f := &w.ring[(n+i)%len(w.ring)]; f.pending != nil {
			if err := w.await(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// next builds the next commit. Its events are valid only until the following call.
func (w *worker) next() (pendingCommit, client.Append) {
	stream := w.rand.IntN(len(w.keys))
	f := pendingCommit{stream: stream, seq: w.seq, started: time.Since(w.run.epoch)}
	a := client.Append{Topic: w.run.cfg.Topic, Key: w.keys[stream], Events: w.events}
	w.ids = w.ids[:0]
	for range w.events {
		w.ids = w.run.ids.append(w.ids, w.number, w.seq)
		w.seq++
	}
	ids := string(w.ids)
	size := w.run.cfg.Size
	for i := range w.events {
		from := w.rand.IntN(len(w.run.payload) - size + 1)
		w.events[i] = client.Event{ID: ids[i*idSize : (i+1)*idSize], Type: "Benched", Data: w.run.payload[from : from+size]}
	}
	if w.known != nil {
		a.Expect = client.Revision(w.known[stream])
		w.known[stream] += uint64(len(w.events)) // on failure, recordResult fetches the real revision
	}
	return f, a
}

// recordResult records the result of a commit.
func (w *worker) recordResult(ctx context.Context, f pendingCommit, res client.Result, err error) error {
	n := w.run.cfg.Batch
	if err == nil {
		w.failures = 0
		w.acked.set(f.seq, n)
		w.run.acknowledged(n, f.started, time.Since(w.run.epoch))
		return nil
	}
	if ctx.Err() != nil {
		return nil // the cause is reported by the goroutine that canceled the run
	}
	w.run.fail(err)
	if w.failures++; w.failures >= maxConsecutiveFailures {
		return fmt.Errorf("%d consecutive appends failed: %w", w.failures, err)
	}
	if w.known == nil {
		return nil
	}
	h, err := w.run.client.Head(ctx, w.run.cfg.Topic, w.keys[f.stream])
	w.known[f.stream] = h.Revision
	return err
}

// bitmap is a set of integers that grows as needed.
type bitmap []uint64

// set adds the n consecutive integers that start at first.
func (b *bitmap) set(first uint64, n int) {
	for i := first; i < first+uint64(n); i++ {
		for i>>6 >= uint64(len(*b)) {
			*b = append(*b, 0)
		}
		(*b)[i>>6] |= 1 << (i & 63)
	}
}

func (b bitmap) has(i uint64) bool { return i>>6 < uint64(len(b)) && b[i>>6]&(1<<(i&63)) != 0 }
