package transport

import (
	"crypto/rand"

	"google.golang.org/grpc/metadata"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/errs"
)

// processHeader names the process beside its hello, in both directions: a cloned machine runs with a copy of a node's
// data folder, and says that it is that node. Nodes of the first release send none.
const processHeader = "gesta-process"

// twice is the reason for which such a process is turned away.
const twice = "node"

func newProcess() string { return rand.Text() }

func processOf(md metadata.MD) string {
	if told := md.Get(processHeader); len(told) == 1 {
		return told[0]
	}
	return ""
}

// alive refuses a process while another one answers as the same incarnation at the node's address. After a restart the
// old one does not, or is noticed to be silent within a moment, and the new one tries again.
func (t *Transport) alive(md metadata.MD, h *peerv1.Hello) error {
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
	return refusal(errs.Conflict, twice, "another process is running as node %s at %s with a copy of the same data directory; stop one of them, and never reuse its directory", h.GetNode(), l.addr)
}
