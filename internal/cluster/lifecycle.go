package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// lifecycle holds the phase that the host is in and the background goroutines of all its components. It is safe for
// concurrent use.
type lifecycle struct {
	ctx     context.Context // canceled by Host.Close
	stop    context.CancelFunc
	running sync.WaitGroup // the background goroutines, which Host.Close waits for
	wakeCh  chan struct{}  // requests a reconciliation; see wake

	openedAt   time.Time   // when Host.Open started to open the groups; constant from then on
	recovering atomic.Bool // set until a forced recovery has removed all other nodes
	stopping   atomic.Bool // set by Host.Drain
}

// wake requests a reconciliation before the next periodic one. It never blocks.
func (l *lifecycle) wake() {
	select {
	case l.wakeCh <- struct{}{}:
	default:
	}
}

// proposeContext returns the context for one change to the meta group. It ends after proposeTimeout or when the host
// closes.
func (l *lifecycle) proposeContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(l.ctx, proposeTimeout)
}
