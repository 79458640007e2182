package localcache

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

func TestCorruptFileIsAMiss(t *testing.T) {
	c := &Cache{FS: vfs.OS(), Dir: filepath.Join(t.TempDir(), DirName), Logger: slog.Default()}
	c.Store("offset", 12345)
	var got int
	if !c.Load("offset", &got) || got != 12345 {
		t.Fatalf("loaded %d, want 12345", got)
	}
	path := filepath.Join(c.Dir, "offset")
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range intact {
		flipped := bytes.Clone(intact)
		flipped[i] ^= 1
		for _, content := range [][]byte{flipped, intact[:i]} {
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if c.Load("offset", &got) {
				t.Errorf("loaded %d from %q, want a miss", got, content)
			}
		}
	}
}
