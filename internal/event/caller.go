package event

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Caller is the authenticated origin of a write.
type Caller = eventwire.Caller

// The subjects of callers without credentials.
const (
	AnonymousSubject = "anonymous"
	ServerSubject    = "server"
)

// The values of Caller.Via. Those that end in a colon are followed by a name.
const (
	ViaAction       = "action:"
	ViaTimer        = "timer:"
	ViaSource       = "source:"
	ViaSubscription = "subscription:"
	// ViaAudit marks a record of the audit log.
	ViaAudit = "audit"
	// ViaRestore marks an erasure that is repeated because a restore has undone it.
	ViaRestore = "restore"
)

// IsAuditRecord reports whether the commit is a record of the audit log.
func (c *Commit) IsAuditRecord() bool { return c.Caller.Via == ViaAudit }

// AuditDenied is the type of the audit record for denied requests.
const AuditDenied = "Denied"

// MayUseReserve reports whether the commit is accepted on a nearly full disk. Audit records are, because they precede
// the operations that free space. A denied client must not be able to use up the reserve.
func (c *Commit) MayUseReserve() bool {
	return c.FreesSpace || (c.IsAuditRecord() && string(c.Streams[0].Events[0].Type) != AuditDenied)
}

// AuditPolicy is the part of the audit resource that applies to writes. It is immutable. A nil policy is valid, and
// means that there is no such resource.
type AuditPolicy struct {
	// Topic is the topic of the audit log, or empty.
	Topic string
	// Selects reports whether the resource lists a topic under callers.
	Selects func(topic []byte) bool
}

// LogTopic returns the topic of the audit log, or "" if there is none.
func (p *AuditPolicy) LogTopic() string {
	if p == nil {
		return ""
	}
	return p.Topic
}

// RecordsCaller reports whether the events of an append get their commit's caller. Actions always do, because their
// chain may lead to any topic.
func (p *AuditPolicy) RecordsCaller(s *Append) bool {
	switch {
	case p == nil:
		return false
	case IsSystem(s.Topic):
		return s.HoldsActions()
	}
	return p.Selects(s.Topic)
}

// CheckChange returns an error if topic is the audit log, unless the caller may write to it or remove its events.
func (p *AuditPolicy) CheckChange(topic []byte, by Caller) error {
	if p.LogTopic() == "" || p.Topic != string(topic) || by.Via == ViaAudit || by.Via == ViaRestore {
		return nil
	}
	return errs.New(errs.Forbidden, "topic %s is the audit log, so it cannot be written to, erased or deleted; "+
		"use another topic, or remove it from the audit resource first", p.Topic).With("topic", p.Topic)
}

type callerKey struct{}

// WithCaller returns a context for the writes that an administrative operation makes on behalf of a caller.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller that WithCaller has set, or the zero value.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}
