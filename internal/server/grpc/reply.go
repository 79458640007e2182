package grpc

import (
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// appendReply appends one reply of an AppendStreamResponse.
func appendReply(dst []byte, id uint64, o *event.Outcome, created []string, err error) []byte {
	r := wire.Reply{ID: id, Error: errorOf(err)}
	if err == nil {
		r.Appended = response(o, created)
	}
	return r.Append(dst)
}

func response(o *event.Outcome, created []string) *wire.AppendResponse {
	at := wire.Place{At: o.Position}
	return &wire.AppendResponse{Streams: o.Streams, Place: at, Repeated: o.Duplicate, Created: created, Overtaken: o.Interleaved}
}

// errorOf converts an error to its form in a reply frame. It returns nil for nil.
func errorOf(err error) *wire.Error {
	if err == nil {
		return nil
	}
	e := errs.As(err)
	m := &wire.Error{Code: string(e.Code), Message: rpc.ValidUTF8(e.Message)}
	for name, value := range e.Details {
		if m.Details == nil {
			m.Details = make(map[string]string, len(e.Details))
		}
		m.Details[rpc.ValidUTF8(name)] = rpc.ValidUTF8(value)
	}
	return m
}
