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

// give sets a field to what a file, a variable or a flag has for it. What was surely not meant as it stands there is
// refused, because a path or a name takes any text, and would be found out about later.
func (f Field) give(c *Config, value string) error {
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

// PlainValue is the value of a variable without what files of variables leave around it where no shell reads them:
// blanks, the line end of Windows, and a pair of quotes.
func PlainValue(s string) string {
	s = strings.TrimSpace(s)
	if n := len(s); n > 1 && (s[0] == '"' || s[0] == '\'') && s[n-1] == s[0] {
		return s[1 : n-1]
	}
	return s
}

// plain is PlainValue, but for a path that is there as it is written: an earlier version has made it.
func (f Field) plain(value string) string {
	if f.Kind == Path && isThere(value) {
		return value
	}
	return PlainValue(value)
}

func isThere(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// placeholder finds a variable that nobody has replaced: $HOME and %APPDATA% at the beginning, ${NAME} and $(NAME)
// anywhere.
var placeholder = regexp.MustCompile(`^\$\w+|^%\w+%|\$\{[^}]*\}|\$\([^)]*\)`)

// checkPlain refuses control characters, quotes that were not taken off, and placeholders.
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

// PathOf is the path that a text means: ~ is the home folder, which shells replace only at the beginning of a word. A
// path that is there as it is written is taken as it is written.
func PathOf(text string) (string, error) {
	if text == "" || isThere(text) {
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
