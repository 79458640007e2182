package receipt

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// A repository keeps its data when its backup is deleted or gets another location.

// moveMargin is how long a backup may still write to a repository after a change of its location.
const moveMargin = time.Minute

// MergeRepositories returns the union of two lists. For a location that is in both, it takes the newer entry.
//
// For example, a record has /backups as in use, and the backup has since moved. Only the cluster's entry says when.
func MergeRepositories(newer, older []event.ErasureRepository) (all []event.ErasureRepository) {
	for _, r := range slices.Concat(newer, older) {
		if !slices.ContainsFunc(all, func(known event.ErasureRepository) bool { return known.Location == r.Location }) {
			all = append(all, r)
		}
	}
	return all
}

// formerRepositories returns the repositories that may contain an erasure's events, but that no backup uses.
func (c *Cluster) formerRepositories(e *event.Erasure) (all []Holder) {
	for _, r := range MergeRepositories(c.Repositories, e.Repositories) {
		// A zero Until does not suffice. If the backup was deleted after the request, the record still has its location
		// as in use, but the cluster has forgotten it, and nothing expires there.
		inUse := r.Until.IsZero() && slices.Contains(c.Repositories, r)
		// A repository that was left on day 2 cannot have a stream that began on day 3. One that was left a second
		// before the first event can, because the backup may not have noticed the change yet.
		predates := !r.Until.IsZero() && r.Until.Add(moveMargin).Before(c.oldCopiesSince(e))
		if !inUse && !predates {
			all = append(all, NewHolder(HolderBackup, r.Backup, formerReason(r)))
		}
	}
	return all
}

// formerReason describes a former repository. It omits the location, which the permission to erase does not reveal.
func formerReason(r event.ErasureRepository) string {
	when := "at the time of the request"
	if !r.Until.IsZero() {
		when = "until " + r.Until.UTC().Format(time.RFC3339)
	}
	return "the repository that it used " + when + " may contain the events; " +
		"unless a current backup uses the same storage, nothing expires there, so delete it manually"
}
