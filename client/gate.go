package client

import (
	"cmp"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// gate applies a limit on concurrency to all attachments of a process together. Each attachment observes the limit by
// itself, so runners wait only while several attachments have work. A nil gate has no limit.
type gate struct {
	limit int
	// maxStall is how long a runner that makes no progress counts toward the limit.
	maxStall time.Duration

	mu      sync.Mutex
	holders []*runner
	waiters []*runner // in order of arrival
}

// enter waits until r may run. It returns false if r's attachment has ended.
func (g *gate) enter(r *runner) bool {
	if g == nil {
		return true
	}
	g.mu.Lock()
	switch {
	case r.a.hasEnded():
		g.mu.Unlock()
		return false
	case len(g.waiters) == 0 && g.hasRoom(r):
		g.holders = append(g.holders, r)
		g.mu.Unlock()
		return true
	}
	g.waiters = append(g.waiters, r)
	g.mu.Unlock()
	return <-r.admitted
}

// hasRoom reports whether r may join the holders. g.mu must be held.
func (g *gate) hasRoom(r *runner) bool {
	return len(g.holders) < g.limit || !slices.ContainsFunc(g.holders, func(h *runner) bool { return h.a != r.a })
}

// leave frees r's place, if it has one.
func (g *gate) leave(r *runner) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holders = slices.DeleteFunc(g.holders, func(h *runner) bool { return h == r })
	g.admit()
}

// remove frees the places of an attachment that has ended, and turns its waiters away.
func (g *gate) remove(a *attachment) {
	g.mu.Lock()
	defer g.mu.Unlock()
	belongs := func(r *runner) bool { return r.a == a }
	for _, r := range g.waiters {
		if belongs(r) {
			r.admitted <- false
		}
	}
	g.waiters = slices.DeleteFunc(g.waiters, belongs)
	g.holders = slices.DeleteFunc(g.holders, belongs)
	g.admit()
}

// admit wakes the waiters that have room, provided that the first is among them. g.mu must be held.
func (g *gate) admit() {
	if len(g.waiters) == 0 || !g.hasRoom(g.waiters[0]) {
		return
	}
	var remaining []*runner
	for _, r := range g.waiters {
		if g.hasRoom(r) {
			g.holders = append(g.holders, r)
			r.admitted <- true
		} else {
			remaining = append(remaining, r)
		}
	}
	g.waiters = remaining
}

// defaultTaskTimeout is the server's default for Entity.Timeout.
const defaultTaskTimeout = 10 * time.Second

// gates holds the limits of a process. A runner enters workers for a frame, and the others for a task.
type gates struct {
	workers *gate
	credit  *gate            // nil unless Service.Credit is below its default
	kinds   map[string]*gate // for the kinds that set Entity.Concurrency
	all     []*gate
}

func newGates(s *Service, kinds []*gestav1.EntityKind) *gates {
	gs := &gates{kinds: map[string]*gate{}}
	gs.workers = gs.add(s.Workers, stallTicks*watchdogInterval)
	var longest time.Duration
	for _, k := range kinds {
		timeout := cmp.Or(k.GetTimeout().AsDuration(), defaultTaskTimeout)
		longest = max(longest, timeout)
		if k.GetConcurrency() > 0 {
			gs.kinds[k.GetName()] = gs.add(int(k.GetConcurrency()), timeout)
		}
	}
	if s.Credit < defaultCredit {
		gs.credit = gs.add(s.Credit, longest)
	}
	return gs
}

func (gs *gates) add(limit int, maxStall time.Duration) *gate {
	g := &gate{limit: limit, maxStall: maxStall}
	gs.all = append(gs.all, g)
	return g
}

// releaseStalled frees the places that r has held for too long without progress.
func (gs *gates) releaseStalled(r *runner) {
	for _, g := range gs.all {
		if time.Duration(r.idleTicks)*watchdogInterval >= g.maxStall {
			g.leave(r)
		}
	}
}

// remove calls gate.remove on all gates.
func (gs *gates) remove(a *attachment) {
	for _, g := range gs.all {
		g.remove(a)
	}
}
