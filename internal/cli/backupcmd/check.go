package backupcmd

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/inspect"
)

// CheckCmd is "gesta check".
type CheckCmd struct {
	command.OutputFlag `embed:""`

	Dir string `arg:"" name:"dir" help:"Data directory of a stopped server, or a backup of one."`
}

// Help returns the detailed help for gesta check.
func (CheckCmd) Help() string {
	return `Verifies every checksum, offset and revision, the index and the views, without modifying anything. Corruption is reported by file
and offset, and the exit code is 1. A final batch that was torn by a power failure is also reported, but is not corruption: the
server truncates it at the next start.`
}

// Run executes the command.
func (c *CheckCmd) Run(a *command.App) error {
	unknown := datadir.CheckIdentity(vfs.OS(), c.Dir)
	if errs.CodeOf(unknown) == errs.Unsupported {
		return unknown // a newer format is not corruption
	}
	p := command.StartProgress(a.Env, "checking", "MiB")
	read := map[uint32]int64{}
	var total int64
	report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: c.Dir, Progress: func(shard uint32, bytes int64) {
		total += bytes - read[shard]
		read[shard] = bytes
		p.Set(total>>20, -1)
	}})
	elapsed := p.Finish()
	if err != nil {
		return err
	}
	if err := checkViews(a, &report); err != nil {
		return err
	}
	if unknown != nil {
		e := errs.As(unknown)
		report.Findings = append(report.Findings, inspect.Finding{File: e.Details["file"], Message: e.Message})
	}
	if err := c.print(a, &report); err != nil {
		return err
	}
	if report.Intact() {
		a.Note("no corruption found in %s; %s", c.Dir, display.SecondsText(elapsed))
		return nil
	}
	return errs.New(errs.Corrupt, "%s is corrupt in %s", c.Dir, display.Count(uint64(corruptionCount(&report)), "place"))
}

// corruptionCount returns the number of findings that are corruption.
func corruptionCount(r *inspect.Report) int {
	n := 0
	for _, f := range r.Findings {
		if !f.Doubtful {
			n++
		}
	}
	return n
}

func (c *CheckCmd) print(a *command.App, r *inspect.Report) error {
	if c.JSON() {
		return a.PrintJSON(r)
	}
	t := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "shard", Right: true}, display.Column{Title: "segments", Right: true}, display.Column{Title: "sealed", Right: true},
		display.Column{Title: "events", Right: true}, display.Column{Title: "streams", Right: true}, display.Column{Title: "offsets", Right: true}, display.Column{Title: "indexed", Right: true}, display.Column{Title: "bytes", Right: true})
	for _, s := range r.Shards {
		offsets := fmt.Sprintf("%d to %d", s.FirstOffset, s.LastOffset)
		if err := t.Row(display.Number(uint64(s.Number)), display.Number(uint64(s.Segments)), display.Number(uint64(s.Sealed)), display.Thousands(s.Events),
			display.Thousands(uint64(s.Streams)), offsets, display.Thousands(s.Indexed), display.BytesText(uint64(s.Bytes))); err != nil {
			return err
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, f := range r.Findings {
		if _, err := fmt.Fprintln(a.Out, findingText(f)); err != nil {
			return err
		}
	}
	return nil
}

// findingText describes one finding of gesta check.
func findingText(f inspect.Finding) string {
	kind := "corruption"
	if f.Doubtful {
		kind = "possibly torn final batch"
	}
	return display.EscapeForTerminal(fmt.Sprintf("%s: %s at %d: %s", kind, f.File, f.Offset, f.Message))
}
