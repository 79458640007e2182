package holders

import (
	"context"
	"fmt"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// repositoryTimeout limits how long an erasure receipt waits for the repositories of the backups.
const repositoryTimeout = 5 * time.Second

// timelinesTimeout limits that wait for a request to erase, which must succeed without the repositories.
const timelinesTimeout = time.Second

// BackupCopies returns what each backup can restore, for erasure receipts.
func (f *Finder) BackupCopies(ctx context.Context) (all []receipt.Backup) {
	stalled := map[string]string{}
	for _, b := range f.StalledBackups(ctx) {
		stalled[b.Name] = b.Stalled
	}
	ctx, cancel := context.WithTimeout(ctx, repositoryTimeout)
	defer cancel()
	declared, _, _ := f.meta.Resources(resource.KindBackup)
	for i := range declared {
		b := receipt.Backup{Name: declared[i].Name, Stalled: stalled[declared[i].Name], Forked: f.forkTime()}
		b.Lifetime, b.Timelines, b.Err = f.timelinesOf(ctx, &declared[i])
		all = append(all, b)
	}
	return all
}

// MayRestoreUnknownStreams reports whether a restore or a recovery has discarded events, or a backup may have an earlier
// topic on other shards than its successor's.
func (f *Finder) MayRestoreUnknownStreams() bool {
	backups, _, _ := f.meta.Resources(resource.KindBackup)
	return f.HasForked() || len(backups) > 0 && len(f.meta.Shards()) > 1
}

// BackupsWithOldTimelines names the backups that may have events that a restore or a recovery has discarded.
func (f *Finder) BackupsWithOldTimelines(ctx context.Context) (names []string) {
	if !f.HasForked() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timelinesTimeout)
	defer cancel()
	declared, _, _ := f.meta.Resources(resource.KindBackup)
	for i := range declared {
		_, timelines, err := f.timelinesOf(ctx, &declared[i])
		if err != nil || slices.ContainsFunc(timelines, func(t receipt.Timeline) bool { return !t.Current }) {
			names = append(names, declared[i].Name)
		}
	}
	return names
}

// HasForked reports whether any shard has been restored or recovered.
func (f *Finder) HasForked() bool {
	return slices.ContainsFunc(f.meta.Shards(), func(s meta.Shard) bool { return len(s.Forks) > 0 })
}

// forkTime returns the value of receipt.Backup.Forked. A restore forks all shards, so the first one represents them.
func (f *Finder) forkTime() time.Time {
	shards := f.meta.Shards()
	if len(shards) == 0 || len(shards[0].Forks) == 0 {
		return time.Time{}
	}
	forks := shards[0].Forks
	return time.Unix(0, forks[len(forks)-1].Forked)
}

// StalledBackups returns the name and state of each backup that is not uploading.
func (f *Finder) StalledBackups(ctx context.Context) (all []receipt.Backup) {
	if declared, _, _ := f.meta.Resources(resource.KindBackup); len(declared) == 0 {
		return nil
	}
	list, _ := f.o.Backups.ListBackups(ctx, &gestav1.ListBackupsRequest{}) // fails only for a given name
	for _, b := range list.GetBackups() {
		switch b.GetState() {
		case backup.Paused, backup.Retrying, backup.Diverged:
			all = append(all, receipt.Backup{Name: b.GetName(), Stalled: b.GetState()})
		}
	}
	return all
}

// writtenTimeline returns the ID of a backup's current timeline if it is known to have data, and otherwise "".
func (f *Finder) writtenTimeline(name string) string {
	for _, status := range f.o.Backups.CachedStatuses() {
		if status.GetName() == name && status.GetRecoveryPoint() != nil {
			return status.GetTimeline()
		}
	}
	return ""
}

// timelinesOf reads the timelines of a backup, and returns how long the current one keeps erased data.
func (f *Finder) timelinesOf(ctx context.Context, r *resource.Resource) (lifetime time.Duration, all []receipt.Timeline, err error) {
	spec, err := r.Backup()
	if err != nil {
		return 0, nil, err
	}
	written := f.writtenTimeline(r.Name)
	list, err := f.o.Backups.StoredTimelines(ctx, r.Name)
	for _, m := range list {
		t := receipt.Timeline{ID: m.GetId(), Current: m.GetCurrent(), Points: map[string]time.Time{}}
		for _, p := range m.GetRanges() {
			t.Ranges = append(t.Ranges, receipt.Period{From: p.GetFrom().AsTime(), To: p.GetTo().AsTime()})
		}
		for _, p := range m.GetPoints() {
			t.Points[p.GetName()] = p.GetTime().AsTime()
		}
		all = append(all, t)
	}
	if err == nil && written != "" && !slices.ContainsFunc(all, func(t receipt.Timeline) bool { return t.ID == written }) {
		return 0, nil, fmt.Errorf("timeline %s is missing", written)
	}
	return repository.Policy{Window: time.Duration(spec.Keep.Window)}.Lifetime(), all, err
}
