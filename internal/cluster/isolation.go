package cluster

import "time"

// IsolatedFor returns how long this node has been out of contact with the meta group's leader, or 0 if it is in
// contact.
func (h *Host) IsolatedFor() time.Duration {
	at := h.leaderSeenAt.Load()
	if at == nil || h.inContact(h.meta.Status().Leader) {
		return 0
	}
	if apart := h.o.Clock.Now().Sub(*at); apart > silenceTimeout {
		return apart
	}
	return 0
}
