package cli

import (
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestParseMatchesKong compares parse with kong's own Parse, on random command lines for every command.
func TestParseMatchesKong(t *testing.T) {
	testkit.Slow(t, "builds over a thousand parsers")
	a := &command.App{Env: command.Env{Out: io.Discard, Err: io.Discard}}
	whole, err := newParser(a)
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 2))
	failures := map[string]bool{}
	var visit func(n *kong.Node, path []string)
	visit = func(n *kong.Node, path []string) {
		for round := range 6 {
			args := randomArgs(r, n, path, round)
			ours, err1 := newParserFor(a, args[0])
			theirs, err2 := newParserFor(a, args[0])
			if err1 != nil || err2 != nil {
				t.Fatal(err1, err2)
			}
			c, got := parse(ours, args)
			_, want := theirs.Parse(args)
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%q: got error %v, want %v", args, got, want)
			}
			if got == nil && !reflect.DeepEqual(ours.Model.Target.Interface(), theirs.Model.Target.Interface()) {
				t.Errorf("%q: the parsed values differ", args)
			}
			if got == nil && runnerOf(selected(c)) == nil {
				t.Errorf("%q: the command has no Run method", args)
			}
			for _, kind := range []string{"must be one of", "missing flags", `expected "<`, "expected one of", "used together"} {
				failures[kind] = failures[kind] || strings.Contains(fmt.Sprint(want), kind)
			}
		}
		for _, child := range n.Children {
			visit(child, append(path[:len(path):len(path)], child.Name))
		}
	}
	for _, n := range whole.Model.Children {
		visit(n, []string{n.Name})
	}
	for kind, seen := range failures {
		if !seen {
			t.Errorf("no command line failed with %q", kind)
		}
	}
}

// randomArgs returns a command line for a command. Round 0 has no arguments, and later rounds favor the flags with rules.
func randomArgs(r *rand.Rand, n *kong.Node, path []string, round int) []string {
	args := path[:len(path):len(path)]
	if round == 0 {
		return args
	}
	value := func(v *kong.Value) string {
		if choices := v.EnumSlice(); v.Enum != "" && r.IntN(5) > 0 {
			return choices[r.IntN(len(choices))]
		}
		return "1"
	}
	for _, p := range n.Positional {
		if r.IntN(8) > 0 {
			args = append(args, value(p))
		}
	}
	for _, f := range n.Flags {
		switch hasRule := f.Required || f.Enum != "" || len(f.Xor) > 0; {
		case !hasRule || r.IntN(2) == 0:
		case f.IsBool():
			args = append(args, "--"+f.Name)
		default:
			args = append(args, "--"+f.Name+"="+value(f.Value))
		}
	}
	return args
}

// TestGrammarUsesOnlySupportedFeatures rejects the features of kong that parse ignores.
func TestGrammarUsesOnlySupportedFeatures(t *testing.T) {
	parser, err := newParser(&command.App{})
	if err != nil {
		t.Fatal(err)
	}
	checkMethods := func(name string, target reflect.Value) {
		for _, method := range []string{"BeforeReset", "BeforeResolve", "BeforeApply", "AfterApply", "AfterRun", "Validate"} {
			if _, ok := reflect.PointerTo(target.Type()).MethodByName(method); ok {
				t.Errorf("%s has the method %s, which is never called", name, method)
			}
		}
	}
	_ = kong.Visit(parser.Model, func(v kong.Visitable, next kong.Next) error {
		switch v := v.(type) {
		case *kong.Node:
			checkMethods(v.Path(), v.Target)
			if len(v.Children) > 0 && runnerOf(v) != nil {
				t.Errorf("%s has subcommands, which do not call its Run method", v.Path())
			}
		case *kong.Flag:
			if len(v.And)+len(v.LastWins) > 0 || v.Required && len(v.Xor) > 0 {
				t.Errorf("--%s is in a kind of group that is not checked", v.Name)
			}
		case *kong.Value:
			if v.Name != "help" {
				checkMethods(v.Name, v.Target)
			}
			if typ := v.Target.Type(); v.Enum != "" && typ.Kind() != reflect.String && typ != reflect.TypeFor[*string]() {
				t.Errorf("%s is an enum of type %s, but only strings are checked", v.Name, typ)
			}
		}
		return next(nil)
	})
}

func TestJoinRelativeTimes(t *testing.T) {
	got := joinRelativeTimes([]string{"read", "t", "--from", "-2h", "--from", "--limit", "--from", "5", "--", "--from", "-1h"})
	want := []string{"read", "t", "--from=-2h", "--from", "--limit", "--from", "5", "--", "--from", "-1h"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
