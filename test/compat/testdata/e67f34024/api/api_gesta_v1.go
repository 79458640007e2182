// Code generated from github.com/gesta-db/gesta/api/gesta/v1 as it was released. DO NOT EDIT.

package api

import (
	context "context"
	embed "embed"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	grpc "google.golang.org/grpc"
	protoreflect "google.golang.org/protobuf/reflect/protoreflect"
	durationpb "google.golang.org/protobuf/types/known/durationpb"
	timestamppb "google.golang.org/protobuf/types/known/timestamppb"
)

func _(v *gestav1.AbandonActionRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Id
	var _ func(*gestav1.AbandonActionRequest) ([]byte, []int) = (*gestav1.AbandonActionRequest).Descriptor
	var _ func(*gestav1.AbandonActionRequest) string = (*gestav1.AbandonActionRequest).GetId
	var _ func(*gestav1.AbandonActionRequest) string = (*gestav1.AbandonActionRequest).GetKey
	var _ func(*gestav1.AbandonActionRequest) string = (*gestav1.AbandonActionRequest).GetKind
	var _ func(*gestav1.AbandonActionRequest) = (*gestav1.AbandonActionRequest).ProtoMessage
	var _ func(*gestav1.AbandonActionRequest) protoreflect.Message = (*gestav1.AbandonActionRequest).ProtoReflect
	var _ func(*gestav1.AbandonActionRequest) = (*gestav1.AbandonActionRequest).Reset
	var _ func(*gestav1.AbandonActionRequest) string = (*gestav1.AbandonActionRequest).String
}

func _(v *gestav1.AbandonActionResponse) {
	var _ func(*gestav1.AbandonActionResponse) ([]byte, []int) = (*gestav1.AbandonActionResponse).Descriptor
	var _ func(*gestav1.AbandonActionResponse) = (*gestav1.AbandonActionResponse).ProtoMessage
	var _ func(*gestav1.AbandonActionResponse) protoreflect.Message = (*gestav1.AbandonActionResponse).ProtoReflect
	var _ func(*gestav1.AbandonActionResponse) = (*gestav1.AbandonActionResponse).Reset
	var _ func(*gestav1.AbandonActionResponse) string = (*gestav1.AbandonActionResponse).String
}

func _(v *gestav1.AbandonActionsRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.TargetKind
	var _ *string = &v.Command
	var _ *bool = &v.Parked
	var _ *bool = &v.DryRun
	var _ func(*gestav1.AbandonActionsRequest) ([]byte, []int) = (*gestav1.AbandonActionsRequest).Descriptor
	var _ func(*gestav1.AbandonActionsRequest) string = (*gestav1.AbandonActionsRequest).GetCommand
	var _ func(*gestav1.AbandonActionsRequest) bool = (*gestav1.AbandonActionsRequest).GetDryRun
	var _ func(*gestav1.AbandonActionsRequest) string = (*gestav1.AbandonActionsRequest).GetKey
	var _ func(*gestav1.AbandonActionsRequest) string = (*gestav1.AbandonActionsRequest).GetKind
	var _ func(*gestav1.AbandonActionsRequest) bool = (*gestav1.AbandonActionsRequest).GetParked
	var _ func(*gestav1.AbandonActionsRequest) string = (*gestav1.AbandonActionsRequest).GetTargetKind
	var _ func(*gestav1.AbandonActionsRequest) = (*gestav1.AbandonActionsRequest).ProtoMessage
	var _ func(*gestav1.AbandonActionsRequest) protoreflect.Message = (*gestav1.AbandonActionsRequest).ProtoReflect
	var _ func(*gestav1.AbandonActionsRequest) = (*gestav1.AbandonActionsRequest).Reset
	var _ func(*gestav1.AbandonActionsRequest) string = (*gestav1.AbandonActionsRequest).String
}

func _(v *gestav1.AbandonActionsResponse) {
	var _ *uint64 = &v.Abandoned
	var _ *bool = &v.Truncated
	var _ *uint64 = &v.Skipped
	var _ func(*gestav1.AbandonActionsResponse) ([]byte, []int) = (*gestav1.AbandonActionsResponse).Descriptor
	var _ func(*gestav1.AbandonActionsResponse) uint64 = (*gestav1.AbandonActionsResponse).GetAbandoned
	var _ func(*gestav1.AbandonActionsResponse) uint64 = (*gestav1.AbandonActionsResponse).GetSkipped
	var _ func(*gestav1.AbandonActionsResponse) bool = (*gestav1.AbandonActionsResponse).GetTruncated
	var _ func(*gestav1.AbandonActionsResponse) = (*gestav1.AbandonActionsResponse).ProtoMessage
	var _ func(*gestav1.AbandonActionsResponse) protoreflect.Message = (*gestav1.AbandonActionsResponse).ProtoReflect
	var _ func(*gestav1.AbandonActionsResponse) = (*gestav1.AbandonActionsResponse).Reset
	var _ func(*gestav1.AbandonActionsResponse) string = (*gestav1.AbandonActionsResponse).String
}

func _(v *gestav1.Acceptance) {
	var _ *[]*gestav1.Event = &v.Events
	var _ **gestav1.Payload = &v.Reply
	var _ **gestav1.EntityState = &v.State
	var _ *bool = &v.Delete
	var _ *[]*gestav1.Action = &v.Actions
	var _ *[]*gestav1.EntityState = &v.EarlierStates
	var _ func(*gestav1.Acceptance) ([]byte, []int) = (*gestav1.Acceptance).Descriptor
	var _ func(*gestav1.Acceptance) []*gestav1.Action = (*gestav1.Acceptance).GetActions
	var _ func(*gestav1.Acceptance) bool = (*gestav1.Acceptance).GetDelete
	var _ func(*gestav1.Acceptance) []*gestav1.EntityState = (*gestav1.Acceptance).GetEarlierStates
	var _ func(*gestav1.Acceptance) []*gestav1.Event = (*gestav1.Acceptance).GetEvents
	var _ func(*gestav1.Acceptance) *gestav1.Payload = (*gestav1.Acceptance).GetReply
	var _ func(*gestav1.Acceptance) *gestav1.EntityState = (*gestav1.Acceptance).GetState
	var _ func(*gestav1.Acceptance) = (*gestav1.Acceptance).ProtoMessage
	var _ func(*gestav1.Acceptance) protoreflect.Message = (*gestav1.Acceptance).ProtoReflect
	var _ func(*gestav1.Acceptance) = (*gestav1.Acceptance).Reset
	var _ func(*gestav1.Acceptance) string = (*gestav1.Acceptance).String
}

func _(v *gestav1.AccessClient) {
	var _ func(gestav1.AccessClient, context.Context, *gestav1.BlockSubjectRequest, ...grpc.CallOption) (*gestav1.BlockSubjectResponse, error) = gestav1.AccessClient.BlockSubject
	var _ func(gestav1.AccessClient, context.Context, *gestav1.CheckAccessRequest, ...grpc.CallOption) (*gestav1.CheckAccessResponse, error) = gestav1.AccessClient.CheckAccess
	var _ func(gestav1.AccessClient, context.Context, *gestav1.CloseAccessRequest, ...grpc.CallOption) (*gestav1.CloseAccessResponse, error) = gestav1.AccessClient.CloseAccess
	var _ func(gestav1.AccessClient, context.Context, *gestav1.CreateTokenRequest, ...grpc.CallOption) (*gestav1.CreateTokenResponse, error) = gestav1.AccessClient.CreateToken
	var _ func(gestav1.AccessClient, context.Context, *gestav1.GetAccessRequest, ...grpc.CallOption) (*gestav1.GetAccessResponse, error) = gestav1.AccessClient.GetAccess
	var _ func(gestav1.AccessClient, context.Context, *gestav1.ListTokensRequest, ...grpc.CallOption) (*gestav1.ListTokensResponse, error) = gestav1.AccessClient.ListTokens
	var _ func(gestav1.AccessClient, context.Context, *gestav1.OpenAccessRequest, ...grpc.CallOption) (*gestav1.OpenAccessResponse, error) = gestav1.AccessClient.OpenAccess
	var _ func(gestav1.AccessClient, context.Context, *gestav1.RevokeTokenRequest, ...grpc.CallOption) (*gestav1.RevokeTokenResponse, error) = gestav1.AccessClient.RevokeToken
	var _ func(gestav1.AccessClient, context.Context, *gestav1.RotateTokenRequest, ...grpc.CallOption) (*gestav1.RotateTokenResponse, error) = gestav1.AccessClient.RotateToken
	var _ func(gestav1.AccessClient, context.Context, *gestav1.UnblockSubjectRequest, ...grpc.CallOption) (*gestav1.UnblockSubjectResponse, error) = gestav1.AccessClient.UnblockSubject
	var _ func(gestav1.AccessClient, context.Context, *gestav1.WhoAmIRequest, ...grpc.CallOption) (*gestav1.WhoAmIResponse, error) = gestav1.AccessClient.WhoAmI
}

func _(v *gestav1.AccessRefusal) {
	var _ *string = &v.Subject
	var _ *string = &v.Address
	var _ *string = &v.Program
	var _ *string = &v.Action
	var _ *string = &v.Topic
	var _ *string = &v.Reason
	var _ **timestamppb.Timestamp = &v.Last
	var _ *uint64 = &v.Count
	var _ func(*gestav1.AccessRefusal) ([]byte, []int) = (*gestav1.AccessRefusal).Descriptor
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetAction
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetAddress
	var _ func(*gestav1.AccessRefusal) uint64 = (*gestav1.AccessRefusal).GetCount
	var _ func(*gestav1.AccessRefusal) *timestamppb.Timestamp = (*gestav1.AccessRefusal).GetLast
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetProgram
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetReason
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetSubject
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).GetTopic
	var _ func(*gestav1.AccessRefusal) = (*gestav1.AccessRefusal).ProtoMessage
	var _ func(*gestav1.AccessRefusal) protoreflect.Message = (*gestav1.AccessRefusal).ProtoReflect
	var _ func(*gestav1.AccessRefusal) = (*gestav1.AccessRefusal).Reset
	var _ func(*gestav1.AccessRefusal) string = (*gestav1.AccessRefusal).String
}

func _(v *gestav1.AccessServer) {
	var _ func(gestav1.AccessServer, context.Context, *gestav1.BlockSubjectRequest) (*gestav1.BlockSubjectResponse, error) = gestav1.AccessServer.BlockSubject
	var _ func(gestav1.AccessServer, context.Context, *gestav1.CheckAccessRequest) (*gestav1.CheckAccessResponse, error) = gestav1.AccessServer.CheckAccess
	var _ func(gestav1.AccessServer, context.Context, *gestav1.CloseAccessRequest) (*gestav1.CloseAccessResponse, error) = gestav1.AccessServer.CloseAccess
	var _ func(gestav1.AccessServer, context.Context, *gestav1.CreateTokenRequest) (*gestav1.CreateTokenResponse, error) = gestav1.AccessServer.CreateToken
	var _ func(gestav1.AccessServer, context.Context, *gestav1.GetAccessRequest) (*gestav1.GetAccessResponse, error) = gestav1.AccessServer.GetAccess
	var _ func(gestav1.AccessServer, context.Context, *gestav1.ListTokensRequest) (*gestav1.ListTokensResponse, error) = gestav1.AccessServer.ListTokens
	var _ func(gestav1.AccessServer, context.Context, *gestav1.OpenAccessRequest) (*gestav1.OpenAccessResponse, error) = gestav1.AccessServer.OpenAccess
	var _ func(gestav1.AccessServer, context.Context, *gestav1.RevokeTokenRequest) (*gestav1.RevokeTokenResponse, error) = gestav1.AccessServer.RevokeToken
	var _ func(gestav1.AccessServer, context.Context, *gestav1.RotateTokenRequest) (*gestav1.RotateTokenResponse, error) = gestav1.AccessServer.RotateToken
	var _ func(gestav1.AccessServer, context.Context, *gestav1.UnblockSubjectRequest) (*gestav1.UnblockSubjectResponse, error) = gestav1.AccessServer.UnblockSubject
	var _ func(gestav1.AccessServer, context.Context, *gestav1.WhoAmIRequest) (*gestav1.WhoAmIResponse, error) = gestav1.AccessServer.WhoAmI
}

func _(v *gestav1.AccessToken) {
	var _ *string = &v.Name
	var _ *string = &v.Id
	var _ **timestamppb.Timestamp = &v.Created
	var _ **timestamppb.Timestamp = &v.Expires
	var _ *string = &v.Actor
	var _ *[]string = &v.Rules
	var _ **timestamppb.Timestamp = &v.Rotated
	var _ **timestamppb.Timestamp = &v.PreviousExpires
	var _ func(*gestav1.AccessToken) ([]byte, []int) = (*gestav1.AccessToken).Descriptor
	var _ func(*gestav1.AccessToken) string = (*gestav1.AccessToken).GetActor
	var _ func(*gestav1.AccessToken) *timestamppb.Timestamp = (*gestav1.AccessToken).GetCreated
	var _ func(*gestav1.AccessToken) *timestamppb.Timestamp = (*gestav1.AccessToken).GetExpires
	var _ func(*gestav1.AccessToken) string = (*gestav1.AccessToken).GetId
	var _ func(*gestav1.AccessToken) string = (*gestav1.AccessToken).GetName
	var _ func(*gestav1.AccessToken) *timestamppb.Timestamp = (*gestav1.AccessToken).GetPreviousExpires
	var _ func(*gestav1.AccessToken) *timestamppb.Timestamp = (*gestav1.AccessToken).GetRotated
	var _ func(*gestav1.AccessToken) []string = (*gestav1.AccessToken).GetRules
	var _ func(*gestav1.AccessToken) = (*gestav1.AccessToken).ProtoMessage
	var _ func(*gestav1.AccessToken) protoreflect.Message = (*gestav1.AccessToken).ProtoReflect
	var _ func(*gestav1.AccessToken) = (*gestav1.AccessToken).Reset
	var _ func(*gestav1.AccessToken) string = (*gestav1.AccessToken).String
}

func _(v *gestav1.AccessWarning) {
	var _ *string = &v.Rule
	var _ *[]string = &v.Subjects
	var _ *[]string = &v.Actions
	var _ *string = &v.Message
	var _ *string = &v.Remedy
	var _ func(*gestav1.AccessWarning) ([]byte, []int) = (*gestav1.AccessWarning).Descriptor
	var _ func(*gestav1.AccessWarning) []string = (*gestav1.AccessWarning).GetActions
	var _ func(*gestav1.AccessWarning) string = (*gestav1.AccessWarning).GetMessage
	var _ func(*gestav1.AccessWarning) string = (*gestav1.AccessWarning).GetRemedy
	var _ func(*gestav1.AccessWarning) string = (*gestav1.AccessWarning).GetRule
	var _ func(*gestav1.AccessWarning) []string = (*gestav1.AccessWarning).GetSubjects
	var _ func(*gestav1.AccessWarning) = (*gestav1.AccessWarning).ProtoMessage
	var _ func(*gestav1.AccessWarning) protoreflect.Message = (*gestav1.AccessWarning).ProtoReflect
	var _ func(*gestav1.AccessWarning) = (*gestav1.AccessWarning).Reset
	var _ func(*gestav1.AccessWarning) string = (*gestav1.AccessWarning).String
}

const _ = gestav1.Access_BlockSubject_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_BlockSubject_FullMethodName changed`, gestav1.Access_BlockSubject_FullMethodName == "/gesta.v1.Access/BlockSubject": ``}

const _ = gestav1.Access_CheckAccess_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_CheckAccess_FullMethodName changed`, gestav1.Access_CheckAccess_FullMethodName == "/gesta.v1.Access/CheckAccess": ``}

const _ = gestav1.Access_CloseAccess_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_CloseAccess_FullMethodName changed`, gestav1.Access_CloseAccess_FullMethodName == "/gesta.v1.Access/CloseAccess": ``}

const _ = gestav1.Access_CreateToken_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_CreateToken_FullMethodName changed`, gestav1.Access_CreateToken_FullMethodName == "/gesta.v1.Access/CreateToken": ``}

const _ = gestav1.Access_GetAccess_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_GetAccess_FullMethodName changed`, gestav1.Access_GetAccess_FullMethodName == "/gesta.v1.Access/GetAccess": ``}

const _ = gestav1.Access_ListTokens_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_ListTokens_FullMethodName changed`, gestav1.Access_ListTokens_FullMethodName == "/gesta.v1.Access/ListTokens": ``}

const _ = gestav1.Access_OpenAccess_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_OpenAccess_FullMethodName changed`, gestav1.Access_OpenAccess_FullMethodName == "/gesta.v1.Access/OpenAccess": ``}

const _ = gestav1.Access_RevokeToken_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_RevokeToken_FullMethodName changed`, gestav1.Access_RevokeToken_FullMethodName == "/gesta.v1.Access/RevokeToken": ``}

const _ = gestav1.Access_RotateToken_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_RotateToken_FullMethodName changed`, gestav1.Access_RotateToken_FullMethodName == "/gesta.v1.Access/RotateToken": ``}

var _ *grpc.ServiceDesc = &gestav1.Access_ServiceDesc

const _ = gestav1.Access_UnblockSubject_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_UnblockSubject_FullMethodName changed`, gestav1.Access_UnblockSubject_FullMethodName == "/gesta.v1.Access/UnblockSubject": ``}

const _ = gestav1.Access_WhoAmI_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Access_WhoAmI_FullMethodName changed`, gestav1.Access_WhoAmI_FullMethodName == "/gesta.v1.Access/WhoAmI": ``}

func _(v *gestav1.Action) {
	var _ *string = &v.Name
	var _ = &v.What
	var _ func(*gestav1.Action) ([]byte, []int) = (*gestav1.Action).Descriptor
	var _ func(*gestav1.Action) bool = (*gestav1.Action).GetCancel
	var _ func(*gestav1.Action) string = (*gestav1.Action).GetName
	var _ func(*gestav1.Action) *gestav1.SendCommand = (*gestav1.Action).GetSend
	var _ = (*gestav1.Action).GetWhat
	var _ func(*gestav1.Action) = (*gestav1.Action).ProtoMessage
	var _ func(*gestav1.Action) protoreflect.Message = (*gestav1.Action).ProtoReflect
	var _ func(*gestav1.Action) = (*gestav1.Action).Reset
	var _ func(*gestav1.Action) string = (*gestav1.Action).String
}

func _(v *gestav1.ActionCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *string = &v.ContentType
	var _ *[]byte = &v.PayloadJson
	var _ *[]byte = &v.PayloadBytes
	var _ *string = &v.OnFailure
	var _ func(*gestav1.ActionCommand) ([]byte, []int) = (*gestav1.ActionCommand).Descriptor
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).GetContentType
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).GetKey
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).GetKind
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).GetName
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).GetOnFailure
	var _ func(*gestav1.ActionCommand) []byte = (*gestav1.ActionCommand).GetPayloadBytes
	var _ func(*gestav1.ActionCommand) []byte = (*gestav1.ActionCommand).GetPayloadJson
	var _ func(*gestav1.ActionCommand) = (*gestav1.ActionCommand).ProtoMessage
	var _ func(*gestav1.ActionCommand) protoreflect.Message = (*gestav1.ActionCommand).ProtoReflect
	var _ func(*gestav1.ActionCommand) = (*gestav1.ActionCommand).Reset
	var _ func(*gestav1.ActionCommand) string = (*gestav1.ActionCommand).String
}

func _(v *gestav1.ActionFailure) {
	var _ *string = &v.ActionId
	var _ *string = &v.Name
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ *string = &v.Outcome
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*gestav1.ActionFailure) ([]byte, []int) = (*gestav1.ActionFailure).Descriptor
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetActionId
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetCode
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetCommand
	var _ func(*gestav1.ActionFailure) map[string]string = (*gestav1.ActionFailure).GetDetails
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetKey
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetKind
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetMessage
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetName
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).GetOutcome
	var _ func(*gestav1.ActionFailure) = (*gestav1.ActionFailure).ProtoMessage
	var _ func(*gestav1.ActionFailure) protoreflect.Message = (*gestav1.ActionFailure).ProtoReflect
	var _ func(*gestav1.ActionFailure) = (*gestav1.ActionFailure).Reset
	var _ func(*gestav1.ActionFailure) string = (*gestav1.ActionFailure).String
}

func _(v *gestav1.Action_Cancel) {
	var _ *bool = &v.Cancel
	_ = *v == *v
}

func _(v *gestav1.Action_Send) {
	var _ **gestav1.SendCommand = &v.Send
	_ = *v == *v
}

func _(v *gestav1.ActionsClient) {
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.AbandonActionRequest, ...grpc.CallOption) (*gestav1.AbandonActionResponse, error) = gestav1.ActionsClient.AbandonAction
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.AbandonActionsRequest, ...grpc.CallOption) (*gestav1.AbandonActionsResponse, error) = gestav1.ActionsClient.AbandonActions
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.AdvanceTimeRequest, ...grpc.CallOption) (*gestav1.AdvanceTimeResponse, error) = gestav1.ActionsClient.AdvanceTime
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.CancelTimerRequest, ...grpc.CallOption) (*gestav1.CancelTimerResponse, error) = gestav1.ActionsClient.CancelTimer
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.CancelTimersRequest, ...grpc.CallOption) (*gestav1.CancelTimersResponse, error) = gestav1.ActionsClient.CancelTimers
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.FireTimerRequest, ...grpc.CallOption) (*gestav1.FireTimerResponse, error) = gestav1.ActionsClient.FireTimer
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.ListActionsRequest, ...grpc.CallOption) (*gestav1.ListActionsResponse, error) = gestav1.ActionsClient.ListActions
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.ListTimersRequest, ...grpc.CallOption) (*gestav1.ListTimersResponse, error) = gestav1.ActionsClient.ListTimers
	var _ func(gestav1.ActionsClient, context.Context, *gestav1.PauseTimersRequest, ...grpc.CallOption) (*gestav1.PauseTimersResponse, error) = gestav1.ActionsClient.PauseTimers
}

func _(v *gestav1.ActionsServer) {
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.AbandonActionRequest) (*gestav1.AbandonActionResponse, error) = gestav1.ActionsServer.AbandonAction
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.AbandonActionsRequest) (*gestav1.AbandonActionsResponse, error) = gestav1.ActionsServer.AbandonActions
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.AdvanceTimeRequest) (*gestav1.AdvanceTimeResponse, error) = gestav1.ActionsServer.AdvanceTime
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.CancelTimerRequest) (*gestav1.CancelTimerResponse, error) = gestav1.ActionsServer.CancelTimer
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.CancelTimersRequest) (*gestav1.CancelTimersResponse, error) = gestav1.ActionsServer.CancelTimers
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.FireTimerRequest) (*gestav1.FireTimerResponse, error) = gestav1.ActionsServer.FireTimer
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.ListActionsRequest) (*gestav1.ListActionsResponse, error) = gestav1.ActionsServer.ListActions
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.ListTimersRequest) (*gestav1.ListTimersResponse, error) = gestav1.ActionsServer.ListTimers
	var _ func(gestav1.ActionsServer, context.Context, *gestav1.PauseTimersRequest) (*gestav1.PauseTimersResponse, error) = gestav1.ActionsServer.PauseTimers
}

const _ = gestav1.Actions_AbandonAction_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_AbandonAction_FullMethodName changed`, gestav1.Actions_AbandonAction_FullMethodName == "/gesta.v1.Actions/AbandonAction": ``}

const _ = gestav1.Actions_AbandonActions_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_AbandonActions_FullMethodName changed`, gestav1.Actions_AbandonActions_FullMethodName == "/gesta.v1.Actions/AbandonActions": ``}

const _ = gestav1.Actions_AdvanceTime_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_AdvanceTime_FullMethodName changed`, gestav1.Actions_AdvanceTime_FullMethodName == "/gesta.v1.Actions/AdvanceTime": ``}

const _ = gestav1.Actions_CancelTimer_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_CancelTimer_FullMethodName changed`, gestav1.Actions_CancelTimer_FullMethodName == "/gesta.v1.Actions/CancelTimer": ``}

const _ = gestav1.Actions_CancelTimers_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_CancelTimers_FullMethodName changed`, gestav1.Actions_CancelTimers_FullMethodName == "/gesta.v1.Actions/CancelTimers": ``}

const _ = gestav1.Actions_FireTimer_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_FireTimer_FullMethodName changed`, gestav1.Actions_FireTimer_FullMethodName == "/gesta.v1.Actions/FireTimer": ``}

const _ = gestav1.Actions_ListActions_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_ListActions_FullMethodName changed`, gestav1.Actions_ListActions_FullMethodName == "/gesta.v1.Actions/ListActions": ``}

const _ = gestav1.Actions_ListTimers_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_ListTimers_FullMethodName changed`, gestav1.Actions_ListTimers_FullMethodName == "/gesta.v1.Actions/ListTimers": ``}

const _ = gestav1.Actions_PauseTimers_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Actions_PauseTimers_FullMethodName changed`, gestav1.Actions_PauseTimers_FullMethodName == "/gesta.v1.Actions/PauseTimers": ``}

var _ *grpc.ServiceDesc = &gestav1.Actions_ServiceDesc

func _(v *gestav1.AddShardRequest) {
	var _ *uint32 = &v.Factor
	var _ func(*gestav1.AddShardRequest) ([]byte, []int) = (*gestav1.AddShardRequest).Descriptor
	var _ func(*gestav1.AddShardRequest) uint32 = (*gestav1.AddShardRequest).GetFactor
	var _ func(*gestav1.AddShardRequest) = (*gestav1.AddShardRequest).ProtoMessage
	var _ func(*gestav1.AddShardRequest) protoreflect.Message = (*gestav1.AddShardRequest).ProtoReflect
	var _ func(*gestav1.AddShardRequest) = (*gestav1.AddShardRequest).Reset
	var _ func(*gestav1.AddShardRequest) string = (*gestav1.AddShardRequest).String
}

func _(v *gestav1.AddShardResponse) {
	var _ **gestav1.Shard = &v.Shard
	var _ func(*gestav1.AddShardResponse) ([]byte, []int) = (*gestav1.AddShardResponse).Descriptor
	var _ func(*gestav1.AddShardResponse) *gestav1.Shard = (*gestav1.AddShardResponse).GetShard
	var _ func(*gestav1.AddShardResponse) = (*gestav1.AddShardResponse).ProtoMessage
	var _ func(*gestav1.AddShardResponse) protoreflect.Message = (*gestav1.AddShardResponse).ProtoReflect
	var _ func(*gestav1.AddShardResponse) = (*gestav1.AddShardResponse).Reset
	var _ func(*gestav1.AddShardResponse) string = (*gestav1.AddShardResponse).String
}

func _(v *gestav1.AdvanceTimeRequest) {
	var _ **durationpb.Duration = &v.Duration
	var _ func(*gestav1.AdvanceTimeRequest) ([]byte, []int) = (*gestav1.AdvanceTimeRequest).Descriptor
	var _ func(*gestav1.AdvanceTimeRequest) *durationpb.Duration = (*gestav1.AdvanceTimeRequest).GetDuration
	var _ func(*gestav1.AdvanceTimeRequest) = (*gestav1.AdvanceTimeRequest).ProtoMessage
	var _ func(*gestav1.AdvanceTimeRequest) protoreflect.Message = (*gestav1.AdvanceTimeRequest).ProtoReflect
	var _ func(*gestav1.AdvanceTimeRequest) = (*gestav1.AdvanceTimeRequest).Reset
	var _ func(*gestav1.AdvanceTimeRequest) string = (*gestav1.AdvanceTimeRequest).String
}

func _(v *gestav1.AdvanceTimeResponse) {
	var _ **timestamppb.Timestamp = &v.Now
	var _ func(*gestav1.AdvanceTimeResponse) ([]byte, []int) = (*gestav1.AdvanceTimeResponse).Descriptor
	var _ func(*gestav1.AdvanceTimeResponse) *timestamppb.Timestamp = (*gestav1.AdvanceTimeResponse).GetNow
	var _ func(*gestav1.AdvanceTimeResponse) = (*gestav1.AdvanceTimeResponse).ProtoMessage
	var _ func(*gestav1.AdvanceTimeResponse) protoreflect.Message = (*gestav1.AdvanceTimeResponse).ProtoReflect
	var _ func(*gestav1.AdvanceTimeResponse) = (*gestav1.AdvanceTimeResponse).Reset
	var _ func(*gestav1.AdvanceTimeResponse) string = (*gestav1.AdvanceTimeResponse).String
}

func _(v *gestav1.AppendCall) {
	var _ *uint64 = &v.CallId
	var _ **gestav1.AppendRequest = &v.Request
	var _ **durationpb.Duration = &v.Timeout
	var _ func(*gestav1.AppendCall) ([]byte, []int) = (*gestav1.AppendCall).Descriptor
	var _ func(*gestav1.AppendCall) uint64 = (*gestav1.AppendCall).GetCallId
	var _ func(*gestav1.AppendCall) *gestav1.AppendRequest = (*gestav1.AppendCall).GetRequest
	var _ func(*gestav1.AppendCall) *durationpb.Duration = (*gestav1.AppendCall).GetTimeout
	var _ func(*gestav1.AppendCall) = (*gestav1.AppendCall).ProtoMessage
	var _ func(*gestav1.AppendCall) protoreflect.Message = (*gestav1.AppendCall).ProtoReflect
	var _ func(*gestav1.AppendCall) = (*gestav1.AppendCall).Reset
	var _ func(*gestav1.AppendCall) string = (*gestav1.AppendCall).String
}

func _(v *gestav1.AppendCondition) {
	var _ *string = &v.Topic
	var _ **gestav1.EventQuery = &v.FailIfEventsMatch
	var _ *string = &v.After
	var _ *string = &v.CheckedTo
	var _ func(*gestav1.AppendCondition) ([]byte, []int) = (*gestav1.AppendCondition).Descriptor
	var _ func(*gestav1.AppendCondition) string = (*gestav1.AppendCondition).GetAfter
	var _ func(*gestav1.AppendCondition) string = (*gestav1.AppendCondition).GetCheckedTo
	var _ func(*gestav1.AppendCondition) *gestav1.EventQuery = (*gestav1.AppendCondition).GetFailIfEventsMatch
	var _ func(*gestav1.AppendCondition) string = (*gestav1.AppendCondition).GetTopic
	var _ func(*gestav1.AppendCondition) = (*gestav1.AppendCondition).ProtoMessage
	var _ func(*gestav1.AppendCondition) protoreflect.Message = (*gestav1.AppendCondition).ProtoReflect
	var _ func(*gestav1.AppendCondition) = (*gestav1.AppendCondition).Reset
	var _ func(*gestav1.AppendCondition) string = (*gestav1.AppendCondition).String
}

func _(v *gestav1.AppendReply) {
	var _ *uint64 = &v.CallId
	var _ = &v.Outcome
	var _ func(*gestav1.AppendReply) ([]byte, []int) = (*gestav1.AppendReply).Descriptor
	var _ func(*gestav1.AppendReply) uint64 = (*gestav1.AppendReply).GetCallId
	var _ func(*gestav1.AppendReply) *gestav1.Error = (*gestav1.AppendReply).GetError
	var _ = (*gestav1.AppendReply).GetOutcome
	var _ func(*gestav1.AppendReply) *gestav1.AppendResponse = (*gestav1.AppendReply).GetResponse
	var _ func(*gestav1.AppendReply) = (*gestav1.AppendReply).ProtoMessage
	var _ func(*gestav1.AppendReply) protoreflect.Message = (*gestav1.AppendReply).ProtoReflect
	var _ func(*gestav1.AppendReply) = (*gestav1.AppendReply).Reset
	var _ func(*gestav1.AppendReply) string = (*gestav1.AppendReply).String
}

func _(v *gestav1.AppendReply_Error) {
	var _ **gestav1.Error = &v.Error
	_ = *v == *v
}

func _(v *gestav1.AppendReply_Response) {
	var _ **gestav1.AppendResponse = &v.Response
	_ = *v == *v
}

func _(v *gestav1.AppendRequest) {
	var _ *[]*gestav1.StreamAppend = &v.Streams
	var _ *string = &v.CommandId
	var _ *bool = &v.NoCreate
	var _ *bool = &v.NewLife
	var _ *[]*gestav1.Guard = &v.Guards
	var _ *[]*gestav1.AppendCondition = &v.Conditions
	var _ func(*gestav1.AppendRequest) ([]byte, []int) = (*gestav1.AppendRequest).Descriptor
	var _ func(*gestav1.AppendRequest) string = (*gestav1.AppendRequest).GetCommandId
	var _ func(*gestav1.AppendRequest) []*gestav1.AppendCondition = (*gestav1.AppendRequest).GetConditions
	var _ func(*gestav1.AppendRequest) []*gestav1.Guard = (*gestav1.AppendRequest).GetGuards
	var _ func(*gestav1.AppendRequest) bool = (*gestav1.AppendRequest).GetNewLife
	var _ func(*gestav1.AppendRequest) bool = (*gestav1.AppendRequest).GetNoCreate
	var _ func(*gestav1.AppendRequest) []*gestav1.StreamAppend = (*gestav1.AppendRequest).GetStreams
	var _ func(*gestav1.AppendRequest) = (*gestav1.AppendRequest).ProtoMessage
	var _ func(*gestav1.AppendRequest) protoreflect.Message = (*gestav1.AppendRequest).ProtoReflect
	var _ func(*gestav1.AppendRequest) = (*gestav1.AppendRequest).Reset
	var _ func(*gestav1.AppendRequest) string = (*gestav1.AppendRequest).String
}

func _(v *gestav1.AppendResponse) {
	var _ *[]*gestav1.StreamOutcome = &v.Streams
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
	var _ *[]string = &v.CreatedTopics
	var _ *bool = &v.Overtaken
	var _ func(*gestav1.AppendResponse) ([]byte, []int) = (*gestav1.AppendResponse).Descriptor
	var _ func(*gestav1.AppendResponse) []string = (*gestav1.AppendResponse).GetCreatedTopics
	var _ func(*gestav1.AppendResponse) bool = (*gestav1.AppendResponse).GetOvertaken
	var _ func(*gestav1.AppendResponse) string = (*gestav1.AppendResponse).GetPosition
	var _ func(*gestav1.AppendResponse) bool = (*gestav1.AppendResponse).GetRepeated
	var _ func(*gestav1.AppendResponse) []*gestav1.StreamOutcome = (*gestav1.AppendResponse).GetStreams
	var _ func(*gestav1.AppendResponse) = (*gestav1.AppendResponse).ProtoMessage
	var _ func(*gestav1.AppendResponse) protoreflect.Message = (*gestav1.AppendResponse).ProtoReflect
	var _ func(*gestav1.AppendResponse) = (*gestav1.AppendResponse).Reset
	var _ func(*gestav1.AppendResponse) string = (*gestav1.AppendResponse).String
}

func _(v *gestav1.AppendStreamRequest) {
	var _ *[]*gestav1.AppendCall = &v.Calls
	var _ func(*gestav1.AppendStreamRequest) ([]byte, []int) = (*gestav1.AppendStreamRequest).Descriptor
	var _ func(*gestav1.AppendStreamRequest) []*gestav1.AppendCall = (*gestav1.AppendStreamRequest).GetCalls
	var _ func(*gestav1.AppendStreamRequest) = (*gestav1.AppendStreamRequest).ProtoMessage
	var _ func(*gestav1.AppendStreamRequest) protoreflect.Message = (*gestav1.AppendStreamRequest).ProtoReflect
	var _ func(*gestav1.AppendStreamRequest) = (*gestav1.AppendStreamRequest).Reset
	var _ func(*gestav1.AppendStreamRequest) string = (*gestav1.AppendStreamRequest).String
}

func _(v *gestav1.AppendStreamResponse) {
	var _ *[]*gestav1.AppendReply = &v.Replies
	var _ func(*gestav1.AppendStreamResponse) ([]byte, []int) = (*gestav1.AppendStreamResponse).Descriptor
	var _ func(*gestav1.AppendStreamResponse) []*gestav1.AppendReply = (*gestav1.AppendStreamResponse).GetReplies
	var _ func(*gestav1.AppendStreamResponse) = (*gestav1.AppendStreamResponse).ProtoMessage
	var _ func(*gestav1.AppendStreamResponse) protoreflect.Message = (*gestav1.AppendStreamResponse).ProtoReflect
	var _ func(*gestav1.AppendStreamResponse) = (*gestav1.AppendStreamResponse).Reset
	var _ func(*gestav1.AppendStreamResponse) string = (*gestav1.AppendStreamResponse).String
}

func _(v *gestav1.ApplyResourcesRequest) {
	var _ *[]*gestav1.ResourceFile = &v.Files
	var _ *bool = &v.DryRun
	var _ **uint64 = &v.Expect
	var _ *bool = &v.Force
	var _ *[]*gestav1.ResourceFile = &v.Attachments
	var _ *bool = &v.Now
	var _ func(*gestav1.ApplyResourcesRequest) ([]byte, []int) = (*gestav1.ApplyResourcesRequest).Descriptor
	var _ func(*gestav1.ApplyResourcesRequest) []*gestav1.ResourceFile = (*gestav1.ApplyResourcesRequest).GetAttachments
	var _ func(*gestav1.ApplyResourcesRequest) bool = (*gestav1.ApplyResourcesRequest).GetDryRun
	var _ func(*gestav1.ApplyResourcesRequest) uint64 = (*gestav1.ApplyResourcesRequest).GetExpect
	var _ func(*gestav1.ApplyResourcesRequest) []*gestav1.ResourceFile = (*gestav1.ApplyResourcesRequest).GetFiles
	var _ func(*gestav1.ApplyResourcesRequest) bool = (*gestav1.ApplyResourcesRequest).GetForce
	var _ func(*gestav1.ApplyResourcesRequest) bool = (*gestav1.ApplyResourcesRequest).GetNow
	var _ func(*gestav1.ApplyResourcesRequest) = (*gestav1.ApplyResourcesRequest).ProtoMessage
	var _ func(*gestav1.ApplyResourcesRequest) protoreflect.Message = (*gestav1.ApplyResourcesRequest).ProtoReflect
	var _ func(*gestav1.ApplyResourcesRequest) = (*gestav1.ApplyResourcesRequest).Reset
	var _ func(*gestav1.ApplyResourcesRequest) string = (*gestav1.ApplyResourcesRequest).String
}

func _(v *gestav1.ApplyResourcesResponse) {
	var _ *[]*gestav1.ResourceEffect = &v.Effects
	var _ *uint64 = &v.Change
	var _ func(*gestav1.ApplyResourcesResponse) ([]byte, []int) = (*gestav1.ApplyResourcesResponse).Descriptor
	var _ func(*gestav1.ApplyResourcesResponse) uint64 = (*gestav1.ApplyResourcesResponse).GetChange
	var _ func(*gestav1.ApplyResourcesResponse) []*gestav1.ResourceEffect = (*gestav1.ApplyResourcesResponse).GetEffects
	var _ func(*gestav1.ApplyResourcesResponse) = (*gestav1.ApplyResourcesResponse).ProtoMessage
	var _ func(*gestav1.ApplyResourcesResponse) protoreflect.Message = (*gestav1.ApplyResourcesResponse).ProtoReflect
	var _ func(*gestav1.ApplyResourcesResponse) = (*gestav1.ApplyResourcesResponse).Reset
	var _ func(*gestav1.ApplyResourcesResponse) string = (*gestav1.ApplyResourcesResponse).String
}

func _(v *gestav1.AttachedHandler) {
	var _ *string = &v.Node
	var _ *string = &v.Service
	var _ *string = &v.Process
	var _ *string = &v.Build
	var _ *[]string = &v.Commands
	var _ *string = &v.State
	var _ **uint32 = &v.StateVersion
	var _ *[]uint32 = &v.StateReads
	var _ *[]*gestav1.EventType = &v.Events
	var _ func(*gestav1.AttachedHandler) ([]byte, []int) = (*gestav1.AttachedHandler).Descriptor
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).GetBuild
	var _ func(*gestav1.AttachedHandler) []string = (*gestav1.AttachedHandler).GetCommands
	var _ func(*gestav1.AttachedHandler) []*gestav1.EventType = (*gestav1.AttachedHandler).GetEvents
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).GetNode
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).GetProcess
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).GetService
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).GetState
	var _ func(*gestav1.AttachedHandler) []uint32 = (*gestav1.AttachedHandler).GetStateReads
	var _ func(*gestav1.AttachedHandler) uint32 = (*gestav1.AttachedHandler).GetStateVersion
	var _ func(*gestav1.AttachedHandler) = (*gestav1.AttachedHandler).ProtoMessage
	var _ func(*gestav1.AttachedHandler) protoreflect.Message = (*gestav1.AttachedHandler).ProtoReflect
	var _ func(*gestav1.AttachedHandler) = (*gestav1.AttachedHandler).Reset
	var _ func(*gestav1.AttachedHandler) string = (*gestav1.AttachedHandler).String
}

func _(v *gestav1.BackupShard) {
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.Offset
	var _ **timestamppb.Timestamp = &v.Watermark
	var _ *uint64 = &v.PendingBytes
	var _ *string = &v.Error
	var _ func(*gestav1.BackupShard) ([]byte, []int) = (*gestav1.BackupShard).Descriptor
	var _ func(*gestav1.BackupShard) string = (*gestav1.BackupShard).GetError
	var _ func(*gestav1.BackupShard) uint64 = (*gestav1.BackupShard).GetOffset
	var _ func(*gestav1.BackupShard) uint64 = (*gestav1.BackupShard).GetPendingBytes
	var _ func(*gestav1.BackupShard) uint32 = (*gestav1.BackupShard).GetShard
	var _ func(*gestav1.BackupShard) *timestamppb.Timestamp = (*gestav1.BackupShard).GetWatermark
	var _ func(*gestav1.BackupShard) = (*gestav1.BackupShard).ProtoMessage
	var _ func(*gestav1.BackupShard) protoreflect.Message = (*gestav1.BackupShard).ProtoReflect
	var _ func(*gestav1.BackupShard) = (*gestav1.BackupShard).Reset
	var _ func(*gestav1.BackupShard) string = (*gestav1.BackupShard).String
}

func _(v *gestav1.BackupStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Location
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *string = &v.Timeline
	var _ **timestamppb.Timestamp = &v.RecoveryPoint
	var _ **timestamppb.Timestamp = &v.Oldest
	var _ *uint32 = &v.Gaps
	var _ **timestamppb.Timestamp = &v.Verified
	var _ *uint64 = &v.StoredBytes
	var _ *uint64 = &v.PendingBytes
	var _ *uint32 = &v.FailedDeletions
	var _ *uint32 = &v.DamagedObjects
	var _ *[]*gestav1.BackupShard = &v.Shards
	var _ func(*gestav1.BackupStatus) ([]byte, []int) = (*gestav1.BackupStatus).Descriptor
	var _ func(*gestav1.BackupStatus) uint32 = (*gestav1.BackupStatus).GetDamagedObjects
	var _ func(*gestav1.BackupStatus) uint32 = (*gestav1.BackupStatus).GetFailedDeletions
	var _ func(*gestav1.BackupStatus) uint32 = (*gestav1.BackupStatus).GetGaps
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).GetLocation
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).GetName
	var _ func(*gestav1.BackupStatus) *timestamppb.Timestamp = (*gestav1.BackupStatus).GetOldest
	var _ func(*gestav1.BackupStatus) uint64 = (*gestav1.BackupStatus).GetPendingBytes
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).GetReason
	var _ func(*gestav1.BackupStatus) *timestamppb.Timestamp = (*gestav1.BackupStatus).GetRecoveryPoint
	var _ func(*gestav1.BackupStatus) []*gestav1.BackupShard = (*gestav1.BackupStatus).GetShards
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).GetState
	var _ func(*gestav1.BackupStatus) uint64 = (*gestav1.BackupStatus).GetStoredBytes
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).GetTimeline
	var _ func(*gestav1.BackupStatus) *timestamppb.Timestamp = (*gestav1.BackupStatus).GetVerified
	var _ func(*gestav1.BackupStatus) = (*gestav1.BackupStatus).ProtoMessage
	var _ func(*gestav1.BackupStatus) protoreflect.Message = (*gestav1.BackupStatus).ProtoReflect
	var _ func(*gestav1.BackupStatus) = (*gestav1.BackupStatus).Reset
	var _ func(*gestav1.BackupStatus) string = (*gestav1.BackupStatus).String
}

func _(v *gestav1.BackupTimeline) {
	var _ *string = &v.Id
	var _ *bool = &v.Current
	var _ *[]*gestav1.RestorableRange = &v.Ranges
	var _ *[]*gestav1.RestorePoint = &v.Points
	var _ *uint64 = &v.StoredBytes
	var _ func(*gestav1.BackupTimeline) ([]byte, []int) = (*gestav1.BackupTimeline).Descriptor
	var _ func(*gestav1.BackupTimeline) bool = (*gestav1.BackupTimeline).GetCurrent
	var _ func(*gestav1.BackupTimeline) string = (*gestav1.BackupTimeline).GetId
	var _ func(*gestav1.BackupTimeline) []*gestav1.RestorePoint = (*gestav1.BackupTimeline).GetPoints
	var _ func(*gestav1.BackupTimeline) []*gestav1.RestorableRange = (*gestav1.BackupTimeline).GetRanges
	var _ func(*gestav1.BackupTimeline) uint64 = (*gestav1.BackupTimeline).GetStoredBytes
	var _ func(*gestav1.BackupTimeline) = (*gestav1.BackupTimeline).ProtoMessage
	var _ func(*gestav1.BackupTimeline) protoreflect.Message = (*gestav1.BackupTimeline).ProtoReflect
	var _ func(*gestav1.BackupTimeline) = (*gestav1.BackupTimeline).Reset
	var _ func(*gestav1.BackupTimeline) string = (*gestav1.BackupTimeline).String
}

func _(v *gestav1.BackupsClient) {
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.CreateRestorePointRequest, ...grpc.CallOption) (*gestav1.CreateRestorePointResponse, error) = gestav1.BackupsClient.CreateRestorePoint
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.DeleteRestorePointRequest, ...grpc.CallOption) (*gestav1.DeleteRestorePointResponse, error) = gestav1.BackupsClient.DeleteRestorePoint
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.DeleteTimelineRequest, ...grpc.CallOption) (*gestav1.DeleteTimelineResponse, error) = gestav1.BackupsClient.DeleteTimeline
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.ListBackupsRequest, ...grpc.CallOption) (*gestav1.ListBackupsResponse, error) = gestav1.BackupsClient.ListBackups
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.ListTimelinesRequest, ...grpc.CallOption) (*gestav1.ListTimelinesResponse, error) = gestav1.BackupsClient.ListTimelines
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.PauseBackupRequest, ...grpc.CallOption) (*gestav1.PauseBackupResponse, error) = gestav1.BackupsClient.PauseBackup
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.ResumeBackupRequest, ...grpc.CallOption) (*gestav1.ResumeBackupResponse, error) = gestav1.BackupsClient.ResumeBackup
	var _ func(gestav1.BackupsClient, context.Context, *gestav1.VerifyBackupRequest, ...grpc.CallOption) (*gestav1.VerifyBackupResponse, error) = gestav1.BackupsClient.VerifyBackup
}

func _(v *gestav1.BackupsServer) {
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.CreateRestorePointRequest) (*gestav1.CreateRestorePointResponse, error) = gestav1.BackupsServer.CreateRestorePoint
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.DeleteRestorePointRequest) (*gestav1.DeleteRestorePointResponse, error) = gestav1.BackupsServer.DeleteRestorePoint
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.DeleteTimelineRequest) (*gestav1.DeleteTimelineResponse, error) = gestav1.BackupsServer.DeleteTimeline
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.ListBackupsRequest) (*gestav1.ListBackupsResponse, error) = gestav1.BackupsServer.ListBackups
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.ListTimelinesRequest) (*gestav1.ListTimelinesResponse, error) = gestav1.BackupsServer.ListTimelines
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.PauseBackupRequest) (*gestav1.PauseBackupResponse, error) = gestav1.BackupsServer.PauseBackup
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.ResumeBackupRequest) (*gestav1.ResumeBackupResponse, error) = gestav1.BackupsServer.ResumeBackup
	var _ func(gestav1.BackupsServer, context.Context, *gestav1.VerifyBackupRequest) (*gestav1.VerifyBackupResponse, error) = gestav1.BackupsServer.VerifyBackup
}

const _ = gestav1.Backups_CreateRestorePoint_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_CreateRestorePoint_FullMethodName changed`, gestav1.Backups_CreateRestorePoint_FullMethodName == "/gesta.v1.Backups/CreateRestorePoint": ``}

const _ = gestav1.Backups_DeleteRestorePoint_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_DeleteRestorePoint_FullMethodName changed`, gestav1.Backups_DeleteRestorePoint_FullMethodName == "/gesta.v1.Backups/DeleteRestorePoint": ``}

const _ = gestav1.Backups_DeleteTimeline_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_DeleteTimeline_FullMethodName changed`, gestav1.Backups_DeleteTimeline_FullMethodName == "/gesta.v1.Backups/DeleteTimeline": ``}

const _ = gestav1.Backups_ListBackups_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_ListBackups_FullMethodName changed`, gestav1.Backups_ListBackups_FullMethodName == "/gesta.v1.Backups/ListBackups": ``}

const _ = gestav1.Backups_ListTimelines_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_ListTimelines_FullMethodName changed`, gestav1.Backups_ListTimelines_FullMethodName == "/gesta.v1.Backups/ListTimelines": ``}

const _ = gestav1.Backups_PauseBackup_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_PauseBackup_FullMethodName changed`, gestav1.Backups_PauseBackup_FullMethodName == "/gesta.v1.Backups/PauseBackup": ``}

const _ = gestav1.Backups_ResumeBackup_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_ResumeBackup_FullMethodName changed`, gestav1.Backups_ResumeBackup_FullMethodName == "/gesta.v1.Backups/ResumeBackup": ``}

var _ *grpc.ServiceDesc = &gestav1.Backups_ServiceDesc

const _ = gestav1.Backups_VerifyBackup_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Backups_VerifyBackup_FullMethodName changed`, gestav1.Backups_VerifyBackup_FullMethodName == "/gesta.v1.Backups/VerifyBackup": ``}

func _(v *gestav1.BlockSubjectRequest) {
	var _ *string = &v.Subject
	var _ func(*gestav1.BlockSubjectRequest) ([]byte, []int) = (*gestav1.BlockSubjectRequest).Descriptor
	var _ func(*gestav1.BlockSubjectRequest) string = (*gestav1.BlockSubjectRequest).GetSubject
	var _ func(*gestav1.BlockSubjectRequest) = (*gestav1.BlockSubjectRequest).ProtoMessage
	var _ func(*gestav1.BlockSubjectRequest) protoreflect.Message = (*gestav1.BlockSubjectRequest).ProtoReflect
	var _ func(*gestav1.BlockSubjectRequest) = (*gestav1.BlockSubjectRequest).Reset
	var _ func(*gestav1.BlockSubjectRequest) string = (*gestav1.BlockSubjectRequest).String
}

func _(v *gestav1.BlockSubjectResponse) {
	var _ *[]string = &v.SilentNodes
	var _ func(*gestav1.BlockSubjectResponse) ([]byte, []int) = (*gestav1.BlockSubjectResponse).Descriptor
	var _ func(*gestav1.BlockSubjectResponse) []string = (*gestav1.BlockSubjectResponse).GetSilentNodes
	var _ func(*gestav1.BlockSubjectResponse) = (*gestav1.BlockSubjectResponse).ProtoMessage
	var _ func(*gestav1.BlockSubjectResponse) protoreflect.Message = (*gestav1.BlockSubjectResponse).ProtoReflect
	var _ func(*gestav1.BlockSubjectResponse) = (*gestav1.BlockSubjectResponse).Reset
	var _ func(*gestav1.BlockSubjectResponse) string = (*gestav1.BlockSubjectResponse).String
}

func _(v *gestav1.BuildDeclaration) {
	var _ *string = &v.Service
	var _ *string = &v.Build
	var _ *[]*gestav1.EntityKind = &v.Kinds
	var _ *[]byte = &v.Descriptors
	var _ *[]*gestav1.ResourceFile = &v.Files
	var _ *[]*gestav1.ResourceFile = &v.Attachments
	var _ *bool = &v.Serves
	var _ func(*gestav1.BuildDeclaration) ([]byte, []int) = (*gestav1.BuildDeclaration).Descriptor
	var _ func(*gestav1.BuildDeclaration) []*gestav1.ResourceFile = (*gestav1.BuildDeclaration).GetAttachments
	var _ func(*gestav1.BuildDeclaration) string = (*gestav1.BuildDeclaration).GetBuild
	var _ func(*gestav1.BuildDeclaration) []byte = (*gestav1.BuildDeclaration).GetDescriptors
	var _ func(*gestav1.BuildDeclaration) []*gestav1.ResourceFile = (*gestav1.BuildDeclaration).GetFiles
	var _ func(*gestav1.BuildDeclaration) []*gestav1.EntityKind = (*gestav1.BuildDeclaration).GetKinds
	var _ func(*gestav1.BuildDeclaration) bool = (*gestav1.BuildDeclaration).GetServes
	var _ func(*gestav1.BuildDeclaration) string = (*gestav1.BuildDeclaration).GetService
	var _ func(*gestav1.BuildDeclaration) = (*gestav1.BuildDeclaration).ProtoMessage
	var _ func(*gestav1.BuildDeclaration) protoreflect.Message = (*gestav1.BuildDeclaration).ProtoReflect
	var _ func(*gestav1.BuildDeclaration) = (*gestav1.BuildDeclaration).Reset
	var _ func(*gestav1.BuildDeclaration) string = (*gestav1.BuildDeclaration).String
}

func _(v *gestav1.BuildFinding) {
	var _ *string = &v.Type
	var _ *string = &v.Kind
	var _ *string = &v.Subject
	var _ *string = &v.Remedy
	var _ *bool = &v.Fails
	var _ *string = &v.Waiver
	var _ func(*gestav1.BuildFinding) ([]byte, []int) = (*gestav1.BuildFinding).Descriptor
	var _ func(*gestav1.BuildFinding) bool = (*gestav1.BuildFinding).GetFails
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).GetKind
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).GetRemedy
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).GetSubject
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).GetType
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).GetWaiver
	var _ func(*gestav1.BuildFinding) = (*gestav1.BuildFinding).ProtoMessage
	var _ func(*gestav1.BuildFinding) protoreflect.Message = (*gestav1.BuildFinding).ProtoReflect
	var _ func(*gestav1.BuildFinding) = (*gestav1.BuildFinding).Reset
	var _ func(*gestav1.BuildFinding) string = (*gestav1.BuildFinding).String
}

func _(v *gestav1.BuildsClient) {
	var _ func(gestav1.BuildsClient, context.Context, *gestav1.CheckStartRequest, ...grpc.CallOption) (*gestav1.CheckStartResponse, error) = gestav1.BuildsClient.CheckStart
	var _ func(gestav1.BuildsClient, context.Context, *gestav1.StartBuildRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[gestav1.StartBuildResponse], error) = gestav1.BuildsClient.StartBuild
}

func _(v *gestav1.BuildsServer) {
	var _ func(gestav1.BuildsServer, context.Context, *gestav1.CheckStartRequest) (*gestav1.CheckStartResponse, error) = gestav1.BuildsServer.CheckStart
	var _ func(gestav1.BuildsServer, *gestav1.StartBuildRequest, grpc.ServerStreamingServer[gestav1.StartBuildResponse]) error = gestav1.BuildsServer.StartBuild
}

const _ = gestav1.Builds_CheckStart_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Builds_CheckStart_FullMethodName changed`, gestav1.Builds_CheckStart_FullMethodName == "/gesta.v1.Builds/CheckStart": ``}

var _ *grpc.ServiceDesc = &gestav1.Builds_ServiceDesc

func _() {
	var _ *grpc.ServerStreamingClient[gestav1.StartBuildResponse] = (*gestav1.Builds_StartBuildClient)(nil)
}

func _() {
	var _ *grpc.ServerStreamingServer[gestav1.StartBuildResponse] = (*gestav1.Builds_StartBuildServer)(nil)
}

const _ = gestav1.Builds_StartBuild_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Builds_StartBuild_FullMethodName changed`, gestav1.Builds_StartBuild_FullMethodName == "/gesta.v1.Builds/StartBuild": ``}

func _(v *gestav1.Caller) {
	var _ *string = &v.Subject
	var _ *string = &v.Via
	var _ func(*gestav1.Caller) ([]byte, []int) = (*gestav1.Caller).Descriptor
	var _ func(*gestav1.Caller) string = (*gestav1.Caller).GetSubject
	var _ func(*gestav1.Caller) string = (*gestav1.Caller).GetVia
	var _ func(*gestav1.Caller) = (*gestav1.Caller).ProtoMessage
	var _ func(*gestav1.Caller) protoreflect.Message = (*gestav1.Caller).ProtoReflect
	var _ func(*gestav1.Caller) = (*gestav1.Caller).Reset
	var _ func(*gestav1.Caller) string = (*gestav1.Caller).String
}

func _(v *gestav1.CancelShardMoveRequest) {
	var _ *uint32 = &v.Shard
	var _ func(*gestav1.CancelShardMoveRequest) ([]byte, []int) = (*gestav1.CancelShardMoveRequest).Descriptor
	var _ func(*gestav1.CancelShardMoveRequest) uint32 = (*gestav1.CancelShardMoveRequest).GetShard
	var _ func(*gestav1.CancelShardMoveRequest) = (*gestav1.CancelShardMoveRequest).ProtoMessage
	var _ func(*gestav1.CancelShardMoveRequest) protoreflect.Message = (*gestav1.CancelShardMoveRequest).ProtoReflect
	var _ func(*gestav1.CancelShardMoveRequest) = (*gestav1.CancelShardMoveRequest).Reset
	var _ func(*gestav1.CancelShardMoveRequest) string = (*gestav1.CancelShardMoveRequest).String
}

func _(v *gestav1.CancelShardMoveResponse) {
	var _ *string = &v.FromNodeId
	var _ *string = &v.ToNodeId
	var _ func(*gestav1.CancelShardMoveResponse) ([]byte, []int) = (*gestav1.CancelShardMoveResponse).Descriptor
	var _ func(*gestav1.CancelShardMoveResponse) string = (*gestav1.CancelShardMoveResponse).GetFromNodeId
	var _ func(*gestav1.CancelShardMoveResponse) string = (*gestav1.CancelShardMoveResponse).GetToNodeId
	var _ func(*gestav1.CancelShardMoveResponse) = (*gestav1.CancelShardMoveResponse).ProtoMessage
	var _ func(*gestav1.CancelShardMoveResponse) protoreflect.Message = (*gestav1.CancelShardMoveResponse).ProtoReflect
	var _ func(*gestav1.CancelShardMoveResponse) = (*gestav1.CancelShardMoveResponse).Reset
	var _ func(*gestav1.CancelShardMoveResponse) string = (*gestav1.CancelShardMoveResponse).String
}

func _(v *gestav1.CancelTimerRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ func(*gestav1.CancelTimerRequest) ([]byte, []int) = (*gestav1.CancelTimerRequest).Descriptor
	var _ func(*gestav1.CancelTimerRequest) string = (*gestav1.CancelTimerRequest).GetKey
	var _ func(*gestav1.CancelTimerRequest) string = (*gestav1.CancelTimerRequest).GetKind
	var _ func(*gestav1.CancelTimerRequest) string = (*gestav1.CancelTimerRequest).GetName
	var _ func(*gestav1.CancelTimerRequest) = (*gestav1.CancelTimerRequest).ProtoMessage
	var _ func(*gestav1.CancelTimerRequest) protoreflect.Message = (*gestav1.CancelTimerRequest).ProtoReflect
	var _ func(*gestav1.CancelTimerRequest) = (*gestav1.CancelTimerRequest).Reset
	var _ func(*gestav1.CancelTimerRequest) string = (*gestav1.CancelTimerRequest).String
}

func _(v *gestav1.CancelTimerResponse) {
	var _ func(*gestav1.CancelTimerResponse) ([]byte, []int) = (*gestav1.CancelTimerResponse).Descriptor
	var _ func(*gestav1.CancelTimerResponse) = (*gestav1.CancelTimerResponse).ProtoMessage
	var _ func(*gestav1.CancelTimerResponse) protoreflect.Message = (*gestav1.CancelTimerResponse).ProtoReflect
	var _ func(*gestav1.CancelTimerResponse) = (*gestav1.CancelTimerResponse).Reset
	var _ func(*gestav1.CancelTimerResponse) string = (*gestav1.CancelTimerResponse).String
}

func _(v *gestav1.CancelTimersRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *string = &v.Command
	var _ **durationpb.Duration = &v.DueWithin
	var _ *bool = &v.DryRun
	var _ func(*gestav1.CancelTimersRequest) ([]byte, []int) = (*gestav1.CancelTimersRequest).Descriptor
	var _ func(*gestav1.CancelTimersRequest) string = (*gestav1.CancelTimersRequest).GetCommand
	var _ func(*gestav1.CancelTimersRequest) bool = (*gestav1.CancelTimersRequest).GetDryRun
	var _ func(*gestav1.CancelTimersRequest) *durationpb.Duration = (*gestav1.CancelTimersRequest).GetDueWithin
	var _ func(*gestav1.CancelTimersRequest) string = (*gestav1.CancelTimersRequest).GetKey
	var _ func(*gestav1.CancelTimersRequest) string = (*gestav1.CancelTimersRequest).GetKind
	var _ func(*gestav1.CancelTimersRequest) string = (*gestav1.CancelTimersRequest).GetName
	var _ func(*gestav1.CancelTimersRequest) = (*gestav1.CancelTimersRequest).ProtoMessage
	var _ func(*gestav1.CancelTimersRequest) protoreflect.Message = (*gestav1.CancelTimersRequest).ProtoReflect
	var _ func(*gestav1.CancelTimersRequest) = (*gestav1.CancelTimersRequest).Reset
	var _ func(*gestav1.CancelTimersRequest) string = (*gestav1.CancelTimersRequest).String
}

func _(v *gestav1.CancelTimersResponse) {
	var _ *uint64 = &v.Canceled
	var _ *bool = &v.Truncated
	var _ func(*gestav1.CancelTimersResponse) ([]byte, []int) = (*gestav1.CancelTimersResponse).Descriptor
	var _ func(*gestav1.CancelTimersResponse) uint64 = (*gestav1.CancelTimersResponse).GetCanceled
	var _ func(*gestav1.CancelTimersResponse) bool = (*gestav1.CancelTimersResponse).GetTruncated
	var _ func(*gestav1.CancelTimersResponse) = (*gestav1.CancelTimersResponse).ProtoMessage
	var _ func(*gestav1.CancelTimersResponse) protoreflect.Message = (*gestav1.CancelTimersResponse).ProtoReflect
	var _ func(*gestav1.CancelTimersResponse) = (*gestav1.CancelTimersResponse).Reset
	var _ func(*gestav1.CancelTimersResponse) string = (*gestav1.CancelTimersResponse).String
}

func _(v *gestav1.CarriedState) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Version
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
	var _ func(*gestav1.CarriedState) ([]byte, []int) = (*gestav1.CarriedState).Descriptor
	var _ func(*gestav1.CarriedState) string = (*gestav1.CarriedState).GetContentType
	var _ func(*gestav1.CarriedState) []byte = (*gestav1.CarriedState).GetData
	var _ func(*gestav1.CarriedState) string = (*gestav1.CarriedState).GetType
	var _ func(*gestav1.CarriedState) uint32 = (*gestav1.CarriedState).GetVersion
	var _ func(*gestav1.CarriedState) = (*gestav1.CarriedState).ProtoMessage
	var _ func(*gestav1.CarriedState) protoreflect.Message = (*gestav1.CarriedState).ProtoReflect
	var _ func(*gestav1.CarriedState) = (*gestav1.CarriedState).Reset
	var _ func(*gestav1.CarriedState) string = (*gestav1.CarriedState).String
}

func _(v *gestav1.CheckAccessRequest) {
	var _ *string = &v.Subject
	var _ *string = &v.Action
	var _ *string = &v.Topic
	var _ *[]string = &v.Groups
	var _ func(*gestav1.CheckAccessRequest) ([]byte, []int) = (*gestav1.CheckAccessRequest).Descriptor
	var _ func(*gestav1.CheckAccessRequest) string = (*gestav1.CheckAccessRequest).GetAction
	var _ func(*gestav1.CheckAccessRequest) []string = (*gestav1.CheckAccessRequest).GetGroups
	var _ func(*gestav1.CheckAccessRequest) string = (*gestav1.CheckAccessRequest).GetSubject
	var _ func(*gestav1.CheckAccessRequest) string = (*gestav1.CheckAccessRequest).GetTopic
	var _ func(*gestav1.CheckAccessRequest) = (*gestav1.CheckAccessRequest).ProtoMessage
	var _ func(*gestav1.CheckAccessRequest) protoreflect.Message = (*gestav1.CheckAccessRequest).ProtoReflect
	var _ func(*gestav1.CheckAccessRequest) = (*gestav1.CheckAccessRequest).Reset
	var _ func(*gestav1.CheckAccessRequest) string = (*gestav1.CheckAccessRequest).String
}

func _(v *gestav1.CheckAccessResponse) {
	var _ *bool = &v.Allowed
	var _ *string = &v.By
	var _ *bool = &v.Closed
	var _ func(*gestav1.CheckAccessResponse) ([]byte, []int) = (*gestav1.CheckAccessResponse).Descriptor
	var _ func(*gestav1.CheckAccessResponse) bool = (*gestav1.CheckAccessResponse).GetAllowed
	var _ func(*gestav1.CheckAccessResponse) string = (*gestav1.CheckAccessResponse).GetBy
	var _ func(*gestav1.CheckAccessResponse) bool = (*gestav1.CheckAccessResponse).GetClosed
	var _ func(*gestav1.CheckAccessResponse) = (*gestav1.CheckAccessResponse).ProtoMessage
	var _ func(*gestav1.CheckAccessResponse) protoreflect.Message = (*gestav1.CheckAccessResponse).ProtoReflect
	var _ func(*gestav1.CheckAccessResponse) = (*gestav1.CheckAccessResponse).Reset
	var _ func(*gestav1.CheckAccessResponse) string = (*gestav1.CheckAccessResponse).String
}

func _(v *gestav1.CheckBuildRequest) {
	var _ *string = &v.Kind
	var _ **gestav1.EntityKind = &v.Declaration
	var _ *string = &v.Service
	var _ *string = &v.Build
	var _ *[]byte = &v.Descriptors
	var _ *bool = &v.Started
	var _ func(*gestav1.CheckBuildRequest) ([]byte, []int) = (*gestav1.CheckBuildRequest).Descriptor
	var _ func(*gestav1.CheckBuildRequest) string = (*gestav1.CheckBuildRequest).GetBuild
	var _ func(*gestav1.CheckBuildRequest) *gestav1.EntityKind = (*gestav1.CheckBuildRequest).GetDeclaration
	var _ func(*gestav1.CheckBuildRequest) []byte = (*gestav1.CheckBuildRequest).GetDescriptors
	var _ func(*gestav1.CheckBuildRequest) string = (*gestav1.CheckBuildRequest).GetKind
	var _ func(*gestav1.CheckBuildRequest) string = (*gestav1.CheckBuildRequest).GetService
	var _ func(*gestav1.CheckBuildRequest) bool = (*gestav1.CheckBuildRequest).GetStarted
	var _ func(*gestav1.CheckBuildRequest) = (*gestav1.CheckBuildRequest).ProtoMessage
	var _ func(*gestav1.CheckBuildRequest) protoreflect.Message = (*gestav1.CheckBuildRequest).ProtoReflect
	var _ func(*gestav1.CheckBuildRequest) = (*gestav1.CheckBuildRequest).Reset
	var _ func(*gestav1.CheckBuildRequest) string = (*gestav1.CheckBuildRequest).String
}

func _(v *gestav1.CheckBuildResponse) {
	var _ *bool = &v.Scanning
	var _ *string = &v.Refusal
	var _ *[]uint32 = &v.StateVersions
	var _ *[]string = &v.RollbackLimits
	var _ *[]string = &v.IgnoredEventFields
	var _ *[]*gestav1.UnacceptedCommand = &v.RemovedFields
	var _ *[]*gestav1.UnacceptedCommand = &v.Pending
	var _ *[]*gestav1.BuildFinding = &v.Findings
	var _ func(*gestav1.CheckBuildResponse) ([]byte, []int) = (*gestav1.CheckBuildResponse).Descriptor
	var _ func(*gestav1.CheckBuildResponse) []*gestav1.BuildFinding = (*gestav1.CheckBuildResponse).GetFindings
	var _ func(*gestav1.CheckBuildResponse) []string = (*gestav1.CheckBuildResponse).GetIgnoredEventFields
	var _ func(*gestav1.CheckBuildResponse) []*gestav1.UnacceptedCommand = (*gestav1.CheckBuildResponse).GetPending
	var _ func(*gestav1.CheckBuildResponse) string = (*gestav1.CheckBuildResponse).GetRefusal
	var _ func(*gestav1.CheckBuildResponse) []*gestav1.UnacceptedCommand = (*gestav1.CheckBuildResponse).GetRemovedFields
	var _ func(*gestav1.CheckBuildResponse) []string = (*gestav1.CheckBuildResponse).GetRollbackLimits
	var _ func(*gestav1.CheckBuildResponse) bool = (*gestav1.CheckBuildResponse).GetScanning
	var _ func(*gestav1.CheckBuildResponse) []uint32 = (*gestav1.CheckBuildResponse).GetStateVersions
	var _ func(*gestav1.CheckBuildResponse) = (*gestav1.CheckBuildResponse).ProtoMessage
	var _ func(*gestav1.CheckBuildResponse) protoreflect.Message = (*gestav1.CheckBuildResponse).ProtoReflect
	var _ func(*gestav1.CheckBuildResponse) = (*gestav1.CheckBuildResponse).Reset
	var _ func(*gestav1.CheckBuildResponse) string = (*gestav1.CheckBuildResponse).String
}

func _(v *gestav1.CheckEventsRequest) {
	var _ *string = &v.Kind
	var _ *[]*gestav1.ProposedEvent = &v.Events
	var _ *bool = &v.TypesOnly
	var _ *[]string = &v.TrustedTypes
	var _ func(*gestav1.CheckEventsRequest) ([]byte, []int) = (*gestav1.CheckEventsRequest).Descriptor
	var _ func(*gestav1.CheckEventsRequest) []*gestav1.ProposedEvent = (*gestav1.CheckEventsRequest).GetEvents
	var _ func(*gestav1.CheckEventsRequest) string = (*gestav1.CheckEventsRequest).GetKind
	var _ func(*gestav1.CheckEventsRequest) []string = (*gestav1.CheckEventsRequest).GetTrustedTypes
	var _ func(*gestav1.CheckEventsRequest) bool = (*gestav1.CheckEventsRequest).GetTypesOnly
	var _ func(*gestav1.CheckEventsRequest) = (*gestav1.CheckEventsRequest).ProtoMessage
	var _ func(*gestav1.CheckEventsRequest) protoreflect.Message = (*gestav1.CheckEventsRequest).ProtoReflect
	var _ func(*gestav1.CheckEventsRequest) = (*gestav1.CheckEventsRequest).Reset
	var _ func(*gestav1.CheckEventsRequest) string = (*gestav1.CheckEventsRequest).String
}

func _(v *gestav1.CheckEventsResponse) {
	var _ *bool = &v.HasStartedBuild
	var _ *[]*gestav1.EventFailure = &v.Failures
	var _ func(*gestav1.CheckEventsResponse) ([]byte, []int) = (*gestav1.CheckEventsResponse).Descriptor
	var _ func(*gestav1.CheckEventsResponse) []*gestav1.EventFailure = (*gestav1.CheckEventsResponse).GetFailures
	var _ func(*gestav1.CheckEventsResponse) bool = (*gestav1.CheckEventsResponse).GetHasStartedBuild
	var _ func(*gestav1.CheckEventsResponse) = (*gestav1.CheckEventsResponse).ProtoMessage
	var _ func(*gestav1.CheckEventsResponse) protoreflect.Message = (*gestav1.CheckEventsResponse).ProtoReflect
	var _ func(*gestav1.CheckEventsResponse) = (*gestav1.CheckEventsResponse).Reset
	var _ func(*gestav1.CheckEventsResponse) string = (*gestav1.CheckEventsResponse).String
}

func _(v *gestav1.CheckSchemaRequest) {
	var _ *string = &v.Name
	var _ *string = &v.From
	var _ func(*gestav1.CheckSchemaRequest) ([]byte, []int) = (*gestav1.CheckSchemaRequest).Descriptor
	var _ func(*gestav1.CheckSchemaRequest) string = (*gestav1.CheckSchemaRequest).GetFrom
	var _ func(*gestav1.CheckSchemaRequest) string = (*gestav1.CheckSchemaRequest).GetName
	var _ func(*gestav1.CheckSchemaRequest) = (*gestav1.CheckSchemaRequest).ProtoMessage
	var _ func(*gestav1.CheckSchemaRequest) protoreflect.Message = (*gestav1.CheckSchemaRequest).ProtoReflect
	var _ func(*gestav1.CheckSchemaRequest) = (*gestav1.CheckSchemaRequest).Reset
	var _ func(*gestav1.CheckSchemaRequest) string = (*gestav1.CheckSchemaRequest).String
}

func _(v *gestav1.CheckSchemaResponse) {
	var _ *uint64 = &v.Events
	var _ *[]*gestav1.SchemaMisfit = &v.Misfits
	var _ *string = &v.Next
	var _ func(*gestav1.CheckSchemaResponse) ([]byte, []int) = (*gestav1.CheckSchemaResponse).Descriptor
	var _ func(*gestav1.CheckSchemaResponse) uint64 = (*gestav1.CheckSchemaResponse).GetEvents
	var _ func(*gestav1.CheckSchemaResponse) []*gestav1.SchemaMisfit = (*gestav1.CheckSchemaResponse).GetMisfits
	var _ func(*gestav1.CheckSchemaResponse) string = (*gestav1.CheckSchemaResponse).GetNext
	var _ func(*gestav1.CheckSchemaResponse) = (*gestav1.CheckSchemaResponse).ProtoMessage
	var _ func(*gestav1.CheckSchemaResponse) protoreflect.Message = (*gestav1.CheckSchemaResponse).ProtoReflect
	var _ func(*gestav1.CheckSchemaResponse) = (*gestav1.CheckSchemaResponse).Reset
	var _ func(*gestav1.CheckSchemaResponse) string = (*gestav1.CheckSchemaResponse).String
}

func _(v *gestav1.CheckStartRequest) {
	var _ **gestav1.BuildDeclaration = &v.Declaration
	var _ func(*gestav1.CheckStartRequest) ([]byte, []int) = (*gestav1.CheckStartRequest).Descriptor
	var _ func(*gestav1.CheckStartRequest) *gestav1.BuildDeclaration = (*gestav1.CheckStartRequest).GetDeclaration
	var _ func(*gestav1.CheckStartRequest) = (*gestav1.CheckStartRequest).ProtoMessage
	var _ func(*gestav1.CheckStartRequest) protoreflect.Message = (*gestav1.CheckStartRequest).ProtoReflect
	var _ func(*gestav1.CheckStartRequest) = (*gestav1.CheckStartRequest).Reset
	var _ func(*gestav1.CheckStartRequest) string = (*gestav1.CheckStartRequest).String
}

func _(v *gestav1.CheckStartResponse) {
	var _ *[]*gestav1.BuildFinding = &v.Findings
	var _ func(*gestav1.CheckStartResponse) ([]byte, []int) = (*gestav1.CheckStartResponse).Descriptor
	var _ func(*gestav1.CheckStartResponse) []*gestav1.BuildFinding = (*gestav1.CheckStartResponse).GetFindings
	var _ func(*gestav1.CheckStartResponse) = (*gestav1.CheckStartResponse).ProtoMessage
	var _ func(*gestav1.CheckStartResponse) protoreflect.Message = (*gestav1.CheckStartResponse).ProtoReflect
	var _ func(*gestav1.CheckStartResponse) = (*gestav1.CheckStartResponse).Reset
	var _ func(*gestav1.CheckStartResponse) string = (*gestav1.CheckStartResponse).String
}

func _(v *gestav1.CloseAccessRequest) {
	var _ *bool = &v.Force
	var _ **durationpb.Duration = &v.Since
	var _ func(*gestav1.CloseAccessRequest) ([]byte, []int) = (*gestav1.CloseAccessRequest).Descriptor
	var _ func(*gestav1.CloseAccessRequest) bool = (*gestav1.CloseAccessRequest).GetForce
	var _ func(*gestav1.CloseAccessRequest) *durationpb.Duration = (*gestav1.CloseAccessRequest).GetSince
	var _ func(*gestav1.CloseAccessRequest) = (*gestav1.CloseAccessRequest).ProtoMessage
	var _ func(*gestav1.CloseAccessRequest) protoreflect.Message = (*gestav1.CloseAccessRequest).ProtoReflect
	var _ func(*gestav1.CloseAccessRequest) = (*gestav1.CloseAccessRequest).Reset
	var _ func(*gestav1.CloseAccessRequest) string = (*gestav1.CloseAccessRequest).String
}

func _(v *gestav1.CloseAccessResponse) {
	var _ *[]string = &v.SilentNodes
	var _ func(*gestav1.CloseAccessResponse) ([]byte, []int) = (*gestav1.CloseAccessResponse).Descriptor
	var _ func(*gestav1.CloseAccessResponse) []string = (*gestav1.CloseAccessResponse).GetSilentNodes
	var _ func(*gestav1.CloseAccessResponse) = (*gestav1.CloseAccessResponse).ProtoMessage
	var _ func(*gestav1.CloseAccessResponse) protoreflect.Message = (*gestav1.CloseAccessResponse).ProtoReflect
	var _ func(*gestav1.CloseAccessResponse) = (*gestav1.CloseAccessResponse).Reset
	var _ func(*gestav1.CloseAccessResponse) string = (*gestav1.CloseAccessResponse).String
}

func _(v *gestav1.ClusterAddRequest) {
	var _ *string = &v.NodeId
	var _ *string = &v.PeerAddress
	var _ func(*gestav1.ClusterAddRequest) ([]byte, []int) = (*gestav1.ClusterAddRequest).Descriptor
	var _ func(*gestav1.ClusterAddRequest) string = (*gestav1.ClusterAddRequest).GetNodeId
	var _ func(*gestav1.ClusterAddRequest) string = (*gestav1.ClusterAddRequest).GetPeerAddress
	var _ func(*gestav1.ClusterAddRequest) = (*gestav1.ClusterAddRequest).ProtoMessage
	var _ func(*gestav1.ClusterAddRequest) protoreflect.Message = (*gestav1.ClusterAddRequest).ProtoReflect
	var _ func(*gestav1.ClusterAddRequest) = (*gestav1.ClusterAddRequest).Reset
	var _ func(*gestav1.ClusterAddRequest) string = (*gestav1.ClusterAddRequest).String
}

func _(v *gestav1.ClusterAddResponse) {
	var _ func(*gestav1.ClusterAddResponse) ([]byte, []int) = (*gestav1.ClusterAddResponse).Descriptor
	var _ func(*gestav1.ClusterAddResponse) = (*gestav1.ClusterAddResponse).ProtoMessage
	var _ func(*gestav1.ClusterAddResponse) protoreflect.Message = (*gestav1.ClusterAddResponse).ProtoReflect
	var _ func(*gestav1.ClusterAddResponse) = (*gestav1.ClusterAddResponse).Reset
	var _ func(*gestav1.ClusterAddResponse) string = (*gestav1.ClusterAddResponse).String
}

func _(v *gestav1.ClusterClient) {
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterAddRequest, ...grpc.CallOption) (*gestav1.ClusterAddResponse, error) = gestav1.ClusterClient.Add
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.AddShardRequest, ...grpc.CallOption) (*gestav1.AddShardResponse, error) = gestav1.ClusterClient.AddShard
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.CancelShardMoveRequest, ...grpc.CallOption) (*gestav1.CancelShardMoveResponse, error) = gestav1.ClusterClient.CancelShardMove
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterDrainRequest, ...grpc.CallOption) (*gestav1.ClusterDrainResponse, error) = gestav1.ClusterClient.Drain
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.GetNodeRequest, ...grpc.CallOption) (*gestav1.GetNodeResponse, error) = gestav1.ClusterClient.GetNode
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ListNodeDependentsRequest, ...grpc.CallOption) (*gestav1.ListNodeDependentsResponse, error) = gestav1.ClusterClient.ListNodeDependents
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ListShardsRequest, ...grpc.CallOption) (*gestav1.ListShardsResponse, error) = gestav1.ClusterClient.ListShards
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.MoveShardRequest, ...grpc.CallOption) (*gestav1.MoveShardResponse, error) = gestav1.ClusterClient.MoveShard
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterRemoveRequest, ...grpc.CallOption) (*gestav1.ClusterRemoveResponse, error) = gestav1.ClusterClient.Remove
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ReplicateShardRequest, ...grpc.CallOption) (*gestav1.ReplicateShardResponse, error) = gestav1.ClusterClient.ReplicateShard
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterStatusRequest, ...grpc.CallOption) (*gestav1.ClusterStatusResponse, error) = gestav1.ClusterClient.Status
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterTransferRequest, ...grpc.CallOption) (*gestav1.ClusterTransferResponse, error) = gestav1.ClusterClient.Transfer
}

func _(v *gestav1.ClusterDrainRequest) {
	var _ *string = &v.NodeId
	var _ *bool = &v.Draining
	var _ func(*gestav1.ClusterDrainRequest) ([]byte, []int) = (*gestav1.ClusterDrainRequest).Descriptor
	var _ func(*gestav1.ClusterDrainRequest) bool = (*gestav1.ClusterDrainRequest).GetDraining
	var _ func(*gestav1.ClusterDrainRequest) string = (*gestav1.ClusterDrainRequest).GetNodeId
	var _ func(*gestav1.ClusterDrainRequest) = (*gestav1.ClusterDrainRequest).ProtoMessage
	var _ func(*gestav1.ClusterDrainRequest) protoreflect.Message = (*gestav1.ClusterDrainRequest).ProtoReflect
	var _ func(*gestav1.ClusterDrainRequest) = (*gestav1.ClusterDrainRequest).Reset
	var _ func(*gestav1.ClusterDrainRequest) string = (*gestav1.ClusterDrainRequest).String
}

func _(v *gestav1.ClusterDrainResponse) {
	var _ func(*gestav1.ClusterDrainResponse) ([]byte, []int) = (*gestav1.ClusterDrainResponse).Descriptor
	var _ func(*gestav1.ClusterDrainResponse) = (*gestav1.ClusterDrainResponse).ProtoMessage
	var _ func(*gestav1.ClusterDrainResponse) protoreflect.Message = (*gestav1.ClusterDrainResponse).ProtoReflect
	var _ func(*gestav1.ClusterDrainResponse) = (*gestav1.ClusterDrainResponse).Reset
	var _ func(*gestav1.ClusterDrainResponse) string = (*gestav1.ClusterDrainResponse).String
}

func _(v *gestav1.ClusterGroup) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.Leader
	var _ *[]string = &v.Voters
	var _ *[]string = &v.Learners
	var _ *int32 = &v.Tolerates
	var _ *bool = &v.Settled
	var _ func(*gestav1.ClusterGroup) ([]byte, []int) = (*gestav1.ClusterGroup).Descriptor
	var _ func(*gestav1.ClusterGroup) string = (*gestav1.ClusterGroup).GetLeader
	var _ func(*gestav1.ClusterGroup) []string = (*gestav1.ClusterGroup).GetLearners
	var _ func(*gestav1.ClusterGroup) bool = (*gestav1.ClusterGroup).GetSettled
	var _ func(*gestav1.ClusterGroup) uint32 = (*gestav1.ClusterGroup).GetShard
	var _ func(*gestav1.ClusterGroup) int32 = (*gestav1.ClusterGroup).GetTolerates
	var _ func(*gestav1.ClusterGroup) []string = (*gestav1.ClusterGroup).GetVoters
	var _ func(*gestav1.ClusterGroup) = (*gestav1.ClusterGroup).ProtoMessage
	var _ func(*gestav1.ClusterGroup) protoreflect.Message = (*gestav1.ClusterGroup).ProtoReflect
	var _ func(*gestav1.ClusterGroup) = (*gestav1.ClusterGroup).Reset
	var _ func(*gestav1.ClusterGroup) string = (*gestav1.ClusterGroup).String
}

func _(v *gestav1.ClusterNode) {
	var _ *string = &v.NodeId
	var _ *string = &v.Zone
	var _ *string = &v.Version
	var _ *string = &v.GrpcAddress
	var _ *string = &v.HttpAddress
	var _ *string = &v.PeerAddress
	var _ *string = &v.State
	var _ *[]string = &v.Reasons
	var _ **timestamppb.Timestamp = &v.Joined
	var _ **timestamppb.Timestamp = &v.Started
	var _ **timestamppb.Timestamp = &v.Heard
	var _ *bool = &v.Connected
	var _ **durationpb.Duration = &v.RoundTrip
	var _ **durationpb.Duration = &v.ClockOffset
	var _ *uint64 = &v.DiskFreeBytes
	var _ *uint64 = &v.DiskFloorBytes
	var _ *uint64 = &v.MemoryBytes
	var _ *float64 = &v.AppendsPerSecond
	var _ *float64 = &v.Processors
	var _ *[]*gestav1.ClusterReplica = &v.Replicas
	var _ *uint32 = &v.Feature
	var _ **durationpb.Duration = &v.AppendLatency
	var _ **uint64 = &v.DiskTotalBytes
	var _ func(*gestav1.ClusterNode) ([]byte, []int) = (*gestav1.ClusterNode).Descriptor
	var _ func(*gestav1.ClusterNode) *durationpb.Duration = (*gestav1.ClusterNode).GetAppendLatency
	var _ func(*gestav1.ClusterNode) float64 = (*gestav1.ClusterNode).GetAppendsPerSecond
	var _ func(*gestav1.ClusterNode) *durationpb.Duration = (*gestav1.ClusterNode).GetClockOffset
	var _ func(*gestav1.ClusterNode) bool = (*gestav1.ClusterNode).GetConnected
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetDiskFloorBytes
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetDiskFreeBytes
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetDiskTotalBytes
	var _ func(*gestav1.ClusterNode) uint32 = (*gestav1.ClusterNode).GetFeature
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetGrpcAddress
	var _ func(*gestav1.ClusterNode) *timestamppb.Timestamp = (*gestav1.ClusterNode).GetHeard
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetHttpAddress
	var _ func(*gestav1.ClusterNode) *timestamppb.Timestamp = (*gestav1.ClusterNode).GetJoined
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetMemoryBytes
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetNodeId
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetPeerAddress
	var _ func(*gestav1.ClusterNode) float64 = (*gestav1.ClusterNode).GetProcessors
	var _ func(*gestav1.ClusterNode) []string = (*gestav1.ClusterNode).GetReasons
	var _ func(*gestav1.ClusterNode) []*gestav1.ClusterReplica = (*gestav1.ClusterNode).GetReplicas
	var _ func(*gestav1.ClusterNode) *durationpb.Duration = (*gestav1.ClusterNode).GetRoundTrip
	var _ func(*gestav1.ClusterNode) *timestamppb.Timestamp = (*gestav1.ClusterNode).GetStarted
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetState
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetVersion
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).GetZone
	var _ func(*gestav1.ClusterNode) = (*gestav1.ClusterNode).ProtoMessage
	var _ func(*gestav1.ClusterNode) protoreflect.Message = (*gestav1.ClusterNode).ProtoReflect
	var _ func(*gestav1.ClusterNode) = (*gestav1.ClusterNode).Reset
	var _ func(*gestav1.ClusterNode) string = (*gestav1.ClusterNode).String
}

func _(v *gestav1.ClusterProblem) {
	var _ *string = &v.Code
	var _ *string = &v.Severity
	var _ *string = &v.Kind
	var _ *string = &v.Subject
	var _ **timestamppb.Timestamp = &v.Since
	var _ *string = &v.Cause
	var _ *string = &v.Remedy
	var _ *[]string = &v.Nodes
	var _ func(*gestav1.ClusterProblem) ([]byte, []int) = (*gestav1.ClusterProblem).Descriptor
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetCause
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetCode
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetKind
	var _ func(*gestav1.ClusterProblem) []string = (*gestav1.ClusterProblem).GetNodes
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetRemedy
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetSeverity
	var _ func(*gestav1.ClusterProblem) *timestamppb.Timestamp = (*gestav1.ClusterProblem).GetSince
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).GetSubject
	var _ func(*gestav1.ClusterProblem) = (*gestav1.ClusterProblem).ProtoMessage
	var _ func(*gestav1.ClusterProblem) protoreflect.Message = (*gestav1.ClusterProblem).ProtoReflect
	var _ func(*gestav1.ClusterProblem) = (*gestav1.ClusterProblem).Reset
	var _ func(*gestav1.ClusterProblem) string = (*gestav1.ClusterProblem).String
}

func _(v *gestav1.ClusterRemoveRequest) {
	var _ *string = &v.NodeId
	var _ *bool = &v.AcceptDataLoss
	var _ func(*gestav1.ClusterRemoveRequest) ([]byte, []int) = (*gestav1.ClusterRemoveRequest).Descriptor
	var _ func(*gestav1.ClusterRemoveRequest) bool = (*gestav1.ClusterRemoveRequest).GetAcceptDataLoss
	var _ func(*gestav1.ClusterRemoveRequest) string = (*gestav1.ClusterRemoveRequest).GetNodeId
	var _ func(*gestav1.ClusterRemoveRequest) = (*gestav1.ClusterRemoveRequest).ProtoMessage
	var _ func(*gestav1.ClusterRemoveRequest) protoreflect.Message = (*gestav1.ClusterRemoveRequest).ProtoReflect
	var _ func(*gestav1.ClusterRemoveRequest) = (*gestav1.ClusterRemoveRequest).Reset
	var _ func(*gestav1.ClusterRemoveRequest) string = (*gestav1.ClusterRemoveRequest).String
}

func _(v *gestav1.ClusterRemoveResponse) {
	var _ func(*gestav1.ClusterRemoveResponse) ([]byte, []int) = (*gestav1.ClusterRemoveResponse).Descriptor
	var _ func(*gestav1.ClusterRemoveResponse) = (*gestav1.ClusterRemoveResponse).ProtoMessage
	var _ func(*gestav1.ClusterRemoveResponse) protoreflect.Message = (*gestav1.ClusterRemoveResponse).ProtoReflect
	var _ func(*gestav1.ClusterRemoveResponse) = (*gestav1.ClusterRemoveResponse).Reset
	var _ func(*gestav1.ClusterRemoveResponse) string = (*gestav1.ClusterRemoveResponse).String
}

func _(v *gestav1.ClusterReplica) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.Role
	var _ *uint64 = &v.Term
	var _ *uint64 = &v.AppliedIndex
	var _ *uint64 = &v.LagEntries
	var _ *string = &v.Stopped
	var _ *string = &v.Leader
	var _ func(*gestav1.ClusterReplica) ([]byte, []int) = (*gestav1.ClusterReplica).Descriptor
	var _ func(*gestav1.ClusterReplica) uint64 = (*gestav1.ClusterReplica).GetAppliedIndex
	var _ func(*gestav1.ClusterReplica) uint64 = (*gestav1.ClusterReplica).GetLagEntries
	var _ func(*gestav1.ClusterReplica) string = (*gestav1.ClusterReplica).GetLeader
	var _ func(*gestav1.ClusterReplica) string = (*gestav1.ClusterReplica).GetRole
	var _ func(*gestav1.ClusterReplica) uint32 = (*gestav1.ClusterReplica).GetShard
	var _ func(*gestav1.ClusterReplica) string = (*gestav1.ClusterReplica).GetStopped
	var _ func(*gestav1.ClusterReplica) uint64 = (*gestav1.ClusterReplica).GetTerm
	var _ func(*gestav1.ClusterReplica) = (*gestav1.ClusterReplica).ProtoMessage
	var _ func(*gestav1.ClusterReplica) protoreflect.Message = (*gestav1.ClusterReplica).ProtoReflect
	var _ func(*gestav1.ClusterReplica) = (*gestav1.ClusterReplica).Reset
	var _ func(*gestav1.ClusterReplica) string = (*gestav1.ClusterReplica).String
}

func _(v *gestav1.ClusterServer) {
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) = gestav1.ClusterServer.Add
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) = gestav1.ClusterServer.AddShard
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.CancelShardMoveRequest) (*gestav1.CancelShardMoveResponse, error) = gestav1.ClusterServer.CancelShardMove
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) = gestav1.ClusterServer.Drain
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) = gestav1.ClusterServer.GetNode
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ListNodeDependentsRequest) (*gestav1.ListNodeDependentsResponse, error) = gestav1.ClusterServer.ListNodeDependents
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) = gestav1.ClusterServer.ListShards
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) = gestav1.ClusterServer.MoveShard
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) = gestav1.ClusterServer.Remove
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) = gestav1.ClusterServer.ReplicateShard
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) = gestav1.ClusterServer.Status
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) = gestav1.ClusterServer.Transfer
}

func _(v *gestav1.ClusterStatusRequest) {
	var _ func(*gestav1.ClusterStatusRequest) ([]byte, []int) = (*gestav1.ClusterStatusRequest).Descriptor
	var _ func(*gestav1.ClusterStatusRequest) = (*gestav1.ClusterStatusRequest).ProtoMessage
	var _ func(*gestav1.ClusterStatusRequest) protoreflect.Message = (*gestav1.ClusterStatusRequest).ProtoReflect
	var _ func(*gestav1.ClusterStatusRequest) = (*gestav1.ClusterStatusRequest).Reset
	var _ func(*gestav1.ClusterStatusRequest) string = (*gestav1.ClusterStatusRequest).String
}

func _(v *gestav1.ClusterStatusResponse) {
	var _ *string = &v.ClusterId
	var _ *string = &v.NodeId
	var _ *uint32 = &v.Feature
	var _ *[]*gestav1.ClusterNode = &v.Nodes
	var _ *int32 = &v.Tolerates
	var _ *[]*gestav1.ExpectedNode = &v.Expected
	var _ *[]*gestav1.ClusterGroup = &v.Groups
	var _ func(*gestav1.ClusterStatusResponse) ([]byte, []int) = (*gestav1.ClusterStatusResponse).Descriptor
	var _ func(*gestav1.ClusterStatusResponse) string = (*gestav1.ClusterStatusResponse).GetClusterId
	var _ func(*gestav1.ClusterStatusResponse) []*gestav1.ExpectedNode = (*gestav1.ClusterStatusResponse).GetExpected
	var _ func(*gestav1.ClusterStatusResponse) uint32 = (*gestav1.ClusterStatusResponse).GetFeature
	var _ func(*gestav1.ClusterStatusResponse) []*gestav1.ClusterGroup = (*gestav1.ClusterStatusResponse).GetGroups
	var _ func(*gestav1.ClusterStatusResponse) string = (*gestav1.ClusterStatusResponse).GetNodeId
	var _ func(*gestav1.ClusterStatusResponse) []*gestav1.ClusterNode = (*gestav1.ClusterStatusResponse).GetNodes
	var _ func(*gestav1.ClusterStatusResponse) int32 = (*gestav1.ClusterStatusResponse).GetTolerates
	var _ func(*gestav1.ClusterStatusResponse) = (*gestav1.ClusterStatusResponse).ProtoMessage
	var _ func(*gestav1.ClusterStatusResponse) protoreflect.Message = (*gestav1.ClusterStatusResponse).ProtoReflect
	var _ func(*gestav1.ClusterStatusResponse) = (*gestav1.ClusterStatusResponse).Reset
	var _ func(*gestav1.ClusterStatusResponse) string = (*gestav1.ClusterStatusResponse).String
}

func _(v *gestav1.ClusterTransferRequest) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.NodeId
	var _ func(*gestav1.ClusterTransferRequest) ([]byte, []int) = (*gestav1.ClusterTransferRequest).Descriptor
	var _ func(*gestav1.ClusterTransferRequest) string = (*gestav1.ClusterTransferRequest).GetNodeId
	var _ func(*gestav1.ClusterTransferRequest) uint32 = (*gestav1.ClusterTransferRequest).GetShard
	var _ func(*gestav1.ClusterTransferRequest) = (*gestav1.ClusterTransferRequest).ProtoMessage
	var _ func(*gestav1.ClusterTransferRequest) protoreflect.Message = (*gestav1.ClusterTransferRequest).ProtoReflect
	var _ func(*gestav1.ClusterTransferRequest) = (*gestav1.ClusterTransferRequest).Reset
	var _ func(*gestav1.ClusterTransferRequest) string = (*gestav1.ClusterTransferRequest).String
}

func _(v *gestav1.ClusterTransferResponse) {
	var _ func(*gestav1.ClusterTransferResponse) ([]byte, []int) = (*gestav1.ClusterTransferResponse).Descriptor
	var _ func(*gestav1.ClusterTransferResponse) = (*gestav1.ClusterTransferResponse).ProtoMessage
	var _ func(*gestav1.ClusterTransferResponse) protoreflect.Message = (*gestav1.ClusterTransferResponse).ProtoReflect
	var _ func(*gestav1.ClusterTransferResponse) = (*gestav1.ClusterTransferResponse).Reset
	var _ func(*gestav1.ClusterTransferResponse) string = (*gestav1.ClusterTransferResponse).String
}

const _ = gestav1.Cluster_AddShard_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_AddShard_FullMethodName changed`, gestav1.Cluster_AddShard_FullMethodName == "/gesta.v1.Cluster/AddShard": ``}

const _ = gestav1.Cluster_Add_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Add_FullMethodName changed`, gestav1.Cluster_Add_FullMethodName == "/gesta.v1.Cluster/Add": ``}

const _ = gestav1.Cluster_CancelShardMove_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_CancelShardMove_FullMethodName changed`, gestav1.Cluster_CancelShardMove_FullMethodName == "/gesta.v1.Cluster/CancelShardMove": ``}

const _ = gestav1.Cluster_Drain_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Drain_FullMethodName changed`, gestav1.Cluster_Drain_FullMethodName == "/gesta.v1.Cluster/Drain": ``}

const _ = gestav1.Cluster_GetNode_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_GetNode_FullMethodName changed`, gestav1.Cluster_GetNode_FullMethodName == "/gesta.v1.Cluster/GetNode": ``}

const _ = gestav1.Cluster_ListNodeDependents_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_ListNodeDependents_FullMethodName changed`, gestav1.Cluster_ListNodeDependents_FullMethodName == "/gesta.v1.Cluster/ListNodeDependents": ``}

const _ = gestav1.Cluster_ListShards_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_ListShards_FullMethodName changed`, gestav1.Cluster_ListShards_FullMethodName == "/gesta.v1.Cluster/ListShards": ``}

const _ = gestav1.Cluster_MoveShard_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_MoveShard_FullMethodName changed`, gestav1.Cluster_MoveShard_FullMethodName == "/gesta.v1.Cluster/MoveShard": ``}

const _ = gestav1.Cluster_Remove_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Remove_FullMethodName changed`, gestav1.Cluster_Remove_FullMethodName == "/gesta.v1.Cluster/Remove": ``}

const _ = gestav1.Cluster_ReplicateShard_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_ReplicateShard_FullMethodName changed`, gestav1.Cluster_ReplicateShard_FullMethodName == "/gesta.v1.Cluster/ReplicateShard": ``}

var _ *grpc.ServiceDesc = &gestav1.Cluster_ServiceDesc

const _ = gestav1.Cluster_Status_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Status_FullMethodName changed`, gestav1.Cluster_Status_FullMethodName == "/gesta.v1.Cluster/Status": ``}

const _ = gestav1.Cluster_Transfer_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Transfer_FullMethodName changed`, gestav1.Cluster_Transfer_FullMethodName == "/gesta.v1.Cluster/Transfer": ``}

func _(v *gestav1.Column) {
	var _ *string = &v.Name
	var _ *string = &v.Type
	var _ *string = &v.KeyOf
	var _ *string = &v.ObservedType
	var _ func(*gestav1.Column) ([]byte, []int) = (*gestav1.Column).Descriptor
	var _ func(*gestav1.Column) string = (*gestav1.Column).GetKeyOf
	var _ func(*gestav1.Column) string = (*gestav1.Column).GetName
	var _ func(*gestav1.Column) string = (*gestav1.Column).GetObservedType
	var _ func(*gestav1.Column) string = (*gestav1.Column).GetType
	var _ func(*gestav1.Column) = (*gestav1.Column).ProtoMessage
	var _ func(*gestav1.Column) protoreflect.Message = (*gestav1.Column).ProtoReflect
	var _ func(*gestav1.Column) = (*gestav1.Column).Reset
	var _ func(*gestav1.Column) string = (*gestav1.Column).String
}

func _(v *gestav1.Command) {
	var _ *string = &v.Id
	var _ *string = &v.Name
	var _ **gestav1.Payload = &v.Payload
	var _ *map[string]string = &v.Metadata
	var _ *bool = &v.ReturnState
	var _ *uint64 = &v.ReceivedUnixNanos
	var _ *bool = &v.Direct
	var _ func(*gestav1.Command) ([]byte, []int) = (*gestav1.Command).Descriptor
	var _ func(*gestav1.Command) bool = (*gestav1.Command).GetDirect
	var _ func(*gestav1.Command) string = (*gestav1.Command).GetId
	var _ func(*gestav1.Command) map[string]string = (*gestav1.Command).GetMetadata
	var _ func(*gestav1.Command) string = (*gestav1.Command).GetName
	var _ func(*gestav1.Command) *gestav1.Payload = (*gestav1.Command).GetPayload
	var _ func(*gestav1.Command) uint64 = (*gestav1.Command).GetReceivedUnixNanos
	var _ func(*gestav1.Command) bool = (*gestav1.Command).GetReturnState
	var _ func(*gestav1.Command) = (*gestav1.Command).ProtoMessage
	var _ func(*gestav1.Command) protoreflect.Message = (*gestav1.Command).ProtoReflect
	var _ func(*gestav1.Command) = (*gestav1.Command).Reset
	var _ func(*gestav1.Command) string = (*gestav1.Command).String
}

func _(v *gestav1.CommandFields) {
	var _ *[]string = &v.Paths
	var _ *bool = &v.IgnoreCase
	var _ *string = &v.Type
	var _ func(*gestav1.CommandFields) ([]byte, []int) = (*gestav1.CommandFields).Descriptor
	var _ func(*gestav1.CommandFields) bool = (*gestav1.CommandFields).GetIgnoreCase
	var _ func(*gestav1.CommandFields) []string = (*gestav1.CommandFields).GetPaths
	var _ func(*gestav1.CommandFields) string = (*gestav1.CommandFields).GetType
	var _ func(*gestav1.CommandFields) = (*gestav1.CommandFields).ProtoMessage
	var _ func(*gestav1.CommandFields) protoreflect.Message = (*gestav1.CommandFields).ProtoReflect
	var _ func(*gestav1.CommandFields) = (*gestav1.CommandFields).Reset
	var _ func(*gestav1.CommandFields) string = (*gestav1.CommandFields).String
}

func _(v *gestav1.CommandResult) {
	var _ **gestav1.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *uint32 = &v.Events
	var _ func(*gestav1.CommandResult) ([]byte, []int) = (*gestav1.CommandResult).Descriptor
	var _ func(*gestav1.CommandResult) uint32 = (*gestav1.CommandResult).GetEvents
	var _ func(*gestav1.CommandResult) *gestav1.Payload = (*gestav1.CommandResult).GetReply
	var _ func(*gestav1.CommandResult) uint64 = (*gestav1.CommandResult).GetRevision
	var _ func(*gestav1.CommandResult) = (*gestav1.CommandResult).ProtoMessage
	var _ func(*gestav1.CommandResult) protoreflect.Message = (*gestav1.CommandResult).ProtoReflect
	var _ func(*gestav1.CommandResult) = (*gestav1.CommandResult).Reset
	var _ func(*gestav1.CommandResult) string = (*gestav1.CommandResult).String
}

func _(v *gestav1.CommandType) {
	var _ *string = &v.Name
	var _ *string = &v.Type
	var _ *string = &v.ReplyType
	var _ **gestav1.CommandFields = &v.Fields
	var _ *string = &v.Schema
	var _ func(*gestav1.CommandType) ([]byte, []int) = (*gestav1.CommandType).Descriptor
	var _ func(*gestav1.CommandType) *gestav1.CommandFields = (*gestav1.CommandType).GetFields
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetName
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetReplyType
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetSchema
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetType
	var _ func(*gestav1.CommandType) = (*gestav1.CommandType).ProtoMessage
	var _ func(*gestav1.CommandType) protoreflect.Message = (*gestav1.CommandType).ProtoReflect
	var _ func(*gestav1.CommandType) = (*gestav1.CommandType).Reset
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).String
}

func _(v *gestav1.ConstraintStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *uint64 = &v.CheckedEntities
	var _ *uint64 = &v.FailedEntities
	var _ *[]string = &v.FailedKeys
	var _ *[]*gestav1.DuplicateGroup = &v.Duplicates
	var _ *[]string = &v.Warnings
	var _ func(*gestav1.ConstraintStatus) ([]byte, []int) = (*gestav1.ConstraintStatus).Descriptor
	var _ func(*gestav1.ConstraintStatus) uint64 = (*gestav1.ConstraintStatus).GetCheckedEntities
	var _ func(*gestav1.ConstraintStatus) []*gestav1.DuplicateGroup = (*gestav1.ConstraintStatus).GetDuplicates
	var _ func(*gestav1.ConstraintStatus) uint64 = (*gestav1.ConstraintStatus).GetFailedEntities
	var _ func(*gestav1.ConstraintStatus) []string = (*gestav1.ConstraintStatus).GetFailedKeys
	var _ func(*gestav1.ConstraintStatus) string = (*gestav1.ConstraintStatus).GetName
	var _ func(*gestav1.ConstraintStatus) string = (*gestav1.ConstraintStatus).GetReason
	var _ func(*gestav1.ConstraintStatus) string = (*gestav1.ConstraintStatus).GetState
	var _ func(*gestav1.ConstraintStatus) string = (*gestav1.ConstraintStatus).GetTopic
	var _ func(*gestav1.ConstraintStatus) []string = (*gestav1.ConstraintStatus).GetWarnings
	var _ func(*gestav1.ConstraintStatus) = (*gestav1.ConstraintStatus).ProtoMessage
	var _ func(*gestav1.ConstraintStatus) protoreflect.Message = (*gestav1.ConstraintStatus).ProtoReflect
	var _ func(*gestav1.ConstraintStatus) = (*gestav1.ConstraintStatus).Reset
	var _ func(*gestav1.ConstraintStatus) string = (*gestav1.ConstraintStatus).String
}

func _(v *gestav1.ConstraintsClient) {
	var _ func(gestav1.ConstraintsClient, context.Context, *gestav1.ListConstraintsRequest, ...grpc.CallOption) (*gestav1.ListConstraintsResponse, error) = gestav1.ConstraintsClient.ListConstraints
}

func _(v *gestav1.ConstraintsServer) {
	var _ func(gestav1.ConstraintsServer, context.Context, *gestav1.ListConstraintsRequest) (*gestav1.ListConstraintsResponse, error) = gestav1.ConstraintsServer.ListConstraints
}

const _ = gestav1.Constraints_ListConstraints_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Constraints_ListConstraints_FullMethodName changed`, gestav1.Constraints_ListConstraints_FullMethodName == "/gesta.v1.Constraints/ListConstraints": ``}

var _ *grpc.ServiceDesc = &gestav1.Constraints_ServiceDesc

func _(v *gestav1.ConsumeRequest) {
	var _ *string = &v.Name
	var _ **uint32 = &v.Max
	var _ *[]*gestav1.Verdict = &v.Verdicts
	var _ func(*gestav1.ConsumeRequest) ([]byte, []int) = (*gestav1.ConsumeRequest).Descriptor
	var _ func(*gestav1.ConsumeRequest) uint32 = (*gestav1.ConsumeRequest).GetMax
	var _ func(*gestav1.ConsumeRequest) string = (*gestav1.ConsumeRequest).GetName
	var _ func(*gestav1.ConsumeRequest) []*gestav1.Verdict = (*gestav1.ConsumeRequest).GetVerdicts
	var _ func(*gestav1.ConsumeRequest) = (*gestav1.ConsumeRequest).ProtoMessage
	var _ func(*gestav1.ConsumeRequest) protoreflect.Message = (*gestav1.ConsumeRequest).ProtoReflect
	var _ func(*gestav1.ConsumeRequest) = (*gestav1.ConsumeRequest).Reset
	var _ func(*gestav1.ConsumeRequest) string = (*gestav1.ConsumeRequest).String
}

func _(v *gestav1.ConsumeResponse) {
	var _ *[]*gestav1.Delivery = &v.Deliveries
	var _ *[]string = &v.Late
	var _ func(*gestav1.ConsumeResponse) ([]byte, []int) = (*gestav1.ConsumeResponse).Descriptor
	var _ func(*gestav1.ConsumeResponse) []*gestav1.Delivery = (*gestav1.ConsumeResponse).GetDeliveries
	var _ func(*gestav1.ConsumeResponse) []string = (*gestav1.ConsumeResponse).GetLate
	var _ func(*gestav1.ConsumeResponse) = (*gestav1.ConsumeResponse).ProtoMessage
	var _ func(*gestav1.ConsumeResponse) protoreflect.Message = (*gestav1.ConsumeResponse).ProtoReflect
	var _ func(*gestav1.ConsumeResponse) = (*gestav1.ConsumeResponse).Reset
	var _ func(*gestav1.ConsumeResponse) string = (*gestav1.ConsumeResponse).String
}

func _(v *gestav1.CountsRequest) {
	var _ *string = &v.Topic
	var _ *string = &v.From
	var _ *string = &v.To
	var _ *uint32 = &v.Buckets
	var _ func(*gestav1.CountsRequest) ([]byte, []int) = (*gestav1.CountsRequest).Descriptor
	var _ func(*gestav1.CountsRequest) uint32 = (*gestav1.CountsRequest).GetBuckets
	var _ func(*gestav1.CountsRequest) string = (*gestav1.CountsRequest).GetFrom
	var _ func(*gestav1.CountsRequest) string = (*gestav1.CountsRequest).GetTo
	var _ func(*gestav1.CountsRequest) string = (*gestav1.CountsRequest).GetTopic
	var _ func(*gestav1.CountsRequest) = (*gestav1.CountsRequest).ProtoMessage
	var _ func(*gestav1.CountsRequest) protoreflect.Message = (*gestav1.CountsRequest).ProtoReflect
	var _ func(*gestav1.CountsRequest) = (*gestav1.CountsRequest).Reset
	var _ func(*gestav1.CountsRequest) string = (*gestav1.CountsRequest).String
}

func _(v *gestav1.CountsResponse) {
	var _ **timestamppb.Timestamp = &v.From
	var _ **timestamppb.Timestamp = &v.To
	var _ **durationpb.Duration = &v.Width
	var _ *[]uint64 = &v.Counts
	var _ func(*gestav1.CountsResponse) ([]byte, []int) = (*gestav1.CountsResponse).Descriptor
	var _ func(*gestav1.CountsResponse) []uint64 = (*gestav1.CountsResponse).GetCounts
	var _ func(*gestav1.CountsResponse) *timestamppb.Timestamp = (*gestav1.CountsResponse).GetFrom
	var _ func(*gestav1.CountsResponse) *timestamppb.Timestamp = (*gestav1.CountsResponse).GetTo
	var _ func(*gestav1.CountsResponse) *durationpb.Duration = (*gestav1.CountsResponse).GetWidth
	var _ func(*gestav1.CountsResponse) = (*gestav1.CountsResponse).ProtoMessage
	var _ func(*gestav1.CountsResponse) protoreflect.Message = (*gestav1.CountsResponse).ProtoReflect
	var _ func(*gestav1.CountsResponse) = (*gestav1.CountsResponse).Reset
	var _ func(*gestav1.CountsResponse) string = (*gestav1.CountsResponse).String
}

func _(v *gestav1.CreateRestorePointRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Point
	var _ func(*gestav1.CreateRestorePointRequest) ([]byte, []int) = (*gestav1.CreateRestorePointRequest).Descriptor
	var _ func(*gestav1.CreateRestorePointRequest) string = (*gestav1.CreateRestorePointRequest).GetName
	var _ func(*gestav1.CreateRestorePointRequest) string = (*gestav1.CreateRestorePointRequest).GetPoint
	var _ func(*gestav1.CreateRestorePointRequest) = (*gestav1.CreateRestorePointRequest).ProtoMessage
	var _ func(*gestav1.CreateRestorePointRequest) protoreflect.Message = (*gestav1.CreateRestorePointRequest).ProtoReflect
	var _ func(*gestav1.CreateRestorePointRequest) = (*gestav1.CreateRestorePointRequest).Reset
	var _ func(*gestav1.CreateRestorePointRequest) string = (*gestav1.CreateRestorePointRequest).String
}

func _(v *gestav1.CreateRestorePointResponse) {
	var _ **gestav1.RestorePoint = &v.Point
	var _ func(*gestav1.CreateRestorePointResponse) ([]byte, []int) = (*gestav1.CreateRestorePointResponse).Descriptor
	var _ func(*gestav1.CreateRestorePointResponse) *gestav1.RestorePoint = (*gestav1.CreateRestorePointResponse).GetPoint
	var _ func(*gestav1.CreateRestorePointResponse) = (*gestav1.CreateRestorePointResponse).ProtoMessage
	var _ func(*gestav1.CreateRestorePointResponse) protoreflect.Message = (*gestav1.CreateRestorePointResponse).ProtoReflect
	var _ func(*gestav1.CreateRestorePointResponse) = (*gestav1.CreateRestorePointResponse).Reset
	var _ func(*gestav1.CreateRestorePointResponse) string = (*gestav1.CreateRestorePointResponse).String
}

func _(v *gestav1.CreateTokenRequest) {
	var _ *string = &v.Name
	var _ **durationpb.Duration = &v.Lifetime
	var _ func(*gestav1.CreateTokenRequest) ([]byte, []int) = (*gestav1.CreateTokenRequest).Descriptor
	var _ func(*gestav1.CreateTokenRequest) *durationpb.Duration = (*gestav1.CreateTokenRequest).GetLifetime
	var _ func(*gestav1.CreateTokenRequest) string = (*gestav1.CreateTokenRequest).GetName
	var _ func(*gestav1.CreateTokenRequest) = (*gestav1.CreateTokenRequest).ProtoMessage
	var _ func(*gestav1.CreateTokenRequest) protoreflect.Message = (*gestav1.CreateTokenRequest).ProtoReflect
	var _ func(*gestav1.CreateTokenRequest) = (*gestav1.CreateTokenRequest).Reset
	var _ func(*gestav1.CreateTokenRequest) string = (*gestav1.CreateTokenRequest).String
}

func _(v *gestav1.CreateTokenResponse) {
	var _ *string = &v.Secret
	var _ **gestav1.AccessToken = &v.Token
	var _ *[]string = &v.SilentNodes
	var _ func(*gestav1.CreateTokenResponse) ([]byte, []int) = (*gestav1.CreateTokenResponse).Descriptor
	var _ func(*gestav1.CreateTokenResponse) string = (*gestav1.CreateTokenResponse).GetSecret
	var _ func(*gestav1.CreateTokenResponse) []string = (*gestav1.CreateTokenResponse).GetSilentNodes
	var _ func(*gestav1.CreateTokenResponse) *gestav1.AccessToken = (*gestav1.CreateTokenResponse).GetToken
	var _ func(*gestav1.CreateTokenResponse) = (*gestav1.CreateTokenResponse).ProtoMessage
	var _ func(*gestav1.CreateTokenResponse) protoreflect.Message = (*gestav1.CreateTokenResponse).ProtoReflect
	var _ func(*gestav1.CreateTokenResponse) = (*gestav1.CreateTokenResponse).Reset
	var _ func(*gestav1.CreateTokenResponse) string = (*gestav1.CreateTokenResponse).String
}

func _(v *gestav1.CreateTopicRequest) {
	var _ *string = &v.Name
	var _ *[]uint32 = &v.Shards
	var _ *uint32 = &v.Partitions
	var _ *string = &v.Colocate
	var _ func(*gestav1.CreateTopicRequest) ([]byte, []int) = (*gestav1.CreateTopicRequest).Descriptor
	var _ func(*gestav1.CreateTopicRequest) string = (*gestav1.CreateTopicRequest).GetColocate
	var _ func(*gestav1.CreateTopicRequest) string = (*gestav1.CreateTopicRequest).GetName
	var _ func(*gestav1.CreateTopicRequest) uint32 = (*gestav1.CreateTopicRequest).GetPartitions
	var _ func(*gestav1.CreateTopicRequest) []uint32 = (*gestav1.CreateTopicRequest).GetShards
	var _ func(*gestav1.CreateTopicRequest) = (*gestav1.CreateTopicRequest).ProtoMessage
	var _ func(*gestav1.CreateTopicRequest) protoreflect.Message = (*gestav1.CreateTopicRequest).ProtoReflect
	var _ func(*gestav1.CreateTopicRequest) = (*gestav1.CreateTopicRequest).Reset
	var _ func(*gestav1.CreateTopicRequest) string = (*gestav1.CreateTopicRequest).String
}

func _(v *gestav1.CreateTopicResponse) {
	var _ **gestav1.Topic = &v.Topic
	var _ func(*gestav1.CreateTopicResponse) ([]byte, []int) = (*gestav1.CreateTopicResponse).Descriptor
	var _ func(*gestav1.CreateTopicResponse) *gestav1.Topic = (*gestav1.CreateTopicResponse).GetTopic
	var _ func(*gestav1.CreateTopicResponse) = (*gestav1.CreateTopicResponse).ProtoMessage
	var _ func(*gestav1.CreateTopicResponse) protoreflect.Message = (*gestav1.CreateTopicResponse).ProtoReflect
	var _ func(*gestav1.CreateTopicResponse) = (*gestav1.CreateTopicResponse).Reset
	var _ func(*gestav1.CreateTopicResponse) string = (*gestav1.CreateTopicResponse).String
}

func _(v *gestav1.Cursor) {
	var _ *string = &v.Name
	var _ *string = &v.Position
	var _ **timestamppb.Timestamp = &v.Updated
	var _ func(*gestav1.Cursor) ([]byte, []int) = (*gestav1.Cursor).Descriptor
	var _ func(*gestav1.Cursor) string = (*gestav1.Cursor).GetName
	var _ func(*gestav1.Cursor) string = (*gestav1.Cursor).GetPosition
	var _ func(*gestav1.Cursor) *timestamppb.Timestamp = (*gestav1.Cursor).GetUpdated
	var _ func(*gestav1.Cursor) = (*gestav1.Cursor).ProtoMessage
	var _ func(*gestav1.Cursor) protoreflect.Message = (*gestav1.Cursor).ProtoReflect
	var _ func(*gestav1.Cursor) = (*gestav1.Cursor).Reset
	var _ func(*gestav1.Cursor) string = (*gestav1.Cursor).String
}

func _(v *gestav1.CursorsClient) {
	var _ func(gestav1.CursorsClient, context.Context, *gestav1.DeleteCursorRequest, ...grpc.CallOption) (*gestav1.DeleteCursorResponse, error) = gestav1.CursorsClient.DeleteCursor
	var _ func(gestav1.CursorsClient, context.Context, *gestav1.GetCursorRequest, ...grpc.CallOption) (*gestav1.GetCursorResponse, error) = gestav1.CursorsClient.GetCursor
	var _ func(gestav1.CursorsClient, context.Context, *gestav1.ListCursorsRequest, ...grpc.CallOption) (*gestav1.ListCursorsResponse, error) = gestav1.CursorsClient.ListCursors
	var _ func(gestav1.CursorsClient, context.Context, *gestav1.SetCursorRequest, ...grpc.CallOption) (*gestav1.SetCursorResponse, error) = gestav1.CursorsClient.SetCursor
}

func _(v *gestav1.CursorsServer) {
	var _ func(gestav1.CursorsServer, context.Context, *gestav1.DeleteCursorRequest) (*gestav1.DeleteCursorResponse, error) = gestav1.CursorsServer.DeleteCursor
	var _ func(gestav1.CursorsServer, context.Context, *gestav1.GetCursorRequest) (*gestav1.GetCursorResponse, error) = gestav1.CursorsServer.GetCursor
	var _ func(gestav1.CursorsServer, context.Context, *gestav1.ListCursorsRequest) (*gestav1.ListCursorsResponse, error) = gestav1.CursorsServer.ListCursors
	var _ func(gestav1.CursorsServer, context.Context, *gestav1.SetCursorRequest) (*gestav1.SetCursorResponse, error) = gestav1.CursorsServer.SetCursor
}

const _ = gestav1.Cursors_DeleteCursor_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cursors_DeleteCursor_FullMethodName changed`, gestav1.Cursors_DeleteCursor_FullMethodName == "/gesta.v1.Cursors/DeleteCursor": ``}

const _ = gestav1.Cursors_GetCursor_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cursors_GetCursor_FullMethodName changed`, gestav1.Cursors_GetCursor_FullMethodName == "/gesta.v1.Cursors/GetCursor": ``}

const _ = gestav1.Cursors_ListCursors_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cursors_ListCursors_FullMethodName changed`, gestav1.Cursors_ListCursors_FullMethodName == "/gesta.v1.Cursors/ListCursors": ``}

var _ *grpc.ServiceDesc = &gestav1.Cursors_ServiceDesc

const _ = gestav1.Cursors_SetCursor_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cursors_SetCursor_FullMethodName changed`, gestav1.Cursors_SetCursor_FullMethodName == "/gesta.v1.Cursors/SetCursor": ``}

func _(v *gestav1.DamagedObject) {
	var _ *string = &v.Key
	var _ *string = &v.Problem
	var _ func(*gestav1.DamagedObject) ([]byte, []int) = (*gestav1.DamagedObject).Descriptor
	var _ func(*gestav1.DamagedObject) string = (*gestav1.DamagedObject).GetKey
	var _ func(*gestav1.DamagedObject) string = (*gestav1.DamagedObject).GetProblem
	var _ func(*gestav1.DamagedObject) = (*gestav1.DamagedObject).ProtoMessage
	var _ func(*gestav1.DamagedObject) protoreflect.Message = (*gestav1.DamagedObject).ProtoReflect
	var _ func(*gestav1.DamagedObject) = (*gestav1.DamagedObject).Reset
	var _ func(*gestav1.DamagedObject) string = (*gestav1.DamagedObject).String
}

func _(v *gestav1.Decision) {
	var _ = &v.Outcome
	var _ func(*gestav1.Decision) ([]byte, []int) = (*gestav1.Decision).Descriptor
	var _ func(*gestav1.Decision) *gestav1.Acceptance = (*gestav1.Decision).GetAcceptance
	var _ func(*gestav1.Decision) *gestav1.Failure = (*gestav1.Decision).GetFailure
	var _ = (*gestav1.Decision).GetOutcome
	var _ func(*gestav1.Decision) *gestav1.Rejection = (*gestav1.Decision).GetRejection
	var _ func(*gestav1.Decision) *gestav1.Retry = (*gestav1.Decision).GetRetry
	var _ func(*gestav1.Decision) = (*gestav1.Decision).ProtoMessage
	var _ func(*gestav1.Decision) protoreflect.Message = (*gestav1.Decision).ProtoReflect
	var _ func(*gestav1.Decision) = (*gestav1.Decision).Reset
	var _ func(*gestav1.Decision) string = (*gestav1.Decision).String
}

func _(v *gestav1.Decision_Acceptance) {
	var _ **gestav1.Acceptance = &v.Acceptance
	_ = *v == *v
}

func _(v *gestav1.Decision_Failure) {
	var _ **gestav1.Failure = &v.Failure
	_ = *v == *v
}

func _(v *gestav1.Decision_Rejection) {
	var _ **gestav1.Rejection = &v.Rejection
	_ = *v == *v
}

func _(v *gestav1.Decision_Retry) {
	var _ **gestav1.Retry = &v.Retry
	_ = *v == *v
}

func _(v *gestav1.DeleteCursorRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.DeleteCursorRequest) ([]byte, []int) = (*gestav1.DeleteCursorRequest).Descriptor
	var _ func(*gestav1.DeleteCursorRequest) string = (*gestav1.DeleteCursorRequest).GetName
	var _ func(*gestav1.DeleteCursorRequest) = (*gestav1.DeleteCursorRequest).ProtoMessage
	var _ func(*gestav1.DeleteCursorRequest) protoreflect.Message = (*gestav1.DeleteCursorRequest).ProtoReflect
	var _ func(*gestav1.DeleteCursorRequest) = (*gestav1.DeleteCursorRequest).Reset
	var _ func(*gestav1.DeleteCursorRequest) string = (*gestav1.DeleteCursorRequest).String
}

func _(v *gestav1.DeleteCursorResponse) {
	var _ func(*gestav1.DeleteCursorResponse) ([]byte, []int) = (*gestav1.DeleteCursorResponse).Descriptor
	var _ func(*gestav1.DeleteCursorResponse) = (*gestav1.DeleteCursorResponse).ProtoMessage
	var _ func(*gestav1.DeleteCursorResponse) protoreflect.Message = (*gestav1.DeleteCursorResponse).ProtoReflect
	var _ func(*gestav1.DeleteCursorResponse) = (*gestav1.DeleteCursorResponse).Reset
	var _ func(*gestav1.DeleteCursorResponse) string = (*gestav1.DeleteCursorResponse).String
}

func _(v *gestav1.DeleteRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Id
	var _ **uint64 = &v.ExpectedRevision
	var _ *map[string]string = &v.Metadata
	var _ func(*gestav1.DeleteRequest) ([]byte, []int) = (*gestav1.DeleteRequest).Descriptor
	var _ func(*gestav1.DeleteRequest) uint64 = (*gestav1.DeleteRequest).GetExpectedRevision
	var _ func(*gestav1.DeleteRequest) string = (*gestav1.DeleteRequest).GetId
	var _ func(*gestav1.DeleteRequest) string = (*gestav1.DeleteRequest).GetKey
	var _ func(*gestav1.DeleteRequest) string = (*gestav1.DeleteRequest).GetKind
	var _ func(*gestav1.DeleteRequest) map[string]string = (*gestav1.DeleteRequest).GetMetadata
	var _ func(*gestav1.DeleteRequest) = (*gestav1.DeleteRequest).ProtoMessage
	var _ func(*gestav1.DeleteRequest) protoreflect.Message = (*gestav1.DeleteRequest).ProtoReflect
	var _ func(*gestav1.DeleteRequest) = (*gestav1.DeleteRequest).Reset
	var _ func(*gestav1.DeleteRequest) string = (*gestav1.DeleteRequest).String
}

func _(v *gestav1.DeleteResourceRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ **uint64 = &v.Expect
	var _ *bool = &v.Force
	var _ func(*gestav1.DeleteResourceRequest) ([]byte, []int) = (*gestav1.DeleteResourceRequest).Descriptor
	var _ func(*gestav1.DeleteResourceRequest) uint64 = (*gestav1.DeleteResourceRequest).GetExpect
	var _ func(*gestav1.DeleteResourceRequest) bool = (*gestav1.DeleteResourceRequest).GetForce
	var _ func(*gestav1.DeleteResourceRequest) string = (*gestav1.DeleteResourceRequest).GetKind
	var _ func(*gestav1.DeleteResourceRequest) string = (*gestav1.DeleteResourceRequest).GetName
	var _ func(*gestav1.DeleteResourceRequest) = (*gestav1.DeleteResourceRequest).ProtoMessage
	var _ func(*gestav1.DeleteResourceRequest) protoreflect.Message = (*gestav1.DeleteResourceRequest).ProtoReflect
	var _ func(*gestav1.DeleteResourceRequest) = (*gestav1.DeleteResourceRequest).Reset
	var _ func(*gestav1.DeleteResourceRequest) string = (*gestav1.DeleteResourceRequest).String
}

func _(v *gestav1.DeleteResourceResponse) {
	var _ func(*gestav1.DeleteResourceResponse) ([]byte, []int) = (*gestav1.DeleteResourceResponse).Descriptor
	var _ func(*gestav1.DeleteResourceResponse) = (*gestav1.DeleteResourceResponse).ProtoMessage
	var _ func(*gestav1.DeleteResourceResponse) protoreflect.Message = (*gestav1.DeleteResourceResponse).ProtoReflect
	var _ func(*gestav1.DeleteResourceResponse) = (*gestav1.DeleteResourceResponse).Reset
	var _ func(*gestav1.DeleteResourceResponse) string = (*gestav1.DeleteResourceResponse).String
}

func _(v *gestav1.DeleteResponse) {
	var _ *uint64 = &v.Revision
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
	var _ func(*gestav1.DeleteResponse) ([]byte, []int) = (*gestav1.DeleteResponse).Descriptor
	var _ func(*gestav1.DeleteResponse) string = (*gestav1.DeleteResponse).GetPosition
	var _ func(*gestav1.DeleteResponse) bool = (*gestav1.DeleteResponse).GetRepeated
	var _ func(*gestav1.DeleteResponse) uint64 = (*gestav1.DeleteResponse).GetRevision
	var _ func(*gestav1.DeleteResponse) = (*gestav1.DeleteResponse).ProtoMessage
	var _ func(*gestav1.DeleteResponse) protoreflect.Message = (*gestav1.DeleteResponse).ProtoReflect
	var _ func(*gestav1.DeleteResponse) = (*gestav1.DeleteResponse).Reset
	var _ func(*gestav1.DeleteResponse) string = (*gestav1.DeleteResponse).String
}

func _(v *gestav1.DeleteRestorePointRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Point
	var _ func(*gestav1.DeleteRestorePointRequest) ([]byte, []int) = (*gestav1.DeleteRestorePointRequest).Descriptor
	var _ func(*gestav1.DeleteRestorePointRequest) string = (*gestav1.DeleteRestorePointRequest).GetName
	var _ func(*gestav1.DeleteRestorePointRequest) string = (*gestav1.DeleteRestorePointRequest).GetPoint
	var _ func(*gestav1.DeleteRestorePointRequest) = (*gestav1.DeleteRestorePointRequest).ProtoMessage
	var _ func(*gestav1.DeleteRestorePointRequest) protoreflect.Message = (*gestav1.DeleteRestorePointRequest).ProtoReflect
	var _ func(*gestav1.DeleteRestorePointRequest) = (*gestav1.DeleteRestorePointRequest).Reset
	var _ func(*gestav1.DeleteRestorePointRequest) string = (*gestav1.DeleteRestorePointRequest).String
}

func _(v *gestav1.DeleteRestorePointResponse) {
	var _ func(*gestav1.DeleteRestorePointResponse) ([]byte, []int) = (*gestav1.DeleteRestorePointResponse).Descriptor
	var _ func(*gestav1.DeleteRestorePointResponse) = (*gestav1.DeleteRestorePointResponse).ProtoMessage
	var _ func(*gestav1.DeleteRestorePointResponse) protoreflect.Message = (*gestav1.DeleteRestorePointResponse).ProtoReflect
	var _ func(*gestav1.DeleteRestorePointResponse) = (*gestav1.DeleteRestorePointResponse).Reset
	var _ func(*gestav1.DeleteRestorePointResponse) string = (*gestav1.DeleteRestorePointResponse).String
}

func _(v *gestav1.DeleteStreamRequest) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *bool = &v.DryRun
	var _ *string = &v.Id
	var _ func(*gestav1.DeleteStreamRequest) ([]byte, []int) = (*gestav1.DeleteStreamRequest).Descriptor
	var _ func(*gestav1.DeleteStreamRequest) bool = (*gestav1.DeleteStreamRequest).GetDryRun
	var _ func(*gestav1.DeleteStreamRequest) string = (*gestav1.DeleteStreamRequest).GetId
	var _ func(*gestav1.DeleteStreamRequest) string = (*gestav1.DeleteStreamRequest).GetKey
	var _ func(*gestav1.DeleteStreamRequest) string = (*gestav1.DeleteStreamRequest).GetTopic
	var _ func(*gestav1.DeleteStreamRequest) = (*gestav1.DeleteStreamRequest).ProtoMessage
	var _ func(*gestav1.DeleteStreamRequest) protoreflect.Message = (*gestav1.DeleteStreamRequest).ProtoReflect
	var _ func(*gestav1.DeleteStreamRequest) = (*gestav1.DeleteStreamRequest).Reset
	var _ func(*gestav1.DeleteStreamRequest) string = (*gestav1.DeleteStreamRequest).String
}

func _(v *gestav1.DeleteStreamResponse) {
	var _ **gestav1.Erasure = &v.Erasure
	var _ func(*gestav1.DeleteStreamResponse) ([]byte, []int) = (*gestav1.DeleteStreamResponse).Descriptor
	var _ func(*gestav1.DeleteStreamResponse) *gestav1.Erasure = (*gestav1.DeleteStreamResponse).GetErasure
	var _ func(*gestav1.DeleteStreamResponse) = (*gestav1.DeleteStreamResponse).ProtoMessage
	var _ func(*gestav1.DeleteStreamResponse) protoreflect.Message = (*gestav1.DeleteStreamResponse).ProtoReflect
	var _ func(*gestav1.DeleteStreamResponse) = (*gestav1.DeleteStreamResponse).Reset
	var _ func(*gestav1.DeleteStreamResponse) string = (*gestav1.DeleteStreamResponse).String
}

func _(v *gestav1.DeleteTimelineRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Timeline
	var _ func(*gestav1.DeleteTimelineRequest) ([]byte, []int) = (*gestav1.DeleteTimelineRequest).Descriptor
	var _ func(*gestav1.DeleteTimelineRequest) string = (*gestav1.DeleteTimelineRequest).GetName
	var _ func(*gestav1.DeleteTimelineRequest) string = (*gestav1.DeleteTimelineRequest).GetTimeline
	var _ func(*gestav1.DeleteTimelineRequest) = (*gestav1.DeleteTimelineRequest).ProtoMessage
	var _ func(*gestav1.DeleteTimelineRequest) protoreflect.Message = (*gestav1.DeleteTimelineRequest).ProtoReflect
	var _ func(*gestav1.DeleteTimelineRequest) = (*gestav1.DeleteTimelineRequest).Reset
	var _ func(*gestav1.DeleteTimelineRequest) string = (*gestav1.DeleteTimelineRequest).String
}

func _(v *gestav1.DeleteTimelineResponse) {
	var _ func(*gestav1.DeleteTimelineResponse) ([]byte, []int) = (*gestav1.DeleteTimelineResponse).Descriptor
	var _ func(*gestav1.DeleteTimelineResponse) = (*gestav1.DeleteTimelineResponse).ProtoMessage
	var _ func(*gestav1.DeleteTimelineResponse) protoreflect.Message = (*gestav1.DeleteTimelineResponse).ProtoReflect
	var _ func(*gestav1.DeleteTimelineResponse) = (*gestav1.DeleteTimelineResponse).Reset
	var _ func(*gestav1.DeleteTimelineResponse) string = (*gestav1.DeleteTimelineResponse).String
}

func _(v *gestav1.DeleteTopicRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.DeleteTopicRequest) ([]byte, []int) = (*gestav1.DeleteTopicRequest).Descriptor
	var _ func(*gestav1.DeleteTopicRequest) string = (*gestav1.DeleteTopicRequest).GetName
	var _ func(*gestav1.DeleteTopicRequest) = (*gestav1.DeleteTopicRequest).ProtoMessage
	var _ func(*gestav1.DeleteTopicRequest) protoreflect.Message = (*gestav1.DeleteTopicRequest).ProtoReflect
	var _ func(*gestav1.DeleteTopicRequest) = (*gestav1.DeleteTopicRequest).Reset
	var _ func(*gestav1.DeleteTopicRequest) string = (*gestav1.DeleteTopicRequest).String
}

func _(v *gestav1.DeleteTopicResponse) {
	var _ func(*gestav1.DeleteTopicResponse) ([]byte, []int) = (*gestav1.DeleteTopicResponse).Descriptor
	var _ func(*gestav1.DeleteTopicResponse) = (*gestav1.DeleteTopicResponse).ProtoMessage
	var _ func(*gestav1.DeleteTopicResponse) protoreflect.Message = (*gestav1.DeleteTopicResponse).ProtoReflect
	var _ func(*gestav1.DeleteTopicResponse) = (*gestav1.DeleteTopicResponse).Reset
	var _ func(*gestav1.DeleteTopicResponse) string = (*gestav1.DeleteTopicResponse).String
}

func _(v *gestav1.Delivery) {
	var _ *string = &v.Attempt
	var _ **gestav1.RecordedEvent = &v.Event
	var _ *uint32 = &v.Failures
	var _ *int64 = &v.Restart
	var _ *bool = &v.Repeated
	var _ *bool = &v.Late
	var _ **gestav1.EntityState = &v.State
	var _ func(*gestav1.Delivery) ([]byte, []int) = (*gestav1.Delivery).Descriptor
	var _ func(*gestav1.Delivery) string = (*gestav1.Delivery).GetAttempt
	var _ func(*gestav1.Delivery) *gestav1.RecordedEvent = (*gestav1.Delivery).GetEvent
	var _ func(*gestav1.Delivery) uint32 = (*gestav1.Delivery).GetFailures
	var _ func(*gestav1.Delivery) bool = (*gestav1.Delivery).GetLate
	var _ func(*gestav1.Delivery) bool = (*gestav1.Delivery).GetRepeated
	var _ func(*gestav1.Delivery) int64 = (*gestav1.Delivery).GetRestart
	var _ func(*gestav1.Delivery) *gestav1.EntityState = (*gestav1.Delivery).GetState
	var _ func(*gestav1.Delivery) = (*gestav1.Delivery).ProtoMessage
	var _ func(*gestav1.Delivery) protoreflect.Message = (*gestav1.Delivery).ProtoReflect
	var _ func(*gestav1.Delivery) = (*gestav1.Delivery).Reset
	var _ func(*gestav1.Delivery) string = (*gestav1.Delivery).String
}

func _(v *gestav1.DescribeEventsRequest) {
	var _ *string = &v.Topic
	var _ func(*gestav1.DescribeEventsRequest) ([]byte, []int) = (*gestav1.DescribeEventsRequest).Descriptor
	var _ func(*gestav1.DescribeEventsRequest) string = (*gestav1.DescribeEventsRequest).GetTopic
	var _ func(*gestav1.DescribeEventsRequest) = (*gestav1.DescribeEventsRequest).ProtoMessage
	var _ func(*gestav1.DescribeEventsRequest) protoreflect.Message = (*gestav1.DescribeEventsRequest).ProtoReflect
	var _ func(*gestav1.DescribeEventsRequest) = (*gestav1.DescribeEventsRequest).Reset
	var _ func(*gestav1.DescribeEventsRequest) string = (*gestav1.DescribeEventsRequest).String
}

func _(v *gestav1.DescribeEventsResponse) {
	var _ *[]*gestav1.DescribedEvent = &v.Events
	var _ func(*gestav1.DescribeEventsResponse) ([]byte, []int) = (*gestav1.DescribeEventsResponse).Descriptor
	var _ func(*gestav1.DescribeEventsResponse) []*gestav1.DescribedEvent = (*gestav1.DescribeEventsResponse).GetEvents
	var _ func(*gestav1.DescribeEventsResponse) = (*gestav1.DescribeEventsResponse).ProtoMessage
	var _ func(*gestav1.DescribeEventsResponse) protoreflect.Message = (*gestav1.DescribeEventsResponse).ProtoReflect
	var _ func(*gestav1.DescribeEventsResponse) = (*gestav1.DescribeEventsResponse).Reset
	var _ func(*gestav1.DescribeEventsResponse) string = (*gestav1.DescribeEventsResponse).String
}

func _(v *gestav1.DescribedEvent) {
	var _ *string = &v.Type
	var _ *[]uint32 = &v.Versions
	var _ *string = &v.Message
	var _ *[]byte = &v.Descriptors
	var _ func(*gestav1.DescribedEvent) ([]byte, []int) = (*gestav1.DescribedEvent).Descriptor
	var _ func(*gestav1.DescribedEvent) []byte = (*gestav1.DescribedEvent).GetDescriptors
	var _ func(*gestav1.DescribedEvent) string = (*gestav1.DescribedEvent).GetMessage
	var _ func(*gestav1.DescribedEvent) string = (*gestav1.DescribedEvent).GetType
	var _ func(*gestav1.DescribedEvent) []uint32 = (*gestav1.DescribedEvent).GetVersions
	var _ func(*gestav1.DescribedEvent) = (*gestav1.DescribedEvent).ProtoMessage
	var _ func(*gestav1.DescribedEvent) protoreflect.Message = (*gestav1.DescribedEvent).ProtoReflect
	var _ func(*gestav1.DescribedEvent) = (*gestav1.DescribedEvent).Reset
	var _ func(*gestav1.DescribedEvent) string = (*gestav1.DescribedEvent).String
}

func _(v *gestav1.Drain) {
	var _ *string = &v.Reason
	var _ func(*gestav1.Drain) ([]byte, []int) = (*gestav1.Drain).Descriptor
	var _ func(*gestav1.Drain) string = (*gestav1.Drain).GetReason
	var _ func(*gestav1.Drain) = (*gestav1.Drain).ProtoMessage
	var _ func(*gestav1.Drain) protoreflect.Message = (*gestav1.Drain).ProtoReflect
	var _ func(*gestav1.Drain) = (*gestav1.Drain).Reset
	var _ func(*gestav1.Drain) string = (*gestav1.Drain).String
}

func _(v *gestav1.DuplicateGroup) {
	var _ *[]string = &v.Keys
	var _ func(*gestav1.DuplicateGroup) ([]byte, []int) = (*gestav1.DuplicateGroup).Descriptor
	var _ func(*gestav1.DuplicateGroup) []string = (*gestav1.DuplicateGroup).GetKeys
	var _ func(*gestav1.DuplicateGroup) = (*gestav1.DuplicateGroup).ProtoMessage
	var _ func(*gestav1.DuplicateGroup) protoreflect.Message = (*gestav1.DuplicateGroup).ProtoReflect
	var _ func(*gestav1.DuplicateGroup) = (*gestav1.DuplicateGroup).Reset
	var _ func(*gestav1.DuplicateGroup) string = (*gestav1.DuplicateGroup).String
}

func _(v *gestav1.EntitiesClient) {
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.DeleteRequest, ...grpc.CallOption) (*gestav1.DeleteResponse, error) = gestav1.EntitiesClient.Delete
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.ExecuteRequest, ...grpc.CallOption) (*gestav1.ExecuteResponse, error) = gestav1.EntitiesClient.Execute
	var _ func(gestav1.EntitiesClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse], error) = gestav1.EntitiesClient.ExecuteStream
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.StateRequest, ...grpc.CallOption) (*gestav1.StateResponse, error) = gestav1.EntitiesClient.State
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.TransactRequest, ...grpc.CallOption) (*gestav1.TransactResponse, error) = gestav1.EntitiesClient.Transact
}

func _(v *gestav1.EntitiesServer) {
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.DeleteRequest) (*gestav1.DeleteResponse, error) = gestav1.EntitiesServer.Delete
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.ExecuteRequest) (*gestav1.ExecuteResponse, error) = gestav1.EntitiesServer.Execute
	var _ func(gestav1.EntitiesServer, grpc.BidiStreamingServer[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse]) error = gestav1.EntitiesServer.ExecuteStream
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.StateRequest) (*gestav1.StateResponse, error) = gestav1.EntitiesServer.State
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.TransactRequest) (*gestav1.TransactResponse, error) = gestav1.EntitiesServer.Transact
}

const _ = gestav1.Entities_Delete_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Entities_Delete_FullMethodName changed`, gestav1.Entities_Delete_FullMethodName == "/gesta.v1.Entities/Delete": ``}

func _() {
	var _ *grpc.BidiStreamingClient[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse] = (*gestav1.Entities_ExecuteStreamClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse] = (*gestav1.Entities_ExecuteStreamServer)(nil)
}

const _ = gestav1.Entities_ExecuteStream_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Entities_ExecuteStream_FullMethodName changed`, gestav1.Entities_ExecuteStream_FullMethodName == "/gesta.v1.Entities/ExecuteStream": ``}

const _ = gestav1.Entities_Execute_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Entities_Execute_FullMethodName changed`, gestav1.Entities_Execute_FullMethodName == "/gesta.v1.Entities/Execute": ``}

var _ *grpc.ServiceDesc = &gestav1.Entities_ServiceDesc

const _ = gestav1.Entities_State_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Entities_State_FullMethodName changed`, gestav1.Entities_State_FullMethodName == "/gesta.v1.Entities/State": ``}

const _ = gestav1.Entities_Transact_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Entities_Transact_FullMethodName changed`, gestav1.Entities_Transact_FullMethodName == "/gesta.v1.Entities/Transact": ``}

func _(v *gestav1.EntityKind) {
	var _ *string = &v.Name
	var _ *[]*gestav1.CommandType = &v.Commands
	var _ *[]*gestav1.EventType = &v.Events
	var _ **gestav1.StateType = &v.State
	var _ **gestav1.SnapshotPolicy = &v.Snapshots
	var _ **durationpb.Duration = &v.Idle
	var _ *bool = &v.NewLife
	var _ *bool = &v.CheckReplay
	var _ **durationpb.Duration = &v.Timeout
	var _ *uint32 = &v.Concurrency
	var _ *uint32 = &v.Queue
	var _ *uint32 = &v.EntityQueue
	var _ *[]*gestav1.EventType = &v.Ignored
	var _ *[]string = &v.Sends
	var _ *bool = &v.Strict
	var _ *bool = &v.AllowUnreadable
	var _ func(*gestav1.EntityKind) ([]byte, []int) = (*gestav1.EntityKind).Descriptor
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetAllowUnreadable
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetCheckReplay
	var _ func(*gestav1.EntityKind) []*gestav1.CommandType = (*gestav1.EntityKind).GetCommands
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetConcurrency
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetEntityQueue
	var _ func(*gestav1.EntityKind) []*gestav1.EventType = (*gestav1.EntityKind).GetEvents
	var _ func(*gestav1.EntityKind) *durationpb.Duration = (*gestav1.EntityKind).GetIdle
	var _ func(*gestav1.EntityKind) []*gestav1.EventType = (*gestav1.EntityKind).GetIgnored
	var _ func(*gestav1.EntityKind) string = (*gestav1.EntityKind).GetName
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetNewLife
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetQueue
	var _ func(*gestav1.EntityKind) []string = (*gestav1.EntityKind).GetSends
	var _ func(*gestav1.EntityKind) *gestav1.SnapshotPolicy = (*gestav1.EntityKind).GetSnapshots
	var _ func(*gestav1.EntityKind) *gestav1.StateType = (*gestav1.EntityKind).GetState
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetStrict
	var _ func(*gestav1.EntityKind) *durationpb.Duration = (*gestav1.EntityKind).GetTimeout
	var _ func(*gestav1.EntityKind) = (*gestav1.EntityKind).ProtoMessage
	var _ func(*gestav1.EntityKind) protoreflect.Message = (*gestav1.EntityKind).ProtoReflect
	var _ func(*gestav1.EntityKind) = (*gestav1.EntityKind).Reset
	var _ func(*gestav1.EntityKind) string = (*gestav1.EntityKind).String
}

func _(v *gestav1.EntityState) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Version
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
	var _ *uint64 = &v.Revision
	var _ func(*gestav1.EntityState) ([]byte, []int) = (*gestav1.EntityState).Descriptor
	var _ func(*gestav1.EntityState) string = (*gestav1.EntityState).GetContentType
	var _ func(*gestav1.EntityState) []byte = (*gestav1.EntityState).GetData
	var _ func(*gestav1.EntityState) uint64 = (*gestav1.EntityState).GetRevision
	var _ func(*gestav1.EntityState) string = (*gestav1.EntityState).GetType
	var _ func(*gestav1.EntityState) uint32 = (*gestav1.EntityState).GetVersion
	var _ func(*gestav1.EntityState) = (*gestav1.EntityState).ProtoMessage
	var _ func(*gestav1.EntityState) protoreflect.Message = (*gestav1.EntityState).ProtoReflect
	var _ func(*gestav1.EntityState) = (*gestav1.EntityState).Reset
	var _ func(*gestav1.EntityState) string = (*gestav1.EntityState).String
}

func _(v *gestav1.EraseOwnerRequest) {
	var _ *string = &v.Ownership
	var _ *string = &v.Owner
	var _ *bool = &v.Now
	var _ *bool = &v.DryRun
	var _ *string = &v.Id
	var _ func(*gestav1.EraseOwnerRequest) ([]byte, []int) = (*gestav1.EraseOwnerRequest).Descriptor
	var _ func(*gestav1.EraseOwnerRequest) bool = (*gestav1.EraseOwnerRequest).GetDryRun
	var _ func(*gestav1.EraseOwnerRequest) string = (*gestav1.EraseOwnerRequest).GetId
	var _ func(*gestav1.EraseOwnerRequest) bool = (*gestav1.EraseOwnerRequest).GetNow
	var _ func(*gestav1.EraseOwnerRequest) string = (*gestav1.EraseOwnerRequest).GetOwner
	var _ func(*gestav1.EraseOwnerRequest) string = (*gestav1.EraseOwnerRequest).GetOwnership
	var _ func(*gestav1.EraseOwnerRequest) = (*gestav1.EraseOwnerRequest).ProtoMessage
	var _ func(*gestav1.EraseOwnerRequest) protoreflect.Message = (*gestav1.EraseOwnerRequest).ProtoReflect
	var _ func(*gestav1.EraseOwnerRequest) = (*gestav1.EraseOwnerRequest).Reset
	var _ func(*gestav1.EraseOwnerRequest) string = (*gestav1.EraseOwnerRequest).String
}

func _(v *gestav1.EraseOwnerResponse) {
	var _ **gestav1.OwnerErasure = &v.Erasure
	var _ func(*gestav1.EraseOwnerResponse) ([]byte, []int) = (*gestav1.EraseOwnerResponse).Descriptor
	var _ func(*gestav1.EraseOwnerResponse) *gestav1.OwnerErasure = (*gestav1.EraseOwnerResponse).GetErasure
	var _ func(*gestav1.EraseOwnerResponse) = (*gestav1.EraseOwnerResponse).ProtoMessage
	var _ func(*gestav1.EraseOwnerResponse) protoreflect.Message = (*gestav1.EraseOwnerResponse).ProtoReflect
	var _ func(*gestav1.EraseOwnerResponse) = (*gestav1.EraseOwnerResponse).Reset
	var _ func(*gestav1.EraseOwnerResponse) string = (*gestav1.EraseOwnerResponse).String
}

func _(v *gestav1.EraseRequest) {
	var _ *string = &v.Topic
	var _ *[]string = &v.Keys
	var _ *[]string = &v.EventIds
	var _ *bool = &v.Now
	var _ *bool = &v.DryRun
	var _ *string = &v.Id
	var _ func(*gestav1.EraseRequest) ([]byte, []int) = (*gestav1.EraseRequest).Descriptor
	var _ func(*gestav1.EraseRequest) bool = (*gestav1.EraseRequest).GetDryRun
	var _ func(*gestav1.EraseRequest) []string = (*gestav1.EraseRequest).GetEventIds
	var _ func(*gestav1.EraseRequest) string = (*gestav1.EraseRequest).GetId
	var _ func(*gestav1.EraseRequest) []string = (*gestav1.EraseRequest).GetKeys
	var _ func(*gestav1.EraseRequest) bool = (*gestav1.EraseRequest).GetNow
	var _ func(*gestav1.EraseRequest) string = (*gestav1.EraseRequest).GetTopic
	var _ func(*gestav1.EraseRequest) = (*gestav1.EraseRequest).ProtoMessage
	var _ func(*gestav1.EraseRequest) protoreflect.Message = (*gestav1.EraseRequest).ProtoReflect
	var _ func(*gestav1.EraseRequest) = (*gestav1.EraseRequest).Reset
	var _ func(*gestav1.EraseRequest) string = (*gestav1.EraseRequest).String
}

func _(v *gestav1.EraseResponse) {
	var _ *[]*gestav1.Erasure = &v.Erasures
	var _ func(*gestav1.EraseResponse) ([]byte, []int) = (*gestav1.EraseResponse).Descriptor
	var _ func(*gestav1.EraseResponse) []*gestav1.Erasure = (*gestav1.EraseResponse).GetErasures
	var _ func(*gestav1.EraseResponse) = (*gestav1.EraseResponse).ProtoMessage
	var _ func(*gestav1.EraseResponse) protoreflect.Message = (*gestav1.EraseResponse).ProtoReflect
	var _ func(*gestav1.EraseResponse) = (*gestav1.EraseResponse).Reset
	var _ func(*gestav1.EraseResponse) string = (*gestav1.EraseResponse).String
}

func _(v *gestav1.Erasure) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *string = &v.EventId
	var _ *string = &v.State
	var _ *uint64 = &v.Events
	var _ **timestamppb.Timestamp = &v.Since
	var _ **timestamppb.Timestamp = &v.Requested
	var _ **timestamppb.Timestamp = &v.Due
	var _ *[]*gestav1.ErasureHolder = &v.Holders
	var _ *uint64 = &v.Revision
	var _ *bool = &v.Before
	var _ **uint64 = &v.UndeliveredActions
	var _ **string = &v.Warning
	var _ **gestav1.Caller = &v.Caller
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ func(*gestav1.Erasure) ([]byte, []int) = (*gestav1.Erasure).Descriptor
	var _ func(*gestav1.Erasure) bool = (*gestav1.Erasure).GetBefore
	var _ func(*gestav1.Erasure) *gestav1.Caller = (*gestav1.Erasure).GetCaller
	var _ func(*gestav1.Erasure) *timestamppb.Timestamp = (*gestav1.Erasure).GetDue
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).GetEventId
	var _ func(*gestav1.Erasure) uint64 = (*gestav1.Erasure).GetEvents
	var _ func(*gestav1.Erasure) []*gestav1.ErasureHolder = (*gestav1.Erasure).GetHolders
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).GetKey
	var _ func(*gestav1.Erasure) *timestamppb.Timestamp = (*gestav1.Erasure).GetRequested
	var _ func(*gestav1.Erasure) uint64 = (*gestav1.Erasure).GetRevision
	var _ func(*gestav1.Erasure) *timestamppb.Timestamp = (*gestav1.Erasure).GetSince
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).GetState
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).GetTopic
	var _ func(*gestav1.Erasure) uint64 = (*gestav1.Erasure).GetUndeliveredActions
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).GetWarning
	var _ func(*gestav1.Erasure) []string = (*gestav1.Erasure).GetWarningCodes
	var _ func(*gestav1.Erasure) []string = (*gestav1.Erasure).GetWarnings
	var _ func(*gestav1.Erasure) = (*gestav1.Erasure).ProtoMessage
	var _ func(*gestav1.Erasure) protoreflect.Message = (*gestav1.Erasure).ProtoReflect
	var _ func(*gestav1.Erasure) = (*gestav1.Erasure).Reset
	var _ func(*gestav1.Erasure) string = (*gestav1.Erasure).String
}

func _(v *gestav1.ErasureHolder) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Reason
	var _ func(*gestav1.ErasureHolder) ([]byte, []int) = (*gestav1.ErasureHolder).Descriptor
	var _ func(*gestav1.ErasureHolder) string = (*gestav1.ErasureHolder).GetKind
	var _ func(*gestav1.ErasureHolder) string = (*gestav1.ErasureHolder).GetName
	var _ func(*gestav1.ErasureHolder) string = (*gestav1.ErasureHolder).GetReason
	var _ func(*gestav1.ErasureHolder) = (*gestav1.ErasureHolder).ProtoMessage
	var _ func(*gestav1.ErasureHolder) protoreflect.Message = (*gestav1.ErasureHolder).ProtoReflect
	var _ func(*gestav1.ErasureHolder) = (*gestav1.ErasureHolder).Reset
	var _ func(*gestav1.ErasureHolder) string = (*gestav1.ErasureHolder).String
}

func _(v *gestav1.ErasuresClient) {
	var _ func(gestav1.ErasuresClient, context.Context, *gestav1.DeleteStreamRequest, ...grpc.CallOption) (*gestav1.DeleteStreamResponse, error) = gestav1.ErasuresClient.DeleteStream
	var _ func(gestav1.ErasuresClient, context.Context, *gestav1.ErasuresDeleteTopicRequest, ...grpc.CallOption) (*gestav1.ErasuresDeleteTopicResponse, error) = gestav1.ErasuresClient.DeleteTopic
	var _ func(gestav1.ErasuresClient, context.Context, *gestav1.EraseRequest, ...grpc.CallOption) (*gestav1.EraseResponse, error) = gestav1.ErasuresClient.Erase
	var _ func(gestav1.ErasuresClient, context.Context, *gestav1.ListErasuresRequest, ...grpc.CallOption) (*gestav1.ListErasuresResponse, error) = gestav1.ErasuresClient.ListErasures
}

func _(v *gestav1.ErasuresDeleteTopicRequest) {
	var _ *string = &v.Topic
	var _ *bool = &v.DryRun
	var _ func(*gestav1.ErasuresDeleteTopicRequest) ([]byte, []int) = (*gestav1.ErasuresDeleteTopicRequest).Descriptor
	var _ func(*gestav1.ErasuresDeleteTopicRequest) bool = (*gestav1.ErasuresDeleteTopicRequest).GetDryRun
	var _ func(*gestav1.ErasuresDeleteTopicRequest) string = (*gestav1.ErasuresDeleteTopicRequest).GetTopic
	var _ func(*gestav1.ErasuresDeleteTopicRequest) = (*gestav1.ErasuresDeleteTopicRequest).ProtoMessage
	var _ func(*gestav1.ErasuresDeleteTopicRequest) protoreflect.Message = (*gestav1.ErasuresDeleteTopicRequest).ProtoReflect
	var _ func(*gestav1.ErasuresDeleteTopicRequest) = (*gestav1.ErasuresDeleteTopicRequest).Reset
	var _ func(*gestav1.ErasuresDeleteTopicRequest) string = (*gestav1.ErasuresDeleteTopicRequest).String
}

func _(v *gestav1.ErasuresDeleteTopicResponse) {
	var _ *uint64 = &v.Events
	var _ *[]string = &v.UsedBy
	var _ *bool = &v.Done
	var _ **uint64 = &v.UndeliveredActions
	var _ **bool = &v.UndeliveredActionsIncomplete
	var _ func(*gestav1.ErasuresDeleteTopicResponse) ([]byte, []int) = (*gestav1.ErasuresDeleteTopicResponse).Descriptor
	var _ func(*gestav1.ErasuresDeleteTopicResponse) bool = (*gestav1.ErasuresDeleteTopicResponse).GetDone
	var _ func(*gestav1.ErasuresDeleteTopicResponse) uint64 = (*gestav1.ErasuresDeleteTopicResponse).GetEvents
	var _ func(*gestav1.ErasuresDeleteTopicResponse) uint64 = (*gestav1.ErasuresDeleteTopicResponse).GetUndeliveredActions
	var _ func(*gestav1.ErasuresDeleteTopicResponse) bool = (*gestav1.ErasuresDeleteTopicResponse).GetUndeliveredActionsIncomplete
	var _ func(*gestav1.ErasuresDeleteTopicResponse) []string = (*gestav1.ErasuresDeleteTopicResponse).GetUsedBy
	var _ func(*gestav1.ErasuresDeleteTopicResponse) = (*gestav1.ErasuresDeleteTopicResponse).ProtoMessage
	var _ func(*gestav1.ErasuresDeleteTopicResponse) protoreflect.Message = (*gestav1.ErasuresDeleteTopicResponse).ProtoReflect
	var _ func(*gestav1.ErasuresDeleteTopicResponse) = (*gestav1.ErasuresDeleteTopicResponse).Reset
	var _ func(*gestav1.ErasuresDeleteTopicResponse) string = (*gestav1.ErasuresDeleteTopicResponse).String
}

func _(v *gestav1.ErasuresServer) {
	var _ func(gestav1.ErasuresServer, context.Context, *gestav1.DeleteStreamRequest) (*gestav1.DeleteStreamResponse, error) = gestav1.ErasuresServer.DeleteStream
	var _ func(gestav1.ErasuresServer, context.Context, *gestav1.ErasuresDeleteTopicRequest) (*gestav1.ErasuresDeleteTopicResponse, error) = gestav1.ErasuresServer.DeleteTopic
	var _ func(gestav1.ErasuresServer, context.Context, *gestav1.EraseRequest) (*gestav1.EraseResponse, error) = gestav1.ErasuresServer.Erase
	var _ func(gestav1.ErasuresServer, context.Context, *gestav1.ListErasuresRequest) (*gestav1.ListErasuresResponse, error) = gestav1.ErasuresServer.ListErasures
}

const _ = gestav1.Erasures_DeleteStream_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Erasures_DeleteStream_FullMethodName changed`, gestav1.Erasures_DeleteStream_FullMethodName == "/gesta.v1.Erasures/DeleteStream": ``}

const _ = gestav1.Erasures_DeleteTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Erasures_DeleteTopic_FullMethodName changed`, gestav1.Erasures_DeleteTopic_FullMethodName == "/gesta.v1.Erasures/DeleteTopic": ``}

const _ = gestav1.Erasures_Erase_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Erasures_Erase_FullMethodName changed`, gestav1.Erasures_Erase_FullMethodName == "/gesta.v1.Erasures/Erase": ``}

const _ = gestav1.Erasures_ListErasures_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Erasures_ListErasures_FullMethodName changed`, gestav1.Erasures_ListErasures_FullMethodName == "/gesta.v1.Erasures/ListErasures": ``}

var _ *grpc.ServiceDesc = &gestav1.Erasures_ServiceDesc

func _(v *gestav1.Error) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*gestav1.Error) ([]byte, []int) = (*gestav1.Error).Descriptor
	var _ func(*gestav1.Error) string = (*gestav1.Error).GetCode
	var _ func(*gestav1.Error) map[string]string = (*gestav1.Error).GetDetails
	var _ func(*gestav1.Error) string = (*gestav1.Error).GetMessage
	var _ func(*gestav1.Error) = (*gestav1.Error).ProtoMessage
	var _ func(*gestav1.Error) protoreflect.Message = (*gestav1.Error).ProtoReflect
	var _ func(*gestav1.Error) = (*gestav1.Error).Reset
	var _ func(*gestav1.Error) string = (*gestav1.Error).String
}

func _(v *gestav1.Event) {
	var _ *string = &v.Id
	var _ *string = &v.Type
	var _ *uint32 = &v.SchemaVersion
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
	var _ **timestamppb.Timestamp = &v.Time
	var _ *string = &v.Source
	var _ *map[string]string = &v.Metadata
	var _ *[]string = &v.Tags
	var _ func(*gestav1.Event) ([]byte, []int) = (*gestav1.Event).Descriptor
	var _ func(*gestav1.Event) string = (*gestav1.Event).GetContentType
	var _ func(*gestav1.Event) []byte = (*gestav1.Event).GetData
	var _ func(*gestav1.Event) string = (*gestav1.Event).GetId
	var _ func(*gestav1.Event) map[string]string = (*gestav1.Event).GetMetadata
	var _ func(*gestav1.Event) uint32 = (*gestav1.Event).GetSchemaVersion
	var _ func(*gestav1.Event) string = (*gestav1.Event).GetSource
	var _ func(*gestav1.Event) []string = (*gestav1.Event).GetTags
	var _ func(*gestav1.Event) *timestamppb.Timestamp = (*gestav1.Event).GetTime
	var _ func(*gestav1.Event) string = (*gestav1.Event).GetType
	var _ func(*gestav1.Event) = (*gestav1.Event).ProtoMessage
	var _ func(*gestav1.Event) protoreflect.Message = (*gestav1.Event).ProtoReflect
	var _ func(*gestav1.Event) = (*gestav1.Event).Reset
	var _ func(*gestav1.Event) string = (*gestav1.Event).String
}

func _(v *gestav1.EventFailure) {
	var _ *uint32 = &v.Index
	var _ *string = &v.Message
	var _ func(*gestav1.EventFailure) ([]byte, []int) = (*gestav1.EventFailure).Descriptor
	var _ func(*gestav1.EventFailure) uint32 = (*gestav1.EventFailure).GetIndex
	var _ func(*gestav1.EventFailure) string = (*gestav1.EventFailure).GetMessage
	var _ func(*gestav1.EventFailure) = (*gestav1.EventFailure).ProtoMessage
	var _ func(*gestav1.EventFailure) protoreflect.Message = (*gestav1.EventFailure).ProtoReflect
	var _ func(*gestav1.EventFailure) = (*gestav1.EventFailure).Reset
	var _ func(*gestav1.EventFailure) string = (*gestav1.EventFailure).String
}

func _(v *gestav1.EventQuery) {
	var _ *[]*gestav1.QueryItem = &v.Items
	var _ func(*gestav1.EventQuery) ([]byte, []int) = (*gestav1.EventQuery).Descriptor
	var _ func(*gestav1.EventQuery) []*gestav1.QueryItem = (*gestav1.EventQuery).GetItems
	var _ func(*gestav1.EventQuery) = (*gestav1.EventQuery).ProtoMessage
	var _ func(*gestav1.EventQuery) protoreflect.Message = (*gestav1.EventQuery).ProtoReflect
	var _ func(*gestav1.EventQuery) = (*gestav1.EventQuery).Reset
	var _ func(*gestav1.EventQuery) string = (*gestav1.EventQuery).String
}

func _(v *gestav1.EventType) {
	var _ *string = &v.Name
	var _ *[]uint32 = &v.Versions
	var _ *string = &v.Type
	var _ *map[uint32]*gestav1.CommandFields = &v.Fields
	var _ *map[uint32]string = &v.Schemas
	var _ func(*gestav1.EventType) ([]byte, []int) = (*gestav1.EventType).Descriptor
	var _ func(*gestav1.EventType) map[uint32]*gestav1.CommandFields = (*gestav1.EventType).GetFields
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).GetName
	var _ func(*gestav1.EventType) map[uint32]string = (*gestav1.EventType).GetSchemas
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).GetType
	var _ func(*gestav1.EventType) []uint32 = (*gestav1.EventType).GetVersions
	var _ func(*gestav1.EventType) = (*gestav1.EventType).ProtoMessage
	var _ func(*gestav1.EventType) protoreflect.Message = (*gestav1.EventType).ProtoReflect
	var _ func(*gestav1.EventType) = (*gestav1.EventType).Reset
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).String
}

func _(v *gestav1.EventTypeCount) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Events
	var _ **timestamppb.Timestamp = &v.LastRecordedTime
	var _ func(*gestav1.EventTypeCount) ([]byte, []int) = (*gestav1.EventTypeCount).Descriptor
	var _ func(*gestav1.EventTypeCount) uint32 = (*gestav1.EventTypeCount).GetEvents
	var _ func(*gestav1.EventTypeCount) *timestamppb.Timestamp = (*gestav1.EventTypeCount).GetLastRecordedTime
	var _ func(*gestav1.EventTypeCount) string = (*gestav1.EventTypeCount).GetType
	var _ func(*gestav1.EventTypeCount) = (*gestav1.EventTypeCount).ProtoMessage
	var _ func(*gestav1.EventTypeCount) protoreflect.Message = (*gestav1.EventTypeCount).ProtoReflect
	var _ func(*gestav1.EventTypeCount) = (*gestav1.EventTypeCount).Reset
	var _ func(*gestav1.EventTypeCount) string = (*gestav1.EventTypeCount).String
}

func _(v *gestav1.Evict) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint64 = &v.Session
	var _ func(*gestav1.Evict) ([]byte, []int) = (*gestav1.Evict).Descriptor
	var _ func(*gestav1.Evict) string = (*gestav1.Evict).GetKey
	var _ func(*gestav1.Evict) string = (*gestav1.Evict).GetKind
	var _ func(*gestav1.Evict) uint64 = (*gestav1.Evict).GetSession
	var _ func(*gestav1.Evict) = (*gestav1.Evict).ProtoMessage
	var _ func(*gestav1.Evict) protoreflect.Message = (*gestav1.Evict).ProtoReflect
	var _ func(*gestav1.Evict) = (*gestav1.Evict).Reset
	var _ func(*gestav1.Evict) string = (*gestav1.Evict).String
}

func _(v *gestav1.ExecuteCall) {
	var _ *uint64 = &v.CallId
	var _ **gestav1.ExecuteRequest = &v.Request
	var _ **durationpb.Duration = &v.Timeout
	var _ **gestav1.TransactRequest = &v.Transaction
	var _ *bool = &v.Cancel
	var _ func(*gestav1.ExecuteCall) ([]byte, []int) = (*gestav1.ExecuteCall).Descriptor
	var _ func(*gestav1.ExecuteCall) uint64 = (*gestav1.ExecuteCall).GetCallId
	var _ func(*gestav1.ExecuteCall) bool = (*gestav1.ExecuteCall).GetCancel
	var _ func(*gestav1.ExecuteCall) *gestav1.ExecuteRequest = (*gestav1.ExecuteCall).GetRequest
	var _ func(*gestav1.ExecuteCall) *durationpb.Duration = (*gestav1.ExecuteCall).GetTimeout
	var _ func(*gestav1.ExecuteCall) *gestav1.TransactRequest = (*gestav1.ExecuteCall).GetTransaction
	var _ func(*gestav1.ExecuteCall) = (*gestav1.ExecuteCall).ProtoMessage
	var _ func(*gestav1.ExecuteCall) protoreflect.Message = (*gestav1.ExecuteCall).ProtoReflect
	var _ func(*gestav1.ExecuteCall) = (*gestav1.ExecuteCall).Reset
	var _ func(*gestav1.ExecuteCall) string = (*gestav1.ExecuteCall).String
}

func _(v *gestav1.ExecuteReply) {
	var _ *uint64 = &v.CallId
	var _ = &v.Outcome
	var _ func(*gestav1.ExecuteReply) ([]byte, []int) = (*gestav1.ExecuteReply).Descriptor
	var _ func(*gestav1.ExecuteReply) uint64 = (*gestav1.ExecuteReply).GetCallId
	var _ func(*gestav1.ExecuteReply) *gestav1.Error = (*gestav1.ExecuteReply).GetError
	var _ = (*gestav1.ExecuteReply).GetOutcome
	var _ func(*gestav1.ExecuteReply) *gestav1.ExecuteResponse = (*gestav1.ExecuteReply).GetResponse
	var _ func(*gestav1.ExecuteReply) *gestav1.TransactResponse = (*gestav1.ExecuteReply).GetTransaction
	var _ func(*gestav1.ExecuteReply) = (*gestav1.ExecuteReply).ProtoMessage
	var _ func(*gestav1.ExecuteReply) protoreflect.Message = (*gestav1.ExecuteReply).ProtoReflect
	var _ func(*gestav1.ExecuteReply) = (*gestav1.ExecuteReply).Reset
	var _ func(*gestav1.ExecuteReply) string = (*gestav1.ExecuteReply).String
}

func _(v *gestav1.ExecuteReply_Error) {
	var _ **gestav1.Error = &v.Error
	_ = *v == *v
}

func _(v *gestav1.ExecuteReply_Response) {
	var _ **gestav1.ExecuteResponse = &v.Response
	_ = *v == *v
}

func _(v *gestav1.ExecuteReply_Transaction) {
	var _ **gestav1.TransactResponse = &v.Transaction
	_ = *v == *v
}

func _(v *gestav1.ExecuteRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ **gestav1.Payload = &v.Payload
	var _ *string = &v.Id
	var _ **uint64 = &v.ExpectedRevision
	var _ *bool = &v.ReturnState
	var _ *map[string]string = &v.Metadata
	var _ *bool = &v.AsJson
	var _ *bool = &v.Strict
	var _ **uint32 = &v.StateVersion
	var _ func(*gestav1.ExecuteRequest) ([]byte, []int) = (*gestav1.ExecuteRequest).Descriptor
	var _ func(*gestav1.ExecuteRequest) bool = (*gestav1.ExecuteRequest).GetAsJson
	var _ func(*gestav1.ExecuteRequest) string = (*gestav1.ExecuteRequest).GetCommand
	var _ func(*gestav1.ExecuteRequest) uint64 = (*gestav1.ExecuteRequest).GetExpectedRevision
	var _ func(*gestav1.ExecuteRequest) string = (*gestav1.ExecuteRequest).GetId
	var _ func(*gestav1.ExecuteRequest) string = (*gestav1.ExecuteRequest).GetKey
	var _ func(*gestav1.ExecuteRequest) string = (*gestav1.ExecuteRequest).GetKind
	var _ func(*gestav1.ExecuteRequest) map[string]string = (*gestav1.ExecuteRequest).GetMetadata
	var _ func(*gestav1.ExecuteRequest) *gestav1.Payload = (*gestav1.ExecuteRequest).GetPayload
	var _ func(*gestav1.ExecuteRequest) bool = (*gestav1.ExecuteRequest).GetReturnState
	var _ func(*gestav1.ExecuteRequest) uint32 = (*gestav1.ExecuteRequest).GetStateVersion
	var _ func(*gestav1.ExecuteRequest) bool = (*gestav1.ExecuteRequest).GetStrict
	var _ func(*gestav1.ExecuteRequest) = (*gestav1.ExecuteRequest).ProtoMessage
	var _ func(*gestav1.ExecuteRequest) protoreflect.Message = (*gestav1.ExecuteRequest).ProtoReflect
	var _ func(*gestav1.ExecuteRequest) = (*gestav1.ExecuteRequest).Reset
	var _ func(*gestav1.ExecuteRequest) string = (*gestav1.ExecuteRequest).String
}

func _(v *gestav1.ExecuteResponse) {
	var _ **gestav1.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *string = &v.Position
	var _ **gestav1.EntityState = &v.State
	var _ *bool = &v.Repeated
	var _ *uint32 = &v.Events
	var _ *bool = &v.Overtaken
	var _ func(*gestav1.ExecuteResponse) ([]byte, []int) = (*gestav1.ExecuteResponse).Descriptor
	var _ func(*gestav1.ExecuteResponse) uint32 = (*gestav1.ExecuteResponse).GetEvents
	var _ func(*gestav1.ExecuteResponse) bool = (*gestav1.ExecuteResponse).GetOvertaken
	var _ func(*gestav1.ExecuteResponse) string = (*gestav1.ExecuteResponse).GetPosition
	var _ func(*gestav1.ExecuteResponse) bool = (*gestav1.ExecuteResponse).GetRepeated
	var _ func(*gestav1.ExecuteResponse) *gestav1.Payload = (*gestav1.ExecuteResponse).GetReply
	var _ func(*gestav1.ExecuteResponse) uint64 = (*gestav1.ExecuteResponse).GetRevision
	var _ func(*gestav1.ExecuteResponse) *gestav1.EntityState = (*gestav1.ExecuteResponse).GetState
	var _ func(*gestav1.ExecuteResponse) = (*gestav1.ExecuteResponse).ProtoMessage
	var _ func(*gestav1.ExecuteResponse) protoreflect.Message = (*gestav1.ExecuteResponse).ProtoReflect
	var _ func(*gestav1.ExecuteResponse) = (*gestav1.ExecuteResponse).Reset
	var _ func(*gestav1.ExecuteResponse) string = (*gestav1.ExecuteResponse).String
}

func _(v *gestav1.ExecuteStreamRequest) {
	var _ *[]*gestav1.ExecuteCall = &v.Calls
	var _ func(*gestav1.ExecuteStreamRequest) ([]byte, []int) = (*gestav1.ExecuteStreamRequest).Descriptor
	var _ func(*gestav1.ExecuteStreamRequest) []*gestav1.ExecuteCall = (*gestav1.ExecuteStreamRequest).GetCalls
	var _ func(*gestav1.ExecuteStreamRequest) = (*gestav1.ExecuteStreamRequest).ProtoMessage
	var _ func(*gestav1.ExecuteStreamRequest) protoreflect.Message = (*gestav1.ExecuteStreamRequest).ProtoReflect
	var _ func(*gestav1.ExecuteStreamRequest) = (*gestav1.ExecuteStreamRequest).Reset
	var _ func(*gestav1.ExecuteStreamRequest) string = (*gestav1.ExecuteStreamRequest).String
}

func _(v *gestav1.ExecuteStreamResponse) {
	var _ *[]*gestav1.ExecuteReply = &v.Replies
	var _ func(*gestav1.ExecuteStreamResponse) ([]byte, []int) = (*gestav1.ExecuteStreamResponse).Descriptor
	var _ func(*gestav1.ExecuteStreamResponse) []*gestav1.ExecuteReply = (*gestav1.ExecuteStreamResponse).GetReplies
	var _ func(*gestav1.ExecuteStreamResponse) = (*gestav1.ExecuteStreamResponse).ProtoMessage
	var _ func(*gestav1.ExecuteStreamResponse) protoreflect.Message = (*gestav1.ExecuteStreamResponse).ProtoReflect
	var _ func(*gestav1.ExecuteStreamResponse) = (*gestav1.ExecuteStreamResponse).Reset
	var _ func(*gestav1.ExecuteStreamResponse) string = (*gestav1.ExecuteStreamResponse).String
}

func _(v *gestav1.Expectation) {
	var _ = &v.Rule
	var _ func(*gestav1.Expectation) ([]byte, []int) = (*gestav1.Expectation).Descriptor
	var _ func(*gestav1.Expectation) uint64 = (*gestav1.Expectation).GetRevision
	var _ = (*gestav1.Expectation).GetRule
	var _ func(*gestav1.Expectation) gestav1.StreamState = (*gestav1.Expectation).GetState
	var _ func(*gestav1.Expectation) = (*gestav1.Expectation).ProtoMessage
	var _ func(*gestav1.Expectation) protoreflect.Message = (*gestav1.Expectation).ProtoReflect
	var _ func(*gestav1.Expectation) = (*gestav1.Expectation).Reset
	var _ func(*gestav1.Expectation) string = (*gestav1.Expectation).String
}

func _(v *gestav1.Expectation_Revision) {
	var _ *uint64 = &v.Revision
	_ = *v == *v
}

func _(v *gestav1.Expectation_State) {
	var _ *gestav1.StreamState = &v.State
	_ = *v == *v
}

func _(v *gestav1.ExpectedNode) {
	var _ *string = &v.NodeId
	var _ *string = &v.PeerAddress
	var _ **timestamppb.Timestamp = &v.Added
	var _ func(*gestav1.ExpectedNode) ([]byte, []int) = (*gestav1.ExpectedNode).Descriptor
	var _ func(*gestav1.ExpectedNode) *timestamppb.Timestamp = (*gestav1.ExpectedNode).GetAdded
	var _ func(*gestav1.ExpectedNode) string = (*gestav1.ExpectedNode).GetNodeId
	var _ func(*gestav1.ExpectedNode) string = (*gestav1.ExpectedNode).GetPeerAddress
	var _ func(*gestav1.ExpectedNode) = (*gestav1.ExpectedNode).ProtoMessage
	var _ func(*gestav1.ExpectedNode) protoreflect.Message = (*gestav1.ExpectedNode).ProtoReflect
	var _ func(*gestav1.ExpectedNode) = (*gestav1.ExpectedNode).Reset
	var _ func(*gestav1.ExpectedNode) string = (*gestav1.ExpectedNode).String
}

func _(v *gestav1.ExtendRequest) {
	var _ *string = &v.Name
	var _ *[]string = &v.Attempts
	var _ func(*gestav1.ExtendRequest) ([]byte, []int) = (*gestav1.ExtendRequest).Descriptor
	var _ func(*gestav1.ExtendRequest) []string = (*gestav1.ExtendRequest).GetAttempts
	var _ func(*gestav1.ExtendRequest) string = (*gestav1.ExtendRequest).GetName
	var _ func(*gestav1.ExtendRequest) = (*gestav1.ExtendRequest).ProtoMessage
	var _ func(*gestav1.ExtendRequest) protoreflect.Message = (*gestav1.ExtendRequest).ProtoReflect
	var _ func(*gestav1.ExtendRequest) = (*gestav1.ExtendRequest).Reset
	var _ func(*gestav1.ExtendRequest) string = (*gestav1.ExtendRequest).String
}

func _(v *gestav1.ExtendResponse) {
	var _ *[]string = &v.Late
	var _ func(*gestav1.ExtendResponse) ([]byte, []int) = (*gestav1.ExtendResponse).Descriptor
	var _ func(*gestav1.ExtendResponse) []string = (*gestav1.ExtendResponse).GetLate
	var _ func(*gestav1.ExtendResponse) = (*gestav1.ExtendResponse).ProtoMessage
	var _ func(*gestav1.ExtendResponse) protoreflect.Message = (*gestav1.ExtendResponse).ProtoReflect
	var _ func(*gestav1.ExtendResponse) = (*gestav1.ExtendResponse).Reset
	var _ func(*gestav1.ExtendResponse) string = (*gestav1.ExtendResponse).String
}

func _(v *gestav1.Failure) {
	var _ *string = &v.Message
	var _ func(*gestav1.Failure) ([]byte, []int) = (*gestav1.Failure).Descriptor
	var _ func(*gestav1.Failure) string = (*gestav1.Failure).GetMessage
	var _ func(*gestav1.Failure) = (*gestav1.Failure).ProtoMessage
	var _ func(*gestav1.Failure) protoreflect.Message = (*gestav1.Failure).ProtoReflect
	var _ func(*gestav1.Failure) = (*gestav1.Failure).Reset
	var _ func(*gestav1.Failure) string = (*gestav1.Failure).String
}

func _(v *gestav1.Fault) {
	var _ *uint64 = &v.TaskId
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ func(*gestav1.Fault) ([]byte, []int) = (*gestav1.Fault).Descriptor
	var _ func(*gestav1.Fault) string = (*gestav1.Fault).GetCode
	var _ func(*gestav1.Fault) string = (*gestav1.Fault).GetKey
	var _ func(*gestav1.Fault) string = (*gestav1.Fault).GetKind
	var _ func(*gestav1.Fault) string = (*gestav1.Fault).GetMessage
	var _ func(*gestav1.Fault) uint64 = (*gestav1.Fault).GetTaskId
	var _ func(*gestav1.Fault) = (*gestav1.Fault).ProtoMessage
	var _ func(*gestav1.Fault) protoreflect.Message = (*gestav1.Fault).ProtoReflect
	var _ func(*gestav1.Fault) = (*gestav1.Fault).Reset
	var _ func(*gestav1.Fault) string = (*gestav1.Fault).String
}

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_access_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_actions_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_backups_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_builds_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_cluster_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_constraints_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_consumers_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_cursors_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_entities_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_erasures_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_event_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_flows_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_handlers_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_log_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_lookups_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_node_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_owners_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_problems_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_queries_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_resources_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_runtime_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_schemas_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_sources_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_subscriptions_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_topics_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_views_proto

func _(v *gestav1.Filter) {
	var _ *[]string = &v.Types
	var _ *string = &v.KeyPrefix
	var _ *[]string = &v.Tags
	var _ *string = &v.Where
	var _ **gestav1.EventQuery = &v.Query
	var _ func(*gestav1.Filter) ([]byte, []int) = (*gestav1.Filter).Descriptor
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).GetKeyPrefix
	var _ func(*gestav1.Filter) *gestav1.EventQuery = (*gestav1.Filter).GetQuery
	var _ func(*gestav1.Filter) []string = (*gestav1.Filter).GetTags
	var _ func(*gestav1.Filter) []string = (*gestav1.Filter).GetTypes
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).GetWhere
	var _ func(*gestav1.Filter) = (*gestav1.Filter).ProtoMessage
	var _ func(*gestav1.Filter) protoreflect.Message = (*gestav1.Filter).ProtoReflect
	var _ func(*gestav1.Filter) = (*gestav1.Filter).Reset
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).String
}

func _(v *gestav1.FireTimerRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ func(*gestav1.FireTimerRequest) ([]byte, []int) = (*gestav1.FireTimerRequest).Descriptor
	var _ func(*gestav1.FireTimerRequest) string = (*gestav1.FireTimerRequest).GetKey
	var _ func(*gestav1.FireTimerRequest) string = (*gestav1.FireTimerRequest).GetKind
	var _ func(*gestav1.FireTimerRequest) string = (*gestav1.FireTimerRequest).GetName
	var _ func(*gestav1.FireTimerRequest) = (*gestav1.FireTimerRequest).ProtoMessage
	var _ func(*gestav1.FireTimerRequest) protoreflect.Message = (*gestav1.FireTimerRequest).ProtoReflect
	var _ func(*gestav1.FireTimerRequest) = (*gestav1.FireTimerRequest).Reset
	var _ func(*gestav1.FireTimerRequest) string = (*gestav1.FireTimerRequest).String
}

func _(v *gestav1.FireTimerResponse) {
	var _ func(*gestav1.FireTimerResponse) ([]byte, []int) = (*gestav1.FireTimerResponse).Descriptor
	var _ func(*gestav1.FireTimerResponse) = (*gestav1.FireTimerResponse).ProtoMessage
	var _ func(*gestav1.FireTimerResponse) protoreflect.Message = (*gestav1.FireTimerResponse).ProtoReflect
	var _ func(*gestav1.FireTimerResponse) = (*gestav1.FireTimerResponse).Reset
	var _ func(*gestav1.FireTimerResponse) string = (*gestav1.FireTimerResponse).String
}

func _(v *gestav1.Flow) {
	var _ *string = &v.Name
	var _ *string = &v.Type
	var _ *bool = &v.Paused
	var _ *[]string = &v.Inputs
	var _ *[]string = &v.InputPatterns
	var _ *[]string = &v.Outputs
	var _ *[]string = &v.OutputPatterns
	var _ func(*gestav1.Flow) ([]byte, []int) = (*gestav1.Flow).Descriptor
	var _ func(*gestav1.Flow) []string = (*gestav1.Flow).GetInputPatterns
	var _ func(*gestav1.Flow) []string = (*gestav1.Flow).GetInputs
	var _ func(*gestav1.Flow) string = (*gestav1.Flow).GetName
	var _ func(*gestav1.Flow) []string = (*gestav1.Flow).GetOutputPatterns
	var _ func(*gestav1.Flow) []string = (*gestav1.Flow).GetOutputs
	var _ func(*gestav1.Flow) bool = (*gestav1.Flow).GetPaused
	var _ func(*gestav1.Flow) string = (*gestav1.Flow).GetType
	var _ func(*gestav1.Flow) = (*gestav1.Flow).ProtoMessage
	var _ func(*gestav1.Flow) protoreflect.Message = (*gestav1.Flow).ProtoReflect
	var _ func(*gestav1.Flow) = (*gestav1.Flow).Reset
	var _ func(*gestav1.Flow) string = (*gestav1.Flow).String
}

func _(v *gestav1.FlowsClient) {
	var _ func(gestav1.FlowsClient, context.Context, *gestav1.ListFlowsRequest, ...grpc.CallOption) (*gestav1.ListFlowsResponse, error) = gestav1.FlowsClient.ListFlows
}

func _(v *gestav1.FlowsServer) {
	var _ func(gestav1.FlowsServer, context.Context, *gestav1.ListFlowsRequest) (*gestav1.ListFlowsResponse, error) = gestav1.FlowsServer.ListFlows
}

const _ = gestav1.Flows_ListFlows_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Flows_ListFlows_FullMethodName changed`, gestav1.Flows_ListFlows_FullMethodName == "/gesta.v1.Flows/ListFlows": ``}

var _ *grpc.ServiceDesc = &gestav1.Flows_ServiceDesc

func _(v *gestav1.GetAccessRequest) {
	var _ **durationpb.Duration = &v.Since
	var _ func(*gestav1.GetAccessRequest) ([]byte, []int) = (*gestav1.GetAccessRequest).Descriptor
	var _ func(*gestav1.GetAccessRequest) *durationpb.Duration = (*gestav1.GetAccessRequest).GetSince
	var _ func(*gestav1.GetAccessRequest) = (*gestav1.GetAccessRequest).ProtoMessage
	var _ func(*gestav1.GetAccessRequest) protoreflect.Message = (*gestav1.GetAccessRequest).ProtoReflect
	var _ func(*gestav1.GetAccessRequest) = (*gestav1.GetAccessRequest).Reset
	var _ func(*gestav1.GetAccessRequest) string = (*gestav1.GetAccessRequest).String
}

func _(v *gestav1.GetAccessResponse) {
	var _ *bool = &v.Closed
	var _ **timestamppb.Timestamp = &v.Changed
	var _ *[]*gestav1.AccessRefusal = &v.Refusals
	var _ *uint64 = &v.MoreRefusals
	var _ *[]*gestav1.SubjectBlock = &v.Blocks
	var _ *[]string = &v.Obstacles
	var _ *[]string = &v.SilentNodes
	var _ *[]*gestav1.AccessWarning = &v.Warnings
	var _ func(*gestav1.GetAccessResponse) ([]byte, []int) = (*gestav1.GetAccessResponse).Descriptor
	var _ func(*gestav1.GetAccessResponse) []*gestav1.SubjectBlock = (*gestav1.GetAccessResponse).GetBlocks
	var _ func(*gestav1.GetAccessResponse) *timestamppb.Timestamp = (*gestav1.GetAccessResponse).GetChanged
	var _ func(*gestav1.GetAccessResponse) bool = (*gestav1.GetAccessResponse).GetClosed
	var _ func(*gestav1.GetAccessResponse) uint64 = (*gestav1.GetAccessResponse).GetMoreRefusals
	var _ func(*gestav1.GetAccessResponse) []string = (*gestav1.GetAccessResponse).GetObstacles
	var _ func(*gestav1.GetAccessResponse) []*gestav1.AccessRefusal = (*gestav1.GetAccessResponse).GetRefusals
	var _ func(*gestav1.GetAccessResponse) []string = (*gestav1.GetAccessResponse).GetSilentNodes
	var _ func(*gestav1.GetAccessResponse) []*gestav1.AccessWarning = (*gestav1.GetAccessResponse).GetWarnings
	var _ func(*gestav1.GetAccessResponse) = (*gestav1.GetAccessResponse).ProtoMessage
	var _ func(*gestav1.GetAccessResponse) protoreflect.Message = (*gestav1.GetAccessResponse).ProtoReflect
	var _ func(*gestav1.GetAccessResponse) = (*gestav1.GetAccessResponse).Reset
	var _ func(*gestav1.GetAccessResponse) string = (*gestav1.GetAccessResponse).String
}

func _(v *gestav1.GetCursorRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.GetCursorRequest) ([]byte, []int) = (*gestav1.GetCursorRequest).Descriptor
	var _ func(*gestav1.GetCursorRequest) string = (*gestav1.GetCursorRequest).GetName
	var _ func(*gestav1.GetCursorRequest) = (*gestav1.GetCursorRequest).ProtoMessage
	var _ func(*gestav1.GetCursorRequest) protoreflect.Message = (*gestav1.GetCursorRequest).ProtoReflect
	var _ func(*gestav1.GetCursorRequest) = (*gestav1.GetCursorRequest).Reset
	var _ func(*gestav1.GetCursorRequest) string = (*gestav1.GetCursorRequest).String
}

func _(v *gestav1.GetCursorResponse) {
	var _ **gestav1.Cursor = &v.Cursor
	var _ func(*gestav1.GetCursorResponse) ([]byte, []int) = (*gestav1.GetCursorResponse).Descriptor
	var _ func(*gestav1.GetCursorResponse) *gestav1.Cursor = (*gestav1.GetCursorResponse).GetCursor
	var _ func(*gestav1.GetCursorResponse) = (*gestav1.GetCursorResponse).ProtoMessage
	var _ func(*gestav1.GetCursorResponse) protoreflect.Message = (*gestav1.GetCursorResponse).ProtoReflect
	var _ func(*gestav1.GetCursorResponse) = (*gestav1.GetCursorResponse).Reset
	var _ func(*gestav1.GetCursorResponse) string = (*gestav1.GetCursorResponse).String
}

func _(v *gestav1.GetNodeRequest) {
	var _ *string = &v.NodeId
	var _ func(*gestav1.GetNodeRequest) ([]byte, []int) = (*gestav1.GetNodeRequest).Descriptor
	var _ func(*gestav1.GetNodeRequest) string = (*gestav1.GetNodeRequest).GetNodeId
	var _ func(*gestav1.GetNodeRequest) = (*gestav1.GetNodeRequest).ProtoMessage
	var _ func(*gestav1.GetNodeRequest) protoreflect.Message = (*gestav1.GetNodeRequest).ProtoReflect
	var _ func(*gestav1.GetNodeRequest) = (*gestav1.GetNodeRequest).Reset
	var _ func(*gestav1.GetNodeRequest) string = (*gestav1.GetNodeRequest).String
}

func _(v *gestav1.GetNodeResponse) {
	var _ **gestav1.ClusterNode = &v.Node
	var _ func(*gestav1.GetNodeResponse) ([]byte, []int) = (*gestav1.GetNodeResponse).Descriptor
	var _ func(*gestav1.GetNodeResponse) *gestav1.ClusterNode = (*gestav1.GetNodeResponse).GetNode
	var _ func(*gestav1.GetNodeResponse) = (*gestav1.GetNodeResponse).ProtoMessage
	var _ func(*gestav1.GetNodeResponse) protoreflect.Message = (*gestav1.GetNodeResponse).ProtoReflect
	var _ func(*gestav1.GetNodeResponse) = (*gestav1.GetNodeResponse).Reset
	var _ func(*gestav1.GetNodeResponse) string = (*gestav1.GetNodeResponse).String
}

func _(v *gestav1.GetOwnerErasureRequest) {
	var _ *string = &v.Ownership
	var _ *string = &v.Owner
	var _ func(*gestav1.GetOwnerErasureRequest) ([]byte, []int) = (*gestav1.GetOwnerErasureRequest).Descriptor
	var _ func(*gestav1.GetOwnerErasureRequest) string = (*gestav1.GetOwnerErasureRequest).GetOwner
	var _ func(*gestav1.GetOwnerErasureRequest) string = (*gestav1.GetOwnerErasureRequest).GetOwnership
	var _ func(*gestav1.GetOwnerErasureRequest) = (*gestav1.GetOwnerErasureRequest).ProtoMessage
	var _ func(*gestav1.GetOwnerErasureRequest) protoreflect.Message = (*gestav1.GetOwnerErasureRequest).ProtoReflect
	var _ func(*gestav1.GetOwnerErasureRequest) = (*gestav1.GetOwnerErasureRequest).Reset
	var _ func(*gestav1.GetOwnerErasureRequest) string = (*gestav1.GetOwnerErasureRequest).String
}

func _(v *gestav1.GetOwnerErasureResponse) {
	var _ **gestav1.OwnerErasure = &v.Erasure
	var _ func(*gestav1.GetOwnerErasureResponse) ([]byte, []int) = (*gestav1.GetOwnerErasureResponse).Descriptor
	var _ func(*gestav1.GetOwnerErasureResponse) *gestav1.OwnerErasure = (*gestav1.GetOwnerErasureResponse).GetErasure
	var _ func(*gestav1.GetOwnerErasureResponse) = (*gestav1.GetOwnerErasureResponse).ProtoMessage
	var _ func(*gestav1.GetOwnerErasureResponse) protoreflect.Message = (*gestav1.GetOwnerErasureResponse).ProtoReflect
	var _ func(*gestav1.GetOwnerErasureResponse) = (*gestav1.GetOwnerErasureResponse).Reset
	var _ func(*gestav1.GetOwnerErasureResponse) string = (*gestav1.GetOwnerErasureResponse).String
}

func _(v *gestav1.GetResourceRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ func(*gestav1.GetResourceRequest) ([]byte, []int) = (*gestav1.GetResourceRequest).Descriptor
	var _ func(*gestav1.GetResourceRequest) string = (*gestav1.GetResourceRequest).GetKind
	var _ func(*gestav1.GetResourceRequest) string = (*gestav1.GetResourceRequest).GetName
	var _ func(*gestav1.GetResourceRequest) = (*gestav1.GetResourceRequest).ProtoMessage
	var _ func(*gestav1.GetResourceRequest) protoreflect.Message = (*gestav1.GetResourceRequest).ProtoReflect
	var _ func(*gestav1.GetResourceRequest) = (*gestav1.GetResourceRequest).Reset
	var _ func(*gestav1.GetResourceRequest) string = (*gestav1.GetResourceRequest).String
}

func _(v *gestav1.GetResourceResponse) {
	var _ **gestav1.Resource = &v.Resource
	var _ func(*gestav1.GetResourceResponse) ([]byte, []int) = (*gestav1.GetResourceResponse).Descriptor
	var _ func(*gestav1.GetResourceResponse) *gestav1.Resource = (*gestav1.GetResourceResponse).GetResource
	var _ func(*gestav1.GetResourceResponse) = (*gestav1.GetResourceResponse).ProtoMessage
	var _ func(*gestav1.GetResourceResponse) protoreflect.Message = (*gestav1.GetResourceResponse).ProtoReflect
	var _ func(*gestav1.GetResourceResponse) = (*gestav1.GetResourceResponse).Reset
	var _ func(*gestav1.GetResourceResponse) string = (*gestav1.GetResourceResponse).String
}

func _(v *gestav1.GetResourceSchemaRequest) {
	var _ *string = &v.Kind
	var _ func(*gestav1.GetResourceSchemaRequest) ([]byte, []int) = (*gestav1.GetResourceSchemaRequest).Descriptor
	var _ func(*gestav1.GetResourceSchemaRequest) string = (*gestav1.GetResourceSchemaRequest).GetKind
	var _ func(*gestav1.GetResourceSchemaRequest) = (*gestav1.GetResourceSchemaRequest).ProtoMessage
	var _ func(*gestav1.GetResourceSchemaRequest) protoreflect.Message = (*gestav1.GetResourceSchemaRequest).ProtoReflect
	var _ func(*gestav1.GetResourceSchemaRequest) = (*gestav1.GetResourceSchemaRequest).Reset
	var _ func(*gestav1.GetResourceSchemaRequest) string = (*gestav1.GetResourceSchemaRequest).String
}

func _(v *gestav1.GetResourceSchemaResponse) {
	var _ *[]byte = &v.SchemaJson
	var _ func(*gestav1.GetResourceSchemaResponse) ([]byte, []int) = (*gestav1.GetResourceSchemaResponse).Descriptor
	var _ func(*gestav1.GetResourceSchemaResponse) []byte = (*gestav1.GetResourceSchemaResponse).GetSchemaJson
	var _ func(*gestav1.GetResourceSchemaResponse) = (*gestav1.GetResourceSchemaResponse).ProtoMessage
	var _ func(*gestav1.GetResourceSchemaResponse) protoreflect.Message = (*gestav1.GetResourceSchemaResponse).ProtoReflect
	var _ func(*gestav1.GetResourceSchemaResponse) = (*gestav1.GetResourceSchemaResponse).Reset
	var _ func(*gestav1.GetResourceSchemaResponse) string = (*gestav1.GetResourceSchemaResponse).String
}

func _(v *gestav1.GetTopicRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.GetTopicRequest) ([]byte, []int) = (*gestav1.GetTopicRequest).Descriptor
	var _ func(*gestav1.GetTopicRequest) string = (*gestav1.GetTopicRequest).GetName
	var _ func(*gestav1.GetTopicRequest) = (*gestav1.GetTopicRequest).ProtoMessage
	var _ func(*gestav1.GetTopicRequest) protoreflect.Message = (*gestav1.GetTopicRequest).ProtoReflect
	var _ func(*gestav1.GetTopicRequest) = (*gestav1.GetTopicRequest).Reset
	var _ func(*gestav1.GetTopicRequest) string = (*gestav1.GetTopicRequest).String
}

func _(v *gestav1.GetTopicResponse) {
	var _ **gestav1.Topic = &v.Topic
	var _ func(*gestav1.GetTopicResponse) ([]byte, []int) = (*gestav1.GetTopicResponse).Descriptor
	var _ func(*gestav1.GetTopicResponse) *gestav1.Topic = (*gestav1.GetTopicResponse).GetTopic
	var _ func(*gestav1.GetTopicResponse) = (*gestav1.GetTopicResponse).ProtoMessage
	var _ func(*gestav1.GetTopicResponse) protoreflect.Message = (*gestav1.GetTopicResponse).ProtoReflect
	var _ func(*gestav1.GetTopicResponse) = (*gestav1.GetTopicResponse).Reset
	var _ func(*gestav1.GetTopicResponse) string = (*gestav1.GetTopicResponse).String
}

func _(v *gestav1.Goodbye) {
	var _ *string = &v.Reason
	var _ func(*gestav1.Goodbye) ([]byte, []int) = (*gestav1.Goodbye).Descriptor
	var _ func(*gestav1.Goodbye) string = (*gestav1.Goodbye).GetReason
	var _ func(*gestav1.Goodbye) = (*gestav1.Goodbye).ProtoMessage
	var _ func(*gestav1.Goodbye) protoreflect.Message = (*gestav1.Goodbye).ProtoReflect
	var _ func(*gestav1.Goodbye) = (*gestav1.Goodbye).Reset
	var _ func(*gestav1.Goodbye) string = (*gestav1.Goodbye).String
}

func _(v *gestav1.Guard) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ **gestav1.Expectation = &v.Expectation
	var _ func(*gestav1.Guard) ([]byte, []int) = (*gestav1.Guard).Descriptor
	var _ func(*gestav1.Guard) *gestav1.Expectation = (*gestav1.Guard).GetExpectation
	var _ func(*gestav1.Guard) string = (*gestav1.Guard).GetKey
	var _ func(*gestav1.Guard) string = (*gestav1.Guard).GetTopic
	var _ func(*gestav1.Guard) = (*gestav1.Guard).ProtoMessage
	var _ func(*gestav1.Guard) protoreflect.Message = (*gestav1.Guard).ProtoReflect
	var _ func(*gestav1.Guard) = (*gestav1.Guard).Reset
	var _ func(*gestav1.Guard) string = (*gestav1.Guard).String
}

func _(v *gestav1.HandlerFrame) {
	var _ **gestav1.Hello = &v.Hello
	var _ *[]*gestav1.Result = &v.Results
	var _ *uint32 = &v.Credit
	var _ **gestav1.Drain = &v.Drain
	var _ **gestav1.Goodbye = &v.Goodbye
	var _ *[]byte = &v.Ticket
	var _ func(*gestav1.HandlerFrame) ([]byte, []int) = (*gestav1.HandlerFrame).Descriptor
	var _ func(*gestav1.HandlerFrame) uint32 = (*gestav1.HandlerFrame).GetCredit
	var _ func(*gestav1.HandlerFrame) *gestav1.Drain = (*gestav1.HandlerFrame).GetDrain
	var _ func(*gestav1.HandlerFrame) *gestav1.Goodbye = (*gestav1.HandlerFrame).GetGoodbye
	var _ func(*gestav1.HandlerFrame) *gestav1.Hello = (*gestav1.HandlerFrame).GetHello
	var _ func(*gestav1.HandlerFrame) []*gestav1.Result = (*gestav1.HandlerFrame).GetResults
	var _ func(*gestav1.HandlerFrame) []byte = (*gestav1.HandlerFrame).GetTicket
	var _ func(*gestav1.HandlerFrame) = (*gestav1.HandlerFrame).ProtoMessage
	var _ func(*gestav1.HandlerFrame) protoreflect.Message = (*gestav1.HandlerFrame).ProtoReflect
	var _ func(*gestav1.HandlerFrame) = (*gestav1.HandlerFrame).Reset
	var _ func(*gestav1.HandlerFrame) string = (*gestav1.HandlerFrame).String
}

func _(v *gestav1.HandlerLimits) {
	var _ *uint64 = &v.EventBytes
	var _ *uint64 = &v.CommitBytes
	var _ *uint32 = &v.CommitEvents
	var _ *uint64 = &v.StateBytes
	var _ *uint64 = &v.ReplyBytes
	var _ func(*gestav1.HandlerLimits) ([]byte, []int) = (*gestav1.HandlerLimits).Descriptor
	var _ func(*gestav1.HandlerLimits) uint64 = (*gestav1.HandlerLimits).GetCommitBytes
	var _ func(*gestav1.HandlerLimits) uint32 = (*gestav1.HandlerLimits).GetCommitEvents
	var _ func(*gestav1.HandlerLimits) uint64 = (*gestav1.HandlerLimits).GetEventBytes
	var _ func(*gestav1.HandlerLimits) uint64 = (*gestav1.HandlerLimits).GetReplyBytes
	var _ func(*gestav1.HandlerLimits) uint64 = (*gestav1.HandlerLimits).GetStateBytes
	var _ func(*gestav1.HandlerLimits) = (*gestav1.HandlerLimits).ProtoMessage
	var _ func(*gestav1.HandlerLimits) protoreflect.Message = (*gestav1.HandlerLimits).ProtoReflect
	var _ func(*gestav1.HandlerLimits) = (*gestav1.HandlerLimits).Reset
	var _ func(*gestav1.HandlerLimits) string = (*gestav1.HandlerLimits).String
}

func _(v *gestav1.HandlersClient) {
	var _ func(gestav1.HandlersClient, context.Context, *gestav1.CheckBuildRequest, ...grpc.CallOption) (*gestav1.CheckBuildResponse, error) = gestav1.HandlersClient.CheckBuild
	var _ func(gestav1.HandlersClient, context.Context, *gestav1.CheckEventsRequest, ...grpc.CallOption) (*gestav1.CheckEventsResponse, error) = gestav1.HandlersClient.CheckEvents
	var _ func(gestav1.HandlersClient, context.Context, *gestav1.ListKindsRequest, ...grpc.CallOption) (*gestav1.ListKindsResponse, error) = gestav1.HandlersClient.ListKinds
	var _ func(gestav1.HandlersClient, context.Context, *gestav1.LoadRequest, ...grpc.CallOption) (*gestav1.LoadResponse, error) = gestav1.HandlersClient.Load
}

func _(v *gestav1.HandlersServer) {
	var _ func(gestav1.HandlersServer, context.Context, *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) = gestav1.HandlersServer.CheckBuild
	var _ func(gestav1.HandlersServer, context.Context, *gestav1.CheckEventsRequest) (*gestav1.CheckEventsResponse, error) = gestav1.HandlersServer.CheckEvents
	var _ func(gestav1.HandlersServer, context.Context, *gestav1.ListKindsRequest) (*gestav1.ListKindsResponse, error) = gestav1.HandlersServer.ListKinds
	var _ func(gestav1.HandlersServer, context.Context, *gestav1.LoadRequest) (*gestav1.LoadResponse, error) = gestav1.HandlersServer.Load
}

const _ = gestav1.Handlers_CheckBuild_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Handlers_CheckBuild_FullMethodName changed`, gestav1.Handlers_CheckBuild_FullMethodName == "/gesta.v1.Handlers/CheckBuild": ``}

const _ = gestav1.Handlers_CheckEvents_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Handlers_CheckEvents_FullMethodName changed`, gestav1.Handlers_CheckEvents_FullMethodName == "/gesta.v1.Handlers/CheckEvents": ``}

const _ = gestav1.Handlers_ListKinds_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Handlers_ListKinds_FullMethodName changed`, gestav1.Handlers_ListKinds_FullMethodName == "/gesta.v1.Handlers/ListKinds": ``}

const _ = gestav1.Handlers_Load_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Handlers_Load_FullMethodName changed`, gestav1.Handlers_Load_FullMethodName == "/gesta.v1.Handlers/Load": ``}

var _ *grpc.ServiceDesc = &gestav1.Handlers_ServiceDesc

func _(v *gestav1.HeadRequest) {
	var _ **gestav1.StreamRef = &v.Stream
	var _ func(*gestav1.HeadRequest) ([]byte, []int) = (*gestav1.HeadRequest).Descriptor
	var _ func(*gestav1.HeadRequest) *gestav1.StreamRef = (*gestav1.HeadRequest).GetStream
	var _ func(*gestav1.HeadRequest) = (*gestav1.HeadRequest).ProtoMessage
	var _ func(*gestav1.HeadRequest) protoreflect.Message = (*gestav1.HeadRequest).ProtoReflect
	var _ func(*gestav1.HeadRequest) = (*gestav1.HeadRequest).Reset
	var _ func(*gestav1.HeadRequest) string = (*gestav1.HeadRequest).String
}

func _(v *gestav1.HeadResponse) {
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.Offset
	var _ **timestamppb.Timestamp = &v.RecordedTime
	var _ *string = &v.Position
	var _ func(*gestav1.HeadResponse) ([]byte, []int) = (*gestav1.HeadResponse).Descriptor
	var _ func(*gestav1.HeadResponse) uint64 = (*gestav1.HeadResponse).GetOffset
	var _ func(*gestav1.HeadResponse) string = (*gestav1.HeadResponse).GetPosition
	var _ func(*gestav1.HeadResponse) *timestamppb.Timestamp = (*gestav1.HeadResponse).GetRecordedTime
	var _ func(*gestav1.HeadResponse) uint64 = (*gestav1.HeadResponse).GetRevision
	var _ func(*gestav1.HeadResponse) = (*gestav1.HeadResponse).ProtoMessage
	var _ func(*gestav1.HeadResponse) protoreflect.Message = (*gestav1.HeadResponse).ProtoReflect
	var _ func(*gestav1.HeadResponse) = (*gestav1.HeadResponse).Reset
	var _ func(*gestav1.HeadResponse) string = (*gestav1.HeadResponse).String
}

func _(v *gestav1.HeldStream) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ *bool = &v.Alone
	var _ *bool = &v.Parked
	var _ *uint32 = &v.Tries
	var _ **timestamppb.Timestamp = &v.Since
	var _ **timestamppb.Timestamp = &v.Next
	var _ *string = &v.Reason
	var _ func(*gestav1.HeldStream) ([]byte, []int) = (*gestav1.HeldStream).Descriptor
	var _ func(*gestav1.HeldStream) bool = (*gestav1.HeldStream).GetAlone
	var _ func(*gestav1.HeldStream) string = (*gestav1.HeldStream).GetKey
	var _ func(*gestav1.HeldStream) *timestamppb.Timestamp = (*gestav1.HeldStream).GetNext
	var _ func(*gestav1.HeldStream) bool = (*gestav1.HeldStream).GetParked
	var _ func(*gestav1.HeldStream) string = (*gestav1.HeldStream).GetReason
	var _ func(*gestav1.HeldStream) uint64 = (*gestav1.HeldStream).GetRevision
	var _ func(*gestav1.HeldStream) *timestamppb.Timestamp = (*gestav1.HeldStream).GetSince
	var _ func(*gestav1.HeldStream) string = (*gestav1.HeldStream).GetTopic
	var _ func(*gestav1.HeldStream) uint32 = (*gestav1.HeldStream).GetTries
	var _ func(*gestav1.HeldStream) = (*gestav1.HeldStream).ProtoMessage
	var _ func(*gestav1.HeldStream) protoreflect.Message = (*gestav1.HeldStream).ProtoReflect
	var _ func(*gestav1.HeldStream) = (*gestav1.HeldStream).Reset
	var _ func(*gestav1.HeldStream) string = (*gestav1.HeldStream).String
}

func _(v *gestav1.Hello) {
	var _ *string = &v.Service
	var _ *string = &v.Build
	var _ *uint32 = &v.Protocol
	var _ *[]*gestav1.EntityKind = &v.Kinds
	var _ *uint32 = &v.Credit
	var _ *[]byte = &v.Descriptors
	var _ *string = &v.Process
	var _ *bool = &v.AcceptsInvitations
	var _ *bool = &v.Started
	var _ func(*gestav1.Hello) ([]byte, []int) = (*gestav1.Hello).Descriptor
	var _ func(*gestav1.Hello) bool = (*gestav1.Hello).GetAcceptsInvitations
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetBuild
	var _ func(*gestav1.Hello) uint32 = (*gestav1.Hello).GetCredit
	var _ func(*gestav1.Hello) []byte = (*gestav1.Hello).GetDescriptors
	var _ func(*gestav1.Hello) []*gestav1.EntityKind = (*gestav1.Hello).GetKinds
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetProcess
	var _ func(*gestav1.Hello) uint32 = (*gestav1.Hello).GetProtocol
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetService
	var _ func(*gestav1.Hello) bool = (*gestav1.Hello).GetStarted
	var _ func(*gestav1.Hello) = (*gestav1.Hello).ProtoMessage
	var _ func(*gestav1.Hello) protoreflect.Message = (*gestav1.Hello).ProtoReflect
	var _ func(*gestav1.Hello) = (*gestav1.Hello).Reset
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).String
}

func _(v *gestav1.Invitation) {
	var _ *string = &v.NodeId
	var _ *string = &v.Address
	var _ *[]byte = &v.Ticket
	var _ func(*gestav1.Invitation) ([]byte, []int) = (*gestav1.Invitation).Descriptor
	var _ func(*gestav1.Invitation) string = (*gestav1.Invitation).GetAddress
	var _ func(*gestav1.Invitation) string = (*gestav1.Invitation).GetNodeId
	var _ func(*gestav1.Invitation) []byte = (*gestav1.Invitation).GetTicket
	var _ func(*gestav1.Invitation) = (*gestav1.Invitation).ProtoMessage
	var _ func(*gestav1.Invitation) protoreflect.Message = (*gestav1.Invitation).ProtoReflect
	var _ func(*gestav1.Invitation) = (*gestav1.Invitation).Reset
	var _ func(*gestav1.Invitation) string = (*gestav1.Invitation).String
}

func _(v *gestav1.KeepHolder) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *uint64 = &v.Bytes
	var _ **timestamppb.Timestamp = &v.Since
	var _ **timestamppb.Timestamp = &v.Until
	var _ func(*gestav1.KeepHolder) ([]byte, []int) = (*gestav1.KeepHolder).Descriptor
	var _ func(*gestav1.KeepHolder) uint64 = (*gestav1.KeepHolder).GetBytes
	var _ func(*gestav1.KeepHolder) string = (*gestav1.KeepHolder).GetKind
	var _ func(*gestav1.KeepHolder) string = (*gestav1.KeepHolder).GetName
	var _ func(*gestav1.KeepHolder) *timestamppb.Timestamp = (*gestav1.KeepHolder).GetSince
	var _ func(*gestav1.KeepHolder) *timestamppb.Timestamp = (*gestav1.KeepHolder).GetUntil
	var _ func(*gestav1.KeepHolder) = (*gestav1.KeepHolder).ProtoMessage
	var _ func(*gestav1.KeepHolder) protoreflect.Message = (*gestav1.KeepHolder).ProtoReflect
	var _ func(*gestav1.KeepHolder) = (*gestav1.KeepHolder).Reset
	var _ func(*gestav1.KeepHolder) string = (*gestav1.KeepHolder).String
}

func _(v *gestav1.ListActionsRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListActionsRequest) ([]byte, []int) = (*gestav1.ListActionsRequest).Descriptor
	var _ func(*gestav1.ListActionsRequest) string = (*gestav1.ListActionsRequest).GetKey
	var _ func(*gestav1.ListActionsRequest) string = (*gestav1.ListActionsRequest).GetKind
	var _ func(*gestav1.ListActionsRequest) uint32 = (*gestav1.ListActionsRequest).GetLimit
	var _ func(*gestav1.ListActionsRequest) = (*gestav1.ListActionsRequest).ProtoMessage
	var _ func(*gestav1.ListActionsRequest) protoreflect.Message = (*gestav1.ListActionsRequest).ProtoReflect
	var _ func(*gestav1.ListActionsRequest) = (*gestav1.ListActionsRequest).Reset
	var _ func(*gestav1.ListActionsRequest) string = (*gestav1.ListActionsRequest).String
}

func _(v *gestav1.ListActionsResponse) {
	var _ *[]*gestav1.PendingAction = &v.Actions
	var _ *bool = &v.Truncated
	var _ func(*gestav1.ListActionsResponse) ([]byte, []int) = (*gestav1.ListActionsResponse).Descriptor
	var _ func(*gestav1.ListActionsResponse) []*gestav1.PendingAction = (*gestav1.ListActionsResponse).GetActions
	var _ func(*gestav1.ListActionsResponse) bool = (*gestav1.ListActionsResponse).GetTruncated
	var _ func(*gestav1.ListActionsResponse) = (*gestav1.ListActionsResponse).ProtoMessage
	var _ func(*gestav1.ListActionsResponse) protoreflect.Message = (*gestav1.ListActionsResponse).ProtoReflect
	var _ func(*gestav1.ListActionsResponse) = (*gestav1.ListActionsResponse).Reset
	var _ func(*gestav1.ListActionsResponse) string = (*gestav1.ListActionsResponse).String
}

func _(v *gestav1.ListBackupsRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListBackupsRequest) ([]byte, []int) = (*gestav1.ListBackupsRequest).Descriptor
	var _ func(*gestav1.ListBackupsRequest) string = (*gestav1.ListBackupsRequest).GetName
	var _ func(*gestav1.ListBackupsRequest) = (*gestav1.ListBackupsRequest).ProtoMessage
	var _ func(*gestav1.ListBackupsRequest) protoreflect.Message = (*gestav1.ListBackupsRequest).ProtoReflect
	var _ func(*gestav1.ListBackupsRequest) = (*gestav1.ListBackupsRequest).Reset
	var _ func(*gestav1.ListBackupsRequest) string = (*gestav1.ListBackupsRequest).String
}

func _(v *gestav1.ListBackupsResponse) {
	var _ *[]*gestav1.BackupStatus = &v.Backups
	var _ func(*gestav1.ListBackupsResponse) ([]byte, []int) = (*gestav1.ListBackupsResponse).Descriptor
	var _ func(*gestav1.ListBackupsResponse) []*gestav1.BackupStatus = (*gestav1.ListBackupsResponse).GetBackups
	var _ func(*gestav1.ListBackupsResponse) = (*gestav1.ListBackupsResponse).ProtoMessage
	var _ func(*gestav1.ListBackupsResponse) protoreflect.Message = (*gestav1.ListBackupsResponse).ProtoReflect
	var _ func(*gestav1.ListBackupsResponse) = (*gestav1.ListBackupsResponse).Reset
	var _ func(*gestav1.ListBackupsResponse) string = (*gestav1.ListBackupsResponse).String
}

func _(v *gestav1.ListConstraintsRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListConstraintsRequest) ([]byte, []int) = (*gestav1.ListConstraintsRequest).Descriptor
	var _ func(*gestav1.ListConstraintsRequest) string = (*gestav1.ListConstraintsRequest).GetName
	var _ func(*gestav1.ListConstraintsRequest) = (*gestav1.ListConstraintsRequest).ProtoMessage
	var _ func(*gestav1.ListConstraintsRequest) protoreflect.Message = (*gestav1.ListConstraintsRequest).ProtoReflect
	var _ func(*gestav1.ListConstraintsRequest) = (*gestav1.ListConstraintsRequest).Reset
	var _ func(*gestav1.ListConstraintsRequest) string = (*gestav1.ListConstraintsRequest).String
}

func _(v *gestav1.ListConstraintsResponse) {
	var _ *[]*gestav1.ConstraintStatus = &v.Constraints
	var _ func(*gestav1.ListConstraintsResponse) ([]byte, []int) = (*gestav1.ListConstraintsResponse).Descriptor
	var _ func(*gestav1.ListConstraintsResponse) []*gestav1.ConstraintStatus = (*gestav1.ListConstraintsResponse).GetConstraints
	var _ func(*gestav1.ListConstraintsResponse) = (*gestav1.ListConstraintsResponse).ProtoMessage
	var _ func(*gestav1.ListConstraintsResponse) protoreflect.Message = (*gestav1.ListConstraintsResponse).ProtoReflect
	var _ func(*gestav1.ListConstraintsResponse) = (*gestav1.ListConstraintsResponse).Reset
	var _ func(*gestav1.ListConstraintsResponse) string = (*gestav1.ListConstraintsResponse).String
}

func _(v *gestav1.ListCursorsRequest) {
	var _ *string = &v.Prefix
	var _ *string = &v.After
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListCursorsRequest) ([]byte, []int) = (*gestav1.ListCursorsRequest).Descriptor
	var _ func(*gestav1.ListCursorsRequest) string = (*gestav1.ListCursorsRequest).GetAfter
	var _ func(*gestav1.ListCursorsRequest) uint32 = (*gestav1.ListCursorsRequest).GetLimit
	var _ func(*gestav1.ListCursorsRequest) string = (*gestav1.ListCursorsRequest).GetPrefix
	var _ func(*gestav1.ListCursorsRequest) = (*gestav1.ListCursorsRequest).ProtoMessage
	var _ func(*gestav1.ListCursorsRequest) protoreflect.Message = (*gestav1.ListCursorsRequest).ProtoReflect
	var _ func(*gestav1.ListCursorsRequest) = (*gestav1.ListCursorsRequest).Reset
	var _ func(*gestav1.ListCursorsRequest) string = (*gestav1.ListCursorsRequest).String
}

func _(v *gestav1.ListCursorsResponse) {
	var _ *[]*gestav1.Cursor = &v.Cursors
	var _ *bool = &v.More
	var _ func(*gestav1.ListCursorsResponse) ([]byte, []int) = (*gestav1.ListCursorsResponse).Descriptor
	var _ func(*gestav1.ListCursorsResponse) []*gestav1.Cursor = (*gestav1.ListCursorsResponse).GetCursors
	var _ func(*gestav1.ListCursorsResponse) bool = (*gestav1.ListCursorsResponse).GetMore
	var _ func(*gestav1.ListCursorsResponse) = (*gestav1.ListCursorsResponse).ProtoMessage
	var _ func(*gestav1.ListCursorsResponse) protoreflect.Message = (*gestav1.ListCursorsResponse).ProtoReflect
	var _ func(*gestav1.ListCursorsResponse) = (*gestav1.ListCursorsResponse).Reset
	var _ func(*gestav1.ListCursorsResponse) string = (*gestav1.ListCursorsResponse).String
}

func _(v *gestav1.ListErasuresRequest) {
	var _ *string = &v.Topic
	var _ *[]string = &v.Keys
	var _ *string = &v.After
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListErasuresRequest) ([]byte, []int) = (*gestav1.ListErasuresRequest).Descriptor
	var _ func(*gestav1.ListErasuresRequest) string = (*gestav1.ListErasuresRequest).GetAfter
	var _ func(*gestav1.ListErasuresRequest) []string = (*gestav1.ListErasuresRequest).GetKeys
	var _ func(*gestav1.ListErasuresRequest) uint32 = (*gestav1.ListErasuresRequest).GetLimit
	var _ func(*gestav1.ListErasuresRequest) string = (*gestav1.ListErasuresRequest).GetTopic
	var _ func(*gestav1.ListErasuresRequest) = (*gestav1.ListErasuresRequest).ProtoMessage
	var _ func(*gestav1.ListErasuresRequest) protoreflect.Message = (*gestav1.ListErasuresRequest).ProtoReflect
	var _ func(*gestav1.ListErasuresRequest) = (*gestav1.ListErasuresRequest).Reset
	var _ func(*gestav1.ListErasuresRequest) string = (*gestav1.ListErasuresRequest).String
}

func _(v *gestav1.ListErasuresResponse) {
	var _ *[]*gestav1.Erasure = &v.Erasures
	var _ *string = &v.Next
	var _ func(*gestav1.ListErasuresResponse) ([]byte, []int) = (*gestav1.ListErasuresResponse).Descriptor
	var _ func(*gestav1.ListErasuresResponse) []*gestav1.Erasure = (*gestav1.ListErasuresResponse).GetErasures
	var _ func(*gestav1.ListErasuresResponse) string = (*gestav1.ListErasuresResponse).GetNext
	var _ func(*gestav1.ListErasuresResponse) = (*gestav1.ListErasuresResponse).ProtoMessage
	var _ func(*gestav1.ListErasuresResponse) protoreflect.Message = (*gestav1.ListErasuresResponse).ProtoReflect
	var _ func(*gestav1.ListErasuresResponse) = (*gestav1.ListErasuresResponse).Reset
	var _ func(*gestav1.ListErasuresResponse) string = (*gestav1.ListErasuresResponse).String
}

func _(v *gestav1.ListEventTypesRequest) {
	var _ *string = &v.Topic
	var _ *uint32 = &v.Sample
	var _ func(*gestav1.ListEventTypesRequest) ([]byte, []int) = (*gestav1.ListEventTypesRequest).Descriptor
	var _ func(*gestav1.ListEventTypesRequest) uint32 = (*gestav1.ListEventTypesRequest).GetSample
	var _ func(*gestav1.ListEventTypesRequest) string = (*gestav1.ListEventTypesRequest).GetTopic
	var _ func(*gestav1.ListEventTypesRequest) = (*gestav1.ListEventTypesRequest).ProtoMessage
	var _ func(*gestav1.ListEventTypesRequest) protoreflect.Message = (*gestav1.ListEventTypesRequest).ProtoReflect
	var _ func(*gestav1.ListEventTypesRequest) = (*gestav1.ListEventTypesRequest).Reset
	var _ func(*gestav1.ListEventTypesRequest) string = (*gestav1.ListEventTypesRequest).String
}

func _(v *gestav1.ListEventTypesResponse) {
	var _ *[]*gestav1.EventTypeCount = &v.Types
	var _ *uint32 = &v.Sampled
	var _ *bool = &v.Complete
	var _ func(*gestav1.ListEventTypesResponse) ([]byte, []int) = (*gestav1.ListEventTypesResponse).Descriptor
	var _ func(*gestav1.ListEventTypesResponse) bool = (*gestav1.ListEventTypesResponse).GetComplete
	var _ func(*gestav1.ListEventTypesResponse) uint32 = (*gestav1.ListEventTypesResponse).GetSampled
	var _ func(*gestav1.ListEventTypesResponse) []*gestav1.EventTypeCount = (*gestav1.ListEventTypesResponse).GetTypes
	var _ func(*gestav1.ListEventTypesResponse) = (*gestav1.ListEventTypesResponse).ProtoMessage
	var _ func(*gestav1.ListEventTypesResponse) protoreflect.Message = (*gestav1.ListEventTypesResponse).ProtoReflect
	var _ func(*gestav1.ListEventTypesResponse) = (*gestav1.ListEventTypesResponse).Reset
	var _ func(*gestav1.ListEventTypesResponse) string = (*gestav1.ListEventTypesResponse).String
}

func _(v *gestav1.ListFlowsRequest) {
	var _ func(*gestav1.ListFlowsRequest) ([]byte, []int) = (*gestav1.ListFlowsRequest).Descriptor
	var _ func(*gestav1.ListFlowsRequest) = (*gestav1.ListFlowsRequest).ProtoMessage
	var _ func(*gestav1.ListFlowsRequest) protoreflect.Message = (*gestav1.ListFlowsRequest).ProtoReflect
	var _ func(*gestav1.ListFlowsRequest) = (*gestav1.ListFlowsRequest).Reset
	var _ func(*gestav1.ListFlowsRequest) string = (*gestav1.ListFlowsRequest).String
}

func _(v *gestav1.ListFlowsResponse) {
	var _ *[]*gestav1.Flow = &v.Sources
	var _ *[]*gestav1.Flow = &v.Subscriptions
	var _ func(*gestav1.ListFlowsResponse) ([]byte, []int) = (*gestav1.ListFlowsResponse).Descriptor
	var _ func(*gestav1.ListFlowsResponse) []*gestav1.Flow = (*gestav1.ListFlowsResponse).GetSources
	var _ func(*gestav1.ListFlowsResponse) []*gestav1.Flow = (*gestav1.ListFlowsResponse).GetSubscriptions
	var _ func(*gestav1.ListFlowsResponse) = (*gestav1.ListFlowsResponse).ProtoMessage
	var _ func(*gestav1.ListFlowsResponse) protoreflect.Message = (*gestav1.ListFlowsResponse).ProtoReflect
	var _ func(*gestav1.ListFlowsResponse) = (*gestav1.ListFlowsResponse).Reset
	var _ func(*gestav1.ListFlowsResponse) string = (*gestav1.ListFlowsResponse).String
}

func _(v *gestav1.ListKindsRequest) {
	var _ *string = &v.Prefix
	var _ func(*gestav1.ListKindsRequest) ([]byte, []int) = (*gestav1.ListKindsRequest).Descriptor
	var _ func(*gestav1.ListKindsRequest) string = (*gestav1.ListKindsRequest).GetPrefix
	var _ func(*gestav1.ListKindsRequest) = (*gestav1.ListKindsRequest).ProtoMessage
	var _ func(*gestav1.ListKindsRequest) protoreflect.Message = (*gestav1.ListKindsRequest).ProtoReflect
	var _ func(*gestav1.ListKindsRequest) = (*gestav1.ListKindsRequest).Reset
	var _ func(*gestav1.ListKindsRequest) string = (*gestav1.ListKindsRequest).String
}

func _(v *gestav1.ListKindsResponse) {
	var _ *[]*gestav1.ServedKind = &v.Kinds
	var _ *[]string = &v.UnreachableNodes
	var _ func(*gestav1.ListKindsResponse) ([]byte, []int) = (*gestav1.ListKindsResponse).Descriptor
	var _ func(*gestav1.ListKindsResponse) []*gestav1.ServedKind = (*gestav1.ListKindsResponse).GetKinds
	var _ func(*gestav1.ListKindsResponse) []string = (*gestav1.ListKindsResponse).GetUnreachableNodes
	var _ func(*gestav1.ListKindsResponse) = (*gestav1.ListKindsResponse).ProtoMessage
	var _ func(*gestav1.ListKindsResponse) protoreflect.Message = (*gestav1.ListKindsResponse).ProtoReflect
	var _ func(*gestav1.ListKindsResponse) = (*gestav1.ListKindsResponse).Reset
	var _ func(*gestav1.ListKindsResponse) string = (*gestav1.ListKindsResponse).String
}

func _(v *gestav1.ListNodeDependentsRequest) {
	var _ *string = &v.NodeId
	var _ func(*gestav1.ListNodeDependentsRequest) ([]byte, []int) = (*gestav1.ListNodeDependentsRequest).Descriptor
	var _ func(*gestav1.ListNodeDependentsRequest) string = (*gestav1.ListNodeDependentsRequest).GetNodeId
	var _ func(*gestav1.ListNodeDependentsRequest) = (*gestav1.ListNodeDependentsRequest).ProtoMessage
	var _ func(*gestav1.ListNodeDependentsRequest) protoreflect.Message = (*gestav1.ListNodeDependentsRequest).ProtoReflect
	var _ func(*gestav1.ListNodeDependentsRequest) = (*gestav1.ListNodeDependentsRequest).Reset
	var _ func(*gestav1.ListNodeDependentsRequest) string = (*gestav1.ListNodeDependentsRequest).String
}

func _(v *gestav1.ListNodeDependentsResponse) {
	var _ *[]*gestav1.NodeDependent = &v.Dependents
	var _ func(*gestav1.ListNodeDependentsResponse) ([]byte, []int) = (*gestav1.ListNodeDependentsResponse).Descriptor
	var _ func(*gestav1.ListNodeDependentsResponse) []*gestav1.NodeDependent = (*gestav1.ListNodeDependentsResponse).GetDependents
	var _ func(*gestav1.ListNodeDependentsResponse) = (*gestav1.ListNodeDependentsResponse).ProtoMessage
	var _ func(*gestav1.ListNodeDependentsResponse) protoreflect.Message = (*gestav1.ListNodeDependentsResponse).ProtoReflect
	var _ func(*gestav1.ListNodeDependentsResponse) = (*gestav1.ListNodeDependentsResponse).Reset
	var _ func(*gestav1.ListNodeDependentsResponse) string = (*gestav1.ListNodeDependentsResponse).String
}

func _(v *gestav1.ListProblemsRequest) {
	var _ func(*gestav1.ListProblemsRequest) ([]byte, []int) = (*gestav1.ListProblemsRequest).Descriptor
	var _ func(*gestav1.ListProblemsRequest) = (*gestav1.ListProblemsRequest).ProtoMessage
	var _ func(*gestav1.ListProblemsRequest) protoreflect.Message = (*gestav1.ListProblemsRequest).ProtoReflect
	var _ func(*gestav1.ListProblemsRequest) = (*gestav1.ListProblemsRequest).Reset
	var _ func(*gestav1.ListProblemsRequest) string = (*gestav1.ListProblemsRequest).String
}

func _(v *gestav1.ListProblemsResponse) {
	var _ *[]*gestav1.ClusterProblem = &v.Problems
	var _ func(*gestav1.ListProblemsResponse) ([]byte, []int) = (*gestav1.ListProblemsResponse).Descriptor
	var _ func(*gestav1.ListProblemsResponse) []*gestav1.ClusterProblem = (*gestav1.ListProblemsResponse).GetProblems
	var _ func(*gestav1.ListProblemsResponse) = (*gestav1.ListProblemsResponse).ProtoMessage
	var _ func(*gestav1.ListProblemsResponse) protoreflect.Message = (*gestav1.ListProblemsResponse).ProtoReflect
	var _ func(*gestav1.ListProblemsResponse) = (*gestav1.ListProblemsResponse).Reset
	var _ func(*gestav1.ListProblemsResponse) string = (*gestav1.ListProblemsResponse).String
}

func _(v *gestav1.ListResourceVersionsRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *bool = &v.Yaml
	var _ func(*gestav1.ListResourceVersionsRequest) ([]byte, []int) = (*gestav1.ListResourceVersionsRequest).Descriptor
	var _ func(*gestav1.ListResourceVersionsRequest) string = (*gestav1.ListResourceVersionsRequest).GetKind
	var _ func(*gestav1.ListResourceVersionsRequest) string = (*gestav1.ListResourceVersionsRequest).GetName
	var _ func(*gestav1.ListResourceVersionsRequest) bool = (*gestav1.ListResourceVersionsRequest).GetYaml
	var _ func(*gestav1.ListResourceVersionsRequest) = (*gestav1.ListResourceVersionsRequest).ProtoMessage
	var _ func(*gestav1.ListResourceVersionsRequest) protoreflect.Message = (*gestav1.ListResourceVersionsRequest).ProtoReflect
	var _ func(*gestav1.ListResourceVersionsRequest) = (*gestav1.ListResourceVersionsRequest).Reset
	var _ func(*gestav1.ListResourceVersionsRequest) string = (*gestav1.ListResourceVersionsRequest).String
}

func _(v *gestav1.ListResourceVersionsResponse) {
	var _ *[]*gestav1.ResourceVersion = &v.Versions
	var _ func(*gestav1.ListResourceVersionsResponse) ([]byte, []int) = (*gestav1.ListResourceVersionsResponse).Descriptor
	var _ func(*gestav1.ListResourceVersionsResponse) []*gestav1.ResourceVersion = (*gestav1.ListResourceVersionsResponse).GetVersions
	var _ func(*gestav1.ListResourceVersionsResponse) = (*gestav1.ListResourceVersionsResponse).ProtoMessage
	var _ func(*gestav1.ListResourceVersionsResponse) protoreflect.Message = (*gestav1.ListResourceVersionsResponse).ProtoReflect
	var _ func(*gestav1.ListResourceVersionsResponse) = (*gestav1.ListResourceVersionsResponse).Reset
	var _ func(*gestav1.ListResourceVersionsResponse) string = (*gestav1.ListResourceVersionsResponse).String
}

func _(v *gestav1.ListResourcesRequest) {
	var _ *string = &v.Kind
	var _ func(*gestav1.ListResourcesRequest) ([]byte, []int) = (*gestav1.ListResourcesRequest).Descriptor
	var _ func(*gestav1.ListResourcesRequest) string = (*gestav1.ListResourcesRequest).GetKind
	var _ func(*gestav1.ListResourcesRequest) = (*gestav1.ListResourcesRequest).ProtoMessage
	var _ func(*gestav1.ListResourcesRequest) protoreflect.Message = (*gestav1.ListResourcesRequest).ProtoReflect
	var _ func(*gestav1.ListResourcesRequest) = (*gestav1.ListResourcesRequest).Reset
	var _ func(*gestav1.ListResourcesRequest) string = (*gestav1.ListResourcesRequest).String
}

func _(v *gestav1.ListResourcesResponse) {
	var _ *[]*gestav1.Resource = &v.Resources
	var _ *uint64 = &v.Change
	var _ func(*gestav1.ListResourcesResponse) ([]byte, []int) = (*gestav1.ListResourcesResponse).Descriptor
	var _ func(*gestav1.ListResourcesResponse) uint64 = (*gestav1.ListResourcesResponse).GetChange
	var _ func(*gestav1.ListResourcesResponse) []*gestav1.Resource = (*gestav1.ListResourcesResponse).GetResources
	var _ func(*gestav1.ListResourcesResponse) = (*gestav1.ListResourcesResponse).ProtoMessage
	var _ func(*gestav1.ListResourcesResponse) protoreflect.Message = (*gestav1.ListResourcesResponse).ProtoReflect
	var _ func(*gestav1.ListResourcesResponse) = (*gestav1.ListResourcesResponse).Reset
	var _ func(*gestav1.ListResourcesResponse) string = (*gestav1.ListResourcesResponse).String
}

func _(v *gestav1.ListSchemasRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListSchemasRequest) ([]byte, []int) = (*gestav1.ListSchemasRequest).Descriptor
	var _ func(*gestav1.ListSchemasRequest) string = (*gestav1.ListSchemasRequest).GetName
	var _ func(*gestav1.ListSchemasRequest) = (*gestav1.ListSchemasRequest).ProtoMessage
	var _ func(*gestav1.ListSchemasRequest) protoreflect.Message = (*gestav1.ListSchemasRequest).ProtoReflect
	var _ func(*gestav1.ListSchemasRequest) = (*gestav1.ListSchemasRequest).Reset
	var _ func(*gestav1.ListSchemasRequest) string = (*gestav1.ListSchemasRequest).String
}

func _(v *gestav1.ListSchemasResponse) {
	var _ *[]*gestav1.SchemaStatus = &v.Schemas
	var _ func(*gestav1.ListSchemasResponse) ([]byte, []int) = (*gestav1.ListSchemasResponse).Descriptor
	var _ func(*gestav1.ListSchemasResponse) []*gestav1.SchemaStatus = (*gestav1.ListSchemasResponse).GetSchemas
	var _ func(*gestav1.ListSchemasResponse) = (*gestav1.ListSchemasResponse).ProtoMessage
	var _ func(*gestav1.ListSchemasResponse) protoreflect.Message = (*gestav1.ListSchemasResponse).ProtoReflect
	var _ func(*gestav1.ListSchemasResponse) = (*gestav1.ListSchemasResponse).Reset
	var _ func(*gestav1.ListSchemasResponse) string = (*gestav1.ListSchemasResponse).String
}

func _(v *gestav1.ListShardsRequest) {
	var _ func(*gestav1.ListShardsRequest) ([]byte, []int) = (*gestav1.ListShardsRequest).Descriptor
	var _ func(*gestav1.ListShardsRequest) = (*gestav1.ListShardsRequest).ProtoMessage
	var _ func(*gestav1.ListShardsRequest) protoreflect.Message = (*gestav1.ListShardsRequest).ProtoReflect
	var _ func(*gestav1.ListShardsRequest) = (*gestav1.ListShardsRequest).Reset
	var _ func(*gestav1.ListShardsRequest) string = (*gestav1.ListShardsRequest).String
}

func _(v *gestav1.ListShardsResponse) {
	var _ *[]*gestav1.Shard = &v.Shards
	var _ func(*gestav1.ListShardsResponse) ([]byte, []int) = (*gestav1.ListShardsResponse).Descriptor
	var _ func(*gestav1.ListShardsResponse) []*gestav1.Shard = (*gestav1.ListShardsResponse).GetShards
	var _ func(*gestav1.ListShardsResponse) = (*gestav1.ListShardsResponse).ProtoMessage
	var _ func(*gestav1.ListShardsResponse) protoreflect.Message = (*gestav1.ListShardsResponse).ProtoReflect
	var _ func(*gestav1.ListShardsResponse) = (*gestav1.ListShardsResponse).Reset
	var _ func(*gestav1.ListShardsResponse) string = (*gestav1.ListShardsResponse).String
}

func _(v *gestav1.ListSourcesRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListSourcesRequest) ([]byte, []int) = (*gestav1.ListSourcesRequest).Descriptor
	var _ func(*gestav1.ListSourcesRequest) string = (*gestav1.ListSourcesRequest).GetName
	var _ func(*gestav1.ListSourcesRequest) = (*gestav1.ListSourcesRequest).ProtoMessage
	var _ func(*gestav1.ListSourcesRequest) protoreflect.Message = (*gestav1.ListSourcesRequest).ProtoReflect
	var _ func(*gestav1.ListSourcesRequest) = (*gestav1.ListSourcesRequest).Reset
	var _ func(*gestav1.ListSourcesRequest) string = (*gestav1.ListSourcesRequest).String
}

func _(v *gestav1.ListSourcesResponse) {
	var _ *[]*gestav1.SourceStatus = &v.Sources
	var _ func(*gestav1.ListSourcesResponse) ([]byte, []int) = (*gestav1.ListSourcesResponse).Descriptor
	var _ func(*gestav1.ListSourcesResponse) []*gestav1.SourceStatus = (*gestav1.ListSourcesResponse).GetSources
	var _ func(*gestav1.ListSourcesResponse) = (*gestav1.ListSourcesResponse).ProtoMessage
	var _ func(*gestav1.ListSourcesResponse) protoreflect.Message = (*gestav1.ListSourcesResponse).ProtoReflect
	var _ func(*gestav1.ListSourcesResponse) = (*gestav1.ListSourcesResponse).Reset
	var _ func(*gestav1.ListSourcesResponse) string = (*gestav1.ListSourcesResponse).String
}

func _(v *gestav1.ListStreamsRequest) {
	var _ *string = &v.Topic
	var _ *string = &v.Prefix
	var _ *string = &v.After
	var _ *bool = &v.HasAfter
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListStreamsRequest) ([]byte, []int) = (*gestav1.ListStreamsRequest).Descriptor
	var _ func(*gestav1.ListStreamsRequest) string = (*gestav1.ListStreamsRequest).GetAfter
	var _ func(*gestav1.ListStreamsRequest) bool = (*gestav1.ListStreamsRequest).GetHasAfter
	var _ func(*gestav1.ListStreamsRequest) uint32 = (*gestav1.ListStreamsRequest).GetLimit
	var _ func(*gestav1.ListStreamsRequest) string = (*gestav1.ListStreamsRequest).GetPrefix
	var _ func(*gestav1.ListStreamsRequest) string = (*gestav1.ListStreamsRequest).GetTopic
	var _ func(*gestav1.ListStreamsRequest) = (*gestav1.ListStreamsRequest).ProtoMessage
	var _ func(*gestav1.ListStreamsRequest) protoreflect.Message = (*gestav1.ListStreamsRequest).ProtoReflect
	var _ func(*gestav1.ListStreamsRequest) = (*gestav1.ListStreamsRequest).Reset
	var _ func(*gestav1.ListStreamsRequest) string = (*gestav1.ListStreamsRequest).String
}

func _(v *gestav1.ListStreamsResponse) {
	var _ *[]*gestav1.Stream = &v.Streams
	var _ *bool = &v.More
	var _ func(*gestav1.ListStreamsResponse) ([]byte, []int) = (*gestav1.ListStreamsResponse).Descriptor
	var _ func(*gestav1.ListStreamsResponse) bool = (*gestav1.ListStreamsResponse).GetMore
	var _ func(*gestav1.ListStreamsResponse) []*gestav1.Stream = (*gestav1.ListStreamsResponse).GetStreams
	var _ func(*gestav1.ListStreamsResponse) = (*gestav1.ListStreamsResponse).ProtoMessage
	var _ func(*gestav1.ListStreamsResponse) protoreflect.Message = (*gestav1.ListStreamsResponse).ProtoReflect
	var _ func(*gestav1.ListStreamsResponse) = (*gestav1.ListStreamsResponse).Reset
	var _ func(*gestav1.ListStreamsResponse) string = (*gestav1.ListStreamsResponse).String
}

func _(v *gestav1.ListSubscriptionsRequest) {
	var _ *string = &v.Name
	var _ **uint32 = &v.Lane
	var _ func(*gestav1.ListSubscriptionsRequest) ([]byte, []int) = (*gestav1.ListSubscriptionsRequest).Descriptor
	var _ func(*gestav1.ListSubscriptionsRequest) uint32 = (*gestav1.ListSubscriptionsRequest).GetLane
	var _ func(*gestav1.ListSubscriptionsRequest) string = (*gestav1.ListSubscriptionsRequest).GetName
	var _ func(*gestav1.ListSubscriptionsRequest) = (*gestav1.ListSubscriptionsRequest).ProtoMessage
	var _ func(*gestav1.ListSubscriptionsRequest) protoreflect.Message = (*gestav1.ListSubscriptionsRequest).ProtoReflect
	var _ func(*gestav1.ListSubscriptionsRequest) = (*gestav1.ListSubscriptionsRequest).Reset
	var _ func(*gestav1.ListSubscriptionsRequest) string = (*gestav1.ListSubscriptionsRequest).String
}

func _(v *gestav1.ListSubscriptionsResponse) {
	var _ *[]*gestav1.SubscriptionLane = &v.Lanes
	var _ func(*gestav1.ListSubscriptionsResponse) ([]byte, []int) = (*gestav1.ListSubscriptionsResponse).Descriptor
	var _ func(*gestav1.ListSubscriptionsResponse) []*gestav1.SubscriptionLane = (*gestav1.ListSubscriptionsResponse).GetLanes
	var _ func(*gestav1.ListSubscriptionsResponse) = (*gestav1.ListSubscriptionsResponse).ProtoMessage
	var _ func(*gestav1.ListSubscriptionsResponse) protoreflect.Message = (*gestav1.ListSubscriptionsResponse).ProtoReflect
	var _ func(*gestav1.ListSubscriptionsResponse) = (*gestav1.ListSubscriptionsResponse).Reset
	var _ func(*gestav1.ListSubscriptionsResponse) string = (*gestav1.ListSubscriptionsResponse).String
}

func _(v *gestav1.ListTablesRequest) {
	var _ *string = &v.Tables
	var _ func(*gestav1.ListTablesRequest) ([]byte, []int) = (*gestav1.ListTablesRequest).Descriptor
	var _ func(*gestav1.ListTablesRequest) string = (*gestav1.ListTablesRequest).GetTables
	var _ func(*gestav1.ListTablesRequest) = (*gestav1.ListTablesRequest).ProtoMessage
	var _ func(*gestav1.ListTablesRequest) protoreflect.Message = (*gestav1.ListTablesRequest).ProtoReflect
	var _ func(*gestav1.ListTablesRequest) = (*gestav1.ListTablesRequest).Reset
	var _ func(*gestav1.ListTablesRequest) string = (*gestav1.ListTablesRequest).String
}

func _(v *gestav1.ListTablesResponse) {
	var _ *[]*gestav1.Table = &v.Tables
	var _ func(*gestav1.ListTablesResponse) ([]byte, []int) = (*gestav1.ListTablesResponse).Descriptor
	var _ func(*gestav1.ListTablesResponse) []*gestav1.Table = (*gestav1.ListTablesResponse).GetTables
	var _ func(*gestav1.ListTablesResponse) = (*gestav1.ListTablesResponse).ProtoMessage
	var _ func(*gestav1.ListTablesResponse) protoreflect.Message = (*gestav1.ListTablesResponse).ProtoReflect
	var _ func(*gestav1.ListTablesResponse) = (*gestav1.ListTablesResponse).Reset
	var _ func(*gestav1.ListTablesResponse) string = (*gestav1.ListTablesResponse).String
}

func _(v *gestav1.ListTimelinesRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListTimelinesRequest) ([]byte, []int) = (*gestav1.ListTimelinesRequest).Descriptor
	var _ func(*gestav1.ListTimelinesRequest) string = (*gestav1.ListTimelinesRequest).GetName
	var _ func(*gestav1.ListTimelinesRequest) = (*gestav1.ListTimelinesRequest).ProtoMessage
	var _ func(*gestav1.ListTimelinesRequest) protoreflect.Message = (*gestav1.ListTimelinesRequest).ProtoReflect
	var _ func(*gestav1.ListTimelinesRequest) = (*gestav1.ListTimelinesRequest).Reset
	var _ func(*gestav1.ListTimelinesRequest) string = (*gestav1.ListTimelinesRequest).String
}

func _(v *gestav1.ListTimelinesResponse) {
	var _ *[]*gestav1.BackupTimeline = &v.Timelines
	var _ func(*gestav1.ListTimelinesResponse) ([]byte, []int) = (*gestav1.ListTimelinesResponse).Descriptor
	var _ func(*gestav1.ListTimelinesResponse) []*gestav1.BackupTimeline = (*gestav1.ListTimelinesResponse).GetTimelines
	var _ func(*gestav1.ListTimelinesResponse) = (*gestav1.ListTimelinesResponse).ProtoMessage
	var _ func(*gestav1.ListTimelinesResponse) protoreflect.Message = (*gestav1.ListTimelinesResponse).ProtoReflect
	var _ func(*gestav1.ListTimelinesResponse) = (*gestav1.ListTimelinesResponse).Reset
	var _ func(*gestav1.ListTimelinesResponse) string = (*gestav1.ListTimelinesResponse).String
}

func _(v *gestav1.ListTimersRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ **durationpb.Duration = &v.DueWithin
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListTimersRequest) ([]byte, []int) = (*gestav1.ListTimersRequest).Descriptor
	var _ func(*gestav1.ListTimersRequest) *durationpb.Duration = (*gestav1.ListTimersRequest).GetDueWithin
	var _ func(*gestav1.ListTimersRequest) string = (*gestav1.ListTimersRequest).GetKey
	var _ func(*gestav1.ListTimersRequest) string = (*gestav1.ListTimersRequest).GetKind
	var _ func(*gestav1.ListTimersRequest) uint32 = (*gestav1.ListTimersRequest).GetLimit
	var _ func(*gestav1.ListTimersRequest) = (*gestav1.ListTimersRequest).ProtoMessage
	var _ func(*gestav1.ListTimersRequest) protoreflect.Message = (*gestav1.ListTimersRequest).ProtoReflect
	var _ func(*gestav1.ListTimersRequest) = (*gestav1.ListTimersRequest).Reset
	var _ func(*gestav1.ListTimersRequest) string = (*gestav1.ListTimersRequest).String
}

func _(v *gestav1.ListTimersResponse) {
	var _ *[]*gestav1.PendingTimer = &v.Timers
	var _ *bool = &v.Truncated
	var _ **timestamppb.Timestamp = &v.Now
	var _ *string = &v.Paused
	var _ func(*gestav1.ListTimersResponse) ([]byte, []int) = (*gestav1.ListTimersResponse).Descriptor
	var _ func(*gestav1.ListTimersResponse) *timestamppb.Timestamp = (*gestav1.ListTimersResponse).GetNow
	var _ func(*gestav1.ListTimersResponse) string = (*gestav1.ListTimersResponse).GetPaused
	var _ func(*gestav1.ListTimersResponse) []*gestav1.PendingTimer = (*gestav1.ListTimersResponse).GetTimers
	var _ func(*gestav1.ListTimersResponse) bool = (*gestav1.ListTimersResponse).GetTruncated
	var _ func(*gestav1.ListTimersResponse) = (*gestav1.ListTimersResponse).ProtoMessage
	var _ func(*gestav1.ListTimersResponse) protoreflect.Message = (*gestav1.ListTimersResponse).ProtoReflect
	var _ func(*gestav1.ListTimersResponse) = (*gestav1.ListTimersResponse).Reset
	var _ func(*gestav1.ListTimersResponse) string = (*gestav1.ListTimersResponse).String
}

func _(v *gestav1.ListTokensRequest) {
	var _ func(*gestav1.ListTokensRequest) ([]byte, []int) = (*gestav1.ListTokensRequest).Descriptor
	var _ func(*gestav1.ListTokensRequest) = (*gestav1.ListTokensRequest).ProtoMessage
	var _ func(*gestav1.ListTokensRequest) protoreflect.Message = (*gestav1.ListTokensRequest).ProtoReflect
	var _ func(*gestav1.ListTokensRequest) = (*gestav1.ListTokensRequest).Reset
	var _ func(*gestav1.ListTokensRequest) string = (*gestav1.ListTokensRequest).String
}

func _(v *gestav1.ListTokensResponse) {
	var _ *[]*gestav1.AccessToken = &v.Tokens
	var _ func(*gestav1.ListTokensResponse) ([]byte, []int) = (*gestav1.ListTokensResponse).Descriptor
	var _ func(*gestav1.ListTokensResponse) []*gestav1.AccessToken = (*gestav1.ListTokensResponse).GetTokens
	var _ func(*gestav1.ListTokensResponse) = (*gestav1.ListTokensResponse).ProtoMessage
	var _ func(*gestav1.ListTokensResponse) protoreflect.Message = (*gestav1.ListTokensResponse).ProtoReflect
	var _ func(*gestav1.ListTokensResponse) = (*gestav1.ListTokensResponse).Reset
	var _ func(*gestav1.ListTokensResponse) string = (*gestav1.ListTokensResponse).String
}

func _(v *gestav1.ListTopicsRequest) {
	var _ *string = &v.Prefix
	var _ *string = &v.After
	var _ *uint32 = &v.Limit
	var _ *bool = &v.Activity
	var _ func(*gestav1.ListTopicsRequest) ([]byte, []int) = (*gestav1.ListTopicsRequest).Descriptor
	var _ func(*gestav1.ListTopicsRequest) bool = (*gestav1.ListTopicsRequest).GetActivity
	var _ func(*gestav1.ListTopicsRequest) string = (*gestav1.ListTopicsRequest).GetAfter
	var _ func(*gestav1.ListTopicsRequest) uint32 = (*gestav1.ListTopicsRequest).GetLimit
	var _ func(*gestav1.ListTopicsRequest) string = (*gestav1.ListTopicsRequest).GetPrefix
	var _ func(*gestav1.ListTopicsRequest) = (*gestav1.ListTopicsRequest).ProtoMessage
	var _ func(*gestav1.ListTopicsRequest) protoreflect.Message = (*gestav1.ListTopicsRequest).ProtoReflect
	var _ func(*gestav1.ListTopicsRequest) = (*gestav1.ListTopicsRequest).Reset
	var _ func(*gestav1.ListTopicsRequest) string = (*gestav1.ListTopicsRequest).String
}

func _(v *gestav1.ListTopicsResponse) {
	var _ *[]*gestav1.Topic = &v.Topics
	var _ *bool = &v.More
	var _ func(*gestav1.ListTopicsResponse) ([]byte, []int) = (*gestav1.ListTopicsResponse).Descriptor
	var _ func(*gestav1.ListTopicsResponse) bool = (*gestav1.ListTopicsResponse).GetMore
	var _ func(*gestav1.ListTopicsResponse) []*gestav1.Topic = (*gestav1.ListTopicsResponse).GetTopics
	var _ func(*gestav1.ListTopicsResponse) = (*gestav1.ListTopicsResponse).ProtoMessage
	var _ func(*gestav1.ListTopicsResponse) protoreflect.Message = (*gestav1.ListTopicsResponse).ProtoReflect
	var _ func(*gestav1.ListTopicsResponse) = (*gestav1.ListTopicsResponse).Reset
	var _ func(*gestav1.ListTopicsResponse) string = (*gestav1.ListTopicsResponse).String
}

func _(v *gestav1.ListViewsRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ListViewsRequest) ([]byte, []int) = (*gestav1.ListViewsRequest).Descriptor
	var _ func(*gestav1.ListViewsRequest) string = (*gestav1.ListViewsRequest).GetName
	var _ func(*gestav1.ListViewsRequest) = (*gestav1.ListViewsRequest).ProtoMessage
	var _ func(*gestav1.ListViewsRequest) protoreflect.Message = (*gestav1.ListViewsRequest).ProtoReflect
	var _ func(*gestav1.ListViewsRequest) = (*gestav1.ListViewsRequest).Reset
	var _ func(*gestav1.ListViewsRequest) string = (*gestav1.ListViewsRequest).String
}

func _(v *gestav1.ListViewsResponse) {
	var _ *[]*gestav1.ViewStatus = &v.Views
	var _ *[]string = &v.UnreachableNodes
	var _ func(*gestav1.ListViewsResponse) ([]byte, []int) = (*gestav1.ListViewsResponse).Descriptor
	var _ func(*gestav1.ListViewsResponse) []string = (*gestav1.ListViewsResponse).GetUnreachableNodes
	var _ func(*gestav1.ListViewsResponse) []*gestav1.ViewStatus = (*gestav1.ListViewsResponse).GetViews
	var _ func(*gestav1.ListViewsResponse) = (*gestav1.ListViewsResponse).ProtoMessage
	var _ func(*gestav1.ListViewsResponse) protoreflect.Message = (*gestav1.ListViewsResponse).ProtoReflect
	var _ func(*gestav1.ListViewsResponse) = (*gestav1.ListViewsResponse).Reset
	var _ func(*gestav1.ListViewsResponse) string = (*gestav1.ListViewsResponse).String
}

func _(v *gestav1.LoadRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ **gestav1.EntityKind = &v.Declaration
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.After
	var _ *bool = &v.FromEvents
	var _ *bool = &v.WithServedState
	var _ func(*gestav1.LoadRequest) ([]byte, []int) = (*gestav1.LoadRequest).Descriptor
	var _ func(*gestav1.LoadRequest) uint64 = (*gestav1.LoadRequest).GetAfter
	var _ func(*gestav1.LoadRequest) *gestav1.EntityKind = (*gestav1.LoadRequest).GetDeclaration
	var _ func(*gestav1.LoadRequest) bool = (*gestav1.LoadRequest).GetFromEvents
	var _ func(*gestav1.LoadRequest) string = (*gestav1.LoadRequest).GetKey
	var _ func(*gestav1.LoadRequest) string = (*gestav1.LoadRequest).GetKind
	var _ func(*gestav1.LoadRequest) uint64 = (*gestav1.LoadRequest).GetRevision
	var _ func(*gestav1.LoadRequest) bool = (*gestav1.LoadRequest).GetWithServedState
	var _ func(*gestav1.LoadRequest) = (*gestav1.LoadRequest).ProtoMessage
	var _ func(*gestav1.LoadRequest) protoreflect.Message = (*gestav1.LoadRequest).ProtoReflect
	var _ func(*gestav1.LoadRequest) = (*gestav1.LoadRequest).Reset
	var _ func(*gestav1.LoadRequest) string = (*gestav1.LoadRequest).String
}

func _(v *gestav1.LoadResponse) {
	var _ **gestav1.Task = &v.Task
	var _ **gestav1.UnreadableEvent = &v.Unreadable
	var _ **gestav1.EntityState = &v.ServedState
	var _ *string = &v.ServedError
	var _ func(*gestav1.LoadResponse) ([]byte, []int) = (*gestav1.LoadResponse).Descriptor
	var _ func(*gestav1.LoadResponse) string = (*gestav1.LoadResponse).GetServedError
	var _ func(*gestav1.LoadResponse) *gestav1.EntityState = (*gestav1.LoadResponse).GetServedState
	var _ func(*gestav1.LoadResponse) *gestav1.Task = (*gestav1.LoadResponse).GetTask
	var _ func(*gestav1.LoadResponse) *gestav1.UnreadableEvent = (*gestav1.LoadResponse).GetUnreadable
	var _ func(*gestav1.LoadResponse) = (*gestav1.LoadResponse).ProtoMessage
	var _ func(*gestav1.LoadResponse) protoreflect.Message = (*gestav1.LoadResponse).ProtoReflect
	var _ func(*gestav1.LoadResponse) = (*gestav1.LoadResponse).Reset
	var _ func(*gestav1.LoadResponse) string = (*gestav1.LoadResponse).String
}

func _(v *gestav1.LogClient) {
	var _ func(gestav1.LogClient, context.Context, *gestav1.AppendRequest, ...grpc.CallOption) (*gestav1.AppendResponse, error) = gestav1.LogClient.Append
	var _ func(gestav1.LogClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse], error) = gestav1.LogClient.AppendStream
	var _ func(gestav1.LogClient, context.Context, *gestav1.HeadRequest, ...grpc.CallOption) (*gestav1.HeadResponse, error) = gestav1.LogClient.Head
	var _ func(gestav1.LogClient, context.Context, *gestav1.ReadRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[gestav1.ReadResponse], error) = gestav1.LogClient.Read
}

func _(v *gestav1.LogServer) {
	var _ func(gestav1.LogServer, context.Context, *gestav1.AppendRequest) (*gestav1.AppendResponse, error) = gestav1.LogServer.Append
	var _ func(gestav1.LogServer, grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse]) error = gestav1.LogServer.AppendStream
	var _ func(gestav1.LogServer, context.Context, *gestav1.HeadRequest) (*gestav1.HeadResponse, error) = gestav1.LogServer.Head
	var _ func(gestav1.LogServer, *gestav1.ReadRequest, grpc.ServerStreamingServer[gestav1.ReadResponse]) error = gestav1.LogServer.Read
}

func _() {
	var _ *grpc.BidiStreamingClient[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse] = (*gestav1.Log_AppendStreamClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse] = (*gestav1.Log_AppendStreamServer)(nil)
}

const _ = gestav1.Log_AppendStream_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Log_AppendStream_FullMethodName changed`, gestav1.Log_AppendStream_FullMethodName == "/gesta.v1.Log/AppendStream": ``}

const _ = gestav1.Log_Append_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Log_Append_FullMethodName changed`, gestav1.Log_Append_FullMethodName == "/gesta.v1.Log/Append": ``}

const _ = gestav1.Log_Head_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Log_Head_FullMethodName changed`, gestav1.Log_Head_FullMethodName == "/gesta.v1.Log/Head": ``}

func _() { var _ *grpc.ServerStreamingClient[gestav1.ReadResponse] = (*gestav1.Log_ReadClient)(nil) }

func _() { var _ *grpc.ServerStreamingServer[gestav1.ReadResponse] = (*gestav1.Log_ReadServer)(nil) }

const _ = gestav1.Log_Read_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Log_Read_FullMethodName changed`, gestav1.Log_Read_FullMethodName == "/gesta.v1.Log/Read": ``}

var _ *grpc.ServiceDesc = &gestav1.Log_ServiceDesc

func _(v *gestav1.LookupCall) {
	var _ *uint64 = &v.CallId
	var _ = &v.Request
	var _ **durationpb.Duration = &v.Timeout
	var _ func(*gestav1.LookupCall) ([]byte, []int) = (*gestav1.LookupCall).Descriptor
	var _ func(*gestav1.LookupCall) uint64 = (*gestav1.LookupCall).GetCallId
	var _ func(*gestav1.LookupCall) *gestav1.QueryRequest = (*gestav1.LookupCall).GetQuery
	var _ func(*gestav1.LookupCall) *gestav1.ReadRequest = (*gestav1.LookupCall).GetRead
	var _ = (*gestav1.LookupCall).GetRequest
	var _ func(*gestav1.LookupCall) *durationpb.Duration = (*gestav1.LookupCall).GetTimeout
	var _ func(*gestav1.LookupCall) = (*gestav1.LookupCall).ProtoMessage
	var _ func(*gestav1.LookupCall) protoreflect.Message = (*gestav1.LookupCall).ProtoReflect
	var _ func(*gestav1.LookupCall) = (*gestav1.LookupCall).Reset
	var _ func(*gestav1.LookupCall) string = (*gestav1.LookupCall).String
}

func _(v *gestav1.LookupCall_Query) {
	var _ **gestav1.QueryRequest = &v.Query
	_ = *v == *v
}

func _(v *gestav1.LookupCall_Read) {
	var _ **gestav1.ReadRequest = &v.Read
	_ = *v == *v
}

func _(v *gestav1.LookupReply) {
	var _ *uint64 = &v.CallId
	var _ = &v.Outcome
	var _ *bool = &v.Incomplete
	var _ func(*gestav1.LookupReply) ([]byte, []int) = (*gestav1.LookupReply).Descriptor
	var _ func(*gestav1.LookupReply) uint64 = (*gestav1.LookupReply).GetCallId
	var _ func(*gestav1.LookupReply) *gestav1.Error = (*gestav1.LookupReply).GetError
	var _ func(*gestav1.LookupReply) bool = (*gestav1.LookupReply).GetIncomplete
	var _ = (*gestav1.LookupReply).GetOutcome
	var _ func(*gestav1.LookupReply) *gestav1.QueryResponse = (*gestav1.LookupReply).GetQuery
	var _ func(*gestav1.LookupReply) *gestav1.ReadResult = (*gestav1.LookupReply).GetRead
	var _ func(*gestav1.LookupReply) = (*gestav1.LookupReply).ProtoMessage
	var _ func(*gestav1.LookupReply) protoreflect.Message = (*gestav1.LookupReply).ProtoReflect
	var _ func(*gestav1.LookupReply) = (*gestav1.LookupReply).Reset
	var _ func(*gestav1.LookupReply) string = (*gestav1.LookupReply).String
}

func _(v *gestav1.LookupReply_Error) {
	var _ **gestav1.Error = &v.Error
	_ = *v == *v
}

func _(v *gestav1.LookupReply_Query) {
	var _ **gestav1.QueryResponse = &v.Query
	_ = *v == *v
}

func _(v *gestav1.LookupReply_Read) {
	var _ **gestav1.ReadResult = &v.Read
	_ = *v == *v
}

func _(v *gestav1.LookupStreamRequest) {
	var _ *[]*gestav1.LookupCall = &v.Calls
	var _ func(*gestav1.LookupStreamRequest) ([]byte, []int) = (*gestav1.LookupStreamRequest).Descriptor
	var _ func(*gestav1.LookupStreamRequest) []*gestav1.LookupCall = (*gestav1.LookupStreamRequest).GetCalls
	var _ func(*gestav1.LookupStreamRequest) = (*gestav1.LookupStreamRequest).ProtoMessage
	var _ func(*gestav1.LookupStreamRequest) protoreflect.Message = (*gestav1.LookupStreamRequest).ProtoReflect
	var _ func(*gestav1.LookupStreamRequest) = (*gestav1.LookupStreamRequest).Reset
	var _ func(*gestav1.LookupStreamRequest) string = (*gestav1.LookupStreamRequest).String
}

func _(v *gestav1.LookupStreamResponse) {
	var _ *[]*gestav1.LookupReply = &v.Replies
	var _ func(*gestav1.LookupStreamResponse) ([]byte, []int) = (*gestav1.LookupStreamResponse).Descriptor
	var _ func(*gestav1.LookupStreamResponse) []*gestav1.LookupReply = (*gestav1.LookupStreamResponse).GetReplies
	var _ func(*gestav1.LookupStreamResponse) = (*gestav1.LookupStreamResponse).ProtoMessage
	var _ func(*gestav1.LookupStreamResponse) protoreflect.Message = (*gestav1.LookupStreamResponse).ProtoReflect
	var _ func(*gestav1.LookupStreamResponse) = (*gestav1.LookupStreamResponse).Reset
	var _ func(*gestav1.LookupStreamResponse) string = (*gestav1.LookupStreamResponse).String
}

func _(v *gestav1.LookupsClient) {
	var _ func(gestav1.LookupsClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse], error) = gestav1.LookupsClient.LookupStream
}

func _(v *gestav1.LookupsServer) {
	var _ func(gestav1.LookupsServer, grpc.BidiStreamingServer[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse]) error = gestav1.LookupsServer.LookupStream
}

func _() {
	var _ *grpc.BidiStreamingClient[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse] = (*gestav1.Lookups_LookupStreamClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse] = (*gestav1.Lookups_LookupStreamServer)(nil)
}

const _ = gestav1.Lookups_LookupStream_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Lookups_LookupStream_FullMethodName changed`, gestav1.Lookups_LookupStream_FullMethodName == "/gesta.v1.Lookups/LookupStream": ``}

var _ *grpc.ServiceDesc = &gestav1.Lookups_ServiceDesc

func _(v *gestav1.MoveShardRequest) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.FromNodeId
	var _ *string = &v.ToNodeId
	var _ func(*gestav1.MoveShardRequest) ([]byte, []int) = (*gestav1.MoveShardRequest).Descriptor
	var _ func(*gestav1.MoveShardRequest) string = (*gestav1.MoveShardRequest).GetFromNodeId
	var _ func(*gestav1.MoveShardRequest) uint32 = (*gestav1.MoveShardRequest).GetShard
	var _ func(*gestav1.MoveShardRequest) string = (*gestav1.MoveShardRequest).GetToNodeId
	var _ func(*gestav1.MoveShardRequest) = (*gestav1.MoveShardRequest).ProtoMessage
	var _ func(*gestav1.MoveShardRequest) protoreflect.Message = (*gestav1.MoveShardRequest).ProtoReflect
	var _ func(*gestav1.MoveShardRequest) = (*gestav1.MoveShardRequest).Reset
	var _ func(*gestav1.MoveShardRequest) string = (*gestav1.MoveShardRequest).String
}

func _(v *gestav1.MoveShardResponse) {
	var _ func(*gestav1.MoveShardResponse) ([]byte, []int) = (*gestav1.MoveShardResponse).Descriptor
	var _ func(*gestav1.MoveShardResponse) = (*gestav1.MoveShardResponse).ProtoMessage
	var _ func(*gestav1.MoveShardResponse) protoreflect.Message = (*gestav1.MoveShardResponse).ProtoReflect
	var _ func(*gestav1.MoveShardResponse) = (*gestav1.MoveShardResponse).Reset
	var _ func(*gestav1.MoveShardResponse) string = (*gestav1.MoveShardResponse).String
}

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.AccessClient = gestav1.NewAccessClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ActionsClient = gestav1.NewActionsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.BackupsClient = gestav1.NewBackupsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.BuildsClient = gestav1.NewBuildsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ClusterClient = gestav1.NewClusterClient }

func _() {
	var _ func(cc grpc.ClientConnInterface) gestav1.ConstraintsClient = gestav1.NewConstraintsClient
}

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.CursorsClient = gestav1.NewCursorsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.EntitiesClient = gestav1.NewEntitiesClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ErasuresClient = gestav1.NewErasuresClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.FlowsClient = gestav1.NewFlowsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.HandlersClient = gestav1.NewHandlersClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.LogClient = gestav1.NewLogClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.LookupsClient = gestav1.NewLookupsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.NodeClient = gestav1.NewNodeClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.OwnersClient = gestav1.NewOwnersClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ProblemsClient = gestav1.NewProblemsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.QueriesClient = gestav1.NewQueriesClient }

func _() {
	var _ func(cc grpc.ClientConnInterface) gestav1.ResourcesClient = gestav1.NewResourcesClient
}

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.RuntimeClient = gestav1.NewRuntimeClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.SchemasClient = gestav1.NewSchemasClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.SourcesClient = gestav1.NewSourcesClient }

func _() {
	var _ func(cc grpc.ClientConnInterface) gestav1.SubscriptionsClient = gestav1.NewSubscriptionsClient
}

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.TopicsClient = gestav1.NewTopicsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ViewsClient = gestav1.NewViewsClient }

func _(v *gestav1.NodeClient) {
	var _ func(gestav1.NodeClient, context.Context, *gestav1.StatusRequest, ...grpc.CallOption) (*gestav1.StatusResponse, error) = gestav1.NodeClient.Status
}

func _(v *gestav1.NodeDependent) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Effect
	var _ *string = &v.Remedy
	var _ func(*gestav1.NodeDependent) ([]byte, []int) = (*gestav1.NodeDependent).Descriptor
	var _ func(*gestav1.NodeDependent) string = (*gestav1.NodeDependent).GetEffect
	var _ func(*gestav1.NodeDependent) string = (*gestav1.NodeDependent).GetKind
	var _ func(*gestav1.NodeDependent) string = (*gestav1.NodeDependent).GetName
	var _ func(*gestav1.NodeDependent) string = (*gestav1.NodeDependent).GetRemedy
	var _ func(*gestav1.NodeDependent) = (*gestav1.NodeDependent).ProtoMessage
	var _ func(*gestav1.NodeDependent) protoreflect.Message = (*gestav1.NodeDependent).ProtoReflect
	var _ func(*gestav1.NodeDependent) = (*gestav1.NodeDependent).Reset
	var _ func(*gestav1.NodeDependent) string = (*gestav1.NodeDependent).String
}

func _(v *gestav1.NodeServer) {
	var _ func(gestav1.NodeServer, context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) = gestav1.NodeServer.Status
}

var _ *grpc.ServiceDesc = &gestav1.Node_ServiceDesc

const _ = gestav1.Node_Status_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Node_Status_FullMethodName changed`, gestav1.Node_Status_FullMethodName == "/gesta.v1.Node/Status": ``}

func _(v *gestav1.OpenAccessRequest) {
	var _ func(*gestav1.OpenAccessRequest) ([]byte, []int) = (*gestav1.OpenAccessRequest).Descriptor
	var _ func(*gestav1.OpenAccessRequest) = (*gestav1.OpenAccessRequest).ProtoMessage
	var _ func(*gestav1.OpenAccessRequest) protoreflect.Message = (*gestav1.OpenAccessRequest).ProtoReflect
	var _ func(*gestav1.OpenAccessRequest) = (*gestav1.OpenAccessRequest).Reset
	var _ func(*gestav1.OpenAccessRequest) string = (*gestav1.OpenAccessRequest).String
}

func _(v *gestav1.OpenAccessResponse) {
	var _ *[]string = &v.SilentNodes
	var _ func(*gestav1.OpenAccessResponse) ([]byte, []int) = (*gestav1.OpenAccessResponse).Descriptor
	var _ func(*gestav1.OpenAccessResponse) []string = (*gestav1.OpenAccessResponse).GetSilentNodes
	var _ func(*gestav1.OpenAccessResponse) = (*gestav1.OpenAccessResponse).ProtoMessage
	var _ func(*gestav1.OpenAccessResponse) protoreflect.Message = (*gestav1.OpenAccessResponse).ProtoReflect
	var _ func(*gestav1.OpenAccessResponse) = (*gestav1.OpenAccessResponse).Reset
	var _ func(*gestav1.OpenAccessResponse) string = (*gestav1.OpenAccessResponse).String
}

func _(v *gestav1.OwnerErasure) {
	var _ *string = &v.Ownership
	var _ *string = &v.Owner
	var _ *string = &v.State
	var _ *bool = &v.MustRepeat
	var _ **timestamppb.Timestamp = &v.Requested
	var _ *[]*gestav1.OwnerErasureTopic = &v.Topics
	var _ *[]*gestav1.ErasureHolder = &v.Holders
	var _ *[]string = &v.Warnings
	var _ **gestav1.Caller = &v.Caller
	var _ *[]string = &v.WarningCodes
	var _ func(*gestav1.OwnerErasure) ([]byte, []int) = (*gestav1.OwnerErasure).Descriptor
	var _ func(*gestav1.OwnerErasure) *gestav1.Caller = (*gestav1.OwnerErasure).GetCaller
	var _ func(*gestav1.OwnerErasure) []*gestav1.ErasureHolder = (*gestav1.OwnerErasure).GetHolders
	var _ func(*gestav1.OwnerErasure) bool = (*gestav1.OwnerErasure).GetMustRepeat
	var _ func(*gestav1.OwnerErasure) string = (*gestav1.OwnerErasure).GetOwner
	var _ func(*gestav1.OwnerErasure) string = (*gestav1.OwnerErasure).GetOwnership
	var _ func(*gestav1.OwnerErasure) *timestamppb.Timestamp = (*gestav1.OwnerErasure).GetRequested
	var _ func(*gestav1.OwnerErasure) string = (*gestav1.OwnerErasure).GetState
	var _ func(*gestav1.OwnerErasure) []*gestav1.OwnerErasureTopic = (*gestav1.OwnerErasure).GetTopics
	var _ func(*gestav1.OwnerErasure) []string = (*gestav1.OwnerErasure).GetWarningCodes
	var _ func(*gestav1.OwnerErasure) []string = (*gestav1.OwnerErasure).GetWarnings
	var _ func(*gestav1.OwnerErasure) = (*gestav1.OwnerErasure).ProtoMessage
	var _ func(*gestav1.OwnerErasure) protoreflect.Message = (*gestav1.OwnerErasure).ProtoReflect
	var _ func(*gestav1.OwnerErasure) = (*gestav1.OwnerErasure).Reset
	var _ func(*gestav1.OwnerErasure) string = (*gestav1.OwnerErasure).String
}

func _(v *gestav1.OwnerErasureTopic) {
	var _ *string = &v.Topic
	var _ *uint64 = &v.Streams
	var _ *uint64 = &v.Events
	var _ *uint64 = &v.SharedStreams
	var _ *uint64 = &v.RevealingKeys
	var _ *string = &v.Position
	var _ func(*gestav1.OwnerErasureTopic) ([]byte, []int) = (*gestav1.OwnerErasureTopic).Descriptor
	var _ func(*gestav1.OwnerErasureTopic) uint64 = (*gestav1.OwnerErasureTopic).GetEvents
	var _ func(*gestav1.OwnerErasureTopic) string = (*gestav1.OwnerErasureTopic).GetPosition
	var _ func(*gestav1.OwnerErasureTopic) uint64 = (*gestav1.OwnerErasureTopic).GetRevealingKeys
	var _ func(*gestav1.OwnerErasureTopic) uint64 = (*gestav1.OwnerErasureTopic).GetSharedStreams
	var _ func(*gestav1.OwnerErasureTopic) uint64 = (*gestav1.OwnerErasureTopic).GetStreams
	var _ func(*gestav1.OwnerErasureTopic) string = (*gestav1.OwnerErasureTopic).GetTopic
	var _ func(*gestav1.OwnerErasureTopic) = (*gestav1.OwnerErasureTopic).ProtoMessage
	var _ func(*gestav1.OwnerErasureTopic) protoreflect.Message = (*gestav1.OwnerErasureTopic).ProtoReflect
	var _ func(*gestav1.OwnerErasureTopic) = (*gestav1.OwnerErasureTopic).Reset
	var _ func(*gestav1.OwnerErasureTopic) string = (*gestav1.OwnerErasureTopic).String
}

func _(v *gestav1.OwnersClient) {
	var _ func(gestav1.OwnersClient, context.Context, *gestav1.EraseOwnerRequest, ...grpc.CallOption) (*gestav1.EraseOwnerResponse, error) = gestav1.OwnersClient.EraseOwner
	var _ func(gestav1.OwnersClient, context.Context, *gestav1.GetOwnerErasureRequest, ...grpc.CallOption) (*gestav1.GetOwnerErasureResponse, error) = gestav1.OwnersClient.GetOwnerErasure
}

func _(v *gestav1.OwnersServer) {
	var _ func(gestav1.OwnersServer, context.Context, *gestav1.EraseOwnerRequest) (*gestav1.EraseOwnerResponse, error) = gestav1.OwnersServer.EraseOwner
	var _ func(gestav1.OwnersServer, context.Context, *gestav1.GetOwnerErasureRequest) (*gestav1.GetOwnerErasureResponse, error) = gestav1.OwnersServer.GetOwnerErasure
}

const _ = gestav1.Owners_EraseOwner_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Owners_EraseOwner_FullMethodName changed`, gestav1.Owners_EraseOwner_FullMethodName == "/gesta.v1.Owners/EraseOwner": ``}

const _ = gestav1.Owners_GetOwnerErasure_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Owners_GetOwnerErasure_FullMethodName changed`, gestav1.Owners_GetOwnerErasure_FullMethodName == "/gesta.v1.Owners/GetOwnerErasure": ``}

var _ *grpc.ServiceDesc = &gestav1.Owners_ServiceDesc

func _(v *gestav1.Parameter) {
	var _ *string = &v.Name
	var _ **gestav1.Value = &v.Value
	var _ func(*gestav1.Parameter) ([]byte, []int) = (*gestav1.Parameter).Descriptor
	var _ func(*gestav1.Parameter) string = (*gestav1.Parameter).GetName
	var _ func(*gestav1.Parameter) *gestav1.Value = (*gestav1.Parameter).GetValue
	var _ func(*gestav1.Parameter) = (*gestav1.Parameter).ProtoMessage
	var _ func(*gestav1.Parameter) protoreflect.Message = (*gestav1.Parameter).ProtoReflect
	var _ func(*gestav1.Parameter) = (*gestav1.Parameter).Reset
	var _ func(*gestav1.Parameter) string = (*gestav1.Parameter).String
}

func _(v *gestav1.PauseBackupRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.PauseBackupRequest) ([]byte, []int) = (*gestav1.PauseBackupRequest).Descriptor
	var _ func(*gestav1.PauseBackupRequest) string = (*gestav1.PauseBackupRequest).GetName
	var _ func(*gestav1.PauseBackupRequest) = (*gestav1.PauseBackupRequest).ProtoMessage
	var _ func(*gestav1.PauseBackupRequest) protoreflect.Message = (*gestav1.PauseBackupRequest).ProtoReflect
	var _ func(*gestav1.PauseBackupRequest) = (*gestav1.PauseBackupRequest).Reset
	var _ func(*gestav1.PauseBackupRequest) string = (*gestav1.PauseBackupRequest).String
}

func _(v *gestav1.PauseBackupResponse) {
	var _ func(*gestav1.PauseBackupResponse) ([]byte, []int) = (*gestav1.PauseBackupResponse).Descriptor
	var _ func(*gestav1.PauseBackupResponse) = (*gestav1.PauseBackupResponse).ProtoMessage
	var _ func(*gestav1.PauseBackupResponse) protoreflect.Message = (*gestav1.PauseBackupResponse).ProtoReflect
	var _ func(*gestav1.PauseBackupResponse) = (*gestav1.PauseBackupResponse).Reset
	var _ func(*gestav1.PauseBackupResponse) string = (*gestav1.PauseBackupResponse).String
}

func _(v *gestav1.PauseSourceRequest) {
	var _ *string = &v.Name
	var _ *bool = &v.Drain
	var _ func(*gestav1.PauseSourceRequest) ([]byte, []int) = (*gestav1.PauseSourceRequest).Descriptor
	var _ func(*gestav1.PauseSourceRequest) bool = (*gestav1.PauseSourceRequest).GetDrain
	var _ func(*gestav1.PauseSourceRequest) string = (*gestav1.PauseSourceRequest).GetName
	var _ func(*gestav1.PauseSourceRequest) = (*gestav1.PauseSourceRequest).ProtoMessage
	var _ func(*gestav1.PauseSourceRequest) protoreflect.Message = (*gestav1.PauseSourceRequest).ProtoReflect
	var _ func(*gestav1.PauseSourceRequest) = (*gestav1.PauseSourceRequest).Reset
	var _ func(*gestav1.PauseSourceRequest) string = (*gestav1.PauseSourceRequest).String
}

func _(v *gestav1.PauseSourceResponse) {
	var _ func(*gestav1.PauseSourceResponse) ([]byte, []int) = (*gestav1.PauseSourceResponse).Descriptor
	var _ func(*gestav1.PauseSourceResponse) = (*gestav1.PauseSourceResponse).ProtoMessage
	var _ func(*gestav1.PauseSourceResponse) protoreflect.Message = (*gestav1.PauseSourceResponse).ProtoReflect
	var _ func(*gestav1.PauseSourceResponse) = (*gestav1.PauseSourceResponse).Reset
	var _ func(*gestav1.PauseSourceResponse) string = (*gestav1.PauseSourceResponse).String
}

func _(v *gestav1.PauseSubscriptionRequest) {
	var _ *string = &v.Name
	var _ *bool = &v.Paused
	var _ **uint32 = &v.Lane
	var _ **bool = &v.WithPolicy
	var _ *bool = &v.FromFork
	var _ func(*gestav1.PauseSubscriptionRequest) ([]byte, []int) = (*gestav1.PauseSubscriptionRequest).Descriptor
	var _ func(*gestav1.PauseSubscriptionRequest) bool = (*gestav1.PauseSubscriptionRequest).GetFromFork
	var _ func(*gestav1.PauseSubscriptionRequest) uint32 = (*gestav1.PauseSubscriptionRequest).GetLane
	var _ func(*gestav1.PauseSubscriptionRequest) string = (*gestav1.PauseSubscriptionRequest).GetName
	var _ func(*gestav1.PauseSubscriptionRequest) bool = (*gestav1.PauseSubscriptionRequest).GetPaused
	var _ func(*gestav1.PauseSubscriptionRequest) bool = (*gestav1.PauseSubscriptionRequest).GetWithPolicy
	var _ func(*gestav1.PauseSubscriptionRequest) = (*gestav1.PauseSubscriptionRequest).ProtoMessage
	var _ func(*gestav1.PauseSubscriptionRequest) protoreflect.Message = (*gestav1.PauseSubscriptionRequest).ProtoReflect
	var _ func(*gestav1.PauseSubscriptionRequest) = (*gestav1.PauseSubscriptionRequest).Reset
	var _ func(*gestav1.PauseSubscriptionRequest) string = (*gestav1.PauseSubscriptionRequest).String
}

func _(v *gestav1.PauseSubscriptionResponse) {
	var _ func(*gestav1.PauseSubscriptionResponse) ([]byte, []int) = (*gestav1.PauseSubscriptionResponse).Descriptor
	var _ func(*gestav1.PauseSubscriptionResponse) = (*gestav1.PauseSubscriptionResponse).ProtoMessage
	var _ func(*gestav1.PauseSubscriptionResponse) protoreflect.Message = (*gestav1.PauseSubscriptionResponse).ProtoReflect
	var _ func(*gestav1.PauseSubscriptionResponse) = (*gestav1.PauseSubscriptionResponse).Reset
	var _ func(*gestav1.PauseSubscriptionResponse) string = (*gestav1.PauseSubscriptionResponse).String
}

func _(v *gestav1.PauseTimersRequest) {
	var _ *bool = &v.Paused
	var _ func(*gestav1.PauseTimersRequest) ([]byte, []int) = (*gestav1.PauseTimersRequest).Descriptor
	var _ func(*gestav1.PauseTimersRequest) bool = (*gestav1.PauseTimersRequest).GetPaused
	var _ func(*gestav1.PauseTimersRequest) = (*gestav1.PauseTimersRequest).ProtoMessage
	var _ func(*gestav1.PauseTimersRequest) protoreflect.Message = (*gestav1.PauseTimersRequest).ProtoReflect
	var _ func(*gestav1.PauseTimersRequest) = (*gestav1.PauseTimersRequest).Reset
	var _ func(*gestav1.PauseTimersRequest) string = (*gestav1.PauseTimersRequest).String
}

func _(v *gestav1.PauseTimersResponse) {
	var _ func(*gestav1.PauseTimersResponse) ([]byte, []int) = (*gestav1.PauseTimersResponse).Descriptor
	var _ func(*gestav1.PauseTimersResponse) = (*gestav1.PauseTimersResponse).ProtoMessage
	var _ func(*gestav1.PauseTimersResponse) protoreflect.Message = (*gestav1.PauseTimersResponse).ProtoReflect
	var _ func(*gestav1.PauseTimersResponse) = (*gestav1.PauseTimersResponse).Reset
	var _ func(*gestav1.PauseTimersResponse) string = (*gestav1.PauseTimersResponse).String
}

func _(v *gestav1.Payload) {
	var _ *string = &v.ContentType
	var _ *string = &v.Type
	var _ *[]byte = &v.Data
	var _ func(*gestav1.Payload) ([]byte, []int) = (*gestav1.Payload).Descriptor
	var _ func(*gestav1.Payload) string = (*gestav1.Payload).GetContentType
	var _ func(*gestav1.Payload) []byte = (*gestav1.Payload).GetData
	var _ func(*gestav1.Payload) string = (*gestav1.Payload).GetType
	var _ func(*gestav1.Payload) = (*gestav1.Payload).ProtoMessage
	var _ func(*gestav1.Payload) protoreflect.Message = (*gestav1.Payload).ProtoReflect
	var _ func(*gestav1.Payload) = (*gestav1.Payload).Reset
	var _ func(*gestav1.Payload) string = (*gestav1.Payload).String
}

func _(v *gestav1.PendingAction) {
	var _ *string = &v.Id
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ **timestamppb.Timestamp = &v.Created
	var _ **gestav1.ActionCommand = &v.Command
	var _ *string = &v.State
	var _ *uint32 = &v.Attempts
	var _ *string = &v.Reason
	var _ func(*gestav1.PendingAction) ([]byte, []int) = (*gestav1.PendingAction).Descriptor
	var _ func(*gestav1.PendingAction) uint32 = (*gestav1.PendingAction).GetAttempts
	var _ func(*gestav1.PendingAction) *gestav1.ActionCommand = (*gestav1.PendingAction).GetCommand
	var _ func(*gestav1.PendingAction) *timestamppb.Timestamp = (*gestav1.PendingAction).GetCreated
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).GetId
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).GetKey
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).GetKind
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).GetReason
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).GetState
	var _ func(*gestav1.PendingAction) = (*gestav1.PendingAction).ProtoMessage
	var _ func(*gestav1.PendingAction) protoreflect.Message = (*gestav1.PendingAction).ProtoReflect
	var _ func(*gestav1.PendingAction) = (*gestav1.PendingAction).Reset
	var _ func(*gestav1.PendingAction) string = (*gestav1.PendingAction).String
}

func _(v *gestav1.PendingTimer) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ **timestamppb.Timestamp = &v.Due
	var _ **timestamppb.Timestamp = &v.Created
	var _ **gestav1.ActionCommand = &v.Command
	var _ func(*gestav1.PendingTimer) ([]byte, []int) = (*gestav1.PendingTimer).Descriptor
	var _ func(*gestav1.PendingTimer) *gestav1.ActionCommand = (*gestav1.PendingTimer).GetCommand
	var _ func(*gestav1.PendingTimer) *timestamppb.Timestamp = (*gestav1.PendingTimer).GetCreated
	var _ func(*gestav1.PendingTimer) *timestamppb.Timestamp = (*gestav1.PendingTimer).GetDue
	var _ func(*gestav1.PendingTimer) string = (*gestav1.PendingTimer).GetKey
	var _ func(*gestav1.PendingTimer) string = (*gestav1.PendingTimer).GetKind
	var _ func(*gestav1.PendingTimer) string = (*gestav1.PendingTimer).GetName
	var _ func(*gestav1.PendingTimer) = (*gestav1.PendingTimer).ProtoMessage
	var _ func(*gestav1.PendingTimer) protoreflect.Message = (*gestav1.PendingTimer).ProtoReflect
	var _ func(*gestav1.PendingTimer) = (*gestav1.PendingTimer).Reset
	var _ func(*gestav1.PendingTimer) string = (*gestav1.PendingTimer).String
}

func _(v *gestav1.Permission) {
	var _ *string = &v.Action
	var _ *bool = &v.Cluster
	var _ *[]string = &v.Topics
	var _ *[]string = &v.Subscriptions
	var _ *[]string = &v.Sources
	var _ *[]string = &v.Views
	var _ func(*gestav1.Permission) ([]byte, []int) = (*gestav1.Permission).Descriptor
	var _ func(*gestav1.Permission) string = (*gestav1.Permission).GetAction
	var _ func(*gestav1.Permission) bool = (*gestav1.Permission).GetCluster
	var _ func(*gestav1.Permission) []string = (*gestav1.Permission).GetSources
	var _ func(*gestav1.Permission) []string = (*gestav1.Permission).GetSubscriptions
	var _ func(*gestav1.Permission) []string = (*gestav1.Permission).GetTopics
	var _ func(*gestav1.Permission) []string = (*gestav1.Permission).GetViews
	var _ func(*gestav1.Permission) = (*gestav1.Permission).ProtoMessage
	var _ func(*gestav1.Permission) protoreflect.Message = (*gestav1.Permission).ProtoReflect
	var _ func(*gestav1.Permission) = (*gestav1.Permission).Reset
	var _ func(*gestav1.Permission) string = (*gestav1.Permission).String
}

func _(v *gestav1.PlanResourceDeletionRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ func(*gestav1.PlanResourceDeletionRequest) ([]byte, []int) = (*gestav1.PlanResourceDeletionRequest).Descriptor
	var _ func(*gestav1.PlanResourceDeletionRequest) string = (*gestav1.PlanResourceDeletionRequest).GetKind
	var _ func(*gestav1.PlanResourceDeletionRequest) string = (*gestav1.PlanResourceDeletionRequest).GetName
	var _ func(*gestav1.PlanResourceDeletionRequest) = (*gestav1.PlanResourceDeletionRequest).ProtoMessage
	var _ func(*gestav1.PlanResourceDeletionRequest) protoreflect.Message = (*gestav1.PlanResourceDeletionRequest).ProtoReflect
	var _ func(*gestav1.PlanResourceDeletionRequest) = (*gestav1.PlanResourceDeletionRequest).Reset
	var _ func(*gestav1.PlanResourceDeletionRequest) string = (*gestav1.PlanResourceDeletionRequest).String
}

func _(v *gestav1.PlanResourceDeletionResponse) {
	var _ *[]string = &v.Notes
	var _ *[]string = &v.Obstacles
	var _ *uint64 = &v.Change
	var _ func(*gestav1.PlanResourceDeletionResponse) ([]byte, []int) = (*gestav1.PlanResourceDeletionResponse).Descriptor
	var _ func(*gestav1.PlanResourceDeletionResponse) uint64 = (*gestav1.PlanResourceDeletionResponse).GetChange
	var _ func(*gestav1.PlanResourceDeletionResponse) []string = (*gestav1.PlanResourceDeletionResponse).GetNotes
	var _ func(*gestav1.PlanResourceDeletionResponse) []string = (*gestav1.PlanResourceDeletionResponse).GetObstacles
	var _ func(*gestav1.PlanResourceDeletionResponse) = (*gestav1.PlanResourceDeletionResponse).ProtoMessage
	var _ func(*gestav1.PlanResourceDeletionResponse) protoreflect.Message = (*gestav1.PlanResourceDeletionResponse).ProtoReflect
	var _ func(*gestav1.PlanResourceDeletionResponse) = (*gestav1.PlanResourceDeletionResponse).Reset
	var _ func(*gestav1.PlanResourceDeletionResponse) string = (*gestav1.PlanResourceDeletionResponse).String
}

func _(v *gestav1.ProblemsClient) {
	var _ func(gestav1.ProblemsClient, context.Context, *gestav1.ListProblemsRequest, ...grpc.CallOption) (*gestav1.ListProblemsResponse, error) = gestav1.ProblemsClient.ListProblems
}

func _(v *gestav1.ProblemsServer) {
	var _ func(gestav1.ProblemsServer, context.Context, *gestav1.ListProblemsRequest) (*gestav1.ListProblemsResponse, error) = gestav1.ProblemsServer.ListProblems
}

const _ = gestav1.Problems_ListProblems_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Problems_ListProblems_FullMethodName changed`, gestav1.Problems_ListProblems_FullMethodName == "/gesta.v1.Problems/ListProblems": ``}

var _ *grpc.ServiceDesc = &gestav1.Problems_ServiceDesc

func _(v *gestav1.ProposedEvent) {
	var _ *string = &v.Key
	var _ *[]byte = &v.Event
	var _ func(*gestav1.ProposedEvent) ([]byte, []int) = (*gestav1.ProposedEvent).Descriptor
	var _ func(*gestav1.ProposedEvent) []byte = (*gestav1.ProposedEvent).GetEvent
	var _ func(*gestav1.ProposedEvent) string = (*gestav1.ProposedEvent).GetKey
	var _ func(*gestav1.ProposedEvent) = (*gestav1.ProposedEvent).ProtoMessage
	var _ func(*gestav1.ProposedEvent) protoreflect.Message = (*gestav1.ProposedEvent).ProtoReflect
	var _ func(*gestav1.ProposedEvent) = (*gestav1.ProposedEvent).Reset
	var _ func(*gestav1.ProposedEvent) string = (*gestav1.ProposedEvent).String
}

func _(v *gestav1.PullRequest) {
	var _ *string = &v.Name
	var _ *uint32 = &v.Max
	var _ **durationpb.Duration = &v.Wait
	var _ func(*gestav1.PullRequest) ([]byte, []int) = (*gestav1.PullRequest).Descriptor
	var _ func(*gestav1.PullRequest) uint32 = (*gestav1.PullRequest).GetMax
	var _ func(*gestav1.PullRequest) string = (*gestav1.PullRequest).GetName
	var _ func(*gestav1.PullRequest) *durationpb.Duration = (*gestav1.PullRequest).GetWait
	var _ func(*gestav1.PullRequest) = (*gestav1.PullRequest).ProtoMessage
	var _ func(*gestav1.PullRequest) protoreflect.Message = (*gestav1.PullRequest).ProtoReflect
	var _ func(*gestav1.PullRequest) = (*gestav1.PullRequest).Reset
	var _ func(*gestav1.PullRequest) string = (*gestav1.PullRequest).String
}

func _(v *gestav1.PullResponse) {
	var _ *[]*gestav1.Delivery = &v.Deliveries
	var _ func(*gestav1.PullResponse) ([]byte, []int) = (*gestav1.PullResponse).Descriptor
	var _ func(*gestav1.PullResponse) []*gestav1.Delivery = (*gestav1.PullResponse).GetDeliveries
	var _ func(*gestav1.PullResponse) = (*gestav1.PullResponse).ProtoMessage
	var _ func(*gestav1.PullResponse) protoreflect.Message = (*gestav1.PullResponse).ProtoReflect
	var _ func(*gestav1.PullResponse) = (*gestav1.PullResponse).Reset
	var _ func(*gestav1.PullResponse) string = (*gestav1.PullResponse).String
}

func _(v *gestav1.QueriesClient) {
	var _ func(gestav1.QueriesClient, context.Context, *gestav1.ListTablesRequest, ...grpc.CallOption) (*gestav1.ListTablesResponse, error) = gestav1.QueriesClient.ListTables
	var _ func(gestav1.QueriesClient, context.Context, *gestav1.QueryRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[gestav1.QueryResponse], error) = gestav1.QueriesClient.Query
}

func _(v *gestav1.QueriesServer) {
	var _ func(gestav1.QueriesServer, context.Context, *gestav1.ListTablesRequest) (*gestav1.ListTablesResponse, error) = gestav1.QueriesServer.ListTables
	var _ func(gestav1.QueriesServer, *gestav1.QueryRequest, grpc.ServerStreamingServer[gestav1.QueryResponse]) error = gestav1.QueriesServer.Query
}

const _ = gestav1.Queries_ListTables_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Queries_ListTables_FullMethodName changed`, gestav1.Queries_ListTables_FullMethodName == "/gesta.v1.Queries/ListTables": ``}

func _() {
	var _ *grpc.ServerStreamingClient[gestav1.QueryResponse] = (*gestav1.Queries_QueryClient)(nil)
}

func _() {
	var _ *grpc.ServerStreamingServer[gestav1.QueryResponse] = (*gestav1.Queries_QueryServer)(nil)
}

const _ = gestav1.Queries_Query_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Queries_Query_FullMethodName changed`, gestav1.Queries_Query_FullMethodName == "/gesta.v1.Queries/Query": ``}

var _ *grpc.ServiceDesc = &gestav1.Queries_ServiceDesc

func _(v *gestav1.QueryItem) {
	var _ *[]string = &v.Types
	var _ *[]string = &v.Tags
	var _ func(*gestav1.QueryItem) ([]byte, []int) = (*gestav1.QueryItem).Descriptor
	var _ func(*gestav1.QueryItem) []string = (*gestav1.QueryItem).GetTags
	var _ func(*gestav1.QueryItem) []string = (*gestav1.QueryItem).GetTypes
	var _ func(*gestav1.QueryItem) = (*gestav1.QueryItem).ProtoMessage
	var _ func(*gestav1.QueryItem) protoreflect.Message = (*gestav1.QueryItem).ProtoReflect
	var _ func(*gestav1.QueryItem) = (*gestav1.QueryItem).Reset
	var _ func(*gestav1.QueryItem) string = (*gestav1.QueryItem).String
}

func _(v *gestav1.QueryRequest) {
	var _ *string = &v.Sql
	var _ *[]*gestav1.Parameter = &v.Params
	var _ *string = &v.After
	var _ *bool = &v.Stale
	var _ *bool = &v.Follow
	var _ *bool = &v.Typed
	var _ *string = &v.At
	var _ *string = &v.Tables
	var _ *bool = &v.Strict
	var _ func(*gestav1.QueryRequest) ([]byte, []int) = (*gestav1.QueryRequest).Descriptor
	var _ func(*gestav1.QueryRequest) string = (*gestav1.QueryRequest).GetAfter
	var _ func(*gestav1.QueryRequest) string = (*gestav1.QueryRequest).GetAt
	var _ func(*gestav1.QueryRequest) bool = (*gestav1.QueryRequest).GetFollow
	var _ func(*gestav1.QueryRequest) []*gestav1.Parameter = (*gestav1.QueryRequest).GetParams
	var _ func(*gestav1.QueryRequest) string = (*gestav1.QueryRequest).GetSql
	var _ func(*gestav1.QueryRequest) bool = (*gestav1.QueryRequest).GetStale
	var _ func(*gestav1.QueryRequest) bool = (*gestav1.QueryRequest).GetStrict
	var _ func(*gestav1.QueryRequest) string = (*gestav1.QueryRequest).GetTables
	var _ func(*gestav1.QueryRequest) bool = (*gestav1.QueryRequest).GetTyped
	var _ func(*gestav1.QueryRequest) = (*gestav1.QueryRequest).ProtoMessage
	var _ func(*gestav1.QueryRequest) protoreflect.Message = (*gestav1.QueryRequest).ProtoReflect
	var _ func(*gestav1.QueryRequest) = (*gestav1.QueryRequest).Reset
	var _ func(*gestav1.QueryRequest) string = (*gestav1.QueryRequest).String
}

func _(v *gestav1.QueryResponse) {
	var _ *[]*gestav1.Column = &v.Columns
	var _ *[]*gestav1.Row = &v.Rows
	var _ *bool = &v.Complete
	var _ *string = &v.Position
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ *bool = &v.Typed
	var _ *string = &v.At
	var _ func(*gestav1.QueryResponse) ([]byte, []int) = (*gestav1.QueryResponse).Descriptor
	var _ func(*gestav1.QueryResponse) string = (*gestav1.QueryResponse).GetAt
	var _ func(*gestav1.QueryResponse) []*gestav1.Column = (*gestav1.QueryResponse).GetColumns
	var _ func(*gestav1.QueryResponse) bool = (*gestav1.QueryResponse).GetComplete
	var _ func(*gestav1.QueryResponse) string = (*gestav1.QueryResponse).GetPosition
	var _ func(*gestav1.QueryResponse) []*gestav1.Row = (*gestav1.QueryResponse).GetRows
	var _ func(*gestav1.QueryResponse) bool = (*gestav1.QueryResponse).GetTyped
	var _ func(*gestav1.QueryResponse) []string = (*gestav1.QueryResponse).GetWarningCodes
	var _ func(*gestav1.QueryResponse) []string = (*gestav1.QueryResponse).GetWarnings
	var _ func(*gestav1.QueryResponse) = (*gestav1.QueryResponse).ProtoMessage
	var _ func(*gestav1.QueryResponse) protoreflect.Message = (*gestav1.QueryResponse).ProtoReflect
	var _ func(*gestav1.QueryResponse) = (*gestav1.QueryResponse).Reset
	var _ func(*gestav1.QueryResponse) string = (*gestav1.QueryResponse).String
}

func _(v *gestav1.ReadOrder) {
	*v = gestav1.ReadOrder((int32)(*v))
	_ = *v == *v
	var _ func(gestav1.ReadOrder) protoreflect.EnumDescriptor = gestav1.ReadOrder.Descriptor
	var _ func(gestav1.ReadOrder) *gestav1.ReadOrder = gestav1.ReadOrder.Enum
	var _ func(gestav1.ReadOrder) ([]byte, []int) = gestav1.ReadOrder.EnumDescriptor
	var _ func(gestav1.ReadOrder) protoreflect.EnumNumber = gestav1.ReadOrder.Number
	var _ func(gestav1.ReadOrder) string = gestav1.ReadOrder.String
	var _ func(gestav1.ReadOrder) protoreflect.EnumType = gestav1.ReadOrder.Type
}

const _ gestav1.ReadOrder = gestav1.ReadOrder_READ_ORDER_RECORDED

var _ = map[bool]string{false: `the value of gestav1.ReadOrder_READ_ORDER_RECORDED changed`, gestav1.ReadOrder_READ_ORDER_RECORDED == 1: ``}

const _ gestav1.ReadOrder = gestav1.ReadOrder_READ_ORDER_UNSPECIFIED

var _ = map[bool]string{false: `the value of gestav1.ReadOrder_READ_ORDER_UNSPECIFIED changed`, gestav1.ReadOrder_READ_ORDER_UNSPECIFIED == 0: ``}

var _ *map[int32]string = &gestav1.ReadOrder_name

var _ *map[string]int32 = &gestav1.ReadOrder_value

func _(v *gestav1.ReadRequest) {
	var _ = &v.Scope
	var _ *string = &v.From
	var _ *bool = &v.Backwards
	var _ *uint64 = &v.Limit
	var _ *bool = &v.Follow
	var _ **gestav1.Filter = &v.Filter
	var _ *bool = &v.Stale
	var _ *gestav1.ReadOrder = &v.Order
	var _ *bool = &v.WithStates
	var _ *bool = &v.Json
	var _ *bool = &v.Latest
	var _ *bool = &v.CommitEnds
	var _ func(*gestav1.ReadRequest) ([]byte, []int) = (*gestav1.ReadRequest).Descriptor
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetBackwards
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetCommitEnds
	var _ func(*gestav1.ReadRequest) *gestav1.Filter = (*gestav1.ReadRequest).GetFilter
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetFollow
	var _ func(*gestav1.ReadRequest) string = (*gestav1.ReadRequest).GetFrom
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetJson
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetLatest
	var _ func(*gestav1.ReadRequest) uint64 = (*gestav1.ReadRequest).GetLimit
	var _ func(*gestav1.ReadRequest) gestav1.ReadOrder = (*gestav1.ReadRequest).GetOrder
	var _ = (*gestav1.ReadRequest).GetScope
	var _ func(*gestav1.ReadRequest) uint32 = (*gestav1.ReadRequest).GetShard
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetStale
	var _ func(*gestav1.ReadRequest) *gestav1.StreamRef = (*gestav1.ReadRequest).GetStream
	var _ func(*gestav1.ReadRequest) string = (*gestav1.ReadRequest).GetTopic
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetWithStates
	var _ func(*gestav1.ReadRequest) = (*gestav1.ReadRequest).ProtoMessage
	var _ func(*gestav1.ReadRequest) protoreflect.Message = (*gestav1.ReadRequest).ProtoReflect
	var _ func(*gestav1.ReadRequest) = (*gestav1.ReadRequest).Reset
	var _ func(*gestav1.ReadRequest) string = (*gestav1.ReadRequest).String
}

func _(v *gestav1.ReadRequest_Shard) {
	var _ *uint32 = &v.Shard
	_ = *v == *v
}

func _(v *gestav1.ReadRequest_Stream) {
	var _ **gestav1.StreamRef = &v.Stream
	_ = *v == *v
}

func _(v *gestav1.ReadRequest_Topic) {
	var _ *string = &v.Topic
	_ = *v == *v
}

func _(v *gestav1.ReadResponse) {
	var _ *[]*gestav1.RecordedEvent = &v.Events
	var _ *string = &v.Position
	var _ *bool = &v.Live
	var _ *uint64 = &v.ResolvedOffset
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.History
	var _ *uint64 = &v.Unmigrated
	var _ *string = &v.FirstUnmigrated
	var _ *string = &v.Head
	var _ func(*gestav1.ReadResponse) ([]byte, []int) = (*gestav1.ReadResponse).Descriptor
	var _ func(*gestav1.ReadResponse) []*gestav1.RecordedEvent = (*gestav1.ReadResponse).GetEvents
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).GetFirstUnmigrated
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).GetHead
	var _ func(*gestav1.ReadResponse) uint64 = (*gestav1.ReadResponse).GetHistory
	var _ func(*gestav1.ReadResponse) bool = (*gestav1.ReadResponse).GetLive
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).GetPosition
	var _ func(*gestav1.ReadResponse) uint64 = (*gestav1.ReadResponse).GetResolvedOffset
	var _ func(*gestav1.ReadResponse) uint32 = (*gestav1.ReadResponse).GetShard
	var _ func(*gestav1.ReadResponse) uint64 = (*gestav1.ReadResponse).GetUnmigrated
	var _ func(*gestav1.ReadResponse) = (*gestav1.ReadResponse).ProtoMessage
	var _ func(*gestav1.ReadResponse) protoreflect.Message = (*gestav1.ReadResponse).ProtoReflect
	var _ func(*gestav1.ReadResponse) = (*gestav1.ReadResponse).Reset
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).String
}

func _(v *gestav1.ReadResult) {
	var _ *[]*gestav1.ReadResponse = &v.Responses
	var _ func(*gestav1.ReadResult) ([]byte, []int) = (*gestav1.ReadResult).Descriptor
	var _ func(*gestav1.ReadResult) []*gestav1.ReadResponse = (*gestav1.ReadResult).GetResponses
	var _ func(*gestav1.ReadResult) = (*gestav1.ReadResult).ProtoMessage
	var _ func(*gestav1.ReadResult) protoreflect.Message = (*gestav1.ReadResult).ProtoReflect
	var _ func(*gestav1.ReadResult) = (*gestav1.ReadResult).Reset
	var _ func(*gestav1.ReadResult) string = (*gestav1.ReadResult).String
}

func _(v *gestav1.RebuildSubscriptionRequest) {
	var _ *string = &v.Name
	var _ *bool = &v.DryRun
	var _ *bool = &v.Cancel
	var _ *bool = &v.AcceptLoss
	var _ func(*gestav1.RebuildSubscriptionRequest) ([]byte, []int) = (*gestav1.RebuildSubscriptionRequest).Descriptor
	var _ func(*gestav1.RebuildSubscriptionRequest) bool = (*gestav1.RebuildSubscriptionRequest).GetAcceptLoss
	var _ func(*gestav1.RebuildSubscriptionRequest) bool = (*gestav1.RebuildSubscriptionRequest).GetCancel
	var _ func(*gestav1.RebuildSubscriptionRequest) bool = (*gestav1.RebuildSubscriptionRequest).GetDryRun
	var _ func(*gestav1.RebuildSubscriptionRequest) string = (*gestav1.RebuildSubscriptionRequest).GetName
	var _ func(*gestav1.RebuildSubscriptionRequest) = (*gestav1.RebuildSubscriptionRequest).ProtoMessage
	var _ func(*gestav1.RebuildSubscriptionRequest) protoreflect.Message = (*gestav1.RebuildSubscriptionRequest).ProtoReflect
	var _ func(*gestav1.RebuildSubscriptionRequest) = (*gestav1.RebuildSubscriptionRequest).Reset
	var _ func(*gestav1.RebuildSubscriptionRequest) string = (*gestav1.RebuildSubscriptionRequest).String
}

func _(v *gestav1.RebuildSubscriptionResponse) {
	var _ *string = &v.Rebuild
	var _ *uint64 = &v.Events
	var _ *[]string = &v.Notes
	var _ func(*gestav1.RebuildSubscriptionResponse) ([]byte, []int) = (*gestav1.RebuildSubscriptionResponse).Descriptor
	var _ func(*gestav1.RebuildSubscriptionResponse) uint64 = (*gestav1.RebuildSubscriptionResponse).GetEvents
	var _ func(*gestav1.RebuildSubscriptionResponse) []string = (*gestav1.RebuildSubscriptionResponse).GetNotes
	var _ func(*gestav1.RebuildSubscriptionResponse) string = (*gestav1.RebuildSubscriptionResponse).GetRebuild
	var _ func(*gestav1.RebuildSubscriptionResponse) = (*gestav1.RebuildSubscriptionResponse).ProtoMessage
	var _ func(*gestav1.RebuildSubscriptionResponse) protoreflect.Message = (*gestav1.RebuildSubscriptionResponse).ProtoReflect
	var _ func(*gestav1.RebuildSubscriptionResponse) = (*gestav1.RebuildSubscriptionResponse).Reset
	var _ func(*gestav1.RebuildSubscriptionResponse) string = (*gestav1.RebuildSubscriptionResponse).String
}

func _(v *gestav1.RebuildViewRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.RebuildViewRequest) ([]byte, []int) = (*gestav1.RebuildViewRequest).Descriptor
	var _ func(*gestav1.RebuildViewRequest) string = (*gestav1.RebuildViewRequest).GetName
	var _ func(*gestav1.RebuildViewRequest) = (*gestav1.RebuildViewRequest).ProtoMessage
	var _ func(*gestav1.RebuildViewRequest) protoreflect.Message = (*gestav1.RebuildViewRequest).ProtoReflect
	var _ func(*gestav1.RebuildViewRequest) = (*gestav1.RebuildViewRequest).Reset
	var _ func(*gestav1.RebuildViewRequest) string = (*gestav1.RebuildViewRequest).String
}

func _(v *gestav1.RebuildViewResponse) {
	var _ func(*gestav1.RebuildViewResponse) ([]byte, []int) = (*gestav1.RebuildViewResponse).Descriptor
	var _ func(*gestav1.RebuildViewResponse) = (*gestav1.RebuildViewResponse).ProtoMessage
	var _ func(*gestav1.RebuildViewResponse) protoreflect.Message = (*gestav1.RebuildViewResponse).ProtoReflect
	var _ func(*gestav1.RebuildViewResponse) = (*gestav1.RebuildViewResponse).Reset
	var _ func(*gestav1.RebuildViewResponse) string = (*gestav1.RebuildViewResponse).String
}

func _(v *gestav1.RecordImportRequest) {
	var _ *[]string = &v.Topics
	var _ **timestamppb.Timestamp = &v.Since
	var _ *string = &v.Id
	var _ *bool = &v.Finished
	var _ *bool = &v.NoCreate
	var _ func(*gestav1.RecordImportRequest) ([]byte, []int) = (*gestav1.RecordImportRequest).Descriptor
	var _ func(*gestav1.RecordImportRequest) bool = (*gestav1.RecordImportRequest).GetFinished
	var _ func(*gestav1.RecordImportRequest) string = (*gestav1.RecordImportRequest).GetId
	var _ func(*gestav1.RecordImportRequest) bool = (*gestav1.RecordImportRequest).GetNoCreate
	var _ func(*gestav1.RecordImportRequest) *timestamppb.Timestamp = (*gestav1.RecordImportRequest).GetSince
	var _ func(*gestav1.RecordImportRequest) []string = (*gestav1.RecordImportRequest).GetTopics
	var _ func(*gestav1.RecordImportRequest) = (*gestav1.RecordImportRequest).ProtoMessage
	var _ func(*gestav1.RecordImportRequest) protoreflect.Message = (*gestav1.RecordImportRequest).ProtoReflect
	var _ func(*gestav1.RecordImportRequest) = (*gestav1.RecordImportRequest).Reset
	var _ func(*gestav1.RecordImportRequest) string = (*gestav1.RecordImportRequest).String
}

func _(v *gestav1.RecordImportResponse) {
	var _ **durationpb.Duration = &v.ValidFor
	var _ func(*gestav1.RecordImportResponse) ([]byte, []int) = (*gestav1.RecordImportResponse).Descriptor
	var _ func(*gestav1.RecordImportResponse) *durationpb.Duration = (*gestav1.RecordImportResponse).GetValidFor
	var _ func(*gestav1.RecordImportResponse) = (*gestav1.RecordImportResponse).ProtoMessage
	var _ func(*gestav1.RecordImportResponse) protoreflect.Message = (*gestav1.RecordImportResponse).ProtoReflect
	var _ func(*gestav1.RecordImportResponse) = (*gestav1.RecordImportResponse).Reset
	var _ func(*gestav1.RecordImportResponse) string = (*gestav1.RecordImportResponse).String
}

func _(v *gestav1.RecordedEvent) {
	var _ **gestav1.Event = &v.Event
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.Revision
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.RecordedUnixNanos
	var _ *bool = &v.Begins
	var _ **gestav1.CarriedState = &v.State
	var _ *bool = &v.EndsCommit
	var _ **gestav1.Caller = &v.Caller
	var _ func(*gestav1.RecordedEvent) ([]byte, []int) = (*gestav1.RecordedEvent).Descriptor
	var _ func(*gestav1.RecordedEvent) bool = (*gestav1.RecordedEvent).GetBegins
	var _ func(*gestav1.RecordedEvent) *gestav1.Caller = (*gestav1.RecordedEvent).GetCaller
	var _ func(*gestav1.RecordedEvent) bool = (*gestav1.RecordedEvent).GetEndsCommit
	var _ func(*gestav1.RecordedEvent) *gestav1.Event = (*gestav1.RecordedEvent).GetEvent
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).GetKey
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetOffset
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetRecordedUnixNanos
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetRevision
	var _ func(*gestav1.RecordedEvent) *gestav1.CarriedState = (*gestav1.RecordedEvent).GetState
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).GetTopic
	var _ func(*gestav1.RecordedEvent) = (*gestav1.RecordedEvent).ProtoMessage
	var _ func(*gestav1.RecordedEvent) protoreflect.Message = (*gestav1.RecordedEvent).ProtoReflect
	var _ func(*gestav1.RecordedEvent) = (*gestav1.RecordedEvent).Reset
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).String
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.AccessServer) = gestav1.RegisterAccessServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ActionsServer) = gestav1.RegisterActionsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.BackupsServer) = gestav1.RegisterBackupsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.BuildsServer) = gestav1.RegisterBuildsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ClusterServer) = gestav1.RegisterClusterServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ConstraintsServer) = gestav1.RegisterConstraintsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.CursorsServer) = gestav1.RegisterCursorsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.EntitiesServer) = gestav1.RegisterEntitiesServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ErasuresServer) = gestav1.RegisterErasuresServer
}

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.FlowsServer) = gestav1.RegisterFlowsServer }

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.HandlersServer) = gestav1.RegisterHandlersServer
}

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.LogServer) = gestav1.RegisterLogServer }

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.LookupsServer) = gestav1.RegisterLookupsServer
}

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.NodeServer) = gestav1.RegisterNodeServer }

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.OwnersServer) = gestav1.RegisterOwnersServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ProblemsServer) = gestav1.RegisterProblemsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.QueriesServer) = gestav1.RegisterQueriesServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ResourcesServer) = gestav1.RegisterResourcesServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.RuntimeServer) = gestav1.RegisterRuntimeServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.SchemasServer) = gestav1.RegisterSchemasServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.SourcesServer) = gestav1.RegisterSourcesServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.SubscriptionsServer) = gestav1.RegisterSubscriptionsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.TopicsServer) = gestav1.RegisterTopicsServer
}

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.ViewsServer) = gestav1.RegisterViewsServer }

func _(v *gestav1.Rejection) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*gestav1.Rejection) ([]byte, []int) = (*gestav1.Rejection).Descriptor
	var _ func(*gestav1.Rejection) string = (*gestav1.Rejection).GetCode
	var _ func(*gestav1.Rejection) map[string]string = (*gestav1.Rejection).GetDetails
	var _ func(*gestav1.Rejection) string = (*gestav1.Rejection).GetMessage
	var _ func(*gestav1.Rejection) = (*gestav1.Rejection).ProtoMessage
	var _ func(*gestav1.Rejection) protoreflect.Message = (*gestav1.Rejection).ProtoReflect
	var _ func(*gestav1.Rejection) = (*gestav1.Rejection).Reset
	var _ func(*gestav1.Rejection) string = (*gestav1.Rejection).String
}

func _(v *gestav1.ReplaySubscriptionRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ func(*gestav1.ReplaySubscriptionRequest) ([]byte, []int) = (*gestav1.ReplaySubscriptionRequest).Descriptor
	var _ func(*gestav1.ReplaySubscriptionRequest) string = (*gestav1.ReplaySubscriptionRequest).GetKey
	var _ func(*gestav1.ReplaySubscriptionRequest) string = (*gestav1.ReplaySubscriptionRequest).GetName
	var _ func(*gestav1.ReplaySubscriptionRequest) uint64 = (*gestav1.ReplaySubscriptionRequest).GetRevision
	var _ func(*gestav1.ReplaySubscriptionRequest) string = (*gestav1.ReplaySubscriptionRequest).GetTopic
	var _ func(*gestav1.ReplaySubscriptionRequest) = (*gestav1.ReplaySubscriptionRequest).ProtoMessage
	var _ func(*gestav1.ReplaySubscriptionRequest) protoreflect.Message = (*gestav1.ReplaySubscriptionRequest).ProtoReflect
	var _ func(*gestav1.ReplaySubscriptionRequest) = (*gestav1.ReplaySubscriptionRequest).Reset
	var _ func(*gestav1.ReplaySubscriptionRequest) string = (*gestav1.ReplaySubscriptionRequest).String
}

func _(v *gestav1.ReplaySubscriptionResponse) {
	var _ func(*gestav1.ReplaySubscriptionResponse) ([]byte, []int) = (*gestav1.ReplaySubscriptionResponse).Descriptor
	var _ func(*gestav1.ReplaySubscriptionResponse) = (*gestav1.ReplaySubscriptionResponse).ProtoMessage
	var _ func(*gestav1.ReplaySubscriptionResponse) protoreflect.Message = (*gestav1.ReplaySubscriptionResponse).ProtoReflect
	var _ func(*gestav1.ReplaySubscriptionResponse) = (*gestav1.ReplaySubscriptionResponse).Reset
	var _ func(*gestav1.ReplaySubscriptionResponse) string = (*gestav1.ReplaySubscriptionResponse).String
}

func _(v *gestav1.ReplicateShardRequest) {
	var _ *uint32 = &v.Shard
	var _ *uint32 = &v.Factor
	var _ func(*gestav1.ReplicateShardRequest) ([]byte, []int) = (*gestav1.ReplicateShardRequest).Descriptor
	var _ func(*gestav1.ReplicateShardRequest) uint32 = (*gestav1.ReplicateShardRequest).GetFactor
	var _ func(*gestav1.ReplicateShardRequest) uint32 = (*gestav1.ReplicateShardRequest).GetShard
	var _ func(*gestav1.ReplicateShardRequest) = (*gestav1.ReplicateShardRequest).ProtoMessage
	var _ func(*gestav1.ReplicateShardRequest) protoreflect.Message = (*gestav1.ReplicateShardRequest).ProtoReflect
	var _ func(*gestav1.ReplicateShardRequest) = (*gestav1.ReplicateShardRequest).Reset
	var _ func(*gestav1.ReplicateShardRequest) string = (*gestav1.ReplicateShardRequest).String
}

func _(v *gestav1.ReplicateShardResponse) {
	var _ **gestav1.Shard = &v.Shard
	var _ func(*gestav1.ReplicateShardResponse) ([]byte, []int) = (*gestav1.ReplicateShardResponse).Descriptor
	var _ func(*gestav1.ReplicateShardResponse) *gestav1.Shard = (*gestav1.ReplicateShardResponse).GetShard
	var _ func(*gestav1.ReplicateShardResponse) = (*gestav1.ReplicateShardResponse).ProtoMessage
	var _ func(*gestav1.ReplicateShardResponse) protoreflect.Message = (*gestav1.ReplicateShardResponse).ProtoReflect
	var _ func(*gestav1.ReplicateShardResponse) = (*gestav1.ReplicateShardResponse).Reset
	var _ func(*gestav1.ReplicateShardResponse) string = (*gestav1.ReplicateShardResponse).String
}

func _(v *gestav1.Resource) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *uint64 = &v.Change
	var _ **timestamppb.Timestamp = &v.Time
	var _ *string = &v.Actor
	var _ *bool = &v.Paused
	var _ *[]byte = &v.SpecJson
	var _ func(*gestav1.Resource) ([]byte, []int) = (*gestav1.Resource).Descriptor
	var _ func(*gestav1.Resource) string = (*gestav1.Resource).GetActor
	var _ func(*gestav1.Resource) uint64 = (*gestav1.Resource).GetChange
	var _ func(*gestav1.Resource) string = (*gestav1.Resource).GetKind
	var _ func(*gestav1.Resource) string = (*gestav1.Resource).GetName
	var _ func(*gestav1.Resource) bool = (*gestav1.Resource).GetPaused
	var _ func(*gestav1.Resource) []byte = (*gestav1.Resource).GetSpecJson
	var _ func(*gestav1.Resource) *timestamppb.Timestamp = (*gestav1.Resource).GetTime
	var _ func(*gestav1.Resource) = (*gestav1.Resource).ProtoMessage
	var _ func(*gestav1.Resource) protoreflect.Message = (*gestav1.Resource).ProtoReflect
	var _ func(*gestav1.Resource) = (*gestav1.Resource).Reset
	var _ func(*gestav1.Resource) string = (*gestav1.Resource).String
}

func _(v *gestav1.ResourceDifference) {
	var _ *string = &v.Field
	var _ *[]byte = &v.WasJson
	var _ *[]byte = &v.NowJson
	var _ func(*gestav1.ResourceDifference) ([]byte, []int) = (*gestav1.ResourceDifference).Descriptor
	var _ func(*gestav1.ResourceDifference) string = (*gestav1.ResourceDifference).GetField
	var _ func(*gestav1.ResourceDifference) []byte = (*gestav1.ResourceDifference).GetNowJson
	var _ func(*gestav1.ResourceDifference) []byte = (*gestav1.ResourceDifference).GetWasJson
	var _ func(*gestav1.ResourceDifference) = (*gestav1.ResourceDifference).ProtoMessage
	var _ func(*gestav1.ResourceDifference) protoreflect.Message = (*gestav1.ResourceDifference).ProtoReflect
	var _ func(*gestav1.ResourceDifference) = (*gestav1.ResourceDifference).Reset
	var _ func(*gestav1.ResourceDifference) string = (*gestav1.ResourceDifference).String
}

func _(v *gestav1.ResourceEffect) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Action
	var _ *[]*gestav1.ResourceDifference = &v.Differences
	var _ *uint64 = &v.Events
	var _ *[]string = &v.Notes
	var _ func(*gestav1.ResourceEffect) ([]byte, []int) = (*gestav1.ResourceEffect).Descriptor
	var _ func(*gestav1.ResourceEffect) string = (*gestav1.ResourceEffect).GetAction
	var _ func(*gestav1.ResourceEffect) []*gestav1.ResourceDifference = (*gestav1.ResourceEffect).GetDifferences
	var _ func(*gestav1.ResourceEffect) uint64 = (*gestav1.ResourceEffect).GetEvents
	var _ func(*gestav1.ResourceEffect) string = (*gestav1.ResourceEffect).GetKind
	var _ func(*gestav1.ResourceEffect) string = (*gestav1.ResourceEffect).GetName
	var _ func(*gestav1.ResourceEffect) []string = (*gestav1.ResourceEffect).GetNotes
	var _ func(*gestav1.ResourceEffect) = (*gestav1.ResourceEffect).ProtoMessage
	var _ func(*gestav1.ResourceEffect) protoreflect.Message = (*gestav1.ResourceEffect).ProtoReflect
	var _ func(*gestav1.ResourceEffect) = (*gestav1.ResourceEffect).Reset
	var _ func(*gestav1.ResourceEffect) string = (*gestav1.ResourceEffect).String
}

func _(v *gestav1.ResourceFile) {
	var _ *string = &v.Name
	var _ *[]byte = &v.Text
	var _ func(*gestav1.ResourceFile) ([]byte, []int) = (*gestav1.ResourceFile).Descriptor
	var _ func(*gestav1.ResourceFile) string = (*gestav1.ResourceFile).GetName
	var _ func(*gestav1.ResourceFile) []byte = (*gestav1.ResourceFile).GetText
	var _ func(*gestav1.ResourceFile) = (*gestav1.ResourceFile).ProtoMessage
	var _ func(*gestav1.ResourceFile) protoreflect.Message = (*gestav1.ResourceFile).ProtoReflect
	var _ func(*gestav1.ResourceFile) = (*gestav1.ResourceFile).Reset
	var _ func(*gestav1.ResourceFile) string = (*gestav1.ResourceFile).String
}

func _(v *gestav1.ResourceVersion) {
	var _ *uint64 = &v.Change
	var _ **timestamppb.Timestamp = &v.Time
	var _ *string = &v.Actor
	var _ *[]byte = &v.SpecJson
	var _ *[]*gestav1.ResourceDifference = &v.Differences
	var _ **string = &v.Yaml
	var _ func(*gestav1.ResourceVersion) ([]byte, []int) = (*gestav1.ResourceVersion).Descriptor
	var _ func(*gestav1.ResourceVersion) string = (*gestav1.ResourceVersion).GetActor
	var _ func(*gestav1.ResourceVersion) uint64 = (*gestav1.ResourceVersion).GetChange
	var _ func(*gestav1.ResourceVersion) []*gestav1.ResourceDifference = (*gestav1.ResourceVersion).GetDifferences
	var _ func(*gestav1.ResourceVersion) []byte = (*gestav1.ResourceVersion).GetSpecJson
	var _ func(*gestav1.ResourceVersion) *timestamppb.Timestamp = (*gestav1.ResourceVersion).GetTime
	var _ func(*gestav1.ResourceVersion) string = (*gestav1.ResourceVersion).GetYaml
	var _ func(*gestav1.ResourceVersion) = (*gestav1.ResourceVersion).ProtoMessage
	var _ func(*gestav1.ResourceVersion) protoreflect.Message = (*gestav1.ResourceVersion).ProtoReflect
	var _ func(*gestav1.ResourceVersion) = (*gestav1.ResourceVersion).Reset
	var _ func(*gestav1.ResourceVersion) string = (*gestav1.ResourceVersion).String
}

func _(v *gestav1.ResourcesClient) {
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.ApplyResourcesRequest, ...grpc.CallOption) (*gestav1.ApplyResourcesResponse, error) = gestav1.ResourcesClient.ApplyResources
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.DeleteResourceRequest, ...grpc.CallOption) (*gestav1.DeleteResourceResponse, error) = gestav1.ResourcesClient.DeleteResource
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.GetResourceRequest, ...grpc.CallOption) (*gestav1.GetResourceResponse, error) = gestav1.ResourcesClient.GetResource
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.GetResourceSchemaRequest, ...grpc.CallOption) (*gestav1.GetResourceSchemaResponse, error) = gestav1.ResourcesClient.GetResourceSchema
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.ListResourceVersionsRequest, ...grpc.CallOption) (*gestav1.ListResourceVersionsResponse, error) = gestav1.ResourcesClient.ListResourceVersions
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.ListResourcesRequest, ...grpc.CallOption) (*gestav1.ListResourcesResponse, error) = gestav1.ResourcesClient.ListResources
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.PlanResourceDeletionRequest, ...grpc.CallOption) (*gestav1.PlanResourceDeletionResponse, error) = gestav1.ResourcesClient.PlanResourceDeletion
	var _ func(gestav1.ResourcesClient, context.Context, *gestav1.RollbackResourceRequest, ...grpc.CallOption) (*gestav1.RollbackResourceResponse, error) = gestav1.ResourcesClient.RollbackResource
}

func _(v *gestav1.ResourcesServer) {
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.ApplyResourcesRequest) (*gestav1.ApplyResourcesResponse, error) = gestav1.ResourcesServer.ApplyResources
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.DeleteResourceRequest) (*gestav1.DeleteResourceResponse, error) = gestav1.ResourcesServer.DeleteResource
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) = gestav1.ResourcesServer.GetResource
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.GetResourceSchemaRequest) (*gestav1.GetResourceSchemaResponse, error) = gestav1.ResourcesServer.GetResourceSchema
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.ListResourceVersionsRequest) (*gestav1.ListResourceVersionsResponse, error) = gestav1.ResourcesServer.ListResourceVersions
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.ListResourcesRequest) (*gestav1.ListResourcesResponse, error) = gestav1.ResourcesServer.ListResources
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.PlanResourceDeletionRequest) (*gestav1.PlanResourceDeletionResponse, error) = gestav1.ResourcesServer.PlanResourceDeletion
	var _ func(gestav1.ResourcesServer, context.Context, *gestav1.RollbackResourceRequest) (*gestav1.RollbackResourceResponse, error) = gestav1.ResourcesServer.RollbackResource
}

const _ = gestav1.Resources_ApplyResources_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_ApplyResources_FullMethodName changed`, gestav1.Resources_ApplyResources_FullMethodName == "/gesta.v1.Resources/ApplyResources": ``}

const _ = gestav1.Resources_DeleteResource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_DeleteResource_FullMethodName changed`, gestav1.Resources_DeleteResource_FullMethodName == "/gesta.v1.Resources/DeleteResource": ``}

const _ = gestav1.Resources_GetResourceSchema_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_GetResourceSchema_FullMethodName changed`, gestav1.Resources_GetResourceSchema_FullMethodName == "/gesta.v1.Resources/GetResourceSchema": ``}

const _ = gestav1.Resources_GetResource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_GetResource_FullMethodName changed`, gestav1.Resources_GetResource_FullMethodName == "/gesta.v1.Resources/GetResource": ``}

const _ = gestav1.Resources_ListResourceVersions_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_ListResourceVersions_FullMethodName changed`, gestav1.Resources_ListResourceVersions_FullMethodName == "/gesta.v1.Resources/ListResourceVersions": ``}

const _ = gestav1.Resources_ListResources_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_ListResources_FullMethodName changed`, gestav1.Resources_ListResources_FullMethodName == "/gesta.v1.Resources/ListResources": ``}

const _ = gestav1.Resources_PlanResourceDeletion_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_PlanResourceDeletion_FullMethodName changed`, gestav1.Resources_PlanResourceDeletion_FullMethodName == "/gesta.v1.Resources/PlanResourceDeletion": ``}

const _ = gestav1.Resources_RollbackResource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Resources_RollbackResource_FullMethodName changed`, gestav1.Resources_RollbackResource_FullMethodName == "/gesta.v1.Resources/RollbackResource": ``}

var _ *grpc.ServiceDesc = &gestav1.Resources_ServiceDesc

func _(v *gestav1.RestartSubscriptionRequest) {
	var _ *string = &v.Name
	var _ **uint32 = &v.Shard
	var _ *string = &v.From
	var _ *bool = &v.DryRun
	var _ *bool = &v.Emptied
	var _ **uint32 = &v.Lane
	var _ func(*gestav1.RestartSubscriptionRequest) ([]byte, []int) = (*gestav1.RestartSubscriptionRequest).Descriptor
	var _ func(*gestav1.RestartSubscriptionRequest) bool = (*gestav1.RestartSubscriptionRequest).GetDryRun
	var _ func(*gestav1.RestartSubscriptionRequest) bool = (*gestav1.RestartSubscriptionRequest).GetEmptied
	var _ func(*gestav1.RestartSubscriptionRequest) string = (*gestav1.RestartSubscriptionRequest).GetFrom
	var _ func(*gestav1.RestartSubscriptionRequest) uint32 = (*gestav1.RestartSubscriptionRequest).GetLane
	var _ func(*gestav1.RestartSubscriptionRequest) string = (*gestav1.RestartSubscriptionRequest).GetName
	var _ func(*gestav1.RestartSubscriptionRequest) uint32 = (*gestav1.RestartSubscriptionRequest).GetShard
	var _ func(*gestav1.RestartSubscriptionRequest) = (*gestav1.RestartSubscriptionRequest).ProtoMessage
	var _ func(*gestav1.RestartSubscriptionRequest) protoreflect.Message = (*gestav1.RestartSubscriptionRequest).ProtoReflect
	var _ func(*gestav1.RestartSubscriptionRequest) = (*gestav1.RestartSubscriptionRequest).Reset
	var _ func(*gestav1.RestartSubscriptionRequest) string = (*gestav1.RestartSubscriptionRequest).String
}

func _(v *gestav1.RestartSubscriptionResponse) {
	var _ *uint64 = &v.Events
	var _ func(*gestav1.RestartSubscriptionResponse) ([]byte, []int) = (*gestav1.RestartSubscriptionResponse).Descriptor
	var _ func(*gestav1.RestartSubscriptionResponse) uint64 = (*gestav1.RestartSubscriptionResponse).GetEvents
	var _ func(*gestav1.RestartSubscriptionResponse) = (*gestav1.RestartSubscriptionResponse).ProtoMessage
	var _ func(*gestav1.RestartSubscriptionResponse) protoreflect.Message = (*gestav1.RestartSubscriptionResponse).ProtoReflect
	var _ func(*gestav1.RestartSubscriptionResponse) = (*gestav1.RestartSubscriptionResponse).Reset
	var _ func(*gestav1.RestartSubscriptionResponse) string = (*gestav1.RestartSubscriptionResponse).String
}

func _(v *gestav1.RestorableRange) {
	var _ **timestamppb.Timestamp = &v.From
	var _ **timestamppb.Timestamp = &v.To
	var _ func(*gestav1.RestorableRange) ([]byte, []int) = (*gestav1.RestorableRange).Descriptor
	var _ func(*gestav1.RestorableRange) *timestamppb.Timestamp = (*gestav1.RestorableRange).GetFrom
	var _ func(*gestav1.RestorableRange) *timestamppb.Timestamp = (*gestav1.RestorableRange).GetTo
	var _ func(*gestav1.RestorableRange) = (*gestav1.RestorableRange).ProtoMessage
	var _ func(*gestav1.RestorableRange) protoreflect.Message = (*gestav1.RestorableRange).ProtoReflect
	var _ func(*gestav1.RestorableRange) = (*gestav1.RestorableRange).Reset
	var _ func(*gestav1.RestorableRange) string = (*gestav1.RestorableRange).String
}

func _(v *gestav1.RestorePoint) {
	var _ *string = &v.Name
	var _ **timestamppb.Timestamp = &v.Time
	var _ func(*gestav1.RestorePoint) ([]byte, []int) = (*gestav1.RestorePoint).Descriptor
	var _ func(*gestav1.RestorePoint) string = (*gestav1.RestorePoint).GetName
	var _ func(*gestav1.RestorePoint) *timestamppb.Timestamp = (*gestav1.RestorePoint).GetTime
	var _ func(*gestav1.RestorePoint) = (*gestav1.RestorePoint).ProtoMessage
	var _ func(*gestav1.RestorePoint) protoreflect.Message = (*gestav1.RestorePoint).ProtoReflect
	var _ func(*gestav1.RestorePoint) = (*gestav1.RestorePoint).Reset
	var _ func(*gestav1.RestorePoint) string = (*gestav1.RestorePoint).String
}

func _(v *gestav1.Result) {
	var _ *uint64 = &v.TaskId
	var _ *[]*gestav1.Decision = &v.Decisions
	var _ *bool = &v.Kept
	var _ *uint64 = &v.Revision
	var _ **gestav1.EntityState = &v.State
	var _ *bool = &v.Missing
	var _ **gestav1.Failure = &v.Failure
	var _ func(*gestav1.Result) ([]byte, []int) = (*gestav1.Result).Descriptor
	var _ func(*gestav1.Result) []*gestav1.Decision = (*gestav1.Result).GetDecisions
	var _ func(*gestav1.Result) *gestav1.Failure = (*gestav1.Result).GetFailure
	var _ func(*gestav1.Result) bool = (*gestav1.Result).GetKept
	var _ func(*gestav1.Result) bool = (*gestav1.Result).GetMissing
	var _ func(*gestav1.Result) uint64 = (*gestav1.Result).GetRevision
	var _ func(*gestav1.Result) *gestav1.EntityState = (*gestav1.Result).GetState
	var _ func(*gestav1.Result) uint64 = (*gestav1.Result).GetTaskId
	var _ func(*gestav1.Result) = (*gestav1.Result).ProtoMessage
	var _ func(*gestav1.Result) protoreflect.Message = (*gestav1.Result).ProtoReflect
	var _ func(*gestav1.Result) = (*gestav1.Result).Reset
	var _ func(*gestav1.Result) string = (*gestav1.Result).String
}

func _(v *gestav1.ResumeBackupRequest) {
	var _ *string = &v.Name
	var _ *bool = &v.NewTimeline
	var _ func(*gestav1.ResumeBackupRequest) ([]byte, []int) = (*gestav1.ResumeBackupRequest).Descriptor
	var _ func(*gestav1.ResumeBackupRequest) string = (*gestav1.ResumeBackupRequest).GetName
	var _ func(*gestav1.ResumeBackupRequest) bool = (*gestav1.ResumeBackupRequest).GetNewTimeline
	var _ func(*gestav1.ResumeBackupRequest) = (*gestav1.ResumeBackupRequest).ProtoMessage
	var _ func(*gestav1.ResumeBackupRequest) protoreflect.Message = (*gestav1.ResumeBackupRequest).ProtoReflect
	var _ func(*gestav1.ResumeBackupRequest) = (*gestav1.ResumeBackupRequest).Reset
	var _ func(*gestav1.ResumeBackupRequest) string = (*gestav1.ResumeBackupRequest).String
}

func _(v *gestav1.ResumeBackupResponse) {
	var _ func(*gestav1.ResumeBackupResponse) ([]byte, []int) = (*gestav1.ResumeBackupResponse).Descriptor
	var _ func(*gestav1.ResumeBackupResponse) = (*gestav1.ResumeBackupResponse).ProtoMessage
	var _ func(*gestav1.ResumeBackupResponse) protoreflect.Message = (*gestav1.ResumeBackupResponse).ProtoReflect
	var _ func(*gestav1.ResumeBackupResponse) = (*gestav1.ResumeBackupResponse).Reset
	var _ func(*gestav1.ResumeBackupResponse) string = (*gestav1.ResumeBackupResponse).String
}

func _(v *gestav1.ResumeRetentionRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ResumeRetentionRequest) ([]byte, []int) = (*gestav1.ResumeRetentionRequest).Descriptor
	var _ func(*gestav1.ResumeRetentionRequest) string = (*gestav1.ResumeRetentionRequest).GetName
	var _ func(*gestav1.ResumeRetentionRequest) = (*gestav1.ResumeRetentionRequest).ProtoMessage
	var _ func(*gestav1.ResumeRetentionRequest) protoreflect.Message = (*gestav1.ResumeRetentionRequest).ProtoReflect
	var _ func(*gestav1.ResumeRetentionRequest) = (*gestav1.ResumeRetentionRequest).Reset
	var _ func(*gestav1.ResumeRetentionRequest) string = (*gestav1.ResumeRetentionRequest).String
}

func _(v *gestav1.ResumeRetentionResponse) {
	var _ *[]string = &v.Topics
	var _ func(*gestav1.ResumeRetentionResponse) ([]byte, []int) = (*gestav1.ResumeRetentionResponse).Descriptor
	var _ func(*gestav1.ResumeRetentionResponse) []string = (*gestav1.ResumeRetentionResponse).GetTopics
	var _ func(*gestav1.ResumeRetentionResponse) = (*gestav1.ResumeRetentionResponse).ProtoMessage
	var _ func(*gestav1.ResumeRetentionResponse) protoreflect.Message = (*gestav1.ResumeRetentionResponse).ProtoReflect
	var _ func(*gestav1.ResumeRetentionResponse) = (*gestav1.ResumeRetentionResponse).Reset
	var _ func(*gestav1.ResumeRetentionResponse) string = (*gestav1.ResumeRetentionResponse).String
}

func _(v *gestav1.ResumeSourceRequest) {
	var _ *string = &v.Name
	var _ *bool = &v.AcceptHistory
	var _ *bool = &v.ConfirmExclusions
	var _ func(*gestav1.ResumeSourceRequest) ([]byte, []int) = (*gestav1.ResumeSourceRequest).Descriptor
	var _ func(*gestav1.ResumeSourceRequest) bool = (*gestav1.ResumeSourceRequest).GetAcceptHistory
	var _ func(*gestav1.ResumeSourceRequest) bool = (*gestav1.ResumeSourceRequest).GetConfirmExclusions
	var _ func(*gestav1.ResumeSourceRequest) string = (*gestav1.ResumeSourceRequest).GetName
	var _ func(*gestav1.ResumeSourceRequest) = (*gestav1.ResumeSourceRequest).ProtoMessage
	var _ func(*gestav1.ResumeSourceRequest) protoreflect.Message = (*gestav1.ResumeSourceRequest).ProtoReflect
	var _ func(*gestav1.ResumeSourceRequest) = (*gestav1.ResumeSourceRequest).Reset
	var _ func(*gestav1.ResumeSourceRequest) string = (*gestav1.ResumeSourceRequest).String
}

func _(v *gestav1.ResumeSourceResponse) {
	var _ func(*gestav1.ResumeSourceResponse) ([]byte, []int) = (*gestav1.ResumeSourceResponse).Descriptor
	var _ func(*gestav1.ResumeSourceResponse) = (*gestav1.ResumeSourceResponse).ProtoMessage
	var _ func(*gestav1.ResumeSourceResponse) protoreflect.Message = (*gestav1.ResumeSourceResponse).ProtoReflect
	var _ func(*gestav1.ResumeSourceResponse) = (*gestav1.ResumeSourceResponse).Reset
	var _ func(*gestav1.ResumeSourceResponse) string = (*gestav1.ResumeSourceResponse).String
}

func _(v *gestav1.ResyncSourceRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.ResyncSourceRequest) ([]byte, []int) = (*gestav1.ResyncSourceRequest).Descriptor
	var _ func(*gestav1.ResyncSourceRequest) string = (*gestav1.ResyncSourceRequest).GetName
	var _ func(*gestav1.ResyncSourceRequest) = (*gestav1.ResyncSourceRequest).ProtoMessage
	var _ func(*gestav1.ResyncSourceRequest) protoreflect.Message = (*gestav1.ResyncSourceRequest).ProtoReflect
	var _ func(*gestav1.ResyncSourceRequest) = (*gestav1.ResyncSourceRequest).Reset
	var _ func(*gestav1.ResyncSourceRequest) string = (*gestav1.ResyncSourceRequest).String
}

func _(v *gestav1.ResyncSourceResponse) {
	var _ func(*gestav1.ResyncSourceResponse) ([]byte, []int) = (*gestav1.ResyncSourceResponse).Descriptor
	var _ func(*gestav1.ResyncSourceResponse) = (*gestav1.ResyncSourceResponse).ProtoMessage
	var _ func(*gestav1.ResyncSourceResponse) protoreflect.Message = (*gestav1.ResyncSourceResponse).ProtoReflect
	var _ func(*gestav1.ResyncSourceResponse) = (*gestav1.ResyncSourceResponse).Reset
	var _ func(*gestav1.ResyncSourceResponse) string = (*gestav1.ResyncSourceResponse).String
}

func _(v *gestav1.Retry) {
	var _ **durationpb.Duration = &v.After
	var _ *string = &v.Message
	var _ func(*gestav1.Retry) ([]byte, []int) = (*gestav1.Retry).Descriptor
	var _ func(*gestav1.Retry) *durationpb.Duration = (*gestav1.Retry).GetAfter
	var _ func(*gestav1.Retry) string = (*gestav1.Retry).GetMessage
	var _ func(*gestav1.Retry) = (*gestav1.Retry).ProtoMessage
	var _ func(*gestav1.Retry) protoreflect.Message = (*gestav1.Retry).ProtoReflect
	var _ func(*gestav1.Retry) = (*gestav1.Retry).Reset
	var _ func(*gestav1.Retry) string = (*gestav1.Retry).String
}

func _(v *gestav1.RevokeTokenRequest) {
	var _ *string = &v.Name
	var _ func(*gestav1.RevokeTokenRequest) ([]byte, []int) = (*gestav1.RevokeTokenRequest).Descriptor
	var _ func(*gestav1.RevokeTokenRequest) string = (*gestav1.RevokeTokenRequest).GetName
	var _ func(*gestav1.RevokeTokenRequest) = (*gestav1.RevokeTokenRequest).ProtoMessage
	var _ func(*gestav1.RevokeTokenRequest) protoreflect.Message = (*gestav1.RevokeTokenRequest).ProtoReflect
	var _ func(*gestav1.RevokeTokenRequest) = (*gestav1.RevokeTokenRequest).Reset
	var _ func(*gestav1.RevokeTokenRequest) string = (*gestav1.RevokeTokenRequest).String
}

func _(v *gestav1.RevokeTokenResponse) {
	var _ *[]string = &v.SilentNodes
	var _ *[]string = &v.Rules
	var _ func(*gestav1.RevokeTokenResponse) ([]byte, []int) = (*gestav1.RevokeTokenResponse).Descriptor
	var _ func(*gestav1.RevokeTokenResponse) []string = (*gestav1.RevokeTokenResponse).GetRules
	var _ func(*gestav1.RevokeTokenResponse) []string = (*gestav1.RevokeTokenResponse).GetSilentNodes
	var _ func(*gestav1.RevokeTokenResponse) = (*gestav1.RevokeTokenResponse).ProtoMessage
	var _ func(*gestav1.RevokeTokenResponse) protoreflect.Message = (*gestav1.RevokeTokenResponse).ProtoReflect
	var _ func(*gestav1.RevokeTokenResponse) = (*gestav1.RevokeTokenResponse).Reset
	var _ func(*gestav1.RevokeTokenResponse) string = (*gestav1.RevokeTokenResponse).String
}

func _(v *gestav1.RollbackResourceRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *uint64 = &v.Change
	var _ *bool = &v.DryRun
	var _ **uint64 = &v.Expect
	var _ func(*gestav1.RollbackResourceRequest) ([]byte, []int) = (*gestav1.RollbackResourceRequest).Descriptor
	var _ func(*gestav1.RollbackResourceRequest) uint64 = (*gestav1.RollbackResourceRequest).GetChange
	var _ func(*gestav1.RollbackResourceRequest) bool = (*gestav1.RollbackResourceRequest).GetDryRun
	var _ func(*gestav1.RollbackResourceRequest) uint64 = (*gestav1.RollbackResourceRequest).GetExpect
	var _ func(*gestav1.RollbackResourceRequest) string = (*gestav1.RollbackResourceRequest).GetKind
	var _ func(*gestav1.RollbackResourceRequest) string = (*gestav1.RollbackResourceRequest).GetName
	var _ func(*gestav1.RollbackResourceRequest) = (*gestav1.RollbackResourceRequest).ProtoMessage
	var _ func(*gestav1.RollbackResourceRequest) protoreflect.Message = (*gestav1.RollbackResourceRequest).ProtoReflect
	var _ func(*gestav1.RollbackResourceRequest) = (*gestav1.RollbackResourceRequest).Reset
	var _ func(*gestav1.RollbackResourceRequest) string = (*gestav1.RollbackResourceRequest).String
}

func _(v *gestav1.RollbackResourceResponse) {
	var _ **gestav1.ResourceEffect = &v.Effect
	var _ *uint64 = &v.Change
	var _ func(*gestav1.RollbackResourceResponse) ([]byte, []int) = (*gestav1.RollbackResourceResponse).Descriptor
	var _ func(*gestav1.RollbackResourceResponse) uint64 = (*gestav1.RollbackResourceResponse).GetChange
	var _ func(*gestav1.RollbackResourceResponse) *gestav1.ResourceEffect = (*gestav1.RollbackResourceResponse).GetEffect
	var _ func(*gestav1.RollbackResourceResponse) = (*gestav1.RollbackResourceResponse).ProtoMessage
	var _ func(*gestav1.RollbackResourceResponse) protoreflect.Message = (*gestav1.RollbackResourceResponse).ProtoReflect
	var _ func(*gestav1.RollbackResourceResponse) = (*gestav1.RollbackResourceResponse).Reset
	var _ func(*gestav1.RollbackResourceResponse) string = (*gestav1.RollbackResourceResponse).String
}

func _(v *gestav1.RotateTokenRequest) {
	var _ *string = &v.Name
	var _ **durationpb.Duration = &v.Overlap
	var _ **durationpb.Duration = &v.Lifetime
	var _ func(*gestav1.RotateTokenRequest) ([]byte, []int) = (*gestav1.RotateTokenRequest).Descriptor
	var _ func(*gestav1.RotateTokenRequest) *durationpb.Duration = (*gestav1.RotateTokenRequest).GetLifetime
	var _ func(*gestav1.RotateTokenRequest) string = (*gestav1.RotateTokenRequest).GetName
	var _ func(*gestav1.RotateTokenRequest) *durationpb.Duration = (*gestav1.RotateTokenRequest).GetOverlap
	var _ func(*gestav1.RotateTokenRequest) = (*gestav1.RotateTokenRequest).ProtoMessage
	var _ func(*gestav1.RotateTokenRequest) protoreflect.Message = (*gestav1.RotateTokenRequest).ProtoReflect
	var _ func(*gestav1.RotateTokenRequest) = (*gestav1.RotateTokenRequest).Reset
	var _ func(*gestav1.RotateTokenRequest) string = (*gestav1.RotateTokenRequest).String
}

func _(v *gestav1.RotateTokenResponse) {
	var _ *string = &v.Secret
	var _ **gestav1.AccessToken = &v.Token
	var _ *[]string = &v.SilentNodes
	var _ func(*gestav1.RotateTokenResponse) ([]byte, []int) = (*gestav1.RotateTokenResponse).Descriptor
	var _ func(*gestav1.RotateTokenResponse) string = (*gestav1.RotateTokenResponse).GetSecret
	var _ func(*gestav1.RotateTokenResponse) []string = (*gestav1.RotateTokenResponse).GetSilentNodes
	var _ func(*gestav1.RotateTokenResponse) *gestav1.AccessToken = (*gestav1.RotateTokenResponse).GetToken
	var _ func(*gestav1.RotateTokenResponse) = (*gestav1.RotateTokenResponse).ProtoMessage
	var _ func(*gestav1.RotateTokenResponse) protoreflect.Message = (*gestav1.RotateTokenResponse).ProtoReflect
	var _ func(*gestav1.RotateTokenResponse) = (*gestav1.RotateTokenResponse).Reset
	var _ func(*gestav1.RotateTokenResponse) string = (*gestav1.RotateTokenResponse).String
}

func _(v *gestav1.Row) {
	var _ *[]*gestav1.Value = &v.Values
	var _ func(*gestav1.Row) ([]byte, []int) = (*gestav1.Row).Descriptor
	var _ func(*gestav1.Row) []*gestav1.Value = (*gestav1.Row).GetValues
	var _ func(*gestav1.Row) = (*gestav1.Row).ProtoMessage
	var _ func(*gestav1.Row) protoreflect.Message = (*gestav1.Row).ProtoReflect
	var _ func(*gestav1.Row) = (*gestav1.Row).Reset
	var _ func(*gestav1.Row) string = (*gestav1.Row).String
}

func _(v *gestav1.RowDifference) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *[]string = &v.Columns
	var _ func(*gestav1.RowDifference) ([]byte, []int) = (*gestav1.RowDifference).Descriptor
	var _ func(*gestav1.RowDifference) []string = (*gestav1.RowDifference).GetColumns
	var _ func(*gestav1.RowDifference) string = (*gestav1.RowDifference).GetKey
	var _ func(*gestav1.RowDifference) string = (*gestav1.RowDifference).GetKind
	var _ func(*gestav1.RowDifference) = (*gestav1.RowDifference).ProtoMessage
	var _ func(*gestav1.RowDifference) protoreflect.Message = (*gestav1.RowDifference).ProtoReflect
	var _ func(*gestav1.RowDifference) = (*gestav1.RowDifference).Reset
	var _ func(*gestav1.RowDifference) string = (*gestav1.RowDifference).String
}

func _(v *gestav1.RuntimeClient) {
	var _ func(gestav1.RuntimeClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.HandlerFrame, gestav1.ServerFrame], error) = gestav1.RuntimeClient.Attach
}

func _(v *gestav1.RuntimeServer) {
	var _ func(gestav1.RuntimeServer, grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error = gestav1.RuntimeServer.Attach
}

func _() {
	var _ *grpc.BidiStreamingClient[gestav1.HandlerFrame, gestav1.ServerFrame] = (*gestav1.Runtime_AttachClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame] = (*gestav1.Runtime_AttachServer)(nil)
}

const _ = gestav1.Runtime_Attach_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Runtime_Attach_FullMethodName changed`, gestav1.Runtime_Attach_FullMethodName == "/gesta.v1.Runtime/Attach": ``}

var _ *grpc.ServiceDesc = &gestav1.Runtime_ServiceDesc

func _(v *gestav1.SchemaMisfit) {
	var _ *uint32 = &v.Version
	var _ *string = &v.Field
	var _ *string = &v.Rule
	var _ *uint64 = &v.Written
	var _ *uint64 = &v.Refused
	var _ *string = &v.LastPosition
	var _ **timestamppb.Timestamp = &v.LastTime
	var _ *string = &v.FirstKey
	var _ *uint64 = &v.FirstRevision
	var _ func(*gestav1.SchemaMisfit) ([]byte, []int) = (*gestav1.SchemaMisfit).Descriptor
	var _ func(*gestav1.SchemaMisfit) string = (*gestav1.SchemaMisfit).GetField
	var _ func(*gestav1.SchemaMisfit) string = (*gestav1.SchemaMisfit).GetFirstKey
	var _ func(*gestav1.SchemaMisfit) uint64 = (*gestav1.SchemaMisfit).GetFirstRevision
	var _ func(*gestav1.SchemaMisfit) string = (*gestav1.SchemaMisfit).GetLastPosition
	var _ func(*gestav1.SchemaMisfit) *timestamppb.Timestamp = (*gestav1.SchemaMisfit).GetLastTime
	var _ func(*gestav1.SchemaMisfit) uint64 = (*gestav1.SchemaMisfit).GetRefused
	var _ func(*gestav1.SchemaMisfit) string = (*gestav1.SchemaMisfit).GetRule
	var _ func(*gestav1.SchemaMisfit) uint32 = (*gestav1.SchemaMisfit).GetVersion
	var _ func(*gestav1.SchemaMisfit) uint64 = (*gestav1.SchemaMisfit).GetWritten
	var _ func(*gestav1.SchemaMisfit) = (*gestav1.SchemaMisfit).ProtoMessage
	var _ func(*gestav1.SchemaMisfit) protoreflect.Message = (*gestav1.SchemaMisfit).ProtoReflect
	var _ func(*gestav1.SchemaMisfit) = (*gestav1.SchemaMisfit).Reset
	var _ func(*gestav1.SchemaMisfit) string = (*gestav1.SchemaMisfit).String
}

func _(v *gestav1.SchemaStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.Type
	var _ *string = &v.Mode
	var _ *[]uint32 = &v.Versions
	var _ *[]*gestav1.SchemaMisfit = &v.Misfits
	var _ func(*gestav1.SchemaStatus) ([]byte, []int) = (*gestav1.SchemaStatus).Descriptor
	var _ func(*gestav1.SchemaStatus) []*gestav1.SchemaMisfit = (*gestav1.SchemaStatus).GetMisfits
	var _ func(*gestav1.SchemaStatus) string = (*gestav1.SchemaStatus).GetMode
	var _ func(*gestav1.SchemaStatus) string = (*gestav1.SchemaStatus).GetName
	var _ func(*gestav1.SchemaStatus) string = (*gestav1.SchemaStatus).GetTopic
	var _ func(*gestav1.SchemaStatus) string = (*gestav1.SchemaStatus).GetType
	var _ func(*gestav1.SchemaStatus) []uint32 = (*gestav1.SchemaStatus).GetVersions
	var _ func(*gestav1.SchemaStatus) = (*gestav1.SchemaStatus).ProtoMessage
	var _ func(*gestav1.SchemaStatus) protoreflect.Message = (*gestav1.SchemaStatus).ProtoReflect
	var _ func(*gestav1.SchemaStatus) = (*gestav1.SchemaStatus).Reset
	var _ func(*gestav1.SchemaStatus) string = (*gestav1.SchemaStatus).String
}

func _(v *gestav1.SchemasClient) {
	var _ func(gestav1.SchemasClient, context.Context, *gestav1.CheckSchemaRequest, ...grpc.CallOption) (*gestav1.CheckSchemaResponse, error) = gestav1.SchemasClient.CheckSchema
	var _ func(gestav1.SchemasClient, context.Context, *gestav1.DescribeEventsRequest, ...grpc.CallOption) (*gestav1.DescribeEventsResponse, error) = gestav1.SchemasClient.DescribeEvents
	var _ func(gestav1.SchemasClient, context.Context, *gestav1.ListSchemasRequest, ...grpc.CallOption) (*gestav1.ListSchemasResponse, error) = gestav1.SchemasClient.ListSchemas
}

func _(v *gestav1.SchemasServer) {
	var _ func(gestav1.SchemasServer, context.Context, *gestav1.CheckSchemaRequest) (*gestav1.CheckSchemaResponse, error) = gestav1.SchemasServer.CheckSchema
	var _ func(gestav1.SchemasServer, context.Context, *gestav1.DescribeEventsRequest) (*gestav1.DescribeEventsResponse, error) = gestav1.SchemasServer.DescribeEvents
	var _ func(gestav1.SchemasServer, context.Context, *gestav1.ListSchemasRequest) (*gestav1.ListSchemasResponse, error) = gestav1.SchemasServer.ListSchemas
}

const _ = gestav1.Schemas_CheckSchema_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Schemas_CheckSchema_FullMethodName changed`, gestav1.Schemas_CheckSchema_FullMethodName == "/gesta.v1.Schemas/CheckSchema": ``}

const _ = gestav1.Schemas_DescribeEvents_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Schemas_DescribeEvents_FullMethodName changed`, gestav1.Schemas_DescribeEvents_FullMethodName == "/gesta.v1.Schemas/DescribeEvents": ``}

const _ = gestav1.Schemas_ListSchemas_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Schemas_ListSchemas_FullMethodName changed`, gestav1.Schemas_ListSchemas_FullMethodName == "/gesta.v1.Schemas/ListSchemas": ``}

var _ *grpc.ServiceDesc = &gestav1.Schemas_ServiceDesc

func _(v *gestav1.SendCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ **gestav1.Payload = &v.Payload
	var _ *uint64 = &v.AtUnixNanos
	var _ *map[string]string = &v.Metadata
	var _ *string = &v.OnFailure
	var _ func(*gestav1.SendCommand) ([]byte, []int) = (*gestav1.SendCommand).Descriptor
	var _ func(*gestav1.SendCommand) uint64 = (*gestav1.SendCommand).GetAtUnixNanos
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetCommand
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetKey
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetKind
	var _ func(*gestav1.SendCommand) map[string]string = (*gestav1.SendCommand).GetMetadata
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetOnFailure
	var _ func(*gestav1.SendCommand) *gestav1.Payload = (*gestav1.SendCommand).GetPayload
	var _ func(*gestav1.SendCommand) = (*gestav1.SendCommand).ProtoMessage
	var _ func(*gestav1.SendCommand) protoreflect.Message = (*gestav1.SendCommand).ProtoReflect
	var _ func(*gestav1.SendCommand) = (*gestav1.SendCommand).Reset
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).String
}

func _(v *gestav1.ServedKind) {
	var _ *string = &v.Name
	var _ *[]string = &v.Commands
	var _ *[]*gestav1.AttachedHandler = &v.Handlers
	var _ *[]string = &v.RollbackLimits
	var _ func(*gestav1.ServedKind) ([]byte, []int) = (*gestav1.ServedKind).Descriptor
	var _ func(*gestav1.ServedKind) []string = (*gestav1.ServedKind).GetCommands
	var _ func(*gestav1.ServedKind) []*gestav1.AttachedHandler = (*gestav1.ServedKind).GetHandlers
	var _ func(*gestav1.ServedKind) string = (*gestav1.ServedKind).GetName
	var _ func(*gestav1.ServedKind) []string = (*gestav1.ServedKind).GetRollbackLimits
	var _ func(*gestav1.ServedKind) = (*gestav1.ServedKind).ProtoMessage
	var _ func(*gestav1.ServedKind) protoreflect.Message = (*gestav1.ServedKind).ProtoReflect
	var _ func(*gestav1.ServedKind) = (*gestav1.ServedKind).Reset
	var _ func(*gestav1.ServedKind) string = (*gestav1.ServedKind).String
}

func _(v *gestav1.ServerFrame) {
	var _ **gestav1.Welcome = &v.Welcome
	var _ *[]*gestav1.Evict = &v.Evicts
	var _ *[]*gestav1.Task = &v.Tasks
	var _ *[]*gestav1.Fault = &v.Faults
	var _ **gestav1.Drain = &v.Drain
	var _ *[]*gestav1.Warning = &v.Warnings
	var _ *[]*gestav1.Invitation = &v.Invitations
	var _ func(*gestav1.ServerFrame) ([]byte, []int) = (*gestav1.ServerFrame).Descriptor
	var _ func(*gestav1.ServerFrame) *gestav1.Drain = (*gestav1.ServerFrame).GetDrain
	var _ func(*gestav1.ServerFrame) []*gestav1.Evict = (*gestav1.ServerFrame).GetEvicts
	var _ func(*gestav1.ServerFrame) []*gestav1.Fault = (*gestav1.ServerFrame).GetFaults
	var _ func(*gestav1.ServerFrame) []*gestav1.Invitation = (*gestav1.ServerFrame).GetInvitations
	var _ func(*gestav1.ServerFrame) []*gestav1.Task = (*gestav1.ServerFrame).GetTasks
	var _ func(*gestav1.ServerFrame) []*gestav1.Warning = (*gestav1.ServerFrame).GetWarnings
	var _ func(*gestav1.ServerFrame) *gestav1.Welcome = (*gestav1.ServerFrame).GetWelcome
	var _ func(*gestav1.ServerFrame) = (*gestav1.ServerFrame).ProtoMessage
	var _ func(*gestav1.ServerFrame) protoreflect.Message = (*gestav1.ServerFrame).ProtoReflect
	var _ func(*gestav1.ServerFrame) = (*gestav1.ServerFrame).Reset
	var _ func(*gestav1.ServerFrame) string = (*gestav1.ServerFrame).String
}

func _(v *gestav1.SetCursorRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Position
	var _ **string = &v.ExpectedPosition
	var _ func(*gestav1.SetCursorRequest) ([]byte, []int) = (*gestav1.SetCursorRequest).Descriptor
	var _ func(*gestav1.SetCursorRequest) string = (*gestav1.SetCursorRequest).GetExpectedPosition
	var _ func(*gestav1.SetCursorRequest) string = (*gestav1.SetCursorRequest).GetName
	var _ func(*gestav1.SetCursorRequest) string = (*gestav1.SetCursorRequest).GetPosition
	var _ func(*gestav1.SetCursorRequest) = (*gestav1.SetCursorRequest).ProtoMessage
	var _ func(*gestav1.SetCursorRequest) protoreflect.Message = (*gestav1.SetCursorRequest).ProtoReflect
	var _ func(*gestav1.SetCursorRequest) = (*gestav1.SetCursorRequest).Reset
	var _ func(*gestav1.SetCursorRequest) string = (*gestav1.SetCursorRequest).String
}

func _(v *gestav1.SetCursorResponse) {
	var _ **gestav1.Cursor = &v.Cursor
	var _ *bool = &v.Created
	var _ func(*gestav1.SetCursorResponse) ([]byte, []int) = (*gestav1.SetCursorResponse).Descriptor
	var _ func(*gestav1.SetCursorResponse) bool = (*gestav1.SetCursorResponse).GetCreated
	var _ func(*gestav1.SetCursorResponse) *gestav1.Cursor = (*gestav1.SetCursorResponse).GetCursor
	var _ func(*gestav1.SetCursorResponse) = (*gestav1.SetCursorResponse).ProtoMessage
	var _ func(*gestav1.SetCursorResponse) protoreflect.Message = (*gestav1.SetCursorResponse).ProtoReflect
	var _ func(*gestav1.SetCursorResponse) = (*gestav1.SetCursorResponse).Reset
	var _ func(*gestav1.SetCursorResponse) string = (*gestav1.SetCursorResponse).String
}

func _(v *gestav1.SettleRequest) {
	var _ *string = &v.Name
	var _ *[]*gestav1.Verdict = &v.Verdicts
	var _ func(*gestav1.SettleRequest) ([]byte, []int) = (*gestav1.SettleRequest).Descriptor
	var _ func(*gestav1.SettleRequest) string = (*gestav1.SettleRequest).GetName
	var _ func(*gestav1.SettleRequest) []*gestav1.Verdict = (*gestav1.SettleRequest).GetVerdicts
	var _ func(*gestav1.SettleRequest) = (*gestav1.SettleRequest).ProtoMessage
	var _ func(*gestav1.SettleRequest) protoreflect.Message = (*gestav1.SettleRequest).ProtoReflect
	var _ func(*gestav1.SettleRequest) = (*gestav1.SettleRequest).Reset
	var _ func(*gestav1.SettleRequest) string = (*gestav1.SettleRequest).String
}

func _(v *gestav1.SettleResponse) {
	var _ *[]string = &v.Late
	var _ func(*gestav1.SettleResponse) ([]byte, []int) = (*gestav1.SettleResponse).Descriptor
	var _ func(*gestav1.SettleResponse) []string = (*gestav1.SettleResponse).GetLate
	var _ func(*gestav1.SettleResponse) = (*gestav1.SettleResponse).ProtoMessage
	var _ func(*gestav1.SettleResponse) protoreflect.Message = (*gestav1.SettleResponse).ProtoReflect
	var _ func(*gestav1.SettleResponse) = (*gestav1.SettleResponse).Reset
	var _ func(*gestav1.SettleResponse) string = (*gestav1.SettleResponse).String
}

func _(v *gestav1.Shard) {
	var _ *uint32 = &v.Shard
	var _ *uint32 = &v.Factor
	var _ *string = &v.Leader
	var _ *string = &v.PreferredLeader
	var _ *[]string = &v.NodeIds
	var _ **timestamppb.Timestamp = &v.Created
	var _ func(*gestav1.Shard) ([]byte, []int) = (*gestav1.Shard).Descriptor
	var _ func(*gestav1.Shard) *timestamppb.Timestamp = (*gestav1.Shard).GetCreated
	var _ func(*gestav1.Shard) uint32 = (*gestav1.Shard).GetFactor
	var _ func(*gestav1.Shard) string = (*gestav1.Shard).GetLeader
	var _ func(*gestav1.Shard) []string = (*gestav1.Shard).GetNodeIds
	var _ func(*gestav1.Shard) string = (*gestav1.Shard).GetPreferredLeader
	var _ func(*gestav1.Shard) uint32 = (*gestav1.Shard).GetShard
	var _ func(*gestav1.Shard) = (*gestav1.Shard).ProtoMessage
	var _ func(*gestav1.Shard) protoreflect.Message = (*gestav1.Shard).ProtoReflect
	var _ func(*gestav1.Shard) = (*gestav1.Shard).Reset
	var _ func(*gestav1.Shard) string = (*gestav1.Shard).String
}

func _(v *gestav1.ShardKeep) {
	var _ *uint32 = &v.Shard
	var _ **timestamppb.Timestamp = &v.Trimmed
	var _ **timestamppb.Timestamp = &v.Oldest
	var _ *uint64 = &v.Bytes
	var _ *uint64 = &v.DueBytes
	var _ *string = &v.Waits
	var _ **timestamppb.Timestamp = &v.ClockJumped
	var _ *[]*gestav1.KeepHolder = &v.Holders
	var _ **timestamppb.Timestamp = &v.ClockTrusted
	var _ func(*gestav1.ShardKeep) ([]byte, []int) = (*gestav1.ShardKeep).Descriptor
	var _ func(*gestav1.ShardKeep) uint64 = (*gestav1.ShardKeep).GetBytes
	var _ func(*gestav1.ShardKeep) *timestamppb.Timestamp = (*gestav1.ShardKeep).GetClockJumped
	var _ func(*gestav1.ShardKeep) *timestamppb.Timestamp = (*gestav1.ShardKeep).GetClockTrusted
	var _ func(*gestav1.ShardKeep) uint64 = (*gestav1.ShardKeep).GetDueBytes
	var _ func(*gestav1.ShardKeep) []*gestav1.KeepHolder = (*gestav1.ShardKeep).GetHolders
	var _ func(*gestav1.ShardKeep) *timestamppb.Timestamp = (*gestav1.ShardKeep).GetOldest
	var _ func(*gestav1.ShardKeep) uint32 = (*gestav1.ShardKeep).GetShard
	var _ func(*gestav1.ShardKeep) *timestamppb.Timestamp = (*gestav1.ShardKeep).GetTrimmed
	var _ func(*gestav1.ShardKeep) string = (*gestav1.ShardKeep).GetWaits
	var _ func(*gestav1.ShardKeep) = (*gestav1.ShardKeep).ProtoMessage
	var _ func(*gestav1.ShardKeep) protoreflect.Message = (*gestav1.ShardKeep).ProtoReflect
	var _ func(*gestav1.ShardKeep) = (*gestav1.ShardKeep).Reset
	var _ func(*gestav1.ShardKeep) string = (*gestav1.ShardKeep).String
}

func _(v *gestav1.ShardStatus) {
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.History
	var _ *string = &v.Role
	var _ *string = &v.Leader
	var _ *uint64 = &v.Term
	var _ *uint64 = &v.LastIndex
	var _ *uint64 = &v.CommitIndex
	var _ *uint64 = &v.AppliedIndex
	var _ *uint64 = &v.LastOffset
	var _ *uint64 = &v.Segments
	var _ *uint64 = &v.UnsealedSegments
	var _ *uint64 = &v.LogBytes
	var _ *uint64 = &v.IndexBytes
	var _ *uint64 = &v.LogDiskBytes
	var _ *uint64 = &v.PreallocatedBytes
	var _ func(*gestav1.ShardStatus) ([]byte, []int) = (*gestav1.ShardStatus).Descriptor
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetAppliedIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetCommitIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetHistory
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetIndexBytes
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLastIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLastOffset
	var _ func(*gestav1.ShardStatus) string = (*gestav1.ShardStatus).GetLeader
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLogBytes
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLogDiskBytes
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetPreallocatedBytes
	var _ func(*gestav1.ShardStatus) string = (*gestav1.ShardStatus).GetRole
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetSegments
	var _ func(*gestav1.ShardStatus) uint32 = (*gestav1.ShardStatus).GetShard
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetTerm
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetUnsealedSegments
	var _ func(*gestav1.ShardStatus) = (*gestav1.ShardStatus).ProtoMessage
	var _ func(*gestav1.ShardStatus) protoreflect.Message = (*gestav1.ShardStatus).ProtoReflect
	var _ func(*gestav1.ShardStatus) = (*gestav1.ShardStatus).Reset
	var _ func(*gestav1.ShardStatus) string = (*gestav1.ShardStatus).String
}

func _(v *gestav1.SkipEventRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ **uint32 = &v.Lane
	var _ *bool = &v.Park
	var _ func(*gestav1.SkipEventRequest) ([]byte, []int) = (*gestav1.SkipEventRequest).Descriptor
	var _ func(*gestav1.SkipEventRequest) string = (*gestav1.SkipEventRequest).GetKey
	var _ func(*gestav1.SkipEventRequest) uint32 = (*gestav1.SkipEventRequest).GetLane
	var _ func(*gestav1.SkipEventRequest) string = (*gestav1.SkipEventRequest).GetName
	var _ func(*gestav1.SkipEventRequest) bool = (*gestav1.SkipEventRequest).GetPark
	var _ func(*gestav1.SkipEventRequest) uint64 = (*gestav1.SkipEventRequest).GetRevision
	var _ func(*gestav1.SkipEventRequest) string = (*gestav1.SkipEventRequest).GetTopic
	var _ func(*gestav1.SkipEventRequest) = (*gestav1.SkipEventRequest).ProtoMessage
	var _ func(*gestav1.SkipEventRequest) protoreflect.Message = (*gestav1.SkipEventRequest).ProtoReflect
	var _ func(*gestav1.SkipEventRequest) = (*gestav1.SkipEventRequest).Reset
	var _ func(*gestav1.SkipEventRequest) string = (*gestav1.SkipEventRequest).String
}

func _(v *gestav1.SkipEventResponse) {
	var _ func(*gestav1.SkipEventResponse) ([]byte, []int) = (*gestav1.SkipEventResponse).Descriptor
	var _ func(*gestav1.SkipEventResponse) = (*gestav1.SkipEventResponse).ProtoMessage
	var _ func(*gestav1.SkipEventResponse) protoreflect.Message = (*gestav1.SkipEventResponse).ProtoReflect
	var _ func(*gestav1.SkipEventResponse) = (*gestav1.SkipEventResponse).Reset
	var _ func(*gestav1.SkipEventResponse) string = (*gestav1.SkipEventResponse).String
}

func _(v *gestav1.SnapshotPolicy) {
	var _ = &v.Policy
	var _ func(*gestav1.SnapshotPolicy) ([]byte, []int) = (*gestav1.SnapshotPolicy).Descriptor
	var _ func(*gestav1.SnapshotPolicy) uint32 = (*gestav1.SnapshotPolicy).GetEvery
	var _ func(*gestav1.SnapshotPolicy) bool = (*gestav1.SnapshotPolicy).GetNever
	var _ = (*gestav1.SnapshotPolicy).GetPolicy
	var _ func(*gestav1.SnapshotPolicy) = (*gestav1.SnapshotPolicy).ProtoMessage
	var _ func(*gestav1.SnapshotPolicy) protoreflect.Message = (*gestav1.SnapshotPolicy).ProtoReflect
	var _ func(*gestav1.SnapshotPolicy) = (*gestav1.SnapshotPolicy).Reset
	var _ func(*gestav1.SnapshotPolicy) string = (*gestav1.SnapshotPolicy).String
}

func _(v *gestav1.SnapshotPolicy_Every) {
	var _ *uint32 = &v.Every
	_ = *v == *v
}

func _(v *gestav1.SnapshotPolicy_Never) {
	var _ *bool = &v.Never
	_ = *v == *v
}

var _ *embed.FS = &gestav1.Source

func _(v *gestav1.SourceStatus) {
	var _ *string = &v.Source
	var _ *uint32 = &v.Shard
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *string = &v.Phase
	var _ *uint64 = &v.RowsRead
	var _ *uint64 = &v.RowsTotal
	var _ *string = &v.Position
	var _ *uint64 = &v.LagBytes
	var _ *float64 = &v.LagSeconds
	var _ *uint64 = &v.HeldBytes
	var _ *uint64 = &v.Commits
	var _ *uint64 = &v.Events
	var _ *uint64 = &v.Refused
	var _ *string = &v.LastError
	var _ **timestamppb.Timestamp = &v.Failed
	var _ *[]string = &v.Warnings
	var _ *[]*gestav1.TableSnapshot = &v.Tables
	var _ *bool = &v.LagUnknown
	var _ func(*gestav1.SourceStatus) ([]byte, []int) = (*gestav1.SourceStatus).Descriptor
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetCommits
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetEvents
	var _ func(*gestav1.SourceStatus) *timestamppb.Timestamp = (*gestav1.SourceStatus).GetFailed
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetHeldBytes
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetLagBytes
	var _ func(*gestav1.SourceStatus) float64 = (*gestav1.SourceStatus).GetLagSeconds
	var _ func(*gestav1.SourceStatus) bool = (*gestav1.SourceStatus).GetLagUnknown
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetLastError
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetPhase
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetPosition
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetReason
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetRefused
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetRowsRead
	var _ func(*gestav1.SourceStatus) uint64 = (*gestav1.SourceStatus).GetRowsTotal
	var _ func(*gestav1.SourceStatus) uint32 = (*gestav1.SourceStatus).GetShard
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetSource
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).GetState
	var _ func(*gestav1.SourceStatus) []*gestav1.TableSnapshot = (*gestav1.SourceStatus).GetTables
	var _ func(*gestav1.SourceStatus) []string = (*gestav1.SourceStatus).GetWarnings
	var _ func(*gestav1.SourceStatus) = (*gestav1.SourceStatus).ProtoMessage
	var _ func(*gestav1.SourceStatus) protoreflect.Message = (*gestav1.SourceStatus).ProtoReflect
	var _ func(*gestav1.SourceStatus) = (*gestav1.SourceStatus).Reset
	var _ func(*gestav1.SourceStatus) string = (*gestav1.SourceStatus).String
}

func _(v *gestav1.SourcesClient) {
	var _ func(gestav1.SourcesClient, context.Context, *gestav1.ListSourcesRequest, ...grpc.CallOption) (*gestav1.ListSourcesResponse, error) = gestav1.SourcesClient.ListSources
	var _ func(gestav1.SourcesClient, context.Context, *gestav1.PauseSourceRequest, ...grpc.CallOption) (*gestav1.PauseSourceResponse, error) = gestav1.SourcesClient.PauseSource
	var _ func(gestav1.SourcesClient, context.Context, *gestav1.ResumeSourceRequest, ...grpc.CallOption) (*gestav1.ResumeSourceResponse, error) = gestav1.SourcesClient.ResumeSource
	var _ func(gestav1.SourcesClient, context.Context, *gestav1.ResyncSourceRequest, ...grpc.CallOption) (*gestav1.ResyncSourceResponse, error) = gestav1.SourcesClient.ResyncSource
}

func _(v *gestav1.SourcesServer) {
	var _ func(gestav1.SourcesServer, context.Context, *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error) = gestav1.SourcesServer.ListSources
	var _ func(gestav1.SourcesServer, context.Context, *gestav1.PauseSourceRequest) (*gestav1.PauseSourceResponse, error) = gestav1.SourcesServer.PauseSource
	var _ func(gestav1.SourcesServer, context.Context, *gestav1.ResumeSourceRequest) (*gestav1.ResumeSourceResponse, error) = gestav1.SourcesServer.ResumeSource
	var _ func(gestav1.SourcesServer, context.Context, *gestav1.ResyncSourceRequest) (*gestav1.ResyncSourceResponse, error) = gestav1.SourcesServer.ResyncSource
}

const _ = gestav1.Sources_ListSources_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Sources_ListSources_FullMethodName changed`, gestav1.Sources_ListSources_FullMethodName == "/gesta.v1.Sources/ListSources": ``}

const _ = gestav1.Sources_PauseSource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Sources_PauseSource_FullMethodName changed`, gestav1.Sources_PauseSource_FullMethodName == "/gesta.v1.Sources/PauseSource": ``}

const _ = gestav1.Sources_ResumeSource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Sources_ResumeSource_FullMethodName changed`, gestav1.Sources_ResumeSource_FullMethodName == "/gesta.v1.Sources/ResumeSource": ``}

const _ = gestav1.Sources_ResyncSource_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Sources_ResyncSource_FullMethodName changed`, gestav1.Sources_ResyncSource_FullMethodName == "/gesta.v1.Sources/ResyncSource": ``}

var _ *grpc.ServiceDesc = &gestav1.Sources_ServiceDesc

func _(v *gestav1.StartBuildRequest) {
	var _ **gestav1.BuildDeclaration = &v.Declaration
	var _ **string = &v.Resumed
	var _ func(*gestav1.StartBuildRequest) ([]byte, []int) = (*gestav1.StartBuildRequest).Descriptor
	var _ func(*gestav1.StartBuildRequest) *gestav1.BuildDeclaration = (*gestav1.StartBuildRequest).GetDeclaration
	var _ func(*gestav1.StartBuildRequest) string = (*gestav1.StartBuildRequest).GetResumed
	var _ func(*gestav1.StartBuildRequest) = (*gestav1.StartBuildRequest).ProtoMessage
	var _ func(*gestav1.StartBuildRequest) protoreflect.Message = (*gestav1.StartBuildRequest).ProtoReflect
	var _ func(*gestav1.StartBuildRequest) = (*gestav1.StartBuildRequest).Reset
	var _ func(*gestav1.StartBuildRequest) string = (*gestav1.StartBuildRequest).String
}

func _(v *gestav1.StartBuildResponse) {
	var _ *string = &v.Tables
	var _ *[]string = &v.Warnings
	var _ *string = &v.WaitingFor
	var _ *bool = &v.Ready
	var _ *bool = &v.Rehearsal
	var _ func(*gestav1.StartBuildResponse) ([]byte, []int) = (*gestav1.StartBuildResponse).Descriptor
	var _ func(*gestav1.StartBuildResponse) bool = (*gestav1.StartBuildResponse).GetReady
	var _ func(*gestav1.StartBuildResponse) bool = (*gestav1.StartBuildResponse).GetRehearsal
	var _ func(*gestav1.StartBuildResponse) string = (*gestav1.StartBuildResponse).GetTables
	var _ func(*gestav1.StartBuildResponse) string = (*gestav1.StartBuildResponse).GetWaitingFor
	var _ func(*gestav1.StartBuildResponse) []string = (*gestav1.StartBuildResponse).GetWarnings
	var _ func(*gestav1.StartBuildResponse) = (*gestav1.StartBuildResponse).ProtoMessage
	var _ func(*gestav1.StartBuildResponse) protoreflect.Message = (*gestav1.StartBuildResponse).ProtoReflect
	var _ func(*gestav1.StartBuildResponse) = (*gestav1.StartBuildResponse).Reset
	var _ func(*gestav1.StartBuildResponse) string = (*gestav1.StartBuildResponse).String
}

func _(v *gestav1.StateRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ = &v.Moment
	var _ *bool = &v.AsJson
	var _ *bool = &v.FromEvents
	var _ **uint32 = &v.StateVersion
	var _ func(*gestav1.StateRequest) ([]byte, []int) = (*gestav1.StateRequest).Descriptor
	var _ func(*gestav1.StateRequest) bool = (*gestav1.StateRequest).GetAsJson
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetAt
	var _ func(*gestav1.StateRequest) bool = (*gestav1.StateRequest).GetFromEvents
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetKey
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetKind
	var _ = (*gestav1.StateRequest).GetMoment
	var _ func(*gestav1.StateRequest) uint64 = (*gestav1.StateRequest).GetRevision
	var _ func(*gestav1.StateRequest) uint32 = (*gestav1.StateRequest).GetStateVersion
	var _ func(*gestav1.StateRequest) = (*gestav1.StateRequest).ProtoMessage
	var _ func(*gestav1.StateRequest) protoreflect.Message = (*gestav1.StateRequest).ProtoReflect
	var _ func(*gestav1.StateRequest) = (*gestav1.StateRequest).Reset
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).String
}

func _(v *gestav1.StateRequest_At) {
	var _ *string = &v.At
	_ = *v == *v
}

func _(v *gestav1.StateRequest_Revision) {
	var _ *uint64 = &v.Revision
	_ = *v == *v
}

func _(v *gestav1.StateResponse) {
	var _ **gestav1.EntityState = &v.State
	var _ *uint64 = &v.Revision
	var _ *string = &v.Position
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ func(*gestav1.StateResponse) ([]byte, []int) = (*gestav1.StateResponse).Descriptor
	var _ func(*gestav1.StateResponse) string = (*gestav1.StateResponse).GetPosition
	var _ func(*gestav1.StateResponse) uint64 = (*gestav1.StateResponse).GetRevision
	var _ func(*gestav1.StateResponse) *gestav1.EntityState = (*gestav1.StateResponse).GetState
	var _ func(*gestav1.StateResponse) []string = (*gestav1.StateResponse).GetWarningCodes
	var _ func(*gestav1.StateResponse) []string = (*gestav1.StateResponse).GetWarnings
	var _ func(*gestav1.StateResponse) = (*gestav1.StateResponse).ProtoMessage
	var _ func(*gestav1.StateResponse) protoreflect.Message = (*gestav1.StateResponse).ProtoReflect
	var _ func(*gestav1.StateResponse) = (*gestav1.StateResponse).Reset
	var _ func(*gestav1.StateResponse) string = (*gestav1.StateResponse).String
}

func _(v *gestav1.StateType) {
	var _ *string = &v.Name
	var _ *uint32 = &v.Version
	var _ *[]uint32 = &v.Reads
	var _ *bool = &v.Incomplete
	var _ *string = &v.Schema
	var _ func(*gestav1.StateType) ([]byte, []int) = (*gestav1.StateType).Descriptor
	var _ func(*gestav1.StateType) bool = (*gestav1.StateType).GetIncomplete
	var _ func(*gestav1.StateType) string = (*gestav1.StateType).GetName
	var _ func(*gestav1.StateType) []uint32 = (*gestav1.StateType).GetReads
	var _ func(*gestav1.StateType) string = (*gestav1.StateType).GetSchema
	var _ func(*gestav1.StateType) uint32 = (*gestav1.StateType).GetVersion
	var _ func(*gestav1.StateType) = (*gestav1.StateType).ProtoMessage
	var _ func(*gestav1.StateType) protoreflect.Message = (*gestav1.StateType).ProtoReflect
	var _ func(*gestav1.StateType) = (*gestav1.StateType).Reset
	var _ func(*gestav1.StateType) string = (*gestav1.StateType).String
}

func _(v *gestav1.StatusRequest) {
	var _ func(*gestav1.StatusRequest) ([]byte, []int) = (*gestav1.StatusRequest).Descriptor
	var _ func(*gestav1.StatusRequest) = (*gestav1.StatusRequest).ProtoMessage
	var _ func(*gestav1.StatusRequest) protoreflect.Message = (*gestav1.StatusRequest).ProtoReflect
	var _ func(*gestav1.StatusRequest) = (*gestav1.StatusRequest).Reset
	var _ func(*gestav1.StatusRequest) string = (*gestav1.StatusRequest).String
}

func _(v *gestav1.StatusResponse) {
	var _ *string = &v.NodeId
	var _ *string = &v.ClusterId
	var _ *string = &v.Version
	var _ **durationpb.Duration = &v.Uptime
	var _ *bool = &v.Ready
	var _ *[]string = &v.Reasons
	var _ *uint64 = &v.DiskFreeBytes
	var _ *uint64 = &v.DiskFloorBytes
	var _ *uint32 = &v.Topics
	var _ *[]*gestav1.ShardStatus = &v.Shards
	var _ **string = &v.ClusterName
	var _ **bool = &v.CorsAnyOrigin
	var _ func(*gestav1.StatusResponse) ([]byte, []int) = (*gestav1.StatusResponse).Descriptor
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).GetClusterId
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).GetClusterName
	var _ func(*gestav1.StatusResponse) bool = (*gestav1.StatusResponse).GetCorsAnyOrigin
	var _ func(*gestav1.StatusResponse) uint64 = (*gestav1.StatusResponse).GetDiskFloorBytes
	var _ func(*gestav1.StatusResponse) uint64 = (*gestav1.StatusResponse).GetDiskFreeBytes
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).GetNodeId
	var _ func(*gestav1.StatusResponse) bool = (*gestav1.StatusResponse).GetReady
	var _ func(*gestav1.StatusResponse) []string = (*gestav1.StatusResponse).GetReasons
	var _ func(*gestav1.StatusResponse) []*gestav1.ShardStatus = (*gestav1.StatusResponse).GetShards
	var _ func(*gestav1.StatusResponse) uint32 = (*gestav1.StatusResponse).GetTopics
	var _ func(*gestav1.StatusResponse) *durationpb.Duration = (*gestav1.StatusResponse).GetUptime
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).GetVersion
	var _ func(*gestav1.StatusResponse) = (*gestav1.StatusResponse).ProtoMessage
	var _ func(*gestav1.StatusResponse) protoreflect.Message = (*gestav1.StatusResponse).ProtoReflect
	var _ func(*gestav1.StatusResponse) = (*gestav1.StatusResponse).Reset
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).String
}

func _(v *gestav1.Stream) {
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.Offset
	var _ **timestamppb.Timestamp = &v.RecordedTime
	var _ func(*gestav1.Stream) ([]byte, []int) = (*gestav1.Stream).Descriptor
	var _ func(*gestav1.Stream) string = (*gestav1.Stream).GetKey
	var _ func(*gestav1.Stream) uint64 = (*gestav1.Stream).GetOffset
	var _ func(*gestav1.Stream) *timestamppb.Timestamp = (*gestav1.Stream).GetRecordedTime
	var _ func(*gestav1.Stream) uint64 = (*gestav1.Stream).GetRevision
	var _ func(*gestav1.Stream) = (*gestav1.Stream).ProtoMessage
	var _ func(*gestav1.Stream) protoreflect.Message = (*gestav1.Stream).ProtoReflect
	var _ func(*gestav1.Stream) = (*gestav1.Stream).Reset
	var _ func(*gestav1.Stream) string = (*gestav1.Stream).String
}

func _(v *gestav1.StreamAppend) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ **gestav1.Expectation = &v.Expectation
	var _ *[]*gestav1.Event = &v.Events
	var _ *uint64 = &v.FirstRevision
	var _ *[]*gestav1.CarriedState = &v.States
	var _ func(*gestav1.StreamAppend) ([]byte, []int) = (*gestav1.StreamAppend).Descriptor
	var _ func(*gestav1.StreamAppend) []*gestav1.Event = (*gestav1.StreamAppend).GetEvents
	var _ func(*gestav1.StreamAppend) *gestav1.Expectation = (*gestav1.StreamAppend).GetExpectation
	var _ func(*gestav1.StreamAppend) uint64 = (*gestav1.StreamAppend).GetFirstRevision
	var _ func(*gestav1.StreamAppend) string = (*gestav1.StreamAppend).GetKey
	var _ func(*gestav1.StreamAppend) []*gestav1.CarriedState = (*gestav1.StreamAppend).GetStates
	var _ func(*gestav1.StreamAppend) string = (*gestav1.StreamAppend).GetTopic
	var _ func(*gestav1.StreamAppend) = (*gestav1.StreamAppend).ProtoMessage
	var _ func(*gestav1.StreamAppend) protoreflect.Message = (*gestav1.StreamAppend).ProtoReflect
	var _ func(*gestav1.StreamAppend) = (*gestav1.StreamAppend).Reset
	var _ func(*gestav1.StreamAppend) string = (*gestav1.StreamAppend).String
}

func _(v *gestav1.StreamOutcome) {
	var _ *uint64 = &v.FirstRevision
	var _ *uint64 = &v.LastRevision
	var _ *uint64 = &v.FirstOffset
	var _ *uint64 = &v.LastOffset
	var _ func(*gestav1.StreamOutcome) ([]byte, []int) = (*gestav1.StreamOutcome).Descriptor
	var _ func(*gestav1.StreamOutcome) uint64 = (*gestav1.StreamOutcome).GetFirstOffset
	var _ func(*gestav1.StreamOutcome) uint64 = (*gestav1.StreamOutcome).GetFirstRevision
	var _ func(*gestav1.StreamOutcome) uint64 = (*gestav1.StreamOutcome).GetLastOffset
	var _ func(*gestav1.StreamOutcome) uint64 = (*gestav1.StreamOutcome).GetLastRevision
	var _ func(*gestav1.StreamOutcome) = (*gestav1.StreamOutcome).ProtoMessage
	var _ func(*gestav1.StreamOutcome) protoreflect.Message = (*gestav1.StreamOutcome).ProtoReflect
	var _ func(*gestav1.StreamOutcome) = (*gestav1.StreamOutcome).Reset
	var _ func(*gestav1.StreamOutcome) string = (*gestav1.StreamOutcome).String
}

func _(v *gestav1.StreamRef) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ func(*gestav1.StreamRef) ([]byte, []int) = (*gestav1.StreamRef).Descriptor
	var _ func(*gestav1.StreamRef) string = (*gestav1.StreamRef).GetKey
	var _ func(*gestav1.StreamRef) string = (*gestav1.StreamRef).GetTopic
	var _ func(*gestav1.StreamRef) = (*gestav1.StreamRef).ProtoMessage
	var _ func(*gestav1.StreamRef) protoreflect.Message = (*gestav1.StreamRef).ProtoReflect
	var _ func(*gestav1.StreamRef) = (*gestav1.StreamRef).Reset
	var _ func(*gestav1.StreamRef) string = (*gestav1.StreamRef).String
}

func _(v *gestav1.StreamState) {
	*v = gestav1.StreamState((int32)(*v))
	_ = *v == *v
	var _ func(gestav1.StreamState) protoreflect.EnumDescriptor = gestav1.StreamState.Descriptor
	var _ func(gestav1.StreamState) *gestav1.StreamState = gestav1.StreamState.Enum
	var _ func(gestav1.StreamState) ([]byte, []int) = gestav1.StreamState.EnumDescriptor
	var _ func(gestav1.StreamState) protoreflect.EnumNumber = gestav1.StreamState.Number
	var _ func(gestav1.StreamState) string = gestav1.StreamState.String
	var _ func(gestav1.StreamState) protoreflect.EnumType = gestav1.StreamState.Type
}

const _ gestav1.StreamState = gestav1.StreamState_STREAM_STATE_ANY

var _ = map[bool]string{false: `the value of gestav1.StreamState_STREAM_STATE_ANY changed`, gestav1.StreamState_STREAM_STATE_ANY == 1: ``}

const _ gestav1.StreamState = gestav1.StreamState_STREAM_STATE_EXISTS

var _ = map[bool]string{false: `the value of gestav1.StreamState_STREAM_STATE_EXISTS changed`, gestav1.StreamState_STREAM_STATE_EXISTS == 3: ``}

const _ gestav1.StreamState = gestav1.StreamState_STREAM_STATE_NONE

var _ = map[bool]string{false: `the value of gestav1.StreamState_STREAM_STATE_NONE changed`, gestav1.StreamState_STREAM_STATE_NONE == 2: ``}

const _ gestav1.StreamState = gestav1.StreamState_STREAM_STATE_UNSPECIFIED

var _ = map[bool]string{false: `the value of gestav1.StreamState_STREAM_STATE_UNSPECIFIED changed`, gestav1.StreamState_STREAM_STATE_UNSPECIFIED == 0: ``}

var _ *map[int32]string = &gestav1.StreamState_name

var _ *map[string]int32 = &gestav1.StreamState_value

func _(v *gestav1.SubjectBlock) {
	var _ *string = &v.Subject
	var _ **timestamppb.Timestamp = &v.Time
	var _ *string = &v.Actor
	var _ func(*gestav1.SubjectBlock) ([]byte, []int) = (*gestav1.SubjectBlock).Descriptor
	var _ func(*gestav1.SubjectBlock) string = (*gestav1.SubjectBlock).GetActor
	var _ func(*gestav1.SubjectBlock) string = (*gestav1.SubjectBlock).GetSubject
	var _ func(*gestav1.SubjectBlock) *timestamppb.Timestamp = (*gestav1.SubjectBlock).GetTime
	var _ func(*gestav1.SubjectBlock) = (*gestav1.SubjectBlock).ProtoMessage
	var _ func(*gestav1.SubjectBlock) protoreflect.Message = (*gestav1.SubjectBlock).ProtoReflect
	var _ func(*gestav1.SubjectBlock) = (*gestav1.SubjectBlock).Reset
	var _ func(*gestav1.SubjectBlock) string = (*gestav1.SubjectBlock).String
}

func _(v *gestav1.SubscriptionLane) {
	var _ *string = &v.Subscription
	var _ *uint32 = &v.Shard
	var _ *uint32 = &v.Lane
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *string = &v.Position
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.Head
	var _ *uint64 = &v.Lag
	var _ **timestamppb.Timestamp = &v.WaitingSince
	var _ *uint64 = &v.Delivered
	var _ *uint64 = &v.Failures
	var _ *uint64 = &v.Skipped
	var _ *uint64 = &v.Unanswered
	var _ *string = &v.LastError
	var _ *[]*gestav1.HeldStream = &v.Held
	var _ *float64 = &v.Rate
	var _ *[]string = &v.UnansweredTypes
	var _ *string = &v.LastUnanswered
	var _ *bool = &v.PolicyHeld
	var _ *uint64 = &v.NewestHandled
	var _ *bool = &v.LagUnknown
	var _ func(*gestav1.SubscriptionLane) ([]byte, []int) = (*gestav1.SubscriptionLane).Descriptor
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetDelivered
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetFailures
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetHead
	var _ func(*gestav1.SubscriptionLane) []*gestav1.HeldStream = (*gestav1.SubscriptionLane).GetHeld
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetLag
	var _ func(*gestav1.SubscriptionLane) bool = (*gestav1.SubscriptionLane).GetLagUnknown
	var _ func(*gestav1.SubscriptionLane) uint32 = (*gestav1.SubscriptionLane).GetLane
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetLastError
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetLastUnanswered
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetNewestHandled
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetOffset
	var _ func(*gestav1.SubscriptionLane) bool = (*gestav1.SubscriptionLane).GetPolicyHeld
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetPosition
	var _ func(*gestav1.SubscriptionLane) float64 = (*gestav1.SubscriptionLane).GetRate
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetReason
	var _ func(*gestav1.SubscriptionLane) uint32 = (*gestav1.SubscriptionLane).GetShard
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetSkipped
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetState
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).GetSubscription
	var _ func(*gestav1.SubscriptionLane) uint64 = (*gestav1.SubscriptionLane).GetUnanswered
	var _ func(*gestav1.SubscriptionLane) []string = (*gestav1.SubscriptionLane).GetUnansweredTypes
	var _ func(*gestav1.SubscriptionLane) *timestamppb.Timestamp = (*gestav1.SubscriptionLane).GetWaitingSince
	var _ func(*gestav1.SubscriptionLane) = (*gestav1.SubscriptionLane).ProtoMessage
	var _ func(*gestav1.SubscriptionLane) protoreflect.Message = (*gestav1.SubscriptionLane).ProtoReflect
	var _ func(*gestav1.SubscriptionLane) = (*gestav1.SubscriptionLane).Reset
	var _ func(*gestav1.SubscriptionLane) string = (*gestav1.SubscriptionLane).String
}

func _(v *gestav1.SubscriptionsClient) {
	var _ func(gestav1.SubscriptionsClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.ConsumeRequest, gestav1.ConsumeResponse], error) = gestav1.SubscriptionsClient.Consume
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.ExtendRequest, ...grpc.CallOption) (*gestav1.ExtendResponse, error) = gestav1.SubscriptionsClient.Extend
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.ListSubscriptionsRequest, ...grpc.CallOption) (*gestav1.ListSubscriptionsResponse, error) = gestav1.SubscriptionsClient.ListSubscriptions
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.PauseSubscriptionRequest, ...grpc.CallOption) (*gestav1.PauseSubscriptionResponse, error) = gestav1.SubscriptionsClient.PauseSubscription
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.PullRequest, ...grpc.CallOption) (*gestav1.PullResponse, error) = gestav1.SubscriptionsClient.Pull
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.RebuildSubscriptionRequest, ...grpc.CallOption) (*gestav1.RebuildSubscriptionResponse, error) = gestav1.SubscriptionsClient.RebuildSubscription
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.ReplaySubscriptionRequest, ...grpc.CallOption) (*gestav1.ReplaySubscriptionResponse, error) = gestav1.SubscriptionsClient.ReplaySubscription
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.RestartSubscriptionRequest, ...grpc.CallOption) (*gestav1.RestartSubscriptionResponse, error) = gestav1.SubscriptionsClient.RestartSubscription
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.SettleRequest, ...grpc.CallOption) (*gestav1.SettleResponse, error) = gestav1.SubscriptionsClient.Settle
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.SkipEventRequest, ...grpc.CallOption) (*gestav1.SkipEventResponse, error) = gestav1.SubscriptionsClient.SkipEvent
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.VerifySubscriptionRequest, ...grpc.CallOption) (*gestav1.VerifySubscriptionResponse, error) = gestav1.SubscriptionsClient.VerifySubscription
	var _ func(gestav1.SubscriptionsClient, context.Context, *gestav1.WaitForSubscriptionRequest, ...grpc.CallOption) (*gestav1.WaitForSubscriptionResponse, error) = gestav1.SubscriptionsClient.WaitForSubscription
}

func _(v *gestav1.SubscriptionsServer) {
	var _ func(gestav1.SubscriptionsServer, grpc.BidiStreamingServer[gestav1.ConsumeRequest, gestav1.ConsumeResponse]) error = gestav1.SubscriptionsServer.Consume
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.ExtendRequest) (*gestav1.ExtendResponse, error) = gestav1.SubscriptionsServer.Extend
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) = gestav1.SubscriptionsServer.ListSubscriptions
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.PauseSubscriptionRequest) (*gestav1.PauseSubscriptionResponse, error) = gestav1.SubscriptionsServer.PauseSubscription
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.PullRequest) (*gestav1.PullResponse, error) = gestav1.SubscriptionsServer.Pull
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) = gestav1.SubscriptionsServer.RebuildSubscription
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) = gestav1.SubscriptionsServer.ReplaySubscription
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.RestartSubscriptionRequest) (*gestav1.RestartSubscriptionResponse, error) = gestav1.SubscriptionsServer.RestartSubscription
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.SettleRequest) (*gestav1.SettleResponse, error) = gestav1.SubscriptionsServer.Settle
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) = gestav1.SubscriptionsServer.SkipEvent
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.VerifySubscriptionRequest) (*gestav1.VerifySubscriptionResponse, error) = gestav1.SubscriptionsServer.VerifySubscription
	var _ func(gestav1.SubscriptionsServer, context.Context, *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) = gestav1.SubscriptionsServer.WaitForSubscription
}

func _() {
	var _ *grpc.BidiStreamingClient[gestav1.ConsumeRequest, gestav1.ConsumeResponse] = (*gestav1.Subscriptions_ConsumeClient)(nil)
}

func _() {
	var _ *grpc.BidiStreamingServer[gestav1.ConsumeRequest, gestav1.ConsumeResponse] = (*gestav1.Subscriptions_ConsumeServer)(nil)
}

const _ = gestav1.Subscriptions_Consume_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_Consume_FullMethodName changed`, gestav1.Subscriptions_Consume_FullMethodName == "/gesta.v1.Subscriptions/Consume": ``}

const _ = gestav1.Subscriptions_Extend_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_Extend_FullMethodName changed`, gestav1.Subscriptions_Extend_FullMethodName == "/gesta.v1.Subscriptions/Extend": ``}

const _ = gestav1.Subscriptions_ListSubscriptions_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_ListSubscriptions_FullMethodName changed`, gestav1.Subscriptions_ListSubscriptions_FullMethodName == "/gesta.v1.Subscriptions/ListSubscriptions": ``}

const _ = gestav1.Subscriptions_PauseSubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_PauseSubscription_FullMethodName changed`, gestav1.Subscriptions_PauseSubscription_FullMethodName == "/gesta.v1.Subscriptions/PauseSubscription": ``}

const _ = gestav1.Subscriptions_Pull_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_Pull_FullMethodName changed`, gestav1.Subscriptions_Pull_FullMethodName == "/gesta.v1.Subscriptions/Pull": ``}

const _ = gestav1.Subscriptions_RebuildSubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_RebuildSubscription_FullMethodName changed`, gestav1.Subscriptions_RebuildSubscription_FullMethodName == "/gesta.v1.Subscriptions/RebuildSubscription": ``}

const _ = gestav1.Subscriptions_ReplaySubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_ReplaySubscription_FullMethodName changed`, gestav1.Subscriptions_ReplaySubscription_FullMethodName == "/gesta.v1.Subscriptions/ReplaySubscription": ``}

const _ = gestav1.Subscriptions_RestartSubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_RestartSubscription_FullMethodName changed`, gestav1.Subscriptions_RestartSubscription_FullMethodName == "/gesta.v1.Subscriptions/RestartSubscription": ``}

var _ *grpc.ServiceDesc = &gestav1.Subscriptions_ServiceDesc

const _ = gestav1.Subscriptions_Settle_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_Settle_FullMethodName changed`, gestav1.Subscriptions_Settle_FullMethodName == "/gesta.v1.Subscriptions/Settle": ``}

const _ = gestav1.Subscriptions_SkipEvent_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_SkipEvent_FullMethodName changed`, gestav1.Subscriptions_SkipEvent_FullMethodName == "/gesta.v1.Subscriptions/SkipEvent": ``}

const _ = gestav1.Subscriptions_VerifySubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_VerifySubscription_FullMethodName changed`, gestav1.Subscriptions_VerifySubscription_FullMethodName == "/gesta.v1.Subscriptions/VerifySubscription": ``}

const _ = gestav1.Subscriptions_WaitForSubscription_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Subscriptions_WaitForSubscription_FullMethodName changed`, gestav1.Subscriptions_WaitForSubscription_FullMethodName == "/gesta.v1.Subscriptions/WaitForSubscription": ``}

func _(v *gestav1.Table) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *[]*gestav1.Column = &v.Columns
	var _ *[]*gestav1.TableIndex = &v.Indexes
	var _ *[]string = &v.Search
	var _ *[]string = &v.PrimaryKey
	var _ *bool = &v.History
	var _ *string = &v.HistoryOf
	var _ func(*gestav1.Table) ([]byte, []int) = (*gestav1.Table).Descriptor
	var _ func(*gestav1.Table) []*gestav1.Column = (*gestav1.Table).GetColumns
	var _ func(*gestav1.Table) bool = (*gestav1.Table).GetHistory
	var _ func(*gestav1.Table) string = (*gestav1.Table).GetHistoryOf
	var _ func(*gestav1.Table) []*gestav1.TableIndex = (*gestav1.Table).GetIndexes
	var _ func(*gestav1.Table) string = (*gestav1.Table).GetName
	var _ func(*gestav1.Table) []string = (*gestav1.Table).GetPrimaryKey
	var _ func(*gestav1.Table) []string = (*gestav1.Table).GetSearch
	var _ func(*gestav1.Table) string = (*gestav1.Table).GetTopic
	var _ func(*gestav1.Table) = (*gestav1.Table).ProtoMessage
	var _ func(*gestav1.Table) protoreflect.Message = (*gestav1.Table).ProtoReflect
	var _ func(*gestav1.Table) = (*gestav1.Table).Reset
	var _ func(*gestav1.Table) string = (*gestav1.Table).String
}

func _(v *gestav1.TableIndex) {
	var _ *[]string = &v.Columns
	var _ func(*gestav1.TableIndex) ([]byte, []int) = (*gestav1.TableIndex).Descriptor
	var _ func(*gestav1.TableIndex) []string = (*gestav1.TableIndex).GetColumns
	var _ func(*gestav1.TableIndex) = (*gestav1.TableIndex).ProtoMessage
	var _ func(*gestav1.TableIndex) protoreflect.Message = (*gestav1.TableIndex).ProtoReflect
	var _ func(*gestav1.TableIndex) = (*gestav1.TableIndex).Reset
	var _ func(*gestav1.TableIndex) string = (*gestav1.TableIndex).String
}

func _(v *gestav1.TableSnapshot) {
	var _ *string = &v.Table
	var _ *string = &v.State
	var _ *uint64 = &v.RowsRead
	var _ *uint64 = &v.RowsTotal
	var _ func(*gestav1.TableSnapshot) ([]byte, []int) = (*gestav1.TableSnapshot).Descriptor
	var _ func(*gestav1.TableSnapshot) uint64 = (*gestav1.TableSnapshot).GetRowsRead
	var _ func(*gestav1.TableSnapshot) uint64 = (*gestav1.TableSnapshot).GetRowsTotal
	var _ func(*gestav1.TableSnapshot) string = (*gestav1.TableSnapshot).GetState
	var _ func(*gestav1.TableSnapshot) string = (*gestav1.TableSnapshot).GetTable
	var _ func(*gestav1.TableSnapshot) = (*gestav1.TableSnapshot).ProtoMessage
	var _ func(*gestav1.TableSnapshot) protoreflect.Message = (*gestav1.TableSnapshot).ProtoReflect
	var _ func(*gestav1.TableSnapshot) = (*gestav1.TableSnapshot).Reset
	var _ func(*gestav1.TableSnapshot) string = (*gestav1.TableSnapshot).String
}

func _(v *gestav1.TableVerification) {
	var _ *string = &v.Source
	var _ *string = &v.Table
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *uint64 = &v.SourceRows
	var _ *uint64 = &v.TargetRows
	var _ *uint64 = &v.Missing
	var _ *uint64 = &v.Extra
	var _ *uint64 = &v.Different
	var _ *uint64 = &v.Unverified
	var _ *bool = &v.Partial
	var _ *[]*gestav1.RowDifference = &v.Rows
	var _ func(*gestav1.TableVerification) ([]byte, []int) = (*gestav1.TableVerification).Descriptor
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetDifferent
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetExtra
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetMissing
	var _ func(*gestav1.TableVerification) bool = (*gestav1.TableVerification).GetPartial
	var _ func(*gestav1.TableVerification) string = (*gestav1.TableVerification).GetReason
	var _ func(*gestav1.TableVerification) []*gestav1.RowDifference = (*gestav1.TableVerification).GetRows
	var _ func(*gestav1.TableVerification) string = (*gestav1.TableVerification).GetSource
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetSourceRows
	var _ func(*gestav1.TableVerification) string = (*gestav1.TableVerification).GetState
	var _ func(*gestav1.TableVerification) string = (*gestav1.TableVerification).GetTable
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetTargetRows
	var _ func(*gestav1.TableVerification) uint64 = (*gestav1.TableVerification).GetUnverified
	var _ func(*gestav1.TableVerification) = (*gestav1.TableVerification).ProtoMessage
	var _ func(*gestav1.TableVerification) protoreflect.Message = (*gestav1.TableVerification).ProtoReflect
	var _ func(*gestav1.TableVerification) = (*gestav1.TableVerification).Reset
	var _ func(*gestav1.TableVerification) string = (*gestav1.TableVerification).String
}

func _(v *gestav1.Task) {
	var _ *uint64 = &v.Id
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint64 = &v.Session
	var _ *uint64 = &v.Revision
	var _ *gestav1.TaskBase = &v.Base
	var _ **gestav1.EntityState = &v.Carried
	var _ *[]*gestav1.RecordedEvent = &v.Events
	var _ *bool = &v.More
	var _ *[]*gestav1.Command = &v.Commands
	var _ *uint64 = &v.StateAt
	var _ *bool = &v.WantState
	var _ *bool = &v.EveryState
	var _ func(*gestav1.Task) ([]byte, []int) = (*gestav1.Task).Descriptor
	var _ func(*gestav1.Task) gestav1.TaskBase = (*gestav1.Task).GetBase
	var _ func(*gestav1.Task) *gestav1.EntityState = (*gestav1.Task).GetCarried
	var _ func(*gestav1.Task) []*gestav1.Command = (*gestav1.Task).GetCommands
	var _ func(*gestav1.Task) []*gestav1.RecordedEvent = (*gestav1.Task).GetEvents
	var _ func(*gestav1.Task) bool = (*gestav1.Task).GetEveryState
	var _ func(*gestav1.Task) uint64 = (*gestav1.Task).GetId
	var _ func(*gestav1.Task) string = (*gestav1.Task).GetKey
	var _ func(*gestav1.Task) string = (*gestav1.Task).GetKind
	var _ func(*gestav1.Task) bool = (*gestav1.Task).GetMore
	var _ func(*gestav1.Task) uint64 = (*gestav1.Task).GetRevision
	var _ func(*gestav1.Task) uint64 = (*gestav1.Task).GetSession
	var _ func(*gestav1.Task) uint64 = (*gestav1.Task).GetStateAt
	var _ func(*gestav1.Task) bool = (*gestav1.Task).GetWantState
	var _ func(*gestav1.Task) = (*gestav1.Task).ProtoMessage
	var _ func(*gestav1.Task) protoreflect.Message = (*gestav1.Task).ProtoReflect
	var _ func(*gestav1.Task) = (*gestav1.Task).Reset
	var _ func(*gestav1.Task) string = (*gestav1.Task).String
}

func _(v *gestav1.TaskBase) {
	*v = gestav1.TaskBase((int32)(*v))
	_ = *v == *v
	var _ func(gestav1.TaskBase) protoreflect.EnumDescriptor = gestav1.TaskBase.Descriptor
	var _ func(gestav1.TaskBase) *gestav1.TaskBase = gestav1.TaskBase.Enum
	var _ func(gestav1.TaskBase) ([]byte, []int) = gestav1.TaskBase.EnumDescriptor
	var _ func(gestav1.TaskBase) protoreflect.EnumNumber = gestav1.TaskBase.Number
	var _ func(gestav1.TaskBase) string = gestav1.TaskBase.String
	var _ func(gestav1.TaskBase) protoreflect.EnumType = gestav1.TaskBase.Type
}

const _ gestav1.TaskBase = gestav1.TaskBase_TASK_BASE_COLD

var _ = map[bool]string{false: `the value of gestav1.TaskBase_TASK_BASE_COLD changed`, gestav1.TaskBase_TASK_BASE_COLD == 3: ``}

const _ gestav1.TaskBase = gestav1.TaskBase_TASK_BASE_HOT

var _ = map[bool]string{false: `the value of gestav1.TaskBase_TASK_BASE_HOT changed`, gestav1.TaskBase_TASK_BASE_HOT == 1: ``}

const _ gestav1.TaskBase = gestav1.TaskBase_TASK_BASE_UNSPECIFIED

var _ = map[bool]string{false: `the value of gestav1.TaskBase_TASK_BASE_UNSPECIFIED changed`, gestav1.TaskBase_TASK_BASE_UNSPECIFIED == 0: ``}

const _ gestav1.TaskBase = gestav1.TaskBase_TASK_BASE_WARM

var _ = map[bool]string{false: `the value of gestav1.TaskBase_TASK_BASE_WARM changed`, gestav1.TaskBase_TASK_BASE_WARM == 2: ``}

var _ *map[int32]string = &gestav1.TaskBase_name

var _ *map[string]int32 = &gestav1.TaskBase_value

func _(v *gestav1.Topic) {
	var _ *string = &v.Name
	var _ **timestamppb.Timestamp = &v.Created
	var _ *uint32 = &v.Shard
	var _ *[]uint32 = &v.Partitions
	var _ *uint64 = &v.Events
	var _ **string = &v.Kafka
	var _ **gestav1.TopicKeep = &v.Keep
	var _ **gestav1.TopicActivity = &v.Activity
	var _ func(*gestav1.Topic) ([]byte, []int) = (*gestav1.Topic).Descriptor
	var _ func(*gestav1.Topic) *gestav1.TopicActivity = (*gestav1.Topic).GetActivity
	var _ func(*gestav1.Topic) *timestamppb.Timestamp = (*gestav1.Topic).GetCreated
	var _ func(*gestav1.Topic) uint64 = (*gestav1.Topic).GetEvents
	var _ func(*gestav1.Topic) string = (*gestav1.Topic).GetKafka
	var _ func(*gestav1.Topic) *gestav1.TopicKeep = (*gestav1.Topic).GetKeep
	var _ func(*gestav1.Topic) string = (*gestav1.Topic).GetName
	var _ func(*gestav1.Topic) []uint32 = (*gestav1.Topic).GetPartitions
	var _ func(*gestav1.Topic) uint32 = (*gestav1.Topic).GetShard
	var _ func(*gestav1.Topic) = (*gestav1.Topic).ProtoMessage
	var _ func(*gestav1.Topic) protoreflect.Message = (*gestav1.Topic).ProtoReflect
	var _ func(*gestav1.Topic) = (*gestav1.Topic).Reset
	var _ func(*gestav1.Topic) string = (*gestav1.Topic).String
}

func _(v *gestav1.TopicActivity) {
	var _ *float64 = &v.EventsPerSecond
	var _ *[]uint64 = &v.Counts
	var _ func(*gestav1.TopicActivity) ([]byte, []int) = (*gestav1.TopicActivity).Descriptor
	var _ func(*gestav1.TopicActivity) []uint64 = (*gestav1.TopicActivity).GetCounts
	var _ func(*gestav1.TopicActivity) float64 = (*gestav1.TopicActivity).GetEventsPerSecond
	var _ func(*gestav1.TopicActivity) = (*gestav1.TopicActivity).ProtoMessage
	var _ func(*gestav1.TopicActivity) protoreflect.Message = (*gestav1.TopicActivity).ProtoReflect
	var _ func(*gestav1.TopicActivity) = (*gestav1.TopicActivity).Reset
	var _ func(*gestav1.TopicActivity) string = (*gestav1.TopicActivity).String
}

func _(v *gestav1.TopicKeep) {
	var _ *[]byte = &v.RuleJson
	var _ **timestamppb.Timestamp = &v.From
	var _ *[]*gestav1.ShardKeep = &v.Shards
	var _ *bool = &v.Paused
	var _ func(*gestav1.TopicKeep) ([]byte, []int) = (*gestav1.TopicKeep).Descriptor
	var _ func(*gestav1.TopicKeep) *timestamppb.Timestamp = (*gestav1.TopicKeep).GetFrom
	var _ func(*gestav1.TopicKeep) bool = (*gestav1.TopicKeep).GetPaused
	var _ func(*gestav1.TopicKeep) []byte = (*gestav1.TopicKeep).GetRuleJson
	var _ func(*gestav1.TopicKeep) []*gestav1.ShardKeep = (*gestav1.TopicKeep).GetShards
	var _ func(*gestav1.TopicKeep) = (*gestav1.TopicKeep).ProtoMessage
	var _ func(*gestav1.TopicKeep) protoreflect.Message = (*gestav1.TopicKeep).ProtoReflect
	var _ func(*gestav1.TopicKeep) = (*gestav1.TopicKeep).Reset
	var _ func(*gestav1.TopicKeep) string = (*gestav1.TopicKeep).String
}

func _(v *gestav1.TopicsClient) {
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.CountsRequest, ...grpc.CallOption) (*gestav1.CountsResponse, error) = gestav1.TopicsClient.Counts
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.CreateTopicRequest, ...grpc.CallOption) (*gestav1.CreateTopicResponse, error) = gestav1.TopicsClient.CreateTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.DeleteTopicRequest, ...grpc.CallOption) (*gestav1.DeleteTopicResponse, error) = gestav1.TopicsClient.DeleteTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.GetTopicRequest, ...grpc.CallOption) (*gestav1.GetTopicResponse, error) = gestav1.TopicsClient.GetTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ListEventTypesRequest, ...grpc.CallOption) (*gestav1.ListEventTypesResponse, error) = gestav1.TopicsClient.ListEventTypes
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ListStreamsRequest, ...grpc.CallOption) (*gestav1.ListStreamsResponse, error) = gestav1.TopicsClient.ListStreams
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ListTopicsRequest, ...grpc.CallOption) (*gestav1.ListTopicsResponse, error) = gestav1.TopicsClient.ListTopics
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.RecordImportRequest, ...grpc.CallOption) (*gestav1.RecordImportResponse, error) = gestav1.TopicsClient.RecordImport
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ResumeRetentionRequest, ...grpc.CallOption) (*gestav1.ResumeRetentionResponse, error) = gestav1.TopicsClient.ResumeRetention
}

func _(v *gestav1.TopicsServer) {
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.CountsRequest) (*gestav1.CountsResponse, error) = gestav1.TopicsServer.Counts
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) = gestav1.TopicsServer.CreateTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.DeleteTopicRequest) (*gestav1.DeleteTopicResponse, error) = gestav1.TopicsServer.DeleteTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) = gestav1.TopicsServer.GetTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ListEventTypesRequest) (*gestav1.ListEventTypesResponse, error) = gestav1.TopicsServer.ListEventTypes
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ListStreamsRequest) (*gestav1.ListStreamsResponse, error) = gestav1.TopicsServer.ListStreams
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) = gestav1.TopicsServer.ListTopics
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) = gestav1.TopicsServer.RecordImport
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ResumeRetentionRequest) (*gestav1.ResumeRetentionResponse, error) = gestav1.TopicsServer.ResumeRetention
}

const _ = gestav1.Topics_Counts_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_Counts_FullMethodName changed`, gestav1.Topics_Counts_FullMethodName == "/gesta.v1.Topics/Counts": ``}

const _ = gestav1.Topics_CreateTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_CreateTopic_FullMethodName changed`, gestav1.Topics_CreateTopic_FullMethodName == "/gesta.v1.Topics/CreateTopic": ``}

const _ = gestav1.Topics_DeleteTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_DeleteTopic_FullMethodName changed`, gestav1.Topics_DeleteTopic_FullMethodName == "/gesta.v1.Topics/DeleteTopic": ``}

const _ = gestav1.Topics_GetTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_GetTopic_FullMethodName changed`, gestav1.Topics_GetTopic_FullMethodName == "/gesta.v1.Topics/GetTopic": ``}

const _ = gestav1.Topics_ListEventTypes_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ListEventTypes_FullMethodName changed`, gestav1.Topics_ListEventTypes_FullMethodName == "/gesta.v1.Topics/ListEventTypes": ``}

const _ = gestav1.Topics_ListStreams_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ListStreams_FullMethodName changed`, gestav1.Topics_ListStreams_FullMethodName == "/gesta.v1.Topics/ListStreams": ``}

const _ = gestav1.Topics_ListTopics_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ListTopics_FullMethodName changed`, gestav1.Topics_ListTopics_FullMethodName == "/gesta.v1.Topics/ListTopics": ``}

const _ = gestav1.Topics_RecordImport_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_RecordImport_FullMethodName changed`, gestav1.Topics_RecordImport_FullMethodName == "/gesta.v1.Topics/RecordImport": ``}

const _ = gestav1.Topics_ResumeRetention_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ResumeRetention_FullMethodName changed`, gestav1.Topics_ResumeRetention_FullMethodName == "/gesta.v1.Topics/ResumeRetention": ``}

var _ *grpc.ServiceDesc = &gestav1.Topics_ServiceDesc

func _(v *gestav1.TransactRequest) {
	var _ *string = &v.Id
	var _ *[]*gestav1.TransactionCommand = &v.Commands
	var _ *bool = &v.AsJson
	var _ func(*gestav1.TransactRequest) ([]byte, []int) = (*gestav1.TransactRequest).Descriptor
	var _ func(*gestav1.TransactRequest) bool = (*gestav1.TransactRequest).GetAsJson
	var _ func(*gestav1.TransactRequest) []*gestav1.TransactionCommand = (*gestav1.TransactRequest).GetCommands
	var _ func(*gestav1.TransactRequest) string = (*gestav1.TransactRequest).GetId
	var _ func(*gestav1.TransactRequest) = (*gestav1.TransactRequest).ProtoMessage
	var _ func(*gestav1.TransactRequest) protoreflect.Message = (*gestav1.TransactRequest).ProtoReflect
	var _ func(*gestav1.TransactRequest) = (*gestav1.TransactRequest).Reset
	var _ func(*gestav1.TransactRequest) string = (*gestav1.TransactRequest).String
}

func _(v *gestav1.TransactResponse) {
	var _ *[]*gestav1.CommandResult = &v.Results
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
	var _ func(*gestav1.TransactResponse) ([]byte, []int) = (*gestav1.TransactResponse).Descriptor
	var _ func(*gestav1.TransactResponse) string = (*gestav1.TransactResponse).GetPosition
	var _ func(*gestav1.TransactResponse) bool = (*gestav1.TransactResponse).GetRepeated
	var _ func(*gestav1.TransactResponse) []*gestav1.CommandResult = (*gestav1.TransactResponse).GetResults
	var _ func(*gestav1.TransactResponse) = (*gestav1.TransactResponse).ProtoMessage
	var _ func(*gestav1.TransactResponse) protoreflect.Message = (*gestav1.TransactResponse).ProtoReflect
	var _ func(*gestav1.TransactResponse) = (*gestav1.TransactResponse).Reset
	var _ func(*gestav1.TransactResponse) string = (*gestav1.TransactResponse).String
}

func _(v *gestav1.TransactionCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ **gestav1.Payload = &v.Payload
	var _ **uint64 = &v.ExpectedRevision
	var _ *map[string]string = &v.Metadata
	var _ *bool = &v.Strict
	var _ **uint32 = &v.StateVersion
	var _ func(*gestav1.TransactionCommand) ([]byte, []int) = (*gestav1.TransactionCommand).Descriptor
	var _ func(*gestav1.TransactionCommand) string = (*gestav1.TransactionCommand).GetCommand
	var _ func(*gestav1.TransactionCommand) uint64 = (*gestav1.TransactionCommand).GetExpectedRevision
	var _ func(*gestav1.TransactionCommand) string = (*gestav1.TransactionCommand).GetKey
	var _ func(*gestav1.TransactionCommand) string = (*gestav1.TransactionCommand).GetKind
	var _ func(*gestav1.TransactionCommand) map[string]string = (*gestav1.TransactionCommand).GetMetadata
	var _ func(*gestav1.TransactionCommand) *gestav1.Payload = (*gestav1.TransactionCommand).GetPayload
	var _ func(*gestav1.TransactionCommand) uint32 = (*gestav1.TransactionCommand).GetStateVersion
	var _ func(*gestav1.TransactionCommand) bool = (*gestav1.TransactionCommand).GetStrict
	var _ func(*gestav1.TransactionCommand) = (*gestav1.TransactionCommand).ProtoMessage
	var _ func(*gestav1.TransactionCommand) protoreflect.Message = (*gestav1.TransactionCommand).ProtoReflect
	var _ func(*gestav1.TransactionCommand) = (*gestav1.TransactionCommand).Reset
	var _ func(*gestav1.TransactionCommand) string = (*gestav1.TransactionCommand).String
}

func _(v *gestav1.UnacceptedCommand) {
	var _ *string = &v.Command
	var _ *string = &v.Field
	var _ func(*gestav1.UnacceptedCommand) ([]byte, []int) = (*gestav1.UnacceptedCommand).Descriptor
	var _ func(*gestav1.UnacceptedCommand) string = (*gestav1.UnacceptedCommand).GetCommand
	var _ func(*gestav1.UnacceptedCommand) string = (*gestav1.UnacceptedCommand).GetField
	var _ func(*gestav1.UnacceptedCommand) = (*gestav1.UnacceptedCommand).ProtoMessage
	var _ func(*gestav1.UnacceptedCommand) protoreflect.Message = (*gestav1.UnacceptedCommand).ProtoReflect
	var _ func(*gestav1.UnacceptedCommand) = (*gestav1.UnacceptedCommand).Reset
	var _ func(*gestav1.UnacceptedCommand) string = (*gestav1.UnacceptedCommand).String
}

func _(v *gestav1.UnblockSubjectRequest) {
	var _ *string = &v.Subject
	var _ func(*gestav1.UnblockSubjectRequest) ([]byte, []int) = (*gestav1.UnblockSubjectRequest).Descriptor
	var _ func(*gestav1.UnblockSubjectRequest) string = (*gestav1.UnblockSubjectRequest).GetSubject
	var _ func(*gestav1.UnblockSubjectRequest) = (*gestav1.UnblockSubjectRequest).ProtoMessage
	var _ func(*gestav1.UnblockSubjectRequest) protoreflect.Message = (*gestav1.UnblockSubjectRequest).ProtoReflect
	var _ func(*gestav1.UnblockSubjectRequest) = (*gestav1.UnblockSubjectRequest).Reset
	var _ func(*gestav1.UnblockSubjectRequest) string = (*gestav1.UnblockSubjectRequest).String
}

func _(v *gestav1.UnblockSubjectResponse) {
	var _ func(*gestav1.UnblockSubjectResponse) ([]byte, []int) = (*gestav1.UnblockSubjectResponse).Descriptor
	var _ func(*gestav1.UnblockSubjectResponse) = (*gestav1.UnblockSubjectResponse).ProtoMessage
	var _ func(*gestav1.UnblockSubjectResponse) protoreflect.Message = (*gestav1.UnblockSubjectResponse).ProtoReflect
	var _ func(*gestav1.UnblockSubjectResponse) = (*gestav1.UnblockSubjectResponse).Reset
	var _ func(*gestav1.UnblockSubjectResponse) string = (*gestav1.UnblockSubjectResponse).String
}

func _(v *gestav1.UnimplementedAccessServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.BlockSubjectRequest) (*gestav1.BlockSubjectResponse, error) = gestav1.UnimplementedAccessServer.BlockSubject
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.CheckAccessRequest) (*gestav1.CheckAccessResponse, error) = gestav1.UnimplementedAccessServer.CheckAccess
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.CloseAccessRequest) (*gestav1.CloseAccessResponse, error) = gestav1.UnimplementedAccessServer.CloseAccess
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.CreateTokenRequest) (*gestav1.CreateTokenResponse, error) = gestav1.UnimplementedAccessServer.CreateToken
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.GetAccessRequest) (*gestav1.GetAccessResponse, error) = gestav1.UnimplementedAccessServer.GetAccess
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.ListTokensRequest) (*gestav1.ListTokensResponse, error) = gestav1.UnimplementedAccessServer.ListTokens
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.OpenAccessRequest) (*gestav1.OpenAccessResponse, error) = gestav1.UnimplementedAccessServer.OpenAccess
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.RevokeTokenRequest) (*gestav1.RevokeTokenResponse, error) = gestav1.UnimplementedAccessServer.RevokeToken
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.RotateTokenRequest) (*gestav1.RotateTokenResponse, error) = gestav1.UnimplementedAccessServer.RotateToken
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.UnblockSubjectRequest) (*gestav1.UnblockSubjectResponse, error) = gestav1.UnimplementedAccessServer.UnblockSubject
	var _ func(gestav1.UnimplementedAccessServer, context.Context, *gestav1.WhoAmIRequest) (*gestav1.WhoAmIResponse, error) = gestav1.UnimplementedAccessServer.WhoAmI
}

func _(v *gestav1.UnimplementedActionsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.AbandonActionRequest) (*gestav1.AbandonActionResponse, error) = gestav1.UnimplementedActionsServer.AbandonAction
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.AbandonActionsRequest) (*gestav1.AbandonActionsResponse, error) = gestav1.UnimplementedActionsServer.AbandonActions
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.AdvanceTimeRequest) (*gestav1.AdvanceTimeResponse, error) = gestav1.UnimplementedActionsServer.AdvanceTime
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.CancelTimerRequest) (*gestav1.CancelTimerResponse, error) = gestav1.UnimplementedActionsServer.CancelTimer
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.CancelTimersRequest) (*gestav1.CancelTimersResponse, error) = gestav1.UnimplementedActionsServer.CancelTimers
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.FireTimerRequest) (*gestav1.FireTimerResponse, error) = gestav1.UnimplementedActionsServer.FireTimer
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.ListActionsRequest) (*gestav1.ListActionsResponse, error) = gestav1.UnimplementedActionsServer.ListActions
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.ListTimersRequest) (*gestav1.ListTimersResponse, error) = gestav1.UnimplementedActionsServer.ListTimers
	var _ func(gestav1.UnimplementedActionsServer, context.Context, *gestav1.PauseTimersRequest) (*gestav1.PauseTimersResponse, error) = gestav1.UnimplementedActionsServer.PauseTimers
}

func _(v *gestav1.UnimplementedBackupsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.CreateRestorePointRequest) (*gestav1.CreateRestorePointResponse, error) = gestav1.UnimplementedBackupsServer.CreateRestorePoint
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.DeleteRestorePointRequest) (*gestav1.DeleteRestorePointResponse, error) = gestav1.UnimplementedBackupsServer.DeleteRestorePoint
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.DeleteTimelineRequest) (*gestav1.DeleteTimelineResponse, error) = gestav1.UnimplementedBackupsServer.DeleteTimeline
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.ListBackupsRequest) (*gestav1.ListBackupsResponse, error) = gestav1.UnimplementedBackupsServer.ListBackups
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.ListTimelinesRequest) (*gestav1.ListTimelinesResponse, error) = gestav1.UnimplementedBackupsServer.ListTimelines
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.PauseBackupRequest) (*gestav1.PauseBackupResponse, error) = gestav1.UnimplementedBackupsServer.PauseBackup
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.ResumeBackupRequest) (*gestav1.ResumeBackupResponse, error) = gestav1.UnimplementedBackupsServer.ResumeBackup
	var _ func(gestav1.UnimplementedBackupsServer, context.Context, *gestav1.VerifyBackupRequest) (*gestav1.VerifyBackupResponse, error) = gestav1.UnimplementedBackupsServer.VerifyBackup
}

func _(v *gestav1.UnimplementedBuildsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedBuildsServer, context.Context, *gestav1.CheckStartRequest) (*gestav1.CheckStartResponse, error) = gestav1.UnimplementedBuildsServer.CheckStart
	var _ func(gestav1.UnimplementedBuildsServer, *gestav1.StartBuildRequest, grpc.ServerStreamingServer[gestav1.StartBuildResponse]) error = gestav1.UnimplementedBuildsServer.StartBuild
}

func _(v *gestav1.UnimplementedClusterServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) = gestav1.UnimplementedClusterServer.Add
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) = gestav1.UnimplementedClusterServer.AddShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.CancelShardMoveRequest) (*gestav1.CancelShardMoveResponse, error) = gestav1.UnimplementedClusterServer.CancelShardMove
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) = gestav1.UnimplementedClusterServer.Drain
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.GetNodeRequest) (*gestav1.GetNodeResponse, error) = gestav1.UnimplementedClusterServer.GetNode
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ListNodeDependentsRequest) (*gestav1.ListNodeDependentsResponse, error) = gestav1.UnimplementedClusterServer.ListNodeDependents
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) = gestav1.UnimplementedClusterServer.ListShards
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) = gestav1.UnimplementedClusterServer.MoveShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) = gestav1.UnimplementedClusterServer.Remove
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) = gestav1.UnimplementedClusterServer.ReplicateShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) = gestav1.UnimplementedClusterServer.Status
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) = gestav1.UnimplementedClusterServer.Transfer
}

func _(v *gestav1.UnimplementedConstraintsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedConstraintsServer, context.Context, *gestav1.ListConstraintsRequest) (*gestav1.ListConstraintsResponse, error) = gestav1.UnimplementedConstraintsServer.ListConstraints
}

func _(v *gestav1.UnimplementedCursorsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedCursorsServer, context.Context, *gestav1.DeleteCursorRequest) (*gestav1.DeleteCursorResponse, error) = gestav1.UnimplementedCursorsServer.DeleteCursor
	var _ func(gestav1.UnimplementedCursorsServer, context.Context, *gestav1.GetCursorRequest) (*gestav1.GetCursorResponse, error) = gestav1.UnimplementedCursorsServer.GetCursor
	var _ func(gestav1.UnimplementedCursorsServer, context.Context, *gestav1.ListCursorsRequest) (*gestav1.ListCursorsResponse, error) = gestav1.UnimplementedCursorsServer.ListCursors
	var _ func(gestav1.UnimplementedCursorsServer, context.Context, *gestav1.SetCursorRequest) (*gestav1.SetCursorResponse, error) = gestav1.UnimplementedCursorsServer.SetCursor
}

func _(v *gestav1.UnimplementedEntitiesServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedEntitiesServer, context.Context, *gestav1.DeleteRequest) (*gestav1.DeleteResponse, error) = gestav1.UnimplementedEntitiesServer.Delete
	var _ func(gestav1.UnimplementedEntitiesServer, context.Context, *gestav1.ExecuteRequest) (*gestav1.ExecuteResponse, error) = gestav1.UnimplementedEntitiesServer.Execute
	var _ func(gestav1.UnimplementedEntitiesServer, grpc.BidiStreamingServer[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse]) error = gestav1.UnimplementedEntitiesServer.ExecuteStream
	var _ func(gestav1.UnimplementedEntitiesServer, context.Context, *gestav1.StateRequest) (*gestav1.StateResponse, error) = gestav1.UnimplementedEntitiesServer.State
	var _ func(gestav1.UnimplementedEntitiesServer, context.Context, *gestav1.TransactRequest) (*gestav1.TransactResponse, error) = gestav1.UnimplementedEntitiesServer.Transact
}

func _(v *gestav1.UnimplementedErasuresServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedErasuresServer, context.Context, *gestav1.DeleteStreamRequest) (*gestav1.DeleteStreamResponse, error) = gestav1.UnimplementedErasuresServer.DeleteStream
	var _ func(gestav1.UnimplementedErasuresServer, context.Context, *gestav1.ErasuresDeleteTopicRequest) (*gestav1.ErasuresDeleteTopicResponse, error) = gestav1.UnimplementedErasuresServer.DeleteTopic
	var _ func(gestav1.UnimplementedErasuresServer, context.Context, *gestav1.EraseRequest) (*gestav1.EraseResponse, error) = gestav1.UnimplementedErasuresServer.Erase
	var _ func(gestav1.UnimplementedErasuresServer, context.Context, *gestav1.ListErasuresRequest) (*gestav1.ListErasuresResponse, error) = gestav1.UnimplementedErasuresServer.ListErasures
}

func _(v *gestav1.UnimplementedFlowsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedFlowsServer, context.Context, *gestav1.ListFlowsRequest) (*gestav1.ListFlowsResponse, error) = gestav1.UnimplementedFlowsServer.ListFlows
}

func _(v *gestav1.UnimplementedHandlersServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedHandlersServer, context.Context, *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) = gestav1.UnimplementedHandlersServer.CheckBuild
	var _ func(gestav1.UnimplementedHandlersServer, context.Context, *gestav1.CheckEventsRequest) (*gestav1.CheckEventsResponse, error) = gestav1.UnimplementedHandlersServer.CheckEvents
	var _ func(gestav1.UnimplementedHandlersServer, context.Context, *gestav1.ListKindsRequest) (*gestav1.ListKindsResponse, error) = gestav1.UnimplementedHandlersServer.ListKinds
	var _ func(gestav1.UnimplementedHandlersServer, context.Context, *gestav1.LoadRequest) (*gestav1.LoadResponse, error) = gestav1.UnimplementedHandlersServer.Load
}

func _(v *gestav1.UnimplementedLogServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedLogServer, context.Context, *gestav1.AppendRequest) (*gestav1.AppendResponse, error) = gestav1.UnimplementedLogServer.Append
	var _ func(gestav1.UnimplementedLogServer, grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse]) error = gestav1.UnimplementedLogServer.AppendStream
	var _ func(gestav1.UnimplementedLogServer, context.Context, *gestav1.HeadRequest) (*gestav1.HeadResponse, error) = gestav1.UnimplementedLogServer.Head
	var _ func(gestav1.UnimplementedLogServer, *gestav1.ReadRequest, grpc.ServerStreamingServer[gestav1.ReadResponse]) error = gestav1.UnimplementedLogServer.Read
}

func _(v *gestav1.UnimplementedLookupsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedLookupsServer, grpc.BidiStreamingServer[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse]) error = gestav1.UnimplementedLookupsServer.LookupStream
}

func _(v *gestav1.UnimplementedNodeServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedNodeServer, context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) = gestav1.UnimplementedNodeServer.Status
}

func _(v *gestav1.UnimplementedOwnersServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedOwnersServer, context.Context, *gestav1.EraseOwnerRequest) (*gestav1.EraseOwnerResponse, error) = gestav1.UnimplementedOwnersServer.EraseOwner
	var _ func(gestav1.UnimplementedOwnersServer, context.Context, *gestav1.GetOwnerErasureRequest) (*gestav1.GetOwnerErasureResponse, error) = gestav1.UnimplementedOwnersServer.GetOwnerErasure
}

func _(v *gestav1.UnimplementedProblemsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedProblemsServer, context.Context, *gestav1.ListProblemsRequest) (*gestav1.ListProblemsResponse, error) = gestav1.UnimplementedProblemsServer.ListProblems
}

func _(v *gestav1.UnimplementedQueriesServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedQueriesServer, context.Context, *gestav1.ListTablesRequest) (*gestav1.ListTablesResponse, error) = gestav1.UnimplementedQueriesServer.ListTables
	var _ func(gestav1.UnimplementedQueriesServer, *gestav1.QueryRequest, grpc.ServerStreamingServer[gestav1.QueryResponse]) error = gestav1.UnimplementedQueriesServer.Query
}

func _(v *gestav1.UnimplementedResourcesServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.ApplyResourcesRequest) (*gestav1.ApplyResourcesResponse, error) = gestav1.UnimplementedResourcesServer.ApplyResources
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.DeleteResourceRequest) (*gestav1.DeleteResourceResponse, error) = gestav1.UnimplementedResourcesServer.DeleteResource
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) = gestav1.UnimplementedResourcesServer.GetResource
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.GetResourceSchemaRequest) (*gestav1.GetResourceSchemaResponse, error) = gestav1.UnimplementedResourcesServer.GetResourceSchema
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.ListResourceVersionsRequest) (*gestav1.ListResourceVersionsResponse, error) = gestav1.UnimplementedResourcesServer.ListResourceVersions
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.ListResourcesRequest) (*gestav1.ListResourcesResponse, error) = gestav1.UnimplementedResourcesServer.ListResources
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.PlanResourceDeletionRequest) (*gestav1.PlanResourceDeletionResponse, error) = gestav1.UnimplementedResourcesServer.PlanResourceDeletion
	var _ func(gestav1.UnimplementedResourcesServer, context.Context, *gestav1.RollbackResourceRequest) (*gestav1.RollbackResourceResponse, error) = gestav1.UnimplementedResourcesServer.RollbackResource
}

func _(v *gestav1.UnimplementedRuntimeServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedRuntimeServer, grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error = gestav1.UnimplementedRuntimeServer.Attach
}

func _(v *gestav1.UnimplementedSchemasServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedSchemasServer, context.Context, *gestav1.CheckSchemaRequest) (*gestav1.CheckSchemaResponse, error) = gestav1.UnimplementedSchemasServer.CheckSchema
	var _ func(gestav1.UnimplementedSchemasServer, context.Context, *gestav1.DescribeEventsRequest) (*gestav1.DescribeEventsResponse, error) = gestav1.UnimplementedSchemasServer.DescribeEvents
	var _ func(gestav1.UnimplementedSchemasServer, context.Context, *gestav1.ListSchemasRequest) (*gestav1.ListSchemasResponse, error) = gestav1.UnimplementedSchemasServer.ListSchemas
}

func _(v *gestav1.UnimplementedSourcesServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedSourcesServer, context.Context, *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error) = gestav1.UnimplementedSourcesServer.ListSources
	var _ func(gestav1.UnimplementedSourcesServer, context.Context, *gestav1.PauseSourceRequest) (*gestav1.PauseSourceResponse, error) = gestav1.UnimplementedSourcesServer.PauseSource
	var _ func(gestav1.UnimplementedSourcesServer, context.Context, *gestav1.ResumeSourceRequest) (*gestav1.ResumeSourceResponse, error) = gestav1.UnimplementedSourcesServer.ResumeSource
	var _ func(gestav1.UnimplementedSourcesServer, context.Context, *gestav1.ResyncSourceRequest) (*gestav1.ResyncSourceResponse, error) = gestav1.UnimplementedSourcesServer.ResyncSource
}

func _(v *gestav1.UnimplementedSubscriptionsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedSubscriptionsServer, grpc.BidiStreamingServer[gestav1.ConsumeRequest, gestav1.ConsumeResponse]) error = gestav1.UnimplementedSubscriptionsServer.Consume
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.ExtendRequest) (*gestav1.ExtendResponse, error) = gestav1.UnimplementedSubscriptionsServer.Extend
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) = gestav1.UnimplementedSubscriptionsServer.ListSubscriptions
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.PauseSubscriptionRequest) (*gestav1.PauseSubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.PauseSubscription
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.PullRequest) (*gestav1.PullResponse, error) = gestav1.UnimplementedSubscriptionsServer.Pull
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.RebuildSubscription
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.ReplaySubscription
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.RestartSubscriptionRequest) (*gestav1.RestartSubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.RestartSubscription
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.SettleRequest) (*gestav1.SettleResponse, error) = gestav1.UnimplementedSubscriptionsServer.Settle
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) = gestav1.UnimplementedSubscriptionsServer.SkipEvent
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.VerifySubscriptionRequest) (*gestav1.VerifySubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.VerifySubscription
	var _ func(gestav1.UnimplementedSubscriptionsServer, context.Context, *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) = gestav1.UnimplementedSubscriptionsServer.WaitForSubscription
}

func _(v *gestav1.UnimplementedTopicsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.CountsRequest) (*gestav1.CountsResponse, error) = gestav1.UnimplementedTopicsServer.Counts
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) = gestav1.UnimplementedTopicsServer.CreateTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.DeleteTopicRequest) (*gestav1.DeleteTopicResponse, error) = gestav1.UnimplementedTopicsServer.DeleteTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) = gestav1.UnimplementedTopicsServer.GetTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ListEventTypesRequest) (*gestav1.ListEventTypesResponse, error) = gestav1.UnimplementedTopicsServer.ListEventTypes
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ListStreamsRequest) (*gestav1.ListStreamsResponse, error) = gestav1.UnimplementedTopicsServer.ListStreams
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) = gestav1.UnimplementedTopicsServer.ListTopics
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) = gestav1.UnimplementedTopicsServer.RecordImport
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ResumeRetentionRequest) (*gestav1.ResumeRetentionResponse, error) = gestav1.UnimplementedTopicsServer.ResumeRetention
}

func _(v *gestav1.UnimplementedViewsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedViewsServer, context.Context, *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) = gestav1.UnimplementedViewsServer.ListViews
	var _ func(gestav1.UnimplementedViewsServer, context.Context, *gestav1.RebuildViewRequest) (*gestav1.RebuildViewResponse, error) = gestav1.UnimplementedViewsServer.RebuildView
}

func _(v *gestav1.UnreadableEvent) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Version
	var _ *uint64 = &v.Revision
	var _ *string = &v.MigrationError
	var _ func(*gestav1.UnreadableEvent) ([]byte, []int) = (*gestav1.UnreadableEvent).Descriptor
	var _ func(*gestav1.UnreadableEvent) string = (*gestav1.UnreadableEvent).GetMigrationError
	var _ func(*gestav1.UnreadableEvent) uint64 = (*gestav1.UnreadableEvent).GetRevision
	var _ func(*gestav1.UnreadableEvent) string = (*gestav1.UnreadableEvent).GetType
	var _ func(*gestav1.UnreadableEvent) uint32 = (*gestav1.UnreadableEvent).GetVersion
	var _ func(*gestav1.UnreadableEvent) = (*gestav1.UnreadableEvent).ProtoMessage
	var _ func(*gestav1.UnreadableEvent) protoreflect.Message = (*gestav1.UnreadableEvent).ProtoReflect
	var _ func(*gestav1.UnreadableEvent) = (*gestav1.UnreadableEvent).Reset
	var _ func(*gestav1.UnreadableEvent) string = (*gestav1.UnreadableEvent).String
}

func _(v *gestav1.UnsafeAccessServer) {
}

func _(v *gestav1.UnsafeActionsServer) {
}

func _(v *gestav1.UnsafeBackupsServer) {
}

func _(v *gestav1.UnsafeBuildsServer) {
}

func _(v *gestav1.UnsafeClusterServer) {
}

func _(v *gestav1.UnsafeConstraintsServer) {
}

func _(v *gestav1.UnsafeCursorsServer) {
}

func _(v *gestav1.UnsafeEntitiesServer) {
}

func _(v *gestav1.UnsafeErasuresServer) {
}

func _(v *gestav1.UnsafeFlowsServer) {
}

func _(v *gestav1.UnsafeHandlersServer) {
}

func _(v *gestav1.UnsafeLogServer) {
}

func _(v *gestav1.UnsafeLookupsServer) {
}

func _(v *gestav1.UnsafeNodeServer) {
}

func _(v *gestav1.UnsafeOwnersServer) {
}

func _(v *gestav1.UnsafeProblemsServer) {
}

func _(v *gestav1.UnsafeQueriesServer) {
}

func _(v *gestav1.UnsafeResourcesServer) {
}

func _(v *gestav1.UnsafeRuntimeServer) {
}

func _(v *gestav1.UnsafeSchemasServer) {
}

func _(v *gestav1.UnsafeSourcesServer) {
}

func _(v *gestav1.UnsafeSubscriptionsServer) {
}

func _(v *gestav1.UnsafeTopicsServer) {
}

func _(v *gestav1.UnsafeViewsServer) {
}

func _(v *gestav1.Value) {
	var _ = &v.Kind
	var _ func(*gestav1.Value) ([]byte, []int) = (*gestav1.Value).Descriptor
	var _ func(*gestav1.Value) []byte = (*gestav1.Value).GetBlob
	var _ func(*gestav1.Value) bool = (*gestav1.Value).GetBoolean
	var _ func(*gestav1.Value) string = (*gestav1.Value).GetDecimal
	var _ func(*gestav1.Value) int64 = (*gestav1.Value).GetInteger
	var _ func(*gestav1.Value) string = (*gestav1.Value).GetJson
	var _ = (*gestav1.Value).GetKind
	var _ func(*gestav1.Value) float64 = (*gestav1.Value).GetReal
	var _ func(*gestav1.Value) string = (*gestav1.Value).GetText
	var _ func(*gestav1.Value) *timestamppb.Timestamp = (*gestav1.Value).GetTimestamp
	var _ func(*gestav1.Value) = (*gestav1.Value).ProtoMessage
	var _ func(*gestav1.Value) protoreflect.Message = (*gestav1.Value).ProtoReflect
	var _ func(*gestav1.Value) = (*gestav1.Value).Reset
	var _ func(*gestav1.Value) string = (*gestav1.Value).String
}

func _(v *gestav1.Value_Blob) {
	var _ *[]byte = &v.Blob
}

func _(v *gestav1.Value_Boolean) {
	var _ *bool = &v.Boolean
	_ = *v == *v
}

func _(v *gestav1.Value_Decimal) {
	var _ *string = &v.Decimal
	_ = *v == *v
}

func _(v *gestav1.Value_Integer) {
	var _ *int64 = &v.Integer
	_ = *v == *v
}

func _(v *gestav1.Value_Json) {
	var _ *string = &v.Json
	_ = *v == *v
}

func _(v *gestav1.Value_Real) {
	var _ *float64 = &v.Real
	_ = *v == *v
}

func _(v *gestav1.Value_Text) {
	var _ *string = &v.Text
	_ = *v == *v
}

func _(v *gestav1.Value_Timestamp) {
	var _ **timestamppb.Timestamp = &v.Timestamp
	_ = *v == *v
}

func _(v *gestav1.Verdict) {
	var _ *string = &v.Attempt
	var _ *bool = &v.Retry
	var _ **durationpb.Duration = &v.After
	var _ *bool = &v.Park
	var _ *string = &v.Reason
	var _ func(*gestav1.Verdict) ([]byte, []int) = (*gestav1.Verdict).Descriptor
	var _ func(*gestav1.Verdict) *durationpb.Duration = (*gestav1.Verdict).GetAfter
	var _ func(*gestav1.Verdict) string = (*gestav1.Verdict).GetAttempt
	var _ func(*gestav1.Verdict) bool = (*gestav1.Verdict).GetPark
	var _ func(*gestav1.Verdict) string = (*gestav1.Verdict).GetReason
	var _ func(*gestav1.Verdict) bool = (*gestav1.Verdict).GetRetry
	var _ func(*gestav1.Verdict) = (*gestav1.Verdict).ProtoMessage
	var _ func(*gestav1.Verdict) protoreflect.Message = (*gestav1.Verdict).ProtoReflect
	var _ func(*gestav1.Verdict) = (*gestav1.Verdict).Reset
	var _ func(*gestav1.Verdict) string = (*gestav1.Verdict).String
}

func _(v *gestav1.VerifyBackupRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Run
	var _ func(*gestav1.VerifyBackupRequest) ([]byte, []int) = (*gestav1.VerifyBackupRequest).Descriptor
	var _ func(*gestav1.VerifyBackupRequest) string = (*gestav1.VerifyBackupRequest).GetName
	var _ func(*gestav1.VerifyBackupRequest) string = (*gestav1.VerifyBackupRequest).GetRun
	var _ func(*gestav1.VerifyBackupRequest) = (*gestav1.VerifyBackupRequest).ProtoMessage
	var _ func(*gestav1.VerifyBackupRequest) protoreflect.Message = (*gestav1.VerifyBackupRequest).ProtoReflect
	var _ func(*gestav1.VerifyBackupRequest) = (*gestav1.VerifyBackupRequest).Reset
	var _ func(*gestav1.VerifyBackupRequest) string = (*gestav1.VerifyBackupRequest).String
}

func _(v *gestav1.VerifyBackupResponse) {
	var _ *string = &v.Run
	var _ *string = &v.State
	var _ *uint64 = &v.ReadBytes
	var _ *uint64 = &v.TotalBytes
	var _ *[]*gestav1.DamagedObject = &v.Damaged
	var _ func(*gestav1.VerifyBackupResponse) ([]byte, []int) = (*gestav1.VerifyBackupResponse).Descriptor
	var _ func(*gestav1.VerifyBackupResponse) []*gestav1.DamagedObject = (*gestav1.VerifyBackupResponse).GetDamaged
	var _ func(*gestav1.VerifyBackupResponse) uint64 = (*gestav1.VerifyBackupResponse).GetReadBytes
	var _ func(*gestav1.VerifyBackupResponse) string = (*gestav1.VerifyBackupResponse).GetRun
	var _ func(*gestav1.VerifyBackupResponse) string = (*gestav1.VerifyBackupResponse).GetState
	var _ func(*gestav1.VerifyBackupResponse) uint64 = (*gestav1.VerifyBackupResponse).GetTotalBytes
	var _ func(*gestav1.VerifyBackupResponse) = (*gestav1.VerifyBackupResponse).ProtoMessage
	var _ func(*gestav1.VerifyBackupResponse) protoreflect.Message = (*gestav1.VerifyBackupResponse).ProtoReflect
	var _ func(*gestav1.VerifyBackupResponse) = (*gestav1.VerifyBackupResponse).Reset
	var _ func(*gestav1.VerifyBackupResponse) string = (*gestav1.VerifyBackupResponse).String
}

func _(v *gestav1.VerifySubscriptionRequest) {
	var _ *string = &v.Name
	var _ *[]string = &v.Tables
	var _ *string = &v.Run
	var _ *bool = &v.Cancel
	var _ func(*gestav1.VerifySubscriptionRequest) ([]byte, []int) = (*gestav1.VerifySubscriptionRequest).Descriptor
	var _ func(*gestav1.VerifySubscriptionRequest) bool = (*gestav1.VerifySubscriptionRequest).GetCancel
	var _ func(*gestav1.VerifySubscriptionRequest) string = (*gestav1.VerifySubscriptionRequest).GetName
	var _ func(*gestav1.VerifySubscriptionRequest) string = (*gestav1.VerifySubscriptionRequest).GetRun
	var _ func(*gestav1.VerifySubscriptionRequest) []string = (*gestav1.VerifySubscriptionRequest).GetTables
	var _ func(*gestav1.VerifySubscriptionRequest) = (*gestav1.VerifySubscriptionRequest).ProtoMessage
	var _ func(*gestav1.VerifySubscriptionRequest) protoreflect.Message = (*gestav1.VerifySubscriptionRequest).ProtoReflect
	var _ func(*gestav1.VerifySubscriptionRequest) = (*gestav1.VerifySubscriptionRequest).Reset
	var _ func(*gestav1.VerifySubscriptionRequest) string = (*gestav1.VerifySubscriptionRequest).String
}

func _(v *gestav1.VerifySubscriptionResponse) {
	var _ *string = &v.Run
	var _ *string = &v.State
	var _ *[]*gestav1.TableVerification = &v.Tables
	var _ func(*gestav1.VerifySubscriptionResponse) ([]byte, []int) = (*gestav1.VerifySubscriptionResponse).Descriptor
	var _ func(*gestav1.VerifySubscriptionResponse) string = (*gestav1.VerifySubscriptionResponse).GetRun
	var _ func(*gestav1.VerifySubscriptionResponse) string = (*gestav1.VerifySubscriptionResponse).GetState
	var _ func(*gestav1.VerifySubscriptionResponse) []*gestav1.TableVerification = (*gestav1.VerifySubscriptionResponse).GetTables
	var _ func(*gestav1.VerifySubscriptionResponse) = (*gestav1.VerifySubscriptionResponse).ProtoMessage
	var _ func(*gestav1.VerifySubscriptionResponse) protoreflect.Message = (*gestav1.VerifySubscriptionResponse).ProtoReflect
	var _ func(*gestav1.VerifySubscriptionResponse) = (*gestav1.VerifySubscriptionResponse).Reset
	var _ func(*gestav1.VerifySubscriptionResponse) string = (*gestav1.VerifySubscriptionResponse).String
}

func _(v *gestav1.ViewStatus) {
	var _ *string = &v.View
	var _ *string = &v.Node
	var _ *string = &v.Topic
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *uint64 = &v.Rows
	var _ *uint64 = &v.SizeBytes
	var _ *uint64 = &v.LagEvents
	var _ *float64 = &v.BuildProgress
	var _ *uint64 = &v.ErrorRows
	var _ *[]string = &v.Warnings
	var _ *string = &v.Position
	var _ **uint32 = &v.StateVersion
	var _ *[]string = &v.ErrorKeys
	var _ func(*gestav1.ViewStatus) ([]byte, []int) = (*gestav1.ViewStatus).Descriptor
	var _ func(*gestav1.ViewStatus) float64 = (*gestav1.ViewStatus).GetBuildProgress
	var _ func(*gestav1.ViewStatus) []string = (*gestav1.ViewStatus).GetErrorKeys
	var _ func(*gestav1.ViewStatus) uint64 = (*gestav1.ViewStatus).GetErrorRows
	var _ func(*gestav1.ViewStatus) uint64 = (*gestav1.ViewStatus).GetLagEvents
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetNode
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetPosition
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetReason
	var _ func(*gestav1.ViewStatus) uint64 = (*gestav1.ViewStatus).GetRows
	var _ func(*gestav1.ViewStatus) uint64 = (*gestav1.ViewStatus).GetSizeBytes
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetState
	var _ func(*gestav1.ViewStatus) uint32 = (*gestav1.ViewStatus).GetStateVersion
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetTopic
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).GetView
	var _ func(*gestav1.ViewStatus) []string = (*gestav1.ViewStatus).GetWarnings
	var _ func(*gestav1.ViewStatus) = (*gestav1.ViewStatus).ProtoMessage
	var _ func(*gestav1.ViewStatus) protoreflect.Message = (*gestav1.ViewStatus).ProtoReflect
	var _ func(*gestav1.ViewStatus) = (*gestav1.ViewStatus).Reset
	var _ func(*gestav1.ViewStatus) string = (*gestav1.ViewStatus).String
}

func _(v *gestav1.ViewsClient) {
	var _ func(gestav1.ViewsClient, context.Context, *gestav1.ListViewsRequest, ...grpc.CallOption) (*gestav1.ListViewsResponse, error) = gestav1.ViewsClient.ListViews
	var _ func(gestav1.ViewsClient, context.Context, *gestav1.RebuildViewRequest, ...grpc.CallOption) (*gestav1.RebuildViewResponse, error) = gestav1.ViewsClient.RebuildView
}

func _(v *gestav1.ViewsServer) {
	var _ func(gestav1.ViewsServer, context.Context, *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) = gestav1.ViewsServer.ListViews
	var _ func(gestav1.ViewsServer, context.Context, *gestav1.RebuildViewRequest) (*gestav1.RebuildViewResponse, error) = gestav1.ViewsServer.RebuildView
}

const _ = gestav1.Views_ListViews_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Views_ListViews_FullMethodName changed`, gestav1.Views_ListViews_FullMethodName == "/gesta.v1.Views/ListViews": ``}

const _ = gestav1.Views_RebuildView_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Views_RebuildView_FullMethodName changed`, gestav1.Views_RebuildView_FullMethodName == "/gesta.v1.Views/RebuildView": ``}

var _ *grpc.ServiceDesc = &gestav1.Views_ServiceDesc

func _(v *gestav1.WaitForSubscriptionRequest) {
	var _ *string = &v.Name
	var _ *string = &v.Position
	var _ *[]*gestav1.StreamRef = &v.Streams
	var _ func(*gestav1.WaitForSubscriptionRequest) ([]byte, []int) = (*gestav1.WaitForSubscriptionRequest).Descriptor
	var _ func(*gestav1.WaitForSubscriptionRequest) string = (*gestav1.WaitForSubscriptionRequest).GetName
	var _ func(*gestav1.WaitForSubscriptionRequest) string = (*gestav1.WaitForSubscriptionRequest).GetPosition
	var _ func(*gestav1.WaitForSubscriptionRequest) []*gestav1.StreamRef = (*gestav1.WaitForSubscriptionRequest).GetStreams
	var _ func(*gestav1.WaitForSubscriptionRequest) = (*gestav1.WaitForSubscriptionRequest).ProtoMessage
	var _ func(*gestav1.WaitForSubscriptionRequest) protoreflect.Message = (*gestav1.WaitForSubscriptionRequest).ProtoReflect
	var _ func(*gestav1.WaitForSubscriptionRequest) = (*gestav1.WaitForSubscriptionRequest).Reset
	var _ func(*gestav1.WaitForSubscriptionRequest) string = (*gestav1.WaitForSubscriptionRequest).String
}

func _(v *gestav1.WaitForSubscriptionResponse) {
	var _ func(*gestav1.WaitForSubscriptionResponse) ([]byte, []int) = (*gestav1.WaitForSubscriptionResponse).Descriptor
	var _ func(*gestav1.WaitForSubscriptionResponse) = (*gestav1.WaitForSubscriptionResponse).ProtoMessage
	var _ func(*gestav1.WaitForSubscriptionResponse) protoreflect.Message = (*gestav1.WaitForSubscriptionResponse).ProtoReflect
	var _ func(*gestav1.WaitForSubscriptionResponse) = (*gestav1.WaitForSubscriptionResponse).Reset
	var _ func(*gestav1.WaitForSubscriptionResponse) string = (*gestav1.WaitForSubscriptionResponse).String
}

func _(v *gestav1.Warning) {
	var _ *string = &v.Message
	var _ func(*gestav1.Warning) ([]byte, []int) = (*gestav1.Warning).Descriptor
	var _ func(*gestav1.Warning) string = (*gestav1.Warning).GetMessage
	var _ func(*gestav1.Warning) = (*gestav1.Warning).ProtoMessage
	var _ func(*gestav1.Warning) protoreflect.Message = (*gestav1.Warning).ProtoReflect
	var _ func(*gestav1.Warning) = (*gestav1.Warning).Reset
	var _ func(*gestav1.Warning) string = (*gestav1.Warning).String
}

func _(v *gestav1.Welcome) {
	var _ *uint32 = &v.Protocol
	var _ *string = &v.NodeId
	var _ *string = &v.ClusterId
	var _ *string = &v.ServerVersion
	var _ *string = &v.Process
	var _ **gestav1.HandlerLimits = &v.Limits
	var _ func(*gestav1.Welcome) ([]byte, []int) = (*gestav1.Welcome).Descriptor
	var _ func(*gestav1.Welcome) string = (*gestav1.Welcome).GetClusterId
	var _ func(*gestav1.Welcome) *gestav1.HandlerLimits = (*gestav1.Welcome).GetLimits
	var _ func(*gestav1.Welcome) string = (*gestav1.Welcome).GetNodeId
	var _ func(*gestav1.Welcome) string = (*gestav1.Welcome).GetProcess
	var _ func(*gestav1.Welcome) uint32 = (*gestav1.Welcome).GetProtocol
	var _ func(*gestav1.Welcome) string = (*gestav1.Welcome).GetServerVersion
	var _ func(*gestav1.Welcome) = (*gestav1.Welcome).ProtoMessage
	var _ func(*gestav1.Welcome) protoreflect.Message = (*gestav1.Welcome).ProtoReflect
	var _ func(*gestav1.Welcome) = (*gestav1.Welcome).Reset
	var _ func(*gestav1.Welcome) string = (*gestav1.Welcome).String
}

func _(v *gestav1.WhoAmIRequest) {
	var _ func(*gestav1.WhoAmIRequest) ([]byte, []int) = (*gestav1.WhoAmIRequest).Descriptor
	var _ func(*gestav1.WhoAmIRequest) = (*gestav1.WhoAmIRequest).ProtoMessage
	var _ func(*gestav1.WhoAmIRequest) protoreflect.Message = (*gestav1.WhoAmIRequest).ProtoReflect
	var _ func(*gestav1.WhoAmIRequest) = (*gestav1.WhoAmIRequest).Reset
	var _ func(*gestav1.WhoAmIRequest) string = (*gestav1.WhoAmIRequest).String
}

func _(v *gestav1.WhoAmIResponse) {
	var _ *string = &v.Subject
	var _ *[]string = &v.Groups
	var _ *string = &v.By
	var _ **timestamppb.Timestamp = &v.Until
	var _ *[]string = &v.Rules
	var _ *[]string = &v.Actions
	var _ *bool = &v.Closed
	var _ *string = &v.Problem
	var _ *[]*gestav1.Permission = &v.Permissions
	var _ func(*gestav1.WhoAmIResponse) ([]byte, []int) = (*gestav1.WhoAmIResponse).Descriptor
	var _ func(*gestav1.WhoAmIResponse) []string = (*gestav1.WhoAmIResponse).GetActions
	var _ func(*gestav1.WhoAmIResponse) string = (*gestav1.WhoAmIResponse).GetBy
	var _ func(*gestav1.WhoAmIResponse) bool = (*gestav1.WhoAmIResponse).GetClosed
	var _ func(*gestav1.WhoAmIResponse) []string = (*gestav1.WhoAmIResponse).GetGroups
	var _ func(*gestav1.WhoAmIResponse) []*gestav1.Permission = (*gestav1.WhoAmIResponse).GetPermissions
	var _ func(*gestav1.WhoAmIResponse) string = (*gestav1.WhoAmIResponse).GetProblem
	var _ func(*gestav1.WhoAmIResponse) []string = (*gestav1.WhoAmIResponse).GetRules
	var _ func(*gestav1.WhoAmIResponse) string = (*gestav1.WhoAmIResponse).GetSubject
	var _ func(*gestav1.WhoAmIResponse) *timestamppb.Timestamp = (*gestav1.WhoAmIResponse).GetUntil
	var _ func(*gestav1.WhoAmIResponse) = (*gestav1.WhoAmIResponse).ProtoMessage
	var _ func(*gestav1.WhoAmIResponse) protoreflect.Message = (*gestav1.WhoAmIResponse).ProtoReflect
	var _ func(*gestav1.WhoAmIResponse) = (*gestav1.WhoAmIResponse).Reset
	var _ func(*gestav1.WhoAmIResponse) string = (*gestav1.WhoAmIResponse).String
}
