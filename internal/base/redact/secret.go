// Package redact removes secrets from text that is displayed, logged or stored. Errors from drivers and parsers often
// quote all or part of a connection URL. The package also reads a node's secrets (Store).
//
// It redacts only the secrets that it is given, and does not try to detect others.
package redact

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// mask replaces redacted text.
const mask = "***"

// Redactor removes a fixed set of secrets from text.
type Redactor struct {
	// These secrets are redacted wherever they occur, longest first.
	texts []string
	// names are redacted only as whole words, so that the user "shop" does not match "shopping".
	names []*regexp.Regexp
}

// Of returns a Redactor for the given secrets. It redacts each secret as a whole and, for URLs, its components, in
// literal, percent-encoded and decoded form.
func Of(secrets ...string) (w Redactor) {
	for _, s := range secrets {
		w.add(s)
		for _, part := range Passwords(s) {
			w.add(part)
		}
		for _, name := range names(s) {
			w.names = append(w.names, regexp.MustCompile(`(^|[^\pL\pN_])`+regexp.QuoteMeta(name)+`($|[^\pL\pN_])`))
		}
	}
	slices.SortFunc(w.texts, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	w.texts = slices.Compact(w.texts)
	return w
}

func (w *Redactor) add(text string) {
	for _, form := range []string{text, decoded(text), url.QueryEscape(text), url.PathEscape(text), url.UserPassword("", text).String()[1:]} {
		if form != "" {
			w.texts = append(w.texts, form)
		}
	}
}

func decoded(text string) string {
	plain, err := url.PathUnescape(text)
	if err != nil {
		return text
	}
	return plain
}

// address splits a URL into its components, even if it is too malformed for a parser.
var address = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*://(?:([^/?#]*)@)?([^/?#@]*)(/[^?#]*)?(?:\?([^#]*))?`)

// Passwords returns the parts of a URL that are secret even if the URL as a whole is not.
func Passwords(s string) (parts []string) {
	at := address.FindStringSubmatch(s)
	if at == nil {
		return nil
	}
	if _, password, ok := strings.Cut(at[1], ":"); ok {
		parts = append(parts, password)
	}
	for pair := range strings.SplitSeq(at[4], "&") {
		name, value, _ := strings.Cut(pair, "=")
		if name = strings.ToLower(name); strings.Contains(name, "password") || strings.Contains(name, "secret") || strings.Contains(name, "token") || strings.Contains(name, "key") {
			parts = append(parts, value)
		}
	}
	return slices.DeleteFunc(parts, func(part string) bool { return part == "" })
}

// names returns the other components of a URL: the hosts, the user and the path.
func names(s string) (parts []string) {
	at := address.FindStringSubmatch(s)
	if at == nil {
		return nil
	}
	user, _, _ := strings.Cut(at[1], ":")
	for host := range strings.SplitSeq(at[2], ",") {
		name, _, _ := strings.Cut(host, ":")
		parts = append(parts, host, name)
	}
	parts = append(parts, user, decoded(user), strings.TrimPrefix(at[3], "/"))
	return slices.DeleteFunc(parts, func(part string) bool { return part == "" })
}

// Redact returns text with all secrets masked.
func (w Redactor) Redact(text string) string {
	for _, word := range w.texts {
		text = strings.ReplaceAll(text, word, mask)
	}
	for _, name := range w.names {
		for range 2 { // twice, because adjacent matches share a separator
			text = name.ReplaceAllString(text, "${1}"+mask+"${2}")
		}
	}
	return text
}
