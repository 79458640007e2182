package gestatest_test

import (
	"context"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
)

func write(t *testing.T, n *gesta.Node) error {
	_, err := n.Client().Append(t.Context(), client.Append{Topic: "orders", Key: "o-1", Expect: client.None(), Events: []client.Event{{Type: "OrderPlaced"}}})
	return err
}

// Each node has its own small data directory, which a later node can reopen.
func TestOpen(t *testing.T) {
	data := t.TempDir()
	in := func(o *gesta.Options) { o.Data = data }
	n := gestatest.Open(t, in)
	if err := write(t, n); err != nil {
		t.Fatal(err)
	}
	if err := write(t, gestatest.Open(t)); err != nil {
		t.Errorf("another test's node: %v", err)
	}
	if err := n.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	if err := write(t, gestatest.Open(t, in)); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("reopening the directory: %v", err)
	}
	var size int64
	err := filepath.WalkDir(data, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		size += info.Size()
		return err
	})
	if err != nil || size > 16<<20 {
		t.Errorf("the directory has %d bytes, %v", size, err)
	}
}

func BenchmarkOpen(b *testing.B) {
	for b.Loop() {
		if err := gestatest.Open(b).Close(context.Background()); err != nil {
			b.Fatal(err)
		}
	}
}
