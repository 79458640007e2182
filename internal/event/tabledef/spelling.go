package tabledef

import (
	"math/big"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	datePattern  = `\d{4,}-\d\d-\d\d`
	clockPattern = `\d\d:\d\d:\d\d(?:\.(\d+))?`
)

// formats matches the text of the kinds that have a fixed format. The first group is the fraction.
var formats = map[Kind]*regexp.Regexp{
	Bool:        regexp.MustCompile(`^(?:true|false)$`),
	Int:         regexp.MustCompile(`^(?:0|-?[1-9]\d{0,19})$`),
	Year:        regexp.MustCompile(`^(?:0|\d{4})$`),
	Decimal:     regexp.MustCompile(`^(?:-?(?:0|[1-9]\d*)(?:\.(\d+))?|NaN|-?Infinity)$`),
	Float:       regexp.MustCompile(`^(?:-?(?:0|[1-9]\d*)(?:\.\d*[1-9])?(?:e[-+]?\d+)?|NaN|-?Infinity)$`),
	Bytes:       regexp.MustCompile(`^\\x(?:[0-9a-f]{2})*$`),
	UUID:        regexp.MustCompile(`^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$`),
	Date:        regexp.MustCompile(`^(?:` + datePattern + `(?: BC)?|-?infinity)$`),
	Time:        regexp.MustCompile(`^` + clockPattern + `$`),
	Duration:    regexp.MustCompile(`^-?\d?` + clockPattern + `$`),
	Timestamp:   regexp.MustCompile(`^(?:` + datePattern + `[T ]` + clockPattern + `(?: BC)?|-?infinity)$`),
	TimestampTZ: regexp.MustCompile(`^(?:` + datePattern + `[T ]` + clockPattern + `(?:Z|\+00)?(?: BC)?|-?infinity)$`),
}

// CanFormat reports whether the engine spells some value of the type as text in a stream key.
func (t *Type) CanFormat(engine Engine, text string) bool {
	postgres, fraction := engine == Postgres, ""
	if format := formats[t.Kind]; format != nil {
		match := format.FindStringSubmatch(text)
		if match == nil {
			return false
		}
		fraction = strings.Join(match[1:], "")
	}
	switch t.Kind {
	case Int:
		return t.inRange(text)
	case Decimal:
		whole, _, _ := strings.Cut(strings.TrimLeft(text, "-0"), ".")
		return t.Precision == 0 || text == "NaN" || len(fraction) == max(t.Scale, 0) && len(whole) <= max(t.Precision-t.Scale, 0)
	case Text:
		n := utf8.RuneCountInString(text)
		return (t.Length == 0 || n <= t.Length) && (!t.Padded || !postgres || t.Length == 0 || n == t.Length)
	case TimestampTZ:
		if strings.Contains(text, "T") && !strings.HasSuffix(text, "Z") {
			return false
		}
		fallthrough
	case Time, Duration, Timestamp:
		return len(fraction) == t.Scale || postgres && len(fraction) < t.Scale
	}
	return true
}

func (t *Type) inRange(text string) bool {
	n, _ := new(big.Int).SetString(text, 10)
	switch {
	case t.Bits == 0:
		return true
	case t.Unsigned:
		return n.Sign() >= 0 && n.BitLen() <= t.Bits
	case n.Sign() < 0:
		n.Not(n)
	}
	return n.BitLen() < t.Bits
}
