package client

import (
	"github.com/gesta-db/gesta/api/handling"
)

// resultBuffer holds a task's result and the memory that the result refers to. It has inline space for the common case
// of one event and a reply.
type answer struct {
	handling.Result
	lasting  bool // the recipient retains the result, so the buffer cannot be reused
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
const keepData = 256 << 10

// newResultBuffer returns an empty buffer that shares no memory with others.
func newAnswer(lasting bool) *answer {
	a := &answer{lasting: lasting}
	a.Decisions, a.blobs, a.payloads = a.usual.decisions[:0], a.usual.blobs[:0], a.usual.payloads[:0]
	return a
}

// reset returns an empty buffer for task id. It reuses the receiver unless results are retained.
func (a *answer) begin(id uint64) *answer {
	if a.lasting {
		a = newAnswer(true)
	}
	if cap(a.data) > keepData {
		a.data = nil
	}
	clear(a.payloads)
	clear(a.Decisions)
	a.Result = handling.Result{TaskID: id, Decisions: a.Decisions[:0]}
	a.data, a.blobs, a.payloads = a.data[:0], a.blobs[:0], a.payloads[:0]
	return a
}

// reserve returns an empty slice with capacity for n bytes. The caller appends to it and passes the result to claim.
func (a *answer) room(n int) []byte {
	if cap(a.data)-len(a.data) >= n {
		return a.data[len(a.data):]
	}
	if !a.lasting {
		n = max(n, 2*cap(a.data)) // slices claimed earlier still refer to the old array
	}
	a.data = make([]byte, 0, n)
	return a.data
}

// claim marks b, which was built on a slice from reserve, as used, and returns it with its capacity clipped.
func (a *answer) hold(b []byte) []byte {
	if cap(a.data) > 0 && cap(b) == cap(a.data)-len(a.data) {
		a.data = a.data[:len(a.data)+len(b)]
	} // otherwise b outgrew the reservation and has its own array
	return b[:len(b):len(b)]
}

// copyBytes copies b into the buffer.
func (a *answer) copied(b []byte) []byte { return a.hold(append(a.room(len(b)), b...)) }

// addPayload stores p in the buffer and returns a pointer to the stored value.
func (a *answer) payload(p handling.Payload) *handling.Payload {
	a.payloads = append(a.payloads, p)
	return &a.payloads[len(a.payloads)-1]
}

// failed sets the result to a failure of the whole task and returns it.
func (a *answer) failed(err error) *handling.Result {
	a.Result = handling.Result{TaskID: a.TaskID, Failed: true, Failure: shortText(err.Error())}
	return &a.Result
}

// missing sets the result to report that the handler has no copy of the entity, and returns it.
func (a *answer) missing() *handling.Result {
	a.Result = handling.Result{TaskID: a.TaskID, Missing: true}
	return &a.Result
}
