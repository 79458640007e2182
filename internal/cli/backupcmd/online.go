package backupcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// backupTarget provides the flags that select a backup of a running cluster.
type backupTarget struct {
	Backup         string `name:"backup" placeholder:"NAME" help:"Name of the backup resource. Required only if the cluster has several."`
	command.Remote `embed:""`
}

// withClient connects and runs call.
func (t backupTarget) withClient(a *command.App, call func(*client.Client) error) error {
	server, err := a.Connect(t.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	return call(server)
}

// change connects, runs call, and prints the confirmation.
func (t backupTarget) change(a *command.App, done string, call func(*client.Client) error) error {
	err := t.withClient(a, call)
	if err == nil {
		a.Note("%s", done)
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
	command.OutputFlag `embed:""`
	backupTarget       `embed:""`
}

// Help returns the detailed help for gesta backup status.
func (backupStatusCmd) Help() string {
	return "The recovery point is the newest time that can be restored. While nothing is written, it advances every five minutes."
}

func (c *backupStatusCmd) Run(a *command.App) error {
	return c.withClient(a, func(s *client.Client) error {
		all, err := s.Backups(a.Ctx, c.Backup)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			a.Note("the cluster has no backup; create one with \"gesta apply FILE\"")
		}
		for i := range all {
			if i > 0 && !c.JSON() {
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
func (c *backupStatusCmd) print(a *command.App, b *client.BackupStatus) error {
	if c.JSON() {
		return a.PrintJSON(b)
	}
	pairs := []string{"backup", b.Name, "location", b.Location, "state", b.State}
	if b.Reason != "" {
		pairs = append(pairs, "reason", b.Reason)
	}
	pending := "unknown"
	if backup.PendingIsKnown(b.State, b.PendingBytes) {
		pending = display.BytesText(b.PendingBytes)
	}
	pairs = append(pairs, "timeline", b.Timeline, "recovery point", cmp.Or(restoreTime(b.RecoveryPoint), "none"),
		"oldest time", cmp.Or(restoreTime(b.Oldest), "none"), "gaps", display.Number(uint64(b.Gaps)),
		"last verified", cmp.Or(restoreTime(b.Verified), "never"), "stored", display.BytesText(b.StoredBytes), "pending", pending)
	if b.DamagedObjects > 0 {
		pairs = append(pairs, "damaged objects", display.Number(uint64(b.DamagedObjects)))
	}
	if b.FailedDeletions > 0 {
		pairs = append(pairs, "failed deletions", display.Number(uint64(b.FailedDeletions)))
	}
	for _, s := range b.Shards {
		pairs = append(pairs, fmt.Sprintf("shard %d", s.Shard), strings.TrimSuffix(fmt.Sprintf("up to offset %d; %s", s.Offset, s.Error), "; "))
	}
	return a.PrintDetails(c.OutputFlag, pairs...)
}

// restoreTime formats a time so that it can be passed to gesta backup restore --at. It returns "" for the zero time.
func restoreTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

type backupCreateCmd struct {
	Name               string `arg:"" name:"name" help:"Name of the restore point, such as before-upgrade."`
	command.OutputFlag `embed:""`
	backupTarget       `embed:""`
}

// Help returns the detailed help for gesta backup create.
func (backupCreateCmd) Help() string {
	return `Waits until the repository has every write that was acknowledged before the command. The point does not expire until it
is deleted with gesta backup delete, and keeps events that are erased later. --timeout limits each request, not the wait
for the first upload.`
}

func (c *backupCreateCmd) Run(a *command.App) error {
	return c.withClient(a, func(s *client.Client) error {
		if err := c.awaitUpload(a, s); err != nil {
			return err
		}
		point, err := s.CreateRestorePoint(a.Ctx, c.Backup, c.Name)
		if err != nil {
			return err
		}
		if c.JSON() {
			return a.PrintJSON(point)
		}
		a.Note("created restore point %s at %s", point.Name, restoreTime(point.Time))
		return nil
	})
}

// backupPollInterval is how often the status of a backup is requested during an upload.
const backupPollInterval = 250 * time.Millisecond

// awaitUpload shows a progress bar for as long as the backup is catching up with the log. Any other condition is left
// for the server to report.
func (c *backupCreateCmd) awaitUpload(a *command.App, s *client.Client) error {
	line := command.StartProgress(a.Env, "uploading", "KiB")
	defer line.Finish()
	var total uint64
	for {
		all, err := s.Backups(a.Ctx, c.Backup)
		if err != nil || len(all) != 1 || !slices.Contains([]string{"starting", "uploading"}, all[0].State) {
			return err
		}
		if total = max(total, all[0].PendingBytes); total > 0 {
			done := total - all[0].PendingBytes
			line.Set(int64(done>>10), float64(done)/float64(total))
		}
		if err := retry.Sleep(a.Ctx, backupPollInterval); err != nil {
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

func (c *backupPauseCmd) Run(a *command.App) error {
	return c.change(a, "paused "+c.title(), func(s *client.Client) error { return s.PauseBackup(a.Ctx, c.Backup) })
}

type backupResumeCmd struct {
	NewTimeline  bool `name:"new-timeline" help:"Upload all data again to a new timeline, and leave the old one restorable. Use it if the backup has diverged because this cluster is a clone or an old copy of the one that wrote the timeline."`
	backupTarget `embed:""`
}

func (c *backupResumeCmd) Run(a *command.App) error {
	done := "resumed " + c.title()
	if c.NewTimeline {
		done += " on a new timeline"
	}
	return c.change(a, done, func(s *client.Client) error { return s.ResumeBackup(a.Ctx, c.Backup, c.NewTimeline) })
}

type backupDeleteCmd struct {
	Name         string `arg:"" name:"name" optional:"" help:"Name of the restore point."`
	Timeline     string `name:"timeline" placeholder:"ID" help:"Delete all objects of this timeline instead. The timeline of a running cluster cannot be deleted. Requires --yes."`
	Yes          bool   `name:"yes" help:"Confirm the deletion of a timeline, which cannot be undone."`
	backupTarget `embed:""`
}

// Help returns the detailed help for gesta backup delete.
func (backupDeleteCmd) Help() string {
	return "To stop backing up and leave the repository as it is, delete the resource instead: gesta delete backup NAME."
}

func (c *backupDeleteCmd) Run(a *command.App) error {
	switch {
	case (c.Name == "") == (c.Timeline == ""):
		return errs.New(errs.Invalid, "specify either the name of a restore point or --timeline")
	case c.Name != "":
		return c.change(a, "deleted restore point "+c.Name, func(s *client.Client) error { return s.DeleteRestorePoint(a.Ctx, c.Backup, c.Name) })
	case !c.Yes:
		return command.WithHint(errs.New(errs.Invalid, "deleting timeline %s cannot be undone", c.Timeline).With("field", "yes"),
			"check its times with gesta backup list, and pass --yes to delete it")
	}
	return c.change(a, "deleted timeline "+c.Timeline, func(s *client.Client) error { return s.DeleteBackupTimeline(a.Ctx, c.Backup, c.Timeline) })
}

// listOnline prints the timelines that a server reads from the backup's repository.
func (t backupTarget) listOnline(a *command.App, o command.OutputFlag) error {
	return t.withClient(a, func(s *client.Client) error {
		all, err := s.BackupTimelines(a.Ctx, t.Backup)
		if err != nil {
			return err
		}
		return printTimelines(a, o, all)
	})
}

// printTimelines prints the restorable periods, the gaps between them and the restore points of each timeline.
func printTimelines(a *command.App, o command.OutputFlag, all []client.BackupTimeline) error {
	if len(all) == 0 {
		a.Note("the repository has no backup yet")
		return nil
	}
	if o.JSON() {
		for _, t := range all {
			if err := a.PrintJSON(t); err != nil {
				return err
			}
		}
		return nil
	}
	var rows [][]string
	for _, t := range all {
		id := t.ID
		if t.Current {
			id += " (current)"
		}
		if len(t.Ranges) == 0 {
			rows = append(rows, []string{id, "not restorable", "", ""})
		}
		for i, r := range t.Ranges {
			if i > 0 {
				rows = append(rows, []string{id, "gap", restoreTime(t.Ranges[i-1].To), restoreTime(r.From)})
			}
			rows = append(rows, []string{id, "restorable", restoreTime(r.From), restoreTime(r.To)})
		}
		for _, p := range t.Points {
			rows = append(rows, []string{id, "point " + p.Name, restoreTime(p.Time), ""})
		}
	}
	// The width is unlimited, because a truncated time or ID cannot be passed to a restore.
	table := display.NewTable(a.Out, 0, display.Column{Title: "timeline"}, display.Column{Title: "kind"}, display.Column{Title: "from"}, display.Column{Title: "to"})
	for _, row := range rows {
		if err := table.Row(row...); err != nil {
			return err
		}
	}
	return table.Flush()
}

// verifyOnline makes the cluster verify the backup's current timeline and repair it.
func (t backupTarget) verifyOnline(a *command.App, o command.OutputFlag) error {
	return t.withClient(a, func(s *client.Client) error {
		line := command.StartProgress(a.Env, "verifying", "KiB")
		v, err := s.VerifyBackup(a.Ctx, t.Backup, func(v client.BackupVerification) {
			line.Set(int64(v.ReadBytes>>10), float64(v.ReadBytes)/float64(max(v.TotalBytes, 1)))
		})
		line.Finish()
		if err != nil {
			return cmp.Or(a.Ctx.Err(), err)
		}
		if o.JSON() {
			if err := a.PrintJSON(v); err != nil {
				return err
			}
		} else {
			for _, d := range v.Damaged {
				fmt.Fprintln(a.Out, display.EscapeForTerminal(d.Key+": "+d.Problem))
			}
		}
		if len(v.Damaged) == 0 {
			a.Note("verified %s; the backup is intact", display.BytesText(v.ReadBytes))
			return nil
		}
		a.Note("found %s; a running backup uploads them again if the cluster still has the data. To check, run \"gesta backup verify\" again in a few minutes",
			display.Count(uint64(len(v.Damaged)), "missing or corrupt object"))
		return command.ReportedError{Code: errs.Corrupt}
	})
}
