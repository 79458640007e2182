package source

import (
	"slices"
	"strings"
)

// UnknownColumn is an entry of exclude_columns that matches no upstream column.
type UnknownColumn struct {
	Entry string
	// Hint suggests a similar column name. It is empty or the result of suggest.DidYouMean.
	Hint string
}

func (c UnknownColumn) String() string {
	text := "column " + c.Entry + " in exclude_columns does not exist"
	if c.Hint != "" {
		text += " (" + strings.TrimPrefix(c.Hint, "; ") + ")"
	}
	return text
}

// UnknownColumns is the error that a Checker returns if its only finding is that excluded columns do not exist. A
// misspelled entry excludes nothing, so the data that it was meant to protect would be written to the log.
type UnknownColumns []UnknownColumn

func (u UnknownColumns) Error() string {
	texts := make([]string, len(u))
	for i, c := range u {
		texts[i] = c.String()
	}
	return strings.Join(texts, "; ")
}

// Except returns a warning for each entry that is in stored, and an error for the others. An entry that the stored
// source already has must not block a change, because its column may have been renamed and still be tracked.
func (u UnknownColumns) Except(stored []string) (warnings []string, err error) {
	var added UnknownColumns
	for _, c := range u {
		if slices.Contains(stored, c.Entry) {
			warnings = append(warnings, "warning: "+c.String())
		} else {
			added = append(added, c)
		}
	}
	if len(added) > 0 {
		return warnings, added
	}
	return warnings, nil
}
