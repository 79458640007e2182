package node

import (
	"cmp"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/gateway"
)

// readiness answers for the gateway while there is none yet: the node is starting.
type readiness struct {
	waits atomic.Pointer[string] // what stands before the log is opened
	host  atomic.Pointer[cluster.Host]
	gate  atomic.Pointer[gateway.Gateway]
	// certificates are this node's; nil: it has none.
	certificates *certificates
}

// Ready reports whether the node serves, and check by check why not.
func (r *readiness) Ready() (bool, []gateway.Check) {
	if g := r.gate.Load(); g != nil {
		return g.Ready()
	}
	why := ""
	if w := r.waits.Load(); w != nil {
		why = *w
	}
	if h := r.host.Load(); h != nil {
		why = h.Waits()
		if cut := r.certificates.cutOff(); cut != "" {
			why = strings.TrimSuffix(cut+"; "+why, "; ")
		}
	}
	return false, []gateway.Check{{Name: "starting", Reason: cmp.Or(why, "the node is opening its event log; see the server log for progress")}}
}
