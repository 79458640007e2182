package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/client"
)

type sourcesCmd struct {
	List     sourcesListCmd     `cmd:"" name:"list" help:"List sources with their state and replication lag."`
	Describe sourcesDescribeCmd `cmd:"" name:"describe" help:"Show a source's upstream position, its errors, and why it is stalled."`
	Pause    sourcesPauseCmd    `cmd:"" name:"pause" help:"Pause ingestion from a source."`
	Resume   sourcesResumeCmd   `cmd:"" name:"resume" help:"Resume a paused source, or retry a failing one immediately."`
	Resync   sourcesResyncCmd   `cmd:"" name:"resync" help:"Resync a source by taking a new (ad hoc) snapshot of all its upstream tables."`
}

type sourcesListCmd struct {
	remote `embed:""`
	output `embed:""`
}

// namedSource provides the connection flags and the name argument of the commands for one source.
type namedSource struct {
	remote `embed:""`
	Name   string `arg:"" name:"name" help:"Source name."`
}

type sourcesDescribeCmd struct {
	output      `embed:""`
	namedSource `embed:""`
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

func (c *sourcesListCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Sources(a.ctx, "")
	if err != nil {
		return err
	}
	l := newListing(a, c.output, 0, "sources", column{title: "source", min: 12}, column{title: "shard", right: true}, column{title: "state"},
		column{title: "phase"}, column{title: "read", right: true}, column{title: "lag", right: true}, column{title: "events", right: true},
		column{title: "reason"})
	for _, s := range all {
		reason, _, _ := strings.Cut(cmp.Or(s.Reason, snapshotSummary(s.Tables)), "\n")
		more, err := l.add(s, s.Source, number(uint64(s.Shard)), s.State, s.Phase, rowsRead(&s), sourceLag(&s), thousands(s.Events), reason)
		if !more || err != nil {
			return err
		}
	}
	return l.end("", "no sources found; create one with \"gesta apply FILE\"")
}

// rowsRead formats the progress of an initial snapshot or resync. It returns "" if none is in progress.
func rowsRead(s *client.SourceStatus) string {
	switch {
	case s.Phase != "reading" || s.RowsRead == 0:
		return ""
	case s.RowsTotal == 0:
		return thousands(s.RowsRead)
	}
	return fmt.Sprintf("%d %%", min(100*s.RowsRead/s.RowsTotal, 99))
}

func sourceLag(s *client.SourceStatus) string { return fmt.Sprintf("%.1f s", s.LagSeconds) }

func (c *sourcesDescribeCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Sources(a.ctx, c.Name)
	if err != nil {
		return err
	}
	if c.json() {
		return a.printJSON(all)
	}
	for _, s := range all {
		total := "unknown"
		if s.RowsTotal > 0 {
			total = thousands(s.RowsTotal)
		}
		stored := thousands(s.HeldBytes)
		if s.State == "paused" {
			stored = "unknown" // a paused source does not query its upstream
		}
		err := a.printDetails(c.output, "source", s.Source, "shard", number(uint64(s.Shard)), "state", s.State, "reason", s.Reason, "phase", s.Phase,
			"rows read", thousands(s.RowsRead), "rows total", total, "position", s.Position, "lag", sourceLag(&s),
			"lag bytes", thousands(s.LagBytes), "upstream bytes retained", stored, "commits", thousands(s.Commits),
			"events", thousands(s.Events), "rejected", thousands(s.Refused), "last error", s.LastError, "last error at", timeText(s.Failed),
			"warnings", strings.Join(s.Warnings, "; "))
		if err != nil {
			return err
		}
		if err := a.printTableSnapshots(c.output, s.Tables); err != nil {
			return err
		}
	}
	return nil
}

// withClient connects, runs call, and prints the confirmation.
func (c namedSource) withClient(a *app, done string, call func(*client.Client) error) error {
	return namedSubscription(c).withClient(a, done, call)
}

func (c *sourcesPauseCmd) Run(a *app) error {
	return c.withClient(a, "paused", func(s *client.Client) error { return s.PauseSource(a.ctx, c.Name, c.Drain) })
}

func (c *sourcesResumeCmd) Run(a *app) error {
	if c.ConfirmExclusions {
		return c.withClient(a, "resumed", func(s *client.Client) error { return s.ConfirmSourceExclusions(a.ctx, c.Name) })
	}
	return c.withClient(a, "resumed", func(s *client.Client) error { return s.ResumeSource(a.ctx, c.Name, c.AcceptHistory) })
}

func (c *sourcesResyncCmd) Run(a *app) error {
	return c.withClient(a, "started a resync of", func(s *client.Client) error { return s.ResyncSource(a.ctx, c.Name) })
}
