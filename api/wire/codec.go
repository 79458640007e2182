package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"unsafe"

	"google.golang.org/protobuf/encoding/protowire"
)

// ErrMalformed is why bytes are no message.
var ErrMalformed = errors.New("the message is malformed")

// TooMany is why a message is not read to its end that has more parts than it may: it says which, and how many those
// are.
type TooMany string

// Error is the text.
func (t TooMany) Error() string { return string(t) }

// deepest is how many messages may stand in each other.
const deepest = 8

// Codec reads a message, or writes one. See the package's comment for how a message is described to it.
type Codec struct {
	b       []byte // what is read, or what was written
	writing bool
	// visited: when writing, the fields of the message at hand are written; when reading, one was taken since Fields
	// began.
	visited bool

	// Of reading.
	tag     uint32 // number and wire type of the field at hand; 0: the message at hand has no more
	at, end int    // where the field's value begins, and where the message ends
	err     error
	// elements counts the nested messages and list elements read so far.
	elements int

	depth int
	marks [deepest]mark // of the messages around

	options Options
}

// mark remembers a message around the one at hand: when reading where it ends, when writing where the one at hand
// begins and how many bytes there are for its length.
type mark struct{ at, length int }

// Options say how a message is read. The zero value copies what it keeps, and passes over unknown fields.
type Options struct {
	// Share lets texts and data be parts of the bytes that are read, which must then not change any more.
	Share bool
	// Names keeps names that come again and again.
	Names Names
	// MostPairs is how many entries of metadata may come; 0: any number.
	MostPairs int
	// MaxElements is how many nested messages and list elements the message can have in total; 0 means no limit.
	MaxElements int
	// Unknown says what is wrong with a field that the message does not have in this wire type; nil: nothing is.
	Unknown func(message string, number, wireType int) error
}

// Read begins to read a message.
func Read(b []byte, o Options) Codec {
	c := Codec{b: b, end: len(b), visited: true, options: o}
	c.next()
	return c
}

// Write begins to write a message behind dst.
func Write(dst []byte) Codec { return Codec{b: dst, writing: true} }

// Bytes is what was written, behind what stood there before.
func (c *Codec) Bytes() []byte { return c.b }

// Reading reports whether the message is read.
func (c *Codec) Reading() bool { return !c.writing }

// Err is why a message could not be read.
func (c *Codec) Err() error { return c.err }

// Fail ends the reading, with the first error that it was given.
func (c *Codec) Fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.tag, c.at = 0, c.end
}

// Fields reports whether the fields of a message are to be gone through: once to write them, and to read them until
// none is left.
func (c *Codec) Fields(message string) bool {
	if c.writing {
		again := c.visited
		c.visited = true
		return !again
	}
	if c.tag != 0 && !c.visited {
		c.pass(message)
	}
	c.visited = false
	return c.tag != 0
}

// pass goes over a field that nobody took.
func (c *Codec) pass(message string) {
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

// part reads bytes behind their length, where they lie.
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

// Open begins a message in a field; Close ends it. When writing it does so if there is one; when reading, if one comes,
// for each that comes.
func (c *Codec) Open(number uint32, there bool) bool {
	if c.writing {
		return there && c.begin(number)
	}
	return c.tag == number<<3|2 && c.enter()
}

// OpenAbout is Open for writing a message of about so many bytes: it need not be moved when its length is known.
func (c *Codec) OpenAbout(number uint32, size int) {
	length := protowire.SizeVarint(uint64(size))
	c.b = append(append(c.b, byte(number<<3|2)), make([]byte, length)...)
	c.marks[c.depth] = mark{len(c.b), length}
	c.depth++
	c.visited = false
}

// Encoded writes a message of about so many bytes, whose encoding encode appends.
func (c *Codec) Encoded(number uint32, size int, encode func(dst []byte) []byte) {
	c.OpenAbout(number, size)
	c.b = encode(c.b)
	c.Close()
}

func (c *Codec) begin(number uint32) bool {
	c.b = append(c.b, byte(number<<3|2), 0)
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

// Close ends the message that Open began.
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

// closeLength writes the length of what stands behind the mark before it, and moves it when that takes more or fewer
// bytes.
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

// Whole are the types of fields that are varints.
type Whole interface {
	~int | ~int32 | ~int64 | ~uint8 | ~uint32 | ~uint64
}

// Number is a field with a whole number. One that is read is cut to its type.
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

// Flag is a field that is true or false.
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

// Optional is a field with a whole number that is written also when it is 0, if it is there.
func Optional(c *Codec, number uint32, v *uint64, there *bool) {
	if c.writing {
		if *there {
			c.b = binary.AppendUvarint(append(c.b, byte(number<<3)), *v)
		}
	} else if c.tag == number<<3 {
		*v, *there = c.number(), true
		c.next()
	}
}

// Fixed is a field of eight bytes. It reports whether one was read.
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

// Text is a field with a text.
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

// Texts is a repeated field with texts, none of them empty.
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

// Name is a field with a text that comes again and again.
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

// Data is a field with bytes.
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

// Part is a field with a message that is encoded already, or decoded later: what is read is never copied. It is written
// when it is not nil.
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

// List is a repeated field with bytes.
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

// Item is the element of a list of messages that Open has begun: the i-th when writing, when reading another behind the
// last. What stood in the list's room behind its end is the element's beginning.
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

// Made is the message that a pointer is to, when reading a new one.
func Made[T any](c *Codec, p **T) *T {
	if !c.writing {
		*p = new(T)
	}
	return *p
}
