// Code generated from github.com/gesta-db/gesta/client as it was released. DO NOT EDIT.

package api

import (
	context "context"
	tls "crypto/tls"
	sql "database/sql"
	json "encoding/json"
	eventwire "github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	handling "github.com/gesta-db/gesta/api/handling"
	client "github.com/gesta-db/gesta/client"
	grpc "google.golang.org/grpc"
	connectivity "google.golang.org/grpc/connectivity"
	iter "iter"
	slog "log/slog"
	net "net"
	time "time"
)

func _(v *client.AbandonedActions) {
	var _ *uint64 = &v.Abandoned
	var _ *uint64 = &v.Skipped
	_ = *v == *v
}

func _(v *client.About) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	var _ *string = &v.ID
	var _ *uint64 = &v.Revision
	var _ *map[string]string = &v.Metadata
	var _ *time.Time = &v.Received
}

func _(v *client.AccessStatus) {
	var _ *bool = &v.Closed
	var _ *time.Time = &v.Changed
	var _ *[]client.Refusal = &v.Refusals
	var _ *uint64 = &v.MoreRefusals
	var _ *[]client.Block = &v.Blocks
	var _ *[]string = &v.Obstacles
	var _ *[]string = &v.SilentNodes
	var _ *[]client.AccessWarning = &v.Warnings
}

func _(v *client.AccessWarning) {
	var _ *string = &v.Rule
	var _ *[]string = &v.Subjects
	var _ *[]string = &v.Actions
	var _ *string = &v.Message
	var _ *string = &v.Remedy
}

func _(v *client.Action) {
	var _ func(client.Action, string) client.Action = client.Action.OnFailure
	var _ func(client.Action, string, string) client.Action = client.Action.To
	var _ func(client.Action, string, string) client.Action = client.Action.With
}

func _(v *client.ActionCommand) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *string = &v.ContentType
	var _ *json.RawMessage = &v.Payload
	var _ *[]byte = &v.PayloadBytes
	var _ *string = &v.OnFailure
}

func _() { var _ *handling.ActionFailure = (*client.ActionFailure)(nil) }

func _(v *client.ActionFilter) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.TargetKind
	var _ *string = &v.Command
	var _ *bool = &v.Parked
	_ = *v == *v
}

func _(v *client.ActionList) {
	var _ *[]client.PendingAction = &v.Actions
	var _ *bool = &v.Truncated
}

func _(v *client.ActionQuery) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *uint32 = &v.Limit
	_ = *v == *v
}

func _() { var _ func() client.Expect = client.Any }

func _(v *client.Append) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *client.Expect = &v.Expect
	var _ *[]client.Event = &v.Events
	var _ *uint64 = &v.FirstRevision
	var _ *[]client.EntityState = &v.States
}

func _(v *client.AppendCondition) {
	var _ *string = &v.Topic
	var _ *client.EventQuery = &v.FailIfEventsMatch
	var _ *string = &v.After
}

func _(v *client.AppendOption) {
}

func _(v *client.ApplyOption) {
}

func _() { var _ func() client.ApplyOption = client.AtOnce }

func _() { var _ func(point string) client.StateOption = client.AtPoint }

func _() { var _ func(n uint64) client.StateOption = client.AtRevision }

func _(v *client.Attach) {
	*v = client.Attach((func(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error))(*v))
}

func _(v *client.AttachedHandler) {
	var _ *string = &v.Node
	var _ *string = &v.Service
	var _ *string = &v.Process
	var _ *string = &v.Build
	var _ *[]string = &v.Commands
	var _ *string = &v.State
	var _ **uint32 = &v.StateVersion
	var _ *[]uint32 = &v.StateReads
	var _ *[]client.DeclaredEvent = &v.Events
}

func _() { var _ func(files ...client.Declarations) client.ApplyOption = client.Attachments }

func _(v *client.BackupShard) {
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.Offset
	var _ *time.Time = &v.Watermark
	var _ *uint64 = &v.PendingBytes
	var _ *string = &v.Error
	_ = *v == *v
}

func _(v *client.BackupStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Location
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *string = &v.Timeline
	var _ *time.Time = &v.RecoveryPoint
	var _ *time.Time = &v.Oldest
	var _ *uint32 = &v.Gaps
	var _ *time.Time = &v.Verified
	var _ *uint64 = &v.StoredBytes
	var _ *uint64 = &v.PendingBytes
	var _ *uint32 = &v.FailedDeletions
	var _ *uint32 = &v.DamagedObjects
	var _ *[]client.BackupShard = &v.Shards
}

func _(v *client.BackupTimeline) {
	var _ *string = &v.ID
	var _ *bool = &v.Current
	var _ *[]client.RestorableRange = &v.Ranges
	var _ *[]client.RestorePoint = &v.Points
	var _ *uint64 = &v.StoredBytes
}

func _(v *client.BackupVerification) {
	var _ *string = &v.State
	var _ *uint64 = &v.ReadBytes
	var _ *uint64 = &v.TotalBytes
	var _ *[]client.DamagedObject = &v.Damaged
}

func _(v *client.Batch) {
	var _ *[]*client.Recorded = &v.Events
	var _ *string = &v.Position
}

func _(v *client.Block) {
	var _ *string = &v.Subject
	var _ *time.Time = &v.Time
	var _ *string = &v.Actor
	_ = *v == *v
}

func _() { var _ *eventwire.Caller = (*client.Caller)(nil) }

func _() { var _ func(name string) client.Action = client.Cancel }

func _() {
	var _ func(certFile string, keyFile string) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) = client.CertificateFiles
}

func _(v *client.Client) {
	var _ func(*client.Client, context.Context, string, string, string) error = (*client.Client).AbandonAction
	var _ func(*client.Client, context.Context, client.ActionFilter, bool) (client.AbandonedActions, error) = (*client.Client).AbandonActions
	var _ func(*client.Client, context.Context, time.Duration) (client.AccessStatus, error) = (*client.Client).Access
	var _ func(*client.Client, context.Context, string, string) error = (*client.Client).AddNode
	var _ func(*client.Client, context.Context, uint32) (client.Shard, error) = (*client.Client).AddShard
	var _ func(*client.Client, context.Context, time.Duration) (time.Time, error) = (*client.Client).AdvanceTime
	var _ func(*client.Client, context.Context, client.Append, ...client.AppendOption) (client.Result, error) = (*client.Client).Append
	var _ func(*client.Client, context.Context, []client.Declarations, ...client.ApplyOption) ([]client.ResourceEffect, uint64, error) = (*client.Client).Apply
	var _ func(*client.Client, context.Context, string) ([]client.BackupTimeline, error) = (*client.Client).BackupTimelines
	var _ func(*client.Client, context.Context, string) ([]client.BackupStatus, error) = (*client.Client).Backups
	var _ func(*client.Client, context.Context, string) (silent []string, err error) = (*client.Client).BlockSubject
	var _ func(*client.Client, context.Context, string) error = (*client.Client).CancelRebuild
	var _ func(*client.Client, context.Context, uint32) (from string, to string, err error) = (*client.Client).CancelShardMove
	var _ func(*client.Client, context.Context, string, string, string) error = (*client.Client).CancelTimer
	var _ func(*client.Client, context.Context, client.TimerFilter, bool) (canceled uint64, err error) = (*client.Client).CancelTimers
	var _ func(*client.Client, context.Context, string, string, string, ...string) (client.Permission, error) = (*client.Client).CheckAccess
	var _ func(*client.Client, context.Context, *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) = (*client.Client).CheckBuild
	var _ func(*client.Client, context.Context, *gestav1.CheckEventsRequest) (*gestav1.CheckEventsResponse, error) = (*client.Client).CheckEvents
	var _ func(*client.Client, context.Context, string, string) (events uint64, violations []client.SchemaViolation, next string, err error) = (*client.Client).CheckSchema
	var _ func(*client.Client, context.Context, *gestav1.CheckStartRequest) (*gestav1.CheckStartResponse, error) = (*client.Client).CheckStart
	var _ func(*client.Client) error = (*client.Client).Close
	var _ func(*client.Client, context.Context, time.Duration, bool) (silent []string, err error) = (*client.Client).CloseAccess
	var _ func(*client.Client, context.Context) (client.ClusterStatus, error) = (*client.Client).Cluster
	var _ func(*client.Client, context.Context, []client.Append, ...client.AppendOption) (client.Result, error) = (*client.Client).Commit
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ConfirmSourceExclusions
	var _ func(*client.Client, context.Context, string) (all []client.ConstraintStatus, err error) = (*client.Client).Constraints
	var _ func(*client.Client, context.Context, string, func(context.Context, *client.Delivery) error, client.SubscribeOptions) error = (*client.Client).Consume
	var _ func(*client.Client, context.Context, string, client.CountsOptions) (client.Counts, error) = (*client.Client).Counts
	var _ func(*client.Client, context.Context, string, string) (client.RestorePoint, error) = (*client.Client).CreateRestorePoint
	var _ func(*client.Client, context.Context, string, time.Duration) (client.NewToken, error) = (*client.Client).CreateToken
	var _ func(*client.Client, context.Context, string, ...client.TopicOption) (client.Topic, error) = (*client.Client).CreateTopic
	var _ func(*client.Client, context.Context, string) (client.Cursor, error) = (*client.Client).Cursor
	var _ func(*client.Client, context.Context, string) iter.Seq2[client.Cursor, error] = (*client.Client).Cursors
	var _ func(*client.Client, context.Context, string, client.EventQuery, func(past []client.Recorded) ([]client.Append, error), ...client.AppendOption) (client.Result, error) = (*client.Client).Decide
	var _ func(*client.Client, context.Context, string, string) error = (*client.Client).DeleteBackupTimeline
	var _ func(*client.Client, context.Context, string) error = (*client.Client).DeleteCursor
	var _ func(*client.Client, context.Context, client.Deletion) (client.Outcome, error) = (*client.Client).DeleteEntity
	var _ func(*client.Client, context.Context, string, string, ...client.ApplyOption) error = (*client.Client).DeleteResource
	var _ func(*client.Client, context.Context, string, string) error = (*client.Client).DeleteRestorePoint
	var _ func(*client.Client, context.Context, string, string, bool) (client.Erasure, error) = (*client.Client).DeleteStream
	var _ func(*client.Client, context.Context, string) error = (*client.Client).DeleteTopic
	var _ func(*client.Client, context.Context, string, bool) (client.DeletedTopic, error) = (*client.Client).DeleteTopicWithEvents
	var _ func(*client.Client, context.Context, string) (all []client.DescribedEvent, err error) = (*client.Client).DescribedEvents
	var _ func(*client.Client, context.Context) (silent []string, err error) = (*client.Client).DisableAccessControl
	var _ func(*client.Client, context.Context, string, bool) error = (*client.Client).DrainNode
	var _ func(*client.Client, context.Context, time.Duration, bool) (silent []string, err error) = (*client.Client).EnableAccessControl
	var _ func(*client.Client, context.Context, string) ([]client.ResourceEffect, error) = (*client.Client).EnsureResources
	var _ func(*client.Client, context.Context, string, []string, client.EraseOptions) ([]client.Erasure, error) = (*client.Client).Erase
	var _ func(*client.Client, context.Context, string, string, client.EraseOwnerOptions) (client.OwnerErasure, error) = (*client.Client).EraseOwner
	var _ func(*client.Client, context.Context, string, ...string) iter.Seq2[client.Erasure, error] = (*client.Client).Erasures
	var _ func(*client.Client, context.Context, client.Command) (client.Outcome, error) = (*client.Client).Execute
	var _ func(*client.Client, context.Context, string, string, string) error = (*client.Client).FireTimer
	var _ func(*client.Client, context.Context, string) (client.SubscriptionRebuild, error) = (*client.Client).ForceRebuildSubscription
	var _ func(*client.Client, context.Context, string, string) (client.Head, error) = (*client.Client).Head
	var _ func(*client.Client, context.Context, string) (kinds []client.ServedKind, unreachable []string, err error) = (*client.Client).Kinds
	var _ func(*client.Client, context.Context, *gestav1.LoadRequest) (*gestav1.LoadResponse, error) = (*client.Client).LoadTask
	var _ func(*client.Client, context.Context, uint32, string, string) error = (*client.Client).MoveShard
	var _ func(*client.Client, context.Context, string) ([]client.NodeDependent, error) = (*client.Client).NodeDependents
	var _ func(*client.Client, context.Context) (silent []string, err error) = (*client.Client).OpenAccess
	var _ func(*client.Client, context.Context, string, string) (client.OwnerErasure, error) = (*client.Client).OwnerErasure
	var _ func(*client.Client, context.Context, string) error = (*client.Client).PauseBackup
	var _ func(*client.Client, context.Context, string, uint32) error = (*client.Client).PauseLane
	var _ func(*client.Client, context.Context, string, bool) error = (*client.Client).PauseSource
	var _ func(*client.Client, context.Context, string) error = (*client.Client).PauseSubscription
	var _ func(*client.Client, context.Context) error = (*client.Client).PauseTimers
	var _ func(*client.Client, context.Context, string) error = (*client.Client).PauseWithoutPolicy
	var _ func(*client.Client, any) (client.Payload, error) = (*client.Client).PayloadOf
	var _ func(*client.Client, context.Context, client.ActionQuery) (client.ActionList, error) = (*client.Client).PendingActions
	var _ func(*client.Client, context.Context, string, string) (client.DeletionPlan, error) = (*client.Client).PlanResourceDeletion
	var _ func(*client.Client, context.Context) ([]client.Problem, error) = (*client.Client).Problems
	var _ func(*client.Client, context.Context, client.Scope, client.Projection, client.ReadOptions) error = (*client.Client).Project
	var _ func(*client.Client, context.Context, client.Query) (*client.QueryResult, error) = (*client.Client).Query
	var _ func(*client.Client, context.Context, client.Query) iter.Seq2[*client.QueryResult, error] = (*client.Client).QueryBatches
	var _ func(*client.Client, context.Context, client.Scope, client.ReadOptions) *client.Reader = (*client.Client).Read
	var _ func(*client.Client, context.Context, string, bool) (client.SubscriptionRebuild, error) = (*client.Client).RebuildSubscription
	var _ func(*client.Client, context.Context, string) error = (*client.Client).RebuildView
	var _ func(*client.Client, context.Context, *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) = (*client.Client).RecordImport
	var _ func(*client.Client, context.Context, string) error = (*client.Client).RemoveLostNode
	var _ func(*client.Client, context.Context, string) error = (*client.Client).RemoveNode
	var _ func(*client.Client, context.Context, string, string, string) error = (*client.Client).ReplaySubscription
	var _ func(*client.Client, context.Context, uint32, uint32) (client.Shard, error) = (*client.Client).ReplicateShard
	var _ func(*client.Client, context.Context, string, string) (client.Resource, error) = (*client.Client).Resource
	var _ func(*client.Client, context.Context, string) ([]byte, error) = (*client.Client).ResourceSchema
	var _ func(*client.Client, context.Context, string, string) ([]client.ResourceVersion, error) = (*client.Client).ResourceVersions
	var _ func(*client.Client, context.Context, string) ([]client.Resource, uint64, error) = (*client.Client).Resources
	var _ func(*client.Client, context.Context, string, client.SubscriptionRestart) (events uint64, err error) = (*client.Client).RestartSubscription
	var _ func(*client.Client, context.Context, string, bool) error = (*client.Client).ResumeBackup
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ResumeFromFork
	var _ func(*client.Client, context.Context, string, uint32) error = (*client.Client).ResumeLane
	var _ func(*client.Client, context.Context, string) (resumed []string, err error) = (*client.Client).ResumeRetention
	var _ func(*client.Client, context.Context, string, bool) error = (*client.Client).ResumeSource
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ResumeSubscription
	var _ func(*client.Client, context.Context) error = (*client.Client).ResumeTimers
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ResumeWithPolicy
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ResumeWithoutPolicy
	var _ func(*client.Client, context.Context, string) error = (*client.Client).ResyncSource
	var _ func(*client.Client, context.Context, string) (silent []string, rules []string, err error) = (*client.Client).RevokeToken
	var _ func(*client.Client, context.Context, string, string, uint64, ...client.ApplyOption) (client.ResourceEffect, uint64, error) = (*client.Client).RollbackResource
	var _ func(*client.Client, context.Context, string, time.Duration, time.Duration) (client.NewToken, error) = (*client.Client).RotateToken
	var _ func(*client.Client, context.Context, string) ([]client.SchemaStatus, error) = (*client.Client).Schemas
	var _ func(*client.Client, context.Context, client.Service) error = (*client.Client).Serve
	var _ func(*client.Client, context.Context, string, string, ...client.CursorOption) (client.Cursor, error) = (*client.Client).SetCursor
	var _ func(*client.Client, context.Context) ([]client.Shard, error) = (*client.Client).Shards
	var _ func(*client.Client, context.Context, string, string, string, uint64) error = (*client.Client).SkipEvent
	var _ func(*client.Client, context.Context, string, uint32) error = (*client.Client).SkipFailing
	var _ func(*client.Client, context.Context, string) ([]client.SourceStatus, error) = (*client.Client).Sources
	var _ func(*client.Client, context.Context, []client.Append, ...client.AppendOption) *client.Pending = (*client.Client).Start
	var _ func(*client.Client, context.Context, client.Service) (stop func(), err error) = (*client.Client).StartServing
	var _ func(*client.Client, context.Context, string, string, ...client.StateOption) (client.StateResult, error) = (*client.Client).State
	var _ func(*client.Client, context.Context) (client.Status, error) = (*client.Client).Status
	var _ func(*client.Client, context.Context, string, string) iter.Seq2[client.Stream, error] = (*client.Client).Streams
	var _ func(*client.Client, context.Context, string, func(context.Context, *client.Delivery) error, client.SubscribeOptions) error = (*client.Client).Subscribe
	var _ func(*client.Client, context.Context, string) ([]client.SubscriptionLane, error) = (*client.Client).SubscriptionLanes
	var _ func(*client.Client, context.Context) ([]client.Table, error) = (*client.Client).Tables
	var _ func(*client.Client, context.Context, client.TimerQuery) (client.TimerList, error) = (*client.Client).Timers
	var _ func(*client.Client, context.Context) ([]client.IssuedToken, error) = (*client.Client).Tokens
	var _ func(*client.Client, context.Context, string) (client.Topic, error) = (*client.Client).Topic
	var _ func(*client.Client, context.Context, string) iter.Seq2[client.Topic, error] = (*client.Client).Topics
	var _ func(*client.Client, context.Context, client.Transaction) (client.TransactionResult, error) = (*client.Client).Transact
	var _ func(*client.Client, context.Context, uint32, string) error = (*client.Client).TransferShard
	var _ func(*client.Client, context.Context, string) error = (*client.Client).UnblockSubject
	var _ func(*client.Client, context.Context, string, func(client.BackupVerification)) (client.BackupVerification, error) = (*client.Client).VerifyBackup
	var _ func(*client.Client, context.Context, string, client.VerifyOptions) (client.Verification, error) = (*client.Client).VerifySubscription
	var _ func(*client.Client, context.Context, string) (views []client.ViewStatus, unreachable []string, err error) = (*client.Client).Views
	var _ func(*client.Client, context.Context, string, string, func(client.StateResult) (bool, error)) (client.StateResult, error) = (*client.Client).WaitForState
	var _ func(*client.Client, context.Context, string, string) error = (*client.Client).WaitForSubscription
	var _ func(*client.Client, context.Context, string, string, ...client.StreamID) error = (*client.Client).WaitForWrite
	var _ func(*client.Client, context.Context, client.Query) iter.Seq2[*client.QueryResult, error] = (*client.Client).Watch
	var _ func(*client.Client, context.Context) (client.Self, error) = (*client.Client).WhoAmI
}

func _() { var _ func(r *client.Recorded) *client.Recorded = client.Clone }

func _(v *client.ClusterGroup) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.Leader
	var _ *[]string = &v.Voters
	var _ *[]string = &v.Learners
	var _ *int = &v.Tolerates
	var _ *bool = &v.Settled
}

func _(v *client.ClusterNode) {
	var _ *string = &v.NodeID
	var _ *string = &v.Zone
	var _ *string = &v.Version
	var _ *string = &v.GRPCAddress
	var _ *string = &v.HTTPAddress
	var _ *string = &v.PeerAddress
	var _ *string = &v.State
	var _ *[]string = &v.Reasons
	var _ *time.Time = &v.Joined
	var _ *time.Time = &v.Started
	var _ *time.Time = &v.Heard
	var _ *bool = &v.Connected
	var _ *time.Duration = &v.RoundTrip
	var _ *time.Duration = &v.ClockOffset
	var _ *uint64 = &v.DiskFreeBytes
	var _ *uint64 = &v.DiskFloorBytes
	var _ *uint64 = &v.MemoryBytes
	var _ *float64 = &v.AppendsPerSecond
	var _ *float64 = &v.Processors
	var _ *[]client.ClusterReplica = &v.Replicas
	var _ *uint32 = &v.Feature
}

func _(v *client.ClusterReplica) {
	var _ *uint32 = &v.Shard
	var _ *string = &v.Role
	var _ *uint64 = &v.Term
	var _ *uint64 = &v.Applied
	var _ *uint64 = &v.Lag
	var _ *string = &v.Stopped
	var _ *string = &v.Leader
	_ = *v == *v
}

func _(v *client.ClusterStatus) {
	var _ *string = &v.ClusterID
	var _ *string = &v.NodeID
	var _ *uint32 = &v.Feature
	var _ *[]client.ClusterNode = &v.Nodes
	var _ *[]client.ExpectedNode = &v.Expected
	var _ *[]client.ClusterGroup = &v.Groups
	var _ *int = &v.Tolerates
}

func _(v *client.Code) {
	*v = client.Code((string)(*v))
	_ = *v == *v
}

const _ client.Code = client.CodeBusy

var _ = map[bool]string{false: `the value of client.CodeBusy changed`, client.CodeBusy == "busy": ``}

const _ client.Code = client.CodeConflict

var _ = map[bool]string{false: `the value of client.CodeConflict changed`, client.CodeConflict == "conflict": ``}

const _ client.Code = client.CodeCorrupt

var _ = map[bool]string{false: `the value of client.CodeCorrupt changed`, client.CodeCorrupt == "corrupt": ``}

const _ client.Code = client.CodeExists

var _ = map[bool]string{false: `the value of client.CodeExists changed`, client.CodeExists == "exists": ``}

const _ client.Code = client.CodeForbidden

var _ = map[bool]string{false: `the value of client.CodeForbidden changed`, client.CodeForbidden == "forbidden": ``}

const _ client.Code = client.CodeGone

var _ = map[bool]string{false: `the value of client.CodeGone changed`, client.CodeGone == "gone": ``}

const _ client.Code = client.CodeInternal

var _ = map[bool]string{false: `the value of client.CodeInternal changed`, client.CodeInternal == "internal": ``}

const _ client.Code = client.CodeInvalid

var _ = map[bool]string{false: `the value of client.CodeInvalid changed`, client.CodeInvalid == "invalid": ``}

const _ client.Code = client.CodeNoLeader

var _ = map[bool]string{false: `the value of client.CodeNoLeader changed`, client.CodeNoLeader == "no_leader": ``}

const _ client.Code = client.CodeNoSpace

var _ = map[bool]string{false: `the value of client.CodeNoSpace changed`, client.CodeNoSpace == "no_space": ``}

const _ client.Code = client.CodeNotFound

var _ = map[bool]string{false: `the value of client.CodeNotFound changed`, client.CodeNotFound == "not_found": ``}

func _() { var _ func(err error) client.Code = client.CodeOf }

const _ client.Code = client.CodeRejected

var _ = map[bool]string{false: `the value of client.CodeRejected changed`, client.CodeRejected == "rejected": ``}

const _ client.Code = client.CodeTooLarge

var _ = map[bool]string{false: `the value of client.CodeTooLarge changed`, client.CodeTooLarge == "too_large": ``}

const _ client.Code = client.CodeTrimmed

var _ = map[bool]string{false: `the value of client.CodeTrimmed changed`, client.CodeTrimmed == "trimmed": ``}

const _ client.Code = client.CodeUnauthenticated

var _ = map[bool]string{false: `the value of client.CodeUnauthenticated changed`, client.CodeUnauthenticated == "unauthenticated": ``}

const _ client.Code = client.CodeUnavailable

var _ = map[bool]string{false: `the value of client.CodeUnavailable changed`, client.CodeUnavailable == "unavailable": ``}

const _ client.Code = client.CodeUnknownOutcome

var _ = map[bool]string{false: `the value of client.CodeUnknownOutcome changed`, client.CodeUnknownOutcome == "unknown_outcome": ``}

const _ client.Code = client.CodeUnsupported

var _ = map[bool]string{false: `the value of client.CodeUnsupported changed`, client.CodeUnsupported == "unsupported": ``}

func _() { var _ func(topic string) client.TopicOption = client.ColocatedWith }

func _(v *client.Column) {
	var _ *string = &v.Name
	var _ *string = &v.Type
	_ = *v == *v
}

func _(v *client.Command) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *client.Payload = &v.Payload
	var _ *string = &v.ID
	var _ *client.Expect = &v.Expect
	var _ *bool = &v.ReturnState
	var _ *bool = &v.AsJSON
	var _ *map[string]string = &v.Metadata
	var _ *bool = &v.Strict
	var _ **uint32 = &v.StateVersion
}

func _() { var _ func(id string) client.AppendOption = client.CommandID }

func _(v *client.CommandResult) {
	var _ *client.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *int = &v.Events
}

func _[C any](v *client.Commands[C]) {
	*v = client.Commands[C]((map[string]C)(*v))
}

func _() { var _ func(c client.AppendCondition) client.AppendOption = client.Condition }

func _(v *client.ConditionConflict) {
	var _ *int = &v.Condition
	var _ *int = &v.Item
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *string = &v.Type
	var _ *uint64 = &v.Offset
	_ = *v == *v
}

func _() { var _ func(err error) *client.ConditionConflict = client.ConflictOf }

func _(v *client.Conn) {
	var _ func(client.Conn) error = client.Conn.Close
	var _ func(client.Conn) = client.Conn.Connect
	var _ func(client.Conn) connectivity.State = client.Conn.GetState
	var _ func(client.Conn, context.Context, string, any, any, ...grpc.CallOption) error = client.Conn.Invoke
	var _ func(client.Conn, context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) = client.Conn.NewStream
	var _ func(client.Conn) string = client.Conn.Target
}

type ownConn struct{}

var _ client.Conn = ownConn{}

func (ownConn) Close() error                 { panic(`it is only compiled`) }
func (ownConn) Connect()                     { panic(`it is only compiled`) }
func (ownConn) GetState() connectivity.State { panic(`it is only compiled`) }
func (ownConn) Invoke(ctx context.Context, method string, args any, reply any, opts ...grpc.CallOption) error {
	panic(`it is only compiled`)
}
func (ownConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	panic(`it is only compiled`)
}
func (ownConn) Target() string { panic(`it is only compiled`) }

func _(v *client.ConstraintStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *uint64 = &v.CheckedEntities
	var _ *uint64 = &v.FailedEntities
	var _ *[]string = &v.FailedKeys
	var _ *[][]string = &v.Duplicates
	var _ *[]string = &v.Warnings
}

func _(v *client.Counts) {
	var _ *time.Time = &v.From
	var _ *time.Time = &v.To
	var _ *time.Duration = &v.Width
	var _ *[]uint64 = &v.Counts
}

func _(v *client.CountsOptions) {
	var _ *string = &v.From
	var _ *string = &v.To
	var _ *uint32 = &v.Buckets
	_ = *v == *v
}

func _(v *client.Cursor) {
	var _ *string = &v.Name
	var _ *string = &v.Position
	var _ *time.Time = &v.Updated
	_ = *v == *v
}

func _(v *client.CursorOption) {
	*v = client.CursorOption((func(*gestav1.SetCursorRequest))(*v))
}

func _(v *client.DamagedObject) {
	var _ *string = &v.Key
	var _ *string = &v.Problem
	_ = *v == *v
}

func _(v *client.Decimal) {
	*v = client.Decimal((string)(*v))
	_ = *v == *v
}

func _[E any](v *client.Decision[E]) {
	var _ *[]E = &v.Events
	var _ *any = &v.Reply
	var _ *bool = &v.Delete
	var _ *[]client.Action = &v.Actions
}

func _(v *client.Declarations) {
	var _ *string = &v.Name
	var _ *[]byte = &v.Text
}

func _(v *client.DeclaredEvent) {
	var _ *string = &v.Name
	var _ *[]uint32 = &v.Versions
}

const _ = client.DefaultAddr

var _ = map[bool]string{false: `the value of client.DefaultAddr changed`, client.DefaultAddr == "127.0.0.1:7070": ``}

const _ time.Duration = client.DefaultTimeout

var _ = map[bool]string{false: `the value of client.DefaultTimeout changed`, client.DefaultTimeout == 10000000000: ``}

func _(v *client.DeletedTopic) {
	var _ *uint64 = &v.Events
	var _ *[]string = &v.UsedBy
	var _ *bool = &v.Done
	var _ *uint64 = &v.UndeliveredActions
	var _ *bool = &v.UndeliveredActionsIncomplete
}

func _(v *client.Deletion) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.ID
	var _ *client.Expect = &v.Expect
	var _ *map[string]string = &v.Metadata
}

func _(v *client.DeletionPlan) {
	var _ *[]string = &v.Notes
	var _ *[]string = &v.Obstacles
	var _ *uint64 = &v.Change
}

func _(v *client.Delivery) {
	var _ **client.Recorded = &v.Recorded
	var _ **client.EntityState = &v.State
	var _ *int = &v.Failures
	var _ *int64 = &v.Restart
	var _ *bool = &v.Repeated
	var _ *bool = &v.Late
	var _ *string = &v.IdempotencyKey
	_ = *v == *v
}

func _(v *client.DescribedEvent) {
	var _ *string = &v.Type
	var _ *[]uint32 = &v.Versions
	var _ *string = &v.Message
	var _ *[]byte = &v.Descriptors
}

func _(v *client.Difference) {
	var _ *string = &v.Field
	var _ *json.RawMessage = &v.Was
	var _ *json.RawMessage = &v.Now
}

func _() { var _ func() client.ApplyOption = client.DryRun }

func _[S any, C any, E any](v *client.Entity[S, C, E]) {
	var _ *string = &v.Kind
	var _ *func(state S, command C, about *client.About) (client.Decision[E], error) = &v.Decide
	var _ *func(state S, event E) S = &v.Fold
	var _ *func() S = &v.New
	var _ *client.Commands[C] = &v.Commands
	var _ *client.Events[E] = &v.Events
	var _ *[]string = &v.Sends
	var _ *map[string][]uint32 = &v.Ignored
	var _ *map[string]any = &v.Replies
	var _ *func(event E, about *client.About, e *client.Event) = &v.Envelope
	var _ *string = &v.StateType
	var _ *uint32 = &v.StateVersion
	var _ *map[uint32]func(data []byte) (S, error) = &v.OldStates
	var _ *int = &v.SnapshotEvery
	var _ *time.Duration = &v.Idle
	var _ *bool = &v.NewLife
	var _ *bool = &v.CheckReplay
	var _ *time.Duration = &v.Timeout
	var _ *uint32 = &v.Concurrency
	var _ *uint32 = &v.Queue
	var _ *uint32 = &v.EntityQueue
	var _ *bool = &v.Strict
	var _ *bool = &v.AllowUnreadable
	var _ func(*client.Entity[S, C, E], string, C) (client.Command, error) = (*client.Entity[S, C, E]).Command
	var _ func(*client.Entity[S, C, E]) (s S, err error) = (*client.Entity[S, C, E]).NewState
	var _ func(*client.Entity[S, C, E], string, client.Payload) (command C, err error) = (*client.Entity[S, C, E]).ReadCommand
	var _ func(*client.Entity[S, C, E], *client.Recorded) (e E, err error) = (*client.Entity[S, C, E]).ReadEvent
	var _ func(*client.Entity[S, C, E], client.EntityState) (s S, err error) = (*client.Entity[S, C, E]).ReadState
	var _ func(*client.Entity[S, C, E], context.Context, *client.Client, string, C, string) (client.Outcome, error) = (*client.Entity[S, C, E]).Send
	var _ func(*client.Entity[S, C, E], context.Context, *client.Client, string, ...client.StateOption) (s S, revision uint64, err error) = (*client.Entity[S, C, E]).State
	var _ func(*client.Entity[S, C, E], context.Context, *client.Client, string, func(S) bool) (s S, revision uint64, err error) = (*client.Entity[S, C, E]).WaitForState
	var _ func(*client.Entity[S, C, E], string, []client.Action) ([]handling.Action, error) = (*client.Entity[S, C, E]).WriteActions
	var _ func(*client.Entity[S, C, E], E) (into client.Event, err error) = (*client.Entity[S, C, E]).WriteEvent
	var _ func(*client.Entity[S, C, E], any) (client.Payload, error) = (*client.Entity[S, C, E]).WriteReply
	var _ func(*client.Entity[S, C, E], S) (client.EntityState, error) = (*client.Entity[S, C, E]).WriteState
}

func _(v *client.EntityState) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Version
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
	var _ *uint64 = &v.Revision
	var _ func(client.EntityState, any) error = client.EntityState.Into
}

func _(v *client.EraseOptions) {
	var _ *[]string = &v.Events
	var _ *bool = &v.Now
	var _ *bool = &v.DryRun
}

func _(v *client.EraseOwnerOptions) {
	var _ *bool = &v.Now
	var _ *bool = &v.DryRun
	var _ *string = &v.ID
	_ = *v == *v
}

func _(v *client.Erasure) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *string = &v.EventID
	var _ *string = &v.State
	var _ *uint64 = &v.Events
	var _ *time.Time = &v.Since
	var _ *uint64 = &v.UndeliveredActions
	var _ *time.Time = &v.Requested
	var _ *time.Time = &v.Due
	var _ *uint64 = &v.Revision
	var _ *bool = &v.Before
	var _ *[]client.ErasureHolder = &v.Holders
	var _ *string = &v.Warning
	var _ *client.Caller = &v.Caller
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
}

func _(v *client.ErasureHolder) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Reason
	_ = *v == *v
}

func _(v *client.Error) {
	var _ *client.Code = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ *[]string = &v.IDs
	var _ func(*client.Error, error) *client.Error = (*client.Error).Because
	var _ func(*client.Error) string = (*client.Error).Error
	var _ func(*client.Error) error = (*client.Error).Unwrap
}

func _() { var _ *eventwire.Event = (*client.Event)(nil) }

func _(v *client.EventQuery) {
	var _ *[]client.QueryItem = &v.Items
}

func _[E any](v *client.Events[E]) {
	*v = client.Events[E]((map[string]client.Versions[E])(*v))
}

func _() { var _ func() client.Expect = client.Exists }

func _(v *client.Expect) {
	_ = *v == *v
	var _ func(client.Expect) string = client.Expect.String
}

func _() { var _ func(n uint64) client.ApplyOption = client.ExpectChange }

func _(v *client.ExpectedNode) {
	var _ *string = &v.NodeID
	var _ *string = &v.PeerAddress
	var _ *time.Time = &v.Added
	_ = *v == *v
}

func _() { var _ func(err error) (index int, ok bool) = client.FailedCommand }

func _() { var _ func() client.ApplyOption = client.Force }

func _() { var _ func(position string) client.CursorOption = client.From }

func _() { var _ func() client.StateOption = client.FromEvents }

func _() {
	var _ func(topic string, key string, expect client.Expect) client.AppendOption = client.Guard
}

func _(v *client.Head) {
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.Offset
	var _ *time.Time = &v.RecordedTime
	var _ *string = &v.Position
	_ = *v == *v
}

func _(v *client.HeldStream) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ *bool = &v.Alone
	var _ *bool = &v.Parked
	var _ *uint32 = &v.Tries
	var _ *time.Time = &v.Since
	var _ *time.Time = &v.Next
	var _ *string = &v.Reason
	_ = *v == *v
}

func _() { var _ func() client.ApplyOption = client.Immediately }

func _() { var _ func() client.StateOption = client.InJSON }

func _() { var _ func(version uint32) client.StateOption = client.InStateVersion }

func _() { var _ func(conn client.Conn, o client.Options) (*client.Client, error) = client.Inside }

func _(v *client.IssuedToken) {
	var _ *string = &v.Name
	var _ *string = &v.ID
	var _ *time.Time = &v.Created
	var _ *time.Time = &v.Expires
	var _ *string = &v.Actor
	var _ *[]string = &v.Rules
	var _ *time.Time = &v.Rotated
	var _ *time.Time = &v.PreviousExpires
}

func _() { var _ *client.RetentionHold = (*client.KeepHolder)(nil) }

func _(v *client.Kind) {
}

func _() { var _ func(o client.Options) (*client.Client, error) = client.New }

func _() { var _ func() string = client.NewID }

func _() { var _ func() client.AppendOption = client.NewLife }

func _(v *client.NewToken) {
	var _ *client.IssuedToken = &v.IssuedToken
	var _ *string = &v.Secret
	var _ *[]string = &v.SilentNodes
	var _ func(client.NewToken) string = client.NewToken.GoString
	var _ func(client.NewToken) string = client.NewToken.String
}

func _() { var _ func() client.AppendOption = client.NoCreate }

func _(v *client.NodeDependent) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Effect
	var _ *string = &v.Remedy
	_ = *v == *v
}

func _() { var _ func() client.Expect = client.None }

const _ = client.NotUnique

var _ = map[bool]string{false: `the value of client.NotUnique changed`, client.NotUnique == "not_unique": ``}

func _() { var _ func(shards ...uint32) client.TopicOption = client.OnShards }

func _(v *client.Options) {
	var _ *[]string = &v.Addrs
	var _ **tls.Config = &v.TLS
	var _ *string = &v.Token
	var _ *client.TokenSource = &v.TokenSource
	var _ *client.TokenSource = &v.LocalTokenSource
	var _ *time.Duration = &v.Timeout
	var _ *bool = &v.NoWait
	var _ *func(ctx context.Context, addr string) (net.Conn, error) = &v.Dial
	var _ *string = &v.UserAgent
	var _ **slog.Logger = &v.Logger
	var _ *bool = &v.Strict
	var _ func(client.Options) string = client.Options.GoString
	var _ func(client.Options) string = client.Options.String
}

func _(v *client.Outcome) {
	var _ *client.Payload = &v.Reply
	var _ *uint64 = &v.Revision
	var _ *string = &v.Position
	var _ **client.EntityState = &v.State
	var _ *bool = &v.Repeated
	var _ *int = &v.Events
	var _ *bool = &v.Overtaken
}

func _(v *client.OwnerErasure) {
	var _ *string = &v.Ownership
	var _ *string = &v.Owner
	var _ *string = &v.State
	var _ *bool = &v.MustRepeat
	var _ *time.Time = &v.Requested
	var _ *[]client.OwnerErasureTopic = &v.Topics
	var _ *[]client.ErasureHolder = &v.Holders
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ *client.Caller = &v.Caller
}

func _(v *client.OwnerErasureTopic) {
	var _ *string = &v.Topic
	var _ *uint64 = &v.Streams
	var _ *uint64 = &v.Events
	var _ *uint64 = &v.SharedStreams
	var _ *uint64 = &v.RevealingKeys
	var _ *string = &v.Position
	_ = *v == *v
}

func _() { var _ func(reason string) error = client.Park }

func _() { var _ func(s string) (client.Expect, error) = client.ParseExpect }

func _() { var _ func(n uint32) client.TopicOption = client.Partitioned }

func _(v *client.Payload) {
	var _ *string = &v.ContentType
	var _ *string = &v.Type
	var _ *[]byte = &v.Data
	var _ func(client.Payload, any) error = client.Payload.Into
}

func _() { var _ func(v any) (client.Payload, error) = client.PayloadOf }

func _(v *client.Pending) {
	var _ func(*client.Pending) <-chan struct{} = (*client.Pending).Done
	var _ func(*client.Pending, context.Context) (client.Result, error) = (*client.Pending).Wait
}

func _(v *client.PendingAction) {
	var _ *string = &v.ID
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *time.Time = &v.Created
	var _ *client.ActionCommand = &v.Command
	var _ *string = &v.State
	var _ *uint32 = &v.Attempts
	var _ *string = &v.Reason
}

func _(v *client.PendingTimer) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *time.Time = &v.Due
	var _ *time.Time = &v.Created
	var _ *client.ActionCommand = &v.Command
}

func _(v *client.Permission) {
	var _ *bool = &v.Allowed
	var _ *string = &v.By
	var _ *bool = &v.Closed
	_ = *v == *v
}

func _(v *client.Problem) {
	var _ *string = &v.Code
	var _ *string = &v.Severity
	var _ *string = &v.Kind
	var _ *string = &v.Subject
	var _ *time.Time = &v.Since
	var _ *string = &v.Cause
	var _ *string = &v.Remedy
	var _ *[]string = &v.Nodes
}

func _(v *client.Projection) {
	var _ **sql.DB = &v.DB
	var _ *string = &v.Position
	var _ *string = &v.Advance
	var _ *func(ctx context.Context, tx *sql.Tx, events []*client.Recorded) error = &v.Apply
}

func _(v *client.Query) {
	var _ *string = &v.SQL
	var _ *[]any = &v.Params
	var _ *map[string]any = &v.Named
	var _ *string = &v.After
	var _ *bool = &v.Stale
	var _ *bool = &v.Typed
	var _ *string = &v.At
}

func _(v *client.QueryItem) {
	var _ *[]string = &v.Types
	var _ *[]string = &v.Tags
}

func _(v *client.QueryResult) {
	var _ *[]client.Column = &v.Columns
	var _ *[][]any = &v.Rows
	var _ *string = &v.Position
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ *bool = &v.Typed
	var _ *string = &v.At
	var _ *bool = &v.Started
	var _ func(*client.QueryResult, any) error = (*client.QueryResult).Decode
}

func _(v *client.ReadOptions) {
	var _ *string = &v.From
	var _ *bool = &v.Backwards
	var _ *bool = &v.Follow
	var _ *bool = &v.Stale
	var _ *bool = &v.ByTime
	var _ *uint64 = &v.Limit
	var _ *[]string = &v.Types
	var _ *string = &v.KeyPrefix
	var _ *[]string = &v.Tags
	var _ *client.EventQuery = &v.Query
	var _ *string = &v.Where
	var _ *bool = &v.WithStates
	var _ *bool = &v.JSON
	var _ *bool = &v.Latest
	var _ *bool = &v.CommitEnds
	var _ *bool = &v.Reuse
	var _ *func() = &v.OnLive
}

func _(v *client.Reader) {
	var _ func(*client.Reader) iter.Seq2[*client.Recorded, error] = (*client.Reader).All
	var _ func(*client.Reader) iter.Seq2[client.Batch, error] = (*client.Reader).Batches
	var _ func(*client.Reader) error = (*client.Reader).Close
	var _ func(*client.Reader) (string, error) = (*client.Reader).Head
	var _ func(*client.Reader) bool = (*client.Reader).Live
	var _ func(*client.Reader) (*client.Recorded, error) = (*client.Reader).Next
	var _ func(*client.Reader) string = (*client.Reader).Position
	var _ func(*client.Reader) uint64 = (*client.Reader).Resolved
	var _ func(*client.Reader) uint32 = (*client.Reader).Shard
	var _ func(*client.Reader) (events uint64, first string) = (*client.Reader).Unmigrated
}

func _() { var _ *eventwire.Recorded = (*client.Recorded)(nil) }

func _(v *client.Refusal) {
	var _ *string = &v.Subject
	var _ *string = &v.Address
	var _ *string = &v.Program
	var _ *string = &v.Action
	var _ *string = &v.Topic
	var _ *string = &v.Reason
	var _ *time.Time = &v.Last
	var _ *uint64 = &v.Count
	_ = *v == *v
}

func _() { var _ func(code string, format string, values ...any) *client.Rejection = client.Reject }

func _(v *client.Rejection) {
	var _ *string = &v.Code
	var _ *string = &v.Message
	var _ *map[string]string = &v.Details
	var _ func(*client.Rejection) string = (*client.Rejection).Error
	var _ func(*client.Rejection, string, string) *client.Rejection = (*client.Rejection).With
}

func _() { var _ func(err error) *client.Rejection = client.RejectionOf }

func _(v *client.Resource) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *uint64 = &v.Change
	var _ *time.Time = &v.Time
	var _ *string = &v.Actor
	var _ *bool = &v.Paused
	var _ *json.RawMessage = &v.Spec
}

func _(v *client.ResourceEffect) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *string = &v.Action
	var _ *[]client.Difference = &v.Differences
	var _ *uint64 = &v.Events
	var _ *[]string = &v.Notes
}

func _(v *client.ResourceVersion) {
	var _ *uint64 = &v.Change
	var _ *time.Time = &v.Time
	var _ *string = &v.Actor
	var _ *json.RawMessage = &v.Spec
	var _ *[]client.Difference = &v.Differences
}

func _(v *client.RestorableRange) {
	var _ *time.Time = &v.From
	var _ *time.Time = &v.To
	_ = *v == *v
}

func _(v *client.RestorePoint) {
	var _ *string = &v.Name
	var _ *time.Time = &v.Time
	_ = *v == *v
}

func _(v *client.Result) {
	var _ *[]client.StreamResult = &v.Streams
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
	var _ *[]string = &v.CreatedTopics
	var _ *bool = &v.Overtaken
}

func _(v *client.RetentionHold) {
	var _ *string = &v.Kind
	var _ *string = &v.Name
	var _ *uint64 = &v.Bytes
	var _ *time.Time = &v.Since
	var _ *time.Time = &v.Until
	_ = *v == *v
}

func _(v *client.Retry) {
	var _ *time.Duration = &v.After
	var _ *string = &v.Message
	_ = *v == *v
	var _ func(*client.Retry) string = (*client.Retry).Error
}

func _() { var _ func(d time.Duration, format string, values ...any) *client.Retry = client.RetryAfter }

func _() { var _ func(n uint64) client.Expect = client.Revision }

func _(v *client.RowDifference) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *[]string = &v.Columns
}

func _() { var _ *client.SchemaViolation = (*client.SchemaMisfit)(nil) }

func _(v *client.SchemaStatus) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *string = &v.Type
	var _ *string = &v.Mode
	var _ *[]uint32 = &v.Versions
	var _ *[]client.SchemaViolation = &v.Misfits
}

func _(v *client.SchemaViolation) {
	var _ *uint32 = &v.Version
	var _ *string = &v.Field
	var _ *string = &v.Rule
	var _ *uint64 = &v.Written
	var _ *uint64 = &v.Refused
	var _ *string = &v.LastPosition
	var _ *time.Time = &v.LastTime
	var _ *string = &v.FirstKey
	var _ *uint64 = &v.FirstRevision
	_ = *v == *v
}

func _(v *client.Scope) {
	_ = *v == *v
}

func _(v *client.Self) {
	var _ *string = &v.Subject
	var _ *[]string = &v.Groups
	var _ *string = &v.By
	var _ *time.Time = &v.Until
	var _ *[]string = &v.Rules
	var _ *[]string = &v.Actions
	var _ *bool = &v.Closed
	var _ *string = &v.Problem
}

func _() { var _ func(kind string, key string, command string, data any) client.Action = client.Send }

func _() {
	var _ func(ctx context.Context, attach client.Attach, s client.Service) error = client.ServeLocal
}

func _(v *client.ServedKind) {
	var _ *string = &v.Name
	var _ *[]string = &v.Commands
	var _ *[]client.AttachedHandler = &v.Handlers
	var _ *[]string = &v.RollbackLimits
}

func _(v *client.Service) {
	var _ *string = &v.Name
	var _ *string = &v.Build
	var _ *string = &v.Process
	var _ *[]client.Kind = &v.Kinds
	var _ *int = &v.Credit
	var _ *int64 = &v.CacheBytes
	var _ *int = &v.Workers
	var _ *time.Duration = &v.DrainTimeout
	var _ **slog.Logger = &v.Logger
	var _ *func(node string) = &v.OnAttach
	var _ *bool = &v.Strict
}

func _(v *client.Shard) {
	var _ *uint32 = &v.Shard
	var _ *uint32 = &v.Factor
	var _ *string = &v.Leader
	var _ *string = &v.PreferredLeader
	var _ *[]string = &v.NodeIDs
	var _ *time.Time = &v.Created
}

func _() { var _ *client.ShardRetention = (*client.ShardKeep)(nil) }

func _(v *client.ShardRetention) {
	var _ *uint32 = &v.Shard
	var _ *time.Time = &v.Trimmed
	var _ *time.Time = &v.Oldest
	var _ *uint64 = &v.Bytes
	var _ *uint64 = &v.Due
	var _ *string = &v.Waits
	var _ *time.Time = &v.ClockJumped
	var _ *time.Time = &v.ClockTrusted
	var _ *[]client.RetentionHold = &v.Holders
}

func _() { var _ func(shard uint32) client.Scope = client.ShardScope }

func _(v *client.ShardStatus) {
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
	_ = *v == *v
}

func _(v *client.SourceStatus) {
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
	var _ *bool = &v.LagUnknown
	var _ *uint64 = &v.HeldBytes
	var _ *uint64 = &v.Commits
	var _ *uint64 = &v.Events
	var _ *uint64 = &v.Refused
	var _ *string = &v.LastError
	var _ *time.Time = &v.Failed
	var _ *[]string = &v.Warnings
	var _ *[]client.TableSnapshot = &v.Tables
}

func _() {
	var _ func(ctx context.Context, o client.Options, s client.Service, opts ...client.StartOption) (*client.Client, error) = client.Start
}

func _() {
	var _ func(ctx context.Context, conn client.Conn, attach client.Attach, o client.Options, s client.Service, opts ...client.StartOption) (*client.Client, error) = client.StartInside
}

func _(v *client.StartOption) {
}

func _(v *client.StateOption) {
	*v = client.StateOption((func(*gestav1.StateRequest))(*v))
}

func _(v *client.StateResult) {
	var _ *client.EntityState = &v.EntityState
	var _ *string = &v.Position
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.WarningCodes
	var _ func(client.StateResult, any) error = client.StateResult.Into
}

func _(v *client.Status) {
	var _ *string = &v.Addr
	var _ *string = &v.NodeID
	var _ *string = &v.ClusterID
	var _ *string = &v.Version
	var _ *time.Duration = &v.Uptime
	var _ *bool = &v.Ready
	var _ *[]string = &v.Reasons
	var _ *uint64 = &v.DiskFreeBytes
	var _ *uint64 = &v.DiskFloorBytes
	var _ *uint32 = &v.Topics
	var _ *[]client.ShardStatus = &v.Shards
}

func _(v *client.Stream) {
	var _ *string = &v.Key
	var _ *uint64 = &v.Revision
	var _ *uint64 = &v.Offset
	var _ *time.Time = &v.RecordedTime
	_ = *v == *v
}

func _(v *client.StreamID) {
	var _ *string = &v.Topic
	var _ *string = &v.Key
	_ = *v == *v
}

func _(v *client.StreamResult) {
	var _ *uint64 = &v.FirstRevision
	var _ *uint64 = &v.LastRevision
	var _ *uint64 = &v.FirstOffset
	var _ *uint64 = &v.LastOffset
	_ = *v == *v
}

func _() { var _ func(topic string, key string) client.Scope = client.StreamScope }

func _(v *client.SubscribeOptions) {
	var _ *int = &v.Concurrency
	_ = *v == *v
}

func _(v *client.SubscriptionLane) {
	var _ *string = &v.Subscription
	var _ *uint32 = &v.Shard
	var _ *uint32 = &v.Lane
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *string = &v.Position
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.NewestHandled
	var _ *uint64 = &v.Head
	var _ *uint64 = &v.Lag
	var _ *bool = &v.LagUnknown
	var _ *time.Time = &v.WaitingSince
	var _ *uint64 = &v.Delivered
	var _ *uint64 = &v.Failures
	var _ *uint64 = &v.Skipped
	var _ *uint64 = &v.Unanswered
	var _ *[]string = &v.UnansweredTypes
	var _ *string = &v.LastUnanswered
	var _ *float64 = &v.Rate
	var _ *string = &v.LastError
	var _ *bool = &v.PolicyHeld
	var _ *[]client.HeldStream = &v.Held
}

func _(v *client.SubscriptionRebuild) {
	var _ *string = &v.Name
	var _ *uint64 = &v.Events
	var _ *[]string = &v.Notes
}

func _(v *client.SubscriptionRestart) {
	var _ *string = &v.From
	var _ **uint32 = &v.Shard
	var _ *bool = &v.DryRun
	var _ *bool = &v.Emptied
	var _ **uint32 = &v.Lane
	_ = *v == *v
}

func _(v *client.Table) {
	var _ *string = &v.Name
	var _ *string = &v.Topic
	var _ *[]client.Column = &v.Columns
	var _ *map[string]string = &v.ObservedTypes
	var _ *[]string = &v.PrimaryKey
	var _ *[][]string = &v.Indexes
	var _ *[]string = &v.Search
	var _ *bool = &v.History
	var _ *string = &v.HistoryOf
}

func _(v *client.TableSnapshot) {
	var _ *string = &v.Table
	var _ *string = &v.State
	var _ *uint64 = &v.RowsRead
	var _ *uint64 = &v.RowsTotal
	_ = *v == *v
}

func _(v *client.TableVerification) {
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
	var _ *[]client.RowDifference = &v.Rows
}

func _() {
	var _ func(name string, at time.Time, command string, data any) client.Action = client.Timer
}

func _(v *client.TimerFilter) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Name
	var _ *string = &v.Command
	var _ **time.Duration = &v.DueWithin
	_ = *v == *v
}

func _(v *client.TimerList) {
	var _ *[]client.PendingTimer = &v.Timers
	var _ *bool = &v.Truncated
	var _ *time.Time = &v.Now
	var _ *string = &v.Paused
}

func _(v *client.TimerQuery) {
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ **time.Duration = &v.DueWithin
	var _ *uint32 = &v.Limit
	_ = *v == *v
}

func _() { var _ func(name string) client.TokenSource = client.TokenFile }

func _(v *client.TokenSource) {
	*v = client.TokenSource((func(ctx context.Context) (string, error))(*v))
}

func _(v *client.Topic) {
	var _ *string = &v.Name
	var _ *time.Time = &v.Created
	var _ *uint32 = &v.Shard
	var _ *[]uint32 = &v.Partitions
	var _ *uint64 = &v.Events
	var _ *string = &v.Kafka
	var _ **client.TopicRetention = &v.Keep
}

func _() { var _ *client.TopicRetention = (*client.TopicKeep)(nil) }

func _(v *client.TopicOption) {
	*v = client.TopicOption((func(*gestav1.CreateTopicRequest))(*v))
}

func _(v *client.TopicRetention) {
	var _ *json.RawMessage = &v.Rule
	var _ *time.Time = &v.From
	var _ *bool = &v.Paused
	var _ *[]client.ShardRetention = &v.Shards
}

func _() { var _ func(topic string) client.Scope = client.TopicScope }

func _(v *client.Transaction) {
	var _ *string = &v.ID
	var _ *[]client.Command = &v.Commands
	var _ *bool = &v.AsJSON
}

func _(v *client.TransactionResult) {
	var _ *string = &v.ID
	var _ *[]client.CommandResult = &v.Results
	var _ *string = &v.Position
	var _ *bool = &v.Repeated
}

func _(v *client.Verification) {
	var _ *string = &v.State
	var _ *[]client.TableVerification = &v.Tables
}

func _(v *client.VerifyOptions) {
	var _ *[]string = &v.Tables
	var _ *func(client.Verification) = &v.Progress
}

func _[E any](v *client.Versions[E]) {
	*v = client.Versions[E]((map[uint32]E)(*v))
}

func _(v *client.ViewStatus) {
	var _ *string = &v.View
	var _ *string = &v.Node
	var _ *string = &v.Topic
	var _ *string = &v.State
	var _ *string = &v.Reason
	var _ *uint64 = &v.Rows
	var _ *uint64 = &v.SizeBytes
	var _ *uint64 = &v.LagEvents
	var _ *string = &v.Position
	var _ *float64 = &v.BuildProgress
	var _ *uint64 = &v.ErrorRows
	var _ *[]string = &v.Warnings
	var _ *[]string = &v.ErrorKeys
	var _ **uint32 = &v.StateVersion
}

func _() { var _ func(files ...client.Declarations) client.StartOption = client.WithAttachments }

func _() { var _ func(files ...client.Declarations) client.StartOption = client.WithResourceFiles }

func _() { var _ func(yaml string) client.StartOption = client.WithResources }

func _() {
	var _ func(ctx context.Context, traceparent string) context.Context = client.WithTraceparent
}

func _() { var _ func() client.StartOption = client.WithoutServing }
