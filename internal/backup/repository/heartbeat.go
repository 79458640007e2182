package repository

import (
	"cmp"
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

// awaitHeartbeat reports whether a timeline's heartbeat satisfies a condition within the time that its cluster needs to
// notice a change in timelinePrefix that was made at changed. last is its last known heartbeat.
func (r *Repository) awaitHeartbeat(ctx context.Context, timeline string, changed time.Time, last heartbeatDocument, satisfies func(heartbeatDocument) bool) (bool, error) {
	const step = 250 * time.Millisecond
	for wait := min(last.PollInterval, MaxPollInterval) + probeSlack; !satisfies(last); {
		if time.Since(changed) >= wait {
			return false, nil
		}
		err := retry.Sleep(ctx, step)
		if err == nil {
			last, err = r.readHeartbeat(ctx, timeline)
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// Announce gives the other running clusters time to record a new timeline in their heartbeats. Call it before the
// timeline's first checkpoint: a copy's changes must not enter the repository before it can be recognized as a copy.
func (r *Repository) Announce(ctx context.Context, own Timeline) error {
	began := time.Now()
	listed, err := r.store.List(ctx, timelinePrefix, "")
	if err != nil {
		return err
	}
	for _, o := range listed {
		// A timeline that cannot be read must not block this one.
		t, err := r.timeline(ctx, strings.TrimPrefix(o.Key, timelinePrefix))
		if err != nil || t.Cluster == own.Cluster {
			continue
		}
		if last, err := r.readHeartbeat(ctx, t.ID); err == nil && r.now().Sub(last.Time) < stoppedAfter {
			_, _ = r.awaitHeartbeat(ctx, t.ID, began, last, func(d heartbeatDocument) bool { return slices.Contains(d.Timelines, own.ID) })
		}
	}
	return ctx.Err()
}

// CheckStopped returns errs.Conflict if another cluster that may still be running writes a timeline, or has continued
// it. own is the caller's timeline, which need not exist. The call can take MaxPollInterval and a few seconds.
func (r *Repository) CheckStopped(ctx context.Context, id, own string) error {
	if _, err := r.ownTimeline(ctx, id); err != nil {
		return err
	}
	all, err := r.survey(ctx, map[string]bool{})
	if err != nil {
		return err
	}
	find := func(among []*Summary, id string) *Summary {
		if i := slices.IndexFunc(among, func(s *Summary) bool { return s.ID == id }); i >= 0 {
			return among[i]
		}
		return nil
	}
	writer, caller := find(all, id), cmp.Or(find(all, own), &Summary{})
	if writer == nil || writer.Deleted {
		return nil
	}
	if successors := Successors(all, writer); len(successors) > 0 && find(successors, own) == nil {
		writer = successors[len(successors)-1]
	}
	if writer.Damage != nil && errs.CodeOf(writer.Damage) != errs.Corrupt {
		return writer.Damage
	}
	running, err := r.mayBeRunning(ctx, writer, caller.Timeline)
	if running {
		return errs.New(errs.Conflict, "timeline %s belongs to another cluster, which was active at %s and may still be running; stop that cluster, and try again %d minutes later",
			id, formatTime(writer.Active), int(stoppedAfter.Minutes())).With("field", "timeline")
	}
	return err
}

// mayBeRunning reports whether the cluster of another timeline may be running. If that was active recently, it must
// leave a probe unanswered. A probe can be missed, so it does not suffice for a caller that may be a copy of that
// cluster: one that has no timeline, or began it while the other cluster ran.
func (r *Repository) mayBeRunning(ctx context.Context, other *Summary, caller Timeline) (bool, error) {
	switch {
	case other.Deleted, r.now().Sub(other.Active) >= stoppedAfter:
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
	return r.awaitHeartbeat(ctx, other.ID, time.Now(), other.heartbeat, func(d heartbeatDocument) bool { return !d.Time.Equal(other.heartbeat.Time) })
}
