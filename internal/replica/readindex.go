package replica

import (
	"crypto/rand"
	"encoding/binary"
)

// readIndexRequests tracks the ReadIndex requests of one open replica. The nonce prevents a response that was in flight
// during a restart from being mistaken for the response to a newer request with the same number.
type readIndexRequests struct {
	nonce [8]byte
	// committed maps each pending request to the local commit index at the time it was sent.
	committed map[uint64]uint64
}

// newReadIndexRequests returns an empty request table with a random nonce.
func newReadIndexRequests() (c readIndexRequests) {
	c.committed = map[uint64]uint64{}
	_, _ = rand.Read(c.nonce[:]) // never returns an error; it crashes the program instead
	return c
}

// context returns the ReadIndex context for request n: the nonce followed by n.
func (c *readIndexRequests) context(n uint64) []byte {
	return binary.LittleEndian.AppendUint64(c.nonce[:len(c.nonce):len(c.nonce)], n)
}

// number returns the request number in context b, or false if the request was sent before the replica was opened.
func (c *readIndexRequests) number(b []byte) (uint64, bool) {
	if len(b) != 16 || [8]byte(b[:8]) != c.nonce {
		return 0, false
	}
	return binary.LittleEndian.Uint64(b[8:]), true
}

// maxReadIndexRequests limits the number of pending requests that are tracked, because responses can be lost.
const maxReadIndexRequests = 1000

// Confirm starts a ReadIndex request. Machine.Confirmed is called with n and the leader's commit index once the leader
// has confirmed its leadership. A follower forwards the request to its current leader, and the request can be lost; the
// caller then retries with a new number.
func (r *Replica) Confirm(n uint64) {
	defer r.guard(nil)
	if !r.stopped() {
		if r.role != Leader {
			r.readIndex.committed[n] = r.commit
			delete(r.readIndex.committed, n-maxReadIndexRequests)
		}
		r.node.ReadIndex(r.readIndex.context(n))
	}
}
