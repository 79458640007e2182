// Package health is the node's single model of what is wrong.
//
// A component registers a check with the node's [Registry]. The check returns the component's current problems on this
// node. The status command, the API, the console, the gesta_problems metric and the alerts all derive from the registry.
//
// Four rules decide what is a problem:
//
//   - Anything that cannot run.
//   - Anything that has work and makes no progress for [StallThreshold]; see [Progress] and [Problem.Transient].
//   - Sustained failures, refusals or skips that are not the caller's fault; see [Registry.Failed].
//   - Anything that would fail after a restart or a failover; see [Probe].
package health

import (
	"cmp"
	"slices"
	"time"
)

// Severity is the urgency of a problem.
type Severity string

const (
	// Error means that work has stopped or that data is at risk.
	Error Severity = "error"
	// Warning means that work continues, but an operator should act.
	Warning Severity = "warning"
)

// Problem is a condition that needs an operator's attention. Code and Subject identify it. Its JSON form is part of the
// peer protocol.
type Problem struct {
	Code Code `json:"code"`
	// Severity defaults to that of the code.
	Severity Severity `json:"severity"`
	// Subject is the bare name of the affected object, such as a subscription's name or a shard's number. The code
	// determines its kind. It becomes a metric label, so it must never be a stream key.
	Subject string `json:"subject"`
	// Since is when the condition began. It defaults to the time at which the registry first saw it.
	Since time.Time `json:"since"`
	// Cause states what failed, with the values, in the style of an error message. It must not contain secrets. Text
	// that may quote keys or event data must be marked with package sensitive.
	Cause string `json:"cause"`
	// Remedy states what to do. It defaults to that of the code.
	Remedy string `json:"remedy"`

	// Transient marks a condition that is normal for a short time, such as a retry or an election. The registry
	// reports it only once it has lasted for the stall threshold.
	Transient bool `json:"-"`

	// Nodes lists the nodes that report the problem. Checks leave it empty.
	Nodes []string `json:"nodes,omitempty"`
}

// Stopped returns the problem of a component that waits for an operator. If the cause names the command that continues
// it, the default remedy does not apply, because a plain resume would stop it again.
func Stopped(code Code, cause string, namesCommand bool) Problem {
	p := Problem{Code: code, Cause: cause}
	if namesCommand {
		p.Remedy = "follow the steps in the cause; first see docs/operations/runbook.md#" + string(code) +
			" for what they lose or repeat"
	}
	return p
}

// key identifies a problem.
type key struct {
	code    Code
	subject string
}

func (p Problem) key() key { return key{p.Code, p.Subject} }

// Merge combines the problems that have the same code and subject, such as those of several shards or nodes. The most
// severe one, and among those the oldest, provides the text. The result has errors first, then is ordered by code and
// subject.
func Merge(problems []Problem) []Problem {
	problems = slices.Clone(problems)
	slices.SortStableFunc(problems, func(a, b Problem) int { return cmp.Or(compareSeverity(a, b), a.Since.Compare(b.Since)) })
	var merged []Problem
	index := map[key]int{}
	for _, p := range problems {
		i, seen := index[p.key()]
		if !seen {
			index[p.key()] = len(merged)
			merged = append(merged, p)
			continue
		}
		m := &merged[i]
		if p.Since.Before(m.Since) {
			m.Since = p.Since
		}
		m.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Nodes, p.Nodes))))
	}
	slices.SortFunc(merged, func(a, b Problem) int {
		return cmp.Or(compareSeverity(a, b), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
	})
	return merged
}

// compareSeverity orders errors before warnings.
func compareSeverity(a, b Problem) int {
	switch {
	case (a.Severity == Error) == (b.Severity == Error):
		return 0
	case a.Severity == Error:
		return -1
	}
	return 1
}
