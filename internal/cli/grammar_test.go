package cli

import (
	"io"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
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
