package compat

import (
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// correction is a deliberate difference from a release. It applies only to the productions that name it in a grammar.
// Add one only if the release's result was wrong. Any other difference is a break, which the code must undo.
type correction struct {
	name     string
	releases []string // those that have the wrong result
	reason   string
	note     string // the title of its entry in the upgrade notes
	// predicts reports whether is, the current outcome, is the corrected one. was and workaround are the release's
	// outcomes for the input and for its workaround.
	predicts func(was, is, workaround outcome) bool
}

var (
	in04 = []string{"32ad92ea"}
	in05 = []string{"804d742c"}
)

var corrections = []*correction{
	{
		name: "cleared-field", releases: slices.Concat(in04, in05), note: "Sinks that copy states", predicts: equalsWorkaround,
		reason: "A table that was documented to hold the current state kept the value of a field that the state had lost.",
	},
	{
		name: "harmless-member", releases: in05, note: "Extra members in HTTP handlers", predicts: noLongerFails,
		reason: "A response failed for a member that does not affect its outcome.",
	},
	{
		name: "int64-as-text", releases: in05, note: "64-bit integers in Protobuf states", predicts: equalsWorkaround,
		reason: "Expressions that were written for 0.4 failed or were silently false, and string returned 1e+06.",
	},
	{
		name: "answered-again", releases: in05, note: "SQL without `typed`", predicts: warnsInsteadOfRefusing,
		reason: "Statements that 0.4 answered were refused.",
	},
	{
		name: "int64-column", releases: in05, note: "64-bit integers in SQL", predicts: equalsWorkaround,
		reason: "A condition that was written for 0.4, such as cents = '0', silently matched nothing.",
	},
	{
		name: "misspelled-member", releases: in04, note: "HTTP handlers", predicts: failsInsteadOfLosing,
		reason: "A command was acknowledged although a part of its decision was lost.",
	},
	{
		name: "int64-as-number", releases: in04, note: "Protobuf states", predicts: equalsWorkaround,
		reason: "A 64-bit integer was text, so it never equaled a number, and 9 sorted after 1000.",
	},
	{
		name: "exact-decimals", releases: in04, note: "Decimal arithmetic in SQL", predicts: differsByRounding,
		reason: "Arithmetic on decimals had the rounding errors of floating point.",
	},
	{
		name: "decimal-division", releases: in04, note: "Division of whole decimals", predicts: approximatesWorkaround,
		reason: "A quotient lost its fraction if both decimals were whole, and a remainder truncated its operands.",
	},
	{
		name: "compare-by-value", releases: in04, note: "Comparisons in SQL", predicts: equalsWorkaround,
		reason: "Equal values differed, and others sorted wrongly, because SQLite compared their spellings or types.",
	},
	{
		name: "casts", releases: in04, note: "Casts in SQL", predicts: equalsWorkaround,
		reason: "A cast to a type that SQLite does not know returned the leading digits, such as the year of a time.",
	},
	{
		name: "date-as-year", releases: in04, note: "Casts in SQL", predicts: warnsAndEqualsWorkaround,
		reason: "A cast to a date returned the year, so it could equal a number.",
	},
	{
		name: "parameter-casts", releases: in04, note: "Parameters with a cast", predicts: equalsWorkaround,
		reason: "The cast was taken for a part of the name, so $2::int could receive the first value, unconverted.",
	},
	{
		name: "search-folding", releases: in04, note: "Views with `search`", predicts: equalsWorkaround,
		reason: "A search ignored only some accents, so it missed rows.",
	},
}

// correction returns the correction with a name, or nil if the release does not have the wrong result.
func (c *comparison) correction(name string) *correction {
	i := slices.IndexFunc(corrections, func(fix *correction) bool { return fix.name == name })
	if i < 0 {
		c.t.Fatalf("the correction %q is not listed", name)
	}
	if !slices.Contains(corrections[i].releases, c.release.name) {
		return nil
	}
	return corrections[i]
}

func equalsWorkaround(_, is, workaround outcome) bool {
	return is.Refusal == "" && is.preserves(workaround)
}

func noLongerFails(was, is, workaround outcome) bool {
	return was.Refusal == client.CodeInternal && is.preserves(workaround)
}

func warnsAndEqualsWorkaround(was, is, workaround outcome) bool {
	return slices.Contains(is.Warnings, "misread_expression") && equalsWorkaround(was, is, workaround)
}

func warnsInsteadOfRefusing(was, is, workaround outcome) bool {
	return was.Refusal == client.CodeInvalid && !is.typed && warnsAndEqualsWorkaround(was, is, workaround)
}

// failsInsteadOfLosing requires that nothing is written, and that the right spelling has another outcome in the release.
func failsInsteadOfLosing(was, is, workaround outcome) bool {
	return is.Refusal == client.CodeInternal && len(is.Rows) == 0 && !workaround.preserves(was)
}

// differsByRounding requires the types of the release.
func differsByRounding(was, is, workaround outcome) bool {
	sameType := func(a, b cell) bool { return a.goType() == b.goType() }
	return cellsMatch(is, was, sameType) && approximatesWorkaround(was, is, workaround)
}

func approximatesWorkaround(_, is, workaround outcome) bool {
	return cellsMatch(is, workaround, func(a, b cell) bool {
		x, xIsNumber := a.number()
		y, yIsNumber := b.number()
		return a == b || (xIsNumber && yIsNumber && math.Abs(x-y) <= 1e-13*max(1, math.Abs(x)))
	})
}

// cellsMatch is like is.preserves(was), but compares the cells with match.
func cellsMatch(is, was outcome, match func(a, b cell) bool) bool {
	rowsMatch := func(a, b []cell) bool { return slices.EqualFunc(a, b, match) }
	if !slices.EqualFunc(is.Rows, was.Rows, rowsMatch) {
		return false
	}
	is.Rows = was.Rows
	return is.preserves(was)
}

// TestBehaviorPredictions checks that a correction excuses only the difference that it describes.
func TestBehaviorPredictions(t *testing.T) {
	right := outcome{Rows: [][]cell{{cellOf(1.5)}}, Warnings: []string{"misread_expression"}, Output: "1.5"}
	refusal := outcome{Refusal: client.CodeInvalid}
	for name, change := range map[string]func(*outcome){
		"nothing":       func(*outcome) {},
		"the rows":      func(o *outcome) { o.Rows = [][]cell{{cellOf(2.5)}} },
		"the exit code": func(o *outcome) { o.Exit = 1 },
		"the output":    func(o *outcome) { o.Output = "2.5" },
		"the warnings":  func(o *outcome) { o.Warnings = nil },
	} {
		is := right
		change(&is)
		got := []bool{
			warnsInsteadOfRefusing(refusal, is, right),
			differsByRounding(right, is, right),
			approximatesWorkaround(right, is, right),
		}
		if want := name == "nothing"; slices.Contains(got, !want) {
			t.Errorf("after changing %s: got the predictions %v, want all %t", name, got, want)
		}
	}
}

// TestBehaviorCorrections checks that each correction has a reason, an upgrade note and a production.
func TestBehaviorCorrections(t *testing.T) {
	notes, err := os.ReadFile("../../docs/operations/upgrade-notes.md")
	must(t, err)
	var words []string
	for _, s := range subjects {
		words = append(words, strings.Fields(readGrammar(t, s.name))...)
	}
	for _, fix := range corrections {
		if fix.reason == "" {
			t.Errorf("%s has no reason", fix.name)
		}
		if !strings.Contains(string(notes), "\n- **"+fix.note+".**") {
			t.Errorf("%s needs an upgrade note with the title %q: %s", fix.name, fix.note, fix.reason)
		}
		if !slices.Contains(words, "@"+fix.name) {
			t.Errorf("no grammar uses %s; remove it", fix.name)
		}
	}
}
