package retention

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// countingFS counts the bytes read from files.
type countingFS struct {
	vfs.FS
	read atomic.Int64
}

func (c *countingFS) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	return countingFile{f, c}, err
}

func (c *countingFS) Create(name string) (vfs.File, error) {
	f, err := c.FS.Create(name)
	return countingFile{f, c}, err
}

type countingFile struct {
	vfs.File
	c *countingFS
}

func (f countingFile) ReadAt(b []byte, at int64) (int, error) {
	f.c.read.Add(int64(len(b)))
	return f.File.ReadAt(b, at)
}

// TestManySparesAreNotRead checks that finding a base snapshot with 500 newer spares reads only a few of them.
func TestManySparesAreNotRead(t *testing.T) {
	testkit.PlainSegments(t, "it counts the bytes that are read, and packing reads them all")
	const states, spares, size = 700, 500, 2000
	x := newClosedFixture(t, smallLimits())
	disk := &countingFS{FS: x.o.FS}
	x.o.FS = disk
	x.open()
	for i := range states {
		x.put("orders", "a", fmt.Sprint(i), 10, &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: make([]byte, size)}})
	}
	x.settle()
	if err := x.s.Close(); err != nil { // drop the in-memory tail
		t.Fatal(err)
	}
	x.open()
	all, err := x.s.SegmentStats()
	if err != nil {
		t.Fatal(err)
	}
	mode := &shard.CompactionMode{States: event.SnapshotSelector{Type: "order", Versions: []uint32{3}}, Spares: spares}
	var found shard.Selection
	before := disk.read.Load()
	if err := x.s.SelectSuperseded(t.Context(), all[len(all)-2].Segment, []string{"orders"}, func(_, _ []byte) *shard.CompactionMode { return mode }, &found); err != nil {
		t.Fatal(err)
	}
	if n := found.Len(); n != states-spares-1 {
		t.Errorf("%d events are found", n)
	}
	if read := disk.read.Load() - before; read > spares*size/2 {
		t.Errorf("%d bytes are read, of %d states of %d", read, spares, size)
	}
}
