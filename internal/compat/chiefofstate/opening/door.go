package opening

import (
	"context"
	"net"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Door answers at an address of a node.
type Door interface {
	Serve(l net.Listener) error
	Open(g *gateway.Gateway)
	Close(ctx context.Context) error
}

// held is a door that opens later than its node.
type held struct {
	Door
	p     *Opening
	ended chan struct{} // nil: Open was not called
}

// Hold returns a door that opens when all events are here. All are held before the node starts.
func (p *Opening) Hold(d Door) Door {
	p.closed.Add(1)
	return &held{Door: d, p: p}
}

// Open opens the door when it may.
func (h *held) Open(g *gateway.Gateway) {
	h.ended = make(chan struct{})
	h.p.begin(g)
	go func() {
		defer close(h.ended)
		select {
		case <-h.p.open:
			h.Door.Open(g)
			if h.p.closed.Add(-1) == 0 {
				h.p.o.Logger.Info("serving Chief of State clients")
			}
		case <-h.p.ctx.Done():
		}
	}()
}

// Close closes the door, also one that did not open.
func (h *held) Close(ctx context.Context) error {
	h.p.end()
	if h.ended != nil {
		<-h.ended
	}
	return h.Door.Close(ctx)
}

// SetReady has a door tell its clients whether the node is ready.
func (h *held) SetReady(ready bool) {
	if d, ok := h.Door.(interface{ SetReady(bool) }); ok {
		d.SetReady(ready)
	}
}

// Connections returns how many clients are connected.
func (h *held) Connections() int {
	if d, ok := h.Door.(interface{ Connections() int }); ok {
		return d.Connections()
	}
	return 0
}
