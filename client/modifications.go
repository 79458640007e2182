package client

import "bytes"

// This file handles a Decide that modifies the state and accepts the command. Only the handler of Start undoes the
// change, because an older program may depend on it. Only stored data counts, so a cache may change.

const (
	// smallStateBytes is the encoded size up to which a state is verified after every command.
	smallStateBytes = 256
	// remeasureSmallBytes is how many bytes of events may be folded before a small state is measured again.
	remeasureSmallBytes = 1 << 10
)

// verifyAccepted follows an accepted command. It verifies the state if that is cheap or has been necessary before.
func (ew *entityWorker[S, C, E]) verifyAccepted(w *scratch, h *entityCopy[S]) error {
	if !w.started || h.shadow == nil {
		return nil
	}
	h.shadow.unverified = true
	if h.stateBytes <= smallStateBytes {
		ew.measure(w, h, remeasureSmallBytes)
	}
	if h.stateBytes > smallStateBytes && !ew.modified.Load() {
		return nil
	}
	return ew.verifyState(w, h)
}

// verifyState replaces the state of a started build if its data is not what the events produce.
func (ew *entityWorker[S, C, E]) verifyState(w *scratch, h *entityCopy[S]) (err error) {
	s := h.shadow
	if !w.started || s == nil || !s.unverified || s.exhausted() {
		return nil
	}
	defer ew.recoverPanic(w, h, "Fold", &err)
	saved := ew.sharedTargets.save() // they must not receive an event twice
	err = ew.foldShadow(s)
	ew.sharedTargets.restore(saved)
	if err != nil {
		return err
	}
	s.unverified = false
	if ew.sameState(h.state, *s.second) || ew.sameData(ew.storedData(h.state), ew.storedData(*s.second)) {
		return nil
	}
	if !ew.modified.Swap(true) {
		warningLogger(w.logger).Warn("only Fold may change the state; the change is undone",
			"kind", ew.Kind, "reason", "Decide modified the state, or Fold or New is not deterministic")
	}
	h.state = *s.second
	s.second = nil
	return nil
}

// storedData returns the encoding of a state, or nil if it has none.
func (m *model[S, C, E]) storedData(state S) (data []byte) {
	_ = withoutPanic(func() error { // the next snapshot reports the error
		encoded, err := m.appendState(nil, state)
		if err == nil {
			data = encoded.data
		}
		return err
	})
	return data
}

// sameData compares two encoded states. Their bytes may differ, because a marshaler can write a set in any order.
func (m *model[S, C, E]) sameData(a, b []byte) (same bool) {
	if bytes.Equal(a, b) {
		return true
	}
	err := withoutPanic(func() error {
		first, err := m.state.read(m.state.content, a)
		if err != nil {
			return err
		}
		second, err := m.state.read(m.state.content, b)
		same = err == nil && m.sameState(first, second)
		return err
	})
	return err == nil && same
}
