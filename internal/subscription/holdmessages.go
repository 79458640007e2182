package subscription

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// The sink's message about a failed event may quote the event. It is therefore kept only in the worker's memory, and is
// shown only while the event exists, to callers who may read it.

const (
	// methodHoldMessages is the peer method that returns the messages of a subscription's lanes.
	methodHoldMessages = "subscriptions.messages"
	// maxHoldMessage is the maximum length of a message, in bytes.
	maxHoldMessage = 500
)

// holdMessage is the sink's message about the event that Event identifies.
type holdMessage struct {
	Event   HoldKey `json:"event"`
	Message string  `json:"message"`
}

// event returns the key of the stream's event at a revision.
func (p HoldKey) event(revision uint64) HoldKey {
	return HoldKey{Topic: p.Topic, Key: p.Key, Alone: revision}
}

// keepMessage records the sink's message about a held event, and drops those of events that are no longer held.
func (q *retries) keepMessage(event HoldKey, message string) {
	maps.DeleteFunc(q.messages, func(p HoldKey, _ string) bool {
		return q.holds[p].Revision != p.Alone && q.holds[p.Stream()].Revision != p.Alone
	})
	if len(message) > maxHoldMessage {
		message = message[:maxHoldMessage] + "…"
	}
	q.messages[event] = strings.ToValidUTF8(message, "")
}

// holdMessages returns the messages of the subscription's lanes on this node.
func (m *Subscriptions) holdMessages(ctx context.Context, name string) (all []holdMessage) {
	for _, r := range m.localLanes(name, nil) {
		w, _ := r.state()
		got := make(chan map[HoldKey]string, 1)
		if w == nil || !w.post(func() { got <- maps.Clone(w.core.retries.messages) }) {
			continue
		}
		messages := <-got
		events := slices.SortedFunc(maps.Keys(messages), compareHoldKeys)
		for _, p := range events[:min(len(events), maxDeletedChecks)] {
			if next, err := firstRevisionFrom(ctx, r.log, &Held{p, Hold{Revision: p.Alone}}); err == nil && next == p.Alone {
				all = append(all, holdMessage{p, messages[p]})
			}
		}
	}
	return all
}

// AddMessages appends the sink's own messages to the reasons of the holds in a subscription's status, for the topics
// that mayRead accepts. It omits the messages of nodes that do not respond.
func (s *Server) AddMessages(ctx context.Context, name string, lanes []*gestav1.SubscriptionLane, mayRead func(topic string) bool) {
	visible := map[HoldKey]*gestav1.HeldStream{}
	for _, l := range lanes {
		for _, h := range l.GetHeld() {
			if mayRead(h.GetTopic()) {
				visible[HoldKey{Topic: h.GetTopic(), Key: h.GetKey(), Alone: h.GetRevision()}] = h
			}
		}
	}
	if len(visible) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	all := s.local.holdMessages(ctx, name)
	for _, o := range s.others(ctx, methodHoldMessages, []byte(name)) {
		var some []holdMessage
		if o.Err == nil && json.Unmarshal(o.Body, &some) == nil {
			all = append(all, some...)
		}
	}
	for _, m := range all {
		if h := visible[m.Event]; h != nil && !strings.Contains(h.GetReason(), m.Message) {
			h.Reason += ": " + m.Message
		}
	}
}
