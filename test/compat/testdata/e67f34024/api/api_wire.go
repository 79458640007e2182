// Code generated from github.com/gesta-db/gesta/api/wire as it was released. DO NOT EDIT.

package api

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	handling "github.com/gesta-db/gesta/api/handling"
	position "github.com/gesta-db/gesta/api/position"
	wire "github.com/gesta-db/gesta/api/wire"
	protowire "google.golang.org/protobuf/encoding/protowire"
	time "time"
)

func _() {
	var _ func(dst []byte, id uint64, request []byte, timeout time.Duration) []byte = wire.AppendCall
}

func _() { var _ func(dst []byte, id uint64) []byte = wire.AppendCancel }

func _() { var _ func(dst []byte, response []byte) []byte = wire.AppendReadResult }

func _(v *wire.AppendResponse) {
	var _ *[]wire.StreamOutcome = &v.Streams
	var _ *wire.Place = &v.Place
	var _ *bool = &v.Repeated
	var _ *[]string = &v.Created
	var _ *bool = &v.Overtaken
	var _ func(*wire.AppendResponse, []byte) []byte = (*wire.AppendResponse).Append
	var _ func(*wire.AppendResponse, []byte) error = (*wire.AppendResponse).Read
}

func _() { var _ func(dst []byte, r *handling.Result) []byte = wire.AppendResult }

func _() {
	var _ func(dst []byte, id uint64, request []byte, timeout time.Duration) []byte = wire.AppendTransaction
}

const _ protowire.Type = wire.Bytes

var _ = map[bool]string{false: `the value of wire.Bytes changed`, wire.Bytes == 2: ``}

const _ = wire.CallsHeader

var _ = map[bool]string{false: `the value of wire.CallsHeader changed`, wire.CallsHeader == "gesta-calls": ``}

func _(v *wire.Codec) {
	var _ func(*wire.Codec, uint64) = (*wire.Codec).BeginAt
	var _ func(*wire.Codec, string, string, wire.Expectation, int) = (*wire.Codec).BeginStream
	var _ func(*wire.Codec) []byte = (*wire.Codec).Bytes
	var _ func(*wire.Codec, *handling.State) = (*wire.Codec).CarriedState
	var _ func(*wire.Codec) = (*wire.Codec).Close
	var _ func(*wire.Codec, string, []wire.QueryItem, string, string) = (*wire.Codec).Condition
	var _ func(*wire.Codec, uint32, *[]byte) = (*wire.Codec).Data
	var _ func(*wire.Codec, uint32, *time.Duration) = (*wire.Codec).Duration
	var _ func(*wire.Codec, uint32, int, func(dst []byte) []byte) = (*wire.Codec).Encoded
	var _ func(*wire.Codec, string, bool, bool) = (*wire.Codec).EndAppend
	var _ func(*wire.Codec) error = (*wire.Codec).Err
	var _ func(*wire.Codec, int, func(dst []byte) []byte) = (*wire.Codec).Event
	var _ func(*wire.Codec, wire.Expectation) = (*wire.Codec).Expect
	var _ func(*wire.Codec, error) = (*wire.Codec).Fail
	var _ func(*wire.Codec, string) bool = (*wire.Codec).Fields
	var _ func(*wire.Codec, uint32, *uint64) (read bool) = (*wire.Codec).Fixed
	var _ func(*wire.Codec, uint32, *bool) = (*wire.Codec).Flag
	var _ func(*wire.Codec, string, string, wire.Expectation) = (*wire.Codec).Guard
	var _ func(*wire.Codec, uint32, *[][]byte) = (*wire.Codec).List
	var _ func(*wire.Codec, uint32, *map[string]string) = (*wire.Codec).Map
	var _ func(*wire.Codec, uint32, *string) = (*wire.Codec).Name
	var _ func(*wire.Codec, uint32, bool) bool = (*wire.Codec).Open
	var _ func(*wire.Codec, uint32, int) = (*wire.Codec).OpenAbout
	var _ func(*wire.Codec, uint32, *[]handling.Pair) = (*wire.Codec).Pairs
	var _ func(*wire.Codec, uint32, *[]byte) = (*wire.Codec).Part
	var _ func(*wire.Codec) bool = (*wire.Codec).Reading
	var _ func(*wire.Codec, uint32, *string) = (*wire.Codec).Text
	var _ func(*wire.Codec, uint32, *[]string) = (*wire.Codec).Texts
}

func _() { var _ func(requestBytes int, returnState bool) int = wire.CommandCost }

func _(v *wire.CommandResult) {
	var _ **handling.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *int = &v.Events
	_ = *v == *v
	var _ func(*wire.CommandResult, *wire.Codec) = (*wire.CommandResult).Fields
}

func _() { var _ func(c *wire.Codec, d *time.Duration) = wire.Duration }

const _ wire.TooMany = wire.ErrElements

var _ = map[bool]string{false: `the value of wire.ErrElements changed`, wire.ErrElements == "the message has too many elements": ``}

var _ *error = &wire.ErrMalformed

var _ *error = &wire.ErrOutcomes

const _ wire.TooMany = wire.ErrPairs

var _ = map[bool]string{false: `the value of wire.ErrPairs changed`, wire.ErrPairs == "there are too many entries of metadata": ``}

func _(v *wire.Error) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*wire.Error, *wire.Codec) = (*wire.Error).Fields
}

func _(v *wire.ExecuteRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ *handling.Payload = &v.Payload
	var _ *string = &v.ID
	var _ *uint64 = &v.Expected
	var _ *bool = &v.Expects
	var _ *bool = &v.ReturnState
	var _ *bool = &v.AsJSON
	var _ *[]handling.Pair = &v.Metadata
	var _ *bool = &v.Strict
	var _ **uint32 = &v.StateVersion
	var _ func(*wire.ExecuteRequest, []byte) []byte = (*wire.ExecuteRequest).Append
	var _ func(*wire.ExecuteRequest, []byte, wire.Options) error = (*wire.ExecuteRequest).Read
}

func _(v *wire.ExecuteResponse) {
	var _ **handling.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *wire.Place = &v.Place
	var _ **handling.State = &v.State
	var _ *uint64 = &v.StateRevision
	var _ *bool = &v.Repeated
	var _ *int = &v.Events
	var _ *bool = &v.Overtaken
	var _ func(*wire.ExecuteResponse, []byte) []byte = (*wire.ExecuteResponse).Append
	var _ func(*wire.ExecuteResponse, []byte) error = (*wire.ExecuteResponse).Read
}

func _(v *wire.Expectation) {
	var _ *bool = &v.Exact
	var _ *uint64 = &v.Revision
	var _ *gestav1.StreamState = &v.State
	_ = *v == *v
}

func _(v *wire.Fault) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	_ = *v == *v
	var _ func(*wire.Fault) string = (*wire.Fault).Error
}

func _(v *wire.Field) {
	var _ *protowire.Number = &v.Number
	var _ *protowire.Type = &v.Type
	var _ *uint64 = &v.Value
	var _ *[]byte = &v.Bytes
	var _ func(*wire.Field, protowire.Number, protowire.Type) bool = (*wire.Field).Is
	var _ func(*wire.Field, []byte) (rest []byte, ok bool) = (*wire.Field).Next
}

const _ protowire.Type = wire.Fixed64

var _ = map[bool]string{false: `the value of wire.Fixed64 changed`, wire.Fixed64 == 1: ``}

func _(v *wire.HandlerFrame) {
	var _ *[]byte = &v.Hello
	var _ *[]*handling.Result = &v.Results
	var _ *uint64 = &v.Credit
	var _ **string = &v.Drain
	var _ **string = &v.Goodbye
	var _ *[]byte = &v.Ticket
	var _ func(*wire.HandlerFrame, []byte) []byte = (*wire.HandlerFrame).Append
	var _ func(*wire.HandlerFrame, []byte, wire.Options) error = (*wire.HandlerFrame).Read
}

const _ = wire.IndependentCalls

var _ = map[bool]string{false: `the value of wire.IndependentCalls changed`, wire.IndependentCalls == "independent": ``}

func _[T any]() { var _ func(c *wire.Codec, list *[]T, i int) *T = wire.Item[T] }

func _() { var _ func(kinds []string) string = wire.KindGroup }

func _[T any]() { var _ func(c *wire.Codec, p **T) *T = wire.Made[T] }

func _(v *wire.Names) {
	*v = wire.Names((map[string]string)(*v))
}

func _[T wire.Whole]() { var _ func(c *wire.Codec, number uint32, v *T) = wire.Number[T] }

func _() { var _ func(c *wire.Codec, number uint32, v *uint64, present *bool) = wire.Optional }

func _(v *wire.Options) {
	var _ *bool = &v.Share
	var _ *wire.Names = &v.Names
	var _ *int = &v.MostPairs
	var _ *int = &v.MaxElements
	var _ *func(message string, number int, wireType int) error = &v.Unknown
}

func _() { var _ func(c *wire.Codec, p *handling.Payload) = wire.Payload }

func _(v *wire.Place) {
	var _ *position.Position = &v.At
	var _ *position.List = &v.Others
	var _ *string = &v.Token
}

func _(v *wire.QueryItem) {
	var _ *[]string = &v.Types
	var _ *[]string = &v.Tags
}

func _() { var _ func(b []byte, o wire.Options) wire.Codec = wire.Read }

func _() { var _ func(frame []byte, list []wire.Reply) ([]wire.Reply, error) = wire.ReadReplies }

func _(v *wire.ReadResponse) {
	var _ *[][]byte = &v.Events
	var _ *wire.Place = &v.Place
	var _ *bool = &v.Live
	var _ *uint64 = &v.ResolvedOffset
	var _ *bool = &v.Named
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.History
	var _ *uint64 = &v.Unmigrated
	var _ *string = &v.FirstUnmigrated
	var _ *wire.Place = &v.Head
	var _ *bool = &v.HasHead
	var _ func(*wire.ReadResponse, []byte) []byte = (*wire.ReadResponse).Append
	var _ func(*wire.ReadResponse, []byte) error = (*wire.ReadResponse).Read
}

func _(v *wire.Reply) {
	var _ *uint64 = &v.ID
	var _ **wire.Error = &v.Error
	var _ **wire.AppendResponse = &v.Appended
	var _ **wire.ExecuteResponse = &v.Executed
	var _ *[]byte = &v.Response
	var _ **wire.TransactResponse = &v.Transacted
	var _ *bool = &v.Queried
	var _ *bool = &v.Incomplete
	var _ func(*wire.Reply, []byte) []byte = (*wire.Reply).Append
}

func _(v *wire.ServerFrame) {
	var _ *[]byte = &v.Welcome
	var _ *handling.Frame = &v.Frame
	var _ func(*wire.ServerFrame, []byte) []byte = (*wire.ServerFrame).Append
	var _ func(*wire.ServerFrame) bool = (*wire.ServerFrame).Empty
	var _ func(*wire.ServerFrame, []byte) error = (*wire.ServerFrame).Read
}

func _() { var _ func(b []byte, list [][]byte) ([][]byte, error) = wire.SplitReadResult }

func _() { var _ func(c *wire.Codec, s *handling.State, revision *uint64) = wire.State }

func _(v *wire.StreamOutcome) {
	var _ *uint64 = &v.FirstRevision
	var _ *uint64 = &v.LastRevision
	var _ *uint64 = &v.FirstOffset
	var _ *uint64 = &v.LastOffset
	_ = *v == *v
}

func _(v *wire.TooMany) {
	*v = wire.TooMany((string)(*v))
	_ = *v == *v
	var _ func(wire.TooMany) string = wire.TooMany.Error
}

func _(v *wire.TransactRequest) {
	var _ *string = &v.ID
	var _ *[]wire.ExecuteRequest = &v.Commands
	var _ *bool = &v.AsJSON
	var _ func(*wire.TransactRequest, []byte) []byte = (*wire.TransactRequest).Append
	var _ func(*wire.TransactRequest, []byte, wire.Options) error = (*wire.TransactRequest).Read
}

func _(v *wire.TransactResponse) {
	var _ *[]wire.CommandResult = &v.Results
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
	var _ func(*wire.TransactResponse, []byte) []byte = (*wire.TransactResponse).Append
	var _ func(*wire.TransactResponse, []byte) error = (*wire.TransactResponse).Read
}

const _ protowire.Type = wire.Varint

var _ = map[bool]string{false: `the value of wire.Varint changed`, wire.Varint == 0: ``}

func _[_ wire.Whole]() {}

func _() { var _ func(dst []byte) wire.Codec = wire.Write }

func _() { var _ func(c *wire.Codec, o *wire.StreamOutcome) = wire.Written }
