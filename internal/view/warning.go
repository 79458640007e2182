package view

import "fmt"

// Warning is a problem that may make the result of a query incomplete or wrong.
type Warning struct {
	Code    WarningCode
	Message string
}

// WarningCode identifies a kind of warning. Programs depend on the codes, which docs/reference/sql.md lists.
type WarningCode string

// The warnings about data.
const (
	WarnViewIncomplete     WarningCode = "view_incomplete"
	WarnPastNotCovered     WarningCode = "past_not_covered"
	WarnViewStalled        WarningCode = "view_stalled"
	WarnNoLeader           WarningCode = "no_leader"
	WarnOutdatedDefinition WarningCode = "outdated_definition"
	WarnRowErrors          WarningCode = "row_errors"
	WarnSkippedEvents      WarningCode = "skipped_events"
	WarnMissingField       WarningCode = "missing_field"
	WarnMixedStateVersions WarningCode = "mixed_state_versions"
	WarnStaleSnapshots     WarningCode = "stale_snapshots"
	WarnUnmigratedEvents   WarningCode = "unmigrated_events"
	WarnUnconvertedData    WarningCode = "unconverted_data"
)

// The warnings about a statement.
const (
	WarnMismatchedComparison WarningCode = "mismatched_comparison"
	WarnSuspiciousComparison WarningCode = "suspicious_comparison"
	WarnNonNumericOperand    WarningCode = "non_numeric_operand"
	WarnMisreadExpression    WarningCode = "misread_expression"
	WarnLocalTime            WarningCode = "local_time"
	WarnUnindexedJoin        WarningCode = "unindexed_join"
	WarnUntypedStatement     WarningCode = "untyped_statement"
	WarnSourceType           WarningCode = "source_type"
)

// Warningf returns a warning with a formatted message.
func Warningf(code WarningCode, format string, args ...any) Warning {
	return Warning{code, fmt.Sprintf(format, args...)}
}

// Messages returns the message of each warning.
func Messages(warnings []Warning) (messages []string) {
	for _, w := range warnings {
		messages = append(messages, w.Message)
	}
	return messages
}
