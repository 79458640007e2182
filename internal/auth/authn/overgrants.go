package authn

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
)

// overgrants returns a warning for each rule that grants more than its scope suggests.
func overgrants(rules []authz.Rule) (all []*gestav1.AccessWarning) {
	for _, o := range authz.Overgrants(rules) {
		all = append(all, &gestav1.AccessWarning{
			Rule: o.Rule, Subjects: o.Subjects, Actions: o.Actions, Message: o.Message, Remedy: o.Remedy,
		})
	}
	return all
}

// logOvergrants logs each overgrant that the previous rules did not have. At startup, that is all of them.
func (s *Server) logOvergrants(previous, current []authz.Rule) {
	logged := map[string]bool{}
	for _, o := range authz.Overgrants(previous) {
		logged[o.Message] = true
	}
	for _, o := range authz.Overgrants(current) {
		if !logged[o.Message] {
			s.Logger.Warn("an access rule grants more than its scope suggests",
				"rule", o.Rule, "problem", o.Message, "remedy", o.Remedy)
		}
	}
}
