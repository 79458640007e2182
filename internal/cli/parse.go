package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/node"
)

// This file replaces kong's Parse, Validate and Run. They look up methods by name, which forces the linker to keep
// every exported method of every dependency and makes the binary much larger. Kong's hooks, validators and "and" groups
// are therefore not available to commands.

// runner is a command that can be run, as opposed to a group of commands.
type runner interface{ Run(*command.App) error }

// serverRunner is a command that starts a server: ServeCmd, or a command that embeds it.
type serverRunner interface{ SetNodeOptions([]node.Option) }

// runnerOf returns the command of a node, or nil if it only groups other commands.
func runnerOf(n *kong.Node) runner {
	r, _ := n.Target.Addr().Interface().(runner)
	return r
}

// parseError is a mistake in a command line.
type parseError struct {
	error
	context *kong.Context
}

func (e *parseError) Unwrap() error { return e.error }

// parse fills the parser's grammar from a command line. For --help, it prints the help and calls the parser's Exit.
func parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	c, err := kong.Trace(parser, args)
	if err != nil {
		return nil, err
	}
	if err := apply(c); err != nil {
		return nil, &parseError{err, c}
	}
	return c, nil
}

// apply stores the traced arguments, with the defaults and environment variables of the others, and validates them.
func apply(c *kong.Context) error {
	if c.Error != nil {
		return c.Error
	}
	if slices.ContainsFunc(c.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag == c.Model.HelpFlag }) {
		if err := c.PrintUsage(false); err != nil {
			return err
		}
		c.Exit(0)
	}
	if err := c.Reset(); err != nil {
		return err
	}
	if err := c.Resolve(); err != nil {
		return err
	}
	if _, err := c.Apply(); err != nil {
		return err
	}
	for _, check := range []func(*kong.Context) error{checkEnums, checkRequiredFlags, checkComplete, checkExclusiveFlags} {
		if err := check(c); err != nil {
			return err
		}
	}
	return nil
}

// selected returns the deepest command on the command line, or the root.
func selected(c *kong.Context) *kong.Node {
	if n := c.Selected(); n != nil {
		return n
	}
	return c.Model.Node
}

// checkEnums rejects a flag or argument whose value is not one of those in its enum tag.
func checkEnums(c *kong.Context) error {
	values := slices.Clone(selected(c).Positional)
	for _, f := range c.Flags() {
		values = append(values, f.Value)
	}
	for _, v := range values {
		target := reflect.Indirect(v.Target)
		if v.Enum == "" || !target.IsValid() || v.Required && !v.Set {
			continue
		}
		if got := target.String(); !slices.Contains(v.EnumSlice(), got) {
			return fmt.Errorf("%s must be one of %s but got %q", v.ShortSummary(), strings.Join(quoteAll(v.EnumSlice()), ","), got)
		}
	}
	return nil
}

// checkRequiredFlags rejects a command line that lacks a required flag.
func checkRequiredFlags(c *kong.Context) error {
	var missing []string
	for _, f := range c.Flags() {
		if f.Required && !f.Set {
			missing = append(missing, f.Summary())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return fmt.Errorf("missing flags: %s", strings.Join(missing, ", "))
}

// maxExpected is the number of alternatives that an error lists.
const maxExpected = 5

// checkComplete rejects a command line that lacks a subcommand or a required argument.
func checkComplete(c *kong.Context) error {
	n := selected(c)
	var args, expected []string
	for _, p := range n.Positional {
		if p.Required && !p.Set {
			args = append(args, p.Summary())
		}
	}
	if len(args) > 0 {
		expected = append(expected, strings.Join(args, " "))
	}
	for _, child := range n.Children {
		if !child.Hidden && runnerOf(n) == nil {
			expected = append(expected, child.Name)
		}
	}
	switch expected = quoteAll(expected); {
	case len(expected) == 0:
		return nil
	case len(expected) == 1:
		return fmt.Errorf("expected %s", expected[0])
	case len(expected) > maxExpected:
		expected = append(expected[:maxExpected], "...")
	}
	return fmt.Errorf("expected one of %s", strings.Join(expected, ", "))
}

// checkExclusiveFlags rejects two flags that share a group in their xor tags.
func checkExclusiveFlags(c *kong.Context) error {
	given := map[string]*kong.Flag{}
	for _, f := range c.Flags() {
		for _, group := range f.Xor {
			if other := given[group]; f.Set && other != nil {
				return fmt.Errorf("--%s and --%s can't be used together", other.Name, f.Name)
			}
			if f.Set {
				given[group] = f
			}
		}
	}
	return nil
}

// quoteAll returns the words in double quotes.
func quoteAll(words []string) []string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = strconv.Quote(w)
	}
	return quoted
}
