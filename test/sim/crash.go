package sim

// crash stops a node, sometimes in the middle of a write.
func (w *simulation) crash(n *node) error {
	if n.shard == nil || len(n.pending) == 0 && w.rng.IntN(3) > 0 || w.faultsSuspended() {
		return nil
	}
	if w.rng.IntN(2) == 0 {
		w.tornStore(n)
	}
	if w.rng.IntN(3) == 0 {
		n.downUntil = w.step + w.rng.IntN(3000) // long enough to fall far behind
	}
	return w.killOrCutPower(n)
}

// killOrCutPower stops a node immediately, with either a process crash or a power failure.
func (w *simulation) killOrCutPower(n *node) error {
	if w.rng.IntN(3) == 0 {
		return w.kill(n)
	}
	return w.cutPower(n)
}

// cutPower simulates a power failure, which can lose the node's unsynced data.
func (w *simulation) cutPower(n *node) error {
	w.stats.Crashes++
	w.trace("crash node %d", n.id)
	segs := n.shard.Segments()
	n.disk = n.disk.Crash()
	w.corruptTail(n, segs[len(segs)-1])
	return w.down(n)
}

// kill simulates a process crash. The next process reads everything that was written, durable or not, except for
// evicted pages that a failed sync left unwritten. In half of the cases the node restarts immediately and loses power
// soon after.
func (w *simulation) kill(n *node) error {
	w.stats.Killed++
	w.trace("kill node %d", n.id)
	n.disk = n.disk.CrashKeepAll()
	if w.rng.IntN(2) == 0 {
		n.disk.EvictCleanPages()
	}
	if err := w.down(n); err != nil || w.rng.IntN(2) == 0 {
		return err
	}
	n.downUntil, n.powerCutStep = 0, w.step+1+w.rng.IntN(500)
	return w.restart(n)
}

// maybeCutPower cuts a node's power if its scheduled step has come.
func (w *simulation) maybeCutPower(n *node) error {
	if n.powerCutStep == 0 || w.step < n.powerCutStep || n.shard == nil || w.faultsSuspended() {
		return nil
	}
	n.powerCutStep = 0
	return w.cutPower(n)
}

// down discards a node's in-memory state.
func (w *simulation) down(n *node) error {
	for _, c := range w.clients {
		c.crashed(n)
	}
	n.shard, n.pending, n.applied, n.offer = nil, nil, 0, nil
	err := n.index.Close()
	n.index = nil
	return err
}

// tornStore starts storing the pending writes, or sealing, and fails one of the first operations, which leaves data
// unsynced or incomplete.
func (w *simulation) tornStore(n *node) {
	n.faults.FailNth(1 + w.rng.IntN(8)) // the hard state takes four operations, a batch two, a seal five
	if len(n.pending) > 0 {
		_ = n.shard.Store(n.pending)
	} else {
		_ = n.shard.Seal()
	}
}
