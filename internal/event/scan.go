package event

import "github.com/gesta-db/gesta/api/wire"

// eventFields holds an event's fields. They alias the request.
type eventFields struct {
	id, typ, contentType, data, source []byte
	schemaVersion                      uint64
	hasTime                            bool // the event has a time
	seconds, nanos                     int64
	metadata                           []pair
	tags                               [][]byte
}

// pair is a metadata entry whose bytes alias the request.
type pair struct{ name, value []byte }

// scan decodes an event's fields. As protobuf specifies, the last value of a repeated scalar field wins. On failure,
// name is the field that has the problem.
func (p *eventFields) scan(b []byte) (name string, bad *problem) {
	var f wire.Field
	for len(b) > 0 {
		rest, ok := f.Next(b)
		if !ok {
			return "", malformedField()
		}
		if name, bad = p.setField(&f); bad != nil {
			return name, bad
		}
		b = rest
	}
	return "", nil
}

// setField stores one decoded field of an event. On failure, name is the field that has the problem.
func (p *eventFields) setField(f *wire.Field) (name string, bad *problem) {
	switch {
	case f.Is(1, wire.Bytes):
		p.id = f.Bytes
	case f.Is(2, wire.Bytes):
		p.typ = f.Bytes
	case f.Is(3, wire.Varint):
		p.schemaVersion = f.Value
	case f.Is(4, wire.Bytes):
		p.contentType = f.Bytes
	case f.Is(5, wire.Bytes):
		p.data = f.Bytes
	case f.Is(6, wire.Bytes):
		return "time", p.scanTime(f.Bytes)
	case f.Is(7, wire.Bytes):
		p.source = f.Bytes
	case f.Is(8, wire.Bytes):
		return "metadata", p.scanPair(f.Bytes)
	case f.Is(9, wire.Bytes):
		p.tags = append(p.tags, f.Bytes)
	default:
		return "", unknownField(f)
	}
	return "", nil
}

// scanTime decodes the event's time from a google.protobuf.Timestamp.
func (p *eventFields) scanTime(b []byte) *problem {
	p.hasTime = true
	var f wire.Field
	for len(b) > 0 {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return malformedField()
		case f.Is(1, wire.Varint):
			p.seconds = int64(f.Value)
		case f.Is(2, wire.Varint):
			p.nanos = int64(f.Value)
		default:
			return unknownField(&f)
		}
		b = rest
	}
	return nil
}

// scanPair decodes one metadata entry and adds it to the event.
func (p *eventFields) scanPair(b []byte) *problem {
	var f wire.Field
	var entry pair
	for len(b) > 0 {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return malformedField()
		case f.Is(1, wire.Bytes):
			entry.name = f.Bytes
		case f.Is(2, wire.Bytes):
			entry.value = f.Bytes
		default:
			return unknownField(&f)
		}
		b = rest
	}
	p.metadata = append(p.metadata, entry)
	return nil
}

func malformedField() *problem { return invalid("is not valid Protobuf") }
