package source

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// heartbeats is the state of a source's heartbeats. A heartbeat notes the time, and then waits until everything that
// the database had committed is in the log. The noted time then becomes coverage.Heartbeat.Resolved.
type heartbeats struct {
	// resolved and checked are the values for coreState. unstamped is set while the checkpoint has older ones.
	resolved, checked int64
	unstamped         bool
	unrecorded        bool // an earlier release has written since resolved

	started, completed, wanted uint64     // numbers of heartbeats
	startedAt                  time.Time  // of the latest heartbeat
	running                    bool       // it has neither completed nor failed
	synced                     *SyncPoint // its result, while that waits for writes

	catalogVersion uint64 // of the last completed heartbeat
	logTime        int64  // the recorded time of the checkpoint at the latest heartbeat
	aheadUntil     int64  // the end of the last span for a log whose time is ahead of the clock
}

// start reports whether a heartbeat starts now. If not, wake is when one is due, or zero while one is running.
func (h *heartbeats) start(now time.Time) (started bool, wake time.Time) {
	if h.running {
		return false, wake
	}
	elapsed := now.Sub(h.startedAt)
	if h.wanted <= h.started && elapsed >= 0 && elapsed < coverage.HeartbeatInterval {
		return false, h.startedAt.Add(coverage.HeartbeatInterval)
	}
	h.started++
	h.startedAt = now
	h.running = true
	return true, wake
}

// request makes a heartbeat start as soon as possible, and returns its number.
func (h *heartbeats) request() uint64 {
	h.wanted = h.started + 1
	return h.wanted
}

// end ends the running heartbeat, if any.
func (h *heartbeats) end() {
	h.running = false
	h.synced = nil
}

// complete finishes a heartbeat whose batches are committed. revision is that of the checkpoint.
func (r *recorder) complete(now time.Time, checkpoint document, revision uint64) {
	point := r.synced
	r.end()
	r.completed = r.started
	if r.atOpen != nil || point.CatalogVersion != r.catalogVersion {
		r.examineAll(checkpoint, moment{now, revision, r.completed})
		r.catalogVersion = point.CatalogVersion
	}
	r.closeDue(r.untilHeartbeat, r.completed, now)
	r.recordLogAhead(now)

	age := max(now.Sub(r.startedAt), 0) // unaffected by a step of the wall clock
	if !point.Checked.IsZero() {
		r.checked = point.Checked.UnixMilli()
		age = max(age, now.Sub(point.Checked)-coverage.Window) // schema changes must not go unnoticed for longer
	}
	resolved := min(r.startedAt.UnixMilli(), now.Add(-age).UnixMilli())
	if now.Sub(time.UnixMilli(resolved)) < coverage.Window {
		r.recordLapse(now)
		r.resolved = resolved
		r.unrecorded = false
		r.unstamped = true
	}
}

// recordLapse records the time since the previous timely heartbeat, if that does not cover it.
func (r *recorder) recordLapse(now time.Time) {
	gap := r.sourceSpan(coverage.Gap)
	lapse := coverage.Heartbeat{Resolved: r.resolved}.Lapse()
	if r.unrecorded {
		lapse = coverage.Span{Reason: coverage.Unrecorded, From: time.UnixMilli(r.resolved).UnixNano()}
	}
	lapse.Until = now.UnixNano()
	if lapse.From < lapse.Until {
		r.edit(gap.key).Add(lapse)
	}
	if r.isOpen(gap) {
		r.close(gap, now, 0)
	}
}

// recordLogAhead records the span that follows a backward step of the clock. Recorded time never decreases, so the
// times until the clock has caught up with it select none of the new commits.
func (r *recorder) recordLogAhead(now time.Time) {
	if time.Duration(r.logTime-max(now.UnixNano(), r.aheadUntil)) <= coverage.HeartbeatInterval {
		return
	}
	r.aheadUntil = r.logTime + 1
	from := min(time.UnixMilli(r.resolved).UnixNano(), now.UnixNano())
	r.edit(coverage.SourceKey(r.sourceID)).Add(coverage.Span{Reason: coverage.Behind, From: from, Until: r.aheadUntil})
}

// stamp stores the latest heartbeat in a checkpoint's coreMember, and returns the members that have changed.
func (h *heartbeats) stamp(core document) document {
	before := core.clone()
	core["recorder"] = core["writer"]
	core["resolved"] = json.RawMessage(strconv.FormatInt(h.resolved, 10))
	if h.checked != 0 {
		core["checked"] = json.RawMessage(strconv.FormatInt(h.checked, 10))
	}
	h.unstamped = false
	return before.diff(core)
}
