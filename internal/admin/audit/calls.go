package audit

import (
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
)

// callSpec lists the fields of a call that are recorded, separated by spaces. They must not hold secrets, event data or
// the text of errors.
type callSpec struct {
	target    string // request fields that name the affected object
	request   string // other request fields
	result    string // response fields
	essential bool   // see Operation.Essential
}

// auditedCalls lists the calls that are recorded. A call that is neither listed nor exempt fails a test, and is
// recorded without fields.
var auditedCalls = map[string]callSpec{
	gestav1.Topics_CreateTopic_FullMethodName:     {target: "name", request: "shards partitions colocate"},
	gestav1.Topics_DeleteTopic_FullMethodName:     {target: "name"},
	gestav1.Topics_ResumeRetention_FullMethodName: {target: "name", result: "topics"},
	gestav1.Erasures_DeleteStream_FullMethodName:  {target: "topic key", request: "id"},
	gestav1.Erasures_DeleteTopic_FullMethodName:   {target: "topic", result: "events"},
	gestav1.Erasures_Erase_FullMethodName:         {target: "topic", request: "keys event_ids now id"},
	gestav1.Owners_EraseOwner_FullMethodName:      {target: "ownership owner", request: "now id"},

	gestav1.Cluster_Add_FullMethodName:             {target: "node_id", request: "peer_address", essential: true},
	gestav1.Cluster_Remove_FullMethodName:          {target: "node_id", request: "accept_data_loss", essential: true},
	gestav1.Cluster_Drain_FullMethodName:           {target: "node_id", request: "draining", essential: true},
	gestav1.Cluster_AddShard_FullMethodName:        {request: "factor"},
	gestav1.Cluster_Transfer_FullMethodName:        {target: "shard", request: "node_id", essential: true},
	gestav1.Cluster_MoveShard_FullMethodName:       {target: "shard", request: "from_node_id to_node_id", essential: true},
	gestav1.Cluster_CancelShardMove_FullMethodName: {target: "shard", essential: true},
	gestav1.Cluster_ReplicateShard_FullMethodName:  {target: "shard", request: "factor", essential: true},

	gestav1.Resources_ApplyResources_FullMethodName:   {request: "force now", result: "change effects"},
	gestav1.Resources_DeleteResource_FullMethodName:   {target: "kind name", request: "force"},
	gestav1.Resources_RollbackResource_FullMethodName: {target: "kind name", request: "change", result: "change"},
	gestav1.Views_RebuildView_FullMethodName:          {target: "name"},

	gestav1.Subscriptions_PauseSubscription_FullMethodName:   {target: "name", request: "paused lane with_policy from_fork"},
	gestav1.Subscriptions_RestartSubscription_FullMethodName: {target: "name", request: "shard from emptied lane"},
	gestav1.Subscriptions_RebuildSubscription_FullMethodName: {target: "name", request: "cancel accept_loss"},
	gestav1.Subscriptions_ReplaySubscription_FullMethodName:  {target: "name", request: "topic key revision"},
	gestav1.Subscriptions_SkipEvent_FullMethodName:           {target: "name", request: "topic key revision lane park"},

	gestav1.Sources_PauseSource_FullMethodName:  {target: "name", request: "drain"},
	gestav1.Sources_ResumeSource_FullMethodName: {target: "name", request: "accept_history confirm_exclusions"},
	gestav1.Sources_ResyncSource_FullMethodName: {target: "name"},

	gestav1.Actions_FireTimer_FullMethodName:      {target: "kind key", request: "name"},
	gestav1.Actions_CancelTimer_FullMethodName:    {target: "kind key", request: "name"},
	gestav1.Actions_CancelTimers_FullMethodName:   {target: "kind key", request: "name command due_within", result: "canceled"},
	gestav1.Actions_PauseTimers_FullMethodName:    {request: "paused"},
	gestav1.Actions_AdvanceTime_FullMethodName:    {request: "duration"},
	gestav1.Actions_AbandonAction_FullMethodName:  {target: "kind key", request: "id"},
	gestav1.Actions_AbandonActions_FullMethodName: {target: "kind key", request: "target_kind command parked", result: "abandoned"},

	gestav1.Backups_DeleteTimeline_FullMethodName:     {target: "name", request: "timeline"},
	gestav1.Backups_CreateRestorePoint_FullMethodName: {target: "name", request: "point"},
	gestav1.Backups_DeleteRestorePoint_FullMethodName: {target: "name", request: "point"},
	gestav1.Backups_PauseBackup_FullMethodName:        {target: "name"},
	gestav1.Backups_ResumeBackup_FullMethodName:       {target: "name", request: "new_timeline"},

	gestav1.Access_CloseAccess_FullMethodName:    {request: "force"},
	gestav1.Access_OpenAccess_FullMethodName:     {},
	gestav1.Access_BlockSubject_FullMethodName:   {target: "subject", essential: true},
	gestav1.Access_UnblockSubject_FullMethodName: {target: "subject"},
	gestav1.Access_CreateToken_FullMethodName:    {target: "name", request: "lifetime"},
	gestav1.Access_RotateToken_FullMethodName:    {target: "name", request: "overlap lifetime"},
	gestav1.Access_RevokeToken_FullMethodName:    {target: "name", essential: true},
}

// exemptCalls lists the calls that are not recorded, other than those with a GET route.
var exemptCalls = []string{
	// Reads.
	gestav1.Topics_ListStreams_FullMethodName,
	gestav1.Handlers_CheckBuild_FullMethodName,
	gestav1.Builds_CheckStart_FullMethodName,
	gestav1.Handlers_Load_FullMethodName,
	gestav1.Handlers_CheckEvents_FullMethodName,
	gestav1.Subscriptions_WaitForSubscription_FullMethodName,
	gestav1.Subscriptions_VerifySubscription_FullMethodName,
	gestav1.Backups_VerifyBackup_FullMethodName,
	gestav1.Access_CheckAccess_FullMethodName,
	// A part of appending, which an import repeats every few seconds.
	gestav1.Topics_RecordImport_FullMethodName,
	// The progress of readers.
	gestav1.Cursors_GetCursor_FullMethodName,
	gestav1.Cursors_SetCursor_FullMethodName,
	gestav1.Cursors_DeleteCursor_FullMethodName,
	gestav1.Subscriptions_Pull_FullMethodName,
	gestav1.Subscriptions_Settle_FullMethodName,
	gestav1.Subscriptions_Extend_FullMethodName,
}

func isExempt(c *admin.Call) bool { return c.Verb == "GET" || slices.Contains(exemptCalls, c.RPC) }
