package subscription

import (
	"encoding/binary"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// EntityFailure classifies the error of a call to an entity.
func EntityFailure(err error) *Failure {
	e := errs.As(err)
	f := &Failure{Code: string(e.Code), Message: e.Message}
	switch e.Code {
	case errs.Rejected:
		f.Fault, f.Code = FaultEvent, e.Details["rejection_code"]
	case errs.Gone, errs.Trimmed:
		f.Fault = FaultEvent
	case errs.UnknownOutcome:
		f.Fault = FaultTransient
	case errs.NoSpace:
		f.Fault = FaultSink
	case errs.Busy, errs.NoLeader:
		f.Fault, f.Partial = FaultSink, true
	case errs.Unavailable:
		if e.Details["reason"] == "no_handler" {
			f.Fault, f.Partial, f.Reason = FaultSink, true, "no handler"
		}
	}
	return f.causedBy(err)
}

// AppendName appends an event's idempotency key to dst, for sinks that deduplicate. The parts are length-prefixed, so
// that different events have different keys. The key includes the restart number, because a rewind is meant to repeat
// the effects.
func AppendName(dst []byte, subscription string, e *eventwire.Recorded, restart int64) []byte {
	dst = append(append(dst, subscription...), 0)
	for _, part := range []string{e.Topic, e.Key, e.Source, e.ID} {
		dst = append(binary.AppendUvarint(dst, uint64(len(part))), part...)
	}
	return binary.AppendVarint(dst, restart)
}
