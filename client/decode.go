package client

import (
	"unsafe"

	"github.com/gesta-db/gesta/api/wire"
)

// outcome converts a reply to the result or error for the caller.
func outcome(addr string, r *wire.Reply, rpc *streamRPC, k *call) (Result, *Error) {
	if e := r.Error; e != nil {
		return Result{}, &Error{Code: Code(e.Code), Message: explainUnknownField(addr, e.Message), Details: e.Details}
	}
	res, err := rpc.read(k, r.Response)
	if err != nil {
		// The commit was written, but its position is unknown.
		const text = "malformed response to a write"
		return Result{}, &Error{Code: CodeUnknownOutcome, Message: text, cause: err, final: true}
	}
	return res, nil
}

// decodeResult decodes an AppendResponse.
func decodeResult(b []byte) (Result, error) {
	var r wire.AppendResponse
	err := r.Read(b)
	// The two types differ only in their JSON tags.
	streams := unsafe.Slice((*StreamResult)(unsafe.SliceData(r.Streams)), len(r.Streams))
	return Result{Streams: streams, Position: r.Token, Repeated: r.Repeated, CreatedTopics: r.Created, Overtaken: r.Overtaken}, err
}

// decodeOutcome decodes an ExecuteResponse into o, which shares no memory with b afterwards.
func decodeOutcome(b []byte, o *Outcome) error {
	var r wire.ExecuteResponse
	err := r.Read(b)
	*o = Outcome{Revision: r.Revision, Position: r.Token, Repeated: r.Repeated, Events: r.Events, Overtaken: r.Overtaken}
	if r.Reply != nil {
		o.Reply = Payload(*r.Reply)
	}
	if s := r.State; s != nil {
		o.State = &EntityState{
			Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data, Revision: r.StateRevision,
		}
	}
	return err
}
