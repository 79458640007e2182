// Code generated from github.com/gesta-db/gesta/api/gesta/peer/v1 as it was released. DO NOT EDIT.

package api

import (
	context "context"
	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	grpc "google.golang.org/grpc"
	protoreflect "google.golang.org/protobuf/reflect/protoreflect"
)

func _(v *peerv1.ActionAppend) {
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *[][]byte = &v.Events
	var _ **uint64 = &v.ExpectedRevision
	var _ func(*peerv1.ActionAppend) ([]byte, []int) = (*peerv1.ActionAppend).Descriptor
	var _ func(*peerv1.ActionAppend) [][]byte = (*peerv1.ActionAppend).GetEvents
	var _ func(*peerv1.ActionAppend) uint64 = (*peerv1.ActionAppend).GetExpectedRevision
	var _ func(*peerv1.ActionAppend) []byte = (*peerv1.ActionAppend).GetKey
	var _ func(*peerv1.ActionAppend) []byte = (*peerv1.ActionAppend).GetTopic
	var _ func(*peerv1.ActionAppend) = (*peerv1.ActionAppend).ProtoMessage
	var _ func(*peerv1.ActionAppend) protoreflect.Message = (*peerv1.ActionAppend).ProtoReflect
	var _ func(*peerv1.ActionAppend) = (*peerv1.ActionAppend).Reset
	var _ func(*peerv1.ActionAppend) string = (*peerv1.ActionAppend).String
}

func _(v *peerv1.CallRequest) {
	var _ *string = &v.Method
	var _ *[]byte = &v.Body
	var _ *string = &v.Caller
	var _ func(*peerv1.CallRequest) ([]byte, []int) = (*peerv1.CallRequest).Descriptor
	var _ func(*peerv1.CallRequest) []byte = (*peerv1.CallRequest).GetBody
	var _ func(*peerv1.CallRequest) string = (*peerv1.CallRequest).GetCaller
	var _ func(*peerv1.CallRequest) string = (*peerv1.CallRequest).GetMethod
	var _ func(*peerv1.CallRequest) = (*peerv1.CallRequest).ProtoMessage
	var _ func(*peerv1.CallRequest) protoreflect.Message = (*peerv1.CallRequest).ProtoReflect
	var _ func(*peerv1.CallRequest) = (*peerv1.CallRequest).Reset
	var _ func(*peerv1.CallRequest) string = (*peerv1.CallRequest).String
}

func _(v *peerv1.CallResponse) {
	var _ *[]byte = &v.Body
	var _ func(*peerv1.CallResponse) ([]byte, []int) = (*peerv1.CallResponse).Descriptor
	var _ func(*peerv1.CallResponse) []byte = (*peerv1.CallResponse).GetBody
	var _ func(*peerv1.CallResponse) = (*peerv1.CallResponse).ProtoMessage
	var _ func(*peerv1.CallResponse) protoreflect.Message = (*peerv1.CallResponse).ProtoReflect
	var _ func(*peerv1.CallResponse) = (*peerv1.CallResponse).Reset
	var _ func(*peerv1.CallResponse) string = (*peerv1.CallResponse).String
}

func _(v *peerv1.CarriedState) {
	var _ *uint32 = &v.Version
	var _ **peerv1.Payload = &v.Payload
	var _ func(*peerv1.CarriedState) ([]byte, []int) = (*peerv1.CarriedState).Descriptor
	var _ func(*peerv1.CarriedState) *peerv1.Payload = (*peerv1.CarriedState).GetPayload
	var _ func(*peerv1.CarriedState) uint32 = (*peerv1.CarriedState).GetVersion
	var _ func(*peerv1.CarriedState) = (*peerv1.CarriedState).ProtoMessage
	var _ func(*peerv1.CarriedState) protoreflect.Message = (*peerv1.CarriedState).ProtoReflect
	var _ func(*peerv1.CarriedState) = (*peerv1.CarriedState).Reset
	var _ func(*peerv1.CarriedState) string = (*peerv1.CarriedState).String
}

func _(v *peerv1.CommandLosses) {
	var _ *uint32 = &v.Losses
	var _ *[]byte = &v.Aside
	var _ **peerv1.Receipt = &v.Receipt
	var _ *uint32 = &v.Hops
	var _ *string = &v.Unreadable
	var _ *string = &v.Caller
	var _ *string = &v.CallerVia
	var _ func(*peerv1.CommandLosses) ([]byte, []int) = (*peerv1.CommandLosses).Descriptor
	var _ func(*peerv1.CommandLosses) []byte = (*peerv1.CommandLosses).GetAside
	var _ func(*peerv1.CommandLosses) string = (*peerv1.CommandLosses).GetCaller
	var _ func(*peerv1.CommandLosses) string = (*peerv1.CommandLosses).GetCallerVia
	var _ func(*peerv1.CommandLosses) uint32 = (*peerv1.CommandLosses).GetHops
	var _ func(*peerv1.CommandLosses) uint32 = (*peerv1.CommandLosses).GetLosses
	var _ func(*peerv1.CommandLosses) *peerv1.Receipt = (*peerv1.CommandLosses).GetReceipt
	var _ func(*peerv1.CommandLosses) string = (*peerv1.CommandLosses).GetUnreadable
	var _ func(*peerv1.CommandLosses) = (*peerv1.CommandLosses).ProtoMessage
	var _ func(*peerv1.CommandLosses) protoreflect.Message = (*peerv1.CommandLosses).ProtoReflect
	var _ func(*peerv1.CommandLosses) = (*peerv1.CommandLosses).Reset
	var _ func(*peerv1.CommandLosses) string = (*peerv1.CommandLosses).String
}

func _(v *peerv1.Envelope) {
	var _ *uint32 = &v.Group
	var _ *[]byte = &v.Message
	var _ func(*peerv1.Envelope) ([]byte, []int) = (*peerv1.Envelope).Descriptor
	var _ func(*peerv1.Envelope) uint32 = (*peerv1.Envelope).GetGroup
	var _ func(*peerv1.Envelope) []byte = (*peerv1.Envelope).GetMessage
	var _ func(*peerv1.Envelope) = (*peerv1.Envelope).ProtoMessage
	var _ func(*peerv1.Envelope) protoreflect.Message = (*peerv1.Envelope).ProtoReflect
	var _ func(*peerv1.Envelope) = (*peerv1.Envelope).Reset
	var _ func(*peerv1.Envelope) string = (*peerv1.Envelope).String
}

func _(v *peerv1.ExchangeRequest) {
	var _ *peerv1.StreamClass = &v.StreamClass
	var _ *[]*peerv1.Envelope = &v.Messages
	var _ **peerv1.Ping = &v.Ping
	var _ **peerv1.Health = &v.Health
	var _ func(*peerv1.ExchangeRequest) ([]byte, []int) = (*peerv1.ExchangeRequest).Descriptor
	var _ func(*peerv1.ExchangeRequest) *peerv1.Health = (*peerv1.ExchangeRequest).GetHealth
	var _ func(*peerv1.ExchangeRequest) []*peerv1.Envelope = (*peerv1.ExchangeRequest).GetMessages
	var _ func(*peerv1.ExchangeRequest) *peerv1.Ping = (*peerv1.ExchangeRequest).GetPing
	var _ func(*peerv1.ExchangeRequest) peerv1.StreamClass = (*peerv1.ExchangeRequest).GetStreamClass
	var _ func(*peerv1.ExchangeRequest) = (*peerv1.ExchangeRequest).ProtoMessage
	var _ func(*peerv1.ExchangeRequest) protoreflect.Message = (*peerv1.ExchangeRequest).ProtoReflect
	var _ func(*peerv1.ExchangeRequest) = (*peerv1.ExchangeRequest).Reset
	var _ func(*peerv1.ExchangeRequest) string = (*peerv1.ExchangeRequest).String
}

func _(v *peerv1.ExchangeResponse) {
	var _ **peerv1.Pong = &v.Pong
	var _ func(*peerv1.ExchangeResponse) ([]byte, []int) = (*peerv1.ExchangeResponse).Descriptor
	var _ func(*peerv1.ExchangeResponse) *peerv1.Pong = (*peerv1.ExchangeResponse).GetPong
	var _ func(*peerv1.ExchangeResponse) = (*peerv1.ExchangeResponse).ProtoMessage
	var _ func(*peerv1.ExchangeResponse) protoreflect.Message = (*peerv1.ExchangeResponse).ProtoReflect
	var _ func(*peerv1.ExchangeResponse) = (*peerv1.ExchangeResponse).Reset
	var _ func(*peerv1.ExchangeResponse) string = (*peerv1.ExchangeResponse).String
}

func _(v *peerv1.Failure) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*peerv1.Failure) ([]byte, []int) = (*peerv1.Failure).Descriptor
	var _ func(*peerv1.Failure) string = (*peerv1.Failure).GetCode
	var _ func(*peerv1.Failure) map[string]string = (*peerv1.Failure).GetDetails
	var _ func(*peerv1.Failure) string = (*peerv1.Failure).GetMessage
	var _ func(*peerv1.Failure) = (*peerv1.Failure).ProtoMessage
	var _ func(*peerv1.Failure) protoreflect.Message = (*peerv1.Failure).ProtoReflect
	var _ func(*peerv1.Failure) = (*peerv1.Failure).Reset
	var _ func(*peerv1.Failure) string = (*peerv1.Failure).String
}

func _(v *peerv1.FetchRequest) {
	var _ *uint32 = &v.Group
	var _ *string = &v.Name
	var _ *uint64 = &v.Offset
	var _ *[]byte = &v.Identity
	var _ func(*peerv1.FetchRequest) ([]byte, []int) = (*peerv1.FetchRequest).Descriptor
	var _ func(*peerv1.FetchRequest) uint32 = (*peerv1.FetchRequest).GetGroup
	var _ func(*peerv1.FetchRequest) []byte = (*peerv1.FetchRequest).GetIdentity
	var _ func(*peerv1.FetchRequest) string = (*peerv1.FetchRequest).GetName
	var _ func(*peerv1.FetchRequest) uint64 = (*peerv1.FetchRequest).GetOffset
	var _ func(*peerv1.FetchRequest) = (*peerv1.FetchRequest).ProtoMessage
	var _ func(*peerv1.FetchRequest) protoreflect.Message = (*peerv1.FetchRequest).ProtoReflect
	var _ func(*peerv1.FetchRequest) = (*peerv1.FetchRequest).Reset
	var _ func(*peerv1.FetchRequest) string = (*peerv1.FetchRequest).String
}

func _(v *peerv1.FetchResponse) {
	var _ *uint64 = &v.Size
	var _ *[]byte = &v.Identity
	var _ *uint64 = &v.Offset
	var _ *[]byte = &v.Data
	var _ *uint32 = &v.Checksum
	var _ func(*peerv1.FetchResponse) ([]byte, []int) = (*peerv1.FetchResponse).Descriptor
	var _ func(*peerv1.FetchResponse) uint32 = (*peerv1.FetchResponse).GetChecksum
	var _ func(*peerv1.FetchResponse) []byte = (*peerv1.FetchResponse).GetData
	var _ func(*peerv1.FetchResponse) []byte = (*peerv1.FetchResponse).GetIdentity
	var _ func(*peerv1.FetchResponse) uint64 = (*peerv1.FetchResponse).GetOffset
	var _ func(*peerv1.FetchResponse) uint64 = (*peerv1.FetchResponse).GetSize
	var _ func(*peerv1.FetchResponse) = (*peerv1.FetchResponse).ProtoMessage
	var _ func(*peerv1.FetchResponse) protoreflect.Message = (*peerv1.FetchResponse).ProtoReflect
	var _ func(*peerv1.FetchResponse) = (*peerv1.FetchResponse).Reset
	var _ func(*peerv1.FetchResponse) string = (*peerv1.FetchResponse).String
}

var _ *protoreflect.FileDescriptor = &peerv1.File_gesta_peer_v1_peer_proto

func _(v *peerv1.ForwardCall) {
	var _ *uint64 = &v.Id
	var _ *uint32 = &v.Shard
	var _ *[]byte = &v.Append
	var _ *uint64 = &v.TimeoutNanos
	var _ *string = &v.Caller
	var _ *[]byte = &v.Request
	var _ **peerv1.Payload = &v.Reply
	var _ **peerv1.CarriedState = &v.State
	var _ *[]byte = &v.RestsOn
	var _ *[]byte = &v.Command
	var _ *[][]byte = &v.NewLife
	var _ *[]*peerv1.CarriedState = &v.EarlierStates
	var _ **peerv1.Receipt = &v.Receipt
	var _ *[]*peerv1.ActionAppend = &v.Actions
	var _ *[]byte = &v.Transaction
	var _ *[]byte = &v.Claims
	var _ func(*peerv1.ForwardCall) ([]byte, []int) = (*peerv1.ForwardCall).Descriptor
	var _ func(*peerv1.ForwardCall) []*peerv1.ActionAppend = (*peerv1.ForwardCall).GetActions
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetAppend
	var _ func(*peerv1.ForwardCall) string = (*peerv1.ForwardCall).GetCaller
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetClaims
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetCommand
	var _ func(*peerv1.ForwardCall) []*peerv1.CarriedState = (*peerv1.ForwardCall).GetEarlierStates
	var _ func(*peerv1.ForwardCall) uint64 = (*peerv1.ForwardCall).GetId
	var _ func(*peerv1.ForwardCall) [][]byte = (*peerv1.ForwardCall).GetNewLife
	var _ func(*peerv1.ForwardCall) *peerv1.Receipt = (*peerv1.ForwardCall).GetReceipt
	var _ func(*peerv1.ForwardCall) *peerv1.Payload = (*peerv1.ForwardCall).GetReply
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetRequest
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetRestsOn
	var _ func(*peerv1.ForwardCall) uint32 = (*peerv1.ForwardCall).GetShard
	var _ func(*peerv1.ForwardCall) *peerv1.CarriedState = (*peerv1.ForwardCall).GetState
	var _ func(*peerv1.ForwardCall) uint64 = (*peerv1.ForwardCall).GetTimeoutNanos
	var _ func(*peerv1.ForwardCall) []byte = (*peerv1.ForwardCall).GetTransaction
	var _ func(*peerv1.ForwardCall) = (*peerv1.ForwardCall).ProtoMessage
	var _ func(*peerv1.ForwardCall) protoreflect.Message = (*peerv1.ForwardCall).ProtoReflect
	var _ func(*peerv1.ForwardCall) = (*peerv1.ForwardCall).Reset
	var _ func(*peerv1.ForwardCall) string = (*peerv1.ForwardCall).String
}

func _(v *peerv1.ForwardReply) {
	var _ *uint64 = &v.Id
	var _ = &v.Result
	var _ func(*peerv1.ForwardReply) ([]byte, []int) = (*peerv1.ForwardReply).Descriptor
	var _ func(*peerv1.ForwardReply) []byte = (*peerv1.ForwardReply).GetAnswer
	var _ func(*peerv1.ForwardReply) *peerv1.Failure = (*peerv1.ForwardReply).GetFailure
	var _ func(*peerv1.ForwardReply) uint64 = (*peerv1.ForwardReply).GetId
	var _ func(*peerv1.ForwardReply) *peerv1.Outcome = (*peerv1.ForwardReply).GetOutcome
	var _ = (*peerv1.ForwardReply).GetResult
	var _ func(*peerv1.ForwardReply) = (*peerv1.ForwardReply).ProtoMessage
	var _ func(*peerv1.ForwardReply) protoreflect.Message = (*peerv1.ForwardReply).ProtoReflect
	var _ func(*peerv1.ForwardReply) = (*peerv1.ForwardReply).Reset
	var _ func(*peerv1.ForwardReply) string = (*peerv1.ForwardReply).String
}

func _(v *peerv1.ForwardReply_Answer) {
	var _ *[]byte = &v.Answer
}

func _(v *peerv1.ForwardReply_Failure) {
	var _ **peerv1.Failure = &v.Failure
	_ = *v == *v
}

func _(v *peerv1.ForwardReply_Outcome) {
	var _ **peerv1.Outcome = &v.Outcome
	_ = *v == *v
}

func _(v *peerv1.ForwardRequest) {
	var _ *[]*peerv1.ForwardCall = &v.Calls
	var _ func(*peerv1.ForwardRequest) ([]byte, []int) = (*peerv1.ForwardRequest).Descriptor
	var _ func(*peerv1.ForwardRequest) []*peerv1.ForwardCall = (*peerv1.ForwardRequest).GetCalls
	var _ func(*peerv1.ForwardRequest) = (*peerv1.ForwardRequest).ProtoMessage
	var _ func(*peerv1.ForwardRequest) protoreflect.Message = (*peerv1.ForwardRequest).ProtoReflect
	var _ func(*peerv1.ForwardRequest) = (*peerv1.ForwardRequest).Reset
	var _ func(*peerv1.ForwardRequest) string = (*peerv1.ForwardRequest).String
}

func _(v *peerv1.ForwardResponse) {
	var _ *[]*peerv1.ForwardReply = &v.Replies
	var _ *bool = &v.Closing
	var _ func(*peerv1.ForwardResponse) ([]byte, []int) = (*peerv1.ForwardResponse).Descriptor
	var _ func(*peerv1.ForwardResponse) bool = (*peerv1.ForwardResponse).GetClosing
	var _ func(*peerv1.ForwardResponse) []*peerv1.ForwardReply = (*peerv1.ForwardResponse).GetReplies
	var _ func(*peerv1.ForwardResponse) = (*peerv1.ForwardResponse).ProtoMessage
	var _ func(*peerv1.ForwardResponse) protoreflect.Message = (*peerv1.ForwardResponse).ProtoReflect
	var _ func(*peerv1.ForwardResponse) = (*peerv1.ForwardResponse).Reset
	var _ func(*peerv1.ForwardResponse) string = (*peerv1.ForwardResponse).String
}

func _(v *peerv1.Health) {
	var _ *[]byte = &v.Payload
	var _ func(*peerv1.Health) ([]byte, []int) = (*peerv1.Health).Descriptor
	var _ func(*peerv1.Health) []byte = (*peerv1.Health).GetPayload
	var _ func(*peerv1.Health) = (*peerv1.Health).ProtoMessage
	var _ func(*peerv1.Health) protoreflect.Message = (*peerv1.Health).ProtoReflect
	var _ func(*peerv1.Health) = (*peerv1.Health).Reset
	var _ func(*peerv1.Health) string = (*peerv1.Health).String
}

func _(v *peerv1.Hello) {
	var _ *uint32 = &v.Protocol
	var _ *uint32 = &v.OldestProtocol
	var _ *string = &v.Cluster
	var _ *string = &v.Node
	var _ *uint64 = &v.Incarnation
	var _ *uint64 = &v.Addressee
	var _ *uint32 = &v.Feature
	var _ *uint32 = &v.Level
	var _ *string = &v.Version
	var _ func(*peerv1.Hello) ([]byte, []int) = (*peerv1.Hello).Descriptor
	var _ func(*peerv1.Hello) uint64 = (*peerv1.Hello).GetAddressee
	var _ func(*peerv1.Hello) string = (*peerv1.Hello).GetCluster
	var _ func(*peerv1.Hello) uint32 = (*peerv1.Hello).GetFeature
	var _ func(*peerv1.Hello) uint64 = (*peerv1.Hello).GetIncarnation
	var _ func(*peerv1.Hello) uint32 = (*peerv1.Hello).GetLevel
	var _ func(*peerv1.Hello) string = (*peerv1.Hello).GetNode
	var _ func(*peerv1.Hello) uint32 = (*peerv1.Hello).GetOldestProtocol
	var _ func(*peerv1.Hello) uint32 = (*peerv1.Hello).GetProtocol
	var _ func(*peerv1.Hello) string = (*peerv1.Hello).GetVersion
	var _ func(*peerv1.Hello) = (*peerv1.Hello).ProtoMessage
	var _ func(*peerv1.Hello) protoreflect.Message = (*peerv1.Hello).ProtoReflect
	var _ func(*peerv1.Hello) = (*peerv1.Hello).Reset
	var _ func(*peerv1.Hello) string = (*peerv1.Hello).String
}

func _(v *peerv1.KnownCommand) {
	var _ *uint32 = &v.Place
	var _ **peerv1.Outcome = &v.Outcome
	var _ *[]byte = &v.Digest
	var _ func(*peerv1.KnownCommand) ([]byte, []int) = (*peerv1.KnownCommand).Descriptor
	var _ func(*peerv1.KnownCommand) []byte = (*peerv1.KnownCommand).GetDigest
	var _ func(*peerv1.KnownCommand) *peerv1.Outcome = (*peerv1.KnownCommand).GetOutcome
	var _ func(*peerv1.KnownCommand) uint32 = (*peerv1.KnownCommand).GetPlace
	var _ func(*peerv1.KnownCommand) = (*peerv1.KnownCommand).ProtoMessage
	var _ func(*peerv1.KnownCommand) protoreflect.Message = (*peerv1.KnownCommand).ProtoReflect
	var _ func(*peerv1.KnownCommand) = (*peerv1.KnownCommand).Reset
	var _ func(*peerv1.KnownCommand) string = (*peerv1.KnownCommand).String
}

func _(v *peerv1.LoadAnswer) {
	var _ **peerv1.StreamHead = &v.Head
	var _ *uint64 = &v.Base
	var _ **peerv1.CarriedState = &v.Carried
	var _ *[][]byte = &v.Events
	var _ *uint64 = &v.Revision
	var _ **peerv1.Place = &v.Place
	var _ *bool = &v.More
	var _ *bool = &v.Deleted
	var _ func(*peerv1.LoadAnswer) ([]byte, []int) = (*peerv1.LoadAnswer).Descriptor
	var _ func(*peerv1.LoadAnswer) uint64 = (*peerv1.LoadAnswer).GetBase
	var _ func(*peerv1.LoadAnswer) *peerv1.CarriedState = (*peerv1.LoadAnswer).GetCarried
	var _ func(*peerv1.LoadAnswer) bool = (*peerv1.LoadAnswer).GetDeleted
	var _ func(*peerv1.LoadAnswer) [][]byte = (*peerv1.LoadAnswer).GetEvents
	var _ func(*peerv1.LoadAnswer) *peerv1.StreamHead = (*peerv1.LoadAnswer).GetHead
	var _ func(*peerv1.LoadAnswer) bool = (*peerv1.LoadAnswer).GetMore
	var _ func(*peerv1.LoadAnswer) *peerv1.Place = (*peerv1.LoadAnswer).GetPlace
	var _ func(*peerv1.LoadAnswer) uint64 = (*peerv1.LoadAnswer).GetRevision
	var _ func(*peerv1.LoadAnswer) = (*peerv1.LoadAnswer).ProtoMessage
	var _ func(*peerv1.LoadAnswer) protoreflect.Message = (*peerv1.LoadAnswer).ProtoReflect
	var _ func(*peerv1.LoadAnswer) = (*peerv1.LoadAnswer).Reset
	var _ func(*peerv1.LoadAnswer) string = (*peerv1.LoadAnswer).String
}

func _(v *peerv1.LoadQuestion) {
	var _ *uint32 = &v.Shard
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *uint64 = &v.AtMost
	var _ *string = &v.StateType
	var _ *[]uint32 = &v.StateVersions
	var _ *uint64 = &v.Below
	var _ *uint64 = &v.After
	var _ *uint32 = &v.Bytes
	var _ *bool = &v.Barrier
	var _ *bool = &v.StateAlone
	var _ func(*peerv1.LoadQuestion) ([]byte, []int) = (*peerv1.LoadQuestion).Descriptor
	var _ func(*peerv1.LoadQuestion) uint64 = (*peerv1.LoadQuestion).GetAfter
	var _ func(*peerv1.LoadQuestion) uint64 = (*peerv1.LoadQuestion).GetAtMost
	var _ func(*peerv1.LoadQuestion) bool = (*peerv1.LoadQuestion).GetBarrier
	var _ func(*peerv1.LoadQuestion) uint64 = (*peerv1.LoadQuestion).GetBelow
	var _ func(*peerv1.LoadQuestion) uint32 = (*peerv1.LoadQuestion).GetBytes
	var _ func(*peerv1.LoadQuestion) []byte = (*peerv1.LoadQuestion).GetKey
	var _ func(*peerv1.LoadQuestion) uint32 = (*peerv1.LoadQuestion).GetShard
	var _ func(*peerv1.LoadQuestion) bool = (*peerv1.LoadQuestion).GetStateAlone
	var _ func(*peerv1.LoadQuestion) string = (*peerv1.LoadQuestion).GetStateType
	var _ func(*peerv1.LoadQuestion) []uint32 = (*peerv1.LoadQuestion).GetStateVersions
	var _ func(*peerv1.LoadQuestion) []byte = (*peerv1.LoadQuestion).GetTopic
	var _ func(*peerv1.LoadQuestion) = (*peerv1.LoadQuestion).ProtoMessage
	var _ func(*peerv1.LoadQuestion) protoreflect.Message = (*peerv1.LoadQuestion).ProtoReflect
	var _ func(*peerv1.LoadQuestion) = (*peerv1.LoadQuestion).Reset
	var _ func(*peerv1.LoadQuestion) string = (*peerv1.LoadQuestion).String
}

func _(v *peerv1.Look) {
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *[]string = &v.Ids
	var _ func(*peerv1.Look) ([]byte, []int) = (*peerv1.Look).Descriptor
	var _ func(*peerv1.Look) []string = (*peerv1.Look).GetIds
	var _ func(*peerv1.Look) []byte = (*peerv1.Look).GetKey
	var _ func(*peerv1.Look) []byte = (*peerv1.Look).GetTopic
	var _ func(*peerv1.Look) = (*peerv1.Look).ProtoMessage
	var _ func(*peerv1.Look) protoreflect.Message = (*peerv1.Look).ProtoReflect
	var _ func(*peerv1.Look) = (*peerv1.Look).Reset
	var _ func(*peerv1.Look) string = (*peerv1.Look).String
}

func _(v *peerv1.LookAnswer) {
	var _ *[]*peerv1.Looked = &v.Looked
	var _ func(*peerv1.LookAnswer) ([]byte, []int) = (*peerv1.LookAnswer).Descriptor
	var _ func(*peerv1.LookAnswer) []*peerv1.Looked = (*peerv1.LookAnswer).GetLooked
	var _ func(*peerv1.LookAnswer) = (*peerv1.LookAnswer).ProtoMessage
	var _ func(*peerv1.LookAnswer) protoreflect.Message = (*peerv1.LookAnswer).ProtoReflect
	var _ func(*peerv1.LookAnswer) = (*peerv1.LookAnswer).Reset
	var _ func(*peerv1.LookAnswer) string = (*peerv1.LookAnswer).String
}

func _(v *peerv1.LookQuestion) {
	var _ *uint32 = &v.Shard
	var _ *[]*peerv1.Look = &v.Looks
	var _ func(*peerv1.LookQuestion) ([]byte, []int) = (*peerv1.LookQuestion).Descriptor
	var _ func(*peerv1.LookQuestion) []*peerv1.Look = (*peerv1.LookQuestion).GetLooks
	var _ func(*peerv1.LookQuestion) uint32 = (*peerv1.LookQuestion).GetShard
	var _ func(*peerv1.LookQuestion) = (*peerv1.LookQuestion).ProtoMessage
	var _ func(*peerv1.LookQuestion) protoreflect.Message = (*peerv1.LookQuestion).ProtoReflect
	var _ func(*peerv1.LookQuestion) = (*peerv1.LookQuestion).Reset
	var _ func(*peerv1.LookQuestion) string = (*peerv1.LookQuestion).String
}

func _(v *peerv1.Looked) {
	var _ *uint64 = &v.Revision
	var _ *[]*peerv1.KnownCommand = &v.Known
	var _ func(*peerv1.Looked) ([]byte, []int) = (*peerv1.Looked).Descriptor
	var _ func(*peerv1.Looked) []*peerv1.KnownCommand = (*peerv1.Looked).GetKnown
	var _ func(*peerv1.Looked) uint64 = (*peerv1.Looked).GetRevision
	var _ func(*peerv1.Looked) = (*peerv1.Looked).ProtoMessage
	var _ func(*peerv1.Looked) protoreflect.Message = (*peerv1.Looked).ProtoReflect
	var _ func(*peerv1.Looked) = (*peerv1.Looked).Reset
	var _ func(*peerv1.Looked) string = (*peerv1.Looked).String
}

func _() { var _ func(cc grpc.ClientConnInterface) peerv1.PeerClient = peerv1.NewPeerClient }

func _(v *peerv1.Outcome) {
	var _ *[]*peerv1.Written = &v.Streams
	var _ **peerv1.Place = &v.Place
	var _ *bool = &v.Repeated
	var _ **peerv1.Payload = &v.Reply
	var _ *bool = &v.Overtaken
	var _ func(*peerv1.Outcome) ([]byte, []int) = (*peerv1.Outcome).Descriptor
	var _ func(*peerv1.Outcome) bool = (*peerv1.Outcome).GetOvertaken
	var _ func(*peerv1.Outcome) *peerv1.Place = (*peerv1.Outcome).GetPlace
	var _ func(*peerv1.Outcome) bool = (*peerv1.Outcome).GetRepeated
	var _ func(*peerv1.Outcome) *peerv1.Payload = (*peerv1.Outcome).GetReply
	var _ func(*peerv1.Outcome) []*peerv1.Written = (*peerv1.Outcome).GetStreams
	var _ func(*peerv1.Outcome) = (*peerv1.Outcome).ProtoMessage
	var _ func(*peerv1.Outcome) protoreflect.Message = (*peerv1.Outcome).ProtoReflect
	var _ func(*peerv1.Outcome) = (*peerv1.Outcome).Reset
	var _ func(*peerv1.Outcome) string = (*peerv1.Outcome).String
}

func _(v *peerv1.Payload) {
	var _ *string = &v.ContentType
	var _ *string = &v.Type
	var _ *[]byte = &v.Data
	var _ func(*peerv1.Payload) ([]byte, []int) = (*peerv1.Payload).Descriptor
	var _ func(*peerv1.Payload) string = (*peerv1.Payload).GetContentType
	var _ func(*peerv1.Payload) []byte = (*peerv1.Payload).GetData
	var _ func(*peerv1.Payload) string = (*peerv1.Payload).GetType
	var _ func(*peerv1.Payload) = (*peerv1.Payload).ProtoMessage
	var _ func(*peerv1.Payload) protoreflect.Message = (*peerv1.Payload).ProtoReflect
	var _ func(*peerv1.Payload) = (*peerv1.Payload).Reset
	var _ func(*peerv1.Payload) string = (*peerv1.Payload).String
}

func _(v *peerv1.PeerClient) {
	var _ func(peerv1.PeerClient, context.Context, *peerv1.CallRequest, ...grpc.CallOption) (*peerv1.CallResponse, error) = peerv1.PeerClient.Call
	var _ func(peerv1.PeerClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[peerv1.ExchangeRequest, peerv1.ExchangeResponse], error) = peerv1.PeerClient.Exchange
	var _ func(peerv1.PeerClient, context.Context, *peerv1.FetchRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[peerv1.FetchResponse], error) = peerv1.PeerClient.Fetch
	var _ func(peerv1.PeerClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[peerv1.ForwardRequest, peerv1.ForwardResponse], error) = peerv1.PeerClient.Forward
	var _ func(peerv1.PeerClient, context.Context, *peerv1.ReadRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[peerv1.ReadResponse], error) = peerv1.PeerClient.Read
}

func _(v *peerv1.PeerServer) {
	var _ func(peerv1.PeerServer, context.Context, *peerv1.CallRequest) (*peerv1.CallResponse, error) = peerv1.PeerServer.Call
	var _ func(peerv1.PeerServer, grpc.BidiStreamingServer[peerv1.ExchangeRequest, peerv1.ExchangeResponse]) error = peerv1.PeerServer.Exchange
	var _ func(peerv1.PeerServer, *peerv1.FetchRequest, grpc.ServerStreamingServer[peerv1.FetchResponse]) error = peerv1.PeerServer.Fetch
	var _ func(peerv1.PeerServer, grpc.BidiStreamingServer[peerv1.ForwardRequest, peerv1.ForwardResponse]) error = peerv1.PeerServer.Forward
	var _ func(peerv1.PeerServer, *peerv1.ReadRequest, grpc.ServerStreamingServer[peerv1.ReadResponse]) error = peerv1.PeerServer.Read
}

const _ = peerv1.Peer_Call_FullMethodName

var _ = map[bool]string{false: `the value of peerv1.Peer_Call_FullMethodName changed`, peerv1.Peer_Call_FullMethodName == "/gesta.peer.v1.Peer/Call": ``}

func _() {
	var _ *grpc.BidiStreamingClient[peerv1.ExchangeRequest, peerv1.ExchangeResponse] = (*peerv1.Peer_ExchangeClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[peerv1.ExchangeRequest, peerv1.ExchangeResponse] = (*peerv1.Peer_ExchangeServer)(nil)
}

const _ = peerv1.Peer_Exchange_FullMethodName

var _ = map[bool]string{false: `the value of peerv1.Peer_Exchange_FullMethodName changed`, peerv1.Peer_Exchange_FullMethodName == "/gesta.peer.v1.Peer/Exchange": ``}

func _() { var _ *grpc.ServerStreamingClient[peerv1.FetchResponse] = (*peerv1.Peer_FetchClient)(nil) }

func _() { var _ *grpc.ServerStreamingServer[peerv1.FetchResponse] = (*peerv1.Peer_FetchServer)(nil) }

const _ = peerv1.Peer_Fetch_FullMethodName

var _ = map[bool]string{false: `the value of peerv1.Peer_Fetch_FullMethodName changed`, peerv1.Peer_Fetch_FullMethodName == "/gesta.peer.v1.Peer/Fetch": ``}

func _() {
	var _ *grpc.BidiStreamingClient[peerv1.ForwardRequest, peerv1.ForwardResponse] = (*peerv1.Peer_ForwardClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[peerv1.ForwardRequest, peerv1.ForwardResponse] = (*peerv1.Peer_ForwardServer)(nil)
}

const _ = peerv1.Peer_Forward_FullMethodName

var _ = map[bool]string{false: `the value of peerv1.Peer_Forward_FullMethodName changed`, peerv1.Peer_Forward_FullMethodName == "/gesta.peer.v1.Peer/Forward": ``}

func _() { var _ *grpc.ServerStreamingClient[peerv1.ReadResponse] = (*peerv1.Peer_ReadClient)(nil) }

func _() { var _ *grpc.ServerStreamingServer[peerv1.ReadResponse] = (*peerv1.Peer_ReadServer)(nil) }

const _ = peerv1.Peer_Read_FullMethodName

var _ = map[bool]string{false: `the value of peerv1.Peer_Read_FullMethodName changed`, peerv1.Peer_Read_FullMethodName == "/gesta.peer.v1.Peer/Read": ``}

var _ *grpc.ServiceDesc = &peerv1.Peer_ServiceDesc

func _(v *peerv1.Ping) {
	var _ *uint64 = &v.Number
	var _ func(*peerv1.Ping) ([]byte, []int) = (*peerv1.Ping).Descriptor
	var _ func(*peerv1.Ping) uint64 = (*peerv1.Ping).GetNumber
	var _ func(*peerv1.Ping) = (*peerv1.Ping).ProtoMessage
	var _ func(*peerv1.Ping) protoreflect.Message = (*peerv1.Ping).ProtoReflect
	var _ func(*peerv1.Ping) = (*peerv1.Ping).Reset
	var _ func(*peerv1.Ping) string = (*peerv1.Ping).String
}

func _(v *peerv1.Place) {
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.History
	var _ *uint64 = &v.Offset
	var _ func(*peerv1.Place) ([]byte, []int) = (*peerv1.Place).Descriptor
	var _ func(*peerv1.Place) uint64 = (*peerv1.Place).GetHistory
	var _ func(*peerv1.Place) uint64 = (*peerv1.Place).GetOffset
	var _ func(*peerv1.Place) uint32 = (*peerv1.Place).GetShard
	var _ func(*peerv1.Place) = (*peerv1.Place).ProtoMessage
	var _ func(*peerv1.Place) protoreflect.Message = (*peerv1.Place).ProtoReflect
	var _ func(*peerv1.Place) = (*peerv1.Place).Reset
	var _ func(*peerv1.Place) string = (*peerv1.Place).String
}

func _(v *peerv1.Pong) {
	var _ *uint64 = &v.Number
	var _ *uint64 = &v.UnixNanos
	var _ func(*peerv1.Pong) ([]byte, []int) = (*peerv1.Pong).Descriptor
	var _ func(*peerv1.Pong) uint64 = (*peerv1.Pong).GetNumber
	var _ func(*peerv1.Pong) uint64 = (*peerv1.Pong).GetUnixNanos
	var _ func(*peerv1.Pong) = (*peerv1.Pong).ProtoMessage
	var _ func(*peerv1.Pong) protoreflect.Message = (*peerv1.Pong).ProtoReflect
	var _ func(*peerv1.Pong) = (*peerv1.Pong).Reset
	var _ func(*peerv1.Pong) string = (*peerv1.Pong).String
}

func _(v *peerv1.QueryItem) {
	var _ *[][]byte = &v.Types
	var _ *[][]byte = &v.Tags
	var _ func(*peerv1.QueryItem) ([]byte, []int) = (*peerv1.QueryItem).Descriptor
	var _ func(*peerv1.QueryItem) [][]byte = (*peerv1.QueryItem).GetTags
	var _ func(*peerv1.QueryItem) [][]byte = (*peerv1.QueryItem).GetTypes
	var _ func(*peerv1.QueryItem) = (*peerv1.QueryItem).ProtoMessage
	var _ func(*peerv1.QueryItem) protoreflect.Message = (*peerv1.QueryItem).ProtoReflect
	var _ func(*peerv1.QueryItem) = (*peerv1.QueryItem).Reset
	var _ func(*peerv1.QueryItem) string = (*peerv1.QueryItem).String
}

func _(v *peerv1.ReadRequest) {
	var _ *uint32 = &v.Shard
	var _ *peerv1.ReadScope = &v.Scope
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *string = &v.From
	var _ *bool = &v.Backwards
	var _ *bool = &v.Follow
	var _ *uint64 = &v.Limit
	var _ *[][]byte = &v.Types
	var _ *[]byte = &v.KeyPrefix
	var _ *[][]byte = &v.Tags
	var _ *string = &v.Where
	var _ *string = &v.Caller
	var _ *bool = &v.Stale
	var _ *bool = &v.TellEnd
	var _ *bool = &v.Latest
	var _ *bool = &v.Commits
	var _ *[]string = &v.NeededTopics
	var _ *[]string = &v.UnneededTopics
	var _ *uint64 = &v.AcceptedExpiry
	var _ *bool = &v.Removals
	var _ *[]*peerv1.QueryItem = &v.Query
	var _ *bool = &v.Failover
	var _ func(*peerv1.ReadRequest) ([]byte, []int) = (*peerv1.ReadRequest).Descriptor
	var _ func(*peerv1.ReadRequest) uint64 = (*peerv1.ReadRequest).GetAcceptedExpiry
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetBackwards
	var _ func(*peerv1.ReadRequest) string = (*peerv1.ReadRequest).GetCaller
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetCommits
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetFailover
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetFollow
	var _ func(*peerv1.ReadRequest) string = (*peerv1.ReadRequest).GetFrom
	var _ func(*peerv1.ReadRequest) []byte = (*peerv1.ReadRequest).GetKey
	var _ func(*peerv1.ReadRequest) []byte = (*peerv1.ReadRequest).GetKeyPrefix
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetLatest
	var _ func(*peerv1.ReadRequest) uint64 = (*peerv1.ReadRequest).GetLimit
	var _ func(*peerv1.ReadRequest) []string = (*peerv1.ReadRequest).GetNeededTopics
	var _ func(*peerv1.ReadRequest) []*peerv1.QueryItem = (*peerv1.ReadRequest).GetQuery
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetRemovals
	var _ func(*peerv1.ReadRequest) peerv1.ReadScope = (*peerv1.ReadRequest).GetScope
	var _ func(*peerv1.ReadRequest) uint32 = (*peerv1.ReadRequest).GetShard
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetStale
	var _ func(*peerv1.ReadRequest) [][]byte = (*peerv1.ReadRequest).GetTags
	var _ func(*peerv1.ReadRequest) bool = (*peerv1.ReadRequest).GetTellEnd
	var _ func(*peerv1.ReadRequest) []byte = (*peerv1.ReadRequest).GetTopic
	var _ func(*peerv1.ReadRequest) [][]byte = (*peerv1.ReadRequest).GetTypes
	var _ func(*peerv1.ReadRequest) []string = (*peerv1.ReadRequest).GetUnneededTopics
	var _ func(*peerv1.ReadRequest) string = (*peerv1.ReadRequest).GetWhere
	var _ func(*peerv1.ReadRequest) = (*peerv1.ReadRequest).ProtoMessage
	var _ func(*peerv1.ReadRequest) protoreflect.Message = (*peerv1.ReadRequest).ProtoReflect
	var _ func(*peerv1.ReadRequest) = (*peerv1.ReadRequest).Reset
	var _ func(*peerv1.ReadRequest) string = (*peerv1.ReadRequest).String
}

func _(v *peerv1.ReadResponse) {
	var _ *[][]byte = &v.Events
	var _ **peerv1.Place = &v.Place
	var _ *bool = &v.Live
	var _ *uint64 = &v.ResolvedOffset
	var _ *uint64 = &v.Unmigrated
	var _ *string = &v.FirstUnmigrated
	var _ *[]uint64 = &v.Commits
	var _ **peerv1.Place = &v.Start
	var _ func(*peerv1.ReadResponse) ([]byte, []int) = (*peerv1.ReadResponse).Descriptor
	var _ func(*peerv1.ReadResponse) []uint64 = (*peerv1.ReadResponse).GetCommits
	var _ func(*peerv1.ReadResponse) [][]byte = (*peerv1.ReadResponse).GetEvents
	var _ func(*peerv1.ReadResponse) string = (*peerv1.ReadResponse).GetFirstUnmigrated
	var _ func(*peerv1.ReadResponse) bool = (*peerv1.ReadResponse).GetLive
	var _ func(*peerv1.ReadResponse) *peerv1.Place = (*peerv1.ReadResponse).GetPlace
	var _ func(*peerv1.ReadResponse) uint64 = (*peerv1.ReadResponse).GetResolvedOffset
	var _ func(*peerv1.ReadResponse) *peerv1.Place = (*peerv1.ReadResponse).GetStart
	var _ func(*peerv1.ReadResponse) uint64 = (*peerv1.ReadResponse).GetUnmigrated
	var _ func(*peerv1.ReadResponse) = (*peerv1.ReadResponse).ProtoMessage
	var _ func(*peerv1.ReadResponse) protoreflect.Message = (*peerv1.ReadResponse).ProtoReflect
	var _ func(*peerv1.ReadResponse) = (*peerv1.ReadResponse).Reset
	var _ func(*peerv1.ReadResponse) string = (*peerv1.ReadResponse).String
}

func _(v *peerv1.ReadScope) {
	*v = peerv1.ReadScope((int32)(*v))
	_ = *v == *v
	var _ func(peerv1.ReadScope) protoreflect.EnumDescriptor = peerv1.ReadScope.Descriptor
	var _ func(peerv1.ReadScope) *peerv1.ReadScope = peerv1.ReadScope.Enum
	var _ func(peerv1.ReadScope) ([]byte, []int) = peerv1.ReadScope.EnumDescriptor
	var _ func(peerv1.ReadScope) protoreflect.EnumNumber = peerv1.ReadScope.Number
	var _ func(peerv1.ReadScope) string = peerv1.ReadScope.String
	var _ func(peerv1.ReadScope) protoreflect.EnumType = peerv1.ReadScope.Type
}

const _ peerv1.ReadScope = peerv1.ReadScope_READ_SCOPE_ALL

var _ = map[bool]string{false: `the value of peerv1.ReadScope_READ_SCOPE_ALL changed`, peerv1.ReadScope_READ_SCOPE_ALL == 3: ``}

const _ peerv1.ReadScope = peerv1.ReadScope_READ_SCOPE_STREAM

var _ = map[bool]string{false: `the value of peerv1.ReadScope_READ_SCOPE_STREAM changed`, peerv1.ReadScope_READ_SCOPE_STREAM == 1: ``}

const _ peerv1.ReadScope = peerv1.ReadScope_READ_SCOPE_TOPIC

var _ = map[bool]string{false: `the value of peerv1.ReadScope_READ_SCOPE_TOPIC changed`, peerv1.ReadScope_READ_SCOPE_TOPIC == 2: ``}

const _ peerv1.ReadScope = peerv1.ReadScope_READ_SCOPE_UNSPECIFIED

var _ = map[bool]string{false: `the value of peerv1.ReadScope_READ_SCOPE_UNSPECIFIED changed`, peerv1.ReadScope_READ_SCOPE_UNSPECIFIED == 0: ``}

var _ *map[int32]string = &peerv1.ReadScope_name

var _ *map[string]int32 = &peerv1.ReadScope_value

func _(v *peerv1.Receipt) {
	var _ *string = &v.Key
	var _ *uint64 = &v.ExpectedRevision
	var _ *string = &v.Id
	var _ *[]byte = &v.Data
	var _ *int64 = &v.NotBefore
	var _ func(*peerv1.Receipt) ([]byte, []int) = (*peerv1.Receipt).Descriptor
	var _ func(*peerv1.Receipt) []byte = (*peerv1.Receipt).GetData
	var _ func(*peerv1.Receipt) uint64 = (*peerv1.Receipt).GetExpectedRevision
	var _ func(*peerv1.Receipt) string = (*peerv1.Receipt).GetId
	var _ func(*peerv1.Receipt) string = (*peerv1.Receipt).GetKey
	var _ func(*peerv1.Receipt) int64 = (*peerv1.Receipt).GetNotBefore
	var _ func(*peerv1.Receipt) = (*peerv1.Receipt).ProtoMessage
	var _ func(*peerv1.Receipt) protoreflect.Message = (*peerv1.Receipt).ProtoReflect
	var _ func(*peerv1.Receipt) = (*peerv1.Receipt).Reset
	var _ func(*peerv1.Receipt) string = (*peerv1.Receipt).String
}

func _() { var _ func(s grpc.ServiceRegistrar, srv peerv1.PeerServer) = peerv1.RegisterPeerServer }

func _(v *peerv1.ShardAnswer) {
	var _ *[]*peerv1.StreamHead = &v.Heads
	var _ *bool = &v.More
	var _ **peerv1.Place = &v.Place
	var _ *[]uint64 = &v.Counts
	var _ func(*peerv1.ShardAnswer) ([]byte, []int) = (*peerv1.ShardAnswer).Descriptor
	var _ func(*peerv1.ShardAnswer) []uint64 = (*peerv1.ShardAnswer).GetCounts
	var _ func(*peerv1.ShardAnswer) []*peerv1.StreamHead = (*peerv1.ShardAnswer).GetHeads
	var _ func(*peerv1.ShardAnswer) bool = (*peerv1.ShardAnswer).GetMore
	var _ func(*peerv1.ShardAnswer) *peerv1.Place = (*peerv1.ShardAnswer).GetPlace
	var _ func(*peerv1.ShardAnswer) = (*peerv1.ShardAnswer).ProtoMessage
	var _ func(*peerv1.ShardAnswer) protoreflect.Message = (*peerv1.ShardAnswer).ProtoReflect
	var _ func(*peerv1.ShardAnswer) = (*peerv1.ShardAnswer).Reset
	var _ func(*peerv1.ShardAnswer) string = (*peerv1.ShardAnswer).String
}

func _(v *peerv1.ShardQuestion) {
	var _ *uint32 = &v.Shard
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *[]byte = &v.Prefix
	var _ *[]byte = &v.After
	var _ *bool = &v.HasAfter
	var _ *uint32 = &v.Limit
	var _ *uint64 = &v.FromUnixNanos
	var _ *uint64 = &v.ToUnixNanos
	var _ *uint32 = &v.Buckets
	var _ func(*peerv1.ShardQuestion) ([]byte, []int) = (*peerv1.ShardQuestion).Descriptor
	var _ func(*peerv1.ShardQuestion) []byte = (*peerv1.ShardQuestion).GetAfter
	var _ func(*peerv1.ShardQuestion) uint32 = (*peerv1.ShardQuestion).GetBuckets
	var _ func(*peerv1.ShardQuestion) uint64 = (*peerv1.ShardQuestion).GetFromUnixNanos
	var _ func(*peerv1.ShardQuestion) bool = (*peerv1.ShardQuestion).GetHasAfter
	var _ func(*peerv1.ShardQuestion) []byte = (*peerv1.ShardQuestion).GetKey
	var _ func(*peerv1.ShardQuestion) uint32 = (*peerv1.ShardQuestion).GetLimit
	var _ func(*peerv1.ShardQuestion) []byte = (*peerv1.ShardQuestion).GetPrefix
	var _ func(*peerv1.ShardQuestion) uint32 = (*peerv1.ShardQuestion).GetShard
	var _ func(*peerv1.ShardQuestion) uint64 = (*peerv1.ShardQuestion).GetToUnixNanos
	var _ func(*peerv1.ShardQuestion) []byte = (*peerv1.ShardQuestion).GetTopic
	var _ func(*peerv1.ShardQuestion) = (*peerv1.ShardQuestion).ProtoMessage
	var _ func(*peerv1.ShardQuestion) protoreflect.Message = (*peerv1.ShardQuestion).ProtoReflect
	var _ func(*peerv1.ShardQuestion) = (*peerv1.ShardQuestion).Reset
	var _ func(*peerv1.ShardQuestion) string = (*peerv1.ShardQuestion).String
}

func _(v *peerv1.StateOptions) {
	var _ *string = &v.Unreadable
	var _ *bool = &v.Unverified
	var _ *bool = &v.ForExpressions
	var _ func(*peerv1.StateOptions) ([]byte, []int) = (*peerv1.StateOptions).Descriptor
	var _ func(*peerv1.StateOptions) bool = (*peerv1.StateOptions).GetForExpressions
	var _ func(*peerv1.StateOptions) string = (*peerv1.StateOptions).GetUnreadable
	var _ func(*peerv1.StateOptions) bool = (*peerv1.StateOptions).GetUnverified
	var _ func(*peerv1.StateOptions) = (*peerv1.StateOptions).ProtoMessage
	var _ func(*peerv1.StateOptions) protoreflect.Message = (*peerv1.StateOptions).ProtoReflect
	var _ func(*peerv1.StateOptions) = (*peerv1.StateOptions).Reset
	var _ func(*peerv1.StateOptions) string = (*peerv1.StateOptions).String
}

func _(v *peerv1.StreamClass) {
	*v = peerv1.StreamClass((int32)(*v))
	_ = *v == *v
	var _ func(peerv1.StreamClass) protoreflect.EnumDescriptor = peerv1.StreamClass.Descriptor
	var _ func(peerv1.StreamClass) *peerv1.StreamClass = peerv1.StreamClass.Enum
	var _ func(peerv1.StreamClass) ([]byte, []int) = peerv1.StreamClass.EnumDescriptor
	var _ func(peerv1.StreamClass) protoreflect.EnumNumber = peerv1.StreamClass.Number
	var _ func(peerv1.StreamClass) string = peerv1.StreamClass.String
	var _ func(peerv1.StreamClass) protoreflect.EnumType = peerv1.StreamClass.Type
}

const _ peerv1.StreamClass = peerv1.StreamClass_STREAM_CLASS_CONTROL

var _ = map[bool]string{false: `the value of peerv1.StreamClass_STREAM_CLASS_CONTROL changed`, peerv1.StreamClass_STREAM_CLASS_CONTROL == 1: ``}

const _ peerv1.StreamClass = peerv1.StreamClass_STREAM_CLASS_LOG

var _ = map[bool]string{false: `the value of peerv1.StreamClass_STREAM_CLASS_LOG changed`, peerv1.StreamClass_STREAM_CLASS_LOG == 2: ``}

const _ peerv1.StreamClass = peerv1.StreamClass_STREAM_CLASS_UNSPECIFIED

var _ = map[bool]string{false: `the value of peerv1.StreamClass_STREAM_CLASS_UNSPECIFIED changed`, peerv1.StreamClass_STREAM_CLASS_UNSPECIFIED == 0: ``}

var _ *map[int32]string = &peerv1.StreamClass_name

var _ *map[string]int32 = &peerv1.StreamClass_value

func _(v *peerv1.StreamHead) {
	var _ *[]byte = &v.Key
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.UnixNanos
	var _ func(*peerv1.StreamHead) ([]byte, []int) = (*peerv1.StreamHead).Descriptor
	var _ func(*peerv1.StreamHead) []byte = (*peerv1.StreamHead).GetKey
	var _ func(*peerv1.StreamHead) uint64 = (*peerv1.StreamHead).GetOffset
	var _ func(*peerv1.StreamHead) uint64 = (*peerv1.StreamHead).GetRevision
	var _ func(*peerv1.StreamHead) uint64 = (*peerv1.StreamHead).GetUnixNanos
	var _ func(*peerv1.StreamHead) = (*peerv1.StreamHead).ProtoMessage
	var _ func(*peerv1.StreamHead) protoreflect.Message = (*peerv1.StreamHead).ProtoReflect
	var _ func(*peerv1.StreamHead) = (*peerv1.StreamHead).Reset
	var _ func(*peerv1.StreamHead) string = (*peerv1.StreamHead).String
}

func _(v *peerv1.UnimplementedPeerServer) {
	_ = *v == *v
	var _ func(peerv1.UnimplementedPeerServer, context.Context, *peerv1.CallRequest) (*peerv1.CallResponse, error) = peerv1.UnimplementedPeerServer.Call
	var _ func(peerv1.UnimplementedPeerServer, grpc.BidiStreamingServer[peerv1.ExchangeRequest, peerv1.ExchangeResponse]) error = peerv1.UnimplementedPeerServer.Exchange
	var _ func(peerv1.UnimplementedPeerServer, *peerv1.FetchRequest, grpc.ServerStreamingServer[peerv1.FetchResponse]) error = peerv1.UnimplementedPeerServer.Fetch
	var _ func(peerv1.UnimplementedPeerServer, grpc.BidiStreamingServer[peerv1.ForwardRequest, peerv1.ForwardResponse]) error = peerv1.UnimplementedPeerServer.Forward
	var _ func(peerv1.UnimplementedPeerServer, *peerv1.ReadRequest, grpc.ServerStreamingServer[peerv1.ReadResponse]) error = peerv1.UnimplementedPeerServer.Read
}

func _(v *peerv1.UnsafePeerServer) {
}

func _(v *peerv1.Written) {
	var _ *uint64 = &v.FirstRevision
	var _ *uint64 = &v.LastRevision
	var _ *uint64 = &v.FirstOffset
	var _ *uint64 = &v.LastOffset
	var _ func(*peerv1.Written) ([]byte, []int) = (*peerv1.Written).Descriptor
	var _ func(*peerv1.Written) uint64 = (*peerv1.Written).GetFirstOffset
	var _ func(*peerv1.Written) uint64 = (*peerv1.Written).GetFirstRevision
	var _ func(*peerv1.Written) uint64 = (*peerv1.Written).GetLastOffset
	var _ func(*peerv1.Written) uint64 = (*peerv1.Written).GetLastRevision
	var _ func(*peerv1.Written) = (*peerv1.Written).ProtoMessage
	var _ func(*peerv1.Written) protoreflect.Message = (*peerv1.Written).ProtoReflect
	var _ func(*peerv1.Written) = (*peerv1.Written).Reset
	var _ func(*peerv1.Written) string = (*peerv1.Written).String
}
