package authz

import (
	"regexp"
	"strings"
)

// secretPattern matches a token that the cluster issued (52 base32 digits, possibly truncated by a copy), a node's
// admin token (26 digits) and a JSON Web Token.
var secretPattern = regexp.MustCompile(
	TokenPrefix + `(?:[a-z2-7]{40,}|[a-z2-7]{26}\b)|eyJ[\w-]{8,}\.eyJ[\w-]{8,}(?:\.[\w-]*)?`)

// FindSecret returns the first part of text that has the form of a token's secret, or "" if there is none.
func FindSecret(text string) Token {
	if !strings.Contains(text, TokenPrefix) && !strings.Contains(text, "eyJ") {
		return ""
	}
	return Token(secretPattern.FindString(text))
}

// RedactSecrets replaces everything in text that FindSecret would find with a placeholder.
func RedactSecrets(text string) string {
	return secretPattern.ReplaceAllLiteralString(text, Token("").String())
}
