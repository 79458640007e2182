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
	// Actions lists the granted actions. `operate`, `observe` and `admin` always apply to the whole cluster. `admin`
	// includes all other actions.
	Actions []string `json:"actions" enum:"read,append,execute,serve,consume,operate,observe,admin"`
	// Topics lists the topics and entity kinds to which the actions `read`, `append`, `execute` and `serve` apply. It
	// is required if the rule grants any of these actions. Use * as a wildcard.
	Topics []string `json:"topics,omitempty"`
	// Subscriptions lists the subscriptions to which the action `consume` applies. It is required if the rule grants
	// that action. Use * as a wildcard.
	Subscriptions []string `json:"subscriptions,omitempty"`
}

func (a *Access) setDefaults() {}

func (a *Access) check(report reportFunc) {
	if len(a.Subjects) == 0 {
		report("subjects", "is empty; list at least one subject, for example token:billing")
	}
	for _, s := range a.Subjects {
		if what := CheckSubject(s); what != "" {
			report("subjects", "contains %.80q, %s", s, what)
		}
	}
	if len(a.Actions) == 0 {
		report("actions", "is empty; valid actions are %s", strings.Join(authz.Actions(), ", "))
	}
	r := a.Rule("")
	topicScoped := slices.ContainsFunc(r.Actions, authz.Action.TopicScoped)
	const clusterWide = "; operate, observe and admin always apply to the whole cluster"
	switch {
	case topicScoped && len(a.Topics) == 0:
		report("topics", `is missing; list the topics, or use ["*"] for all`)
	case !topicScoped && len(a.Topics) > 0:
		report("topics", "is set, but none of the actions applies to topics: it limits only read, append, execute and serve"+clusterWide)
	}
	switch consumes := slices.Contains(r.Actions, authz.Consume); {
	case consumes && len(a.Subscriptions) == 0:
		report("subscriptions", `is missing; list the subscriptions that may be consumed, or use ["*"] for all`)
	case !consumes && len(a.Subscriptions) > 0:
		report("subscriptions", "is set, but consume is not among the actions: it limits only consume"+clusterWide)
	}
	for field, patterns := range map[string][]string{"topics": a.Topics, "subscriptions": a.Subscriptions} {
		for _, p := range patterns {
			if name := strings.ReplaceAll(p, "*", ""); name != "" || p == "" {
				checkTopic(report, field, name)
			}
		}
	}
}

// CheckSubject describes what is wrong with a subject name. It returns "" if the name is valid.
func CheckSubject(s string) string {
	kind, name, _ := strings.Cut(s, ":")
	issuer, person, named := strings.Cut(name, "/")
	switch {
	case s == authz.Anyone:
		return ""
	case strings.Contains(s, "*"):
		return "but wildcards are not supported; list each subject, or use a group"
	case !slices.Contains([]string{"token", "cert", "user", "group"}, kind):
		return "which is not a valid subject; use token:NAME, cert:NAME, user:ISSUER/NAME, group:ISSUER/NAME or anyone"
	case name == "":
		return "which has no name"
	case (kind == "user" || kind == "group") && (!named || issuer == "" || person == ""):
		return "which does not specify an issuer; use " + kind + ":ISSUER/NAME"
	}
	return ""
}

// Rule converts the resource to the form that the authorizer uses.
func (a *Access) Rule(name string) authz.Rule {
	r := authz.Rule{Name: name, Subjects: a.Subjects, Topics: a.Topics, Subscriptions: a.Subscriptions}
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
