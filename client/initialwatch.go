package client

import (
	"bytes"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
)

// initialWatch detects changes to the objects that all results of Entity.New share. It finds those that
// sharedTargets does not undo.
type initialWatch struct {
	kind      string
	codec     *valueCodec
	occasions atomic.Uint64

	mu     sync.Mutex
	state  reflect.Value // an initial state that no entity has
	data   []byte        // its original JSON
	warned bool
}

// watchInitialState returns nil if the state cannot be encoded.
func watchInitialState(kind string, codec *valueCodec, state any) *initialWatch {
	w := &initialWatch{kind: kind, codec: codec, state: reflect.ValueOf(state)}
	_ = withoutPanic(func() error { // a snapshot reports the problem
		w.data = encoded(w.state)
		return nil
	})
	if w.data == nil {
		return nil
	}
	return w
}

// check compares the state on a sample of its calls, and warns once if it has changed. w may be nil.
func (w *initialWatch) check(logger *slog.Logger) {
	if w == nil {
		return
	}
	n := w.occasions.Add(1)
	if !isSampled(n) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.warned && w.modified() {
		w.warned = true
		warningLogger(logger).Warn("an object that all results of New share was modified, which affects other entities "+
			"and may survive a rejection; create it in New", "kind", w.kind)
	}
}

func (w *initialWatch) modified() (found bool) {
	_ = withoutPanic(func() error { // a snapshot reports a state that cannot be decoded
		data := encoded(w.state)
		if bytes.Equal(data, w.data) {
			return nil
		}
		// A marshaler may write a set in random order.
		before, err := w.codec.read(typeJSON, w.data)
		if err != nil {
			return err
		}
		after, err := w.codec.read(typeJSON, data)
		found = err != nil || !reflect.DeepEqual(before, after)
		return nil
	})
	return found
}
