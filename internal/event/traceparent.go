package event

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// traceparentOverhead is the number of bytes that a traceparent adds to an event.
const traceparentOverhead = 4 + 2 + len(eventwire.Traceparent) + eventwire.TraceparentSize

// DecodeTraced is like DecodeAppendRequest, but adds the caller's traceparent to each event that has none in its
// metadata. The traceparent is ignored if it is malformed or would exceed the limits, so tracing never makes an append
// fail.
func DecodeTraced(b []byte, lim *limits.Limits, newID func() string, traceparent string) (*Commit, error) {
	return buildWithTraceFallback(eventwire.CheckTraceparent(traceparent), func(traceparent []byte) (*Commit, error) {
		return decode(b, lim, newID, traceparent)
	})
}

// buildWithTraceFallback builds a commit with the traceparent, and retries without it if the commit exceeds a limit.
func buildWithTraceFallback(traceparent string, do func(traceparent []byte) (*Commit, error)) (*Commit, error) {
	if traceparent == "" {
		return do(nil)
	}
	commit, err := do([]byte(traceparent))
	if errs.CodeOf(err) == errs.TooLarge {
		return do(nil)
	}
	return commit, err
}

// trace adds the caller's traceparent to an event that has none.
func (p *eventFields) trace(traceparent []byte) {
	for _, m := range p.metadata {
		if string(m.name) == eventwire.Traceparent {
			return
		}
	}
	p.metadata = append(p.metadata, pair{traceparentName, traceparent})
}

var traceparentName = []byte(eventwire.Traceparent)

// Traceparent returns the event's traceparent, or "" if it has none.
func (p *Prepared) Traceparent() string {
	_, entry, _ := splitAtTraceparent(p.Bytes)
	if entry == nil {
		return ""
	}
	var at eventFields
	if at.scanPair(entry) != nil {
		return ""
	}
	return eventwire.CheckTraceparent(string(at.metadata[0].value))
}

// splitAtTraceparent splits a canonical event around its traceparent entry. entry is nil if there is none. It also
// removes the attribute types entry, so that events stored before that entry was introduced still compare equal.
func splitAtTraceparent(b []byte) (before, entry, after []byte) {
	var f, name wire.Field
	for rest := b; len(rest) > 0; {
		next, ok := f.Next(rest)
		if !ok {
			break
		}
		if f.Is(8, wire.Bytes) {
			if _, ok := name.Next(f.Bytes); !ok || !name.Is(1, wire.Bytes) {
				rest = next
				continue
			}
			switch string(name.Bytes) {
			case eventwire.Traceparent:
				return b[:len(b)-len(rest)], f.Bytes, next
			case eventwire.AttributeTypes:
				return splitAtTraceparent(slices.Concat(b[:len(b)-len(rest)], next))
			}
		}
		rest = next
	}
	return b, nil, nil
}
