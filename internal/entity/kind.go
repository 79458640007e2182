package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// kind is the runtime state of an entity kind: its handlers, its entities in memory, and the work that waits for a
// handler.
type kind struct {
	name        string
	topic       []byte             // name as a byte slice
	service     string             // the service whose handlers serve the kind
	servedSince time.Time          // when the service began serving it on this node
	conf        *KindConfig        // from the newest binding; nil before the first
	bindings    []*binding         // one for each attachment that is not draining
	suspended   []*binding         // earlier handlers, which get no work; see Config.Refold
	fleet       *fleet             // the handlers on all nodes
	attached    int                // number of attachments, including draining ones
	epoch       uint64             // incremented when handlers change, so that entities choose theirs again
	entities    map[string]*entity // by key
	idle        idleList           // entities without work
	waiting     []*entity          // entities waiting for a suitable handler
	folds       []*fold            // likewise for folds
	queued      int                // number of unfinished commands and past-state reads
	outgrownKey string             // see Listener.Outgrown
	batchReads  int                // number of reads with InBatch among those
	quotas      []*quota           // never removed, since a load can outlast its handler

	trial         *trial    // the latest trial of a command, which may block the other suspects
	suspects      []*entity // entities whose next command is a suspect that waits for that trial
	deferred      []*entity // entities whose next command is a suspect that cannot be admitted yet
	deferredFolds []*fold   // likewise for folds
	// The next two fields are reset when a handler attaches.
	crashedAt    time.Time // when a process last crashed with work in flight
	failedTrials int       // crashes during the trial of a lost request, since the last quarantine

	faultLog logLimiter
}

// binding pairs an attached handler process with one of the kinds that it serves. It holds the handler's configuration
// and circuit breaker for that kind, and the work that waits for the handler's capacity.
type binding struct {
	attachment *Attachment
	kind       *kind
	conf       *KindConfig
	profile    *profile
	quota      *quota
	process    process   // its entry in the fleet
	waiting    []*entity // entities waiting for credit or a concurrency slot
	folds      []*fold   // likewise for folds
	background []*fold   // likewise for the folds of calls with Background
	following  []*fold   // likewise for those that also have Follows
	missing    []string  // the commands that the handler lacks, and that pending timers or actions use
	breaker
	streak uint64 // ID of the current run of consecutive failures
	open   bool   // whether the breaker was last reported as open
	// stateMismatchReported is true once the handler has been notified that its states differ from the declared type or
	// version.
	stateMismatchReported bool
	// stateless is true if the handler keeps no sessions. The core then caches states for it.
	stateless bool
	// readers is the demand for the state after each decision, and eventReaders for the state after each event.
	readers, eventReaders stateDemand
	// foldID is its Deployment.FoldID, once it has been checked. Only the FoldChecker uses it.
	foldID uint64
	capabilities
}

// queueLength returns the number of calls to which queueLimit applies. The reads of batches have their own limits.
func (k *kind) queueLength() int { return k.queued - k.batchReads }

// queueLimit returns the maximum number of unfinished calls for the kind.
func (k *kind) queueLimit() int {
	if k.conf == nil {
		return defaultQueue
	}
	return k.conf.Queue * max(1, k.countQuotas())
}

// entityQueueLimit returns the maximum number of unfinished commands for one entity of the kind.
func (k *kind) entityQueueLimit() int {
	if k.conf == nil {
		return defaultEntityQueue
	}
	return k.conf.EntityQueue
}

// concurrency returns the maximum number of tasks and loads that each quota of the kind may have in flight.
func (k *kind) concurrency() int {
	if k.conf == nil {
		return defaultConcurrency
	}
	return k.conf.Concurrency
}

// admit returns an error if a new call cannot be queued, because the kind's queue is full or none of its attached
// handlers supports the command. A strict command waits for one that does.
func (k *kind) admit(call *Call) error {
	switch {
	case k.queueLength() >= k.queueLimit():
		return errs.New(errs.Busy, "%d commands are queued for entity kind %s; the command was not executed; retry later", k.queueLength(), k.name).With("limit", "queue")
	case call.Strict || len(k.bindings) == 0 || k.fleet.supports(call.Command):
		return nil
	}
	return k.fleet.errNoCommand(call)
}

// hasCapacity reports whether a new task may be started: the handler has credit left, and its quota has a free
// concurrency slot.
func (b *binding) hasCapacity() bool {
	return b.attachment.credit > 0 && b.quota.inFlight < b.kind.concurrency()
}

// hasPeers reports whether the binding's kind has another handler process that is responsive.
func (b *binding) hasPeers() bool {
	return slices.ContainsFunc(b.kind.bindings, func(o *binding) bool { return o != b && !o.attachment.unresponsive })
}
