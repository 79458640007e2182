package receipt

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// Backup describes what a backup's repository can restore.
type Backup struct {
	Name string
	// Err is set if the repository could not be read.
	Err error
	// Stalled is the state of a backup that is not uploading, such as paused, and otherwise empty.
	Stalled string
	// Forked is when the cluster first started after its last restore or recovery, or zero.
	Forked time.Time
	// Lifetime is how long the current timeline keeps data that has left the log.
	Lifetime  time.Duration
	Timelines []Timeline
}

// Timeline is the part of a repository that one cluster has written. Only the current one expires.
type Timeline struct {
	ID      string
	Current bool
	// Ranges lists the restorable periods, and Points the restore points, including monthly ones, by name.
	Ranges []Period
	Points map[string]time.Time
}

// Period is a closed interval of time.
type Period struct{ From, To time.Time }

// rewriteMargin is how long after an erasure's deadline a backup may still refer to files that contain the events.
const rewriteMargin = time.Hour

// backupHolders returns the parts of all backups that may contain the erased events.
func (c *Cluster) backupHolders(f *Record) (all []Holder) {
	for i := range c.Backups {
		all = append(all, c.Backups[i].holders(&f.Erasure, c.oldCopiesSince(&f.Erasure), c.Now)...)
	}
	return all
}

// holders returns the parts of the backup that may contain an erasure's events. oldSince is from oldCopiesSince.
func (b *Backup) holders(e *event.Erasure, oldSince, now time.Time) (all []Holder) {
	add := func(format string, args ...any) {
		all = append(all, NewHolder(HolderBackup, b.Name, fmt.Sprintf(format, args...)))
	}
	if b.Err != nil {
		add("may contain the events; its repository could not be read: %v", b.Err)
		return all
	}
	// A backup of any time between the first event and the rewriting of the files may contain the events. A deletion
	// has no deadline for that, and a deadline can be missed. If the files were due on day 5 and are unchanged on day 20,
	// the backup of day 20 has the events, and by Due, the receipt would omit it.
	until, rewritten := now.Add(rewriteMargin), e.Removal > 0 && !e.Due.IsZero()
	if !e.Due.IsZero() && (rewritten || e.Due.After(now)) {
		until = e.Due.Add(rewriteMargin)
	}
	since := CopiesSince(e)
	for _, t := range b.Timelines {
		if !t.Current {
			// An old timeline never expires. One without ranges or points is incomplete or cannot be read. It overlaps
			// no period, but that does not show that it is clean.
			if len(t.Ranges)+len(t.Points) == 0 || overlaps(t.Ranges, oldSince, until) || len(pointsIn(t.Points, oldSince, until)) > 0 {
				add("the old timeline %s may contain the events until it is deleted (gesta backup delete --timeline %[1]s)", t.ID)
			}
			continue
		}
		for _, name := range pointsIn(t.Points, since, until) {
			add("the restore point %s may contain the events until it is deleted (gesta backup delete %[1]s)", name)
		}
		expires := until.Add(b.Lifetime)
		switch {
		case e.Due.IsZero() && e.Cause == event.CauseCopy: // it is about to get a deadline; see nodeCopyReason
			add("keeps a copy until the files have been rewritten and have left its retention window")
		case e.Due.IsZero():
			add("keeps a copy until the files have been rewritten and have left its retention window; use gesta erase to set a deadline")
		case now.Before(expires):
			add("the last copy in its retention window expires by the end of %s", expires.UTC().Format(time.DateOnly))
		case overlaps(t.Ranges, since, until):
			// Suppose that the copy should have expired on day 15, but expiry has stopped, and on day 20 the backup can
			// still restore day 4. By the date alone, it would count as clean.
			add("keeps a copy that should have expired on %s; see \"gesta backup status\"", expires.UTC().Format(time.DateOnly))
		}
	}
	return all
}

// CopiesSince returns the earliest time at which a backup may have copied an erasure's events, or zero if it is unknown.
func CopiesSince(e *event.Erasure) time.Time {
	if followsRemoval(e) {
		// Since omits the events that the stream had already lost:
		//
		//	revision 1  day 1  compacted
		//	revision 2  day 3  Since
		//	revision 3  day 4  tombstone
		//
		// A restore point of day 2 precedes Since, but has revision 1.
		return time.Time{}
	}
	return e.Since
}

// oldCopiesSince is like CopiesSince, for old timelines and former repositories. They can have events that a restore or
// a recovery has discarded. If a key was written on day 1, discarded on day 2 and written again on day 3, Since is day 3.
func (c *Cluster) oldCopiesSince(e *event.Erasure) time.Time {
	if c.HasForked {
		return time.Time{}
	}
	return CopiesSince(e)
}

// overlaps reports whether any of the periods has a time in [from, to].
func overlaps(all []Period, from, to time.Time) bool {
	return slices.ContainsFunc(all, func(p Period) bool { return !p.To.Before(from) && !p.From.After(to) })
}

// pointsIn returns the sorted names of the points in [from, to].
func pointsIn(points map[string]time.Time, from, to time.Time) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(points)), func(name string) bool { return points[name].Before(from) || points[name].After(to) })
}

// followsRemoval reports whether a stream may have lost events before its erasure.
func followsRemoval(e *event.Erasure) bool { return e.Event == "" && e.Events+1 < e.End }
