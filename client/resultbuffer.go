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
	usual    struct {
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
	a.Decisions, a.blobs, a.payloads = a.usual.decisions[:0], a.usual.blobs[:0], a.usual.payloads[:0]
	return a
}

// reset returns an empty buffer for task id. It reuses the receiver unless results are retained.
func (a *resultBuffer) reset(id uint64) *resultBuffer {
	if a.retained {
		a = newResultBuffer(true)
	}
	if cap(a.data) > maxPooledData {
		a.data = nil
	}
	clear(a.payloads)
	clear(a.Decisions)
	a.Result = handling.Result{TaskID: id, Decisions: a.Decisions[:0]}
	a.data, a.blobs, a.payloads = a.data[:0], a.blobs[:0], a.payloads[:0]
	return a
}

// reserve returns an empty slice with capacity for n bytes. The caller appends to it and passes the result to claim.
func (a *resultBuffer) reserve(n int) []byte {
	if cap(a.data)-len(a.data) >= n {
		return a.data[len(a.data):]
	}
	if !a.retained {
		n = max(n, 2*cap(a.data)) // slices claimed earlier still refer to the old array
	}
	a.data = make([]byte, 0, n)
	return a.data
}

// claim marks b, which was built on a slice from reserve, as used, and returns it with its capacity clipped.
func (a *resultBuffer) claim(b []byte) []byte {
	if cap(a.data) > 0 && cap(b) == cap(a.data)-len(a.data) {
		a.data = a.data[:len(a.data)+len(b)]
	} // otherwise b outgrew the reservation and has its own array
	return b[:len(b):len(b)]
}

// copyBytes copies b into the buffer.
func (a *resultBuffer) copyBytes(b []byte) []byte { return a.claim(append(a.reserve(len(b)), b...)) }

// addPayload stores p in the buffer and returns a pointer to the stored value.
func (a *resultBuffer) addPayload(p handling.Payload) *handling.Payload {
	a.payloads = append(a.payloads, p)
	return &a.payloads[len(a.payloads)-1]
}

// failed sets the result to a failure of the whole task and returns it.
func (a *resultBuffer) failed(err error) *handling.Result {
	a.Result = handling.Result{TaskID: a.TaskID, Failed: true, Failure: truncateText(err.Error())}
	return &a.Result
}

// missing sets the result to report that the handler has no copy of the entity, and returns it.
func (a *resultBuffer) missing() *handling.Result {
	a.Result = handling.Result{TaskID: a.TaskID, Missing: true}
	return &a.Result
}
