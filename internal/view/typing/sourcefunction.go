package typing

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// functionOperations has the way in which each function uses its arguments. An unlisted one may use them in any way.
var functionOperations = func() map[string]operation {
	operations := map[string]operation{}
	for op, names := range map[operation]string{
		opNone:      "count typeof nullif json_array json_object json_group_array json_group_object json_quote",
		opSort:      "min max",
		opCondition: "iif if",
		opArithmetic: "sum total avg decimal_sum abs round floor ceil ceiling trunc mod sign pow power sqrt exp ln log " +
			"log2 log10 sin cos tan asin acos atan atan2 sinh cosh tanh asinh acosh atanh degrees radians char " +
			"lag lead nth_value ntile",
		opText: "length octet_length lower upper trim ltrim rtrim substr substring printf format concat concat_ws " +
			"group_concat string_agg hex unhex quote unicode like glob search_terms",
		opText | opEquality: "instr replace",
		opDate:              "date time datetime julianday unixepoch strftime timediff at_zone from_zone",
		opJSON: "json json_extract json_type json_valid json_array_length json_insert json_replace json_set json_remove " +
			"json_patch json_pretty json_error_position has_tag",
	} {
		for name := range strings.FieldsSeq(names) {
			operations[name] = op
		}
	}
	return operations
}()

// textVariant returns the name of the function for JSON text that corresponds to one for JSONB.
func textVariant(function string) string { return strings.Replace(function, "jsonb", "json", 1) }

// trimsSpaces reports whether a call removes the trailing spaces of its first argument.
func trimsSpaces(function string, args []value) bool {
	if function != "rtrim" && function != "trim" {
		return false
	}
	isSpace := func(v value) bool {
		text, _ := v.stringLiteral()
		return text == " "
	}
	return len(args) > 0 && every(args[1:], isSpace)
}

// isUnixEpoch reports whether v is the modifier with which a date function takes a number.
func isUnixEpoch(v value) bool {
	text, _ := v.stringLiteral()
	return fold(text) == "unixepoch"
}

// passesPadding reports whether a call with char(n) has PostgreSQL's result, unless that ends with a space.
func passesPadding(function string, args []value) bool {
	return len(args) > 0 && args[0].sourceType == fixedText &&
		slices.Contains([]string{"substr", "substring", "lower", "upper"}, function)
}

// readsAsText reports whether a text function converts its argument i to text.
func readsAsText(function string, args []value, i int) bool {
	if function == "printf" || function == "format" {
		return i == 0 || !formatsNumber(args[0], i)
	}
	return i == 0 || (function != "substr" && function != "substring")
}

// useArguments checks the captured values among the arguments of a function, and returns the origin of a result that is
// not one of them.
func (r *rewriter) useArguments(function string, args []value) origin {
	if len(args) == 0 {
		return origin{}
	}
	function = textVariant(function)
	op, listed := functionOperations[function]
	switch {
	case !listed:
		op = opAll
	case function == "json" && args[0].sourceType == convertedDocument: // it reads no member
		op = opNone
	case op == opDate && slices.ContainsFunc(args, isUnixEpoch):
		op = opNumberCast
	case trimsSpaces(function, args):
		op = opTrim
		args[0].sql = cmp.Or(args[0].unchecked, args[0].sql)
	case passesPadding(function, args):
		op = opTrim
	}
	for i, v := range args {
		switch {
		case listed && op&opString != 0 && readsAsText(function, args, i):
			v = r.checkText(v)
		case buildsDocument(function):
			v = r.checkScale(v)
		}
		if !returnsArgument(function, i, len(args)) {
			args[i] = r.checked(op, v)
		}
	}
	if function == "date" && len(args) == 1 {
		args[0] = r.checkIgnoredOffset(args[0], sqlite.UTCDateForm)
	}
	if at := timeArgument(function, args); at >= 0 && op == opDate {
		args[at] = r.checkParsedTime(args[at])
	}
	if function == "round" {
		args[0] = r.checkRound(args)
	}
	switch {
	case function == "has_tag":
		r.checkTag(args[0])
	case function == "json_extract" && len(args) > 2: // it returns an array
		return args[0].fragment()
	case function == "json_extract":
		return args[0].member()
	case buildsDocument(function):
		return r.buildDocument(function, args)
	case function == "sum" && args[0].sourceType == postgresBigint:
		return args[0].as(mysqlInteger)
	case op == opArithmetic:
		return cmp.Or(floatOrigin(args...), integerOrigin(args...))
	case op&opString != 0 && resultTypes[function] == Text:
		return textOrigin(args)
	}
	return origin{}
}

// checkTag warns if has_tag, which compares exact strings, searches an array of other values.
func (r *rewriter) checkTag(list value) {
	exact := []*SourceType{nil, documentValue, postgresText, postgresVarchar, exactEnum}
	if !slices.Contains(exact, list.member().sourceType) {
		r.differs(list.warning("has_tag"))
	}
}

// checkUnpadded returns the result of a call for which passesPadding is true. The statement warns if it has padding.
func (r *rewriter) checkUnpadded(result, argument value) value {
	checked := r.conform(result, sqlite.UnpaddedForm, argument.warning(opText.String()))
	checked.unchecked = result.sql
	return checked
}

// checkReplacement returns the last argument of replace with the check that it needs.
func (r *rewriter) checkReplacement(pattern, replacement value) value {
	text, _ := pattern.stringLiteral()
	if _, isLiteral := replacement.stringLiteral(); isLiteral || text != "" {
		return replacement
	}
	const advice = "write iif(z is null, null, replace(x, y, z))"
	check := r.checkFor(r.warningAbout(replacement, "is NULL, which replace ignores if the pattern is empty", advice))
	replacement.sql = call("check_replacement", replacement.sql, r.withNumberedParameters(pattern).sql, strconv.Itoa(check))
	return replacement
}

// postgresFormat matches the specifiers of PostgreSQL's format that SQLite lacks.
var postgresFormat = regexp.MustCompile(`%(\d+\$|-?\d*[IL])`)

// checkMeaning warns of a call with captured arguments that seems to be meant for the source database's function.
func (r *rewriter) checkMeaning(e *ast.FuncCall, args []value) {
	if !anyCaptured(args...) {
		return
	}
	name := fold(e.Name.Name)
	inMySQL := r.readsMySQL && !allInPostgres(args)
	firstText, _ := args[0].stringLiteral()
	lastText, endsWithText := args[len(args)-1].stringLiteral()
	switch {
	case name == "concat" && inMySQL:
		for i, v := range args {
			if v.literal == nil || v.typ == Null {
				const advice = "write x || y for a result of NULL, or concat_ws('', x, y) to skip NULL"
				check := r.checkFor(r.warningAbout(v, "is NULL, which concat skips", advice))
				args[i].sql = call("check_not_null", v.sql, strconv.Itoa(check))
			}
		}
	case name == "replace" && len(args) == 3:
		args[2] = r.checkReplacement(args[1], args[2])
	case name == "log" && inMySQL && len(args) == 1:
		r.differsAt(e, "the base is 10", "write ln(x) or log10(x)")
	case name == "hex" && inMySQL && args[0].isNumeric():
		r.differsAt(e, "the number is encoded as text", "write printf('%X', x)")
	case name == "timediff" && inMySQL:
		r.differsAt(e, "the difference has years, months and days", "write unixepoch(a) - unixepoch(b) for seconds")
	case name == "format" && (args[0].isNumeric() || postgresFormat.MatchString(strings.ReplaceAll(firstText, "%%", ""))):
		r.differsAt(e, "format means printf", "write printf('%,.2f', x) for a number, or printf('%Q', x) to quote text")
	case name == "substring" && endsWithText && !isDigits(strings.TrimPrefix(lastText, "-")):
		r.differsAt(e, "the pattern is read as a position", "find the position with instr(x, y)")
	case name == "lag" && len(args) > 1 && strings.HasPrefix(args[1].sql, "-") && args[1].sql != "-1":
		r.differsAt(e, "a negative offset may miss rows", "write lead(x, n)")
	}
}
