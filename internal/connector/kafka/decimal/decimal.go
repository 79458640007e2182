// Package decimal converts between JSON numbers and the decimals of Avro and Confluent's Protobuf types, which are a
// big-endian two's complement integer and a scale. No conversion rounds.
package decimal

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// MaxDigits limits the digits and the scale of a decimal, because conversion takes more than linear time.
const MaxDigits = 1000

// Format returns a decimal as a JSON number with exactly scale fractional digits. ok is false if it exceeds MaxDigits.
func Format(unscaled []byte, scale int64) (text string, ok bool) {
	if len(unscaled) > MaxDigits || scale > MaxDigits || scale < -MaxDigits {
		return "", false
	}
	n, sign := new(big.Int).SetBytes(unscaled), ""
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n, sign = n.Sub(powerOfTwo(8*len(unscaled)), n), "-"
	}
	digits, places := n.String(), int(scale)
	switch {
	case places > 0:
		digits = strings.Repeat("0", max(places+1-len(digits), 0)) + digits
		text = digits[:len(digits)-places] + "." + digits[len(digits)-places:]
	case n.Sign() != 0:
		digits += strings.Repeat("0", -places)
		fallthrough
	default:
		text = digits
	}
	return sign + text, len(digits) <= MaxDigits
}

func powerOfTwo(exponent int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(exponent)) }

var jsonNumber = regexp.MustCompile(`^(-?(?:0|[1-9][0-9]*))(?:\.([0-9]+))?(?:[eE]([+-]?[0-9]{1,4}))?$`)

// Parse returns the unscaled value and the scale of a JSON number. ok is false if the text is not a JSON number or
// exceeds MaxDigits.
func Parse(text string) (unscaled *big.Int, scale int, ok bool) {
	if len(text) > MaxDigits+len("-.e+0000") {
		return nil, 0, false
	}
	parts := jsonNumber.FindStringSubmatch(text)
	if parts == nil {
		return nil, 0, false
	}
	exponent, _ := strconv.Atoi(parts[3]) // 0 if absent
	unscaled, _ = new(big.Int).SetString(parts[1]+parts[2], 10)
	scale = len(parts[2]) - exponent
	return unscaled, scale, scale <= MaxDigits && scale >= -MaxDigits
}

// ParseAt returns the unscaled value of a JSON number at the given scale. ok is false if Parse fails or the number has
// more significant fractional digits.
func ParseAt(text string, scale int) (unscaled *big.Int, ok bool) {
	n, own, ok := Parse(text)
	if !ok {
		return nil, false
	}
	factor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale-own, own-scale))), nil)
	if scale >= own {
		return n.Mul(n, factor), true
	}
	n, rest := n.QuoRem(n, factor, new(big.Int))
	return n, rest.Sign() == 0
}

// Bytes returns the shortest two's complement form of n that has at least size bytes.
func Bytes(n *big.Int, size int) []byte {
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, max(size, n.BitLen()/8+1)))
	}
	size = max(size, new(big.Int).Not(n).BitLen()/8+1)
	return new(big.Int).Add(powerOfTwo(8*size), n).FillBytes(make([]byte, size))
}
