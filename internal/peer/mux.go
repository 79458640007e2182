package peer

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Mux dispatches requests to the handlers of their methods. Handlers may be added while it serves requests. The zero
// value is ready to use.
type Mux struct {
	handlers sync.Map // method name → handler
}

type handler func(ctx context.Context, body []byte) ([]byte, error)

func (m *Mux) add(method string, h handler) {
	if _, exists := m.handlers.LoadOrStore(method, h); exists {
		panic("peer method " + method + " is registered twice")
	}
}

// Serve handles an encoded request. It returns errs.Unsupported if the method has no handler. That includes
// the time between the start of a node's peer listener and that of the method's feature.
func (m *Mux) Serve(ctx context.Context, method string, body []byte) ([]byte, error) {
	h, ok := m.handlers.Load(method)
	if !ok {
		return nil, errs.New(errs.Unsupported, "this node does not support peer method %s; it is starting, or runs an older version", method)
	}
	return h.(handler)(ctx, body)
}
