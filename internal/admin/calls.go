package admin

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
)

// callSpec declares one call of the admin API.
type callSpec struct {
	rpc string
	// permission is the required permission. It applies to the topic, subscription or source in the request field that
	// topic names, or to the cluster if topic is empty.
	permission authz.Action
	topic      string
	// prefix is the kind of object that topic names, such as authz.SourceTarget. Only authz.Operate needs it.
	prefix string
	// http is the route, in the form "METHOD /path?query&fields name=value". The path parameters map to the request's
	// first fields, in order. For GET and DELETE, the other fields come from the query. For other methods they come
	// from the body, except for those listed after the question mark. Any name=value pairs are field values that the
	// route implies. If http is empty, the call has no HTTP route, or the HTTP server has a hand-written handler for
	// it.
	http string
	// created selects status 201 for success.
	created bool
	// file means that the body is raw text of any media type. It is stored in the first field, which is a list of
	// files.
	file bool
	// whileGated means that a node serves the call while it waits for the cluster's feature level. It marks the calls
	// with which an operator finds and removes the node that blocks the level.
	whileGated bool
}

// callSpecs lists every call of the admin API.
var callSpecs = []callSpec{
	{rpc: gestav1.Topics_ListTopics_FullMethodName, permission: authz.Discover, http: "GET /v1/topics"},
	{rpc: gestav1.Topics_GetTopic_FullMethodName, permission: authz.Describe, topic: "name", http: "GET /v1/topics/{topic}"},
	{rpc: gestav1.Topics_CreateTopic_FullMethodName, permission: authz.Append, topic: "name", http: "PUT /v1/topics/{topic}", created: true},
	{rpc: gestav1.Topics_DeleteTopic_FullMethodName, permission: authz.Admin, topic: "name"},
	{rpc: gestav1.Topics_ResumeRetention_FullMethodName, permission: authz.Admin, topic: "name", http: "POST /v1/topics/{topic}/resume-retention"},
	{rpc: gestav1.Topics_ListStreams_FullMethodName, permission: authz.Read, topic: "topic"},
	{rpc: gestav1.Topics_Counts_FullMethodName, permission: authz.Read, topic: "topic", http: "GET /v1/topics/{topic}/counts"},
	{rpc: gestav1.Topics_ListEventTypes_FullMethodName, permission: authz.Read, topic: "topic", http: "GET /v1/topics/{topic}/types"},
	// The server checks Append for each topic.
	{rpc: gestav1.Topics_RecordImport_FullMethodName, permission: authz.Discover},
	{rpc: gestav1.Erasures_DeleteStream_FullMethodName, permission: authz.Erase, topic: "topic", http: "POST /v1/topics/{topic}/delete-stream"},
	{rpc: gestav1.Erasures_DeleteTopic_FullMethodName, permission: authz.Admin, topic: "topic", http: "POST /v1/topics/{topic}/delete"},
	{rpc: gestav1.Erasures_Erase_FullMethodName, permission: authz.Erase, topic: "topic", http: "POST /v1/topics/{topic}/erasures"},
	{rpc: gestav1.Erasures_ListErasures_FullMethodName, permission: authz.Erase, topic: "topic", http: "GET /v1/topics/{topic}/erasures"},
	{rpc: gestav1.Cursors_ListCursors_FullMethodName, permission: authz.UseCursors, http: "GET /v1/cursors"},
	{rpc: gestav1.Cursors_GetCursor_FullMethodName, permission: authz.UseCursors},
	{rpc: gestav1.Cursors_SetCursor_FullMethodName, permission: authz.UseCursors},
	{rpc: gestav1.Cursors_DeleteCursor_FullMethodName, permission: authz.UseCursors},
	{rpc: gestav1.Handlers_ListKinds_FullMethodName, permission: authz.Discover, http: "GET /v1/entities"},
	{rpc: gestav1.Handlers_CheckBuild_FullMethodName, permission: authz.Read, topic: "kind"},
	{rpc: gestav1.Handlers_Load_FullMethodName, permission: authz.Read, topic: "kind"},
	{rpc: gestav1.Handlers_CheckEvents_FullMethodName, permission: authz.Read, topic: "kind"}, // it also checks authz.Append
	{rpc: gestav1.Cluster_Status_FullMethodName, permission: authz.Discover, http: "GET /v1/cluster", whileGated: true},
	{rpc: gestav1.Cluster_Add_FullMethodName, permission: authz.Admin, http: "POST /v1/cluster/nodes"},
	{rpc: gestav1.Cluster_GetNode_FullMethodName, permission: authz.Observe, http: "GET /v1/cluster/nodes/{node}", whileGated: true},
	{rpc: gestav1.Cluster_Remove_FullMethodName, permission: authz.Operate, http: "DELETE /v1/cluster/nodes/{node}", whileGated: true},
	{rpc: gestav1.Cluster_ListNodeDependents_FullMethodName, permission: authz.Operate, http: "GET /v1/cluster/nodes/{node}/dependents", whileGated: true},
	{rpc: gestav1.Cluster_Drain_FullMethodName, permission: authz.Operate, http: "POST /v1/cluster/nodes/{node}/drain draining=true"},
	{rpc: gestav1.Cluster_Drain_FullMethodName, permission: authz.Operate, http: "POST /v1/cluster/nodes/{node}/undrain draining=false"},
	{rpc: gestav1.Cluster_ListShards_FullMethodName, permission: authz.Discover, http: "GET /v1/shards", whileGated: true},
	{rpc: gestav1.Cluster_AddShard_FullMethodName, permission: authz.Operate, http: "POST /v1/shards", created: true},
	{rpc: gestav1.Cluster_Transfer_FullMethodName, permission: authz.Operate, http: "POST /v1/shards/{shard}/transfer"},
	{rpc: gestav1.Cluster_MoveShard_FullMethodName, permission: authz.Operate, http: "POST /v1/shards/{shard}/move"},
	{rpc: gestav1.Cluster_CancelShardMove_FullMethodName, permission: authz.Operate, http: "POST /v1/shards/{shard}/cancel"},
	{rpc: gestav1.Cluster_ReplicateShard_FullMethodName, permission: authz.Operate, http: "POST /v1/shards/{shard}/replicate"},
	{rpc: gestav1.Node_Status_FullMethodName, permission: authz.GetIdentity, http: "GET /v1/status"},
	{rpc: gestav1.Problems_ListProblems_FullMethodName, permission: authz.Observe, http: "GET /v1/problems"},

	// The server checks the permissions for the build's kinds and resources.
	{rpc: gestav1.Builds_CheckStart_FullMethodName, permission: authz.Discover},

	// The server checks Admin, or ManageViews for the topic of each view.
	{rpc: gestav1.Resources_ApplyResources_FullMethodName, permission: authz.ManageResources, http: "POST /v1/resources?dry_run&expect&force&now", file: true},
	{rpc: gestav1.Resources_ListResources_FullMethodName, permission: authz.ManageResources, http: "GET /v1/resources"},
	{rpc: gestav1.Resources_GetResourceSchema_FullMethodName, permission: authz.Discover, http: "GET /v1/resources/schema"},
	{rpc: gestav1.Resources_GetResource_FullMethodName, permission: authz.ManageResources, http: "GET /v1/resources/{kind}/{name}"},
	{rpc: gestav1.Resources_DeleteResource_FullMethodName, permission: authz.ManageResources, http: "DELETE /v1/resources/{kind}/{name}"},
	{rpc: gestav1.Resources_PlanResourceDeletion_FullMethodName, permission: authz.ManageResources, http: "GET /v1/resources/{kind}/{name}/deletion"},
	{rpc: gestav1.Resources_ListResourceVersions_FullMethodName, permission: authz.ManageResources, http: "GET /v1/resources/{kind}/{name}/versions"},
	{rpc: gestav1.Resources_RollbackResource_FullMethodName, permission: authz.ManageResources, http: "POST /v1/resources/{kind}/{name}/rollback"},
	{rpc: gestav1.Flows_ListFlows_FullMethodName, permission: authz.Observe, http: "GET /v1/flows"},

	{rpc: gestav1.Subscriptions_ListSubscriptions_FullMethodName, permission: authz.Observe, http: "GET /v1/subscriptions"},
	{rpc: gestav1.Subscriptions_PauseSubscription_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/pause paused=true"},
	{rpc: gestav1.Subscriptions_PauseSubscription_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/resume paused=false"},
	{rpc: gestav1.Subscriptions_RestartSubscription_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/restart"},
	{rpc: gestav1.Subscriptions_RebuildSubscription_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/rebuild"},
	{rpc: gestav1.Subscriptions_ReplaySubscription_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/replay"},
	{rpc: gestav1.Subscriptions_SkipEvent_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SubscriptionTarget, http: "POST /v1/subscriptions/{name}/skip"},
	{rpc: gestav1.Subscriptions_WaitForSubscription_FullMethodName, permission: authz.Observe, http: "POST /v1/subscriptions/{name}/wait"},
	// A verification reads the databases with the cluster's credentials, and returns the keys of their rows.
	{rpc: gestav1.Subscriptions_VerifySubscription_FullMethodName, permission: authz.Admin, http: "POST /v1/subscriptions/{name}/verify"},
	{rpc: gestav1.Subscriptions_Pull_FullMethodName, permission: authz.Consume, topic: "name", http: "POST /v1/subscriptions/{name}/pull"},
	{rpc: gestav1.Subscriptions_Settle_FullMethodName, permission: authz.Consume, topic: "name", http: "POST /v1/subscriptions/{name}/settle"},
	{rpc: gestav1.Subscriptions_Extend_FullMethodName, permission: authz.Consume, topic: "name", http: "POST /v1/subscriptions/{name}/extend"},

	{rpc: gestav1.Sources_ListSources_FullMethodName, permission: authz.Observe, http: "GET /v1/sources"},
	{rpc: gestav1.Sources_PauseSource_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SourceTarget, http: "POST /v1/sources/{name}/pause"},
	{rpc: gestav1.Sources_ResumeSource_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SourceTarget, http: "POST /v1/sources/{name}/resume"},
	{rpc: gestav1.Sources_ResyncSource_FullMethodName, permission: authz.Operate, topic: "name", prefix: authz.SourceTarget, http: "POST /v1/sources/{name}/resync"},

	// The server checks Read for each kind whose timers or actions it lists.
	{rpc: gestav1.Actions_ListTimers_FullMethodName, permission: authz.Discover, http: "GET /v1/timers"},
	{rpc: gestav1.Actions_FireTimer_FullMethodName, permission: authz.Operate, topic: "kind", prefix: authz.TopicTarget, http: "POST /v1/timers/{kind}/{key}/fire"},
	{rpc: gestav1.Actions_CancelTimer_FullMethodName, permission: authz.Operate, topic: "kind", prefix: authz.TopicTarget, http: "POST /v1/timers/{kind}/{key}/cancel"},
	{rpc: gestav1.Actions_CancelTimers_FullMethodName, permission: authz.Operate, topic: "kind", prefix: authz.TopicTarget, http: "POST /v1/timers/{kind}/cancel"},
	{rpc: gestav1.Actions_PauseTimers_FullMethodName, permission: authz.Operate, http: "POST /v1/timers/pause paused=true"},
	{rpc: gestav1.Actions_PauseTimers_FullMethodName, permission: authz.Operate, http: "POST /v1/timers/resume paused=false"},
	{rpc: gestav1.Actions_AdvanceTime_FullMethodName, permission: authz.Operate, http: "POST /v1/timers/advance"},
	{rpc: gestav1.Actions_ListActions_FullMethodName, permission: authz.Discover, http: "GET /v1/actions"},
	{rpc: gestav1.Actions_AbandonAction_FullMethodName, permission: authz.Operate, topic: "kind", prefix: authz.TopicTarget, http: "POST /v1/actions/{kind}/{key}/abandon"},
	{rpc: gestav1.Actions_AbandonActions_FullMethodName, permission: authz.Operate, topic: "kind", prefix: authz.TopicTarget, http: "POST /v1/actions/{kind}/abandon"},

	{rpc: gestav1.Constraints_ListConstraints_FullMethodName, permission: authz.Observe, http: "GET /v1/constraints"},

	// The server checks Erase for each topic of the ownership.
	{rpc: gestav1.Owners_EraseOwner_FullMethodName, permission: authz.EraseOwners, http: "POST /v1/owners/{ownership}/{owner}/erasure"},
	{rpc: gestav1.Owners_GetOwnerErasure_FullMethodName, permission: authz.Discover, http: "GET /v1/owners/{ownership}/{owner}/erasure"},

	{rpc: gestav1.Views_ListViews_FullMethodName, permission: authz.Observe, http: "GET /v1/views"},
	{rpc: gestav1.Views_RebuildView_FullMethodName, permission: authz.RebuildViews, http: "POST /v1/views/{name}/rebuild"},

	{rpc: gestav1.Backups_ListBackups_FullMethodName, permission: authz.Observe, http: "GET /v1/backups"},
	{rpc: gestav1.Backups_ListTimelines_FullMethodName, permission: authz.Observe, http: "GET /v1/backups/{name}/timelines"},
	{rpc: gestav1.Backups_DeleteTimeline_FullMethodName, permission: authz.Admin, http: "DELETE /v1/backups/{name}/timelines/{timeline}"},
	// A restore point keeps events that are erased later, and deleting one can destroy the only copy of an event.
	{rpc: gestav1.Backups_CreateRestorePoint_FullMethodName, permission: authz.Admin, http: "POST /v1/backups/{name}/points", created: true},
	{rpc: gestav1.Backups_DeleteRestorePoint_FullMethodName, permission: authz.Admin, http: "DELETE /v1/backups/{name}/points/{point}"},
	{rpc: gestav1.Backups_PauseBackup_FullMethodName, permission: authz.Operate, http: "POST /v1/backups/{name}/pause"},
	{rpc: gestav1.Backups_ResumeBackup_FullMethodName, permission: authz.Operate, http: "POST /v1/backups/{name}/resume"},
	{rpc: gestav1.Backups_VerifyBackup_FullMethodName, permission: authz.Operate, http: "POST /v1/backups/{name}/verify"},

	// The server lists only the views that the caller may query.
	{rpc: gestav1.Queries_ListTables_FullMethodName, permission: authz.Discover, http: "GET /v1/query/tables"},

	{rpc: gestav1.Schemas_ListSchemas_FullMethodName, permission: authz.Observe, http: "GET /v1/schemas"},
	{rpc: gestav1.Schemas_CheckSchema_FullMethodName, permission: authz.Observe, http: "GET /v1/schemas/{name}/check"},
	{rpc: gestav1.Schemas_DescribeEvents_FullMethodName, permission: authz.Observe, http: "GET /v1/messages/{topic}"},

	{rpc: gestav1.Access_WhoAmI_FullMethodName, permission: authz.GetIdentity, http: "GET /v1/whoami"},
	{rpc: gestav1.Access_GetAccess_FullMethodName, permission: authz.Admin, http: "GET /v1/access"},
	{rpc: gestav1.Access_CloseAccess_FullMethodName, permission: authz.Admin, http: "POST /v1/access/close"},
	{rpc: gestav1.Access_OpenAccess_FullMethodName, permission: authz.Admin, http: "POST /v1/access/open"},
	{rpc: gestav1.Access_CheckAccess_FullMethodName, permission: authz.Admin, http: "POST /v1/access/check"},
	{rpc: gestav1.Access_BlockSubject_FullMethodName, permission: authz.Admin, http: "POST /v1/access/block"},
	{rpc: gestav1.Access_UnblockSubject_FullMethodName, permission: authz.Admin, http: "POST /v1/access/unblock"},
	{rpc: gestav1.Access_ListTokens_FullMethodName, permission: authz.Admin, http: "GET /v1/tokens"},
	{rpc: gestav1.Access_CreateToken_FullMethodName, permission: authz.Admin, http: "POST /v1/tokens", created: true},
	{rpc: gestav1.Access_RotateToken_FullMethodName, permission: authz.Admin, http: "POST /v1/tokens/{name}/rotate"},
	{rpc: gestav1.Access_RevokeToken_FullMethodName, permission: authz.Admin, http: "DELETE /v1/tokens/{name}"},
}
