package sim

import (
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// settle stops all faults and runs until the group has converged.
func (w *simulation) settle() error {
	w.trace("settle")
	w.faultsStopped = true
	w.heal()
	if err := w.restartAll(); err != nil {
		return err
	}
	maxSteps := 40_000
	if w.cfg.Members { // removed nodes keep requesting votes, and more nodes must catch up
		maxSteps *= 4
	}
	for i := range maxSteps {
		if err := w.roundRobinStep(i); err != nil {
			return err
		}
		if i%100 == 99 && w.hasConverged() {
			return w.finalScrub()
		}
	}
	return errs.New(errs.Internal, "the group did not converge: %s", w.describe())
}

// restartAll restarts all stopped nodes and scrubs every node.
func (w *simulation) restartAll() error {
	for range w.nodes { // a node that needs repair can start only after its peers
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

// finalScrub scrubs all nodes once more. No corruption may remain.
func (w *simulation) finalScrub() error {
	w.converged = true
	for _, n := range w.finalNodes() {
		if err := errors.Join(w.seal(n), w.scrub(n), w.failed); err != nil {
			return err
		}
	}
	return nil
}

// roundRobinStep performs one round-robin step of the pending work.
func (w *simulation) roundRobinStep(i int) error {
	if w.cfg.Members && i%97 == 0 {
		n := w.nodes[w.rng.IntN(len(w.nodes))]
		n.observe()
		if err := w.reconcile(n); err != nil {
			return err
		}
	}
	n := w.nodes[i%len(w.nodes)]
	if err := w.restart(n); err != nil { // a node that hit corruption during an installation is down again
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
	if w.cfg.Removals && i%301 == 0 { // a lagging node waits for the removal record that defines the log's start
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

func (w *simulation) hasConverged() bool {
	for _, c := range w.clients {
		if c.current != nil {
			return false
		}
	}
	if w.cfg.Join && !w.joined() {
		return false
	}
	if w.cfg.Members && !w.reconciled() {
		return false
	}
	if slices.ContainsFunc(w.finalNodes(), func(n *node) bool { return n.shard == nil }) {
		return false
	}
	first := w.finalNodes()[0].shard.Status()
	for _, n := range w.finalNodes() {
		s := n.shard.Status()
		if s.Leader == 0 || s.Applied != first.Applied || s.Applied != s.Last || len(n.pending) > 0 {
			return false
		}
	}
	return true
}
