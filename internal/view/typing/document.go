package typing

import (
	"slices"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// A document that is built from captured values is captured too, so that the uses of its members are checked.

const embeddingAdvice = "write x -> 'name' for the member as JSON, x -> fullkey in json_each, " +
	"or cast(x ->> 'name' as text) for a string"

// buildsDocument reports whether a function returns JSON.
func buildsDocument(function string) bool {
	return resultTypes[function] == JSON || function == "json_pretty"
}

// parsesArgument reports whether a function that builds a document reads argument i as JSON, instead of embedding it.
func parsesArgument(function string, i int) bool {
	return functionOperations[function] == opJSON && (i == 0 || function == "json_patch")
}

// buildDocument checks the arguments of a function that returns JSON, and returns the origin of its result.
func (r *rewriter) buildDocument(function string, args []value) (built origin) {
	exact := true
	for i, v := range args {
		if parsesArgument(function, i) {
			v.origin = v.fragment()
		} else {
			r.embed(v)
		}
		if v.sourceType != nil && (exact || built.sourceType == nil) {
			built = v.as(document)
		}
		exact = exact && v.sourceType.isExactInJSON() && v.typ != Boolean && !v.typ.hasCollation()
	}
	if built.sourceType == nil {
		return origin{}
	}
	if !exact {
		built.sourceType = convertedDocument
	}
	built.inPostgres = allInPostgres(args)
	built.parsed = function != "json_pretty"
	return built
}

// embed checks a value that becomes a member of a document.
func (r *rewriter) embed(v value) {
	if v.column == nil || !v.column.isItem() {
		r.embedded |= v.extractions
	}
	switch {
	case v.isMember():
		const misread = sqlite.JSONBoolean | sqlite.JSONNumber | sqlite.JSONContainer
		r.checkKinds(v, misread, v.warningWith("building JSON from its members", embeddingAdvice))
	case v.stored && v.captured:
		const advice = "write json(x) for a number, or cast(x as text) for a string"
		r.differs(r.warningAbout(v, "is a decimal, which becomes a string in JSON", advice))
	case v.sourceType != nil && v.sourceType.element != nil && !v.parsed:
		r.differs(v.warningWith("building JSON from it", "write json(x) to nest it, or cast(x as text) for a string"))
	}
}

// isExactInJSON reports whether a value in a document is the same member as in the source database. t may be nil.
func (t *SourceType) isExactInJSON() bool {
	if t != nil && t.element != nil {
		return t.element.form == sqlite.StringForm || t.element.isExactInJSON()
	}
	exact := []*SourceType{
		nil, documentValue, postgresText, postgresVarchar, postgresUUID, postgresInteger, postgresBigint, mysqlInteger,
	}
	return slices.Contains(exact, t)
}

// member returns the origin of a value that is extracted from JSON, which may be in a text column, as in MariaDB.
func (o origin) member() origin {
	switch {
	case o.sourceType == nil:
		return origin{}
	case o.sourceType.element == nil:
		return o.as(documentValue)
	}
	return o.as(o.sourceType.element)
}

// fragment returns the origin of JSON that is a part of a value.
func (o origin) fragment() origin {
	if o.sourceType == nil {
		return origin{}
	}
	part := o.as(document)
	if o.sourceType.element != nil && !o.sourceType.isExactInJSON() {
		part.sourceType = convertedDocument
	}
	part.parsed = true
	return part
}
