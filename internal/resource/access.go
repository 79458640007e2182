package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
)

// Access is an access control (RBAC) rule that grants actions to subjects. There are no deny rules: in enforced
// mode, every request that no rule allows is denied.
type Access struct {
	// Subjects lists the subjects that are granted access. Each is token:NAME, cert:NAME, user:ISSUER/NAME,
	// group:ISSUER/NAME or `anyone`. The subject `anyone` includes anonymous callers.
	Subjects []string `json:"subjects"`
	// Actions lists the granted actions. `observe` and `admin` always apply to the whole cluster, and `admin` includes
	// all other actions. To limit `operate`, grant it in a rule of its own that lists topics, subscriptions or sources.
	Actions []string `json:"actions" enum:"read,append,execute,serve,consume,operate,observe,admin,erase,manage_views,query"`
	// Topics lists the topics and entity kinds to which the actions `read`, `append`, `execute`, `serve`, `erase` and
	// `manage_views` apply. It is required if the rule grants any of these actions. It limits `operate` to the
	// subscriptions that read, and the sources that write, only these topics. Use * as a wildcard.
	Topics []string `json:"topics,omitempty"`
	// Subscriptions lists the subscriptions to which the actions `consume` and `operate` apply. It is required if the
	// rule grants `consume`. Use * as a wildcard.
	Subscriptions []string `json:"subscriptions,omitempty"`
	// Sources lists the sources to which the action `operate` applies. Use * as a wildcard.
	Sources []string `json:"sources,omitempty"`
	// Cursors lists the cursors that the subjects may view, move and delete even if another subject created them. It
	// requires the action `read`. Use * as a wildcard.
	Cursors []string `json:"cursors,omitempty"`
	// Views lists the views to which the action `query` applies. It is required if the rule grants `query`. Use * as a
	// wildcard.
	Views []string `json:"views,omitempty"`
}

func (a *Access) setDefaults() {}

func (a *Access) check(report reportFunc) {
	if len(a.Subjects) == 0 {
		report("subjects", "is empty; list at least one subject, for example token:billing")
	}
	for _, s := range a.Subjects {
		if message := CheckSubject(s); message != "" {
			report("subjects", "contains %.80q, %s", authz.RedactSecrets(s), message)
		}
	}
	if len(a.Actions) == 0 {
		report("actions", "is empty; valid actions are %s", strings.Join(authz.Actions(), ", "))
	}
	r := a.Rule("")
	topicScoped := slices.ContainsFunc(r.Actions, authz.Action.TopicScoped)
	canOperate := slices.Contains(r.Actions, authz.Operate)
	const clusterWide = "; observe and admin always apply to the whole cluster"
	switch {
	case topicScoped && len(a.Topics) == 0:
		report("topics", `is missing; list the topics, or use ["*"] for all`)
	case !topicScoped && !canOperate && len(a.Topics) > 0:
		report("topics", "is set, but none of the actions applies to topics: it limits only read, append, execute, serve, erase, manage_views and operate"+clusterWide)
	}
	switch consumes := slices.Contains(r.Actions, authz.Consume); {
	case consumes && len(a.Subscriptions) == 0:
		report("subscriptions", `is missing; list the subscriptions that may be consumed, or use ["*"] for all`)
	case !consumes && !canOperate && len(a.Subscriptions) > 0:
		report("subscriptions", "is set, but consume is not among the actions: it limits only consume and operate"+clusterWide)
	}
	if !canOperate && len(a.Sources) > 0 {
		report("sources", "is set, but operate is not among the actions: it limits only operate"+clusterWide)
	}
	if !slices.Contains(r.Actions, authz.Read) && len(a.Cursors) > 0 {
		report("cursors", "is set, but read is not among the actions: using cursors requires read")
	}
	switch queries := slices.Contains(r.Actions, authz.Query); {
	case queries && len(a.Views) == 0:
		report("views", `is missing; list the views that may be queried, or use ["*"] for all`)
	case !queries && len(a.Views) > 0:
		report("views", "is set, but query is not among the actions: it limits only query")
	}
	scopes := map[string][]string{
		"topics": a.Topics, "subscriptions": a.Subscriptions, "sources": a.Sources, "cursors": a.Cursors, "views": a.Views,
	}
	for field, patterns := range scopes {
		for _, p := range patterns {
			if authz.FindSecret(p) != "" {
				report(field, "contains the secret of a token; list names only")
			} else if name := strings.ReplaceAll(p, "*", ""); name != "" || p == "" {
				checkTopic(report, field, name)
			}
		}
	}
}

// CheckSubject describes what is wrong with a subject name. It returns "" if the name is valid.
func CheckSubject(s string) string {
	kind, name, _ := strings.Cut(s, ":")
	issuer, user, named := strings.Cut(name, "/")
	switch {
	case s == authz.Anyone:
		return ""
	case authz.FindSecret(s) != "":
		return "which is the secret of a token, not its name; `gesta whoami` shows the subject that a token authenticates as"
	case strings.Contains(s, "*"):
		return "but wildcards are not supported; list each subject, or use a group"
	case !slices.Contains([]string{"token", "cert", "user", "group"}, kind):
		return "which is not a valid subject; use token:NAME, cert:NAME, user:ISSUER/NAME, group:ISSUER/NAME or anyone"
	case name == "":
		return "which has no name"
	case (kind == "user" || kind == "group") && (!named || issuer == "" || user == ""):
		return "which does not specify an issuer; use " + kind + ":ISSUER/NAME"
	}
	return ""
}

// Rule converts the resource to the form that the authorizer uses.
func (a *Access) Rule(name string) authz.Rule {
	r := authz.Rule{
		Name: name, Subjects: a.Subjects,
		Topics: a.Topics, Subscriptions: a.Subscriptions, Sources: a.Sources, Cursors: a.Cursors, Views: a.Views,
	}
	for _, action := range a.Actions {
		r.Actions = append(r.Actions, authz.ParseAction(action))
	}
	return r
}

// Rules returns the access rules among the resources. A rule that this version cannot parse grants nothing.
func Rules(all []Resource) (rules []authz.Rule) {
	for i := range all {
		if all[i].Kind != KindAccess {
			continue
		}
		if body, err := Parse(KindAccess, all[i].Version().Spec); err == nil {
			rules = append(rules, body.(*Access).Rule(all[i].Name))
		}
	}
	return rules
}

// WorkerTopics returns the subscriptions and sources among the resources, as authz.PolicySpec.Workers.
func WorkerTopics(all []Resource) map[string][]string {
	workers := map[string][]string{}
	for i := range all {
		r := &all[i]
		switch body, _ := Parse(r.Kind, r.Version().Spec); body := body.(type) {
		case *Subscription:
			workers[authz.SubscriptionTarget+r.Name] = body.Patterns()
		case *Source:
			topics := []string{placeholder.ReplaceAllString(body.Topic, "*")}
			if body.CapturesTables() {
				topics = body.TopicPatterns()
			}
			workers[authz.SourceTarget+r.Name] = topics
		}
	}
	return workers
}
