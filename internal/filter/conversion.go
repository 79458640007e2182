package filter

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Unconvertible returns the result of View.JSON for a payload that has no JSON form. That public function signals a
// failure with an empty slice and cannot return an error, so the reason is stored in the slice's capacity. The reason
// must not quote event data.
func Unconvertible(reason string) []byte { return slices.Clip([]byte(reason))[:0] }

// conversionError returns the error of an expression that reads a payload for which View.JSON returned the empty
// result doc. A result without a reason means that the payload is too large.
func conversionError(v *eventwire.View, doc []byte) error {
	if reason := doc[:cap(doc)]; len(reason) > 0 {
		return errs.New(errs.Invalid, "the Protobuf payload of the event at offset %d cannot be converted to JSON: %s; "+
			"exclude the event by its type, key or offset", v.Offset, reason)
	}
	return errs.New(errs.TooLarge, "the Protobuf payload of the event at offset %d exceeds the fixed limit on what expressions can "+
		"decode; exclude the event by its type or key", v.Offset).With("limit", "decoded_bytes")
}
