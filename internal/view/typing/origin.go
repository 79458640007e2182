package typing

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// origin traces a value to a column of a captured table. It never affects the type of a result.
type origin struct {
	sourceType *SourceType
	// label names the column in warnings.
	label string
	// captured is set for any value that depends on a captured column, even if it has no source type. zone is that column's
	// Captured.TimeZone.
	captured bool
	zone     string
	timeKind timeKind
	// isClock is set for the result of the function time.
	isClock bool
	// decimalInSource is set for an ordinary number that would be a decimal in the source database; see fractions.go.
	decimalInSource bool
	// lostScale is set for a decimal of the source database whose scale there is unknown; see scale.go.
	lostScale bool
	// keepsFraction is set for a number that may be an integer here, but whose quotient has a fraction in the source
	// database, such as coalesce(weight, 1).
	keepsFraction bool
	// inPostgres is set if all captured columns that the value may come from are in PostgreSQL.
	inPostgres bool
	// hides is TableColumn.Hides, until the statement names the column.
	hides string
	// builtin is set for a column that a captured view has, but not its table.
	builtin bool
	// supplied is set for a literal, a parameter or an item of json_each.
	supplied bool
	// accepted is set for a value with an explicit collation, which accepts SQLite's meaning.
	accepted bool
	// derived is set for text that is computed from a captured column.
	derived bool
	// parsed is set for the result of a JSON function, which another one nests instead of quoting it.
	parsed bool
	// lost has the operations that are no longer understood, because the value may have another spelling.
	lost operation
	// extractions has a bit for each expression that may have extracted the value from JSON; see extraction.go.
	extractions uint64
}

// as returns the origin of a value that is computed from one with o.
func (o origin) as(t *SourceType) origin {
	if t == nil {
		return origin{}
	}
	return origin{sourceType: t, label: o.label, inPostgres: o.inPostgres}
}

// allInPostgres returns origin.inPostgres for a value that is computed from several values.
func allInPostgres(values []value) bool {
	isOther := func(v value) bool { return (v.sourceType != nil || v.derived) && !v.inPostgres }
	return slices.ContainsFunc(values, func(v value) bool { return v.inPostgres }) && !slices.ContainsFunc(values, isOther)
}

// warning returns the message for a use of the value that may differ from the source database.
func (o origin) warning(use string) string { return o.warningWith(use, o.sourceType.advice) }

func (o origin) warningWith(use, advice string) string {
	return fmt.Sprintf("%s is %s, so %s may differ from the source database; %s",
		o.label, o.sourceType.description, use, advice)
}

// warningAbout returns the message for a value that may have no source type.
func (r *rewriter) warningAbout(v value, problem, advice string) string {
	subject := cmp.Or(v.label, r.original(v.span).sql, "a value")
	return fmt.Sprintf("%.80s %s, so the result may differ from the source database; %s", subject, problem, advice)
}

// commonOrigin returns the origin of an expression that returns one of several values, which is the least understood one.
func commonOrigin(values []value) (common origin) {
	understood := func(t *SourceType) int {
		if t == nil {
			return bits.UintSize
		}
		return bits.OnesCount(uint(t.understood))
	}
	for _, v := range values {
		widens := v.sourceType == postgresBigint && common.sourceType == postgresInteger
		if widens || understood(v.sourceType) < understood(common.sourceType) {
			common = v.as(v.sourceType)
		}
	}
	for _, v := range values {
		common.lost |= v.lost | v.lostAmong(common.sourceType)
		common.extractions |= v.extractions
		common.zone = max(common.zone, v.zone)
		common.timeKind = max(common.timeKind, v.timeKind)
		common.keepsFraction = common.keepsFraction || v.keepsFraction || v.typ == Real
		common.isClock = common.isClock || v.isClock
	}
	common.captured = anyCaptured(values...)
	common.decimalInSource = yieldDecimal(values...)
	common.inPostgres = allInPostgres(values)
	common.supplied = every(values, func(v value) bool { return v.supplied })
	return common
}

// lostAmong returns the operations that differ if v is an alternative to values of a source type, which may be nil. The
// source database would convert it. Text without digits is taken for a label, as in coalesce(paid, 'never').
func (v value) lostAmong(t *SourceType) operation {
	if t == nil {
		return opNone
	}
	if (t.isDate() && v.typ == Timestamp) || (v.sourceType.isDate() && (t == instant || t == localTime)) {
		return opGroup
	}
	text, isLiteral := v.stringLiteral()
	if !isLiteral || (t.form != sqlite.StringForm && !strings.ContainsAny(text, "0123456789")) {
		return opNone
	}
	if converted, ok := t.form.Convert(text); ok && converted == text {
		return opNone
	}
	return opCompare
}

// textOrigin returns the origin of text that is computed from several values.
func textOrigin(values []value) origin {
	common := commonOrigin(slices.DeleteFunc(slices.Clone(values), func(v value) bool {
		return v.sourceType == nil || !v.sourceType.hasCollation
	}))
	o := common.as(common.sourceType)
	o.inPostgres = allInPostgres(values)
	o.derived = slices.ContainsFunc(values, func(v value) bool { return v.derived || v.sourceType != nil })
	return o
}

// integerOrigin returns the origin of a number that is computed from several values.
func integerOrigin(values ...value) (o origin) {
	for _, v := range values {
		if v.sourceType == postgresBigint {
			o = v.as(postgresBigint)
		}
		if v.typ == Integer && !v.sourceType.understands(opIntegerDivision) {
			return v.as(mysqlInteger)
		}
	}
	return o
}

// maxDifferences limits the length of Statement.Differences.
const maxDifferences = 16

func (r *rewriter) differs(message string) {
	if len(r.result.Differences) < maxDifferences && !slices.Contains(r.result.Differences, message) {
		r.result.Differences = append(r.result.Differences, message)
	}
}

// use warns of each value whose source type does not understand an operation. Every expression calls it for its operands.
func (r *rewriter) use(op operation, values ...value) {
	for _, v := range values {
		r.useMember(op, v)
		if v.isEventTime && slices.Contains([]operation{opMatch, opRange, opSort, opLike, opDate}, op) {
			r.result.ComparesEventTime = true
		}
		switch {
		case v.sourceType.understands(op) && v.lost&op == 0:
		case op == opDate && !v.sourceType.isDate():
			r.differs(v.warningWith("using it as a time", "write cast(x as text) to let SQLite parse it"))
		default:
			r.differs(v.warning(op.String()))
		}
	}
}

// String describes an operation in a warning.
func (op operation) String() string {
	switch op {
	case opEquality, opMatch:
		return "comparing or grouping it"
	case opRange, opSort:
		return "its order"
	case opNumberComparison, opArithmetic, opCondition, opNumberCast:
		return "using it as a number"
	case opIntegerDivision:
		return "dividing it"
	case opLike, opTrim, opText:
		return "using it as text"
	}
	return "passing it to this function"
}

// orderedFor returns v with the collation by which it is sorted or grouped.
func (r *rewriter) orderedFor(op operation, v value) value {
	return r.checked(op, v).ordered()
}

// choose converts the alternatives of CASE or a function such as coalesce, and returns the traits of the result.
func (r *rewriter) choose(values []value) traits {
	common := r.combine(values)
	r.checkParameters(common, values)
	inferred := slices.Clone(values)
	t := commonTraits(values)
	t.origin = common
	t.lostScale = r.choiceLosesScale(t.typ, inferred)
	return t
}

// checkParameters checks the spelling of the parameters that are alternatives to a captured value.
func (r *rewriter) checkParameters(common origin, values []value) {
	t := common.sourceType
	if t == nil {
		return
	}
	form := t.form
	warning := common.warning("combining it with this value")
	switch {
	case t == instant && common.zone != "":
		form = sqlite.OffsetForm
		warning = r.zoneWarning(value{traits: traits{origin: common}}, common.zone)
	case form == sqlite.AnyForm, form == sqlite.StringForm:
		return
	case t.isDate(): // the value may be returned, so it must not be converted
		form = sqlite.PlainDateForm
	}
	for i, v := range values {
		if v.parameter && v.typ == Text {
			values[i] = r.conform(v, form, warning)
		}
	}
}

// combine returns commonOrigin, and warns if the source database would convert one of the values to the type of another.
func (r *rewriter) combine(values []value) origin {
	r.combineMembers(values)
	r.checkTimeKinds(values...)
	common := commonOrigin(values)
	captured := slices.IndexFunc(values, func(v value) bool { return v.sourceType != nil })
	for _, v := range values {
		if v.supplied && captured >= 0 {
			common.lost |= r.lostByStorage(v, values[captured])
		}
		if v.sourceType == nil {
			continue
		}
		if v.sourceType.padded != common.sourceType.padded || needsConversion(v.sourceType, common.sourceType) {
			r.differs(common.warning("combining it with " + v.label))
		}
	}
	return common
}

var booleanSpellings = strings.Fields("t true y yes on f false n no off")

// lostByStorage is like lostAmong, for a constant or a parameter that is not stored like the captured value c.
func (r *rewriter) lostByStorage(v, c value) operation {
	text, isLiteral := v.stringLiteral()
	isBoolean := c.typ == Boolean && slices.Contains(booleanSpellings, fold(text))
	isValue := v.typ == Text && (!isLiteral || isBoolean || strings.ContainsAny(text, "0123456789"))
	fits := true
	switch {
	case c.typ == Timestamp && isValue && !isLiteral:
		return opGroup | opSort
	case c.typ == Timestamp && isValue && r.readsMySQL: // it converts the timestamp to text
		return opGroup
	case isValue && c.typ.isNumber(), isValue && c.typ == Decimal && !c.sourceType.understands(opText):
		fits = false
	case c.sourceType == byteString && (isLiteral || v.typ == Unknown):
		_, fits = sqlite.BytesForm.Convert(text)
	case c.sourceType == single && v.typ == Real:
		_, fits = sqlite.Float32Form.Convert(v.sql)
	}
	if fits {
		return opNone
	}
	return opCompare
}

// named warns if a statement names a column that hides one of the captured table.
func (r *rewriter) named(v value) value {
	if v.hides != "" {
		r.differs(fmt.Sprintf("%s is not the captured table's column of that name; write %s for that", v.label, v.hides))
	}
	r.refer(v.origin)
	v.hides = ""
	v.builtin = false
	return v
}

// refer records that the enclosing expressions depend on a value.
func (r *rewriter) refer(o origin) {
	if o.captured || o.sourceType != nil {
		r.capturedReferences++
		r.referencedZone = o.zone
	}
}

// referToRows is like refer, for count(*).
func (r *rewriter) referToRows(s *scope) {
	for _, src := range s.sources {
		r.spend(nameWork * len(src.columns))
		for _, c := range src.columns {
			r.refer(c.origin)
		}
	}
}

// checkSubscript warns of tags[1] in a select list, which SQLite takes for a column and its alias.
func (r *rewriter) checkSubscript(node *ast.ResultColumn, v value) {
	isSubscript := node.Alias != nil && !node.HasAs && strings.HasPrefix(node.Alias.Raw, "[")
	if isSubscript && v.sourceType != nil && (v.sourceType.element != nil || node.Alias.Pos() == node.Expr.End()) {
		r.differs(v.warning("a subscript, which SQLite takes for an alias,"))
	}
}
