package replica

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/gesta-db/gesta/internal/errs"
)

// guard ends a call in which Raft gave up: it panics when storage could not read, and when its own state is impossible. What it holds then is
// not to be trusted, so it is not asked again (see ended), and the next Ready tells why. Other groups of the process go on. An error of the
// program, which may have broken more than this group, is passed on.
func (r *Replica) guard(err *error) {
	if p := recover(); p != nil && r.store.failed == nil {
		if _, ok := p.(runtime.Error); ok {
			panic(p)
		}
		r.store.failed = gaveUp(fmt.Sprint(p))
		r.cfg.Logger.Error("Raft panicked; stopping this replica", "reason", p, "stack", string(debug.Stack()))
	}
	if r.store.failed != nil && err != nil && *err == nil {
		*err = r.store.failed
	}
}

// gaveUp says what to do about a reason that Raft gave.
func gaveUp(reason string) error {
	return errs.New(errs.Internal, "replica stopped because its state is inconsistent (%s); restart the node and report this. If it recurs, "+
		"remove the node (gesta cluster remove) and restart it with an empty data directory", reason)
}

// ended tells that Raft has given up.
func (r *Replica) ended() bool { return r.store.failed != nil }
