package eventwire

import "encoding/binary"

// Caller is the authenticated origin of a write (gesta.v1.Caller). Only the server sets it. The zero value means that
// the origin is unknown.
type Caller struct {
	// Subject made the request, or began its chain of actions. Examples are token:billing, anonymous and server.
	Subject string `json:"subject"`
	// Via is empty for a direct request. Otherwise it is action:KIND, timer:KIND, source:NAME, subscription:NAME,
	// audit or restore.
	Via string `json:"via,omitempty"`
}

// IsZero reports whether the caller is unknown.
func (c Caller) IsZero() bool { return c == Caller{} }

// AppendCaller adds a caller, unless it is unknown, to an encoded recorded event that has none.
func AppendCaller(recorded []byte, c Caller) []byte {
	if c.IsZero() {
		return recorded
	}
	dst := binary.AppendUvarint(append(recorded, tagCaller), uint64(sizeString(c.Subject)+sizeString(c.Via)))
	dst = appendString(dst, tagCallerSubject, c.Subject)
	return appendString(dst, tagCallerVia, c.Via)
}

// SizeCaller returns the number of bytes that AppendCaller adds.
func SizeCaller(c Caller) int {
	if c.IsZero() {
		return 0
	}
	return 1 + sizeSpan(sizeString(c.Subject)+sizeString(c.Via))
}

// Caller returns the event's caller, whose strings point into the encoding. It is zero if there is none, or if it is
// malformed.
func (v *View) Caller() Caller {
	var c Caller
	if !mergeCaller(v.EncodedCaller, &c) {
		return Caller{}
	}
	return c
}

// mergeCaller merges the fields in b into c, and reports whether they are well formed.
func mergeCaller(b []byte, c *Caller) bool {
	for i := 0; i < len(b); {
		tag, v, next := field(b, i)
		ok := next >= 0
		switch tag {
		case tagCallerSubject:
			c.Subject, ok = text(content(b, v, next))
		case tagCallerVia:
			c.Via, ok = text(content(b, v, next))
		}
		if !ok {
			return false
		}
		i = next
	}
	return true
}
