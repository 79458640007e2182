// Code generated from github.com/gesta-db/gesta/api/handling as it was released. DO NOT EDIT.

package api

import (
	handling "github.com/gesta-db/gesta/api/handling"
	time "time"
)

const _ handling.Verdict = handling.Accepted

var _ = map[bool]string{false: `the value of handling.Accepted changed`, handling.Accepted == 1: ``}

func _(v *handling.Action) {
	var _ *string = &v.Name
	var _ **handling.SendCommand = &v.Send
	var _ *bool = &v.Cancel
	_ = *v == *v
}

func _(v *handling.ActionFailure) {
	var _ *string = &v.ActionID
	var _ *string = &v.Name
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ *string = &v.Outcome
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
}

const _ = handling.ActionFailureType

var _ = map[bool]string{false: `the value of handling.ActionFailureType changed`, handling.ActionFailureType == "gesta.v1.ActionFailure": ``}

func _(v *handling.Base) {
	*v = handling.Base((uint8)(*v))
	_ = *v == *v
}

const _ handling.Base = handling.Cold

var _ = map[bool]string{false: `the value of handling.Cold changed`, handling.Cold == 3: ``}

func _(v *handling.Command) {
	var _ *string = &v.ID
	var _ *string = &v.Name
	var _ **handling.Payload = &v.Payload
	var _ *[]handling.Pair = &v.Metadata
	var _ *bool = &v.ReturnState
	var _ *int64 = &v.Received
	var _ *int64 = &v.Deadline
	var _ *[]byte = &v.Aside
	var _ *bool = &v.Direct
}

func _(v *handling.Decision) {
	var _ *handling.Verdict = &v.Verdict
	var _ *[][]byte = &v.Events
	var _ **handling.Payload = &v.Reply
	var _ **handling.State = &v.State
	var _ *uint64 = &v.StateRevision
	var _ *[]handling.State = &v.EarlierStates
	var _ *bool = &v.Delete
	var _ *int = &v.Actions
	var _ *[]handling.Action = &v.ActionList
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ *time.Duration = &v.After
}

func _(v *handling.Evict) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint64 = &v.Session
	_ = *v == *v
}

const _ handling.Verdict = handling.Failed

var _ = map[bool]string{false: `the value of handling.Failed changed`, handling.Failed == 4: ``}

func _(v *handling.Fault) {
	var _ *uint64 = &v.TaskID
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *error = &v.Err
	_ = *v == *v
}

func _(v *handling.Frame) {
	var _ *[]handling.Evict = &v.Evicts
	var _ *[]*handling.Task = &v.Tasks
	var _ *[]handling.Fault = &v.Faults
	var _ *string = &v.Drain
	var _ *[]string = &v.Warnings
	var _ *[]handling.Invitation = &v.Invitations
	var _ func(*handling.Frame) bool = (*handling.Frame).Empty
}

const _ handling.Base = handling.Hot

var _ = map[bool]string{false: `the value of handling.Hot changed`, handling.Hot == 1: ``}

func _(v *handling.Invitation) {
	var _ *string = &v.NodeID
	var _ *string = &v.Address
	var _ *[]byte = &v.Ticket
}

const _ handling.Verdict = handling.Later

var _ = map[bool]string{false: `the value of handling.Later changed`, handling.Later == 3: ``}

func _(v *handling.Link) {
	var _ func(handling.Link, string) = handling.Link.Detach
	var _ func(handling.Link, string) = handling.Link.Drain
	var _ func(handling.Link, *handling.Frame) error = handling.Link.Receive
	var _ func(handling.Link, []*handling.Result, int) = handling.Link.Results
}

type ownLink struct{}

var _ handling.Link = ownLink{}

func (ownLink) Detach(reason string)                      { panic(`it is only compiled`) }
func (ownLink) Drain(reason string)                       { panic(`it is only compiled`) }
func (ownLink) Receive(f *handling.Frame) error           { panic(`it is only compiled`) }
func (ownLink) Results(rs []*handling.Result, credit int) { panic(`it is only compiled`) }

const _ = handling.MaxActionBytes

var _ = map[bool]string{false: `the value of handling.MaxActionBytes changed`, handling.MaxActionBytes == 65536: ``}

const _ = handling.MaxActionNameBytes

var _ = map[bool]string{false: `the value of handling.MaxActionNameBytes changed`, handling.MaxActionNameBytes == 256: ``}

const _ = handling.MaxActions

var _ = map[bool]string{false: `the value of handling.MaxActions changed`, handling.MaxActions == 100: ``}

const _ = handling.MaxHops

var _ = map[bool]string{false: `the value of handling.MaxHops changed`, handling.MaxHops == 100: ``}

const _ = handling.OutcomeAbandoned

var _ = map[bool]string{false: `the value of handling.OutcomeAbandoned changed`, handling.OutcomeAbandoned == "abandoned": ``}

const _ = handling.OutcomeAccepted

var _ = map[bool]string{false: `the value of handling.OutcomeAccepted changed`, handling.OutcomeAccepted == "accepted": ``}

const _ = handling.OutcomeGone

var _ = map[bool]string{false: `the value of handling.OutcomeGone changed`, handling.OutcomeGone == "gone": ``}

const _ = handling.OutcomeRejected

var _ = map[bool]string{false: `the value of handling.OutcomeRejected changed`, handling.OutcomeRejected == "rejected": ``}

func _(v *handling.Pair) {
	var _ *string = &v.Name
	var _ *string = &v.Value
	_ = *v == *v
}

func _(v *handling.Payload) {
	var _ *string = &v.ContentType
	var _ *string = &v.Type
	var _ *[]byte = &v.Data
}

const _ handling.Verdict = handling.Rejected

var _ = map[bool]string{false: `the value of handling.Rejected changed`, handling.Rejected == 2: ``}

func _(v *handling.Result) {
	var _ *uint64 = &v.TaskID
	var _ *[]handling.Decision = &v.Decisions
	var _ *bool = &v.Kept
	var _ *uint64 = &v.Revision
	var _ **handling.State = &v.State
	var _ *uint64 = &v.StateRevision
	var _ *bool = &v.Missing
	var _ *bool = &v.Failed
	var _ *string = &v.Failure
	var _ *error = &v.Err
	var _ *bool = &v.Lost
	var _ *bool = &v.Away
}

func _(v *handling.SendCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ *handling.Payload = &v.Payload
	var _ *int64 = &v.At
	var _ *map[string]string = &v.Metadata
	var _ *string = &v.OnFailure
}

func _(v *handling.State) {
	var _ *uint32 = &v.Version
	var _ *handling.Payload = &v.Payload
}

func _(v *handling.Task) {
	var _ *uint64 = &v.ID
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint64 = &v.Session
	var _ *uint64 = &v.Revision
	var _ *handling.Base = &v.Base
	var _ **handling.State = &v.Carried
	var _ *uint64 = &v.CarriedAt
	var _ *[][]byte = &v.Events
	var _ *bool = &v.More
	var _ *bool = &v.Follows
	var _ *[]*handling.Command = &v.Commands
	var _ *uint64 = &v.StateAt
	var _ *bool = &v.WantState
	var _ *bool = &v.EveryState
}

func _(v *handling.Verdict) {
	*v = handling.Verdict((uint8)(*v))
	_ = *v == *v
	var _ func(handling.Verdict) string = handling.Verdict.String
}

const _ handling.Base = handling.Warm

var _ = map[bool]string{false: `the value of handling.Warm changed`, handling.Warm == 2: ``}
