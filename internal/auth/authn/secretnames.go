package authn

import (
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// checkNotSecret returns an error if a name or subject contains a token's secret, which must be neither stored nor
// echoed. The error names the token if it is known.
func (s *Server) checkNotSecret(field, text string) error {
	secret := authz.FindSecret(text)
	if secret == "" && s.AdminTokenSource(authz.Token(strings.TrimPrefix(text, "token:"))) == "" {
		return nil
	}
	if t := s.Enforcer.Policy().Token(hashOf(secret)); t != nil {
		return errs.New(errs.Invalid, "%s contains the secret of token %s, not its name; use the name %[2]s, or the subject %s", field, t.Token.Name, t.Token.Subject()).
			With("field", field)
	}
	return errs.New(errs.Invalid, "%s contains the secret of a token, not its name; `gesta whoami` shows the subject that a token authenticates as", field).
		With("field", field)
}

// storedSecrets returns a warning for each rule and block in which an earlier release stored a secret as a subject.
func storedSecrets(p *authz.Policy) (all []*gestav1.AccessWarning) {
	warn := func(rule, what string, subjects []string) {
		i := slices.IndexFunc(subjects, func(s string) bool { return authz.FindSecret(s) != "" })
		if i < 0 {
			return
		}
		name := "a token"
		if t := p.Token(hashOf(authz.FindSecret(subjects[i]))); t != nil {
			name = "token " + t.Token.Name
		}
		all = append(all, &gestav1.AccessWarning{
			Rule: rule, Message: what + " contains the secret of " + name + " instead of its name, so it does not apply to that token",
			Remedy: "revoke the token, because its secret is stored in plain text, and refer to tokens as token:NAME",
		})
	}
	for i := range p.Rules {
		warn(p.Rules[i].Name, "access rule "+p.Rules[i].Name, p.Rules[i].Subjects)
	}
	for _, subject := range p.Blocked {
		warn("", "a block", []string{subject})
	}
	return all
}
