package crashfs

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// model is a file as plain bytes: its current contents, and the values that each byte may have after a crash.
type model struct {
	now      []byte
	synced   []byte
	possible map[int][]byte // possible on-disk values other than the synced one
	dirty    map[int]bool   // pages that the next sync writes
}

func (m *model) write(b []byte, off int) {
	if need := off + len(b) - len(m.now); need > 0 {
		m.now = append(m.now, make([]byte, need)...)
	}
	copy(m.now[off:], b)
	for i, c := range b {
		m.possible[off+i] = append(m.possible[off+i], c)
		m.dirty[(off+i)/pageBytes] = true
	}
}

func (m *model) sync() {
	for page := range m.dirty {
		from, to := page*pageBytes, min((page+1)*pageBytes, len(m.now))
		if need := to - len(m.synced); need > 0 {
			m.synced = append(m.synced, make([]byte, need)...)
		}
		copy(m.synced[from:to], m.now[from:to])
		for i := from; i < to; i++ {
			delete(m.possible, i)
		}
	}
	clear(m.dirty)
}

func (m *model) crash(found []byte) {
	m.now, m.synced = found, slices.Clone(found)
	clear(m.possible)
	clear(m.dirty)
}

// Reads return the written data. After a crash, each byte has the value from the last sync of its page or from a later
// write.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := New(rapid.Uint64().Draw(t, "seed"))
		f, err := d.Create("a")
		if err != nil {
			t.Fatal(err)
		}
		if err := d.SyncDir("."); err != nil {
			t.Fatal(err)
		}
		m := &model{possible: map[int][]byte{}, dirty: map[int]bool{}}
		steps := rapid.IntRange(1, 30).Draw(t, "steps")
		for range steps {
			switch rapid.SampledFrom([]string{"write", "write", "write", "zeros", "sync", "sync", "fail", "kill", "crash"}).Draw(t, "op") {
			case "write":
				b := slices.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, rapid.IntRange(1, 6000).Draw(t, "len"))
				step(t, f, m, b, rapid.IntRange(0, 20000).Draw(t, "off"))
			case "zeros":
				step(t, f, m, make([]byte, rapid.IntRange(1, 9000).Draw(t, "len")), rapid.IntRange(0, 20000).Draw(t, "off"))
			case "sync":
				if err := f.SyncData(); err != nil {
					t.Fatal(err)
				}
				m.sync()
			case "fail":
				f.(*file).FailSync()
				clear(m.dirty)
			case "kill":
				d = d.CrashKeepAll()
				if f, err = d.Open("a"); err != nil {
					t.Fatal(err)
				}
			case "crash":
				d = d.Crash()
				if f, err = d.Open("a"); err != nil {
					t.Fatal(err)
				}
				m.crash(allowed(t, d, m))
			}
			if got, err := d.Bytes("a"); err != nil || string(got) != string(m.now) {
				t.Fatalf("reads other bytes than were written (%d, want %d): %v", len(got), len(m.now), err)
			}
		}
	})
}

func step(t *rapid.T, f interface {
	WriteAt([]byte, int64) (int, error)
}, m *model, b []byte, off int) {
	if _, err := f.WriteAt(b, int64(off)); err != nil {
		t.Fatal(err)
	}
	m.write(b, off)
}

// allowed checks and returns the file's bytes after a crash.
func allowed(t *rapid.T, d *FS, m *model) []byte {
	found, err := d.Bytes("a")
	if err != nil {
		t.Fatal(err)
	}
	if len(found) < len(m.synced) {
		t.Fatalf("%d bytes left of %d synced", len(found), len(m.synced))
	}
	for i, c := range found {
		old := byte(0)
		if i < len(m.synced) {
			old = m.synced[i]
		}
		if c != old && !slices.Contains(m.possible[i], c) {
			t.Fatalf("byte %d is %d: neither synced nor written", i, c)
		}
	}
	return found
}
