package health

import (
	"maps"
	"slices"
	"strings"
)

// The catalog is the one source of the remedies in gesta status and of docs/operations/runbook.md. Its text is
// Markdown, with ~ in place of the backquote, which a raw string cannot contain. Links are relative to the runbook.
//
//go:generate go test -run TestRunbookIsCurrent -update .

// Definition describes a code.
type Definition struct {
	code Code
	// Kind is the kind of object that a problem's subject names.
	Kind     string
	Severity Severity
	// Advice is set if a cluster can have the problem although its requests succeed with correct results, and a
	// failover would work. `gesta status --check` ignores advice, or a rollout that waits for it would never finish.
	Advice bool

	// meaning states what has happened, and its consequences.
	meaning string
	// remedy is the default remedy, in the style of an error message. SUBJECT stands for the problem's subject. It is
	// printed in terminals, so its only markup is ~.
	remedy string
	// details follows the remedy in the runbook. Bold text marks a step that loses or repeats data.
	details string
}

// section is a part of the runbook.
type section struct {
	title   string
	intro   string
	entries []Definition
}

var sections = []section{
	nodeProblems, shardProblems, subscriptionProblems, sourceProblems, entityProblems, viewProblems, retentionProblems,
	backupProblems,
}

var catalog = definitionsByCode()

func definitionsByCode() map[Code]Definition {
	all := map[Code]Definition{}
	for _, s := range sections {
		for _, d := range s.entries {
			all[d.code] = d
		}
	}
	return all
}

// Codes returns all codes in alphabetical order.
func Codes() []Code { return slices.Sorted(maps.Keys(catalog)) }

// Definition returns the code's definition, which is empty for a code of a later version.
func (c Code) Definition() Definition { return catalog[c] }

// remedyFor returns the default remedy for a subject, as plain text.
func (d Definition) remedyFor(subject string) string {
	plain := strings.ReplaceAll(d.remedy, "~", "")
	return strings.ReplaceAll(plain, "SUBJECT", subject)
}
