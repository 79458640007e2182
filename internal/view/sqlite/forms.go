package sqlite

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Form is the spelling that a value must have to be compared with a captured column. The source database parses the
// value, whereas SQLite compares it as it is. Parameters and computed values are known only while a statement runs, so
// the function ConformFunction converts and checks them.
type Form int

// ConformFunction takes a value, a Form and the number of a check, which must be less than MaxChecks. It returns the
// converted value. If that does not have the form, Conn.FailedCheck reports the check.
const (
	ConformFunction = InternalPrefix + "conform"
	MaxChecks       = 64
)

// The forms.
const (
	AnyForm Form = iota
	// DateForm is a date or a time. Midnight becomes its date, and other times sort between that and the next date.
	DateForm
	// SameDateForm is like DateForm, but the date must be the same in UTC. MidnightForm also requires midnight.
	SameDateForm
	MidnightForm
	// UTCForm is anything but a time in another zone.
	UTCForm
	// UTCDateForm is anything but a time that has another date in UTC.
	UTCDateForm
	// ClockForm is a time of day as PostgreSQL writes it.
	ClockForm
	UUIDForm
	// BytesForm is text such as \x00ff, to which a blob is converted.
	BytesForm
	// StringForm is anything but the text of a JSON number, boolean, null, array or object.
	StringForm
	// UnpaddedForm is text without trailing spaces.
	UnpaddedForm
	// Float32Form is a number that single precision represents and prints exactly.
	Float32Form
	// YearForm is a year that is not abbreviated.
	YearForm
	// TextForm is any value that is stored as text, and NumberForm is any other.
	TextForm
	NumberForm
	// MemberForm is a member of a JSON document that equals the check's other values exactly if its text does.
	MemberForm
	// PlainDateForm is a date without a time.
	PlainDateForm
	// NumeralForm is the text of a number.
	NumeralForm
	// SpacedNumeralForm is like NumeralForm, but allows surrounding spaces. IntegerForm also requires a 64-bit integer.
	SpacedNumeralForm
	IntegerForm
	// BooleanForm is 0, 1, or a word that a cast to a boolean understands.
	BooleanForm
	// ScaleForm is anything but a computed decimal that has other digits as an ordinary number.
	ScaleForm
	// TimeForm is a time that SQLite's date functions read, the start of a date, or a label such as never.
	TimeForm
	// OffsetForm is a time with an offset from UTC, or a label.
	OffsetForm
	// UnescapedForm is a pattern of LIKE without a backslash.
	UnescapedForm
	// WholeForm is a number without a fraction.
	WholeForm
	// TruncatedForm is a number that rounds toward zero.
	TruncatedForm
	// RoundedForm plus n is a number that is not halfway between two with n decimal places. It must be the last form.
	RoundedForm
)

var (
	datePrefix = regexp.MustCompile(`^(\d{4}(-\d\d){0,2}|-?infinity)$`)
	zoneOffset = regexp.MustCompile(`:[\d.]+ *[-+][0:]*[1-9]`)
	clockText  = regexp.MustCompile(`^\d\d:[0-5]\d:[0-5]\d(\.\d{0,5}[1-9])?$`)
	uuidText   = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	bytesText  = regexp.MustCompile(`^\\x([0-9a-f]{2})*$`)

	timeText   = regexp.MustCompile(`^(\d{4}-\d\d-\d\d[ T]*)?(\d\d:\d\d(:\d\d(\.\d+)?)? *([Zz]|[-+]\d\d:\d\d)? *)?$`)
	offsetText = regexp.MustCompile(`:[\d.]+ *[-+Zz]`)
	// timeWord matches text that a source database may take for a time. Other text is a label.
	timeWord = regexp.MustCompile(`(?i)\d|today|tomorrow|yesterday|epoch`)

	booleanText = regexp.MustCompile(`(?i)^([01tfyn]|true|false|yes|no|on|off)$`)

	// quotedInteger matches the text of the JSON values that SQLite returns as integers.
	quotedInteger = regexp.MustCompile(`^(-?\d+|true|false)$`)
)

// Convert returns the text to compare with, and reports whether the comparison agrees with the source database.
func (f Form) Convert(text string) (converted string, ok bool) {
	switch f {
	case DateForm, SameDateForm, MidnightForm:
		return f.convertDate(text)
	case UTCForm:
		return text, !zoneOffset.MatchString(text)
	case UTCDateForm:
		if !zoneOffset.MatchString(text) {
			return text, true
		}
		_, isSameDate := SameDateForm.convertDate(text)
		return text, isSameDate
	case ClockForm:
		return text, clockText.MatchString(text)
	case UUIDForm:
		return text, uuidText.MatchString(text)
	case BytesForm:
		return text, bytesText.MatchString(text)
	case StringForm:
		return text, strings.HasPrefix(text, `"`) || !json.Valid([]byte(text))
	case UnpaddedForm:
		return text, !strings.HasSuffix(text, " ")
	case UnescapedForm:
		return text, !strings.Contains(text, `\`)
	case Float32Form:
		n, err := strconv.ParseFloat(text, 64)
		printsExactly := strconv.FormatFloat(n, 'e', -1, 32) == strconv.FormatFloat(n, 'e', -1, 64)
		return text, err == nil && float64(float32(n)) == n && printsExactly
	case YearForm:
		n, err := strconv.ParseFloat(text, 64)
		return text, err == nil && n >= 100
	case NumberForm:
		return text, false
	case PlainDateForm:
		return text, datePrefix.MatchString(text)
	case TimeForm:
		return text, timeText.MatchString(text) || datePrefix.MatchString(text) || !timeWord.MatchString(text)
	case OffsetForm:
		return text, offsetText.MatchString(text) || !timeWord.MatchString(text)
	case NumeralForm:
		_, valid := Decimal(text)
		return text, valid
	case SpacedNumeralForm:
		_, valid := parseDecimal(strings.Trim(text, asciiSpaces))
		return text, valid
	case IntegerForm:
		whole, fraction, _ := strings.Cut(strings.Trim(text, asciiSpaces), ".")
		_, err := strconv.ParseInt(whole, 10, 64)
		return text, err == nil && strings.Trim(fraction, "0") == ""
	case BooleanForm:
		return text, booleanText.MatchString(text)
	case ScaleForm:
		return text, keepsScale(text)
	}
	return text, true
}

const asciiSpaces = " \t\n\v\f\r"

// keepsScale implements ScaleForm.
func keepsScale(text string) bool {
	digits, _ := cutMark(text)
	switch n := Plain(text).(type) {
	case int64:
		return digits == strconv.FormatInt(n, 10)
	case float64:
		const printedDigits = 15 // SQLite may round a longer number, or give it an exponent
		if len(strings.TrimLeft(digits, "-0.")) > printedDigits+len(".") {
			return false
		}
		if n == math.Trunc(n) {
			return digits == strconv.FormatFloat(n, 'f', 1, 64)
		}
		return digits == strconv.FormatFloat(n, 'f', -1, 64) && math.Abs(n) >= 1e-4 // a smaller number has an exponent
	}
	return true
}

// roundsAlike implements WholeForm, TruncatedForm and RoundedForm.
func (f Form) roundsAlike(n float64) bool {
	if f == WholeForm {
		return n == math.Trunc(n)
	}
	if f == TruncatedForm {
		return math.Round(n) == math.Trunc(n)
	}
	_, fraction := math.Modf(math.Abs(n) * math.Pow10(int(f-RoundedForm)))
	return fraction != 0.5
}

func (f Form) convertDate(text string) (converted string, ok bool) {
	const date = len(time.DateOnly)
	if len(text) <= date {
		return text, datePrefix.MatchString(text)
	}
	t, valid := ParseTimeOperand(text)
	if !valid {
		return text, false
	}
	converted, isMidnight := strings.CutSuffix(Timestamp(t), "T00:00:00.000000000Z")
	isSameDate := converted[:date] == text[:date]
	return converted, f == DateForm || (isSameDate && (isMidnight || f == SameDateForm))
}

// conform implements ConformFunction.
func conform(r Result, args arguments) {
	v := args.at(0)
	form := Form(args.at(1).Int())
	check := uint64(1) << uint(args.at(2).Int())
	kind := v.Kind()
	r.value(v) // before reading the text of a number changes the value
	switch {
	case form == MemberForm:
		r.c.checkMember(v, check)
		return
	case form == WholeForm, form == TruncatedForm, form >= RoundedForm:
		if !form.roundsAlike(v.Float()) {
			r.c.failedChecks |= check
		}
		return
	case kind == Blob && form == BytesForm:
		r.Text(`\x` + hex.EncodeToString(v.Bytes()))
		return
	case kind != Text && (form == StringForm || form == NumberForm):
		return
	}
	text := borrow(v.Bytes())
	converted, ok := form.Convert(text)
	if converted != text {
		r.Text(converted)
	}
	if !ok || kind == Blob || (kind != Text && form == TextForm) {
		r.c.failedChecks |= check
	}
}

// checkLength takes a value, a length and the number of a check, which fails if the value has more characters.
// It returns the value.
func checkLength(r Result, args arguments) {
	r.value(args.at(0))
	text, _ := cutMark(borrow(args.at(0).Bytes()))
	if int64(utf8.RuneCountInString(text)) > args.at(1).Int() {
		r.c.failedChecks |= 1 << uint(args.at(2).Int())
	}
}

// checkNotNull takes a value and the number of a check, which fails if the value is NULL. It returns the value.
func checkNotNull(r Result, args arguments) {
	r.value(args.at(0))
	if args.at(0).Kind() == Null {
		r.c.failedChecks |= 1 << uint(args.at(1).Int())
	}
}

// checkReplacement takes a replacement, a pattern and the number of a check, which fails if NULL replaces empty text.
// It returns the replacement.
func checkReplacement(r Result, args arguments) {
	replacement, pattern := args.at(0), args.at(1)
	r.value(replacement)
	if replacement.Kind() == Null && pattern.Kind() == Text && len(pattern.Bytes()) == 0 {
		r.c.failedChecks |= 1 << uint(args.at(2).Int())
	}
}

// FailedCheck reports whether the latest statement has passed a value of another form to a call of ConformFunction.
func (c *Conn) FailedCheck(number int) bool { return c.failedChecks&(1<<number) != 0 }
