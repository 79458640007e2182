package webhook

import (
	"time"

	"github.com/gesta-db/gesta/api/handling"
)

// action is the JSON form of a command to send, or of a timer to set or cancel.
type action struct {
	Name   string       `json:"name"`
	Send   *sendCommand `json:"send"`
	Cancel bool         `json:"cancel"`
}

// sendCommand is the JSON form of a command that a decision sends to an entity.
type sendCommand struct {
	Kind      string            `json:"kind"`
	Key       string            `json:"key"`
	Command   string            `json:"command"`
	Type      string            `json:"type"`
	At        *time.Time        `json:"at"`
	Metadata  map[string]string `json:"metadata"`
	OnFailure string            `json:"on_failure"`
	payload
}

// toAction converts the JSON form to the dispatcher's action.
func (a *action) toAction() handling.Action {
	out := handling.Action{Name: a.Name, Cancel: a.Cancel}
	s := a.Send
	if s == nil {
		return out
	}
	contentType, data := s.bytes()
	out.Send = &handling.SendCommand{
		Kind: s.Kind, Key: s.Key, Command: s.Command, Metadata: s.Metadata, OnFailure: s.OnFailure,
		Payload: handling.Payload{Type: s.Type, ContentType: contentType, Data: data},
	}
	if s.At != nil {
		if out.Send.At = s.At.UnixNano(); !time.Unix(0, out.Send.At).Equal(*s.At) {
			out.Send.At = -1 // it overflowed, and the dispatcher refuses negative times
		}
	}
	return out
}
