package cli

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/node"
)

type checkCmd struct {
	output `embed:""`

	Dir string `arg:"" name:"dir" help:"Data directory of a stopped server, or a backup of one."`
}

// Help returns the detailed help for gesta check.
func (checkCmd) Help() string {
	return `Verifies every checksum, offset and revision, and the index, without modifying anything. Corruption is reported by file and offset,
and the exit code is 1. A final batch that was torn by a power failure is also reported, but is not corruption: the server truncates
it at the next start.`
}

func (c *checkCmd) Run(a *app) error {
	unknown := node.CheckIdentity(vfs.OS(), c.Dir)
	if errs.CodeOf(unknown) == errs.Unsupported {
		return unknown // a newer format is not corruption
	}
	p := startProgress(a.Env, "checking", "MiB")
	read := map[uint32]int64{}
	var total int64
	report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: c.Dir, Progress: func(shard uint32, bytes int64) {
		total += bytes - read[shard]
		read[shard] = bytes
		p.set(total>>20, -1)
	}})
	elapsed := p.finish()
	if err != nil {
		return err
	}
	if unknown != nil {
		e := errs.As(unknown)
		report.Findings = append(report.Findings, inspect.Finding{File: e.Details["file"], Message: e.Message})
	}
	if err := c.print(a, &report); err != nil {
		return err
	}
	if report.Sound() {
		a.note("no corruption found in %s; %s", c.Dir, secondsText(elapsed))
		return nil
	}
	return errs.New(errs.Corrupt, "%s is corrupt in %s", c.Dir, count(uint64(corruptionCount(&report)), "place"))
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

func (c *checkCmd) print(a *app, r *inspect.Report) error {
	if c.json() {
		return a.printJSON(r)
	}
	t := newTable(a.Out, c.width(a.Env), column{title: "shard", right: true}, column{title: "segments", right: true}, column{title: "sealed", right: true},
		column{title: "events", right: true}, column{title: "streams", right: true}, column{title: "offsets", right: true}, column{title: "indexed", right: true}, column{title: "bytes", right: true})
	for _, s := range r.Shards {
		offsets := fmt.Sprintf("%d to %d", s.FirstOffset, s.LastOffset)
		if err := t.row(number(uint64(s.Number)), number(uint64(s.Segments)), number(uint64(s.Sealed)), thousands(s.Events),
			thousands(uint64(s.Streams)), offsets, thousands(s.Indexed), bytesText(uint64(s.Bytes))); err != nil {
			return err
		}
	}
	if err := t.flush(); err != nil {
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
	return visible(fmt.Sprintf("%s: %s at %d: %s", kind, f.File, f.Offset, f.Message))
}
