package authn

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// ValidateRules validates a change of access rules, where rules is the resulting set and applied holds the rules being
// applied. It returns notes on those rules, keyed by rule name. Unless force is set, it rejects a change that
// would remove the caller's own admin permission.
//
// Even with force, it rejects a new or changed rule that appears to limit admin to some topics or subscriptions. Rules
// that are already stored are reported instead; see overgrants.
func (s *Server) ValidateRules(caller admin.Caller, rules, applied []authz.Rule, force bool) (map[string][]string, error) {
	if err := s.AuthorizeChange(caller); err != nil {
		return nil, err
	}
	for i := range applied {
		if err := s.checkNotSecret("name", applied[i].Name); err != nil {
			return nil, err
		}
		for _, subject := range applied[i].Subjects {
			if err := s.checkNotSecret("subjects", subject); err != nil {
				return nil, err
			}
		}
		if o := applied[i].Overgrant(); o != nil && o.Rejected {
			return nil, errs.New(errs.Invalid, "%s; %s", o.Message, o.Remedy).With("field", "actions").With("rule", o.Rule)
		}
	}
	now := s.Enforcer.Policy()
	next := now.PolicySpec
	next.Rules = rules
	if !force && now.Enforced && caller.Identity != nil && !authz.NewPolicy(next).Decide(caller.Identity, authz.Admin, nil).Allowed {
		return nil, errs.New(errs.Conflict, "this change would remove your own admin permission (%s); correct the rules or pass --force. A user who can read a node's data directory always has admin access to that node", caller.Identity)
	}
	notes := map[string][]string{}
	for i := range applied {
		notes[applied[i].Name] = s.ruleWarnings(&applied[i], now.Enforced)
	}
	return notes, nil
}

// ruleWarnings returns warnings about a rule for the operator.
func (s *Server) ruleWarnings(r *authz.Rule, enforced bool) (notes []string) {
	if !enforced {
		notes = append(notes, "access control is in permissive mode, so rules are not enforced yet; `gesta access status` shows which callers would be denied")
	}
	if slices.Contains(r.Subjects, authz.Anyone) && !slices.Equal(r.Actions, []authz.Action{authz.Read}) {
		notes = append(notes, "this rule grants more than read to all callers, including anonymous ones")
	}
	for _, subject := range r.Subjects {
		if name, is := strings.CutPrefix(subject, "token:"); is && !s.exists(subject) {
			notes = append(notes, "token "+name+" does not exist yet; a token created with that name will get these permissions")
		}
	}
	return notes
}
