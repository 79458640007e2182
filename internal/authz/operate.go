package authz

import (
	"slices"
	"strings"
)

// Prefixes of the targets of Operate. The name * stands for all subscriptions or sources. A topic stands for those that
// use only that topic.
const (
	SubscriptionTarget = "subscription/"
	SourceTarget       = "source/"
	TopicTarget        = "topic/"
)

// LimitsOperate reports whether the rule grants Operate only within its scope. That is the case if it has a scope that
// none of Read, Append, Execute, Serve and Consume uses. Otherwise, the rule may come from a release in which Operate is
// always cluster-wide, and it keeps that meaning.
func (r *Rule) LimitsOperate() bool {
	return slices.Contains(r.Actions, Operate) && (len(r.Sources) > 0 ||
		len(r.Subscriptions) > 0 && !slices.Contains(r.Actions, Consume) ||
		len(r.Topics) > 0 && !slices.ContainsFunc(r.Actions, Action.usesData))
}

// actionsPrefix precedes the entity kind in the name of the built-in subscription that delivers actions to that kind.
const actionsPrefix = "@actions."

// operates reports whether a target of Operate is within the rule's scope: either the rule lists its name, or the rule
// lists all of its topics.
func (r *Rule) operates(target string, workers map[string][]string) bool {
	if kind, ok := strings.CutPrefix(target, SubscriptionTarget+actionsPrefix); ok { // it delivers actions to that kind
		return covers(r.Subscriptions, nil) || covers(r.Topics, []byte(kind))
	}
	target, _, _ = strings.Cut(target, "@") // NAME@rebuild belongs to NAME
	kind, name, _ := strings.Cut(target, "/")
	var names []string
	switch kind + "/" {
	case SubscriptionTarget:
		names = r.Subscriptions
	case SourceTarget:
		names = r.Sources
	case TopicTarget:
		names = r.Topics
	default:
		return false
	}
	// A * in a worker's pattern is matched only by a * in the rule's, so a match covers every topic of the pattern.
	outside := func(pattern string) bool { return !covers(r.Topics, []byte(pattern)) }
	topics := workers[target]
	return covers(names, []byte(name)) || covers(r.Topics, nil) || len(topics) > 0 && !slices.ContainsFunc(topics, outside)
}
