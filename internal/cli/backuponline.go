package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/retry"
)

// backupTarget provides the flags that select a backup of a running cluster.
type backupTarget struct {
	Backup string `name:"backup" placeholder:"NAME" help:"Name of the backup resource. Required only if the cluster has several."`
	remote `embed:""`
}

// withClient connects and runs call.
func (t backupTarget) withClient(a *app, call func(*client.Client) error) error {
	server, err := a.connect(t.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	return call(server)
}

// change connects, runs call, and prints the confirmation.
func (t backupTarget) change(a *app, done string, call func(*client.Client) error) error {
	err := t.withClient(a, call)
	if err == nil {
		a.note("%s", done)
	}
	return err
}

// title returns the backup's name for a message.
func (t backupTarget) title() string {
	if t.Backup == "" {
		return "the backup"
	}
	return "backup " + t.Backup
}

type backupStatusCmd struct {
	output       `embed:""`
	backupTarget `embed:""`
}

// Help returns the detailed help for gesta backup status.
func (backupStatusCmd) Help() string {
	return "The recovery point is the newest time that can be restored. While nothing is written, it advances every five minutes."
}

func (c *backupStatusCmd) Run(a *app) error {
	return c.withClient(a, func(s *client.Client) error {
		all, err := s.Backups(a.ctx, c.Backup)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			a.note("the cluster has no backup; create one with \"gesta apply FILE\"")
		}
		for i := range all {
			if i > 0 && !c.json() {
				fmt.Fprintln(a.Out)
			}
			if err := c.print(a, &all[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// print prints the status of one backup.
func (c *backupStatusCmd) print(a *app, b *client.BackupStatus) error {
	if c.json() {
		return a.printJSON(b)
	}
	pairs := []string{"backup", b.Name, "location", b.Location, "state", b.State}
	if b.Reason != "" {
		pairs = append(pairs, "reason", b.Reason)
	}
	pairs = append(pairs, "timeline", b.Timeline, "recovery point", cmp.Or(restoreTime(b.RecoveryPoint), "none"),
		"oldest time", cmp.Or(restoreTime(b.Oldest), "none"), "gaps", number(uint64(b.Gaps)),
		"last verified", cmp.Or(restoreTime(b.Verified), "never"), "stored", bytesText(b.StoredBytes), "pending", bytesText(b.PendingBytes))
	if b.DamagedObjects > 0 {
		pairs = append(pairs, "damaged objects", number(uint64(b.DamagedObjects)))
	}
	if b.FailedDeletions > 0 {
		pairs = append(pairs, "failed deletions", number(uint64(b.FailedDeletions)))
	}
	for _, s := range b.Shards {
		pairs = append(pairs, fmt.Sprintf("shard %d", s.Shard), strings.TrimSuffix(fmt.Sprintf("up to offset %d; %s", s.Offset, s.Error), "; "))
	}
	return a.printDetails(c.output, pairs...)
}

// restoreTime formats a time so that it can be passed to gesta backup restore --at. It returns "" for the zero time.
func restoreTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

type backupCreateCmd struct {
	Name         string `arg:"" name:"name" help:"Name of the restore point, such as before-upgrade."`
	output       `embed:""`
	backupTarget `embed:""`
}

// Help returns the detailed help for gesta backup create.
func (backupCreateCmd) Help() string {
	return `Waits until the repository has every write that was acknowledged before the command. The point does not expire until it
is deleted with gesta backup delete, and keeps events that are erased later. --timeout limits each request, not the wait
for the first upload.`
}

func (c *backupCreateCmd) Run(a *app) error {
	return c.withClient(a, func(s *client.Client) error {
		if err := c.awaitUpload(a, s); err != nil {
			return err
		}
		point, err := s.CreateRestorePoint(a.ctx, c.Backup, c.Name)
		if err != nil {
			return err
		}
		if c.json() {
			return a.printJSON(point)
		}
		a.note("created restore point %s at %s", point.Name, restoreTime(point.Time))
		return nil
	})
}

// backupPollInterval is how often the status of a backup is requested during an upload.
const backupPollInterval = 250 * time.Millisecond

// awaitUpload shows a progress bar for as long as the backup is catching up with the log. Any other condition is left
// for the server to report.
func (c *backupCreateCmd) awaitUpload(a *app, s *client.Client) error {
	line := startProgress(a.World, "uploading", "KiB")
	defer line.finish()
	var total uint64
	for {
		all, err := s.Backups(a.ctx, c.Backup)
		if err != nil || len(all) != 1 || !slices.Contains([]string{"starting", "uploading"}, all[0].State) {
			return err
		}
		if total = max(total, all[0].PendingBytes); total > 0 {
			done := total - all[0].PendingBytes
			line.set(int64(done>>10), float64(done)/float64(total))
		}
		if err := retry.Sleep(a.ctx, backupPollInterval); err != nil {
			return err
		}
	}
}

type backupPauseCmd struct {
	backupTarget `embed:""`
}

// Help returns the detailed help for gesta backup pause.
func (backupPauseCmd) Help() string {
	return "The nodes retain no extra data for a paused backup. If they delete events in the meantime, the restorable times have a gap."
}

func (c *backupPauseCmd) Run(a *app) error {
	return c.change(a, "paused "+c.title(), func(s *client.Client) error { return s.PauseBackup(a.ctx, c.Backup) })
}

type backupResumeCmd struct {
	NewTimeline  bool `name:"new-timeline" help:"Upload all data again to a new timeline, and leave the old one restorable. Use it if the backup has diverged because this cluster is a clone or an old copy of the one that wrote the timeline."`
	backupTarget `embed:""`
}

func (c *backupResumeCmd) Run(a *app) error {
	done := "resumed " + c.title()
	if c.NewTimeline {
		done += " on a new timeline"
	}
	return c.change(a, done, func(s *client.Client) error { return s.ResumeBackup(a.ctx, c.Backup, c.NewTimeline) })
}

type backupDeleteCmd struct {
	Name         string `arg:"" name:"name" optional:"" help:"Name of the restore point."`
	Timeline     string `name:"timeline" placeholder:"ID" help:"Delete all objects of this timeline instead. The current timeline cannot be deleted. Requires --yes."`
	Yes          bool   `name:"yes" help:"Confirm the deletion of a timeline, which cannot be undone."`
	backupTarget `embed:""`
}

// Help returns the detailed help for gesta backup delete.
func (backupDeleteCmd) Help() string {
	return "To stop backing up and leave the repository as it is, delete the resource instead: gesta delete backup NAME."
}

func (c *backupDeleteCmd) Run(a *app) error {
	switch {
	case (c.Name == "") == (c.Timeline == ""):
		return errs.New(errs.Invalid, "specify either the name of a restore point or --timeline")
	case c.Name != "":
		return c.change(a, "deleted restore point "+c.Name, func(s *client.Client) error { return s.DeleteRestorePoint(a.ctx, c.Backup, c.Name) })
	case !c.Yes:
		return withHint(errs.New(errs.Invalid, "deleting timeline %s cannot be undone", c.Timeline).With("field", "yes"),
			"check its times with gesta backup list, and pass --yes to delete it")
	}
	return c.change(a, "deleted timeline "+c.Timeline, func(s *client.Client) error { return s.DeleteBackupTimeline(a.ctx, c.Backup, c.Timeline) })
}
