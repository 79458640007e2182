package client

import (
	"github.com/gesta-db/gesta/api/handling"
)

// resultBuffer holds a task's result and the memory that the result refers to. It has inline space for the common case
// of one event and a reply.
type resultBuffer struct {
	handling.Result
	retained bool // the recipient retains the result, so the buffer cannot be reused
	data     []byte
	blobs    [][]byte
	payloads []handling.Payload
	inline   struct {
		decisions [1]handling.Decision
		blobs     [1][]byte
		payloads  [1]handling.Payload
	}
}

// maxPooledData is the size, in bytes, of the largest buffer that is kept for the next task.
const maxPooledData = 256 << 10

// newResultBuffer returns an empty buffer that shares no memory with others.
func newResultBuffer(retained bool) *resultBuffer {
	a := &resultBuffer{retained: retained}
	a.Decisions, a.blobs, a.payloads = a.inline.decisions[:0], a.inline.blobs[:0], a.inline.payloads[:0]
	return a
}

// reset returns an empty buffer for task id. It reuses the receiver unless results are retained.
func (rb *resultBuffer) reset(id uint64) *resultBuffer {
	if rb.retained {
		rb = newResultBuffer(true)
	}
	if cap(rb.data) > maxPooledData {
		rb.data = nil
	}
	clear(rb.payloads)
	clear(rb.Decisions)
	rb.Result = handling.Result{TaskID: id, Decisions: rb.Decisions[:0]}
	rb.data, rb.blobs, rb.payloads = rb.data[:0], rb.blobs[:0], rb.payloads[:0]
	return rb
}

// reserve returns an empty slice with capacity for n bytes. The caller appends to it and passes the result to claim.
func (rb *resultBuffer) reserve(n int) []byte {
	if cap(rb.data)-len(rb.data) >= n {
		return rb.data[len(rb.data):]
	}
	if !rb.retained {
		n = max(n, 2*cap(rb.data)) // slices claimed earlier still refer to the old array
	}
	rb.data = make([]byte, 0, n)
	return rb.data
}

// claim marks b, which was built on a slice from reserve, as used, and returns it with its capacity clipped.
func (rb *resultBuffer) claim(b []byte) []byte {
	if cap(rb.data) > 0 && cap(b) == cap(rb.data)-len(rb.data) {
		rb.data = rb.data[:len(rb.data)+len(b)]
	} // otherwise b outgrew the reservation and has its own array
	return b[:len(b):len(b)]
}

// copyBytes copies b into the buffer.
func (rb *resultBuffer) copyBytes(b []byte) []byte { return rb.claim(append(rb.reserve(len(b)), b...)) }

// addPayload stores p in the buffer and returns a pointer to the stored value.
func (rb *resultBuffer) addPayload(p handling.Payload) *handling.Payload {
	rb.payloads = append(rb.payloads, p)
	return &rb.payloads[len(rb.payloads)-1]
}

// failed sets the result to a failure of the whole task and returns it.
func (rb *resultBuffer) failed(err error) *handling.Result {
	rb.Result = handling.Result{TaskID: rb.TaskID, Failed: true, Failure: truncateText(err.Error())}
	return &rb.Result
}

// missing sets the result to report that the handler has no copy of the entity, and returns it.
func (rb *resultBuffer) missing() *handling.Result {
	rb.Result = handling.Result{TaskID: rb.TaskID, Missing: true}
	return &rb.Result
}
