package gateway

import (
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
)

// Audit returns the audit log, for administrative operations that do not go through Call.
func (g *Gateway) Audit() *audit.Log { return g.appender.audit }

// Relay returns the caller with which the server passes on writes that are already authorized, and keep their
// event.Caller.
func Relay() Caller { return Caller{Identity: authz.Server(), Relay: true} }

// eventCaller returns the caller for a write that so far has the caller relayed. Without an audit resource it is zero,
// because other nodes may be of a release that does not know callers.
func (a *appender) eventCaller(caller *Caller, relayed event.Caller) event.Caller {
	switch {
	case a.audit.Policy() == nil:
		return event.Caller{}
	case caller.Relay:
		return relayed
	}
	return event.Caller{Subject: caller.Subject()}
}

// setCaller sets the caller of a commit if one of its streams records it.
func (a *appender) setCaller(caller *Caller, commit *event.Commit) {
	policy := a.audit.Policy()
	if policy == nil || !commit.Caller.IsZero() { // an earlier attempt may still be reading a commit that has one
		return
	}
	for i := range commit.Streams {
		if policy.RecordsCaller(&commit.Streams[i]) {
			commit.Caller = a.eventCaller(caller, commit.Caller)
			return
		}
	}
}
