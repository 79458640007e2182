package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// setFromInput sets a field to a value from a file, an environment variable or a flag. It rejects values that are
// clearly mistakes, because paths and names accept any string and the mistake would otherwise surface much later.
func (f Field) setFromInput(c *Config, value string) error {
	if f.Kind == Path {
		path, err := PathOf(value)
		if err != nil {
			return err
		}
		return f.Set(c, path)
	}
	if err := checkPlain(value); err != nil {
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
	if f.Kind == Path && pathExists(value) {
		return value
	}
	return PlainValue(value)
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// placeholder matches an unexpanded variable: $HOME or %APPDATA% at the start, or ${NAME} or $(NAME) anywhere.
var placeholder = regexp.MustCompile(`^\$\w+|^%\w+%|\$\{[^}]*\}|\$\([^)]*\)`)

// checkPlain rejects a value that contains control characters, a leading quote or an unexpanded variable.
func checkPlain(value string) error {
	if i := strings.IndexFunc(value, unicode.IsControl); i >= 0 {
		return fmt.Errorf("%q contains a line break or another control character; remove it", value)
	}
	if value != "" && (value[0] == '"' || value[0] == '\'') {
		return fmt.Errorf("%q starts with a literal quote; remove the quotes", value)
	}
	if name := placeholder.FindString(value); name != "" {
		return fmt.Errorf("%q contains the unexpanded variable %s; replace it with its value", value, name)
	}
	return nil
}

// PathOf validates a user-supplied path and expands a leading ~ to the home directory, which shells do only at the
// start of a word. A path that exists as written is returned unchanged.
func PathOf(text string) (string, error) {
	if text == "" || pathExists(text) {
		return text, nil
	}
	if err := checkPlain(text); err != nil {
		return "", err
	}
	first, rest, _ := strings.Cut(filepath.ToSlash(text), "/")
	switch {
	case first == "~":
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("cannot expand %q because the home directory is unknown: %w; use an absolute path", text, err)
		}
		return filepath.Join(home, rest), nil
	case strings.HasPrefix(first, "~") && rest != "":
		return "", errors.New("~user paths are not supported; use an absolute path")
	}
	return text, nil
}
