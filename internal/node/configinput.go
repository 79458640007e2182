package node

import (
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/userinput"
)

// setFromInput sets a field to a value from a file, an environment variable or a flag. It rejects values that are
// clearly mistakes, because paths and names accept any string and the mistake would otherwise surface much later.
func (f Field) setFromInput(c *Config, value string) error {
	if f.Kind == Path {
		path, err := userinput.PathOf(value)
		if err != nil {
			return err
		}
		return f.Set(c, path)
	}
	if err := userinput.CheckPlain(value); err != nil {
		return err
	}
	return f.Set(c, value)
}

// PlainValue strips what an environment file leaves around a value when no shell interprets it: whitespace, a Windows
// line ending, and a pair of quotes.
func PlainValue(s string) string {
	s = strings.TrimSpace(s)
	if n := len(s); n > 1 && (s[0] == '"' || s[0] == '\'') && s[n-1] == s[0] {
		return s[1 : n-1]
	}
	return s
}

// plain is like PlainValue, but leaves a path unchanged if it exists as written. An earlier version may have created
// such a path.
func (f Field) plain(value string) string {
	if f.Kind == Path && userinput.PathExists(value) {
		return value
	}
	return PlainValue(value)
}
