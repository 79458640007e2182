package entity

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// HopsLimit is the error detail "limit" of a decision that would make a chain of actions too long.
const HopsLimit = "action_hops"

// newChainDelay is how far in the future a timer must be to start a new chain of actions. It is one second, less the
// precision of handlers that keep times in milliseconds.
const newChainDelay = time.Second - time.Millisecond

// readSends validates the kinds that the handler's actions may address, and copies them into k.
func (k *KindConfig) readSends(sends []string, field string) error {
	if len(sends) > maxKinds {
		return invalidField(field, "has %d kinds; the maximum is %d", len(sends), maxKinds)
	}
	for i, kind := range sends {
		if err := event.CheckTopic(kind); err != nil {
			return invalidField(field, "contains an invalid kind: %v", err)
		}
		if kind == event.Tombstone || k.Name == event.Tombstone { // the kind becomes the type of an outbox event
			return invalidField(field, "cannot involve kind %s, whose name is reserved; rename the kind", event.Tombstone)
		}
		if slices.Contains(sends[:i], kind) {
			return invalidField(field, "contains duplicate kind %q", kind)
		}
	}
	k.Sends = sends
	return nil
}

// ActionKinds returns the sorted kinds that may receive commands because of the handler's actions. They include the
// senders, to which failures are reported.
func (h *Hello) ActionKinds() (kinds []string) {
	for i := range h.Kinds {
		if k := &h.Kinds[i]; len(k.Sends) > 0 {
			kinds = append(append(kinds, k.Name), k.Sends...)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// checkActionList validates the conditions that concern a decision's actions as a whole.
func (k *KindConfig) checkActionList(d *Decision) error {
	switch n := len(d.ActionList); {
	case len(k.Sends) == 0:
		return errs.New(errs.Unsupported, "the handler's decision has actions, but kind %s declares no sends; nothing was written; list the kinds that it sends to in sends, including its own for timers", k.Name).
			With("field", "actions")
	case n > handling.MaxActions:
		return errActionLimit("actions", "actions", handling.MaxActions, "has %d entries", n)
	case len(d.Events) == 0 && !d.Delete:
		return invalidField("actions", "cannot be stored without events; record the reason for them as an event")
	}
	return nil
}

// errActionLimit returns the error for a field of a decision that exceeds a fixed limit.
func errActionLimit(field, limit string, maximum int, format string, args ...any) error {
	return errs.New(errs.TooLarge, field+" "+format+", exceeding the fixed limit of %d", append(args, maximum)...).
		With("field", field).With("limit", limit).With("max", strconv.Itoa(maximum))
}

// addActions validates a decision's actions and adds them to commit w, which must already have the events.
func (cb *commitBuilder) addActions(conf *KindConfig, e *entity, d *Decision, w *write) error {
	from, cause := action.Entity{Kind: e.kind.name, Key: e.key}, string(w.lastEventID())
	revision := e.revision + uint64(len(w.append[0].Events))
	for i := range d.ActionList {
		in := &d.ActionList[i]
		a := action.Action{ID: action.NewID(from, revision, cause, i), From: from, Revision: revision, Name: in.Name}
		if in.Send != nil {
			fillCommand(&a, in.Send, w.cmd.call, cause)
		}
		if err := cb.checkAction(conf, d, i, &a); err != nil {
			return err
		}
		switch {
		case in.Cancel:
			addAction(&w.commit, event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, &event.Event{ID: a.ID, Type: action.Cancelled}, nil))
		case a.Due != 0:
			addAction(&w.commit, event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil))
		default:
			addAction(&w.commit, a.Send())
		}
	}
	return nil
}

// fillCommand copies a command to send into a, whose sender and name are set. call is the deciding command, and cause
// the ID of the decision's last event.
func fillCommand(a *action.Action, s *handling.SendCommand, call *Call, cause string) {
	if a.To = (action.Entity{Kind: s.Kind, Key: s.Key}); a.To == (action.Entity{}) {
		a.To = a.From
	}
	a.Command, a.Payload, a.OnFailure, a.Due, a.Hops = s.Command, s.Payload, s.OnFailure, s.At, call.Hops+1
	now := call.presentedTime()
	if a.Due > 0 || a.Due == 0 && a.Name != "" {
		a.Due = max(a.Due, now.UnixNano())
	}
	if a.Due >= now.Add(newChainDelay).UnixNano() {
		a.Hops = 1
	}
	metadata := map[string]string{event.CausationID: cause}
	for _, p := range call.Metadata {
		if p.Name == "actor" || p.Name == "correlation_id" || p.Name == "traceparent" {
			metadata[p.Name] = p.Value
		}
	}
	maps.Copy(metadata, s.Metadata)
	a.Metadata = make([]event.Pair, 0, len(metadata))
	for name, value := range metadata {
		a.Metadata = append(a.Metadata, event.Pair{Name: name, Value: value})
	}
	slices.SortFunc(a.Metadata, func(p, q event.Pair) int { return cmp.Compare(p.Name, q.Name) })
}

// checkAction validates the decision's action with index i. a is its stored form.
func (cb *commitBuilder) checkAction(conf *KindConfig, d *Decision, i int, a *action.Action) error {
	in, field := &d.ActionList[i], "actions["+strconv.Itoa(i)+"]"
	_, handlesFailure := conf.command(a.OnFailure)
	switch {
	case in.Cancel == (in.Send != nil):
		return invalidField(field, "must either send a command or cancel a timer")
	case len(a.Name) > handling.MaxActionNameBytes:
		return errActionLimit(field+".name", "action_name_bytes", handling.MaxActionNameBytes, "has %d bytes", len(a.Name))
	case !utf8.ValidString(a.Name):
		return invalidField(field+".name", "is not valid UTF-8")
	case in.Cancel && a.Name == "":
		return invalidField(field+".name", "is required to cancel a timer")
	case in.Cancel:
		return nil
	case a.To.Kind == "":
		return invalidField(field+".send.kind", "is required, unless the key is empty too")
	case !slices.Contains(conf.Sends, a.To.Kind):
		return errs.New(errs.Invalid, "cannot send to kind %.128s: the handler does not declare it in sends", a.To.Kind).With("field", field+".send.kind")
	case a.Due < 0:
		return invalidField(field+".send.at", "is out of range; it must be between the years 1970 and 2262")
	case a.Due != 0 && d.Delete:
		return invalidField(field, "sets a timer, but the decision deletes the entity")
	case len(a.Payload.Data) > handling.MaxActionBytes:
		return errActionLimit(field+".send.payload", "action_bytes", handling.MaxActionBytes, "has %d bytes", len(a.Payload.Data))
	case a.OnFailure != "" && (!handlesFailure || event.CheckCommand(a.From.Key, a.OnFailure, "", &event.Payload{}, &cb.cfg.Limits) != nil):
		return invalidField(field+".send.on_failure", "is %.80q, which is not a command of kind %s", a.OnFailure, conf.Name)
	case a.Hops > handling.MaxHops:
		return errActionLimit(field, HopsLimit, handling.MaxHops, "is probably part of an endless loop: sending %.80s to kind %s would make a chain of %d actions", a.Command, a.To.Kind, a.Hops)
	}
	err := event.CheckCommand(a.To.Key, a.Command, "", &a.Payload, &cb.cfg.Limits)
	if err == nil {
		err = event.CheckMetadata(a.Metadata, &cb.cfg.Limits)
	}
	if err == nil {
		return nil
	}
	e := errs.As(err)
	e = e.With("field", field+".send."+e.Details["field"])
	e.Message = field + ".send." + e.Message
	return e
}

// addAction merges a commit with one action into c. A later command to the same target follows the earlier ones, and a
// later action on the same timer replaces the earlier one.
func addAction(c, one *event.Commit) {
	s := &one.Streams[0]
	i := slices.IndexFunc(c.Streams, func(o event.Append) bool { return slices.Equal(o.Key, s.Key) && slices.Equal(o.Topic, s.Topic) })
	if i < 0 {
		c.With(one)
		return
	}
	same := &c.Streams[i]
	if string(s.Topic) == event.Timers {
		c.Bytes -= len(same.Events[0].Bytes)
		same.Events = nil
	}
	same.Events = append(same.Events, s.Events...)
	c.Bytes += one.Bytes
}
