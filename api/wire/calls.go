package wire

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// A client sends the header CallsHeader with the value IndependentCalls to have each call of an ExecuteStream admitted
// and canceled separately. A server that supports this returns the same header.
const (
	CallsHeader      = "gesta-calls"
	IndependentCalls = "independent"
)

// CommandCost returns how many bytes an independent call counts against the limits on calls in flight. A requested
// state counts too, because the client may be slow to read it.
func CommandCost(requestBytes int, returnState bool) int {
	const overhead, stateCost = 512, 64 << 10
	if returnState {
		return max(requestBytes+overhead, stateCost)
	}
	return requestBytes + overhead
}

// KindGroup returns the name under which a transaction for these kinds is admitted. It modifies kinds.
func KindGroup(kinds []string) string {
	slices.Sort(kinds)
	return strings.Join(slices.Compact(kinds), ",")
}

// AppendCancel appends the cancellation of a call to a frame of an ExecuteStream.
func AppendCancel(dst []byte, id uint64) []byte {
	call := protowire.AppendVarint([]byte{1 << 3}, id)
	call = append(call, 5<<3, 1)
	return protowire.AppendBytes(append(dst, 1<<3|2), call)
}

// AppendCall appends a call to a frame of an AppendStream, ExecuteStream or LookupStream. Their calls differ only in the
// request type.
func AppendCall(dst []byte, id uint64, request []byte, timeout time.Duration) []byte {
	return appendCall(dst, id, 2, request, timeout)
}

// AppendTransaction appends a call with an encoded gesta.v1.TransactRequest to a frame of an ExecuteStream, or one with
// a QueryRequest to a frame of a LookupStream.
func AppendTransaction(dst []byte, id uint64, request []byte, timeout time.Duration) []byte {
	return appendCall(dst, id, 4, request, timeout)
}

// appendCall appends a call that has its request in the field with the given number.
func appendCall(dst []byte, id uint64, number byte, request []byte, timeout time.Duration) []byte {
	c := Write(dst)
	c.OpenAbout(1, len(request)+16)
	for c.Fields("call") {
		c.b = protowire.AppendVarint(append(c.b, 1<<3), id)
		c.b = protowire.AppendBytes(append(c.b, number<<3|2), request)
		c.Duration(3, &timeout)
	}
	c.Close()
	return c.Bytes()
}

// Reply is one reply in a frame of an AppendStream, ExecuteStream or LookupStream.
type Reply struct {
	ID uint64
	// Error is nil if the call succeeded. In that case, encoding uses Appended, Executed, Transacted or the encoded
	// Response, and decoding sets Response to a slice of the frame.
	Error    *Error
	Appended *AppendResponse
	Executed *ExecuteResponse
	Response []byte

	Transacted *TransactResponse

	Queried    bool // encode Response as a QueryResponse instead of a ReadResult
	Incomplete bool // the lookup must be continued with the ordinary RPC
}

// Error is a gesta.v1.Error.
type Error struct {
	Code, Message string
	Details       map[string]string
}

// Append adds the reply to a frame.
func (r *Reply) Append(dst []byte) []byte {
	c := Write(dst)
	c.OpenAbout(1, len(r.Response))
	r.fields(&c)
	c.Close()
	return c.Bytes()
}

// ReadReplies decodes a frame of replies into list, reusing its memory.
func ReadReplies(frame []byte, list []Reply) ([]Reply, error) {
	clear(list)
	list = list[:0]
	c := Read(frame, Options{})
	for c.Fields("frame") {
		for c.Open(1, false) {
			Item(&c, &list, 0).fields(&c)
			c.Close()
		}
	}
	return list, c.Err()
}

func (r *Reply) fields(c *Codec) {
	for c.Fields("reply") {
		Number(c, 1, &r.ID)
		switch {
		case c.Reading():
			c.Part(2, &r.Response)
			c.Part(4, &r.Response)
		case r.Error != nil:
		case c.Open(2, r.Appended != nil):
			r.Appended.fields(c)
			c.Close()
		case c.Open(2, r.Executed != nil):
			r.Executed.fields(c)
			c.Close()
		case c.Open(4, r.Transacted != nil):
			r.Transacted.fields(c)
			c.Close()
		case r.Queried:
			c.Part(4, &r.Response)
		default:
			c.Part(2, &r.Response)
		}
		if c.Open(3, r.Error != nil) {
			Made(c, &r.Error).Fields(c)
			c.Close()
		}
		c.Flag(5, &r.Incomplete)
	}
}

// AppendReadResult adds an encoded ReadResponse to a gesta.v1.ReadResult.
func AppendReadResult(dst, response []byte) []byte {
	return protowire.AppendBytes(append(dst, 1<<3|2), response)
}

// SplitReadResult appends the encoded responses of a gesta.v1.ReadResult to list. They point into b.
func SplitReadResult(b []byte, list [][]byte) ([][]byte, error) {
	c := Read(b, Options{Share: true})
	for c.Fields("read result") {
		c.List(1, &list)
	}
	return list, c.Err()
}

// Fields encodes or decodes the message.
func (e *Error) Fields(c *Codec) {
	for c.Fields("error") {
		c.Text(1, &e.Code)
		c.Text(2, &e.Message)
		c.Map(3, &e.Details)
	}
}
