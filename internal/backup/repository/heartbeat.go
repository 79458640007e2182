package repository

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	heartbeatName = "heartbeat"
	// probeSuffix follows a timeline's key in the key of the object that requests a heartbeat from its cluster.
	probeSuffix = ".probe"
	// heartbeatInterval is the longest time between the heartbeats of a running cluster.
	heartbeatInterval = 5 * time.Minute
	// stoppedAfter is the time without a heartbeat or checkpoint after which a cluster counts as stopped.
	stoppedAfter = heartbeatInterval + 2*time.Minute
	// MaxPollInterval is the upper limit of Heartbeat.PollInterval.
	MaxPollInterval = 5 * time.Second
	// probeSlack is the time that a cluster has to answer a probe, in addition to its poll interval.
	probeSlack = 2 * time.Second
)

func heartbeatKey(timeline string) string { return timeline + "/" + heartbeatName }

// heartbeatDocument is the stored form of a heartbeat.
type heartbeatDocument struct {
	Time         time.Time     `json:"time"`
	PollInterval time.Duration `json:"poll_interval_ns"`
	// Timelines lists the timelines that existed at Time, which orders the two regardless of clocks.
	Timelines []string `json:"timelines"`
}

// Heartbeat records that a timeline's cluster is running, even while it writes no checkpoints. That distinguishes a
// copy of the cluster from its successor. A Heartbeat is not safe for concurrent use.
type Heartbeat struct {
	Repository *Repository
	Timeline   string
	// PollInterval is the time between the calls of Poll.
	PollInterval time.Duration

	written time.Time
	listed  []objects.Info // the content of timelinePrefix at that time
}

// Poll writes a heartbeat if one is due, or if a timeline or a probe has appeared since the last.
func (h *Heartbeat) Poll(ctx context.Context) error {
	r := h.Repository
	listed, err := r.store.List(ctx, timelinePrefix, "")
	if err != nil {
		return err
	}
	d := heartbeatDocument{Time: r.now(), PollInterval: h.PollInterval}
	unchanged := slices.EqualFunc(listed, h.listed, func(a, b objects.Info) bool { return a.Key == b.Key && a.Modified.Equal(b.Modified) })
	if unchanged && !due(h.written, d.Time, heartbeatInterval) {
		return nil
	}
	for _, o := range listed {
		if id := strings.TrimPrefix(o.Key, timelinePrefix); checkTimelineID(id) == nil {
			d.Timelines = append(d.Timelines, id)
		}
	}
	if !slices.Contains(d.Timelines, h.Timeline) { // it was deleted, or the volume is not mounted
		return errNoTimeline(h.Timeline)
	}
	if err := r.putDocument(ctx, heartbeatKey(h.Timeline), d); err != nil {
		return err
	}
	h.written, h.listed = d.Time, listed
	return nil
}

// readHeartbeat returns a timeline's heartbeat, or the zero value if it is missing or corrupt.
func (r *Repository) readHeartbeat(ctx context.Context, timeline string) (d heartbeatDocument, err error) {
	if _, err = r.readDocument(ctx, heartbeatKey(timeline), &d); errs.CodeOf(err) == errs.Corrupt {
		return heartbeatDocument{}, nil
	}
	return d, err
}

// CheckStopped returns errs.Conflict if the cluster that writes a timeline may still be running. own is the caller's
// timeline, which need not exist. The call can take MaxPollInterval and a few seconds.
func (r *Repository) CheckStopped(ctx context.Context, id, own string) error {
	if _, err := r.ownTimeline(ctx, id); err != nil {
		return err
	}
	other := r.summarize(ctx, id)
	if other.Deleted {
		return nil
	}
	if other.Damage != nil && errs.CodeOf(other.Damage) != errs.Corrupt {
		return other.Damage
	}
	caller, err := r.timeline(ctx, own)
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return err
	}
	running, err := r.mayBeRunning(ctx, other, caller)
	if running {
		return errs.New(errs.Conflict, "timeline %s belongs to a cluster that may still be running; it was last active at %s. Stop that cluster, and try again %s later",
			id, formatTime(other.Active), stoppedAfter).With("field", "timeline")
	}
	return err
}

// mayBeRunning reports whether the cluster of another timeline may be running. If that was active recently, it must
// leave a probe unanswered. A probe can be missed, so it does not suffice for a caller that may be a copy of that
// cluster: one that has no timeline, or began it while the other cluster ran.
func (r *Repository) mayBeRunning(ctx context.Context, other *Summary, caller Timeline) (bool, error) {
	switch {
	case r.now().Sub(other.Active) >= stoppedAfter:
		return false, nil
	case other.heartbeat.Time.IsZero(): // an older release, which answers no probes
		return true, nil
	case caller.Created.IsZero(), caller.Created.After(other.Created) && other.outlived(caller.ID, caller.Created):
		return true, nil
	}
	probe := timelinePrefix + other.ID + probeSuffix
	if err := r.store.Put(ctx, probe, nil); err != nil {
		return false, err
	}
	defer func() { _ = r.store.Delete(ctx, probe) }() // the next probe replaces a leftover
	const step = 250 * time.Millisecond
	for wait := min(other.heartbeat.PollInterval, MaxPollInterval) + probeSlack; wait > 0; wait -= step {
		if err := retry.Sleep(ctx, step); err != nil {
			return false, err
		}
		answer, err := r.readHeartbeat(ctx, other.ID)
		if err != nil || !answer.Time.Equal(other.heartbeat.Time) {
			return err == nil, err
		}
	}
	return false, nil
}
