package transport

import (
	"crypto/rand"

	"google.golang.org/grpc/metadata"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// processHeader is the header that carries a random process ID with the handshake, in both directions. It detects a
// cloned machine that runs on a copy of a node's data directory and claims to be that node. A peer that omits the
// header is not checked.
const processHeader = "gesta-process"

// reasonDuplicateNode is the reason with which such a clone is rejected.
const reasonDuplicateNode = "node"

// newProcess returns a random ID for this process; see processHeader.
func newProcess() string { return rand.Text() }

// processOf returns the process ID in a peer's metadata, or "" if it sent none.
func processOf(md metadata.MD) string {
	if values := md.Get(processHeader); len(values) == 1 {
		return values[0]
	}
	return ""
}

// checkUniqueProcess rejects a process while a different one responds as the same incarnation at the node's address.
// After a normal restart, the old process is gone or is soon detected as unresponsive, and the new one retries.
func (t *Transport) checkUniqueProcess(md metadata.MD, h *peerv1.Hello) error {
	t.mu.RLock()
	l := t.links[h.GetIncarnation()]
	t.mu.RUnlock()
	from := processOf(md)
	if l == nil || from == "" {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.connected || l.process == "" || l.process == from {
		return nil
	}
	return errRejected(errs.Conflict, reasonDuplicateNode, "another process is running as node %s at %s with a copy of the same data directory; stop one of them, and never reuse its directory", h.GetNode(), l.addr)
}
