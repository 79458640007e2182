package filter

import (
	"cel.dev/cel-go/cel"

	"github.com/gesta-db/gesta/api/eventwire"
)

// NewClaims returns the language for expressions over a token's claims. Evaluate them in a Scope returned by Claims.
func NewClaims() *Language {
	return languageOf([]variable{{"claims", cel.DynType}}, "access token claims as claims.NAME", "claims.groups")
}

// Claims returns a Scope in which the variable claims is the given JSON object. The caller must not modify doc while
// the scope is in use.
func Claims(doc []byte) *Scope {
	s := new(Scope)
	s.Set(new(eventwire.View), nil)
	s.SetItem(doc)
	return s
}
