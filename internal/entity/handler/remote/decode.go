package remote

import (
	"errors"
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// maxFrameElements bounds the results, decisions, events and states of one frame together. Each takes two bytes on the
// wire and up to 200 in memory.
const maxFrameElements = 1 << 19

// decodeFrame decodes a frame and applies size limits. Only its Hello and its Ticket point into b. An error ends the
// attachment.
func decodeFrame(b []byte) (*wire.HandlerFrame, error) {
	f, err := readFrame(b)
	if isTooMany(err) {
		f, err = readFrame(failLargeResults(b))
	}
	if err != nil {
		return nil, frameError(err)
	}
	f.Credit = min(f.Credit, math.MaxInt32)
	truncate(f.Drain, 200)
	truncate(f.Goodbye, 200)
	for _, r := range f.Results {
		truncate(&r.Failure, 1000)
		for i := range r.Decisions {
			clampDecision(&r.Decisions[i])
		}
	}
	return f, nil
}

func readFrame(b []byte) (*wire.HandlerFrame, error) {
	f := &wire.HandlerFrame{}
	return f, f.Read(b, wire.Options{Unknown: checkUnknownField, MaxElements: maxFrameElements})
}

func isTooMany(err error) bool {
	_, ok := errors.AsType[wire.TooMany](err)
	return ok
}

// failLargeResults returns a copy of a frame with too many elements, in which failures replace the results that can be
// the cause. One decision then cannot end the attachment for all entities.
func failLargeResults(frame []byte) []byte {
	// A smaller result has at most 65,536 elements, so it exceeds no limit by itself.
	const largeResultBytes = 128 << 10
	const resultsField = 2
	const failure = "its result has too many events, actions and states for one message; emit fewer for each command"
	var reduced []byte
	var field wire.Field
	for {
		rest, ok := field.Next(frame)
		if !ok {
			return append(reduced, frame...) // readFrame reports a malformed field
		}
		encoded := frame[:len(frame)-len(rest)]
		frame = rest
		if field.Is(resultsField, wire.Bytes) && len(encoded) > largeResultBytes && mayExceedLimits(encoded) {
			encoded = wire.AppendResult(nil, &entity.Result{TaskID: taskID(field.Bytes), Failed: true, Failure: failure})
		}
		reduced = append(reduced, encoded...)
	}
}

// mayExceedLimits reports whether a frame with one result exceeds a limit or has half of the allowed elements. The SDKs
// add no result to a frame that is large enough for the other half.
func mayExceedLimits(frame []byte) bool {
	var f wire.HandlerFrame
	return isTooMany(f.Read(frame, wire.Options{Share: true, MaxElements: maxFrameElements / 2}))
}

// taskID returns the task ID of an encoded result.
func taskID(result []byte) (id uint64) {
	for c := wire.Read(result, wire.Options{}); c.Fields("result"); {
		wire.Number(&c, 1, &id)
	}
	return id
}

// clampDecision limits the fields of a decision that are retained or returned to callers.
func clampDecision(d *entity.Decision) {
	switch d.Verdict {
	case entity.Rejected:
		truncate(&d.Code, 256)
	case entity.Failed:
		truncate(&d.Message, 1000)
	case entity.Later:
		if d.After < 0 || d.After > time.Hour {
			d.After = time.Hour
		}
	}
}

// truncate shortens *text to at most limit characters.
func truncate(text *string, limit int) {
	if text != nil && len(*text) > limit {
		*text = fmt.Sprintf("%.*s", limit, *text)
	}
}

// checkUnknownField rejects unknown fields that could change the meaning of a frame.
func checkUnknownField(message string, number, kind int) error {
	switch {
	case message == "message" || message == "entry" || message == "retry" || message == "duration":
		return nil
	case message == "decision" && protowire.Type(kind) != protowire.BytesType:
		return wire.ErrOutcomes
	}
	const text = "%s has unknown field %d; " +
		"upgrade the server, or use the protocol version that the server sent in its Welcome message"
	return errs.New(errs.Unsupported, text, message, number).With("field", message)
}

// frameError converts a decoding error to the error for the handler.
func frameError(err error) error {
	var many wire.TooMany
	switch {
	case errors.Is(err, wire.ErrElements):
		return errs.New(errs.TooLarge, "a handler message (HandlerFrame) has more than %d results, decisions, events and states in total, "+
			"which is a fixed limit; split it into several messages", maxFrameElements).With("limit", "frame_elements")
	case errors.As(err, &many):
		return errs.New(errs.TooLarge, "%w", many)
	case errors.Is(err, wire.ErrOutcomes):
		return errs.New(errs.Invalid, "a decision must have exactly one known outcome: acceptance, rejection, retry or failure").With("field", "decision")
	case errors.Is(err, wire.ErrMalformed):
		return errMalformedFrame()
	}
	return err
}

// errMalformedFrame returns the error for a frame that cannot be decoded.
func errMalformedFrame() error {
	return errs.New(errs.Invalid, "the handler sent a message that is not a valid gesta.v1.HandlerFrame; use code generated from runtime.proto").
		With("field", "frame")
}
