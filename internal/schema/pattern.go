package schema

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// JSON Schema specifies ECMA-262 patterns, and generated schemas use their lookarounds. Engines that support those
// backtrack, which can take exponential time. ecmaPattern instead scans the text once for each lookaround and records
// where it matches. Matching therefore remains linear and its cost is known in advance.

// maxLookarounds is the number of bits in a lookaroundSet.
const maxLookarounds = 32

// lookaroundSet has a bit for each lookaround that holds at a position.
type lookaroundSet uint32

// ecmaPattern is a regular expression that package regexp cannot compile.
type ecmaPattern struct {
	source string
	size   int // estimated number of instructions
	main   automaton
	// lookarounds lists nested lookarounds before those that contain them. The capture group i+1 tests the i-th.
	lookarounds []automaton
}

// automaton is a compiled pattern or lookaround. That of a lookahead is reversed, and reads the text backward.
type automaton struct {
	*syntax.Prog
	backward, negated bool
}

// compilePattern compiles the value of pattern, or a name in patternProperties.
func compilePattern(source string) (jsonschema.Regexp, error) {
	if re, err := regexp.Compile(source); err == nil {
		return re, nil
	}
	translated := translatePattern(source)
	re, err := syntax.Parse(translated, syntax.Perl)
	if err != nil {
		return nil, err
	}
	p := &ecmaPattern{source: source}
	p.size, _ = cost.RegexpSize(translated)
	if err := p.extractLookarounds(re, false); err != nil {
		return nil, err
	}
	p.main.Prog, err = syntax.Compile(re.Simplify())
	return p, err
}

var errPatternCost = errors.New("the pattern is too expensive to parse")

// patternSize parses a pattern without compiling it, and estimates its number of instructions.
func (m *meter) patternSize(source string) (int, error) {
	if !m.spend(cost.RegexpParseSteps(source)) {
		return 0, errPatternCost
	}
	if size, err := cost.RegexpSize(source); err == nil {
		return size, nil
	}
	translated := translatePattern(source)
	if !m.spend(cost.RegexpParseSteps(translated)) {
		return 0, errPatternCost
	}
	return cost.RegexpSize(translated)
}

// extractLookarounds compiles the lookarounds in re, and leaves empty capture groups in their place. If backward is
// set, it also reverses re.
func (p *ecmaPattern) extractLookarounds(re *syntax.Regexp, backward bool) (err error) {
	switch {
	case re.Name == backreferenceGroup:
		return errors.New("backreferences are not supported")
	case re.Name != "":
		backward = re.Name == aheadGroup || re.Name == notAheadGroup
	case backward && re.Op == syntax.OpLiteral:
		slices.Reverse(re.Rune)
	case backward && re.Op == syntax.OpConcat:
		slices.Reverse(re.Sub)
	}
	for _, sub := range re.Sub {
		if err := p.extractLookarounds(sub, backward); err != nil {
			return err
		}
	}
	if re.Cap = 0; re.Name == "" {
		return nil
	}
	if len(p.lookarounds) == maxLookarounds {
		return errors.New("too many lookarounds")
	}
	a := automaton{backward: backward, negated: re.Name == notAheadGroup || re.Name == notBehindGroup}
	a.Prog, err = syntax.Compile(re.Sub[0].Simplify())
	p.lookarounds = append(p.lookarounds, a)
	re.Cap, re.Sub[0] = len(p.lookarounds), &syntax.Regexp{Op: syntax.OpEmptyMatch}
	return err
}

// String returns the pattern as it was written.
func (p *ecmaPattern) String() string { return p.source }

// MatchString reports whether text contains a match.
func (p *ecmaPattern) MatchString(text string) (found bool) {
	s := search{text: []rune(text)}
	s.holding = make([]lookaroundSet, len(s.text)+1)
	for i, a := range p.lookarounds {
		s.run(a, func(position int, matched bool) {
			if matched != a.negated {
				s.holding[position] |= 1 << i
			}
		})
	}
	s.run(p.main, func(_ int, matched bool) { found = found || matched })
	return found
}

// search simulates automata on one text.
type search struct {
	text    []rune
	holding []lookaroundSet // by position
}

// run starts an automaton at every position, and reports for every position whether a match ends there.
func (s *search) run(a automaton, report func(position int, matched bool)) {
	visited := make([]int, len(a.Inst)) // the last step at which each instruction was reached
	var pending, waiting []uint32
	for step := 1; step <= len(s.text)+1; step++ {
		position := step - 1
		if a.backward {
			position = len(s.text) - position
		}
		before, after, matched := s.at(position-1), s.at(position), false
		for pending, waiting = append(pending, uint32(a.Start)), waiting[:0]; len(pending) > 0; {
			pc := pending[len(pending)-1]
			if pending = pending[:len(pending)-1]; visited[pc] == step {
				continue
			}
			visited[pc] = step
			switch inst := &a.Inst[pc]; inst.Op {
			case syntax.InstMatch:
				matched = true
			case syntax.InstAlt, syntax.InstAltMatch:
				pending = append(pending, inst.Out, inst.Arg)
			case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
				waiting = append(waiting, pc)
			default:
				if passes(inst, before, after, s.holding[position]) {
					pending = append(pending, inst.Out)
				}
			}
		}
		if report(position, matched); a.backward {
			after = before
		}
		for _, pc := range waiting {
			if a.Inst[pc].MatchRune(after) {
				pending = append(pending, a.Inst[pc].Out)
			}
		}
	}
}

// at returns the i-th character, or -1 outside the text.
func (s *search) at(i int) rune {
	if i < 0 || i >= len(s.text) {
		return -1
	}
	return s.text[i]
}

// passes reports whether an instruction that consumes no character succeeds between two characters.
func passes(inst *syntax.Inst, before, after rune, holding lookaroundSet) bool {
	switch group := inst.Arg / 2; inst.Op {
	case syntax.InstCapture:
		return group == 0 || holding&(1<<(group-1)) != 0
	case syntax.InstEmptyWidth:
		return syntax.EmptyOp(inst.Arg)&^syntax.EmptyOpContext(before, after) == 0
	}
	return inst.Op == syntax.InstNop
}
