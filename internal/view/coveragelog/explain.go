package coveragelog

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// The reasons that readers determine, and that no record has.
const (
	// Unread means that this node has yet to read the records.
	Unread       coverage.Reason = "unread"
	viewBehind   coverage.Reason = "view_behind"
	insideCommit coverage.Reason = "inside_commit"
	beforeStart  coverage.Reason = "before_start"
	forked       coverage.Reason = "forked"
)

func uncovered(reason coverage.Reason) *coverage.Uncovered {
	return &coverage.Uncovered{Span: coverage.Span{Reason: reason}}
}

// ConcernsAllTopics reports whether CheckLog has a finding of CheckTopic too.
func ConcernsAllTopics(u *coverage.Uncovered) bool {
	return u.Reason == beforeStart || u.Reason == forked
}

// causes describes each reason for a query of the present and of the past. NAME stands for the name of the source.
var causes = map[coverage.Reason]struct{ present, past string }{
	coverage.Initial: {
		"source NAME has not finished the table's initial snapshot",
		"source NAME had not finished the table's initial snapshot",
	},
	coverage.Snapshot: {
		"source NAME has not finished a snapshot of the table",
		"source NAME had not finished a snapshot of the table",
	},
	coverage.Behind: {
		"source NAME is stopped or behind; see gesta sources describe NAME",
		"source NAME was stopped or behind",
	},
	coverage.Transaction: {
		"source NAME has written only part of a large transaction",
		"source NAME had written only part of a large transaction",
	},
	coverage.ReadAhead: {
		"source NAME has completed a partial row from a later state; use REPLICA IDENTITY FULL or binlog_row_image = FULL",
		"source NAME had completed a partial row from a later state",
	},
	coverage.ForeignRows: {
		"it has rows of another source that are not in the table; delete their streams, and run gesta sources resync NAME",
		"it had rows of another source that source NAME did not find in the table",
	},
	coverage.Gap: {
		"source NAME has a gap in the database's changes; see gesta sources describe NAME",
		"source NAME had a gap in the database's changes",
	},
	coverage.NotFollowed: {
		"source NAME does not follow all of the table's rows and changes; see gesta sources describe NAME",
		"source NAME did not follow all of the table's rows and changes",
	},
	coverage.Unrecorded: {
		"source NAME has not recorded how current the table is; upgrade all nodes, and see gesta sources describe NAME",
		"source NAME ran on an earlier release, which did not record how current the table was",
	},
	coverage.UnrecordedTakeover: {
		"it may have rows of a former source, which was replaced on an earlier release; run gesta sources resync NAME",
		"it may have had rows of a former source, which was replaced on an earlier release",
	},
	Unread:     {present: "this node has not read the state of source NAME yet"},
	viewBehind: {present: "it has not caught up with source NAME"},
	coverage.Imported: {
		past: "its events were imported or recorded later; filter the table events by time, or read a state by revision",
	},
	coverage.Summarized: {
		"it has not caught up with source NAME",
		"an outage or an import may include that time, and retention has removed the details",
	},
	insideCommit: {past: "the position is inside a transaction"},
	beforeStart:  {past: "the log began later"},
	forked:       {past: "a restore or a forced recovery has discarded the events of a period"},
}

// Explain describes a finding, with its remedy and the nearest covered times. It does not change with a heartbeat.
func Explain(u *coverage.Uncovered, isPast bool) string {
	template := causes[u.Reason].present
	if isPast {
		template = causes[u.Reason].past
	}
	if template == "" { // a later release has written the record
		template = fmt.Sprintf("the log records the reason %q", u.Reason)
	}
	return WithNearestTimes(strings.ReplaceAll(template, "NAME", u.Source), u)
}

// WithNearestTimes appends the nearest covered times of a finding, which may be nil, to a cause.
func WithNearestTimes(cause string, u *coverage.Uncovered) string {
	switch {
	case u == nil:
	case !u.Before.IsZero() && !u.After.IsZero():
		return cause + "; the nearest covered times are " + FormatTime(u.Before) + " and " + FormatTime(u.After)
	case !u.Before.IsZero():
		return cause + "; the last covered time is " + FormatTime(u.Before)
	case !u.After.IsZero():
		return cause + "; the first covered time is " + FormatTime(u.After)
	}
	return cause
}

// ExplainPast returns the warning for a finding of CheckTopic or CheckLog about a subject, such as "topic account".
func ExplainPast(subject string, u *coverage.Uncovered) string {
	return "the log does not cover the requested time for " + subject + ": " + Explain(u, true)
}

// FormatTime returns a time as the option at accepts it.
func FormatTime(t time.Time) string { return event.Point{Kind: event.AtTime, Time: t.UTC()}.String() }
