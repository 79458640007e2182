package typing

import (
	"fmt"
	"slices"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// SQLite converts neither operand if a column without a type, or the result of ->>, is compared with a literal. A number
// then differs from its text. Programs may rely on that, so the statement keeps its result and warns.
//
// A table records the notations in its columns, so a comparison of a column is not edited. The members of a document are
// known only while the statement runs, and are checked then.

// notation describes whether a value is a number or text. It never affects a result.
type notation struct {
	// held is TableColumn.Notations of the columns that the value may come from. heldBy names one of them.
	held   sqlite.Notations
	heldBy string
	// given is set for a literal, a parameter, and the items of a list parameter.
	given sqlite.Notations
	// isExtracted is set for the result of ->> or json_extract.
	isExtracted bool
}

// commonNotation returns the notation of an expression that returns one of several values.
func commonNotation(values []value) (common notation) {
	for _, v := range values {
		common.held |= v.held
		common.heldBy = max(common.heldBy, v.heldBy) // regardless of their order, so that a recursive table settles
	}
	return common
}

// literalNotation returns notation.given for a literal.
func literalNotation(e *ast.Literal) sqlite.Notations {
	switch e.Kind {
	case ast.LitInteger, ast.LitFloat:
		return sqlite.AsNumber
	case ast.LitString:
		return sqlite.NotationOf(e.Value)
	}
	return 0
}

// parameterNotation returns the entry of Options.Notations for an expression, or 0 if that is not a parameter.
func (r *rewriter) parameterNotation(e ast.Expr) sqlite.Notations {
	if p, ok := e.(*ast.BindParam); ok && p.Number >= 1 && p.Number <= len(r.Notations) {
		return r.Notations[p.Number-1]
	}
	return 0
}

// checkNotations checks a comparison of the first value with each of the others, after compare has converted them. It
// adds a check to the members that need one.
func (r *rewriter) checkNotations(values []value, equality bool) {
	first := values[0]
	var missedByFirst sqlite.Notations
	for i := 1; i < len(values); i++ {
		other := values[i]
		if equality && hasBothNotations(values[1:], other) {
			continue
		}
		r.checkHeld(first, other, equality)
		r.checkHeld(other, first, equality)
		missedByFirst |= opposite(other.given)
		values[i] = other.withNotationCheck(opposite(first.given))
	}
	values[0] = first.withNotationCheck(missedByFirst)
}

// maxTwinSearch limits the length of the lists that hasBothNotations searches, because that takes quadratic time.
const maxTwinSearch = 100

// hasBothNotations reports whether a list has the literal v both as a number and as text, as in id in (42, '42').
func hasBothNotations(list []value, v value) bool {
	return v.literal != nil && len(list) <= maxTwinSearch && slices.ContainsFunc(list, func(twin value) bool {
		return twin.literal != nil && twin.literal.Value == v.literal.Value && twin.given != v.given
	})
}

// opposite returns the notation of the values that spell the same numbers, but do not equal them.
func opposite(n sqlite.Notations) (missed sqlite.Notations) {
	if n&sqlite.AsNumber != 0 {
		missed |= sqlite.AsNumeral
	}
	if n&sqlite.AsNumeral != 0 {
		missed |= sqlite.AsNumber
	}
	return missed
}

// checkHeld warns if c comes from a column without a type that has held values in another notation than v.
func (r *rewriter) checkHeld(c, v value, equality bool) {
	// A column or a cast converts c if it is a number, as in id = cast(? as integer). If it is text, it converts only an
	// expression such as max(id).
	convertsOther := v.affinity && (v.typ.isNumber() || (v.typ == Text && !c.affinity))
	if c.held == 0 || convertsOther {
		return
	}
	compared := v.held | v.given
	switch {
	case compared != 0:
	case v.typ.isNumber() && v.typ != Boolean:
		compared = sqlite.AsNumber
	case v.typ == Text && c.held&sqlite.AsOtherText == 0: // lower(?) may be a word, which only such a column can equal
		compared = sqlite.AsNumeral
	}
	missed := c.held & opposite(compared)
	ordersTextByNumber := !equality && c.held == sqlite.AsOtherText && compared == sqlite.AsNumber // as in day < 2027
	switch {
	case missed&sqlite.AsNumber != 0:
		r.suspect("%.80s has no type and has held numbers, but is compared with text, which never equals a number and "+
			"sorts after all numbers; declare the column's type, or compare it with a number", c.heldBy)
	case missed != 0, ordersTextByNumber:
		r.suspect("%.80s has no type and has held text, but is compared with a number, which never equals text and "+
			"sorts before all text; declare the column's type, or compare it with text", c.heldBy)
	}
}

// checkSetNotations checks the columns that INTERSECT or EXCEPT compares. They apply no affinity.
func (r *rewriter) checkSetNotations(left, right *core) {
	for i := range left.outputs {
		if left.outputs[i].typ != Unknown { // unite has converted both, as for a decimal
			continue
		}
		values := []value{left.outputs[i].inferred, right.outputs[i].inferred}
		values[0].affinity, values[1].affinity = false, false
		r.checkNotations(values, true)
	}
}

// maxSuspicious limits the length of Statement.Suspicious.
const maxSuspicious = 8

func (r *rewriter) suspect(format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	if len(r.result.Suspicious) < maxSuspicious && !slices.Contains(r.result.Suspicious, message) {
		r.result.Suspicious = append(r.result.Suspicious, message)
	}
}

// withNotationCheck returns v with a check for some notations, if it has been extracted from JSON. The members of a
// captured column have their own checks; see member.go.
func (v value) withNotationCheck(missed sqlite.Notations) value {
	if v.isExtracted && v.sourceType == nil && missed != 0 {
		v.sql = call("check_notation", v.sql, fmt.Sprint(missed))
	}
	return v
}
