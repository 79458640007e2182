package sqlsink

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// KeyText writes a row's key for the table of those that were deleted; ReadKey reads it.
func KeyText(key []string) string {
	text, _ := json.Marshal(key) // texts always can be
	return string(text)
}

// ReadKey is nil for what KeyText did not write.
func ReadKey(text string) (key []string) {
	if json.Unmarshal([]byte(text), &key) != nil {
		return nil
	}
	return key
}

// Moment writes a time in UTC, cut to microseconds, as databases keep it; what is no time stays as it is.
func Moment(s, layout string) string {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return s
	}
	return t.UTC().Truncate(time.Microsecond).Format(layout)
}

// Integer writes a number without the fraction that it does not have: JSON has 1.0 and 1e2 for whole numbers too. All
// others stay as they are.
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

// WholeKey refuses a key that is not written as a column of whole numbers would write it.
func WholeKey(column, s string) error {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil && strconv.FormatUint(n, 10) == s {
		return nil
	}
	return Refuse(column, errNotWhole)
}

var errNotWhole = fmt.Errorf("the key is not an integer in canonical form (for example, 007 would collide with 7)")

// ShortDecimal leaves out the zeros at the end of a fraction: 1.50 and 1.5 are one key.
func ShortDecimal(s string) string {
	whole, fraction, ok := strings.Cut(s, ".")
	if !ok || strings.ContainsAny(s, "eE") {
		return s
	}
	return strings.TrimSuffix(whole+"."+strings.TrimRight(fraction, "0"), ".")
}

// Lost is the failure of a cursor whose table is gone, or another one. target is the declared table, for people.
func Lost(table, target string, gone bool) *subscription.Failure {
	what := "was replaced"
	if gone {
		what = "no longer exists"
	}
	const words = "the table that the checkpoint belongs to %s; restart the subscription to populate %s from the start, " +
		"or resume it to continue with the next event"
	return &subscription.Failure{Fault: subscription.FaultStop, Table: table, Words: fmt.Sprintf(words, what, target)}
}

// Missing is the failure of a declaration whose table is not there, and is not to be made.
func Missing(table, target string) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultReceiver, Table: table,
		Words: "table " + target + " does not exist; create it, or remove no_create"}
}
