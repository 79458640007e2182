package grpc

import (
	"time"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// maxCallsPerFrame limits the calls in a frame, because each uses memory in addition to its bytes.
	maxCallsPerFrame = 65_536
	// callOverhead is the estimated memory cost of a call, in addition to its request bytes.
	callOverhead = rpc.CallOverhead
	// maxCallTimeout limits how long the server retains a call.
	maxCallTimeout = time.Hour
)

// rawCall is an undecoded call in a frame. Its err is set if this call, but not the frame, is malformed.
type rawCall struct {
	id      uint64
	request []byte
	timeout time.Duration // 0 if not set
	err     error
	// transaction is set if request is in field 4: a gesta.v1.TransactRequest or, in a LookupStream, a QueryRequest.
	transaction bool
	// cancel is set for the cancellation of an earlier call. err is set too, because only some streams accept it.
	cancel bool
}

// splitFrame splits a frame into its calls. A returned error applies to the whole frame.
func splitFrame(b []byte, calls []rawCall) ([]rawCall, error) {
	for len(b) > 0 {
		var f wire.Field
		rest, ok := f.Next(b)
		switch {
		case !f.Is(1, wire.Bytes):
			return nil, badFrame(errs.Invalid, "malformed streaming request: it must contain only the field calls")
		case !ok:
			return nil, badFrame(errs.Invalid, "streaming request message is truncated")
		case len(calls) == maxCallsPerFrame:
			return nil, badFrame(errs.TooLarge, "streaming request message exceeds the limit of %d calls; split it into several messages", maxCallsPerFrame)
		}
		calls = append(calls, splitCall(f.Bytes))
		b = rest
	}
	return calls, nil
}

// splitCall parses a call's fields. The result includes the ID of a malformed call if the ID precedes the error.
func splitCall(b []byte) (c rawCall) {
	seen := uint32(0)
	for len(b) > 0 {
		var f wire.Field
		rest, ok := f.Next(b)
		switch {
		case ok && f.Is(5, wire.Varint):
			c.cancel = f.Value != 0
			if c.cancel {
				c.err = errUnknownField("calls.")
			}
		case f.Number > 4:
			c.err = errUnknownField("calls.")
			return c
		case f.Number > 0 && seen&(1<<f.Number) != 0:
			return c.malformed("a call in the streaming request has a duplicate field")
		case ok && f.Is(1, wire.Varint):
			c.id = f.Value
		case ok && (f.Is(2, wire.Bytes) || f.Is(4, wire.Bytes)):
			if seen&(1<<2|1<<4) != 0 {
				return c.malformed("a call in the streaming request has both a request and a transaction")
			}
			c.request, c.transaction = f.Bytes, f.Number == 4
		case ok && f.Is(3, wire.Bytes):
			if c.timeout = parseTimeout(f.Bytes); c.timeout <= 0 || c.timeout > maxCallTimeout {
				c.err = errs.New(errs.Invalid, "timeout must be greater than 0 and at most 1h").With("field", "timeout")
			}
		default:
			return c.malformed("a call in the streaming request is not valid Protobuf")
		}
		seen |= 1 << f.Number
		b = rest
	}
	return c
}

func (c rawCall) malformed(message string) rawCall {
	c.err = badFrame(errs.Invalid, "%s", message)
	return c
}

func badFrame(code errs.Code, format string, args ...any) error {
	return errs.New(code, format, args...).With("field", "calls")
}

// parseTimeout decodes a google.protobuf.Duration. It returns a negative value if b is malformed.
func parseTimeout(b []byte) (duration time.Duration) {
	c := wire.Read(b, wire.Options{Unknown: func(string, int, int) error { return wire.ErrMalformed }})
	if wire.Duration(&c, &duration); c.Err() != nil {
		return -1
	}
	return duration
}
