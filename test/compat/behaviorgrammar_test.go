package compat

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// grammar generates inputs from a file in the directory grammars, starting at the symbol "input":
//
//	// A comment.
//	symbol:
//	  a production, in which <other> expands a symbol and #1 repeats the first expansion
//	  several ¦ productions ¦ in one line
//
// A production that is listed twice is chosen twice as often. ∅ is the empty production.
type grammar struct {
	t       *testing.T
	random  *rand.Rand
	symbols map[string][]string
	// unused has the productions that each symbol must use before it repeats one, so that a short run covers them all.
	unused map[string][]string
}

var (
	symbolReference = regexp.MustCompile(`<[a-z][a-z0-9-]*>`)
	backReference   = regexp.MustCompile(`#[1-9]`)
)

func loadGrammar(t *testing.T, name string) *grammar {
	text, err := os.ReadFile(filepath.Join("grammars", name+".txt"))
	must(t, err)
	g := &grammar{t, rand.New(rand.NewPCG(testkit.Seed(), 0)), map[string][]string{}, map[string][]string{}}
	var symbol string
	for raw := range strings.Lines(string(text)) {
		switch line := strings.TrimSpace(raw); {
		case line == "" || strings.HasPrefix(line, "//"):
		case raw[0] != ' ':
			symbol = strings.TrimSuffix(line, ":")
		default:
			g.symbols[symbol] = append(g.symbols[symbol], strings.Split(line, " ¦ ")...)
		}
	}
	return g
}

func (g *grammar) choose(symbol string) string {
	unused := g.unused[symbol]
	if len(unused) == 0 {
		unused = slices.Clone(g.symbols[symbol])
	}
	if len(unused) == 0 {
		g.t.Fatalf("the grammar has no production for <%s>", symbol)
	}
	i := g.random.IntN(len(unused))
	production := unused[i]
	g.unused[symbol] = slices.Delete(unused, i, i+1)
	return production
}

func (g *grammar) expand(symbol string) string {
	production := g.choose(symbol)
	if production == "∅" {
		return ""
	}
	var parts []string
	template := symbolReference.ReplaceAllStringFunc(production, func(reference string) string {
		parts = append(parts, g.expand(strings.Trim(reference, "<>")))
		return fmt.Sprint("#", len(parts))
	})
	return backReference.ReplaceAllStringFunc(template, func(reference string) string { return parts[reference[1]-'1'] })
}
