package filter

import (
	"cel.dev/cel-go/cel"

	"github.com/gesta-db/gesta/api/eventwire"
)

// NewClaims makes the language of expressions about what a token says. Their Scope is that of Claims.
func NewClaims() *Language {
	return languageOf([]variable{{"claims", cel.DynType}}, "access token claims as claims.NAME", "claims.groups")
}

// Claims is what a token says, as expressions of NewClaims see it: a JSON object, which may not change meanwhile.
func Claims(doc []byte) *Scope {
	s := new(Scope)
	s.Set(new(eventwire.View), nil)
	s.SetItem(doc)
	return s
}
