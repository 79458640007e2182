package client

import (
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// withIDs returns e with the IDs that ids returns if its outcome is unknown, and e itself otherwise.
func (e *Error) withIDs(ids func() []string) *Error {
	if e.Code != CodeUnknownOutcome {
		return e
	}
	c := *e
	c.IDs = ids()
	return &c
}

// failure returns the error with which the lane reports that k failed with e.
func (l *lane) failure(k *call, e *Error) *Error {
	if k.transaction != nil {
		return e.withIDs(func() []string { return []string{k.transaction.ID} })
	}
	return e.withIDs(func() []string { return l.rpc.ids(k.request) })
}

// eventIDs returns the event IDs of an encoded AppendRequest.
func eventIDs(request []byte) (ids []string) {
	var m gestav1.AppendRequest
	if proto.Unmarshal(request, &m) != nil {
		return nil // for example a key that is not UTF-8, which the server rejects
	}
	for _, s := range m.GetStreams() {
		for _, e := range s.GetEvents() {
			ids = append(ids, e.GetId())
		}
	}
	return ids
}

// commandIDs returns the command ID of an encoded ExecuteRequest.
func commandIDs(request []byte) []string {
	var m gestav1.ExecuteRequest
	if proto.Unmarshal(request, &m) != nil {
		return nil
	}
	return []string{m.GetId()}
}
