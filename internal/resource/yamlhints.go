package resource

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// The YAML parser's errors state what it expected. The cause is usually one of a few common mistakes, which this file
// detects in the lines around the error.

// atLine matches the line number at the start of a YAML error.
var atLine = regexp.MustCompile(`^line (\d+): `)

// explainSyntaxError returns the line and message of a YAML error, with a hint about its likely cause.
func explainSyntaxError(text []byte, err error) (line int, message string) {
	message = strings.TrimPrefix(err.Error(), "yaml: ")
	if m := atLine.FindStringSubmatch(message); m != nil {
		line, _ = strconv.Atoi(m[1])
		message = message[len(m[0]):]
	}
	lines := strings.Split(string(text), "\n")
	near := []int{line, line + 1, line - 1} // the parser's line number can be off by one
	if line == 0 {
		near = lineNumbers(lines)
	}
	for _, at := range near {
		if at < 1 || at > len(lines) {
			continue
		}
		if hint := cmp.Or(hintForLine(lines[at-1], message), indentHint(lines, at)); hint != "" {
			return at, "invalid YAML (" + message + "): " + hint
		}
	}
	return line, "invalid YAML on or before this line (" + message + `): quote values that contain ": ", " #" or a quote, ` +
		"or that start with one of ! & * { [ % @"
}

// lineNumbers returns the line numbers from 1 to len(lines).
func lineNumbers(lines []string) (all []int) {
	for i := range lines {
		all = append(all, i+1)
	}
	return all
}

// hintForLine returns the advice for a line, or "" if it shows no known mistake.
func hintForLine(line, message string) string {
	for _, s := range commonMistakes {
		if found := s.pattern.FindStringSubmatch(line); found != nil && strings.Contains(message, s.only) {
			return fmt.Sprintf(s.advice, found[len(found)-1])
		}
	}
	return ""
}

// commonMistakes lists patterns of invalid lines with their advice. The advice is a format string for the last
// submatch.
var commonMistakes = []struct {
	pattern *regexp.Regexp
	only    string // required substring of the parser's message
	advice  string
}{
	{regexp.MustCompile("^\\s*(```|~~~)"), "", "remove the Markdown code fence %s"},
	{regexp.MustCompile(`(\{\{)`), "", "%s starts an unexpanded template"},
	{regexp.MustCompile(`^(--|----+)\s*$`), "", "%s is not a document separator; use exactly three dashes, ---"},
	{regexp.MustCompile(`^ *\t`), "", "indent with spaces, not tabs%.0s"},
	{regexp.MustCompile(`^\s*(?:- )?([a-z_]+):[^\s/]`), "", "add a space after the colon of %s"},
	{regexp.MustCompile(`: *("[^"]*\\[^"]*")`), "", "a backslash starts an escape sequence in double quotes; use single quotes for %s"},
	{regexp.MustCompile(`^(\{|kind:)`), "document start", "separate resources with a --- line%.0s"},
	{regexp.MustCompile(`: *(\*.*)`), "anchor", "quote a value that starts with *: '%s'"},
}

// indentHint returns advice if a field is indented differently from the preceding line, which already has a value.
func indentHint(lines []string, at int) string {
	if at < 2 || !hasValue.MatchString(lines[at-2]) || !isField.MatchString(lines[at-1]) {
		return ""
	}
	if before, now := indent(lines[at-2]), indent(lines[at-1]); now != before {
		return fmt.Sprintf("align it with line %d, or with an enclosing field", at-1)
	}
	return ""
}

var (
	hasValue = regexp.MustCompile(`^ *[a-z_]+: +[^\s#|>&]`)
	isField  = regexp.MustCompile(`^ *[a-z_]+:(\s|$)`)
)

// indent returns the number of spaces at the start of a line.
func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// invisibleChars matches non-ASCII spaces and invisible characters at the start of a line or a value.
var invisibleChars = regexp.MustCompile(`(?m)^\s*[\x{a0}\x{200b}\x{2060}]|^[\s-]*[A-Za-z_]+:[\x{a0}\x{200b}]`)

// findInvisible returns the line of the first match of invisibleChars, or 0.
func findInvisible(text []byte) int {
	at := invisibleChars.FindIndex(text)
	if at == nil {
		return 0
	}
	return 1 + bytes.Count(text[:at[1]], []byte("\n"))
}
