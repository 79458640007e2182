package grpc

import (
	"bytes"
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

func (e entitiesServer) Transact(ctx context.Context, q *gestav1.TransactRequest) (*gestav1.TransactResponse, error) {
	caller, _ := e.server.callerOf(ctx)
	t := &gateway.Transaction{Transaction: entity.Transaction{ID: q.GetId()}, JSON: q.GetAsJson()}
	for _, c := range q.GetCommands() {
		t.Commands = append(t.Commands, &entity.Call{
			Kind: c.GetKind(), Key: c.GetKey(), Command: c.GetCommand(), Expected: c.GetExpectedRevision(), HasExpected: c.ExpectedRevision != nil,
			Payload:  event.Payload{ContentType: c.GetPayload().GetContentType(), Type: c.GetPayload().GetType(), Data: c.GetPayload().GetData()},
			Metadata: metadataPairs(ctx, c.GetMetadata()),
		})
	}
	if err := e.server.gw.Transact(ctx, caller, t); err != nil {
		return nil, err
	}
	r := &gestav1.TransactResponse{Position: t.Position.String(), Repeated: t.Repeated}
	for _, one := range t.Results {
		m := &gestav1.CommandResult{Revision: one.Revision, Events: uint32(one.Events)}
		if p := one.Reply; p != nil {
			m.Reply = &gestav1.Payload{ContentType: p.ContentType, Type: p.Type, Data: p.Data}
		}
		r.Results = append(r.Results, m)
	}
	return r, nil
}

// transact starts the transaction in a call of an ExecuteStream, which uses size bytes of the connection's budget.
func (x *executor) transact(w *rawCall, size int, now time.Time) {
	id, t := w.id, &gateway.Transaction{}
	reply := func() {
		r := wire.Reply{ID: id, Error: errorOf(t.Err)}
		if t.Err == nil {
			r.Transacted = &wire.TransactResponse{Results: t.Results, Position: t.Position.String(), Repeated: t.Repeated}
		}
		x.put(size, r.Append)
	}
	if t.Err = decodeTransaction(w.request, t, x.names, x.server.gw.Limits()); t.Err != nil {
		reply()
		return
	}
	if w.timeout > 0 {
		t.Deadline = now.Add(w.timeout)
	}
	x.server.gw.StartTransaction(x.stream.Context(), x.caller, t, reply)
}

// decodeTransaction decodes a TransactRequest. It copies the whole buffer once, because t retains most of it.
func decodeTransaction(b []byte, t *gateway.Transaction, known wire.Names, lim *limits.Limits) error {
	var q wire.TransactRequest
	maxElements := event.MaxTransactionCommands * 2 * (lim.MetadataEntries + 2)
	switch err := q.Read(bytes.Clone(b), wire.Options{Share: true, Names: known, MostPairs: lim.MetadataEntries, MaxElements: maxElements, Unknown: unknownInRequest}); err {
	case nil:
	case wire.ErrMalformed:
		return errs.New(errs.Invalid, "transaction is not a valid gesta.v1.TransactRequest").With("field", "transaction")
	case wire.ErrPairs:
		return event.CheckMetadata(q.Commands[len(q.Commands)-1].Metadata, lim)
	case wire.ErrElements:
		return errs.New(errs.TooLarge, "commands exceeds the fixed limit of %d for a transaction; use several transactions or a saga", event.MaxTransactionCommands).
			With("field", "commands").With("limit", "transaction_commands")
	default:
		return err
	}
	calls := make([]entity.Call, len(q.Commands))
	t.ID, t.JSON, t.Commands = q.ID, q.AsJSON, make([]*entity.Call, len(calls))
	for i := range calls {
		c := &q.Commands[i]
		if c.ID != "" || c.ReturnState || c.AsJSON {
			return errUnknownField("transaction.commands.")
		}
		setCall(&calls[i], c)
		t.Commands[i] = &calls[i]
	}
	return nil
}
