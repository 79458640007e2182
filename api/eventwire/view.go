package eventwire

import "encoding/binary"

// View holds the fields of an encoded recorded event without copying them. It is valid as long as the encoding is.
type View struct {
	// Event is the encoded gesta.v1.Event. ID and Type point into it.
	Event, ID, Type  []byte
	Topic, Key       []byte
	Offset, Revision uint64
	// Recorded is the recorded time in Unix nanoseconds.
	Recorded int64
	// Begins is true if this is the first event of its stream although Revision is above 1.
	Begins bool
	// EndsCommit is Recorded.EndsCommit. It is never set in a stored event.
	EndsCommit bool
	// JSON optionally converts the event's data to JSON, and returns nil if no conversion applies. An empty, non-nil
	// result means that the data is too large or invalid. ViewRecorded leaves JSON nil.
	JSON func(*View) []byte
}

// ViewRecorded sets v to the fields of the recorded event in b, without allocating. It requires the canonical encoding
// that the log stores: ascending fields without duplicates. It skips unknown fields, and parses only the ID and type of
// the inner event. Errors wrap ErrMalformed.
func ViewRecorded(b []byte, v *View) error {
	*v = View{}
	last := uint64(0)
	for i := 0; i < len(b); {
		at := i
		tag, next := varint(b, i)
		if next < 0 || tag>>3 <= last {
			return malformed("a field's tag", at)
		}
		last = tag >> 3
		if i = viewField(b, next, tag, v); i < 0 {
			return malformed("a field of a recorded event", at)
		}
	}
	var err error
	v.ID, v.Type, err = ViewEvent(v.Event)
	return err
}

func viewField(b []byte, i int, tag uint64, v *View) (next int) {
	switch tag {
	case tagEvent:
		v.Event, next = part(b, i)
	case tagOffset:
		v.Offset, next = varint(b, i)
	case tagRevision:
		v.Revision, next = varint(b, i)
	case tagTopic:
		v.Topic, next = part(b, i)
	case tagKey:
		v.Key, next = part(b, i)
	case tagRecorded:
		if len(b)-i < 8 {
			return -1
		}
		v.Recorded = int64(binary.LittleEndian.Uint64(b[i:]))
		return i + 8
	case tagBegins:
		var n uint64
		n, next = varint(b, i)
		v.Begins = n != 0
	case tagEnds:
		var n uint64
		n, next = varint(b, i)
		v.EndsCommit = n != 0
	default:
		return skip(b, i, tag)
	}
	return next
}

// ViewEvent returns the ID and type of a canonically encoded event, as slices of b. It ignores the other fields. Errors
// wrap ErrMalformed.
func ViewEvent(b []byte) (id, typ []byte, err error) {
	i := 0
	if i < len(b) && b[i] == tagID {
		if id, i = part(b, i+1); i < 0 {
			return nil, nil, malformed("an event's id", 0)
		}
	}
	if at := i; i < len(b) && b[i] == tagType {
		if typ, i = part(b, i+1); i < 0 {
			return nil, nil, malformed("an event's type", at)
		}
	}
	return id, typ, nil
}

// ViewVersion returns the schema version of a canonically encoded event, or 0 if the encoding is malformed.
func ViewVersion(b []byte) uint32 {
	for i := 0; i >= 0 && i < len(b); {
		tag, next := varint(b, i)
		if next < 0 || tag > tagSchemaVersion {
			return 0
		}
		if tag == tagSchemaVersion {
			version, _ := varint(b, next)
			return uint32(version)
		}
		i = skip(b, next, tag)
	}
	return 0
}

// ViewPayload returns the schema version, content type and data of a canonically encoded event. The slices point into
// b. Fields after a malformed one are returned as zero values.
func ViewPayload(b []byte) (version uint32, contentType, data []byte) {
	for i := 0; i >= 0 && i < len(b); {
		tag, next := varint(b, i)
		switch {
		case next < 0 || tag > tagData:
			return version, contentType, data
		case tag == tagSchemaVersion:
			var n uint64
			n, i = varint(b, next)
			version = uint32(n)
		case tag == tagContentType:
			contentType, i = part(b, next)
		case tag == tagData:
			data, i = part(b, next)
		default:
			i = skip(b, next, tag)
		}
	}
	return version, contentType, data
}

// Tags is an iterator over the tags of an encoded event.
type Tags struct {
	b   []byte
	at  int
	tag []byte
	bad bool
}

// WalkTags returns an iterator over the tags of a canonically encoded event (View.Event). It does not allocate.
func WalkTags(event []byte) Tags { return Tags{b: event} }

// Next advances to the next tag. It returns false at the end, or if the encoding is malformed (see Err).
func (t *Tags) Next() bool {
	for t.at < len(t.b) && !t.bad {
		tag, next := varint(t.b, t.at)
		switch {
		case next < 0:
		case tag == tagTag:
			t.tag, next = part(t.b, next)
		default:
			next = skip(t.b, next, tag)
		}
		if t.bad = next < 0; t.bad {
			return false
		}
		if t.at = next; tag == tagTag {
			return true
		}
	}
	return false
}

// Tag returns the current tag, as a slice of the event's encoding.
func (t *Tags) Tag() []byte { return t.tag }

// Err returns an error that wraps ErrMalformed if the iteration stopped early, and nil otherwise.
func (t *Tags) Err() error {
	if t.bad {
		return malformed("a field of an event", t.at)
	}
	return nil
}

// part returns the length-prefixed bytes at b[i:].
func part(b []byte, i int) (p []byte, next int) {
	from, to := span(b, i)
	if to < 0 {
		return nil, -1
	}
	return b[from:to:to], to
}
