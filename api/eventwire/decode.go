package eventwire

import (
	"bytes"
	"time"
	"unicode/utf8"
	"unsafe"
)

// DecodeEvent decodes b into e. It copies b once, and e's strings and Data share that copy, so retaining any of them
// retains the whole event. Metadata and Tags are nil if empty. Errors wrap ErrMalformed and leave e undefined.
func DecodeEvent(b []byte, e *Event) error { return AliasEvent(bytes.Clone(b), e) }

// DecodeRecorded decodes b into r, copying as DecodeEvent does. It allocates once for an event without metadata and
// tags.
func DecodeRecorded(b []byte, r *Recorded) error { return AliasRecorded(bytes.Clone(b), r) }

// AliasEvent is like DecodeEvent, but does not copy. The strings and Data of e point into b, which must never be
// modified afterwards.
func AliasEvent(b []byte, e *Event) error {
	*e = Event{}
	return mergeEvent(b, e)
}

// AliasRecorded is like DecodeRecorded, but does not copy. The strings and Data of r point into b, which must not be
// modified while they are in use. It does not allocate for an event without metadata and tags.
func AliasRecorded(b []byte, r *Recorded) error {
	*r = Recorded{}
	var recorded int64
	for i := 0; i < len(b); {
		tag, v, next := field(b, i)
		ok := next >= 0
		switch tag {
		case tagEvent:
			ok = mergeEvent(content(b, v, next), &r.Event) == nil
		case tagOffset:
			r.Offset = v
		case tagRevision:
			r.Revision = v
		case tagTopic:
			r.Topic, ok = text(content(b, v, next))
		case tagKey:
			r.Key, ok = text(content(b, v, next))
		case tagRecorded:
			recorded = int64(v)
		case tagBegins:
			r.Begins = v != 0
		case tagEnds:
			r.EndsCommit = v != 0
		case tagState:
			if r.State == nil {
				r.State = new(State)
			}
			ok = mergeState(content(b, v, next), r.State)
		case tagCaller:
			ok = mergeCaller(content(b, v, next), &r.Caller)
		}
		if !ok {
			return malformed("a field of a recorded event", i)
		}
		i = next
	}
	r.RecordedTime = time.Unix(0, recorded).UTC()
	return nil
}

// mergeState merges the fields in b into s, and reports whether they are well formed.
func mergeState(b []byte, s *State) (ok bool) {
	ok = true
	for i := 0; ok && i < len(b); {
		tag, v, next := field(b, i)
		switch i, ok = next, next >= 0; tag {
		case tagStateType:
			s.Type, ok = text(content(b, v, next))
		case tagStateVersion:
			s.Version = uint32(v)
		case tagStateContentType:
			s.ContentType, ok = text(content(b, v, next))
		case tagStateData:
			s.Data = content(b, v, next)
		}
	}
	return ok
}

// mergeEvent merges the fields in b into e. As in Protobuf, the last value of a duplicate field wins.
func mergeEvent(b []byte, e *Event) error {
	for i := 0; i < len(b); {
		tag, v, next := field(b, i)
		ok := next >= 0
		switch tag {
		case tagID:
			e.ID, ok = text(content(b, v, next))
		case tagType:
			e.Type, ok = text(content(b, v, next))
		case tagSchemaVersion:
			e.SchemaVersion = uint32(v)
		case tagContentType:
			e.ContentType, ok = text(content(b, v, next))
		case tagData:
			e.Data = content(b, v, next)
		case tagTime:
			ok = mergeTime(content(b, v, next), &e.Time)
		case tagSource:
			e.Source, ok = text(content(b, v, next))
		case tagMetadata:
			ok = mergeMetadata(content(b, v, next), e)
		case tagTag:
			var t string
			t, ok = text(content(b, v, next))
			e.Tags = append(e.Tags, t)
		}
		if !ok {
			return malformed("a field of an event", i)
		}
		i = next
	}
	return nil
}

// text returns b as a string without copying it, and reports whether it is valid UTF-8.
//
// The bytes do not change while in use: they are in DecodeEvent's private copy, or AliasEvent's caller guarantees it.
// Strings and Data never overlap, so writing to Data cannot change a string.
func text(b []byte) (s string, ok bool) {
	return unsafe.String(unsafe.SliceData(b), len(b)), utf8.Valid(b)
}

// mergeTime merges a google.protobuf.Timestamp into t, and reports whether it is well formed.
func mergeTime(b []byte, t *time.Time) bool {
	var seconds int64
	var nanos int32
	if !t.IsZero() {
		seconds, nanos = t.Unix(), int32(t.Nanosecond())
	}
	for i := 0; i < len(b); {
		tag, v, next := field(b, i)
		switch i = next; {
		case next < 0:
			return false
		case tag == tagSeconds:
			seconds = int64(v)
		case tag == tagNanos:
			nanos = int32(uint32(v))
		}
	}
	*t = time.Unix(seconds, int64(nanos)).UTC()
	return true
}

// mergeMetadata adds one entry of the metadata map to e, and reports whether it is well formed.
func mergeMetadata(b []byte, e *Event) (ok bool) {
	var name, value string
	for i := 0; i < len(b); {
		tag, v, next := field(b, i)
		switch i, ok = next, next >= 0; tag {
		case tagName:
			name, ok = text(content(b, v, next))
		case tagValue:
			value, ok = text(content(b, v, next))
		}
		if !ok {
			return false
		}
	}
	if e.Metadata == nil {
		e.Metadata = make(map[string]string, 4)
	}
	e.Metadata[name] = value
	return true
}
