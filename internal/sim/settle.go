package sim

import (
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
)

// settle ends all trouble and lets the group come to rest.
func (w *world) settle() error {
	w.trace("settle")
	w.calm = true
	w.heal()
	if err := w.wake(); err != nil {
		return err
	}
	patience := 40_000
	if w.cfg.Members { // those who are no members any more keep asking for votes, and more have to catch up
		patience *= 4
	}
	for i := range patience {
		if err := w.turn(i); err != nil {
			return err
		}
		if i%100 == 99 && w.rested() {
			return w.whole()
		}
	}
	return errs.New(errs.Internal, "the group did not converge: %s", w.describe())
}

// wake brings back every node that is down, and lets all look for damage.
func (w *world) wake() error {
	for range w.nodes { // one that must be mended waits for the others
		for _, n := range w.nodes {
			if err := w.restart(n); err != nil {
				return err
			}
		}
	}
	for _, n := range w.nodes {
		if err := errors.Join(w.scrub(n), w.failed); err != nil {
			return err
		}
	}
	return nil
}

// whole lets all nodes look for damage once more: by now none may remain.
func (w *world) whole() error {
	w.rests = true
	for _, n := range w.kept() {
		if err := errors.Join(w.seal(n), w.scrub(n), w.failed); err != nil {
			return err
		}
	}
	return nil
}

// turn lets everybody do a little of what is due, one after another.
func (w *world) turn(i int) error {
	if w.cfg.Members && i%97 == 0 {
		n := w.nodes[w.rng.IntN(len(w.nodes))]
		n.look()
		if err := w.tend(n); err != nil {
			return err
		}
	}
	n := w.nodes[i%len(w.nodes)]
	if err := w.restart(n); err != nil { // one that met damage while it installed is down again
		return err
	}
	if err := w.store(n); err != nil {
		return err
	}
	if err := w.deliver(); err != nil {
		return err
	}
	if err := w.ship(n); err != nil {
		return err
	}
	if i%200 == 0 {
		w.join()
	}
	if w.cfg.Removals && i%301 == 0 { // who is far behind waits for the removal that says how the log begins
		if err := w.seal(n); err != nil {
			return err
		}
	}
	if i%20 == 0 {
		if err := w.tick(w.nodes[i/20%len(w.nodes)]); err != nil {
			return err
		}
	}
	if i%50 == 0 {
		for _, c := range w.clients {
			if err := c.finish(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *world) rested() bool {
	for _, c := range w.clients {
		if c.now != nil {
			return false
		}
	}
	if w.cfg.Join && !w.joined() {
		return false
	}
	if w.cfg.Members && !w.arranged() {
		return false
	}
	if slices.ContainsFunc(w.kept(), func(n *node) bool { return n.shard == nil }) {
		return false
	}
	first := w.kept()[0].shard.Status()
	for _, n := range w.kept() {
		s := n.shard.Status()
		if s.Leader == 0 || s.Applied != first.Applied || s.Applied != s.Last || len(n.pending) > 0 {
			return false
		}
	}
	return true
}
