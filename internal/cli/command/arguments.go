package command

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Target is a parsed TOPIC[/KEY] argument.
type Target struct {
	Topic, Key string
	Stream     bool // a key was given, even if it is empty
}

// ParseTarget splits s at the first slash. Any later slashes belong to the key.
func ParseTarget(s string) (Target, error) {
	topic, key, stream := strings.Cut(s, "/")
	if topic == "" {
		return Target{}, errs.New(errs.Invalid, "missing topic in %q; use TOPIC/KEY, for example orders/42", s)
	}
	return Target{topic, key, stream}, nil
}

// String returns the argument as it was given.
func (t Target) String() string {
	if !t.Stream {
		return t.Topic
	}
	return t.Topic + "/" + t.Key
}

// PositiveCount is a flag value that must be at least 1. It is 0 if the flag is not given.
type PositiveCount uint64

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *PositiveCount) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil || n == 0 {
		return fmt.Errorf("%.40q is not a positive integer; omit the flag for no limit", text)
	}
	*a = PositiveCount(n)
	return nil
}

// ParseMetadata parses NAME=VALUE pairs.
func ParseMetadata(pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, errs.New(errs.Invalid, "invalid --meta %q: expected NAME=VALUE", p).With("field", "metadata")
		}
		if _, duplicate := m[name]; duplicate {
			return nil, errs.New(errs.Invalid, "duplicate --meta name %q", name).With("field", "metadata")
		}
		m[name] = value
	}
	return m, nil
}

// ParseExpect parses the value of --expect, and suggests a correction for a misspelled keyword.
func ParseExpect(s string) (client.Expect, error) {
	e, err := client.ParseExpect(s)
	if err == nil {
		return e, nil
	}
	refused := errs.New(errs.Invalid, "invalid --expect %q: must be a revision number, none, exists or any", s).With("field", "expect")
	if candidates := suggestions(s, []string{"none", "exists", "any"}); len(candidates) > 0 {
		return e, WithHint(refused, "did you mean "+candidates[0]+"?")
	}
	return e, refused
}

// CheckArgOrder rejects the arguments of append and send if they are clearly in the wrong order. It accepts names that
// are unusual but could be intended.
func CheckArgOrder(first, second, example string) error {
	var wrong string
	switch begins := strings.HasPrefix(second, "{") || strings.HasPrefix(second, "["); {
	case begins && json.Valid([]byte(second)):
		wrong = "the second argument is JSON, but the data must come last"
	case strings.Contains(second, "/") && !isTopic(first) && isTopic(second):
		wrong = second + " must come before " + first
	default:
		return nil
	}
	return WithHint(errs.New(errs.Invalid, "arguments are in the wrong order: %s", wrong), "example: "+example)
}

// isTopic reports whether the part of name before any slash is a valid topic name.
func isTopic(name string) bool {
	topic, _, _ := strings.Cut(name, "/")
	return topic != "" && strings.Trim(topic, "abcdefghijklmnopqrstuvwxyz0123456789._-") == ""
}
