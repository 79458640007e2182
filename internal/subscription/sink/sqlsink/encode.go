package sqlsink

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/filter"
)

// KeyText encodes a row key for the gesta_deleted table.
func KeyText(key []string) string {
	text, _ := json.Marshal(key) // encoding strings cannot fail
	return string(text)
}

// FormatTime reformats an RFC 3339 time in UTC, truncated to microseconds as databases store it. It returns other
// strings unchanged.
func FormatTime(s, layout string) string {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return s
	}
	return t.UTC().Truncate(time.Microsecond).Format(layout)
}

// Integer formats an integral JSON number, such as 1.0 or 1e2, as a plain integer. It returns other values unchanged.
func Integer(v filter.Result) string {
	if v.Kind != filter.Number || len(v.Text) > 40 || !strings.ContainsAny(v.Text, ".eE") {
		return v.Text
	}
	f, _, err := big.ParseFloat(v.Text, 10, 256, big.ToNearestEven)
	if err != nil || !f.IsInt() || f.MantExp(nil) > 64 {
		return v.Text
	}
	return f.Text('f', 0)
}

// CheckIntegerKey rejects a key that is not an integer in canonical form.
func CheckIntegerKey(column, s string) error {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil && strconv.FormatUint(n, 10) == s {
		return nil
	}
	return MappingFailure(column, errNotInteger)
}

var errNotInteger = fmt.Errorf("the key is not an integer in canonical form (for example, 007 would collide with 7)")

// CheckSpaces rejects a string that exceeds a column's length and ends with a space. A database rejects any other
// string that is too long, but silently removes trailing spaces.
func CheckSpaces(s string, length int) error {
	if strings.HasSuffix(s, " ") && utf8.RuneCountInString(s) > length {
		return fmt.Errorf("the string, including its trailing spaces, exceeds the column's length of %d", length)
	}
	return nil
}

// ShortDecimal removes trailing zeros from a fraction, so that 1.50 and 1.5 are the same key.
func ShortDecimal(s string) string {
	whole, fraction, ok := strings.Cut(s, ".")
	if !ok || strings.ContainsAny(s, "eE") {
		return s
	}
	return strings.TrimSuffix(whole+"."+strings.TrimRight(fraction, "0"), ".")
}
