package grpc

import (
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Unary and streamed calls share these decoders. They stop at the limits that bound their own work, and leave
// validation to the gateway.

// decodeExecute decodes an ExecuteRequest into q, which retains b.
func decodeExecute(b []byte, q *entity.Request, known wire.Names, lim *limits.Limits) error {
	err := q.Read(b, requestOptions(known, lim))
	switch err {
	case wire.ErrMalformed:
		return errBadRequest()
	case wire.ErrPairs:
		return event.CheckMetadata(q.Metadata, lim)
	}
	return err
}

// decodeTransaction decodes a TransactRequest. The result retains b.
func decodeTransaction(b []byte, known wire.Names, lim *limits.Limits) (*gateway.Transaction, error) {
	o := requestOptions(known, lim)
	o.MaxElements = event.MaxTransactionCommands * 2 * (lim.MetadataEntries + 2)
	var q wire.TransactRequest
	switch err := q.Read(b, o); err {
	case nil:
	case wire.ErrMalformed:
		return nil, errs.New(errs.Invalid, "transaction is not a valid gesta.v1.TransactRequest").With("field", "transaction")
	case wire.ErrPairs:
		last := len(q.Commands) - 1
		return nil, newTransaction(&q).CommandError(last, event.CheckMetadata(q.Commands[last].Metadata, lim))
	case wire.ErrElements:
		return nil, errs.New(errs.TooLarge, "commands exceeds the fixed limit of %d for a transaction; use several transactions or a saga", event.MaxTransactionCommands).
			With("field", "commands").With("limit", "transaction_commands").With("max", strconv.Itoa(event.MaxTransactionCommands))
	default:
		return nil, err
	}
	for i := range q.Commands {
		if !isTransactionCommand(&q.Commands[i]) {
			return nil, errUnknownField("transaction.commands.")
		}
	}
	return newTransaction(&q), nil
}

// newTransaction returns a transaction with one call for each command of q.
func newTransaction(q *wire.TransactRequest) *gateway.Transaction {
	calls := make([]entity.Call, len(q.Commands))
	commands := make([]*entity.Call, len(calls))
	for i := range calls {
		calls[i].Request = q.Commands[i]
		commands[i] = &calls[i]
	}
	return &gateway.Transaction{Transaction: entity.Transaction{ID: q.ID, Commands: commands}, JSON: q.AsJSON}
}

// isTransactionCommand reports whether q sets only fields that a TransactionCommand has.
func isTransactionCommand(q *entity.Request) bool {
	return q.ID == "" && !q.ReturnState && !q.AsJSON
}

// requestOptions returns the options for decoding a client's commands.
func requestOptions(known wire.Names, lim *limits.Limits) wire.Options {
	return wire.Options{Share: true, Names: known, MostPairs: lim.MetadataEntries, Unknown: unknownInRequest}
}

// unknownInRequest rejects unknown fields that could change the meaning of the request.
func unknownInRequest(message string, _, kind int) error {
	switch {
	case message != "request" && protowire.Type(kind) != protowire.BytesType:
		return errBadRequest()
	case message == "entry":
		return nil
	case message == "payload":
		return errUnknownField("request.payload.")
	}
	return errUnknownField("request.")
}

func errBadRequest() error {
	return errs.New(errs.Invalid, "request is not a valid gesta.v1.ExecuteRequest").With("field", "request")
}

// executeResponse converts the outcome of a command to its response.
func executeResponse(o *entity.Outcome) wire.ExecuteResponse {
	return wire.ExecuteResponse{
		Reply: o.Reply, Revision: o.Revision, Place: wire.Place{At: o.Position},
		State: o.State, StateRevision: o.Revision, Repeated: o.Repeated, Events: o.Events,
		Overtaken: o.Overtaken,
	}
}

// transactResponse converts the result of a successful transaction to its response.
func transactResponse(t *gateway.Transaction) wire.TransactResponse {
	return wire.TransactResponse{Results: t.Results, Position: t.Position.String(), Repeated: t.Repeated}
}
