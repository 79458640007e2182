package grpc

import (
	"bytes"
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// transact serves the unary Transact method.
func (srv *Server) transact(ctx context.Context, request []byte) (rpc.Encoded, error) {
	var t *gateway.Transaction
	err := decodeUnary[gestav1.TransactRequest](srv, request, func(b []byte) (err error) {
		t, err = decodeTransaction(b, wire.Names{}, srv.gw.Limits())
		return err
	})
	if err != nil {
		return rpc.Encoded{}, err
	}
	for _, c := range t.Commands {
		c.Metadata = withTraceparent(ctx, c.Metadata)
	}
	if err := srv.gw.Transact(ctx, srv.Caller(ctx), t); err != nil {
		return rpc.Encoded{}, err
	}
	size := 0
	for _, r := range t.Results {
		size += dataBytes(r.Reply)
	}
	response := transactResponse(t)
	return encodeResponse(size, response.Append), nil
}

// transact starts the transaction in a call of an ExecuteStream.
func (x *executor) transact(w *rawCall, admitted *ticket, now time.Time) {
	t, err := decodeTransaction(bytes.Clone(w.request), x.names, x.server.gw.Limits())
	if err == nil && x.independent != nil {
		admitted.kind = kindGroup(t)
		for _, c := range t.Commands {
			admitted.entities = append(admitted.entities, entityIDOf(admitted.kind, c.Kind, c.Key))
		}
		err = x.independent.admit(x.budget, admitted, t, wire.CommandCost(len(w.request), false))
	}
	if err != nil {
		r := wire.Reply{ID: admitted.id, Error: errorOf(err)}
		x.answer(admitted, r.Append)
		return
	}
	if w.timeout > 0 {
		t.Deadline = now.Add(w.timeout)
	}
	x.server.gw.StartTransaction(x.stream.Context(), x.caller, t, func() {
		r := wire.Reply{ID: admitted.id, Error: errorOf(t.Err)}
		if t.Err == nil {
			response := transactResponse(t)
			r.Transacted = &response
		}
		x.answer(admitted, r.Append)
	})
}

// kindGroup returns the name under which a transaction is admitted.
func kindGroup(t *gateway.Transaction) string {
	kinds := make([]string, len(t.Commands))
	for i, c := range t.Commands {
		kinds[i] = c.Kind
	}
	return wire.KindGroup(kinds)
}
