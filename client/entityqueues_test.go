package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
)

// heldCommand is a command that keeps its capacity until it is canceled.
type heldCommand struct {
	call
	cancel   context.CancelFunc
	admitted bool
}

func (h *heldCommand) hold(ctx context.Context, l *lane) {
	l.mu.Lock()
	h.admitted = l.admit(ctx, &h.call) == nil
	l.mu.Unlock()
	<-ctx.Done()
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.admitted {
		l.release(&h.call)
	}
}

func TestEntitiesAreAdmittedIndependentlyAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		l := newLane(&Client{ctx: t.Context()}, &executeRPC)
		data := make([]byte, 500_000)
		var held []*heldCommand
		for step := 0; step < 1000 || len(held) > 0; step++ {
			if step >= 1000 || random.IntN(200) < len(held) {
				i := random.IntN(len(held))
				held[i].cancel()
				held = slices.Delete(held, i, i+1)
			} else {
				ctx, cancel := context.WithCancel(t.Context())
				size := []int{10, 5000, len(data)}[random.IntN(3)]
				entities := []entityID{entityID(random.IntN(8))}
				h := &heldCommand{call: call{kind: "k", entities: entities, request: data[:size]}, cancel: cancel}
				held = append(held, h)
				go h.hold(ctx, l)
			}
			synctest.Wait()
			checkAdmissions(t, held)
		}
		if q := l.entities; len(l.kinds)+len(q.kindBytes)+len(q.entityBytes)+len(q.waiting) > 0 {
			t.Errorf("the idle lane has the windows %v and the queues %v, want none", l.kinds, q)
		}
	})
}

func checkAdmissions(t *testing.T, held []*heldCommand) {
	total := 0
	previous := map[entityID]*heldCommand{}
	for _, h := range held {
		before := previous[h.entities[0]]
		previous[h.entities[0]] = h
		switch {
		case before == nil && !h.admitted:
			t.Fatal("an entity's first command waits, want it admitted")
		case before != nil && !before.admitted && h.admitted:
			t.Fatal("a command has overtaken an earlier one for its entity")
		case h.admitted:
			total += h.cost()
		}
	}
	if total > 2*maxKindBytes {
		t.Fatalf("%d bytes are in flight, want at most %d", total, 2*maxKindBytes)
	}
}
