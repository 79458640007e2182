package query

import (
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// suspiciousComparisons returns the warnings about comparisons that depend on the values that the statement has read.
func (x *execution) suspiciousComparisons() (warnings []notice.Notice) {
	warn := func(message string) {
		warnings = append(warnings, notice.Notice{Code: notice.SuspiciousComparison, Text: message})
	}
	found := x.conn.FoundNotations()
	if found&sqlite.AsNumber != 0 {
		warn("->> returned a number that is compared with text, which never equals a number and sorts after all " +
			"numbers; compare it with a number, as in x ->> 'name' = 120, or write cast(x ->> 'name' as text)")
	}
	if found&sqlite.AsNumeral != 0 {
		warn("->> returned text that is compared with a number, which never equals text and sorts before all text; " +
			"compare it with text, as in x ->> 'name' = '120', or write cast(x ->> 'name' as numeric)")
	}
	if x.statement.needsEventTime && x.events.sawNullTime && !x.events.sawTime {
		warn("events.time is NULL in all events that were read, because their producers set none; " +
			"use recorded for the time that gesta read shows")
	}
	return warnings
}

// parameterNotation returns an entry of typing.Options.Notations.
func parameterNotation(v *gestav1.Value) sqlite.Notations {
	var text string
	switch v := v.GetKind().(type) {
	case *gestav1.Value_Integer, *gestav1.Value_Real:
		return sqlite.AsNumber
	case *gestav1.Value_Text:
		text = v.Text
	case *gestav1.Value_Json:
		text = strings.TrimSpace(v.Json)
	default:
		return sqlite.AsOtherText
	}
	items, isList := strings.CutPrefix(text, "[")
	if !isList {
		return sqlite.NotationOf(text)
	}
	// The first item represents the list, so that a long one need not be parsed for each query.
	first, _, _ := strings.Cut(items, ",")
	first = strings.Trim(first, "] \t\r\n")
	if sqlite.NotationOf(first) == sqlite.AsNumeral {
		return sqlite.AsNumber
	}
	return sqlite.NotationOf(strings.Trim(first, `"`))
}
