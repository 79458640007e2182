package cost

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

var (
	ignoresCase = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
	// wideRange matches the upper end of a character range that can cover a large part of Unicode.
	wideRange = regexp.MustCompile(`-(\\x\{|[^\x00-\x{7ff}])`)
)

// RegexpParseSteps estimates the work of parsing a regular expression, in steps of about 100 ns. The parser expands
// Unicode classes, and folds the case of a range one character at a time.
func RegexpParseSteps(pattern string) int {
	const perByte, perClass, perFoldedRange = 4, 1000, 30_000
	steps := perByte*len(pattern) + perClass*(strings.Count(pattern, `\p`)+strings.Count(pattern, `\P`))
	if ignoresCase.MatchString(pattern) {
		steps += perFoldedRange * len(wideRange.FindAllStringIndex(pattern, -1))
	}
	return steps
}

// RegexpSize estimates the number of instructions that a regular expression compiles to, without expanding its
// counted repetitions. The error is that of regexp.Compile.
func RegexpSize(pattern string) (int, error) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return 0, err
	}
	return programSize(re), nil
}

func programSize(re *syntax.Regexp) int {
	size := 0
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpConcat:
		return size
	case syntax.OpRepeat:
		return max(re.Min, re.Max, 1)*size + max(re.Max-re.Min, 0)
	}
	return size + 1
}
