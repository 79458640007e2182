// Package userinput validates the paths and values that a user passes in a flag, an environment variable or a file.
package userinput

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// PathExists reports whether a path exists as written.
func PathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// placeholder matches an unexpanded variable: $HOME or %APPDATA% at the start, or ${NAME} or $(NAME) anywhere.
var placeholder = regexp.MustCompile(`^\$\w+|^%\w+%|\$\{[^}]*\}|\$\([^)]*\)`)

// CheckPlain rejects a value that contains control characters, a leading quote or an unexpanded variable.
func CheckPlain(value string) error {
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
	if text == "" || PathExists(text) {
		return text, nil
	}
	if err := CheckPlain(text); err != nil {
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
