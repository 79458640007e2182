package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/node"
)

// serverCommands maps each command that starts a server to the defaults that it overrides.
func serverCommands() map[string]map[string]string {
	return map[string]map[string]string{
		"serve": nil, "as chief-of-state": compatcmd.ChiefOfStateDefaults(), "as goethe": compatcmd.GoetheDefaults(), "as bkes": compatcmd.BKESDefaults(),
		"as committed": compatcmd.CommittedDefaults(),
	}
}

// parseOnly parses a command line without running the command.
func parseOnly(t *testing.T, a *command.App, args ...string) *kong.Context {
	t.Helper()
	parser, err := newParser(a)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := parser.Parse(args)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func TestHelpShowsModeDefaults(t *testing.T) {
	for mode, defaults := range serverCommands() {
		help := map[string]string{}
		for _, f := range parseOnly(t, &command.App{}, strings.Fields(mode)...).Selected().Flags {
			help[f.Name] = f.Help
		}
		for name, value := range defaults {
			flag := node.Field{Name: name}.Flag()
			if !strings.Contains(help[flag], "(default "+value+")") {
				t.Errorf("gesta %s --%s: help is %q, want default %s", mode, flag, help[flag], value)
			}
		}
	}
}

func TestServerSettingsMayBeEmptyInEveryMode(t *testing.T) {
	for mode := range serverCommands() {
		a := &command.App{}
		if err := checkFlagValues(a, parseOnly(t, a, append(strings.Fields(mode), "--http=")...)); err != nil {
			t.Errorf("gesta %s --http=: %v", mode, err)
		}
		if checkFlagValues(a, parseOnly(t, a, append(strings.Fields(mode), "--config=")...)) == nil {
			t.Errorf("gesta %s accepted an empty --config", mode)
		}
	}
}

func TestEverySettingHasAFlag(t *testing.T) {
	var grammar struct {
		Serve servecmd.ServeCmd `cmd:""`
	}
	grammar.Serve.Plugins = servecmd.SettingFlags(nil)
	parser, err := kong.New(&grammar, kong.Name("gesta"))
	if err != nil {
		t.Fatal(err)
	}
	args, want := []string{"serve"}, map[string]string{}
	for _, s := range node.Fields() {
		value := s.Default
		if s.Kind == node.Bool {
			args = append(args, "--"+s.Flag())
			value = "true"
		} else {
			args = append(args, "--"+s.Flag()+"="+value)
		}
		want[s.Flag()] = value
	}
	if _, err := parser.Parse(args); err != nil {
		t.Fatal(err)
	}
	if got := grammar.Serve.ExplicitFlags(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if len(want) < 10 || !strings.Contains(fmt.Sprint(want), "drain-timeout") {
		t.Errorf("few settings: %v", want)
	}
}

func TestOmittedFlagsSetNothing(t *testing.T) {
	c := servecmd.ServeCmd{Plugins: servecmd.SettingFlags(nil)}
	if got := c.ExplicitFlags(); len(got) != 0 {
		t.Errorf("got %v", got)
	}
}
