package system

import (
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// restorePoint locates one of the model's points in the backup.
type restorePoint struct {
	client.RestorePoint
	timeline string
}

func (s *system) backupStatus() client.BackupStatus {
	all, err := s.admin.Backups(s.t.Context(), backupName)
	s.must(err)
	return all[0]
}

func (s *system) createPoint() {
	point, err := s.admin.CreateRestorePoint(s.t.Context(), backupName, fmt.Sprint("step-", s.model.Step))
	s.must(err)
	s.points[s.model.Step] = restorePoint{point, s.backupStatus().Timeline}
}

// awaitBackup waits until the backup has everything that has been written, unless it is paused.
func (s *system) awaitBackup() {
	now := time.Now()
	s.append("filler-1", "filler", "Filled", 0, payload{}) // the recovery point of an idle cluster rarely advances
	s.await("backup", func() error {
		status := s.backupStatus()
		if status.State != "paused" && !status.RecoveryPoint.After(now) {
			return fmt.Errorf("the backup has not reached %v: %+v", now, status)
		}
		return nil
	})
}

func (s *system) deleteOldTimelines() {
	s.awaitBackup()
	timelines, err := s.admin.BackupTimelines(s.t.Context(), backupName)
	s.must(err)
	for _, timeline := range timelines {
		if !timeline.Current {
			// A timeline is protected until its cluster has been silent for a while.
			s.await("timeline deletion", func() error {
				return s.admin.DeleteBackupTimeline(s.t.Context(), backupName, timeline.ID)
			})
		}
	}
}

// loseCluster cuts the power of all nodes permanently, once the backup is up to date.
func (s *system) loseCluster() {
	if len(s.cluster.Running()) == 0 {
		return
	}
	s.awaitBackup()
	s.stopApplication()
	s.cluster.Crash()
	advanceTime(time.Minute)
}

// restore follows the runbook to restore the point that the model has restored. Unless crashAfter is 0, the first start
// loses power after that number of changes to the disk.
func (s *system) restore(byTime bool, crashAfter int) {
	s.restoreFirstNode(byTime, crashAfter)
	// The erasures must be in effect for the first client, while everything is paused.
	s.report("restored events", s.checkEvents())
	s.report("restored copies", s.checkErasedCopies())
	s.checkReceiptsDuringStep()

	s.joinOtherNodes()
	s.resumeAll()
	s.rebuildSinks()
}

func (s *system) restoreFirstNode(byTime bool, crashAfter int) {
	s.loseCluster()
	s.cluster = testcluster.New(s.t)
	first := s.cluster.Add(nodeNames[0])
	s.configure(first)
	s.download(s.points[s.model.Backup.Restored.Step], byTime, first.Config.Data)
	if crashAfter > 0 {
		first.CrashWhileStarting(uint64(crashAfter))
		s.resetConnectors(first)
	}
	first.Start()
	s.applied = s.resources()
	s.startApplication()
}

func (s *system) joinOtherNodes() {
	if s.shape.nodes > 1 {
		for _, name := range nodeNames[1:] {
			s.join(name)
		}
		s.awaitVoters()
		s.startApplication()
	}
}

// download restores a point into a data directory.
func (s *system) download(point restorePoint, byTime bool, dir string) {
	target := repository.Target{Point: point.Name}
	if byTime {
		target = repository.Target{Time: point.Time}
	}
	repo, err := repository.Open(s.t.Context(), repository.Options{Store: s.store})
	s.must(err)
	plan, err := restore.Prepare(s.t.Context(), repo, restore.Request{
		Target: target, Timeline: point.timeline, FS: vfs.OS(), Dir: dir, KeepBlockedEvents: true,
		Recovery: datadir.Recovery{Tokens: datadir.KeepTokens, Dial: testkit.Dialer(s.t)},
	})
	s.must(err)
	_, err = plan.Run(s.t.Context(), nil)
	s.must(err)
}

// resumeAll resumes everything that a restore pauses.
func (s *system) resumeAll() {
	ctx := s.t.Context()
	s.must(s.admin.ResumeBackup(ctx, backupName, false))
	s.resumeCopies()
	if err := s.admin.ResumeSubscription(ctx, "@actions.order"); client.CodeOf(err) != client.CodeNotFound {
		s.must(err)
	}
	s.must(s.admin.ResumeTimers(ctx))
	_, err := s.admin.ResumeRetention(ctx, "")
	s.must(err)
}

// restoreEveryPoint restores and checks each point on one node, from its own copy of the backup.
func (s *system) restoreEveryPoint() {
	s.loseCluster()
	s.shape.nodes = 1
	final := s.model
	store := s.store
	for age := range final.Backup.Points {
		s.model = final.Clone()
		s.store = s.copyOf(store)
		clear(s.completed)
		s.take(step{"restore", strconv.Itoa(age), "name"})
		s.stopApplication()
		s.cluster.Crash()
	}
}

func (s *system) copyOf(store *memstore.Store) *memstore.Store {
	copied := memstore.New(nil)
	for _, key := range store.Keys() {
		data, err := store.Get(s.t.Context(), key)
		s.must(err)
		s.must(copied.Put(s.t.Context(), key, data))
	}
	return copied
}
