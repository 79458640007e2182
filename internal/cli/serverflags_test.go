package cli

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/node"
)

// serverCommands maps each command that starts a server to the defaults that it overrides.
func serverCommands() map[string]map[string]string {
	return map[string]map[string]string{
		"serve": nil, "as chief-of-state": chiefOfStateDefaults(), "as goethe": goetheDefaults(), "as bkes": bkesDefaults(),
		"as committed": committedDefaults(),
	}
}

// parseOnly parses a command line without running the command.
func parseOnly(t *testing.T, a *app, args ...string) *kong.Context {
	t.Helper()
	parser, err := a.newParser()
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := parser.Parse(args)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func TestHelpShowsTheDefaultsOfEachMode(t *testing.T) {
	for command, defaults := range serverCommands() {
		help := map[string]string{}
		for _, f := range parseOnly(t, &app{}, strings.Fields(command)...).Selected().Flags {
			help[f.Name] = f.Help
		}
		for name, value := range defaults {
			flag := node.Field{Name: name}.Flag()
			if !strings.Contains(help[flag], "(default "+value+")") {
				t.Errorf("gesta %s --%s: help is %q, want default %s", command, flag, help[flag], value)
			}
		}
	}
}

func TestServerSettingsMayBeEmptyInEveryMode(t *testing.T) {
	for command := range serverCommands() {
		a := &app{}
		if err := a.checkFlagValues(parseOnly(t, a, append(strings.Fields(command), "--http=")...)); err != nil {
			t.Errorf("gesta %s --http=: %v", command, err)
		}
		if a.checkFlagValues(parseOnly(t, a, append(strings.Fields(command), "--config=")...)) == nil {
			t.Errorf("gesta %s accepted an empty --config", command)
		}
	}
}
