// Package cost estimates what it takes to decode untrusted input, before the input is decoded.
//
// A limit on the encoded size does not bound the decoded size: two bytes of JSON or Protobuf can become a struct of
// several hundred bytes, and seven bytes of a regular expression a thousand instructions. The estimates here take time
// linear in the input and depend on nothing else, so every node reaches the same verdict.
//
// Malformed input is not reported. The decoder that runs afterwards does that.
package cost

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Limits on the estimated memory of one decoded input.
const (
	// MaxMessage applies to a request, or to the response of a handler.
	MaxMessage = 64 * limits.MiB
	// MaxPayload applies to the payload of an event, which can be much more detailed than a request.
	MaxPayload = 256 * limits.MiB
)

func tooManyElements(limit int) error {
	return errs.New(errs.TooLarge, "too many elements (fields and list items): decoding them would take more than %d MiB of memory, "+
		"which is a fixed limit; send fewer elements at once", limit/limits.MiB).With("limit", "decoded_bytes")
}
