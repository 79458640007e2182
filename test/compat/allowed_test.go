package compat

import (
	_ "embed"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

//go:embed allowed.txt
var allowedText string

// allowance is a line of allowed.txt.
type allowance struct {
	step       string // the title of an upgrade step in the changelog
	difference *regexp.Regexp
}

var allowances = parseAllowances(allowedText)

func parseAllowances(text string) (all []allowance) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			step, pattern, _ := strings.Cut(line, " | ")
			all = append(all, allowance{strings.TrimSpace(step), regexp.MustCompile(pattern)})
		}
	}
	return all
}

func isAllowed(difference string) bool {
	return slices.ContainsFunc(allowances, func(a allowance) bool { return a.difference.MatchString(difference) })
}

// report fails the test with a difference from a release, unless it is allowed.
func report(t *testing.T, difference string) {
	t.Helper()
	if !isAllowed(difference) {
		t.Errorf("%s\nIf this is intended, add an upgrade step to CHANGELOG.md, and a line to allowed.txt", difference)
	}
}

func TestAllowedDifferencesHaveUpgradeSteps(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	must(t, err)
	for _, a := range allowances {
		if !strings.Contains(string(changelog), "**"+a.step+"**") {
			t.Errorf("the changelog has no upgrade step with the bold title %q", a.step)
		}
		if a.difference.MatchString("") {
			t.Errorf("the pattern %q of the step %q allows every difference", a.difference, a.step)
		}
	}
}
