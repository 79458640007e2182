package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// BackupStatus is the status of a continuous backup.
type BackupStatus struct {
	Name string `json:"name"`
	// Location is the directory or the s3:// URL of the repository.
	Location string `json:"location"`
	// State is starting, uploading, running, retrying, paused or diverged. Reason explains why the backup is not
	// running and how to fix it.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Timeline is the ID of the timeline that the cluster writes.
	Timeline string `json:"timeline"`
	// RecoveryPoint and Oldest are the newest and the oldest restorable time, or zero if there is none. Gaps is the
	// number of periods between them that cannot be restored.
	RecoveryPoint time.Time `json:"recovery_point,omitzero"`
	Oldest        time.Time `json:"oldest,omitzero"`
	Gaps          uint32    `json:"gaps"`
	// Verified is the time at which the last verification finished.
	Verified time.Time `json:"verified,omitzero"`
	// StoredBytes is the size of the timeline in the store. PendingBytes estimates the log data that it lacks.
	StoredBytes  uint64 `json:"stored_bytes"`
	PendingBytes uint64 `json:"pending_bytes"`
	// FailedDeletions is the number of objects that the last expiry could not delete.
	FailedDeletions uint32 `json:"failed_deletions"`
	// DamagedObjects is the number of missing or corrupt objects that have not been replaced.
	DamagedObjects uint32        `json:"damaged_objects"`
	Shards         []BackupShard `json:"shards,omitempty"`
}

// BackupShard is the progress of one shard's backup.
type BackupShard struct {
	Shard uint32 `json:"shard"`
	// Offset is the last offset in the backup, which has every event that was recorded up to Watermark.
	Offset       uint64    `json:"offset"`
	Watermark    time.Time `json:"watermark,omitzero"`
	PendingBytes uint64    `json:"pending_bytes"`
	// Error explains why the last upload failed. It is empty if the upload succeeded.
	Error string `json:"error,omitempty"`
}

// BackupTimeline is the sequence of backups that one cluster has written to a repository.
type BackupTimeline struct {
	ID string `json:"id"`
	// Current is set if the cluster writes this timeline.
	Current bool `json:"current"`
	// Ranges lists the restorable periods, oldest first. The times between them are gaps.
	Ranges      []RestorableRange `json:"ranges"`
	Points      []RestorePoint    `json:"points,omitempty"`
	StoredBytes uint64            `json:"stored_bytes"`
}

// RestorableRange is a period in which every time can be restored.
type RestorableRange struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// RestorePoint is a named state of the cluster that does not expire.
type RestorePoint struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
}

// BackupVerification is the progress or the result of the verification of a backup.
type BackupVerification struct {
	// State is running, intact or damaged.
	State      string          `json:"state"`
	ReadBytes  uint64          `json:"read_bytes"`
	TotalBytes uint64          `json:"total_bytes"`
	Damaged    []DamagedObject `json:"damaged,omitempty"`
}

// DamagedObject is an object of a repository that is missing or corrupt.
type DamagedObject struct {
	Key     string `json:"key"`
	Problem string `json:"problem"`
}

// Backups returns the status of the named backup, or of all backups if name is empty. Errors: CodeNotFound.
func (c *Client) Backups(ctx context.Context, name string) ([]BackupStatus, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListBackupsResponse, error) {
		return gestav1.NewBackupsClient(conn).ListBackups(ctx, &gestav1.ListBackupsRequest{Name: name})
	})
	if err != nil {
		return nil, err
	}
	all := make([]BackupStatus, len(m.GetBackups()))
	for i, b := range m.GetBackups() {
		all[i] = BackupStatus{
			Name: b.GetName(), Location: b.GetLocation(), State: b.GetState(), Reason: b.GetReason(), Timeline: b.GetTimeline(),
			RecoveryPoint: timeOf(b.GetRecoveryPoint()), Oldest: timeOf(b.GetOldest()), Gaps: b.GetGaps(), Verified: timeOf(b.GetVerified()),
			StoredBytes: b.GetStoredBytes(), PendingBytes: b.GetPendingBytes(), FailedDeletions: b.GetFailedDeletions(),
			DamagedObjects: b.GetDamagedObjects(),
		}
		for _, s := range b.GetShards() {
			all[i].Shards = append(all[i].Shards, BackupShard{
				Shard: s.GetShard(), Offset: s.GetOffset(), Watermark: timeOf(s.GetWatermark()), PendingBytes: s.GetPendingBytes(), Error: s.GetError(),
			})
		}
	}
	return all, nil
}

// BackupTimelines returns the timelines in a backup's repository. Here and in the other backup methods, the name may be
// empty if the cluster has exactly one backup. Errors: CodeNotFound, CodeUnavailable.
func (c *Client) BackupTimelines(ctx context.Context, backup string) ([]BackupTimeline, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListTimelinesResponse, error) {
		return gestav1.NewBackupsClient(conn).ListTimelines(ctx, &gestav1.ListTimelinesRequest{Name: backup})
	})
	if err != nil {
		return nil, err
	}
	all := make([]BackupTimeline, len(m.GetTimelines()))
	for i, t := range m.GetTimelines() {
		all[i] = BackupTimeline{ID: t.GetId(), Current: t.GetCurrent(), Ranges: []RestorableRange{}, StoredBytes: t.GetStoredBytes()}
		for _, r := range t.GetRanges() {
			all[i].Ranges = append(all[i].Ranges, RestorableRange{From: timeOf(r.GetFrom()), To: timeOf(r.GetTo())})
		}
		for _, p := range t.GetPoints() {
			all[i].Points = append(all[i].Points, RestorePoint{Name: p.GetName(), Time: timeOf(p.GetTime())})
		}
	}
	return all, nil
}

// CreateRestorePoint waits until every write acknowledged so far is in a backup's repository, and keeps that point
// until it is deleted. Errors: CodeNotFound, CodeInvalid, CodeExists, CodeUnavailable.
func (c *Client) CreateRestorePoint(ctx context.Context, backup, point string) (RestorePoint, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CreateRestorePointResponse, error) {
		return gestav1.NewBackupsClient(conn).CreateRestorePoint(ctx, &gestav1.CreateRestorePointRequest{Name: backup, Point: point})
	})
	return RestorePoint{Name: m.GetPoint().GetName(), Time: timeOf(m.GetPoint().GetTime())}, err
}

// DeleteRestorePoint deletes a named restore point. Errors: CodeNotFound, CodeUnavailable.
func (c *Client) DeleteRestorePoint(ctx context.Context, backup, point string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteRestorePointResponse, error) {
		return gestav1.NewBackupsClient(conn).DeleteRestorePoint(ctx, &gestav1.DeleteRestorePointRequest{Name: backup, Point: point})
	})
	return err
}

// DeleteBackupTimeline deletes all objects of a timeline that the cluster no longer writes. Errors: CodeNotFound,
// CodeInvalid, CodeUnavailable.
func (c *Client) DeleteBackupTimeline(ctx context.Context, backup, timeline string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteTimelineResponse, error) {
		return gestav1.NewBackupsClient(conn).DeleteTimeline(ctx, &gestav1.DeleteTimelineRequest{Name: backup, Timeline: timeline})
	})
	return err
}

// PauseBackup stops a backup until it is resumed. Errors: CodeNotFound.
func (c *Client) PauseBackup(ctx context.Context, backup string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.PauseBackupResponse, error) {
		return gestav1.NewBackupsClient(conn).PauseBackup(ctx, &gestav1.PauseBackupRequest{Name: backup})
	})
	return err
}

// ResumeBackup resumes a backup. With newTimeline, the backup leaves its timeline as it is and uploads all data again,
// which is the remedy for the state diverged. Errors: CodeNotFound.
func (c *Client) ResumeBackup(ctx context.Context, backup string, newTimeline bool) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ResumeBackupResponse, error) {
		return gestav1.NewBackupsClient(conn).ResumeBackup(ctx, &gestav1.ResumeBackupRequest{Name: backup, NewTimeline: newTimeline})
	})
	return err
}

// VerifyBackup makes the cluster read back every object of a backup's current timeline, and waits for the result.
// progress, if not nil, is called periodically until then. Errors: CodeNotFound, CodeUnavailable.
func (c *Client) VerifyBackup(ctx context.Context, backup string, progress func(BackupVerification)) (BackupVerification, error) {
	request := &gestav1.VerifyBackupRequest{Name: backup}
	for {
		m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.VerifyBackupResponse, error) {
			return gestav1.NewBackupsClient(conn).VerifyBackup(ctx, request)
		})
		if err != nil {
			return BackupVerification{}, err
		}
		v := BackupVerification{State: m.GetState(), ReadBytes: m.GetReadBytes(), TotalBytes: m.GetTotalBytes()}
		for _, d := range m.GetDamaged() {
			v.Damaged = append(v.Damaged, DamagedObject{Key: d.GetKey(), Problem: d.GetProblem()})
		}
		if v.State != "running" {
			return v, nil
		}
		if progress != nil {
			progress(v)
		}
		request.Run = m.GetRun()
	}
}
