package retention

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs"
)

// counting counts the bytes that are read from files.
type counting struct {
	vfs.FS
	read atomic.Int64
}

func (c *counting) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	return countingFile{f, c}, err
}

func (c *counting) Create(name string) (vfs.File, error) {
	f, err := c.FS.Create(name)
	return countingFile{f, c}, err
}

type countingFile struct {
	vfs.File
	c *counting
}

func (f countingFile) ReadAt(b []byte, at int64) (int, error) {
	f.c.read.Add(int64(len(b)))
	return f.File.ReadAt(b, at)
}

// TestManySparesAreNotRead has 500 states stand behind the one that an entity is loaded from: to find it, few of them are read.
func TestManySparesAreNotRead(t *testing.T) {
	const states, spares, size = 700, 500, 2000
	x := closedLone(t, smallLimits())
	disk := &counting{FS: x.o.FS}
	x.o.FS = disk
	x.open()
	for i := range states {
		x.put("orders", "a", fmt.Sprint(i), 10, &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: make([]byte, size)}})
	}
	x.settle()
	if err := x.s.Close(); err != nil { // what was written last is in memory
		t.Fatal(err)
	}
	x.open()
	all, err := x.s.Portions()
	if err != nil {
		t.Fatal(err)
	}
	mode := &shard.Replacing{States: event.States{Type: "order", Versions: []uint32{3}}, Spares: spares}
	var found shard.Selection
	before := disk.read.Load()
	if err := x.s.Replaced(t.Context(), all[len(all)-2].Segment, func(_, _ []byte) *shard.Replacing { return mode }, &found); err != nil {
		t.Fatal(err)
	}
	if n := found.Len(); n != states-spares-1 {
		t.Errorf("%d events are found", n)
	}
	if read := disk.read.Load() - before; read > spares*size/2 {
		t.Errorf("%d bytes are read, of %d states of %d", read, spares, size)
	}
}
