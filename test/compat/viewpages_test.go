package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/test/testkit"
)

// notes is a data directory with a view, which two releases take turns to serve.
type notes struct {
	t    *testing.T
	data string
	// turn counts the calls of advance. Each leaves one more stream, which has notesPerStream rows.
	turn int
}

const notesPerStream = 40

func newNotes(t *testing.T, program string) (*notes, *process) {
	n := &notes{t: t, data: t.TempDir()}
	p := serve(t, program, n.data)
	const view = "{kind: view, name: notes, topic: notes, split: data, columns: {text: item}, indexes: [[text]]}"
	gesta(t, p.grpc, view, "apply", "-")
	n.advance(p)
	return n, p
}

func (n *notes) database() string {
	paths, err := filepath.Glob(filepath.Join(n.data, "views", "*.db"))
	if err != nil || len(paths) != 1 {
		n.t.Fatalf("got the databases %v, %v", paths, err)
	}
	return paths[0]
}

// wantStreams checks the rows of the view, and their number in its status.
func (n *notes) wantStreams(p *process, streams int) {
	t := n.t
	t.Helper()
	want := streams * notesPerStream
	got := gesta(t, p.grpc, "", "sql", "select count(distinct text) || ' notes' from notes", "-o", "json")
	if !strings.Contains(got, fmt.Sprintf(`"%d notes"`, want)) {
		t.Fatalf("in turn %d, got %s, want %d rows", n.turn, got, want)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	c := dial(t, p.grpc)
	until(t, ctx, "the status has the number of rows", func() bool { // release 0.5 may reuse an earlier count
		status, _, err := c.Views(ctx, "notes")
		return err == nil && status[0].Rows == uint64(want)
	})
}

func (n *notes) add(p *process, word string) {
	var items []string
	for i := range notesPerStream {
		items = append(items, fmt.Sprintf(`"%d %d %s"`, i*37%notesPerStream, n.turn, strings.Repeat(word, i+1)))
	}
	gesta(n.t, p.grpc, "", "append", fmt.Sprint("notes/", word, n.turn), "Set", "["+strings.Join(items, ",")+"]")
}

// advance adds a stream to keep, and one that is to be erased in the next turn.
func (n *notes) advance(p *process) {
	n.turn++
	n.add(p, "secret")
	n.add(p, "public")
	n.wantStreams(p, n.turn+1)
}

// erase erases what the previous turn has left for that.
func (n *notes) erase(p *process) {
	t := n.t
	key := fmt.Sprint("secret", n.turn)
	gesta(t, p.grpc, "", "erase", "notes/"+key, "--now", "--yes")
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	c := dial(t, p.grpc)
	until(t, ctx, "the erasure is complete", func() (complete bool) {
		for e, err := range c.Erasures(ctx, "notes", key) {
			complete = err == nil && e.State == "erased"
		}
		return complete
	})
	n.wantStreams(p, n.turn)
	for _, suffix := range []string{"", "-wal"} {
		content, err := os.ReadFile(n.database() + suffix)
		if err != nil || bytes.Contains(content, []byte("secretsecret")) {
			t.Fatalf("in turn %d, the file %q has erased data, or %v", n.turn, suffix, err)
		}
	}
}

// adoptSomePages leaves the files as a crash during the first scan of the pages does.
func (n *notes) adoptSomePages() {
	must(n.t, os.Remove(pages.SumsPath(n.database())))
	layer, err := pages.Open(vfs.OS(), n.database())
	must(n.t, err)
	file, err := vfs.OS().Open(n.database())
	must(n.t, err)
	must(n.t, errors.Join(layer.Adopt(file, layer.Pending()/2), layer.Close(), file.Close()))
}

// TestViewChecksumsSurviveRollback rolls back at each stage of the checksums, and upgrades again.
func TestViewChecksumsSurviveRollback(t *testing.T) {
	t.Parallel()
	stop, kill := (*process).stop, (*process).kill
	stages := map[string]struct {
		end     func(*process, *testing.T)
		prepare func(*notes)
		// stale is set if the checksums return, as after a power failure that loses their deletion.
		stale bool
		inCI  bool
	}{
		"being created":       {end: kill, prepare: func(n *notes) { must(n.t, os.Truncate(pages.SumsPath(n.database()), 0)) }},
		"incomplete":          {end: kill, prepare: (*notes).adoptSomePages, inCI: true},
		"complete":            {end: stop},
		"stale after a stop":  {end: stop, stale: true},
		"stale after a crash": {end: kill, stale: true, inCI: true},
	}
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		for name, stage := range stages {
			if stage.stale && r.hasBuilds() {
				continue // the release never deletes the checksums
			}
			t.Run(name, func(t *testing.T) {
				if !stage.inCI {
					testkit.Long(t, "starts four servers")
				}
				t.Parallel()
				n, p := newNotes(t, r.binary(t))
				stage.end(p, t)
				database := n.database()
				takeTurn := func(program string) {
					p := serve(t, program, n.data)
					n.erase(p)
					n.advance(p)
					stage.end(p, t)
				}
				takeTurn(current(t))
				if stage.prepare != nil {
					stage.prepare(n)
				}
				sums, err := os.ReadFile(pages.SumsPath(database))
				must(t, err)

				takeTurn(r.binary(t))
				if _, err := os.Stat(pages.SumsPath(database)); errors.Is(err, fs.ErrNotExist) == r.hasBuilds() {
					t.Errorf("the release must keep the checksums if and only if it maintains them: %v", err)
				}
				if stage.stale {
					must(t, os.WriteFile(pages.SumsPath(database), sums, 0o600))
				}
				takeTurn(current(t))
				if !stage.stale && n.database() != database {
					t.Error("the views were rebuilt")
				}
				if report, err := pages.Check(vfs.OS(), n.database()); err != nil || report.Corruption != nil || report.Pending > 0 {
					t.Errorf("the check reports %+v, %v", report, err)
				}
			})
		}
	})
}

func TestCheckReportsCorruptView(t *testing.T) {
	t.Parallel()
	n, p := newNotes(t, current(t))
	p.stop(t)
	check := func(want int) {
		t.Helper()
		r := execute(t, inProcess, nil, "", "check", n.data)
		if r.exit != want || strings.Contains(r.stdout, n.database()) != (want != 0) {
			t.Fatalf("got %+v, want the exit code %d", r, want)
		}
	}
	check(0)
	content, err := os.ReadFile(n.database())
	must(t, err)
	must(t, os.WriteFile(n.database(), bytes.ReplaceAll(content, []byte("secret"), []byte("public")), 0o600))
	check(1)
	p = serve(t, current(t), n.data)
	n.wantStreams(p, 2)
	p.stop(t)
	check(0)
}
