// Package redact cuts secrets out of texts that are shown, logged or stored: errors of drivers and parsers quote the addresses that they
// were given, whole or in parts.
//
// It knows the secrets it is given, and no others.
package redact

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// hidden stands for what was cut out.
const hidden = "***"

// Words are what must not be shown.
type Words struct {
	// texts go wherever they stand, the longest first.
	texts []string
	// names go only where they stand alone: the user shop is no part of shopping.
	names []*regexp.Regexp
}

// Of gives the words of secrets: each of them whole, and the parts of those that are addresses; as they are written, and with what is
// special percent-encoded and decoded.
func Of(secrets ...string) (w Words) {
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

func (w *Words) add(text string) {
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

// address takes apart what looks like one, also when it has a mistake that no parser forgives.
var address = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*://(?:([^/?#]*)@)?([^/?#@]*)(/[^?#]*)?(?:\?([^#]*))?`)

// Passwords are the parts of an address that are secret also where the address itself is none.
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

// names are the other parts: who and where.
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

// Cut takes the words out of a text.
func (w Words) Cut(text string) string {
	for _, word := range w.texts {
		text = strings.ReplaceAll(text, word, hidden)
	}
	for _, name := range w.names {
		for range 2 { // two in a row share what parts them
			text = name.ReplaceAllString(text, "${1}"+hidden+"${2}")
		}
	}
	return text
}
