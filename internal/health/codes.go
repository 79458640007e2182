package health

import (
	"maps"
	"slices"
)

// Code identifies a type of problem. Released codes never change, and each has an entry in docs/operations/runbook.md.
type Code string

// Definition describes a code.
type Definition struct {
	// Kind is the kind of object that a problem's subject names.
	Kind     string
	Severity Severity
	// Remedy is the default remedy. SUBJECT stands for the problem's subject.
	Remedy string
	// Advice is set if a cluster can have the problem although its requests succeed with correct results, and a
	// failover would work. `gesta status --check` ignores advice, or a rollout that waits for it would never finish.
	Advice bool
	// adviceLevel is the lowest level of a CLI that knows that the problem is advice.
	adviceLevel int
}

func failure(kind, remedy string) Definition {
	return Definition{Kind: kind, Severity: Error, Remedy: remedy}
}

func warning(kind, remedy string) Definition {
	return Definition{Kind: kind, Severity: Warning, Remedy: remedy}
}

// advice defines a warning that is advice. New advice needs a higher level than any that has been released.
func advice(level int, kind, remedy string) Definition {
	return Definition{Kind: kind, Severity: Warning, Remedy: remedy, Advice: true, adviceLevel: level}
}

// Codes returns all codes in alphabetical order.
func Codes() []Code { return slices.Sorted(maps.Keys(catalog)) }

// Definition returns the code's definition, which is empty for a code of a later version.
func (c Code) Definition() Definition { return catalog[c] }

// Problems of nodes and shards.
const (
	NodeDown            Code = "node_down"
	NodeNotReady        Code = "node_not_ready"
	NodeUnchecked       Code = "node_unchecked"
	PeerRejected        Code = "peer_rejected"
	ClockSkew           Code = "clock_skew"
	DiskFilling         Code = "disk_filling"
	DiskLow             Code = "disk_low"
	DiskFull            Code = "disk_full"
	CertificateExpiring Code = "certificate_expiring"
	TokenExpiring       Code = "token_expiring"
	AuditGap            Code = "audit_gap"
	NoLeader            Code = "no_leader"
	QuorumAtRisk        Code = "quorum_at_risk"
	UnderReplicated     Code = "under_replicated"
	ReplicaLagging      Code = "replica_lagging"
	ReplicaStalled      Code = "replica_stalled"
	ReplicaStopped      Code = "replica_stopped"
	CompressionStalled  Code = "compression_stalled"
	ReplicaCorrupt      Code = "replica_corrupt"
	WorkerStalled       Code = "worker_stalled"
)

// Problems of subscriptions, sources, entities and retention.
const (
	SubscriptionStopped      Code = "subscription_stopped"
	SubscriptionStalled      Code = "subscription_stalled"
	SubscriptionBehind       Code = "subscription_behind"
	SubscriptionParked       Code = "subscription_parked"
	SubscriptionPaused       Code = "subscription_paused"
	SubscriptionFilterFailed Code = "subscription_filter_failed"
	SubscriptionRolledBack   Code = "subscription_rolled_back"
	SubscriptionValueKept    Code = "subscription_value_kept"
	SubscriptionKeysMerged   Code = "subscription_keys_merged"
	SourceStopped            Code = "source_stopped"
	SourceStalled            Code = "source_stalled"
	SourceBehind             Code = "source_behind"
	SourcePaused             Code = "source_paused"
	SourceRefused            Code = "source_refused"
	SourceWarning            Code = "source_warning"
	ActionsStalled           Code = "actions_stalled"
	ActionsParked            Code = "actions_parked"
	ActionsPaused            Code = "actions_paused"
	TimersStalled            Code = "timers_stalled"
	TimersPaused             Code = "timers_paused"
	HandlerFailing           Code = "handler_failing"
	CommandFieldDropped      Code = "command_field_dropped"
	EventFieldIgnored        Code = "event_field_ignored"
	ExpressionMismatch       Code = "expression_mismatch"
	RollbackLimited          Code = "rollback_limited"
	CommandsMissing          Code = "commands_missing"
	SchemaViolated           Code = "schema_violated"
	NoFittingBuild           Code = "no_fitting_build"
	StaleSnapshots           Code = "stale_snapshots"
	OldStatesDiffer          Code = "old_states_differ"
	RetentionStalled         Code = "retention_stalled"
	RetentionPaused          Code = "retention_paused"
	RetentionHoldExpiring    Code = "retention_hold_expiring"
	EntitiesExpiring         Code = "entities_expiring"
	ErasureStalled           Code = "erasure_stalled"
	ErasureIncomplete        Code = "erasure_incomplete"
)

// Sustained failures, and failed probes.
const (
	RequestsFailing      Code = "requests_failing"
	CommandsFailing      Code = "commands_failing"
	SnapshotsFailing     Code = "snapshots_failing"
	SubscriptionSkipping Code = "subscription_skipping"
	DataDirectoryFailed  Code = "data_directory_failed"
	ConfigurationInvalid Code = "configuration_invalid"
	ResourceUnusable     Code = "resource_unusable"
)

// Problems of backups.
const (
	BackupStopped       Code = "backup_stopped"
	BackupStalled       Code = "backup_stalled"
	BackupPaused        Code = "backup_paused"
	BackupCorrupt       Code = "backup_corrupt"
	BackupGap           Code = "backup_gap"
	BackupInflated      Code = "backup_inflated"
	BackupUnverified    Code = "backup_unverified"
	BackupExpiryFailing Code = "backup_expiry_failing"
)

// Problems of unique constraints.
const (
	UniqueViolated Code = "unique_violated"
	UniqueStalled  Code = "unique_stalled"
)

// Problems of views.
const (
	ViewStopped Code = "view_stopped"
	ViewStalled Code = "view_stalled"
	ViewWarning Code = "view_warning"
	ViewCorrupt Code = "view_corrupt"
)

const freeSpaceRemedy = "enlarge the volume or free space on it; never delete files in the data directory; " +
	"preview a retention policy with gesta apply --dry-run, and use keep.state for entities, which limits would reset"

var catalog = map[Code]Definition{
	NodeDown:            failure("node", "start the node or restore its network; if it is permanently lost, run gesta cluster remove SUBJECT"),
	NodeNotReady:        failure("node", "see the node's /ready and its log"),
	NodeUnchecked:       warning("node", "see the node's log, and finish the upgrade if one is in progress"),
	PeerRejected:        warning("node", "correct the rejected node's certificate, cluster or address, or stop it"),
	ClockSkew:           warning("node", "synchronize the clocks with NTP"),
	DiskFilling:         advice(0, "node", freeSpaceRemedy),
	DiskLow:             warning("node", freeSpaceRemedy),
	DiskFull:            failure("node", freeSpaceRemedy),
	CertificateExpiring: warning("certificate", "replace the certificate's files; the node reloads them"),
	TokenExpiring:       warning("token", "replace the token with gesta tokens rotate NAME, or revoke it if it is unused"),
	AuditGap:            warning("node", "save the lines with \"audit record not stored\" from the log of node SUBJECT"),
	NoLeader:            failure("shard", "start the shard's stopped nodes, and check the load, disk and network of running ones; see gesta cluster status"),
	QuorumAtRisk:        warning("shard", "bring the missing voters back before you stop another node; see gesta cluster status"),
	UnderReplicated:     warning("shard", "add or start a node, cancel a move with gesta shards cancel SUBJECT, or lower the factor with gesta shards replicate SUBJECT N"),
	ReplicaLagging:      warning("replica", "check the node's disk and network"),
	ReplicaStalled:      failure("replica", "check the node's disk, its network and its log"),
	ReplicaStopped:      failure("replica", "correct the cause, then restart the node"),
	CompressionStalled:  advice(0, "shard", "correct the cause; compression resumes automatically"),
	ReplicaCorrupt:      failure("replica", "check the disk, and see docs/operations/corruption.md; a sealed segment is checked again every minute, and other files after a restart"),
	WorkerStalled:       failure("worker", "correct the cause; the worker resumes automatically"),

	SubscriptionStopped:      failure("subscription", "correct the cause, then run gesta subscriptions resume SUBJECT"),
	SubscriptionStalled:      failure("subscription", "correct the cause, and delivery resumes automatically; see gesta subscriptions describe SUBJECT"),
	SubscriptionBehind:       warning("subscription", "speed up the sink or its consumers, or set expected_delay if the delay is normal"),
	SubscriptionParked:       warning("subscription", "correct the cause, then run gesta subscriptions replay SUBJECT"),
	SubscriptionPaused:       warning("subscription", "run gesta subscriptions resume SUBJECT"),
	SubscriptionFilterFailed: warning("subscription", "correct the filter, then restart the subscription from before the skipped events, which delivers all later events again"),
	SubscriptionValueKept:    advice(1, "subscription", "if a column is named, declare its field, let it be cleared, or remove it; then run gesta subscriptions rebuild SUBJECT"),
	SubscriptionKeysMerged:   advice(1, "subscription", "store the unconverted key in a text column that compares exactly; then run gesta subscriptions rebuild SUBJECT"),
	SubscriptionRolledBack:   advice(0, "subscription", "run gesta subscriptions rebuild SUBJECT"),
	SourceStopped:            failure("source", "correct the cause, then run gesta sources resume SUBJECT"),
	SourceStalled:            failure("source", "correct the cause; ingestion resumes automatically"),
	SourceBehind:             warning("source", "check the load on the upstream and on the shard's leader"),
	SourcePaused:             warning("source", "run gesta sources resume SUBJECT"),
	SourceRefused:            warning("source", "read the gesta.refused events for the reasons"),
	SourceWarning:            warning("source", "see gesta sources describe SUBJECT"),
	ActionsStalled:           failure("entity", "attach a working handler for SUBJECT; see gesta actions list"),
	ActionsParked:            failure("entity", "correct the cause, then replay or abandon the actions; see gesta actions list"),
	ActionsPaused:            warning("entity", "resume the kind's subscription; see gesta subscriptions list"),
	TimersStalled:            failure("shard", "correct the cause; overdue timers then fire"),
	TimersPaused:             warning("cluster", "run gesta timers resume"),
	HandlerFailing:           failure("entity", "see the handler's log, and correct it or roll it back"),
	CommandFieldDropped:      advice(0, "entity", "deploy a build that declares the field, or stop sending it; set the kind option strict to make such commands fail"),
	EventFieldIgnored:        advice(0, "entity", "if fold uses the field, add a version of the event instead of changing it, and increase the state version"),
	ExpressionMismatch:       advice(1, "topic", "correct the resources; gesta apply --dry-run lists the findings of each, with their remedies"),
	RollbackLimited:          advice(0, "entity", "once an entity has such an event, the queries of a build that cannot read it may omit its rows; keep a build attached that reads these events, and deploy a build that reads an event before one that writes it"),
	CommandsMissing:          warning("entity", "deploy a build that declares the commands, or end them with gesta timers cancel and gesta actions abandon, after which they never run"),
	SchemaViolated:           warning("schema", "correct the producer or the schema; see gesta schemas list"),
	NoFittingBuild:           failure("entity", "start a build of SUBJECT that writes the state version"),
	StaleSnapshots:           warning("entity", "check that decide does not modify the state, increase the state version of SUBJECT, deploy that build, and then run gesta subscriptions rebuild for each table that stores its states"),
	OldStatesDiffer:          advice(1, "entity", "if the difference is not intended, increase the state version of SUBJECT without old_states"),
	RetentionStalled:         warning("shard", "correct the cause; retention resumes automatically"),
	RetentionPaused:          warning("cluster", "check the policies, then run gesta topics resume-retention --all, which deletes the expired events"),
	RetentionHoldExpiring:    warning("topic", "let the reader catch up, or extend its hold"),
	EntitiesExpiring:         advice(0, "topic", "replace the limits with keep.state, or accept the loss with keep.expire_entities: true"),
	ErasureStalled:           failure("shard", "correct the cause; the erasure resumes automatically"),
	ErasureIncomplete:        advice(1, "ownership", "run gesta erasures --owner SUBJECT/ID for the owners in the restore's plan, correct the cause, and repeat the request"),

	RequestsFailing:      failure("node", "resolve the other problems first, then see the error's code in docs/reference/errors.md"),
	CommandsFailing:      failure("entity", "start a handler for SUBJECT, or see its log and correct it or roll it back"),
	SnapshotsFailing:     advice(0, "entity", "see the node's log; make the state smaller, or raise limits.state_bytes"),
	SubscriptionSkipping: warning("subscription", "correct the sink or the events; see gesta subscriptions describe SUBJECT"),
	DataDirectoryFailed:  failure("node", "restore the directory's mount or permissions; if files were deleted, see docs/operations/runbook.md#data_directory_failed before you stop the node"),
	ConfigurationInvalid: warning("node", "correct the file before the node restarts; the check repeats every 30 seconds"),
	ResourceUnusable:     warning("resource", "correct the node's secret or its access to the external system; a rejected login is retried automatically, or at once if you resume the resource"),

	BackupStopped:       failure("backup", "see gesta backup status --backup SUBJECT"),
	BackupStalled:       failure("backup", "correct the cause; uploads resume automatically"),
	BackupPaused:        warning("backup", "run gesta backup resume --backup SUBJECT"),
	BackupCorrupt:       failure("backup", "run gesta backup verify --backup SUBJECT"),
	BackupGap:           warning("backup", "see gesta backup status --backup SUBJECT for the times that cannot be restored"),
	BackupInflated:      advice(1, "backup", "if erased events may stay on disk for longer, set erase_every on all nodes, for example to 7d, and erase without --now"),
	BackupUnverified:    warning("backup", "run gesta backup verify --backup SUBJECT"),
	BackupExpiryFailing: warning("backup", "allow the backup to delete its objects"),

	UniqueViolated: warning("unique", "change, delete or erase the entities that gesta unique describe SUBJECT lists"),
	UniqueStalled:  failure("unique", "start a handler, or correct the constraint or the entities; see gesta unique describe SUBJECT"),

	ViewCorrupt: advice(1, "node", "check the disk of node SUBJECT; gesta views list shows the progress of the rebuild"),
	ViewStopped: failure("view", "correct the view's definition and apply it again"),
	ViewStalled: failure("view", "correct the cause; the view resumes automatically"),
	ViewWarning: warning("view", "correct the view's definition or the data; see gesta views describe SUBJECT"),
}
