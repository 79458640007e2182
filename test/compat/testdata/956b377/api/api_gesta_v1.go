// Code generated from github.com/gesta-db/gesta/api/gesta/v1 as it was released. DO NOT EDIT.

package api

import (
	context "context"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	grpc "google.golang.org/grpc"
	protoreflect "google.golang.org/protobuf/reflect/protoreflect"
	durationpb "google.golang.org/protobuf/types/known/durationpb"
	timestamppb "google.golang.org/protobuf/types/known/timestamppb"
)

func _(v *gestav1.Acceptance) {
	var _ *[]*gestav1.Event = &v.Events
	var _ **gestav1.Payload = &v.Reply
	var _ **gestav1.EntityState = &v.State
	var _ *bool = &v.Delete
	var _ *[]*gestav1.Action = &v.Actions
	var _ func(*gestav1.Acceptance) ([]byte, []int) = (*gestav1.Acceptance).Descriptor
	var _ func(*gestav1.Acceptance) []*gestav1.Action = (*gestav1.Acceptance).GetActions
	var _ func(*gestav1.Acceptance) bool = (*gestav1.Acceptance).GetDelete
	var _ func(*gestav1.Acceptance) []*gestav1.Event = (*gestav1.Acceptance).GetEvents
	var _ func(*gestav1.Acceptance) *gestav1.Payload = (*gestav1.Acceptance).GetReply
	var _ func(*gestav1.Acceptance) *gestav1.EntityState = (*gestav1.Acceptance).GetState
	var _ func(*gestav1.Acceptance) = (*gestav1.Acceptance).ProtoMessage
	var _ func(*gestav1.Acceptance) protoreflect.Message = (*gestav1.Acceptance).ProtoReflect
	var _ func(*gestav1.Acceptance) = (*gestav1.Acceptance).Reset
	var _ func(*gestav1.Acceptance) string = (*gestav1.Acceptance).String
}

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

func _(v *gestav1.Action_Cancel) {
	var _ *bool = &v.Cancel
	_ = *v == *v
}

func _(v *gestav1.Action_Send) {
	var _ **gestav1.SendCommand = &v.Send
	_ = *v == *v
}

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
	var _ func(*gestav1.AppendRequest) ([]byte, []int) = (*gestav1.AppendRequest).Descriptor
	var _ func(*gestav1.AppendRequest) string = (*gestav1.AppendRequest).GetCommandId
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
	var _ func(*gestav1.AppendResponse) ([]byte, []int) = (*gestav1.AppendResponse).Descriptor
	var _ func(*gestav1.AppendResponse) []string = (*gestav1.AppendResponse).GetCreatedTopics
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
	var _ func(gestav1.ClusterClient, context.Context, *gestav1.ClusterDrainRequest, ...grpc.CallOption) (*gestav1.ClusterDrainResponse, error) = gestav1.ClusterClient.Drain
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
	var _ *[]*gestav1.ClusterReplica = &v.Replicas
	var _ *uint32 = &v.Feature
	var _ *float64 = &v.AppendsPerSecond
	var _ *float64 = &v.Processors
	var _ func(*gestav1.ClusterNode) ([]byte, []int) = (*gestav1.ClusterNode).Descriptor
	var _ func(*gestav1.ClusterNode) float64 = (*gestav1.ClusterNode).GetAppendsPerSecond
	var _ func(*gestav1.ClusterNode) *durationpb.Duration = (*gestav1.ClusterNode).GetClockOffset
	var _ func(*gestav1.ClusterNode) bool = (*gestav1.ClusterNode).GetConnected
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetDiskFloorBytes
	var _ func(*gestav1.ClusterNode) uint64 = (*gestav1.ClusterNode).GetDiskFreeBytes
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
	var _ func(gestav1.ClusterServer, context.Context, *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) = gestav1.ClusterServer.Drain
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
	var _ *[]*gestav1.ExpectedNode = &v.Expected
	var _ *[]*gestav1.ClusterGroup = &v.Groups
	var _ *int32 = &v.Tolerates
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

const _ = gestav1.Cluster_Drain_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Cluster_Drain_FullMethodName changed`, gestav1.Cluster_Drain_FullMethodName == "/gesta.v1.Cluster/Drain": ``}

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

func _(v *gestav1.Command) {
	var _ *string = &v.Id
	var _ *string = &v.Name
	var _ **gestav1.Payload = &v.Payload
	var _ *map[string]string = &v.Metadata
	var _ *bool = &v.ReturnState
	var _ *uint64 = &v.ReceivedUnixNanos
	var _ func(*gestav1.Command) ([]byte, []int) = (*gestav1.Command).Descriptor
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

func _(v *gestav1.CommandType) {
	var _ *string = &v.Name
	var _ *string = &v.Type
	var _ *string = &v.ReplyType
	var _ func(*gestav1.CommandType) ([]byte, []int) = (*gestav1.CommandType).Descriptor
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetName
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetReplyType
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).GetType
	var _ func(*gestav1.CommandType) = (*gestav1.CommandType).ProtoMessage
	var _ func(*gestav1.CommandType) protoreflect.Message = (*gestav1.CommandType).ProtoReflect
	var _ func(*gestav1.CommandType) = (*gestav1.CommandType).Reset
	var _ func(*gestav1.CommandType) string = (*gestav1.CommandType).String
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

func _(v *gestav1.Drain) {
	var _ *string = &v.Reason
	var _ func(*gestav1.Drain) ([]byte, []int) = (*gestav1.Drain).Descriptor
	var _ func(*gestav1.Drain) string = (*gestav1.Drain).GetReason
	var _ func(*gestav1.Drain) = (*gestav1.Drain).ProtoMessage
	var _ func(*gestav1.Drain) protoreflect.Message = (*gestav1.Drain).ProtoReflect
	var _ func(*gestav1.Drain) = (*gestav1.Drain).Reset
	var _ func(*gestav1.Drain) string = (*gestav1.Drain).String
}

func _(v *gestav1.EntitiesClient) {
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.DeleteRequest, ...grpc.CallOption) (*gestav1.DeleteResponse, error) = gestav1.EntitiesClient.Delete
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.ExecuteRequest, ...grpc.CallOption) (*gestav1.ExecuteResponse, error) = gestav1.EntitiesClient.Execute
	var _ func(gestav1.EntitiesClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse], error) = gestav1.EntitiesClient.ExecuteStream
	var _ func(gestav1.EntitiesClient, context.Context, *gestav1.StateRequest, ...grpc.CallOption) (*gestav1.StateResponse, error) = gestav1.EntitiesClient.State
}

func _(v *gestav1.EntitiesServer) {
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.DeleteRequest) (*gestav1.DeleteResponse, error) = gestav1.EntitiesServer.Delete
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.ExecuteRequest) (*gestav1.ExecuteResponse, error) = gestav1.EntitiesServer.Execute
	var _ func(gestav1.EntitiesServer, grpc.BidiStreamingServer[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse]) error = gestav1.EntitiesServer.ExecuteStream
	var _ func(gestav1.EntitiesServer, context.Context, *gestav1.StateRequest) (*gestav1.StateResponse, error) = gestav1.EntitiesServer.State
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
	var _ func(*gestav1.EntityKind) ([]byte, []int) = (*gestav1.EntityKind).Descriptor
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetCheckReplay
	var _ func(*gestav1.EntityKind) []*gestav1.CommandType = (*gestav1.EntityKind).GetCommands
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetConcurrency
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetEntityQueue
	var _ func(*gestav1.EntityKind) []*gestav1.EventType = (*gestav1.EntityKind).GetEvents
	var _ func(*gestav1.EntityKind) *durationpb.Duration = (*gestav1.EntityKind).GetIdle
	var _ func(*gestav1.EntityKind) string = (*gestav1.EntityKind).GetName
	var _ func(*gestav1.EntityKind) bool = (*gestav1.EntityKind).GetNewLife
	var _ func(*gestav1.EntityKind) uint32 = (*gestav1.EntityKind).GetQueue
	var _ func(*gestav1.EntityKind) *gestav1.SnapshotPolicy = (*gestav1.EntityKind).GetSnapshots
	var _ func(*gestav1.EntityKind) *gestav1.StateType = (*gestav1.EntityKind).GetState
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

func _(v *gestav1.EventType) {
	var _ *string = &v.Name
	var _ *[]uint32 = &v.Versions
	var _ *string = &v.Type
	var _ func(*gestav1.EventType) ([]byte, []int) = (*gestav1.EventType).Descriptor
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).GetName
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).GetType
	var _ func(*gestav1.EventType) []uint32 = (*gestav1.EventType).GetVersions
	var _ func(*gestav1.EventType) = (*gestav1.EventType).ProtoMessage
	var _ func(*gestav1.EventType) protoreflect.Message = (*gestav1.EventType).ProtoReflect
	var _ func(*gestav1.EventType) = (*gestav1.EventType).Reset
	var _ func(*gestav1.EventType) string = (*gestav1.EventType).String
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
	var _ func(*gestav1.ExecuteCall) ([]byte, []int) = (*gestav1.ExecuteCall).Descriptor
	var _ func(*gestav1.ExecuteCall) uint64 = (*gestav1.ExecuteCall).GetCallId
	var _ func(*gestav1.ExecuteCall) *gestav1.ExecuteRequest = (*gestav1.ExecuteCall).GetRequest
	var _ func(*gestav1.ExecuteCall) *durationpb.Duration = (*gestav1.ExecuteCall).GetTimeout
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
	var _ func(*gestav1.ExecuteResponse) ([]byte, []int) = (*gestav1.ExecuteResponse).Descriptor
	var _ func(*gestav1.ExecuteResponse) uint32 = (*gestav1.ExecuteResponse).GetEvents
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

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_cluster_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_cursors_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_entities_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_event_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_log_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_node_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_runtime_proto

var _ *protoreflect.FileDescriptor = &gestav1.File_gesta_v1_topics_proto

func _(v *gestav1.Filter) {
	var _ *[]string = &v.Types
	var _ *string = &v.KeyPrefix
	var _ *[]string = &v.Tags
	var _ *string = &v.Where
	var _ func(*gestav1.Filter) ([]byte, []int) = (*gestav1.Filter).Descriptor
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).GetKeyPrefix
	var _ func(*gestav1.Filter) []string = (*gestav1.Filter).GetTags
	var _ func(*gestav1.Filter) []string = (*gestav1.Filter).GetTypes
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).GetWhere
	var _ func(*gestav1.Filter) = (*gestav1.Filter).ProtoMessage
	var _ func(*gestav1.Filter) protoreflect.Message = (*gestav1.Filter).ProtoReflect
	var _ func(*gestav1.Filter) = (*gestav1.Filter).Reset
	var _ func(*gestav1.Filter) string = (*gestav1.Filter).String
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

func _(v *gestav1.HandlerFrame) {
	var _ **gestav1.Hello = &v.Hello
	var _ *[]*gestav1.Result = &v.Results
	var _ *uint32 = &v.Credit
	var _ **gestav1.Drain = &v.Drain
	var _ **gestav1.Goodbye = &v.Goodbye
	var _ func(*gestav1.HandlerFrame) ([]byte, []int) = (*gestav1.HandlerFrame).Descriptor
	var _ func(*gestav1.HandlerFrame) uint32 = (*gestav1.HandlerFrame).GetCredit
	var _ func(*gestav1.HandlerFrame) *gestav1.Drain = (*gestav1.HandlerFrame).GetDrain
	var _ func(*gestav1.HandlerFrame) *gestav1.Goodbye = (*gestav1.HandlerFrame).GetGoodbye
	var _ func(*gestav1.HandlerFrame) *gestav1.Hello = (*gestav1.HandlerFrame).GetHello
	var _ func(*gestav1.HandlerFrame) []*gestav1.Result = (*gestav1.HandlerFrame).GetResults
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

func _(v *gestav1.Hello) {
	var _ *string = &v.Service
	var _ *string = &v.Build
	var _ *uint32 = &v.Protocol
	var _ *[]*gestav1.EntityKind = &v.Kinds
	var _ *uint32 = &v.Credit
	var _ *[]byte = &v.Descriptors
	var _ *string = &v.Process
	var _ func(*gestav1.Hello) ([]byte, []int) = (*gestav1.Hello).Descriptor
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetBuild
	var _ func(*gestav1.Hello) uint32 = (*gestav1.Hello).GetCredit
	var _ func(*gestav1.Hello) []byte = (*gestav1.Hello).GetDescriptors
	var _ func(*gestav1.Hello) []*gestav1.EntityKind = (*gestav1.Hello).GetKinds
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetProcess
	var _ func(*gestav1.Hello) uint32 = (*gestav1.Hello).GetProtocol
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).GetService
	var _ func(*gestav1.Hello) = (*gestav1.Hello).ProtoMessage
	var _ func(*gestav1.Hello) protoreflect.Message = (*gestav1.Hello).ProtoReflect
	var _ func(*gestav1.Hello) = (*gestav1.Hello).Reset
	var _ func(*gestav1.Hello) string = (*gestav1.Hello).String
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

func _(v *gestav1.ListTopicsRequest) {
	var _ *string = &v.Prefix
	var _ *string = &v.After
	var _ *uint32 = &v.Limit
	var _ func(*gestav1.ListTopicsRequest) ([]byte, []int) = (*gestav1.ListTopicsRequest).Descriptor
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

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.ClusterClient = gestav1.NewClusterClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.CursorsClient = gestav1.NewCursorsClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.EntitiesClient = gestav1.NewEntitiesClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.LogClient = gestav1.NewLogClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.NodeClient = gestav1.NewNodeClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.RuntimeClient = gestav1.NewRuntimeClient }

func _() { var _ func(cc grpc.ClientConnInterface) gestav1.TopicsClient = gestav1.NewTopicsClient }

func _(v *gestav1.NodeClient) {
	var _ func(gestav1.NodeClient, context.Context, *gestav1.StatusRequest, ...grpc.CallOption) (*gestav1.StatusResponse, error) = gestav1.NodeClient.Status
}

func _(v *gestav1.NodeServer) {
	var _ func(gestav1.NodeServer, context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) = gestav1.NodeServer.Status
}

var _ *grpc.ServiceDesc = &gestav1.Node_ServiceDesc

const _ = gestav1.Node_Status_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Node_Status_FullMethodName changed`, gestav1.Node_Status_FullMethodName == "/gesta.v1.Node/Status": ``}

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
	var _ func(*gestav1.ReadRequest) ([]byte, []int) = (*gestav1.ReadRequest).Descriptor
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetBackwards
	var _ func(*gestav1.ReadRequest) *gestav1.Filter = (*gestav1.ReadRequest).GetFilter
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetFollow
	var _ func(*gestav1.ReadRequest) string = (*gestav1.ReadRequest).GetFrom
	var _ func(*gestav1.ReadRequest) uint64 = (*gestav1.ReadRequest).GetLimit
	var _ func(*gestav1.ReadRequest) gestav1.ReadOrder = (*gestav1.ReadRequest).GetOrder
	var _ = (*gestav1.ReadRequest).GetScope
	var _ func(*gestav1.ReadRequest) uint32 = (*gestav1.ReadRequest).GetShard
	var _ func(*gestav1.ReadRequest) bool = (*gestav1.ReadRequest).GetStale
	var _ func(*gestav1.ReadRequest) *gestav1.StreamRef = (*gestav1.ReadRequest).GetStream
	var _ func(*gestav1.ReadRequest) string = (*gestav1.ReadRequest).GetTopic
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
	var _ func(*gestav1.ReadResponse) ([]byte, []int) = (*gestav1.ReadResponse).Descriptor
	var _ func(*gestav1.ReadResponse) []*gestav1.RecordedEvent = (*gestav1.ReadResponse).GetEvents
	var _ func(*gestav1.ReadResponse) uint64 = (*gestav1.ReadResponse).GetHistory
	var _ func(*gestav1.ReadResponse) bool = (*gestav1.ReadResponse).GetLive
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).GetPosition
	var _ func(*gestav1.ReadResponse) uint64 = (*gestav1.ReadResponse).GetResolvedOffset
	var _ func(*gestav1.ReadResponse) uint32 = (*gestav1.ReadResponse).GetShard
	var _ func(*gestav1.ReadResponse) = (*gestav1.ReadResponse).ProtoMessage
	var _ func(*gestav1.ReadResponse) protoreflect.Message = (*gestav1.ReadResponse).ProtoReflect
	var _ func(*gestav1.ReadResponse) = (*gestav1.ReadResponse).Reset
	var _ func(*gestav1.ReadResponse) string = (*gestav1.ReadResponse).String
}

func _(v *gestav1.RecordedEvent) {
	var _ **gestav1.Event = &v.Event
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.Revision
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.RecordedUnixNanos
	var _ func(*gestav1.RecordedEvent) ([]byte, []int) = (*gestav1.RecordedEvent).Descriptor
	var _ func(*gestav1.RecordedEvent) *gestav1.Event = (*gestav1.RecordedEvent).GetEvent
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).GetKey
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetOffset
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetRecordedUnixNanos
	var _ func(*gestav1.RecordedEvent) uint64 = (*gestav1.RecordedEvent).GetRevision
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).GetTopic
	var _ func(*gestav1.RecordedEvent) = (*gestav1.RecordedEvent).ProtoMessage
	var _ func(*gestav1.RecordedEvent) protoreflect.Message = (*gestav1.RecordedEvent).ProtoReflect
	var _ func(*gestav1.RecordedEvent) = (*gestav1.RecordedEvent).Reset
	var _ func(*gestav1.RecordedEvent) string = (*gestav1.RecordedEvent).String
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.ClusterServer) = gestav1.RegisterClusterServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.CursorsServer) = gestav1.RegisterCursorsServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.EntitiesServer) = gestav1.RegisterEntitiesServer
}

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.LogServer) = gestav1.RegisterLogServer }

func _() { var _ func(s grpc.ServiceRegistrar, srv gestav1.NodeServer) = gestav1.RegisterNodeServer }

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.RuntimeServer) = gestav1.RegisterRuntimeServer
}

func _() {
	var _ func(s grpc.ServiceRegistrar, srv gestav1.TopicsServer) = gestav1.RegisterTopicsServer
}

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

func _(v *gestav1.SendCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ **gestav1.Payload = &v.Payload
	var _ *uint64 = &v.AtUnixNanos
	var _ *map[string]string = &v.Metadata
	var _ func(*gestav1.SendCommand) ([]byte, []int) = (*gestav1.SendCommand).Descriptor
	var _ func(*gestav1.SendCommand) uint64 = (*gestav1.SendCommand).GetAtUnixNanos
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetCommand
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetKey
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).GetKind
	var _ func(*gestav1.SendCommand) map[string]string = (*gestav1.SendCommand).GetMetadata
	var _ func(*gestav1.SendCommand) *gestav1.Payload = (*gestav1.SendCommand).GetPayload
	var _ func(*gestav1.SendCommand) = (*gestav1.SendCommand).ProtoMessage
	var _ func(*gestav1.SendCommand) protoreflect.Message = (*gestav1.SendCommand).ProtoReflect
	var _ func(*gestav1.SendCommand) = (*gestav1.SendCommand).Reset
	var _ func(*gestav1.SendCommand) string = (*gestav1.SendCommand).String
}

func _(v *gestav1.ServerFrame) {
	var _ **gestav1.Welcome = &v.Welcome
	var _ *[]*gestav1.Evict = &v.Evicts
	var _ *[]*gestav1.Task = &v.Tasks
	var _ *[]*gestav1.Fault = &v.Faults
	var _ **gestav1.Drain = &v.Drain
	var _ func(*gestav1.ServerFrame) ([]byte, []int) = (*gestav1.ServerFrame).Descriptor
	var _ func(*gestav1.ServerFrame) *gestav1.Drain = (*gestav1.ServerFrame).GetDrain
	var _ func(*gestav1.ServerFrame) []*gestav1.Evict = (*gestav1.ServerFrame).GetEvicts
	var _ func(*gestav1.ServerFrame) []*gestav1.Fault = (*gestav1.ServerFrame).GetFaults
	var _ func(*gestav1.ServerFrame) []*gestav1.Task = (*gestav1.ServerFrame).GetTasks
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
	var _ func(*gestav1.SetCursorResponse) ([]byte, []int) = (*gestav1.SetCursorResponse).Descriptor
	var _ func(*gestav1.SetCursorResponse) *gestav1.Cursor = (*gestav1.SetCursorResponse).GetCursor
	var _ func(*gestav1.SetCursorResponse) = (*gestav1.SetCursorResponse).ProtoMessage
	var _ func(*gestav1.SetCursorResponse) protoreflect.Message = (*gestav1.SetCursorResponse).ProtoReflect
	var _ func(*gestav1.SetCursorResponse) = (*gestav1.SetCursorResponse).Reset
	var _ func(*gestav1.SetCursorResponse) string = (*gestav1.SetCursorResponse).String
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
	var _ func(*gestav1.ShardStatus) ([]byte, []int) = (*gestav1.ShardStatus).Descriptor
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetAppliedIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetCommitIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetHistory
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetIndexBytes
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLastIndex
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLastOffset
	var _ func(*gestav1.ShardStatus) string = (*gestav1.ShardStatus).GetLeader
	var _ func(*gestav1.ShardStatus) uint64 = (*gestav1.ShardStatus).GetLogBytes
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

func _(v *gestav1.StateRequest) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ = &v.Moment
	var _ *bool = &v.AsJson
	var _ func(*gestav1.StateRequest) ([]byte, []int) = (*gestav1.StateRequest).Descriptor
	var _ func(*gestav1.StateRequest) bool = (*gestav1.StateRequest).GetAsJson
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetAt
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetKey
	var _ func(*gestav1.StateRequest) string = (*gestav1.StateRequest).GetKind
	var _ = (*gestav1.StateRequest).GetMoment
	var _ func(*gestav1.StateRequest) uint64 = (*gestav1.StateRequest).GetRevision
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
	var _ func(*gestav1.StateResponse) ([]byte, []int) = (*gestav1.StateResponse).Descriptor
	var _ func(*gestav1.StateResponse) string = (*gestav1.StateResponse).GetPosition
	var _ func(*gestav1.StateResponse) uint64 = (*gestav1.StateResponse).GetRevision
	var _ func(*gestav1.StateResponse) *gestav1.EntityState = (*gestav1.StateResponse).GetState
	var _ func(*gestav1.StateResponse) = (*gestav1.StateResponse).ProtoMessage
	var _ func(*gestav1.StateResponse) protoreflect.Message = (*gestav1.StateResponse).ProtoReflect
	var _ func(*gestav1.StateResponse) = (*gestav1.StateResponse).Reset
	var _ func(*gestav1.StateResponse) string = (*gestav1.StateResponse).String
}

func _(v *gestav1.StateType) {
	var _ *string = &v.Name
	var _ *uint32 = &v.Version
	var _ *[]uint32 = &v.Reads
	var _ func(*gestav1.StateType) ([]byte, []int) = (*gestav1.StateType).Descriptor
	var _ func(*gestav1.StateType) string = (*gestav1.StateType).GetName
	var _ func(*gestav1.StateType) []uint32 = (*gestav1.StateType).GetReads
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
	var _ *[]*gestav1.ShardStatus = &v.Shards
	var _ *uint32 = &v.Topics
	var _ func(*gestav1.StatusResponse) ([]byte, []int) = (*gestav1.StatusResponse).Descriptor
	var _ func(*gestav1.StatusResponse) string = (*gestav1.StatusResponse).GetClusterId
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
	var _ func(*gestav1.StreamAppend) ([]byte, []int) = (*gestav1.StreamAppend).Descriptor
	var _ func(*gestav1.StreamAppend) []*gestav1.Event = (*gestav1.StreamAppend).GetEvents
	var _ func(*gestav1.StreamAppend) *gestav1.Expectation = (*gestav1.StreamAppend).GetExpectation
	var _ func(*gestav1.StreamAppend) string = (*gestav1.StreamAppend).GetKey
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
	var _ func(*gestav1.Task) ([]byte, []int) = (*gestav1.Task).Descriptor
	var _ func(*gestav1.Task) gestav1.TaskBase = (*gestav1.Task).GetBase
	var _ func(*gestav1.Task) *gestav1.EntityState = (*gestav1.Task).GetCarried
	var _ func(*gestav1.Task) []*gestav1.Command = (*gestav1.Task).GetCommands
	var _ func(*gestav1.Task) []*gestav1.RecordedEvent = (*gestav1.Task).GetEvents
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
	var _ *uint64 = &v.Events
	var _ *[]uint32 = &v.Partitions
	var _ func(*gestav1.Topic) ([]byte, []int) = (*gestav1.Topic).Descriptor
	var _ func(*gestav1.Topic) *timestamppb.Timestamp = (*gestav1.Topic).GetCreated
	var _ func(*gestav1.Topic) uint64 = (*gestav1.Topic).GetEvents
	var _ func(*gestav1.Topic) string = (*gestav1.Topic).GetName
	var _ func(*gestav1.Topic) []uint32 = (*gestav1.Topic).GetPartitions
	var _ func(*gestav1.Topic) uint32 = (*gestav1.Topic).GetShard
	var _ func(*gestav1.Topic) = (*gestav1.Topic).ProtoMessage
	var _ func(*gestav1.Topic) protoreflect.Message = (*gestav1.Topic).ProtoReflect
	var _ func(*gestav1.Topic) = (*gestav1.Topic).Reset
	var _ func(*gestav1.Topic) string = (*gestav1.Topic).String
}

func _(v *gestav1.TopicsClient) {
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.CountsRequest, ...grpc.CallOption) (*gestav1.CountsResponse, error) = gestav1.TopicsClient.Counts
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.CreateTopicRequest, ...grpc.CallOption) (*gestav1.CreateTopicResponse, error) = gestav1.TopicsClient.CreateTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.DeleteTopicRequest, ...grpc.CallOption) (*gestav1.DeleteTopicResponse, error) = gestav1.TopicsClient.DeleteTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.GetTopicRequest, ...grpc.CallOption) (*gestav1.GetTopicResponse, error) = gestav1.TopicsClient.GetTopic
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ListStreamsRequest, ...grpc.CallOption) (*gestav1.ListStreamsResponse, error) = gestav1.TopicsClient.ListStreams
	var _ func(gestav1.TopicsClient, context.Context, *gestav1.ListTopicsRequest, ...grpc.CallOption) (*gestav1.ListTopicsResponse, error) = gestav1.TopicsClient.ListTopics
}

func _(v *gestav1.TopicsServer) {
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.CountsRequest) (*gestav1.CountsResponse, error) = gestav1.TopicsServer.Counts
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) = gestav1.TopicsServer.CreateTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.DeleteTopicRequest) (*gestav1.DeleteTopicResponse, error) = gestav1.TopicsServer.DeleteTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) = gestav1.TopicsServer.GetTopic
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ListStreamsRequest) (*gestav1.ListStreamsResponse, error) = gestav1.TopicsServer.ListStreams
	var _ func(gestav1.TopicsServer, context.Context, *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) = gestav1.TopicsServer.ListTopics
}

const _ = gestav1.Topics_Counts_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_Counts_FullMethodName changed`, gestav1.Topics_Counts_FullMethodName == "/gesta.v1.Topics/Counts": ``}

const _ = gestav1.Topics_CreateTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_CreateTopic_FullMethodName changed`, gestav1.Topics_CreateTopic_FullMethodName == "/gesta.v1.Topics/CreateTopic": ``}

const _ = gestav1.Topics_DeleteTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_DeleteTopic_FullMethodName changed`, gestav1.Topics_DeleteTopic_FullMethodName == "/gesta.v1.Topics/DeleteTopic": ``}

const _ = gestav1.Topics_GetTopic_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_GetTopic_FullMethodName changed`, gestav1.Topics_GetTopic_FullMethodName == "/gesta.v1.Topics/GetTopic": ``}

const _ = gestav1.Topics_ListStreams_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ListStreams_FullMethodName changed`, gestav1.Topics_ListStreams_FullMethodName == "/gesta.v1.Topics/ListStreams": ``}

const _ = gestav1.Topics_ListTopics_FullMethodName

var _ = map[bool]string{false: `the value of gestav1.Topics_ListTopics_FullMethodName changed`, gestav1.Topics_ListTopics_FullMethodName == "/gesta.v1.Topics/ListTopics": ``}

var _ *grpc.ServiceDesc = &gestav1.Topics_ServiceDesc

func _(v *gestav1.UnimplementedClusterServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterAddRequest) (*gestav1.ClusterAddResponse, error) = gestav1.UnimplementedClusterServer.Add
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.AddShardRequest) (*gestav1.AddShardResponse, error) = gestav1.UnimplementedClusterServer.AddShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterDrainRequest) (*gestav1.ClusterDrainResponse, error) = gestav1.UnimplementedClusterServer.Drain
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ListShardsRequest) (*gestav1.ListShardsResponse, error) = gestav1.UnimplementedClusterServer.ListShards
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.MoveShardRequest) (*gestav1.MoveShardResponse, error) = gestav1.UnimplementedClusterServer.MoveShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterRemoveRequest) (*gestav1.ClusterRemoveResponse, error) = gestav1.UnimplementedClusterServer.Remove
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ReplicateShardRequest) (*gestav1.ReplicateShardResponse, error) = gestav1.UnimplementedClusterServer.ReplicateShard
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) = gestav1.UnimplementedClusterServer.Status
	var _ func(gestav1.UnimplementedClusterServer, context.Context, *gestav1.ClusterTransferRequest) (*gestav1.ClusterTransferResponse, error) = gestav1.UnimplementedClusterServer.Transfer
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
}

func _(v *gestav1.UnimplementedLogServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedLogServer, context.Context, *gestav1.AppendRequest) (*gestav1.AppendResponse, error) = gestav1.UnimplementedLogServer.Append
	var _ func(gestav1.UnimplementedLogServer, grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse]) error = gestav1.UnimplementedLogServer.AppendStream
	var _ func(gestav1.UnimplementedLogServer, context.Context, *gestav1.HeadRequest) (*gestav1.HeadResponse, error) = gestav1.UnimplementedLogServer.Head
	var _ func(gestav1.UnimplementedLogServer, *gestav1.ReadRequest, grpc.ServerStreamingServer[gestav1.ReadResponse]) error = gestav1.UnimplementedLogServer.Read
}

func _(v *gestav1.UnimplementedNodeServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedNodeServer, context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) = gestav1.UnimplementedNodeServer.Status
}

func _(v *gestav1.UnimplementedRuntimeServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedRuntimeServer, grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error = gestav1.UnimplementedRuntimeServer.Attach
}

func _(v *gestav1.UnimplementedTopicsServer) {
	_ = *v == *v
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.CountsRequest) (*gestav1.CountsResponse, error) = gestav1.UnimplementedTopicsServer.Counts
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) = gestav1.UnimplementedTopicsServer.CreateTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.DeleteTopicRequest) (*gestav1.DeleteTopicResponse, error) = gestav1.UnimplementedTopicsServer.DeleteTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) = gestav1.UnimplementedTopicsServer.GetTopic
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ListStreamsRequest) (*gestav1.ListStreamsResponse, error) = gestav1.UnimplementedTopicsServer.ListStreams
	var _ func(gestav1.UnimplementedTopicsServer, context.Context, *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) = gestav1.UnimplementedTopicsServer.ListTopics
}

func _(v *gestav1.UnsafeClusterServer) {
}

func _(v *gestav1.UnsafeCursorsServer) {
}

func _(v *gestav1.UnsafeEntitiesServer) {
}

func _(v *gestav1.UnsafeLogServer) {
}

func _(v *gestav1.UnsafeNodeServer) {
}

func _(v *gestav1.UnsafeRuntimeServer) {
}

func _(v *gestav1.UnsafeTopicsServer) {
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
