package shard

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// admission decides whether a shard accepts new appends. It limits the total size of the appends in progress, and
// tracks the conditions under which all appends are rejected, such as a full disk. It is safe for concurrent use.
type admission struct {
	shard  uint32       // the shard's number, for error messages
	limit  int64        // the maximum of queued
	queued atomic.Int64 // total size in bytes of the appends in progress

	mu         sync.Mutex
	rejections map[string]*errs.Error // the current reasons to reject appends, by cause; guarded by mu
	// rejection is one of refusals, or nil if there are none. It is read without mu.
	rejection atomic.Pointer[errs.Error]
}

// admit reserves queue space for a call, which release or finish must return. It fails if appends are being rejected,
// or with errs.Busy if the queue is full.
func (a *admission) admit(call *event.Call) error {
	if e := a.rejection.Load(); e != nil && !(call.Commit.MayUseReserve() && e.Code == errs.NoSpace) {
		return e
	}
	if n := a.queued.Add(int64(call.Commit.Bytes)); n > a.limit {
		a.release(call)
		return errs.New(errs.Busy, "append queue for shard %d is full (%d MiB); nothing was written; retry later", a.shard, a.limit>>20).With("limit", "uncommitted_bytes")
	}
	return nil
}

// release returns the queue space that admit reserved for a call.
func (a *admission) release(call *event.Call) { a.queued.Add(-int64(call.Commit.Bytes)) }

// finish releases an admitted task's queue space and delivers its result, first to the schema validator and then to
// the caller.
func (a *admission) finish(t *task) {
	a.release(t.call)
	if notify := t.schemas.Done; notify != nil {
		notify(t.call)
	}
	t.finish()
}

// finishAll delivers results to their callers, and releases the queue space of the appends among them.
func (a *admission) finishAll(ds []completion) {
	for _, d := range ds {
		if t, ok := d.(*task); ok {
			a.finish(t)
			continue
		}
		d.finish()
	}
}

// reject makes appends fail with e. A nil e lifts the rejection for that cause. If several causes apply, appends fail
// with the error of the one whose name sorts last.
func (a *admission) reject(cause string, e *errs.Error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e == nil {
		delete(a.rejections, cause)
	} else {
		a.rejections[cause] = e
	}
	var last *errs.Error
	for _, c := range slices.Sorted(maps.Keys(a.rejections)) {
		last = a.rejections[c]
	}
	a.rejection.Store(last)
}
