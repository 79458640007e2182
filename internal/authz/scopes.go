package authz

import (
	"slices"
	"strings"
)

// Scope describes where an identity may perform one action. The lists hold names and patterns.
type Scope struct {
	Action                                Action
	Cluster                               bool // the action is allowed on the cluster itself
	Topics, Subscriptions, Sources, Views []string
}

// ScopesOf returns the scope of each action that an identity may perform now. In permissive mode, nothing is limited.
// The result is for display; only Decide authorizes a request.
func (p *Policy) ScopesOf(identity *Identity) (all []Scope) {
	r := p.permissionsOf(identity)
	rules := r.rules
	switch {
	case !p.Enforced, r.override != nil && r.override.Allowed:
		rules = []*Rule{{Actions: []Action{Admin}}}
	case r.override != nil:
		return nil
	}
	for a := Read; a <= Query; a++ {
		s := Scope{Action: a}
		for _, rule := range rules {
			s.add(rule, p.Workers)
		}
		if s.Cluster || len(s.Topics)+len(s.Subscriptions)+len(s.Sources)+len(s.Views) > 0 {
			s.Views = simplify(s.Views)
			s.Topics, s.Subscriptions, s.Sources = simplify(s.Topics), simplify(s.Subscriptions), simplify(s.Sources)
			all = append(all, s)
		}
	}
	return all
}

// add extends the scope by what a rule grants. It mirrors Rule.allows.
func (s *Scope) add(r *Rule, workers map[string][]string) {
	everything := []string{"*"}
	if slices.Contains(r.Actions, Admin) {
		r = &Rule{Actions: []Action{s.Action, Read, Consume}, Topics: everything, Subscriptions: everything, Views: everything}
	}
	switch {
	case !slices.Contains(r.Actions, s.Action):
	case s.Action.TopicScoped():
		s.Topics = append(s.Topics, r.Topics...)
	case s.Action == Consume:
		s.Subscriptions = append(s.Subscriptions, r.Subscriptions...)
	case s.Action == Query:
		s.Views = append(s.Views, r.Views...)
	case s.Action != Operate:
		s.Cluster = true
	case !r.LimitsOperate() || covers(r.Topics, nil):
		s.Cluster, s.Subscriptions, s.Sources = s.Cluster || !r.LimitsOperate(), everything, everything
	default:
		s.Subscriptions, s.Sources = append(s.Subscriptions, r.Subscriptions...), append(s.Sources, r.Sources...)
		for _, kind := range r.Topics {
			s.Subscriptions = append(s.Subscriptions, actionsPrefix+kind)
		}
		for target := range workers {
			if !r.operates(target, workers) {
				continue
			}
			if name, ok := strings.CutPrefix(target, SubscriptionTarget); ok {
				s.Subscriptions = append(s.Subscriptions, name)
			} else {
				s.Sources = append(s.Sources, strings.TrimPrefix(target, SourceTarget))
			}
		}
	}
}

// simplify sorts patterns and removes duplicates. If one of them matches everything, it returns only that one.
func simplify(patterns []string) []string {
	if covers(patterns, nil) {
		return []string{"*"}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}
