package eventwire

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
	// EncodedCaller is the encoded gesta.v1.Caller, or nil. The method Caller decodes it.
	EncodedCaller []byte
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
		tag, n, next := field(b, i)
		if next < 0 || tag>>3 <= last {
			return malformed("a field of a recorded event", i)
		}
		switch i, last = next, tag>>3; tag {
		case tagEvent:
			v.Event = content(b, n, next)
		case tagOffset:
			v.Offset = n
		case tagRevision:
			v.Revision = n
		case tagTopic:
			v.Topic = content(b, n, next)
		case tagKey:
			v.Key = content(b, n, next)
		case tagRecorded:
			v.Recorded = int64(n)
		case tagBegins:
			v.Begins = n != 0
		case tagEnds:
			v.EndsCommit = n != 0
		case tagCaller:
			v.EncodedCaller = content(b, n, next)
		}
	}
	var err error
	v.ID, v.Type, err = ViewEvent(v.Event)
	return err
}

// ViewEvent returns the ID and type of a canonically encoded event, as slices of b. It ignores the other fields. Errors
// wrap ErrMalformed.
func ViewEvent(b []byte) (id, typ []byte, err error) {
	i := 0
	if i < len(b) && b[i] == tagID {
		_, n, next := field(b, i)
		if next < 0 {
			return nil, nil, malformed("an event's id", i)
		}
		id, i = content(b, n, next), next
	}
	if i < len(b) && b[i] == tagType {
		_, n, next := field(b, i)
		if next < 0 {
			return nil, nil, malformed("an event's type", i)
		}
		typ = content(b, n, next)
	}
	return id, typ, nil
}

// ViewVersion returns the schema version of a canonically encoded event, or 0 if the encoding is malformed.
func ViewVersion(b []byte) uint32 {
	for i := 0; i >= 0 && i < len(b) && b[i] <= tagSchemaVersion; {
		tag, n, next := field(b, i)
		if i = next; tag == tagSchemaVersion {
			return uint32(n)
		}
	}
	return 0
}

// ViewPayload returns the schema version, content type and data of a canonically encoded event. The slices point into
// b. Fields after a malformed one are returned as zero values.
func ViewPayload(b []byte) (version uint32, contentType, data []byte) {
	for i := 0; i >= 0 && i < len(b) && b[i] <= tagData; {
		tag, n, next := field(b, i)
		switch i = next; tag {
		case tagSchemaVersion:
			version = uint32(n)
		case tagContentType:
			contentType = content(b, n, next)
		case tagData:
			data = content(b, n, next)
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
		tag, n, next := field(t.b, t.at)
		if t.bad = next < 0; t.bad {
			return false
		}
		if t.at = next; tag == tagTag {
			t.tag = content(t.b, n, next)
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
