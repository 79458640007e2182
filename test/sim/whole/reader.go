package whole

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// reader follows a shard continuously. It switches between nodes and resumes from its last position.
type reader struct {
	w       *simulation
	number  int
	rng     *rand.Rand
	context context.Context
	cancel  context.CancelFunc
	shard   uint32
	at      position.Position // zero means the start
	next    uint64            // the next expected offset
}

func newReader(w *simulation, number int) *reader {
	r := &reader{w: w, number: number, rng: rand.New(rand.NewPCG(w.cfg.Seed, 200+uint64(number))), shard: gateway.FirstShard + uint32(number), next: 1}
	r.context, r.cancel = context.WithCancel(context.Background())
	return r
}

func (r *reader) run() {
	for r.context.Err() == nil {
		r.w.sleep(time.Duration(1+r.rng.IntN(300)) * time.Millisecond)
		if l := r.w.randomMachine(r.rng).running(); l != nil {
			r.follow(l)
		}
	}
}

// follow reads through one node for a random time.
func (r *reader) follow(l *process) {
	ctx, cancel := context.WithTimeout(r.context, time.Duration(200+r.rng.IntN(8000))*time.Millisecond)
	defer cancel()
	spec := event.ReadSpec{Scope: event.ScopeAll, Follow: true, Stale: r.rng.IntN(2) == 0}
	if r.next > 1 {
		spec.From = event.Point{Kind: event.AtPosition, Position: r.at}
	}
	got, err := l.gateway().Read(ctx, simCaller, r.shard, spec)
	if err != nil {
		return
	}
	defer got.Close()
	for {
		b, err := got.Next(ctx)
		if err != nil {
			return
		}
		if !r.handleBatch(&b, l.m.name) {
			return
		}
	}
}

func (r *reader) handleBatch(b *event.Batch, where string) bool {
	for _, e := range b.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(e, &v); err != nil {
			r.w.fail("reader %d cannot parse the response from %s: %v", r.number, where, err)
			return false
		}
		if v.Offset != r.next {
			r.w.fail("reader %d of shard %d got offset %d from %s, want %d", r.number, r.shard, v.Offset, where, r.next)
			return false
		}
		r.w.recordRead(r.shard, v.Offset, e, where)
		r.next++
		r.w.record.count(func(s *Stats) { s.Followed++ })
	}
	if b.Position.Offset+1 != r.next {
		r.w.fail("reader %d of shard %d has read up to offset %d, but %s reported position %d", r.number, r.shard, r.next-1, where, b.Position.Offset)
		return false
	}
	r.at = b.Position
	return true
}
