package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"unsafe"

	"google.golang.org/protobuf/encoding/protowire"
)

// ErrMalformed is returned for bytes that are not a valid message.
var ErrMalformed = errors.New("the message is malformed")

// TooMany is the error for a message that exceeds a limit on its number of elements. Its text describes the limit.
type TooMany string

// Error returns the text.
func (t TooMany) Error() string { return string(t) }

// maxDepth is the maximum nesting depth of messages.
const maxDepth = 8

// Codec encodes or decodes one message. The package comment explains how to describe a message to it.
type Codec struct {
	b       []byte // the input, or the output so far
	writing bool
	// visited is true, when writing, once the current message's fields have been written. When reading, it is true if a
	// field has been consumed since the last call of Fields.
	visited bool

	// The fields below are used for reading.
	tag     uint32 // number and wire type of the current field; 0 at the end of the message
	at, end int    // start of the field's value, and end of the message
	err     error
	// elements counts the nested messages and list elements read so far.
	elements int

	depth int
	marks [maxDepth]mark // stack of enclosing messages

	options Options
}

// mark is an entry of the nesting stack. When reading, at is the end of the enclosing message. When writing, at is the
// start of the nested message and length is the space reserved for its length prefix.
type mark struct{ at, length int }

// Options configures decoding. The zero value copies strings and bytes, and skips unknown fields.
type Options struct {
	// Share makes strings and bytes point into the input, which must not be modified afterwards.
	Share bool
	// Names interns frequently repeated names.
	Names Names
	// MostPairs is the maximum number of metadata entries; 0 means no limit.
	MostPairs int
	// MaxElements is how many nested messages and list elements the message can have in total; 0 means no limit.
	MaxElements int
	// Unknown, if set, is called for each field with an unknown number or wire type. An error stops decoding.
	Unknown func(message string, number, wireType int) error
}

// Read returns a Codec that decodes b.
func Read(b []byte, o Options) Codec {
	c := Codec{b: b, end: len(b), visited: true, options: o}
	c.next()
	return c
}

// Write returns a Codec that appends a message to dst.
func Write(dst []byte) Codec { return Codec{b: dst, writing: true} }

// Bytes returns dst with the encoded bytes appended.
func (c *Codec) Bytes() []byte { return c.b }

// Reading reports whether the Codec is decoding.
func (c *Codec) Reading() bool { return !c.writing }

// Err returns the first decoding error.
func (c *Codec) Err() error { return c.err }

// Fail stops decoding. Only the first error is kept.
func (c *Codec) Fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.tag, c.at = 0, c.end
}

// Fields is the condition of the loop over a message's fields. It returns true once when writing, and until no field
// remains when reading.
func (c *Codec) Fields(message string) bool {
	if c.writing {
		again := c.visited
		c.visited = true
		return !again
	}
	if c.tag != 0 && !c.visited {
		c.skipUnknown(message)
	}
	c.visited = false
	return c.tag != 0
}

// skipUnknown skips a field that the message's description did not consume.
func (c *Codec) skipUnknown(message string) {
	number, kind := protowire.Number(c.tag>>3), protowire.Type(c.tag&7)
	n := protowire.ConsumeFieldValue(number, kind, c.b[c.at:c.end])
	if n < 0 {
		c.Fail(ErrMalformed)
		return
	}
	if c.options.Unknown != nil {
		if err := c.options.Unknown(message, int(number), int(kind)); err != nil {
			c.Fail(err)
			return
		}
	}
	c.at += n
	c.next()
}

// next reads the tag of the field that begins at c.at.
func (c *Codec) next() {
	if c.visited = true; c.at >= c.end {
		c.tag = 0
		return
	}
	if tag := c.b[c.at]; tag >= 1<<3 && tag < 0x80 {
		c.tag = uint32(tag)
		c.at++
		return
	}
	tag, n := binary.Uvarint(c.b[c.at:c.end])
	if n <= 0 || tag>>3 < uint64(protowire.MinValidNumber) || tag>>3 > uint64(protowire.MaxValidNumber) {
		c.Fail(ErrMalformed)
		return
	}
	c.tag = uint32(tag)
	c.at += n
}

// number reads a varint.
func (c *Codec) number() uint64 {
	if c.at < c.end && c.b[c.at] < 0x80 {
		c.at++
		return uint64(c.b[c.at-1])
	}
	v, n := binary.Uvarint(c.b[c.at:c.end])
	if n <= 0 {
		c.Fail(ErrMalformed)
		return 0
	}
	c.at += n
	return v
}

// part reads length-prefixed bytes without copying them.
func (c *Codec) part() []byte {
	n := c.number()
	if n > uint64(c.end-c.at) {
		c.Fail(ErrMalformed)
		return nil
	}
	from := c.at
	c.at += int(n)
	return c.b[from:c.at:c.at]
}

// Open starts a nested message and reports whether it did; Close ends it. When writing, it starts one if present is
// true. When reading, it starts one if the current field has this number. Only Open accepts numbers above 15.
func (c *Codec) Open(number uint32, present bool) bool {
	if c.writing {
		return present && c.begin(number)
	}
	return c.tag == number<<3|2 && c.enter()
}

// OpenAbout starts writing a nested message of about size bytes. A good estimate avoids moving the message when its
// length is filled in, and growing the buffer more than once.
func (c *Codec) OpenAbout(number uint32, size int) {
	length := protowire.SizeVarint(uint64(size))
	c.b = slices.Grow(c.b, 1+length+size)
	c.b = append(append(c.b, byte(number<<3|2)), make([]byte, length)...)
	c.marks[c.depth] = mark{len(c.b), length}
	c.depth++
	c.visited = false
}

// Encoded writes a nested message of about size bytes, which encode appends.
func (c *Codec) Encoded(number uint32, size int, encode func(dst []byte) []byte) {
	c.OpenAbout(number, size)
	c.b = encode(c.b)
	c.Close()
}

func (c *Codec) begin(number uint32) bool {
	c.b = append(binary.AppendUvarint(c.b, uint64(number<<3|2)), 0)
	c.marks[c.depth] = mark{len(c.b), 1}
	c.depth++
	c.visited = false
	return true
}

// ErrElements is returned for a message with more than Options.MaxElements elements.
const ErrElements = TooMany("the message has too many elements")

// count accounts for one more element and reports whether reading can continue.
func (c *Codec) count() bool {
	if c.elements++; c.elements > c.options.MaxElements && c.options.MaxElements > 0 {
		c.Fail(ErrElements)
	}
	return c.err == nil
}

func (c *Codec) enter() bool {
	n := c.number()
	if n > uint64(c.end-c.at) {
		c.Fail(ErrMalformed)
	}
	if !c.count() {
		return false
	}
	c.marks[c.depth].at = c.end
	c.depth++
	c.end = c.at + int(n)
	c.next()
	return true
}

// Close ends the message that Open started.
func (c *Codec) Close() {
	c.depth--
	if c.writing {
		c.b = closeLength(c.b, c.marks[c.depth])
		c.visited = true
		return
	}
	c.at, c.end = c.end, c.marks[c.depth].at
	if c.err != nil {
		c.at = c.end
	}
	c.next()
}

// closeLength fills in the length prefix of the message at m, moving the message if the prefix does not match the
// reserved space.
func closeLength(b []byte, m mark) []byte {
	n := len(b) - m.at
	if n < 0x80 && m.length == 1 {
		b[m.at-1] = byte(n)
		return b
	}
	if more := protowire.SizeVarint(uint64(n)) - m.length; more != 0 {
		b = append(b, make([]byte, max(more, 0))...)
		copy(b[m.at+more:], b[m.at:m.at+n])
		b = b[:m.at+more+n]
	}
	binary.PutUvarint(b[m.at-m.length:], uint64(n))
	return b
}

// Whole is the set of integer types that are encoded as varints.
type Whole interface {
	~int | ~int32 | ~int64 | ~uint8 | ~uint32 | ~uint64
}

// Number encodes or decodes an integer field. A decoded value is truncated to T.
func Number[T Whole](c *Codec, number uint32, v *T) {
	if c.writing {
		if *v != 0 {
			c.b = binary.AppendUvarint(append(c.b, byte(number<<3)), uint64(*v))
		}
	} else if c.tag == number<<3 {
		*v = T(c.number())
		c.next()
	}
}

// Flag encodes or decodes a bool field.
func (c *Codec) Flag(number uint32, v *bool) {
	if c.writing {
		if *v {
			c.b = append(c.b, byte(number<<3), 1)
		}
	} else if c.tag == number<<3 {
		*v = c.number() != 0
		c.next()
	}
}

// Optional encodes or decodes an integer field with explicit presence, so 0 is written if present is true.
func Optional(c *Codec, number uint32, v *uint64, present *bool) {
	if c.writing {
		if *present {
			c.b = binary.AppendUvarint(append(c.b, byte(number<<3)), *v)
		}
	} else if c.tag == number<<3 {
		*v, *present = c.number(), true
		c.next()
	}
}

// optionalUint32 is like Optional, for a field that is nil if it is absent.
func (c *Codec) optionalUint32(number uint32, v **uint32) {
	if c.writing {
		if *v != nil {
			c.b = binary.AppendUvarint(append(c.b, byte(number<<3)), uint64(**v))
		}
	} else if c.tag == number<<3 {
		n := uint32(c.number())
		*v = &n
		c.next()
	}
}

// Fixed encodes or decodes a fixed64 field, and reports whether it decoded one.
func (c *Codec) Fixed(number uint32, v *uint64) (read bool) {
	if c.writing {
		if *v != 0 {
			c.b = binary.LittleEndian.AppendUint64(append(c.b, byte(number<<3|1)), *v)
		}
		return false
	}
	if c.tag != number<<3|1 {
		return false
	}
	if c.end-c.at < 8 {
		c.Fail(ErrMalformed)
		return false
	}
	*v = binary.LittleEndian.Uint64(c.b[c.at:])
	c.at += 8
	c.next()
	return true
}

// Text encodes or decodes a string field.
func (c *Codec) Text(number uint32, v *string) {
	if c.writing {
		if *v != "" {
			c.b = append(binary.AppendUvarint(append(c.b, byte(number<<3|2)), uint64(len(*v))), *v...)
		}
	} else if c.tag == number<<3|2 {
		*v = c.text(c.part())
		c.next()
	}
}

// Texts encodes or decodes a repeated string field. Empty strings are not written. (plain-words:ignore)
func (c *Codec) Texts(number uint32, v *[]string) {
	if c.writing {
		for i := range *v {
			c.Text(number, &(*v)[i])
		}
		return
	}
	for c.tag == number<<3|2 && c.count() {
		*v = append(*v, c.text(c.part()))
		c.next()
	}
}

func (c *Codec) text(b []byte) string {
	if c.options.Share {
		return unsafe.String(unsafe.SliceData(b), len(b))
	}
	return string(b)
}

// Name is like Text, but interns frequently repeated values.
func (c *Codec) Name(number uint32, v *string) {
	if c.writing || c.tag != number<<3|2 {
		c.Text(number, v)
		return
	}
	*v = c.name(c.part())
	c.next()
}

func (c *Codec) name(b []byte) string {
	switch {
	case c.options.Names != nil:
		return c.options.Names.of(b)
	case string(b) == typeJSON:
		return typeJSON
	case string(b) == typeProtobuf:
		return typeProtobuf
	}
	return c.text(b)
}

const (
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
)

// Data encodes or decodes a bytes field.
func (c *Codec) Data(number uint32, v *[]byte) {
	if c.writing {
		if len(*v) > 0 {
			c.b = protowire.AppendBytes(append(c.b, byte(number<<3|2)), *v)
		}
	} else if c.tag == number<<3|2 {
		*v = c.data(c.part())
		c.next()
	}
}

func (c *Codec) data(b []byte) []byte {
	if c.options.Share {
		return b
	}
	return bytes.Clone(b)
}

// Part encodes or decodes a nested message as raw bytes. Decoding never copies them. Encoding omits nil.
func (c *Codec) Part(number uint32, v *[]byte) {
	if c.writing {
		if *v != nil {
			c.b = protowire.AppendBytes(append(c.b, byte(number<<3|2)), *v)
		}
	} else if c.tag == number<<3|2 {
		*v = c.part()
		c.next()
	}
}

// List encodes or decodes a repeated bytes field.
func (c *Codec) List(number uint32, v *[][]byte) {
	if c.writing {
		dst := c.b
		for _, b := range *v {
			dst = protowire.AppendBytes(append(dst, byte(number<<3|2)), b)
		}
		c.b = dst
		return
	}
	for c.tag == number<<3|2 && c.count() {
		*v = append(*v, c.data(c.part()))
		c.next()
	}
}

// Item returns the element of a repeated message field that Open has started. When writing, this is element i. When
// reading, it extends the list by one element, which keeps any value already in the spare capacity.
func Item[T any](c *Codec, list *[]T, i int) *T {
	if !c.writing {
		if i = len(*list); i < cap(*list) {
			*list = (*list)[:i+1]
		} else {
			var none T
			*list = append(*list, none)
		}
	}
	return &(*list)[i]
}

// Made returns *p, after pointing it to a new value when reading.
func Made[T any](c *Codec, p **T) *T {
	if !c.writing {
		*p = new(T)
	}
	return *p
}
