package constraint

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
)

// maxDepth limits the nesting of lists in a value, because each level is scanned again.
const maxDepth = 8

var (
	errObject   = errors.New("the value cannot be an object; list its fields instead, as in [state.tenant, state.email]")
	errTooDeep  = errors.New("the value has lists that are nested more than " + strconv.Itoa(maxDepth) + " deep; use a flat list")
	errExponent = errors.New("the value has a number whose exponent is out of range; store it as a string")
)

// appendCanonical appends an encoding that is equal for two values only if they are equal. Its hash is stored, so it
// must never change. hasNull is set if the value is null or contains it.
func appendCanonical(dst []byte, value filter.Result, depth int) (_ []byte, hasNull bool, err error) {
	text := value.Text
	var kind byte
	switch value.Kind {
	case filter.None, filter.Null:
		return dst, true, nil
	case filter.JSON:
		list, hasNull, err := canonicalList(value, depth)
		return append(dst, list...), hasNull, err
	case filter.Number:
		kind = 'n'
		text, err = canonicalNumber(text)
	case filter.Bool:
		kind = 'b'
	case filter.Bytes:
		kind = 'x'
	case filter.Text, filter.Time:
		kind = 's'
	}
	dst = binary.AppendUvarint(append(dst, kind), uint64(len(text)))
	return append(dst, text...), false, err
}

// canonicalList returns the encoding of a list.
func canonicalList(value filter.Result, depth int) (list []byte, hasNull bool, err error) {
	if value.IsObject() {
		return nil, false, errObject
	}
	if depth == maxDepth {
		return nil, false, errTooDeep
	}
	list = append(list, '[')
	for _, element := range value.Members() {
		list, hasNull, err = appendCanonical(list, element, depth+1)
		if hasNull || err != nil {
			return nil, hasNull, err
		}
	}
	return append(list, ']'), false, nil
}

// canonicalNumber converts a JSON number to its significant digits and an exponent, without rounding.
func canonicalNumber(text string) (string, error) {
	mantissa, power, hasPower := strings.Cut(strings.ToLower(text), "e")
	mantissa, isNegative := strings.CutPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return "0", nil
	}
	exponent := int64(len(digits) - len(significant) - len(fraction))
	if hasPower {
		n, err := strconv.ParseInt(power, 10, 32)
		if err != nil {
			return "", errExponent
		}
		exponent += n
	}
	if isNegative {
		significant = "-" + significant
	}
	return significant + "e" + strconv.FormatInt(exponent, 10), nil
}
