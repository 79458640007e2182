package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// target is a parsed TOPIC[/KEY] argument.
type target struct {
	topic, key string
	stream     bool // a key was given, even if it is empty
}

// parseTarget splits s at the first slash. Any later slashes belong to the key.
func parseTarget(s string) (target, error) {
	topic, key, stream := strings.Cut(s, "/")
	if topic == "" {
		return target{}, errs.New(errs.Invalid, "missing topic in %q; use TOPIC/KEY, for example orders/42", s)
	}
	return target{topic, key, stream}, nil
}

func (t target) String() string {
	if !t.stream {
		return t.topic
	}
	return t.topic + "/" + t.key
}

// positiveCount is a flag value that must be at least 1. It is 0 if the flag is not given.
type positiveCount uint64

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *positiveCount) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil || n == 0 {
		return fmt.Errorf("%.40q is not a positive integer; omit the flag for no limit", text)
	}
	*a = positiveCount(n)
	return nil
}

// parseMetadata parses NAME=VALUE pairs.
func parseMetadata(pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, errs.New(errs.Invalid, "invalid --meta %q: expected NAME=VALUE", p).With("field", "metadata")
		}
		if _, twice := m[name]; twice {
			return nil, errs.New(errs.Invalid, "duplicate --meta name %q", name).With("field", "metadata")
		}
		m[name] = value
	}
	return m, nil
}
