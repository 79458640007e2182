package notice

// Code identifies a kind of warning. Programs depend on the codes, so none may change.
type Code string

// The warnings about the data that a query has read. docs/reference/sql.md lists them.
const (
	ViewIncomplete     Code = "view_incomplete"
	PastNotCovered     Code = "past_not_covered"
	ViewStalled        Code = "view_stalled"
	NoLeader           Code = "no_leader"
	OutdatedDefinition Code = "outdated_definition"
	RowErrors          Code = "row_errors"
	SkippedEvents      Code = "skipped_events"
	MissingField       Code = "missing_field"
	MixedStateVersions Code = "mixed_state_versions"
	StaleSnapshots     Code = "stale_snapshots"
	UnmigratedEvents   Code = "unmigrated_events"
	UnconvertedData    Code = "unconverted_data"
)

// The warnings about a statement. docs/reference/sql.md lists them.
const (
	MismatchedComparison Code = "mismatched_comparison"
	SuspiciousComparison Code = "suspicious_comparison"
	NonNumericOperand    Code = "non_numeric_operand"
	MisreadExpression    Code = "misread_expression"
	LocalTime            Code = "local_time"
	UnindexedJoin        Code = "unindexed_join"
	UntypedStatement     Code = "untyped_statement"
	SourceType           Code = "source_type"
)

// The warnings of any erasure receipt. docs/reference/erasure-and-retention.md lists them.
const (
	RequestNotBackedUp   Code = "request_not_backed_up"
	SinkDeletesOtherRows Code = "sink_deletes_other_rows"
	UnchangedValuesLost  Code = "unchanged_values_lost"
	StateNotErased       Code = "state_not_erased"
)

// The warnings that only an owner's receipt can have. docs/reference/erasure-and-retention.md lists them.
const (
	StreamWithoutOwner     Code = "stream_without_owner"
	ExpressionWithoutOwner Code = "expression_without_owner"
	ExpressionMismatch     Code = "expression_mismatch"
	EventsNotSearched      Code = "events_not_searched"
	TopicMissing           Code = "topic_missing"
	OwnerUnknown           Code = "owner_unknown"
	ErasureUndone          Code = "erasure_undone"
	RestoreProblem         Code = "restore_problem"
	ReceiptIncomplete      Code = "receipt_incomplete"
)
