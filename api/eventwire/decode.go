package eventwire

import (
	"bytes"
	"encoding/binary"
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
	return mergeEvent(b, 0, len(b), e)
}

// AliasRecorded is like DecodeRecorded, but does not copy. The strings and Data of r point into b, which must never be
// modified afterwards. It does not allocate for an event without metadata and tags.
func AliasRecorded(b []byte, r *Recorded) error {
	*r = Recorded{RecordedTime: time.Unix(0, 0).UTC()}
	for i := 0; i < len(b); {
		at := i
		tag, next := varint(b, i)
		if next < 0 {
			return malformed("a field's tag", at)
		}
		if i = mergeRecorded(b, next, tag, r); i < 0 {
			return malformed("a field of a recorded event", at)
		}
	}
	return nil
}

// mergeRecorded decodes the value at b[i:] of the field with the given tag. It returns the next index, or -1 if the
// value is malformed.
func mergeRecorded(b []byte, i int, tag uint64, r *Recorded) (next int) {
	switch tag {
	case tagEvent:
		from, to := span(b, i)
		if to < 0 || mergeEvent(b, from, to, &r.Event) != nil {
			return -1
		}
		return to
	case tagOffset:
		r.Offset, next = varint(b, i)
	case tagRevision:
		r.Revision, next = varint(b, i)
	case tagTopic:
		r.Topic, next = text(b, i)
	case tagKey:
		r.Key, next = text(b, i)
	case tagRecorded:
		if len(b)-i < 8 {
			return -1
		}
		r.RecordedTime = time.Unix(0, int64(binary.LittleEndian.Uint64(b[i:]))).UTC()
		return i + 8
	case tagBegins:
		var v uint64
		v, next = varint(b, i)
		r.Begins = v != 0
	case tagEnds:
		var v uint64
		v, next = varint(b, i)
		r.EndsCommit = v != 0
	case tagState:
		from, to := span(b, i)
		if to < 0 {
			return -1
		}
		if r.State == nil {
			r.State = new(State)
		}
		return mergeState(b[:to], from, r.State)
	default:
		return skip(b, i, tag)
	}
	return next
}

// mergeState decodes the state in b[i:]. It returns the next index, or -1 if the state is malformed.
func mergeState(b []byte, i int, s *State) (next int) {
	for i >= 0 && i < len(b) {
		tag, at := varint(b, i)
		if at < 0 {
			return -1
		}
		switch tag {
		case tagStateType:
			s.Type, i = text(b, at)
		case tagStateVersion:
			var v uint64
			v, i = varint(b, at)
			s.Version = uint32(v)
		case tagStateContentType:
			s.ContentType, i = text(b, at)
		case tagStateData:
			s.Data, i = part(b, at)
		default:
			i = skip(b, at, tag)
		}
	}
	return i
}

// mergeEvent merges the fields in b[i:end] into e. As in Protobuf, the last value of a duplicate field wins.
func mergeEvent(b []byte, i, end int, e *Event) error {
	b = b[:end]
	for i < end {
		at := i
		tag, next := varint(b, i)
		if next < 0 {
			return malformed("a field's tag", at)
		}
		if i = mergeField(b, next, tag, e); i < 0 {
			return malformed("a field of an event", at)
		}
	}
	return nil
}

// mergeField decodes the value at b[i:] of the field with the given tag. It returns the next index, or -1 if the value
// is malformed.
func mergeField(b []byte, i int, tag uint64, e *Event) (next int) {
	switch tag {
	case tagID:
		e.ID, next = text(b, i)
	case tagType:
		e.Type, next = text(b, i)
	case tagSchemaVersion:
		var v uint64
		v, next = varint(b, i)
		e.SchemaVersion = uint32(v)
	case tagContentType:
		e.ContentType, next = text(b, i)
	case tagData:
		from, to := span(b, i)
		if to >= 0 {
			e.Data = b[from:to:to]
		}
		return to
	case tagTime:
		return mergeTime(b, i, &e.Time)
	case tagSource:
		e.Source, next = text(b, i)
	case tagMetadata:
		return mergeMetadata(b, i, e)
	case tagTag:
		var t string
		if t, next = text(b, i); next >= 0 {
			e.Tags = append(e.Tags, t)
		}
	default:
		return skip(b, i, tag)
	}
	return next
}

// text decodes a string that points into b.
func text(b []byte, i int) (s string, next int) {
	from, to := span(b, i)
	if to <= from {
		return "", to
	}
	if !utf8.Valid(b[from:to]) {
		return "", -1
	}
	// These bytes never change: b is either DecodeEvent's private copy or guaranteed by the caller of AliasEvent.
	// Strings and Data never overlap, so writing to Data cannot change a string.
	return unsafe.String(&b[from], to-from), to
}

// mergeTime reads a google.protobuf.Timestamp.
func mergeTime(b []byte, i int, t *time.Time) (next int) {
	i, end := span(b, i)
	if end < 0 {
		return -1
	}
	var seconds int64
	var nanos int32
	if !t.IsZero() {
		seconds, nanos = t.Unix(), int32(t.Nanosecond())
	}
	b = b[:end]
	for i < end {
		tag, next := varint(b, i)
		if next < 0 {
			return -1
		}
		var v uint64
		switch tag {
		case tagSeconds:
			v, i = varint(b, next)
			seconds = int64(v)
		case tagNanos:
			v, i = varint(b, next)
			nanos = int32(uint32(v))
		default:
			i = skip(b, next, tag)
		}
		if i < 0 {
			return -1
		}
	}
	*t = time.Unix(seconds, int64(nanos)).UTC()
	return end
}

// mergeMetadata reads one entry of the metadata map.
func mergeMetadata(b []byte, i int, e *Event) (next int) {
	i, end := span(b, i)
	if end < 0 {
		return -1
	}
	var name, value string
	b = b[:end]
	for i < end {
		tag, next := varint(b, i)
		if next < 0 {
			return -1
		}
		switch tag {
		case tagName:
			name, i = text(b, next)
		case tagValue:
			value, i = text(b, next)
		default:
			i = skip(b, next, tag)
		}
		if i < 0 {
			return -1
		}
	}
	if e.Metadata == nil {
		e.Metadata = make(map[string]string, 4)
	}
	e.Metadata[name] = value
	return end
}
