package compat

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// grammar generates inputs from a file in the directory grammars, starting at the symbol "input":
//
//	// A comment.
//	symbol:
//	  a production, in which <other> expands a symbol and #1 repeats the first expansion
//	    @name-of-a-correction the workaround, which defaults to the production
//	  several ¦ productions ¦ in one line
//	  [9] productions for the releases that have this feature level
//
// A production that is listed twice is chosen twice as often. ∅ is the empty production.
type grammar struct {
	*comparison
	symbols map[string][]*production
	// unused has the productions that each symbol must use before it repeats one, so that a short run covers them all.
	unused map[string][]*production
}

type production struct {
	text       string
	correction *correction // nil unless one applies to the release
	workaround string
}

var (
	symbolReference = regexp.MustCompile(`<[a-z][a-z0-9-]*>`)
	backReference   = regexp.MustCompile(`#[1-9]`)
	levelPrefix     = regexp.MustCompile(`^\[(\d+)\] `)
)

func readGrammar(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("grammars", name+".txt"))
	must(t, err)
	return string(text)
}

func (c *comparison) loadGrammar(name string) *grammar {
	g := &grammar{c, map[string][]*production{}, map[string][]*production{}}
	g.parse(readGrammar(c.t, name))
	return g
}

func (g *grammar) parse(text string) {
	var symbol string
	var latest []*production
	for raw := range strings.Lines(text) {
		switch line := strings.TrimSpace(raw); {
		case line == "" || strings.HasPrefix(line, "//"):
		case raw[0] != ' ':
			symbol = strings.TrimSuffix(line, ":")
		case line[0] == '@':
			name, workaround, _ := strings.Cut(line[1:], " ")
			fix := g.correction(name)
			if fix == nil {
				continue
			}
			for _, p := range latest {
				p.correction, p.workaround = fix, workaround
			}
		default:
			latest = g.parseProductions(line)
			g.symbols[symbol] = append(g.symbols[symbol], latest...)
		}
	}
}

func (g *grammar) parseProductions(line string) (all []*production) {
	if match := levelPrefix.FindStringSubmatch(line); match != nil {
		level, err := strconv.Atoi(match[1])
		must(g.t, err)
		if int(g.release.level) < level {
			return nil
		}
		line = line[len(match[0]):]
	}
	for text := range strings.SplitSeq(line, " ¦ ") {
		all = append(all, &production{text: text})
	}
	return all
}

func (g *grammar) choose(symbol string) *production {
	unused := g.unused[symbol]
	if len(unused) == 0 {
		unused = slices.Clone(g.symbols[symbol])
	}
	if len(unused) == 0 {
		g.t.Fatalf("the grammar has no production for <%s>", symbol)
	}
	i := g.random.IntN(len(unused))
	p := unused[i]
	g.unused[symbol] = slices.Delete(unused, i, i+1)
	return p
}

func (g *grammar) expand(symbol string) (in input) {
	p := g.choose(symbol)
	var texts, workarounds []string
	template := symbolReference.ReplaceAllStringFunc(p.text, func(reference string) string {
		part := g.expand(strings.Trim(reference, "<>"))
		texts = append(texts, part.text)
		workarounds = append(workarounds, part.workaround)
		in.corrections = append(in.corrections, part.corrections...)
		return fmt.Sprint("#", len(texts))
	})
	if p.correction != nil {
		in.corrections = append(in.corrections, p.correction)
	}
	in.text = substitute(template, texts)
	in.workaround = substitute(cmp.Or(p.workaround, template), workarounds)
	return in
}

func substitute(template string, parts []string) string {
	if template == "∅" {
		return ""
	}
	return backReference.ReplaceAllStringFunc(template, func(reference string) string { return parts[reference[1]-'1'] })
}
