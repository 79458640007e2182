package webhook

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// request is the JSON body of a POST to the webhook: an entity's state and later events, and the commands to decide.
type request struct {
	Kind      string          `json:"kind"`
	Key       string          `json:"key"`
	Revision  uint64          `json:"revision"`
	State     *state          `json:"state,omitempty"`
	Events    []recordedEvent `json:"events"`
	Commands  []command       `json:"commands"`
	WantState bool            `json:"want_state,omitempty"`
	// StateAt is the revision at which a snapshot is due. The first decision that reaches it must include its state.
	StateAt uint64 `json:"state_at,omitempty"`
	// EveryState requests the state after each event of a decision.
	EveryState bool `json:"every_state,omitempty"`
}

// payload holds JSON data as is, and other data in base64.
type payload struct {
	ContentType string          `json:"content_type,omitempty"`
	Data        json.RawMessage `json:"data,omitempty"`
	Base64      []byte          `json:"data_base64,omitempty"`
}

// state is the JSON form of an entity's state.
type state struct {
	Type     string `json:"type,omitempty"`
	Version  uint32 `json:"version,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	payload
}

// recordedEvent is the JSON form of a stored event that the webhook must fold.
type recordedEvent struct {
	Revision      uint64            `json:"revision"`
	ID            string            `json:"id,omitempty"`
	Type          string            `json:"type"`
	SchemaVersion uint32            `json:"schema_version"`
	RecordedTime  time.Time         `json:"recorded_time"`
	Metadata      map[string]string `json:"metadata,omitempty"`
	payload
}

// command is the JSON form of a command that the webhook must decide.
type command struct {
	ID          string            `json:"id"`
	Name        string            `json:"name"`
	Type        string            `json:"type,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	ReturnState bool              `json:"return_state,omitempty"`
	Received    time.Time         `json:"received"`
	payload
}

// responseBody is the JSON body of a successful response: one decision for each command, or the requested state.
type responseBody struct {
	Decisions []decision `json:"decisions"`
	State     *state     `json:"state"`
}

// decision is the webhook's response to one command. It accepts the command unless Reject, Retry or Failure is set.
type decision struct {
	Events []newEvent `json:"events"`
	Reply  *reply     `json:"reply"`
	State  *state     `json:"state"`
	// EarlierStates has the state after each event but the last.
	EarlierStates []state `json:"earlier_states"`

	Actions []action    `json:"actions"`
	Delete  bool        `json:"delete"`
	Reject  *rejection  `json:"reject"`
	Retry   *retryLater `json:"retry"`
	Failure string      `json:"failure"`
}

// newEvent is the JSON form of an event that a decision appends.
type newEvent struct {
	ID            string            `json:"id"`
	Type          string            `json:"type"`
	SchemaVersion uint32            `json:"schema_version"`
	Metadata      map[string]string `json:"metadata"`
	Tags          []string          `json:"tags"`
	payload
}

// reply is the JSON form of the value that a decision returns to the command's caller.
type reply struct {
	Type string `json:"type"`
	payload
}

// rejection is the JSON form of a decision that rejects a command for a business reason.
type rejection struct {
	Code    string            `json:"code"`
	Message string            `json:"message"`
	Details map[string]string `json:"details"`
}

// retryLater is the JSON form of a decision that asks for the command to be sent again after a delay.
type retryLater struct {
	AfterMillis int64  `json:"after_ms"`
	Message     string `json:"message"`
}

const typeJSON = "application/json"

// newPayload returns the JSON form of data: inline if it is valid JSON with a JSON content type, and in base64
// otherwise.
func newPayload(contentType string, data []byte) payload {
	if contentType == "" || jsondata.IsType(contentType) {
		if value := jsondata.Value(data); value != nil {
			return payload{ContentType: contentType, Data: value}
		}
	}
	return payload{ContentType: contentType, Base64: data}
}

// bytes returns the content type and the data.
func (p *payload) bytes() (contentType string, data []byte) {
	if contentType = p.ContentType; contentType == "" {
		contentType = typeJSON
	}
	if p.Base64 != nil {
		return contentType, p.Base64
	}
	return contentType, p.Data
}

// newRequest builds the request body from a task's first part, its last part and its events.
func newRequest(t *entity.Task, last *entity.Task, events [][]byte) (*request, error) {
	q := &request{
		Kind: t.Kind, Key: t.Key, Revision: last.Revision, Events: []recordedEvent{}, Commands: []command{},
		WantState: last.WantState || t.WantState, StateAt: max(t.StateAt, last.StateAt),
		EveryState: last.EveryState || t.EveryState,
	}
	if t.Carried != nil {
		q.State = &state{Type: t.Carried.Type, Version: t.Carried.Version, Revision: t.CarriedAt, payload: newPayload(t.Carried.ContentType, t.Carried.Data)}
	}
	for _, raw := range events {
		var r eventwire.Recorded
		if err := eventwire.DecodeRecorded(raw, &r); err != nil {
			return nil, err
		}
		q.Events = append(q.Events, recordedEvent{
			Revision: r.Revision, ID: r.ID, Type: r.Type, SchemaVersion: r.SchemaVersion, RecordedTime: r.RecordedTime, Metadata: r.Metadata,
			payload: newPayload(r.ContentType, r.Data),
		})
	}
	for _, c := range last.Commands {
		one := command{ID: c.ID, Name: c.Name, ReturnState: c.ReturnState, Received: time.Unix(0, c.Received).UTC()}
		if c.Payload != nil {
			one.Type, one.payload = c.Payload.Type, newPayload(c.Payload.ContentType, c.Payload.Data)
		}
		for _, p := range c.Metadata {
			if one.Metadata == nil {
				one.Metadata = map[string]string{}
			}
			one.Metadata[p.Name] = p.Value
		}
		q.Commands = append(q.Commands, one)
	}
	return q, nil
}

// result converts the response to the dispatcher's result for task id.
func (a *responseBody) result(id uint64) *entity.Result {
	r := &entity.Result{TaskID: id, State: a.State.toState()}
	r.Decisions = slices.Grow(r.Decisions, len(a.Decisions))
	for i := range a.Decisions {
		r.Decisions = append(r.Decisions, a.Decisions[i].toDecision())
	}
	return r
}

// toState converts the JSON form to a state. It returns nil if s is nil.
func (s *state) toState() *event.State {
	if s == nil {
		return nil
	}
	contentType, data := s.bytes()
	return &event.State{Version: s.Version, Payload: event.Payload{Type: s.Type, ContentType: contentType, Data: data}}
}

// toDecision converts the JSON form to the dispatcher's decision, and encodes its events.
func (d *decision) toDecision() entity.Decision {
	switch {
	case d.Failure != "":
		return entity.Decision{Verdict: entity.Failed, Message: d.Failure}
	case d.Reject != nil:
		return entity.Decision{Verdict: entity.Rejected, Code: d.Reject.Code, Message: d.Reject.Message, Details: d.Reject.Details}
	case d.Retry != nil:
		return entity.Decision{Verdict: entity.Later, Message: d.Retry.Message, After: time.Duration(d.Retry.AfterMillis) * time.Millisecond}
	}
	out := entity.Decision{Verdict: entity.Accepted, Delete: d.Delete, State: d.State.toState()}
	if d.Reply != nil {
		contentType, data := d.Reply.bytes()
		out.Reply = &event.Payload{Type: d.Reply.Type, ContentType: contentType, Data: data}
	}
	out.EarlierStates = slices.Grow(out.EarlierStates, len(d.EarlierStates))
	for i := range d.EarlierStates {
		out.EarlierStates = append(out.EarlierStates, *d.EarlierStates[i].toState())
	}
	for i := range d.Actions {
		out.ActionList = append(out.ActionList, d.Actions[i].toAction())
	}
	for i := range d.Events {
		e := &d.Events[i]
		contentType, data := e.bytes()
		out.Events = append(out.Events, eventwire.AppendEvent(nil, &eventwire.Event{
			ID: e.ID, Type: e.Type, SchemaVersion: e.SchemaVersion, ContentType: contentType, Data: data, Metadata: e.Metadata, Tags: e.Tags,
		}))
	}
	return out
}
