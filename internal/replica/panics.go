package replica

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// guard recovers from a panic in Raft, which panics when storage cannot be read or its own state is inconsistent. Raft
// is not called again afterwards (see stopped), and the next Ready returns the error. Other groups in the process keep
// running. A runtime error is re-raised, because it may affect more than this group.
func (r *Replica) guard(err *error) {
	if p := recover(); p != nil && r.store.failed == nil {
		if _, ok := p.(runtime.Error); ok {
			panic(p)
		}
		r.store.failed = panicError(fmt.Sprint(p))
		r.cfg.Logger.Error("Raft panicked; stopping this replica", "reason", p, "stack", string(debug.Stack()))
	}
	if r.store.failed != nil && err != nil && *err == nil {
		*err = r.store.failed
	}
}

// panicError converts the reason for a Raft panic into an error that includes the remedy.
func panicError(reason string) error {
	return errs.New(errs.Internal, "replica stopped because its state is inconsistent (%s); restart the node and report this. If it recurs, "+
		"remove the node (gesta cluster remove) and restart it with an empty data directory", reason)
}

// stopped reports whether the replica has failed permanently.
func (r *Replica) stopped() bool { return r.store.failed != nil }
