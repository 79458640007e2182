package shard

import (
	"context"
	"io/fs"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// scrubbedFS adds modification times to a simulated disk, and records the files that are opened.
type scrubbedFS struct {
	vfs.FS
	edits  map[string]int64
	opened map[string]bool
}

type editedInfo struct {
	fs.FileInfo
	edits int64
}

func (i editedInfo) ModTime() time.Time { return time.Unix(1+i.edits, 0) }

func (f scrubbedFS) Stat(name string) (fs.FileInfo, error) {
	info, err := f.FS.Stat(name)
	return editedInfo{info, f.edits[filepath.Base(name)]}, err
}

func (f scrubbedFS) Open(name string) (vfs.File, error) {
	f.opened[name] = true
	return f.FS.Open(name)
}

func TestScrubResumesAfterARestart(t *testing.T) {
	g := newGroup(t, 1)
	g.fill(6)
	m := g.members[0]
	o := g.scrub(m).ScrubOptions
	disk := scrubbedFS{o.FS, map[string]int64{}, map[string]bool{}}
	o.FS, o.Peers, o.Interval = disk, nil, time.Hour
	o.Cache = &localcache.Cache{FS: vfs.OS(), Dir: t.TempDir(), Logger: o.Logger}
	sealed := 0
	for _, s := range m.s.Segments() {
		if s.Sealed {
			sealed++
		}
	}
	synctest.Test(t, func(t *testing.T) {
		// expect runs a new scrubber until it is idle, or reads more than limit files.
		expect := func(limit, want int) (corruption error) {
			t.Helper()
			clear(disk.opened)
			ctx, cancel := context.WithCancel(t.Context())
			o.Limiter = func(context.Context, int) error {
				if len(disk.opened) > limit {
					cancel()
				}
				return ctx.Err()
			}
			b := NewScrubber(o, m.s)
			go b.Run(ctx)
			synctest.Wait()
			cancel()
			synctest.Wait()
			if len(disk.opened) != want {
				t.Fatalf("opened %d files, want %d", len(disk.opened), want)
			}
			return b.Corruption()
		}
		expect(2, 3)
		expect(sealed, sealed-2)
		expect(sealed, 0)
		<-time.After(o.Interval)
		expect(sealed, sealed)
		disk.edits[g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes / 2 }).Name]++
		if expect(sealed, 1) == nil || expect(sealed, sealed) == nil {
			t.Error("got no corruption, want it reported after each restart")
		}
	})
}
