package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
)

// The states of a backup.
const (
	Starting  = "starting"
	Uploading = "uploading"
	Running   = "running"
	Retrying  = "retrying"
	Paused    = "paused"
	Diverged  = "diverged"
)

// States lists the states of a backup.
var States = []string{Starting, Uploading, Running, Retrying, Paused, Diverged}

// PendingIsKnown reports whether the pending bytes of a status are meaningful. A backup that is not running may lack
// any amount of data, although it knows of none.
func PendingIsKnown(state string, pendingBytes uint64) bool {
	return pendingBytes > 0 || state == Running || state == Uploading
}

// timestamp converts a time to its message, which is nil for the zero time.
func timestamp(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// describe sets the fields of a status that come from the catalog and the shippers. The catalog must be loaded.
func (c *Coordinator) describe(st *gestav1.BackupStatus) {
	st.RecoveryPoint, st.Verified, st.Oldest = timestamp(c.recoveryPoint()), timestamp(c.catalog.Verified), nil
	if len(c.ranges) > 0 {
		st.Oldest = timestamp(c.ranges[0].From)
	}
	st.Gaps = uint32(len(repository.Gaps(c.ranges)))
	st.StoredBytes, st.DamagedObjects = uint64(c.catalog.StoredBytes()), countDamaged(c.catalog)
	st.Shards, st.PendingBytes = nil, 0
	for _, p := range c.progress() {
		c.updateWanted(p)
		end := c.committedEnd(p.end.Chain)
		st.PendingBytes += uint64(p.pendingBytes)
		st.Shards = append(st.Shards, &gestav1.BackupShard{
			Shard: end.Chain.Shard, Offset: end.Offset, Watermark: timestamp(end.Through), PendingBytes: uint64(p.pendingBytes), Error: p.failure,
		})
	}
}

// countDamaged returns the number of objects that a verification has marked as damaged, and that no other replaces.
func countDamaged(c *repository.Catalog) (n uint32) {
	count := func(o *repository.Object) {
		if o.Damaged {
			n++
		}
	}
	for _, chain := range c.Chains {
		n += uint32(len(chain.DamagedChunks()))
		for i := range chain.Segments {
			count(&chain.Segments[i].Object)
		}
	}
	for _, states := range [][]repository.Meta{c.Metas, c.Cursors} {
		for i := range states {
			count(&states[i].Object)
		}
	}
	return n
}

// condition returns the state of a backup that is not paused, and its reason. failure is the error of the last round.
func (c *Coordinator) condition(failure error) (state, reason string) {
	switch {
	case c.diverged != "":
		return Diverged, c.diverged + wiretext.DivergenceRemedy
	case failure != nil:
		return Retrying, failure.Error()
	}
	for _, p := range c.progress() {
		if p.failure != "" {
			return Retrying, fmt.Sprintf("shard %d: %s", p.end.Chain.Shard, p.failure)
		}
	}
	switch {
	case !c.confirmed():
		return Starting, ""
	case c.behind() || !c.restorable():
		return Uploading, "the latest state is not restorable yet"
	}
	return Running, ""
}

// ListTimelines describes the timelines of a repository, oldest first. current is the ID of the one to mark as current.
func ListTimelines(ctx context.Context, repo *repository.Repository, current string) ([]*gestav1.BackupTimeline, error) {
	return describeTimelines(ctx, repo, current, repo.Load)
}

// catalogLoader returns the catalog of a timeline.
type catalogLoader func(ctx context.Context, timeline string) (*repository.Catalog, error)

// describeTimelines implements ListTimelines. A corrupt timeline has only its ID, and is an error if it is current.
func describeTimelines(
	ctx context.Context, repo *repository.Repository, current string, load catalogLoader,
) (all []*gestav1.BackupTimeline, err error) {
	timelines, err := repo.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range timelines {
		catalog, err := load(ctx, t.ID)
		if errs.CodeOf(err) == errs.NotFound { // deleted since the listing
			continue
		} else if errs.CodeOf(err) == errs.Corrupt && t.ID != current {
			all = append(all, &gestav1.BackupTimeline{Id: t.ID})
			continue
		} else if err != nil {
			return nil, err
		}
		m := &gestav1.BackupTimeline{Id: t.ID, Current: t.ID == current, StoredBytes: uint64(catalog.StoredBytes())}
		for _, r := range catalog.Ranges() {
			m.Ranges = append(m.Ranges, &gestav1.RestorableRange{From: timestamp(r.From), To: timestamp(r.To)})
		}
		for _, p := range slices.SortedStableFunc(slices.Values(catalog.Points), func(a, b repository.Point) int { return a.Time.Compare(b.Time) }) {
			m.Points = append(m.Points, &gestav1.RestorePoint{Name: p.Name, Time: timestamp(p.Time)})
		}
		all = append(all, m)
	}
	if len(all) == 0 { // the listing of a missing directory is empty too
		return nil, repo.CheckPresent(ctx)
	}
	return all, nil
}
