package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/test/testkit"
)

func testParser(t *testing.T) *kong.Kong {
	t.Helper()
	parser, err := newParser(&command.App{Env: command.Env{Out: io.Discard, Err: io.Discard}})
	if err != nil {
		t.Fatal(err)
	}
	return parser
}

// Without a name tag, kong derives the public name from the Go field name, and renaming the field would break users.
func TestEveryCommandFlagAndArgumentHasNameTag(t *testing.T) {
	var check func(*kong.Node)
	check = func(n *kong.Node) {
		for _, arg := range n.Positional {
			if arg.Tag.Name == "" {
				t.Errorf("%s: argument %s has no name tag", n.FullPath(), arg.Name)
			}
		}
		for _, f := range n.Flags {
			if f.Tag.Name == "" && f.Name != "help" {
				t.Errorf("%s: flag --%s has no name tag", n.FullPath(), f.Name)
			}
		}
		for _, child := range n.Children {
			if child.Tag.Name == "" {
				t.Errorf("%s has no name tag", child.FullPath())
			}
			check(child)
		}
	}
	check(testParser(t).Model.Node)
}

var renamedFlags = []struct{ command, name, former, value, otherValue, want string }{
	{"recover dir", "allow-reachable-nodes", "although-other-nodes-answer", "", "=false", "true"},
	{"recover dir", "allow-missing-shards", "although-shards-are-missing", "", "=false", "true"},
	{"bench grow", "max-duration", "at-most", "=5s", "=6s", "5s"},
	{"import-journal", "exclude", "leave-out", "=a", "=b", "[a]"},
	{"bench consume", "in-flight", "in-hand", "=5", "=6", "5"},
}

// parsedFlag parses a command line and returns the value of the named flag.
func parsedFlag(t *testing.T, line, name string) (string, error) {
	t.Helper()
	parsed, err := testParser(t).Parse(strings.Fields(line))
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	err = resolveFlagAliases(parsed)
	for _, f := range parsed.Flags() {
		if f.Name == name {
			return fmt.Sprint(f.Target.Interface()), err
		}
	}
	return "", err
}

func TestRenamedFlagsAcceptBothNames(t *testing.T) {
	for _, f := range renamedFlags {
		current, former := " --"+f.name+f.value, " --"+f.former+f.value
		for _, flags := range []string{current, former, current + former} {
			if got, err := parsedFlag(t, f.command+flags, f.name); err != nil || got != f.want {
				t.Errorf("%s: got %s, %v; want %s", f.command+flags, got, err, f.want)
			}
		}
		line := f.command + current + " --" + f.former + f.otherValue
		_, err := parsedFlag(t, line, f.name)
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), f.name) || !strings.Contains(err.Error(), f.former) {
			t.Errorf("%s: got %v, want an error that names both flags", line, err)
		}
	}
}

func TestServeAcceptsFormerSettingFlags(t *testing.T) {
	for _, flag := range []string{"--min-free-disk", "--disk-floor"} {
		parsed, err := testParser(t).Parse([]string{"serve", flag, "1GiB"})
		if err != nil {
			t.Fatal(err)
		}
		serve := parsed.Selected().Target.Addr().Interface().(*servecmd.ServeCmd)
		if c, err := serve.Load(&command.App{}, nil); err != nil || c.MinFreeDisk != 1<<30 {
			t.Errorf("%s: got %d, %v", flag, c.MinFreeDisk, err)
		}
	}
}

func TestHelpHidesFormerNames(t *testing.T) {
	testkit.Slow(t, "renders the help of every command")
	root := testParser(t).Model.Node
	var help bytes.Buffer
	walk(root, nil, func(path []string, _ *kong.Node) {
		Run(t.Context(), append(path, "--help"), Environment{Env: command.Env{Out: &help, Err: &help}})
	})
	help.WriteString(fmt.Sprint(bashCompletion(root), fishCompletion(root), manual(root, "")))
	text := strings.ReplaceAll(help.String(), `\-`, "-")
	formerNames := []string{"disk-floor", "http-answer-timeout", "door-caller", "access close", "access open"}
	for _, f := range renamedFlags {
		formerNames = append(formerNames, f.former)
	}
	for _, name := range formerNames {
		if strings.Contains(text, name) {
			t.Errorf("help, completion or man pages mention %s", name)
		}
	}
}
