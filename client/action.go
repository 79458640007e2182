package client

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/handling"
)

// Action is a part of a [Decision] that sends a command to an entity, sets a timer or cancels one. Create it with
// [Send], [Timer] or [Cancel]. Its methods return modified copies.
//
// Actions are stored atomically with the decision's events, and performed after the commit. Each command has exactly
// one outcome, even across crashes and failovers. Commands from one entity to another are decided in the order in which
// they were sent; a timer counts as sent when it fires.
type Action struct {
	name          string
	timer, cancel bool
	at            time.Time
	kind, key     string // both are empty for the deciding entity
	command       string
	data          any
	metadata      map[string]string
	onFailure     string
}

// ActionFailure is the data of the command that [Action.OnFailure] names. It identifies the failed command and its
// target, and has the code, message and details of the rejection. Register a type that is defined from it:
//
//	type ChargeFailed client.ActionFailure
type ActionFailure = handling.ActionFailure

// Send sends a command to an entity, whose kind must be listed in [Entity.Sends]. data is encoded as by [PayloadOf], and
// is limited to 64 KiB. The target's reply is discarded, so it reports success with an action of its own.
func Send(kind, key, command string, data any) Action {
	return Action{kind: kind, key: key, command: command, data: data}
}

// Timer sends a command to the deciding entity at the given time, which should be computed from [About.Received]. The
// entity's own kind must be listed in [Entity.Sends]. The timer replaces the entity's pending timer of the same name. If
// name is empty, it cannot be replaced or cancelled.
//
// A timer does not fire early, but fires late after an outage. Once it has fired, its command arrives even if the timer
// is cancelled or replaced in the meantime, so Decide must check that the command still applies.
func Timer(name string, at time.Time, command string, data any) Action {
	return Action{name: name, timer: true, at: at, command: command, data: data}
}

// Cancel cancels the deciding entity's timer of this name. An unknown name is not an error.
func Cancel(name string) Action { return Action{name: name, cancel: true} }

// To addresses a timer's command to another entity. The timer still belongs to the entity that sets it.
func (a Action) To(kind, key string) Action {
	a.kind, a.key = kind, key
	return a
}

// OnFailure names the command that the deciding entity receives if the target rejects this command, if the target has
// been deleted, or if an operator abandons the action. That command has an [ActionFailure] as its data, and this
// action's metadata. Without OnFailure, the server only logs and counts the failure.
func (a Action) OnFailure(command string) Action {
	a.onFailure = command
	return a
}

// With adds an entry to the command's metadata. The failure command receives the entry too, so it can identify which of
// several pending commands has failed.
func (a Action) With(name, value string) Action {
	metadata := make(map[string]string, len(a.metadata)+1)
	maps.Copy(metadata, a.metadata)
	metadata[name] = value
	a.metadata = metadata
	return a
}

// validText reports whether all strings of the action are valid UTF-8.
func (a *Action) validText() bool {
	for name, value := range a.metadata {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			return false
		}
	}
	return !slices.ContainsFunc([]string{a.name, a.kind, a.key, a.command, a.onFailure}, func(s string) bool { return !utf8.ValidString(s) })
}

// The range of a timer's time. The protocol has Unix nanoseconds, and uses 0 for "now".
var (
	minTimerTime = time.Unix(0, 1)
	maxTimerTime = time.Unix(0, math.MaxInt64)
)

// writeActions encodes the actions of a decision of the entity with this key.
func (m *model[S, C, E]) writeActions(key string, actions []Action, policy valuePolicy) ([]handling.Action, error) {
	if len(actions) == 0 {
		return nil, nil
	}
	written := make([]handling.Action, len(actions))
	for i := range actions {
		a := &actions[i]
		if !a.validText() { // the server would refuse the whole frame, which affects other entities
			return nil, fmt.Errorf("invalid action %d: its name, target, command and metadata must be valid UTF-8", i)
		}
		if written[i].Name, written[i].Cancel = a.name, a.cancel; a.cancel {
			continue
		}
		var err error
		if written[i].Send, err = m.writeSend(key, a, policy); err != nil {
			return nil, fmt.Errorf("invalid action %d (command %.80q): %w", i, a.command, err)
		}
	}
	return written, nil
}

// writeSend encodes the command of an action. It checks the names of the kind's own commands, because a misspelled
// name would otherwise fail only on delivery, which may be days later.
func (m *model[S, C, E]) writeSend(key string, a *Action, policy valuePolicy) (*handling.SendCommand, error) {
	s := &handling.SendCommand{Kind: a.kind, Key: a.key, Command: a.command, Metadata: a.metadata, OnFailure: a.onFailure}
	if s.Kind == "" && s.Key == "" {
		s.Kind, s.Key = m.Kind, key
	}
	switch {
	case s.Kind == m.Kind && m.commands[s.Command] == nil:
		return nil, fmt.Errorf("%s has no such command; add it to Entity.Commands", m.Kind)
	case s.OnFailure != "" && m.commands[s.OnFailure] == nil:
		return nil, fmt.Errorf("%s has no failure command %.80q; add it to Entity.Commands", m.Kind, s.OnFailure)
	case a.timer && (a.at.Before(minTimerTime) || a.at.After(maxTimerTime)):
		return nil, fmt.Errorf("the timer's time is %v; it must be between the years 1970 and 2262", a.at)
	case a.timer:
		s.At = a.at.UnixNano()
	}
	var p Payload
	var err error
	if own := m.commands[s.Command]; s.Kind == m.Kind && own.typ == reflect.TypeOf(a.data) {
		p, _, err = own.payload(a.data, "data", true, policy)
	} else {
		p, err = payloadOf(a.data, "data", policy)
	}
	s.Payload = handling.Payload{ContentType: p.ContentType, Type: p.Type, Data: p.Data}
	return s, err
}

// WriteActions encodes the actions of the entity with this key, as the handler does. It is intended for test kits.
// Errors have [CodeInvalid].
func (d *Entity[S, C, E]) WriteActions(key string, actions []Action) ([]handling.Action, error) {
	m, err := d.modelOf()
	if err != nil {
		return nil, err
	}
	written, err := m.writeActions(key, actions, m.policy(valuePolicy{}))
	if err != nil {
		return nil, &Error{Code: CodeInvalid, Message: err.Error(), cause: err}
	}
	return written, nil
}
