package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// kind is the runtime state of an entity kind.
type kind struct {
	name        string
	topic       []byte
	service     string
	servedSince time.Time   // when the service began serving it on this node
	conf        *KindConfig // from the newest binding; nil before the first
	bindings    []*binding  // one for each attachment that is not draining
	attached    int         // number of attachments, including draining ones
	epoch       uint64      // incremented when bindings change
	entities    map[string]*entity
	idle        idleList
	waiting     []*entity // entities waiting for a suitable handler
	folds       []*fold   // likewise for folds
	queued      int       // number of unfinished commands
	inFlight    int       // number of active tasks and loads

	trial     *command  // the suspect on trial, which blocks the other suspects
	trialEnds time.Time // when the trial stops blocking them
	suspects  []*entity // entities whose next command is a suspect waiting for its trial
	crashed   int       // processes that crashed with work in flight while others remained, since the last attach
	crashedAt time.Time // time of the last such crash

	faultLog logLimiter
}

// binding connects an attachment to one of the kinds that it serves.
type binding struct {
	attachment *Attachment
	kind       *kind
	conf       *KindConfig
	waiting    []*entity // entities waiting for credit or a concurrency slot
	folds      []*fold   // likewise for folds
	breaker
	streak uint64 // identifies the current failure streak
	open   bool   // the breaker state that was last reported
	// stateMismatchReported is true once the handler has been notified that its states differ from the declared type or
	// version.
	stateMismatchReported bool
	// stateless is true if the handler keeps no sessions. The core then caches states for it.
	stateless bool
	capabilities
}

func (k *kind) queueLimit() int {
	if k.conf == nil {
		return defaultQueue
	}
	return k.conf.Queue
}

func (k *kind) entityQueueLimit() int {
	if k.conf == nil {
		return defaultEntityQueue
	}
	return k.conf.EntityQueue
}

func (k *kind) concurrency() int {
	if k.conf == nil {
		return defaultConcurrency
	}
	return k.conf.Concurrency
}

// admit rejects a call if the kind's queue is full or no handler supports the command.
func (k *kind) admit(call *Call) error {
	switch {
	case k.queued >= k.queueLimit():
		return errs.New(errs.Busy, "%d commands are queued for entity kind %s; the command was not executed; retry later", k.queued, k.name).With("limit", "queue")
	case call.Command == "" || len(k.bindings) == 0 || k.supports(call.Command):
		return nil
	}
	return errNoCommand(k, call.Command)
}

// hasCapacity reports whether there is credit and a concurrency slot for a new task.
func (b *binding) hasCapacity() bool {
	return b.attachment.credit > 0 && b.kind.inFlight < b.kind.concurrency()
}

// hasPeers reports whether the kind has another process that is not stalled.
func (b *binding) hasPeers() bool {
	return slices.ContainsFunc(b.kind.bindings, func(o *binding) bool { return o != b && !o.attachment.unresponsive })
}
