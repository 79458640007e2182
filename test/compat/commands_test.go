package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// commands returns the commands listed in a program's help, with their arguments, flags and variables.
func commands(t *testing.T, program string) any {
	all := map[string]any{}
	collectCommands(t, program, nil, all)
	return all
}

var (
	subcommand = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*(?: [a-z][a-z-]*)*)(?:  |$)`)
	flagLine   = regexp.MustCompile(`(?m)^(?:  (-\w), |      )(--[a-z][a-z-]*)(=?)`)
	variable   = regexp.MustCompile(`\$GESTA_\w+`)
)

// collectCommands adds the command at path and its subcommands to all.
func collectCommands(t *testing.T, program string, path []string, all map[string]any) {
	help := execute(t, program, nil, "", slices.Concat(path, []string{"--help"})...)
	if help.exit != 0 {
		t.Fatalf("gesta %s --help: %s", strings.Join(path, " "), help.stderr)
	}
	all[strings.Join(append([]string{"gesta"}, path...), " ")] = parseHelp(help.stdout)
	usage, _, _ := strings.Cut(help.stdout, "\n")
	if !strings.Contains(usage, "<command>") || strings.Contains(usage, "<command> ...") || strings.Contains(usage, "/key>") {
		return
	}
	for _, name := range subcommand.FindAllStringSubmatch(help.stdout, -1) {
		if sub := strings.Fields(name[1]); len(sub) == len(path)+1 {
			collectCommands(t, program, sub, all)
		}
	}
}

// currentCommand describes the current form of a recorded command, or returns nil if it is rejected.
func currentCommand(t *testing.T, name string, recorded map[string]any) map[string]any {
	path := strings.Fields(name)[1:]
	help := execute(t, inProcess, nil, "", slices.Concat(path, []string{"--help"})...)
	if help.exit != 0 {
		return nil
	}
	c := parseHelp(help.stdout)
	// An argument that has become optional is still accepted.
	needed, _ := recorded["needs"].([]any)
	needs, _ := c["needs"].([]any)
	takes, _ := c["takes"].([]any)
	if relaxed := len(needed) - len(needs); relaxed > 0 && relaxed <= len(takes) {
		c["needs"] = needed
		c["takes"] = takes[relaxed:]
	}
	return c
}

func TestUnknownCommandHasNoHelp(t *testing.T) {
	if currentCommand(t, "gesta access nonsense", nil) != nil {
		t.Error("an unknown command was accepted")
	}
}

// parseHelp returns the arguments, flags and variables that a help text lists.
func parseHelp(text string) map[string]any {
	usage, _, _ := strings.Cut(text, "\n")
	c := map[string]any{"flags": map[string]any{}, "variables": map[string]any{}}
	parseUsage(usage, c)
	for _, f := range flagLine.FindAllStringSubmatch(text, -1) {
		kind := "switch"
		if f[3] != "" {
			kind = "value"
		}
		for _, name := range []string{f[1], f[2]} {
			if name != "" {
				c["flags"].(map[string]any)[name] = kind
			}
		}
	}
	for _, name := range variable.FindAllString(text, -1) {
		c["variables"].(map[string]any)[name] = true
	}
	return c
}

// parseUsage stores a usage line's required arguments and flags, and its optional arguments, in c.
func parseUsage(usage string, c map[string]any) {
	var arguments, optional, flags []any
	for _, word := range strings.Fields(usage)[2:] {
		switch {
		case strings.HasPrefix(word, "<"):
			arguments = append(arguments, "needed")
		case strings.HasPrefix(word, "[<"):
			optional = append(optional, "optional")
		case strings.HasPrefix(word, "--"):
			name, _, _ := strings.Cut(word, "=")
			flags = append(flags, name)
		}
	}
	c["needs"], c["needs_flags"] = arguments, flags
	if len(optional) > 0 {
		c["takes"] = optional
	}
}
