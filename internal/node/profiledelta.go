package node

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// profileDelta returns the difference between two gzipped profiles. It concatenates the later profile with the earlier
// one, whose sample values it negates. Tools aggregate samples by function, so entries need not be matched. The earlier
// profile's IDs and string indexes are only shifted to avoid collisions.
func profileDelta(before, after []byte, took time.Duration) ([]byte, error) {
	was, err := inflate(before)
	if err != nil {
		return nil, err
	}
	is, err := inflate(after)
	if err != nil {
		return nil, err
	}
	shift, err := shiftAfter(is)
	if err != nil {
		return nil, err
	}
	moved, err := shift.message(profileMessage, was, false)
	if err != nil {
		return nil, err
	}
	const durationNanos = 10 // the last occurrence of the field wins
	delta := protowire.AppendVarint(protowire.AppendTag(append(is, moved...), durationNanos, protowire.VarintType), uint64(took))
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	_, err = z.Write(delta)
	err = errors.Join(err, z.Close())
	return out.Bytes(), err
}

func inflate(b []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

// stringTableField is the field number of a profile's string table, which other fields refer to by index.
const stringTableField = 6

// profileField describes how a field of profile.proto is rewritten.
type profileField struct {
	kind   fieldKind
	nested messageFields
}

type fieldKind uint8

const (
	plainField  fieldKind = iota
	stringField           // an index into the string table
	idField               // an ID; 0 means none
	countField            // a sample value
	messageField
)

// messageFields maps a message's field numbers to their descriptions.
type messageFields map[protowire.Number]profileField

// profileMessage lists the fields that are copied from the earlier profile.
var profileMessage = func() messageFields {
	text, id := profileField{kind: stringField}, profileField{kind: idField}
	message := func(f messageFields) profileField { return profileField{messageField, f} }
	return messageFields{
		2:                message(messageFields{1: id, 2: {kind: countField}, 3: message(messageFields{1: text, 2: text, 4: text})}), // samples with labels
		3:                message(messageFields{1: id, 5: text, 6: text}),                                                            // mappings
		4:                message(messageFields{1: id, 2: id, 4: message(messageFields{1: id})}),                                     // locations with lines
		5:                message(messageFields{1: id, 2: text, 3: text, 4: text}),                                                   // functions
		stringTableField: {},
	}
}()

// idShift is larger than any ID in a profile.
const idShift = 1 << 32

// profileShift rewrites a profile so that it can be appended to another whose string table has the given length.
type profileShift struct{ stringCount uint64 }

func shiftAfter(profile []byte) (s profileShift, err error) {
	for len(profile) > 0 {
		number, _, n := protowire.ConsumeField(profile)
		if n < 0 {
			return s, protowire.ParseError(n)
		}
		if number == stringTableField {
			s.stringCount++
		}
		profile = profile[n:]
	}
	return s, nil
}

// message rewrites a message. Fields that are not listed are copied if keep is true, and dropped otherwise.
func (s profileShift) message(fields messageFields, b []byte, keep bool) (out []byte, err error) {
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			return nil, protowire.ParseError(tag)
		}
		n := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		f, listed := fields[number]
		value := b[tag : tag+n]
		if b = b[tag+n:]; !listed && !keep {
			continue
		}
		out = protowire.AppendTag(out, number, kind)
		if f.kind == plainField {
			out = append(out, value...)
		} else if out, err = s.field(f, kind, value, out); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// field rewrites a field value, which is a varint, a packed list of varints, or a message.
func (s profileShift) field(f profileField, kind protowire.Type, value, out []byte) ([]byte, error) {
	if kind == protowire.VarintType {
		v, _ := protowire.ConsumeVarint(value)
		return protowire.AppendVarint(out, s.number(f.kind, v)), nil
	}
	inner, _ := protowire.ConsumeBytes(value)
	if f.kind == messageField {
		moved, err := s.message(f.nested, inner, true)
		return protowire.AppendBytes(out, moved), err
	}
	var list []byte
	for len(inner) > 0 {
		v, n := protowire.ConsumeVarint(inner)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		list, inner = protowire.AppendVarint(list, s.number(f.kind, v)), inner[n:]
	}
	return protowire.AppendBytes(out, list), nil
}

func (s profileShift) number(kind fieldKind, v uint64) uint64 {
	switch {
	case kind == stringField:
		return v + s.stringCount
	case kind == countField:
		return -v
	case v != 0:
		return v + idShift
	}
	return 0
}
