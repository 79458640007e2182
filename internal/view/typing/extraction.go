package typing

import (
	"fmt"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Once SQLite has extracted a member from JSON, true equals 1, and an object equals a string. Each use of a member
// therefore names the kinds that it would misread, and the expressions that extract the member check for them. Those
// expressions have already been edited by then, so the statement needs another pass.

// memberCheck is a check that some extractions must perform.
type memberCheck struct {
	number int
	// misread has the kinds that fail the check. If it is 0, only a mixture such as true and 1 does.
	misread     sqlite.MemberKinds
	extractions uint64
}

// checkExtractions extends a check to the expressions that extract v.
func (r *rewriter) checkExtractions(v value, check int, misread sqlite.MemberKinds) {
	if v.extractions == 0 || v.extractions&r.bareItems != 0 { // a value of json_each in USING has no extraction
		r.differs(r.result.Checks[check])
	}
	for i, c := range r.needed {
		if c.number == check && c.misread == misread {
			r.needed[i].extractions |= v.extractions
			return
		}
	}
	r.needed = append(r.needed, memberCheck{check, misread, v.extractions})
}

// extraction marks v as the result of the extraction at a span. It returns text, which is SQL for the member's JSON text,
// with the checks that the previous pass has found, or "" if there are none.
func (r *rewriter) extraction(v *value, at ast.Span, text string) (checked string) {
	if r.extractions[at] == 0 {
		bit := len(r.extractions) % 64 // a shared bit can only add warnings
		r.extractions[at] = 1 << bit
	}
	v.extractions = r.extractions[at]
	for _, c := range r.applied {
		if c.extractions&v.extractions != 0 && r.spend(len(text)) {
			text = call("member", text, fmt.Sprint(c.misread), fmt.Sprint(c.number))
			checked = text
		}
	}
	return checked
}

// extracted returns v, which is the member of a document at a path, with its checks. format is the SQL that converts the
// member's JSON text to v.
func (r *rewriter) extracted(v value, document, path, format string) value {
	if checked := r.extraction(&v, v.span, "("+document+") -> ("+path+")"); checked != "" {
		v.sql = fmt.Sprintf(format, checked)
	}
	r.checkNull(v)
	v.isExtracted = true
	return v
}

// extractedItem returns v with its checks, if the reference at a span names the value of json_each or a similar function.
func (r *rewriter) extractedItem(v value, at ast.Span) value {
	if v.column == nil || !v.column.isItem() {
		return v
	}
	const format = "case when %[1]s.type in ('true', 'false') then %[1]s.type " +
		"when %[1]s.type in ('array', 'object') then '[]' else json_quote(%[1]s.atom) end"
	checked := r.extraction(&v, at, fmt.Sprintf(format, sqlite.Quote(v.column.source.name)))
	switch {
	case checked == "":
	case v.extractions&r.embedded != 0: // only as a bare column does an object remain JSON outside its subquery
		r.bareItems |= v.extractions
	default:
		v.sql = "(case when " + checked + " is not null then " + v.sql + " end)"
	}
	return v
}

// listsItems reports whether src is a call of json_each or a similar function.
func (src *source) listsItems() bool {
	if src == nil || src.ref == nil || len(src.ref.Args) == 0 {
		return false
	}
	name := textVariant(fold(src.ref.Name.Name.Name))
	return name == "json_each" || name == "json_tree"
}

func (c *column) isItem() bool {
	return (c.folded == "value" || c.folded == "atom") && c.source.listsItems()
}

// traceItems sets the origin of the values that json_each and similar functions return.
func (r *rewriter) traceItems(src *source, s *scope) {
	if !src.listsItems() {
		return
	}
	items := r.lateItems[src.ref]
	if c, _ := r.resolve(src.ref.Args[0], s); c != nil && items.sourceType == nil {
		items = c.member()
	}
	items.supplied = items.sourceType == nil
	for _, c := range src.columns {
		if c.isItem() {
			c.origin = items
			c.given = r.parameterNotation(src.ref.Args[0])
		}
	}
}

// tableArguments edits the arguments of a table-valued function. traceItems misses a document that is computed or
// comes from a later table, so its origin is recorded for the next pass.
func (r *rewriter) tableArguments(src *source, s *scope) []edit {
	args := r.plainExprs(s, opJSON, src.ref.Args...)
	for _, c := range src.columns {
		if c.isItem() && c.supplied && args[0].member().sourceType != nil {
			r.lateItems[src.ref] = args[0].member()
		}
	}
	return editsOf(args)
}
