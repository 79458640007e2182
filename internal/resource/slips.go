package resource

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// YAML's own errors name what the parser expected. What people did is mostly one of a few slips, which the lines around
// the place show.

var atLine = regexp.MustCompile(`^line (\d+): `)

// syntax gives the line and the reason of YAML's own errors, and what is mostly behind them.
func syntax(text []byte, err error) (line int, what string) {
	what = strings.TrimPrefix(err.Error(), "yaml: ")
	if m := atLine.FindStringSubmatch(what); m != nil {
		line, _ = strconv.Atoi(m[1])
		what = what[len(m[0]):]
	}
	lines := strings.Split(string(text), "\n")
	near := []int{line, line + 1, line - 1} // the parser counts from where it began to wonder
	if line == 0 {
		near = numbered(lines)
	}
	for _, at := range near {
		if at < 1 || at > len(lines) {
			continue
		}
		if advice := cmp.Or(slipIn(lines[at-1], what), steps(lines, at)); advice != "" {
			return at, "invalid YAML (" + what + "): " + advice
		}
	}
	return line, "invalid YAML on or before this line (" + what + `): quote values that contain ": ", " #" or a quote, ` +
		"or that start with one of ! & * { [ % @"
}

func numbered(lines []string) (all []int) {
	for i := range lines {
		all = append(all, i+1)
	}
	return all
}

// slipIn gives the advice for a line; empty: nothing is seen in it.
func slipIn(line, what string) string {
	for _, s := range slips {
		if found := s.pattern.FindStringSubmatch(line); found != nil && strings.Contains(what, s.only) {
			return fmt.Sprintf(s.advice, found[len(found)-1])
		}
	}
	return ""
}

// slips are lines that people write, and what they should. The advice may name the last part that was found.
var slips = []struct {
	pattern *regexp.Regexp
	only    string // a part of the parser's words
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

// steps finds a line that is indented further than the one before it, which has a value already.
func steps(lines []string, at int) string {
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

func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// unseen are characters that look like a space, or like nothing, where a line or a value begins.
var unseen = regexp.MustCompile(`(?m)^\s*[\x{a0}\x{200b}\x{2060}]|^[\s-]*[A-Za-z_]+:[\x{a0}\x{200b}]`)

// findUnseen gives the line of the first of them; 0: there is none.
func findUnseen(text []byte) int {
	at := unseen.FindIndex(text)
	if at == nil {
		return 0
	}
	return 1 + bytes.Count(text[:at[1]], []byte("\n"))
}
