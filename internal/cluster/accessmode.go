package cluster

import "time"

// proposeEnforcedMode records in the meta group that this node bootstrapped the cluster with access control enforced.
// It retries until there is a leader and all founders have started.
func (h *Host) proposeEnforcedMode() {
	for h.meta.BeginClosed(h.context) != nil {
		select {
		case <-h.context.Done():
			return
		case <-time.After(reconcileInterval):
		}
	}
}
