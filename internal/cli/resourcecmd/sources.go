package resourcecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// SourcesCmd is "gesta sources".
type SourcesCmd struct {
	List     sourcesListCmd     `cmd:"" name:"list" help:"List sources with their state and replication lag."`
	Describe sourcesDescribeCmd `cmd:"" name:"describe" help:"Show a source's upstream position, its errors, and why it is stalled."`
	Pause    sourcesPauseCmd    `cmd:"" name:"pause" help:"Pause ingestion from a source."`
	Resume   sourcesResumeCmd   `cmd:"" name:"resume" help:"Resume a paused source, or retry a failing one immediately."`
	Resync   sourcesResyncCmd   `cmd:"" name:"resync" help:"Resync a source by taking a new (ad hoc) snapshot of all its upstream tables."`
}

type sourcesListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

// namedSource provides the connection flags and the name argument of the commands for one source.
type namedSource struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Source name."`
}

type sourcesDescribeCmd struct {
	command.OutputFlag `embed:""`
	namedSource        `embed:""`
}

type sourcesPauseCmd struct {
	Drain       bool `name:"drain" help:"Ingest all changes committed upstream so far before pausing, for example ahead of a database upgrade."`
	namedSource `embed:""`
}

// Help returns the detailed help for gesta sources pause.
func (sourcesPauseCmd) Help() string {
	return "While the source is paused, PostgreSQL retains its WAL, which can fill the database's disk. MySQL and MariaDB may purge changes that the source has not read."
}

type sourcesResumeCmd struct {
	AcceptHistory     bool `name:"accept-history" xor:"confirmation" help:"Continue without a resync after the source has stopped because the upstream database has a new history (timeline) or replication slot. Use it only if you know that no changes are missing, for example after draining the source and upgrading the database. An outbox cannot be resynced, so this flag skips its missing rows and continues with new ones. For a Kafka source, accept the loss of the unread records that Kafka deleted, and continue with those that remain."`
	ConfirmExclusions bool `name:"confirm-exclusions" xor:"confirmation" help:"Confirm that exclude_columns is correct for the tables as they are now. Needed when the source has stopped because it cannot determine, after a schema change, which columns contain excluded data. This flag confirms nothing else: a gap in the upstream log still stops the source, and a required snapshot is still taken."`
	namedSource       `embed:""`
}

type sourcesResyncCmd struct {
	namedSource `embed:""`
}

// Help returns the detailed help for gesta sources resync.
func (sourcesResyncCmd) Help() string {
	return "A database source takes a new snapshot of its tables. A derived topic reads its input again, and receives a " +
		"second copy of its events. An outbox source, a Kafka source and a Kafka-backed topic cannot be resynced."
}

func (c *sourcesListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Sources(a.Ctx, "")
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "sources", display.Column{Title: "source", Min: 12}, display.Column{Title: "shard", Right: true}, display.Column{Title: "state"},
		display.Column{Title: "phase"}, display.Column{Title: "read", Right: true}, display.Column{Title: "lag", Right: true}, display.Column{Title: "events", Right: true},
		display.Column{Title: "reason"})
	for _, s := range all {
		reason, _, _ := strings.Cut(cmp.Or(s.Reason, snapshotSummary(s.Tables)), "\n")
		more, err := l.Add(s, s.Source, display.Number(uint64(s.Shard)), s.State, s.Phase, rowsRead(&s), display.LagText(s.LagSeconds, s.LagUnknown), display.Thousands(s.Events), reason)
		if !more || err != nil {
			return err
		}
	}
	return l.End("", "no sources found; create one with \"gesta apply FILE\"")
}

// rowsRead formats the progress of an initial snapshot or resync. It returns "" if none is in progress.
func rowsRead(s *client.SourceStatus) string {
	switch {
	case s.Phase != "reading" || s.RowsRead == 0:
		return ""
	case s.RowsTotal == 0:
		return display.Thousands(s.RowsRead)
	}
	return fmt.Sprintf("%d %%", min(100*s.RowsRead/s.RowsTotal, 99))
}

func (c *sourcesDescribeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Sources(a.Ctx, c.Name)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(all)
	}
	for _, s := range all {
		total := "unknown"
		if s.RowsTotal > 0 {
			total = display.Thousands(s.RowsTotal)
		}
		stored := display.Thousands(s.HeldBytes)
		if (s.State == "paused" || s.LagUnknown) && s.HeldBytes == 0 {
			stored = "unknown" // only a source with a wal_limit queries its upstream while it is paused
		}
		err := a.PrintDetails(c.OutputFlag, "source", s.Source, "shard", display.Number(uint64(s.Shard)), "state", s.State, "reason", s.Reason, "phase", s.Phase,
			"rows read", display.Thousands(s.RowsRead), "rows total", total, "position", s.Position, "lag", display.LagText(s.LagSeconds, s.LagUnknown),
			"lag bytes", lagCount(s.LagBytes, s.LagUnknown), "upstream bytes retained", stored, "commits", display.Thousands(s.Commits),
			"events", display.Thousands(s.Events), "rejected", display.Thousands(s.Refused), "last error", s.LastError, "last error at", display.TimeText(s.Failed),
			"warnings", strings.Join(s.Warnings, "; "))
		if err != nil {
			return err
		}
		if err := printTableSnapshots(a, c.OutputFlag, s.Tables); err != nil {
			return err
		}
	}
	return nil
}

// withClient connects, runs call, and prints the confirmation.
func (c namedSource) withClient(a *command.App, done string, call func(*client.Client) error) error {
	return namedSubscription(c).withClient(a, done, call)
}

func (c *sourcesPauseCmd) Run(a *command.App) error {
	return c.withClient(a, "paused", func(s *client.Client) error { return s.PauseSource(a.Ctx, c.Name, c.Drain) })
}

func (c *sourcesResumeCmd) Run(a *command.App) error {
	if c.ConfirmExclusions {
		return c.withClient(a, "resumed", func(s *client.Client) error { return s.ConfirmSourceExclusions(a.Ctx, c.Name) })
	}
	return c.withClient(a, "resumed", func(s *client.Client) error {
		deadline := time.Now().Add(c.Timeout)
		err := s.ResumeSource(a.Ctx, c.Name, c.AcceptHistory)
		if err != nil || !c.AcceptHistory {
			return err
		}
		reason := c.awaitCapture(a, s, deadline)
		if reason != "" {
			a.Note("warning: %s may not be capturing changes yet (%s). Do not start the writers until "+
				"`gesta sources describe %[1]s` shows the state running and no reason", c.Name, reason)
		}
		return a.Ctx.Err()
	})
}

// awaitCapture waits while the source is connected but has no start position, which can outlast a request. The deadline
// applies only with an explicit --timeout. It returns why new changes may be missed, or "" if they are captured.
func (c *sourcesResumeCmd) awaitCapture(a *command.App, server *client.Client, deadline time.Time) string {
	for first := true; ; first = false {
		all, err := server.Sources(a.Ctx, c.Name)
		if err != nil {
			return err.Error()
		}
		i := slices.IndexFunc(all, func(s client.SourceStatus) bool { return s.State != "running" || s.Reason != "" })
		if i < 0 {
			return ""
		}
		if all[i].State != "running" || a.TimeoutGiven && time.Now().After(deadline) {
			return cmp.Or(all[i].Reason, all[i].State)
		}
		if first {
			a.Note("waiting for the start position of %s; open transactions in the database delay it", c.Name)
		}
		if err := retry.Sleep(a.Ctx, 200*time.Millisecond); err != nil {
			return all[i].Reason
		}
	}
}

func (c *sourcesResyncCmd) Run(a *command.App) error {
	return c.withClient(a, "started a resync of", func(s *client.Client) error { return s.ResyncSource(a.Ctx, c.Name) })
}
