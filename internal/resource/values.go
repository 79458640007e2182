package resource

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Expression is a CEL expression with the same variables as a filter.
type Expression string

// Text is a literal string, or a reference to a secret that is read when it is needed: {secret: NAME}.
type Text struct {
	Value  string
	Secret string
}

// Texts is a single Text or a list of them.
type Texts []Text

// Duration is written like 30s, 1m or 7d.
type Duration time.Duration

// Size is a number of bytes, written like 512MiB or 10GiB.
type Size int64

// secret refers to a secret by name.
type secret struct {
	// Each node reads the secret from the file NAME in its secrets directory. If there is no such file, it reads the
	// environment variable `GESTA_SECRET_<NAME>`. In the variable, the name is in uppercase and dashes become
	// underscores: the secret orders-db is read from `GESTA_SECRET_ORDERS_DB`.
	Secret string `json:"secret"`
}

// ParseDuration parses a Go duration with an optional leading number of days, such as 30s, 1h30m, 7d or 1d12h.
func ParseDuration(text string) (Duration, error) {
	var days time.Duration
	rest := text
	if number, after, ok := strings.Cut(text, "d"); ok {
		n, err := strconv.ParseUint(number, 10, 16)
		if errors.Is(err, strconv.ErrRange) {
			return 0, fmt.Errorf("is %.40q; the maximum is %dd", text, math.MaxUint16)
		}
		if err != nil {
			return 0, errDuration(text)
		}
		if days, rest = time.Duration(n)*24*time.Hour, after; rest == "" {
			return Duration(days), nil
		}
	}
	d, err := time.ParseDuration(rest)
	if err != nil || d < 0 || days+d < days {
		return 0, errDuration(text)
	}
	return Duration(days + d), nil
}

// errDuration returns the error for an invalid duration, with a suggestion.
func errDuration(text string) error {
	return fmt.Errorf("is %.40q, which is not a valid duration; use %s", text, suggestDuration(text))
}

// String returns the shortest form that ParseDuration accepts.
func (d Duration) String() string {
	const day = Duration(24 * time.Hour)
	days, rest := "", d
	if d >= day {
		days, rest = fmt.Sprintf("%dd", d/day), d%day
	}
	if days != "" && rest == 0 {
		return days
	}
	text := time.Duration(rest).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return days + text
}

// UnmarshalJSON accepts a string in the format of ParseDuration.
func (d *Duration) UnmarshalJSON(b []byte) error {
	var text string
	err := json.Unmarshal(b, &text)
	if err == nil {
		*d, err = ParseDuration(text)
	}
	return err
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (d Duration) MarshalJSON() ([]byte, error) { return json.Marshal(d.String()) }

// ParseSize parses a size with a binary unit, such as 512MiB or 10GiB.
func ParseSize(text string) (Size, error) {
	for i, unit := range sizeUnits {
		number, is := strings.CutSuffix(text, unit)
		if n, err := strconv.ParseInt(number, 10, 32); is && err == nil && n > 0 {
			return Size(n << (10 * (len(sizeUnits) - i))), nil
		}
	}
	return 0, fmt.Errorf("is %.40q, which is not a valid size; use %s", text, suggestSize(text))
}

// sizeUnits lists the units of a Size, largest first.
var sizeUnits = []string{"TiB", "GiB", "MiB", "KiB"}

// String formats the size in the largest unit that divides it evenly.
func (s Size) String() string {
	for i, unit := range sizeUnits {
		if one := Size(1) << (10 * (len(sizeUnits) - i)); s >= one && s%one == 0 {
			return fmt.Sprint(int64(s/one)) + unit
		}
	}
	return fmt.Sprint(int64(s))
}

// UnmarshalJSON accepts a string in the format of ParseSize.
func (s *Size) UnmarshalJSON(b []byte) error {
	var text string
	err := json.Unmarshal(b, &text)
	if err == nil {
		*s, err = ParseSize(text)
	}
	return err
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (s Size) MarshalJSON() ([]byte, error) { return json.Marshal(s.String()) }

// UnmarshalJSON accepts a string or {"secret": NAME}.
func (t *Text) UnmarshalJSON(b []byte) error {
	*t = Text{}
	if firstByte(b) == '"' {
		return json.Unmarshal(b, &t.Value)
	}
	var s secret
	err := json.Unmarshal(b, &s)
	t.Secret = s.Secret
	return err
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (t Text) MarshalJSON() ([]byte, error) {
	if t.Secret != "" {
		return json.Marshal(secret{t.Secret})
	}
	return json.Marshal(t.Value)
}

// UnmarshalJSON accepts a single value or a list.
func (t *Texts) UnmarshalJSON(b []byte) error { return oneOrMany(b, (*[]Text)(t)) }

// MarshalJSON writes a single value without a list.
func (t Texts) MarshalJSON() ([]byte, error) { return marshalOneOrMany([]Text(t)) }

// UnmarshalJSON accepts a single value or a list.
func (s *Statements) UnmarshalJSON(b []byte) error { return oneOrMany(b, (*[]Statement)(s)) }

// MarshalJSON writes a single value without a list.
func (s Statements) MarshalJSON() ([]byte, error) { return marshalOneOrMany([]Statement(s)) }

// UnmarshalJSON accepts an expression, or an object with value and type.
func (c *Column) UnmarshalJSON(b []byte) error {
	if *c = (Column{}); firstByte(b) == '"' {
		return json.Unmarshal(b, &c.Value)
	}
	type plain Column
	return json.Unmarshal(b, (*plain)(c))
}

// MarshalJSON writes a column without a type as a plain expression.
func (c Column) MarshalJSON() ([]byte, error) {
	if c.Type == "" {
		return json.Marshal(c.Value)
	}
	type plain Column
	return json.Marshal(plain(c))
}

// UnmarshalJSON accepts a map of columns or a single expression.
func (c *Columns) UnmarshalJSON(b []byte) error {
	if *c = (Columns{}); firstByte(b) == '"' {
		return json.Unmarshal(b, &c.Members)
	}
	return json.Unmarshal(b, &c.Each)
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (c Columns) MarshalJSON() ([]byte, error) {
	if c.Members != "" {
		return json.Marshal(c.Members)
	}
	return json.Marshal(c.Each)
}

// oneOrMany decodes a JSON list, or a single value as a list of one.
func oneOrMany[T any](b []byte, to *[]T) error {
	if firstByte(b) == '[' {
		return json.Unmarshal(b, to)
	}
	var one T
	err := json.Unmarshal(b, &one)
	*to = []T{one}
	return err
}

// marshalOneOrMany is the inverse of oneOrMany.
func marshalOneOrMany[T any](all []T) ([]byte, error) {
	if len(all) == 1 {
		return json.Marshal(all[0])
	}
	return json.Marshal(all)
}

// firstByte returns the first byte of a JSON value, which identifies its type, or 0 if b is blank.
func firstByte(b []byte) byte {
	if b = bytes.TrimSpace(b); len(b) > 0 {
		return b[0]
	}
	return 0
}
