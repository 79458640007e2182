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
	gateway    atomic.Pointer[gateway.Gateway]
	// gateReason is set while the node waits for the cluster's feature level.
	gateReason atomic.Pointer[func() string]
	// certificates is nil if the node has no certificate.
	certificates *certificates
}

// Ready reports whether the node is serving requests, and returns the checks that explain why not.
func (r *readiness) Ready() (bool, []gateway.Check) {
	if g := r.gateway.Load(); g != nil {
		return g.Ready()
	}
	reason := ""
	if w := r.waitReason.Load(); w != nil {
		reason = *w
	}
	if h := r.host.Load(); h != nil {
		reason = h.WaitReason()
		if cut := r.certificates.peerCertExpired(); cut != "" {
			reason = strings.TrimSuffix(cut+"; "+reason, "; ")
		}
	}
	if gateReason := r.gateReason.Load(); gateReason != nil {
		reason = (*gateReason)()
	}
	return false, []gateway.Check{{Name: "starting", Reason: cmp.Or(reason, "the node is opening its event log; see the server log for progress")}}
}
