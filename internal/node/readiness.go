package node

import (
	"cmp"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/gateway"
)

// readiness reports the node's readiness during startup, and delegates to the gateway once that exists.
type readiness struct {
	waitReason atomic.Pointer[string] // the reason why the log cannot be opened yet
	host       atomic.Pointer[cluster.Host]
	gate       atomic.Pointer[gateway.Gateway]
	// certificates is nil if the node has no certificate.
	certificates *certificates
}

// Ready reports whether the node is serving requests, and returns the checks that explain why not.
func (r *readiness) Ready() (bool, []gateway.Check) {
	if g := r.gate.Load(); g != nil {
		return g.Ready()
	}
	why := ""
	if w := r.waitReason.Load(); w != nil {
		why = *w
	}
	if h := r.host.Load(); h != nil {
		why = h.WaitReason()
		if cut := r.certificates.peerCertExpired(); cut != "" {
			why = strings.TrimSuffix(cut+"; "+why, "; ")
		}
	}
	return false, []gateway.Check{{Name: "starting", Reason: cmp.Or(why, "the node is opening its event log; see the server log for progress")}}
}
