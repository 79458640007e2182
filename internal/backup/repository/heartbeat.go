package repository

import (
	"bytes"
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
	// rollCallKey is the object that requests a heartbeat from every running cluster whenever its content changes.
	rollCallKey = objects.TempPrefix + "gesta-roll-call"
	// heartbeatInterval is the longest time for which a running cluster writes neither a heartbeat nor a checkpoint. It
	// exceeds the time between the checkpoints of an idle cluster.
	heartbeatInterval = 6 * time.Minute
	// stoppedAfter is the time without a heartbeat or checkpoint after which a cluster counts as stopped.
	stoppedAfter = heartbeatInterval + time.Minute
	// MaxPollInterval is the upper limit of Heartbeat.PollInterval.
	MaxPollInterval = 5 * time.Second
	// rollCallSlack is the time that a cluster has to answer a roll call, in addition to its poll interval.
	rollCallSlack = 2 * time.Second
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

	written  time.Time
	rollCall []byte // the last one that was answered
}

// Poll writes a heartbeat if one is due or has been requested. checkpoint is the time of the timeline's last checkpoint.
// It usually costs two small reads.
func (h *Heartbeat) Poll(ctx context.Context, checkpoint time.Time) error {
	r := h.Repository
	if err := r.CheckPresent(ctx); err != nil {
		return err
	}
	rollCall, err := r.store.Get(ctx, rollCallKey)
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return err
	}
	d := heartbeatDocument{Time: r.now(), PollInterval: h.PollInterval}
	if !h.written.IsZero() && bytes.Equal(rollCall, h.rollCall) && !(due(h.written, d.Time, heartbeatInterval) && due(checkpoint, d.Time, heartbeatInterval)) {
		return nil
	}
	listed, err := r.store.List(ctx, timelinePrefix, "")
	if err != nil {
		return err
	}
	for _, o := range listed {
		if id := strings.TrimPrefix(o.Key, timelinePrefix); checkTimelineID(id) == nil {
			d.Timelines = append(d.Timelines, id)
		}
	}
	if !slices.Contains(d.Timelines, h.Timeline) { // it was deleted, or its object awaits repair
		return errNoTimeline(h.Timeline)
	}
	if err := r.putDocument(ctx, heartbeatKey(h.Timeline), d); err != nil {
		return err
	}
	h.written, h.rollCall = d.Time, rollCall
	return nil
}

// readHeartbeat returns a timeline's heartbeat, or the zero value if it is missing or corrupt.
func (r *Repository) readHeartbeat(ctx context.Context, timeline string) (d heartbeatDocument, err error) {
	if _, err = r.readDocument(ctx, heartbeatKey(timeline), &d); errs.CodeOf(err) == errs.Corrupt {
		return heartbeatDocument{}, nil
	}
	return d, err
}

// callRoll requests a heartbeat from every running cluster, and reports whether the clusters of all the given timelines
// have written one. It waits for each only as long as that needs to notice the request.
func (r *Repository) callRoll(ctx context.Context, awaited ...*Summary) (answered bool, err error) {
	if err := r.store.Put(ctx, rollCallKey, []byte(r.randomName())); err != nil {
		return false, err
	}
	const step = 250 * time.Millisecond
	called, answered := time.Now(), true
	for _, s := range awaited {
		wait := min(s.heartbeat.PollInterval, MaxPollInterval) + rollCallSlack
		for last := s.heartbeat; last.Time.Equal(s.heartbeat.Time); {
			if time.Since(called) >= wait {
				answered = false
				break
			}
			if err = retry.Sleep(ctx, step); err == nil {
				last, err = r.readHeartbeat(ctx, s.ID)
			}
			if err != nil {
				return false, err
			}
		}
	}
	return answered, nil
}

// recentlyActive reports whether the cluster of a timeline has written to it since stoppedAfter.
func (r *Repository) recentlyActive(s *Summary) bool {
	return !s.Deleted && r.now().Sub(s.Active) < stoppedAfter
}

// Announce lets the other running clusters record a new timeline in their heartbeats. Call it before the timeline's
// first checkpoint: a copy's changes must not enter the repository before it can be recognized as a copy.
func (r *Repository) Announce(ctx context.Context, own Timeline) error {
	all, err := r.survey(ctx, map[string]bool{})
	if err != nil || len(all) <= 1 {
		return err
	}
	_, err = r.callRoll(ctx, slices.DeleteFunc(all, func(s *Summary) bool {
		return s.Cluster == own.Cluster || s.heartbeat.Time.IsZero() || !r.recentlyActive(s) || slices.Contains(s.heartbeat.Timelines, own.ID)
	})...)
	return err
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
// leave a roll call unanswered. That can be missed, so it does not suffice for a caller that may be a copy of the
// cluster: one that has no timeline, started or began it while the other cluster ran, or was restored from a cluster
// that has begun another timeline since.
func (r *Repository) mayBeRunning(ctx context.Context, other *Summary, caller Timeline) (bool, error) {
	switch {
	case !r.recentlyActive(other):
		return false, nil
	case other.heartbeat.Time.IsZero(): // an older release, which answers no roll calls
		return true, nil
	case caller.Created.IsZero(), caller.Created.After(other.Created) && (other.outlived(caller.ID, caller.Created) || other.outlivedFork(caller)):
		return true, nil
	case other.Created.After(caller.Created) && caller.restoredFrom(other.Timeline):
		return true, nil
	}
	return r.callRoll(ctx, other)
}

// restoredFrom reports whether the timeline's cluster descends from that of another timeline.
func (t Timeline) restoredFrom(other Timeline) bool {
	n := len(other.Histories)
	return n > 0 && len(t.Histories) > n && slices.Contains(t.Histories, other.Histories[n-1])
}
