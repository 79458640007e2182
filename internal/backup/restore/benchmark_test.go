package restore_test

import (
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

var benchmarkMiB = flag.Int("restore.mib", 1024, "size of the log in BenchmarkRestore")

// BenchmarkRestore measures a restore from a directory until the node is ready, and a plain copy of the restored
// segments with an fsync of each. of-copy is the ratio of their speeds.
func BenchmarkRestore(b *testing.B) {
	backupDir := b.TempDir()
	fillBackup(b, backupDir, *benchmarkMiB<<20)
	repo, err := repository.Open(b.Context(), repository.Options{Store: objects.NewDirectory(vfs.OS(), backupDir)})
	check(b, err)
	var restoring, starting, copying time.Duration
	var bytes int64
	for b.Loop() {
		dir, began := b.TempDir(), time.Now()
		data := filepath.Join(dir, "data")
		p, err := restore.Prepare(b.Context(), repo, restore.Request{FS: vfs.OS(), Dir: data})
		check(b, err)
		_, err = p.Run(b.Context(), nil)
		check(b, err)
		restored := time.Now()
		n := startOnDisk(b, data)
		restoring, starting = restoring+restored.Sub(began), starting+time.Since(restored)
		n.Stop()
		began = time.Now()
		bytes += copySegments(b, data, dir)
		copying += time.Since(began)
		check(b, os.RemoveAll(dir))
	}
	gib := float64(bytes) / (1 << 30)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(restoring.Seconds()/gib, "restore-s/GiB")
	b.ReportMetric(starting.Seconds()/gib, "start-s/GiB")
	b.ReportMetric(copying.Seconds()/gib, "copy-s/GiB")
	b.ReportMetric(copying.Seconds()/(restoring+starting).Seconds(), "of-copy")
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// startOnDisk starts a node with the default limits and real syncs.
func startOnDisk(b *testing.B, dir string) *testcluster.Node {
	n := testcluster.NewNode(b, testcluster.DefaultConfig(b), node.WithFS(vfs.OS()))
	n.Config.Data = dir
	n.Config.Limits = limits.Default()
	n.Start()
	return n
}

// fillBackup backs up a log of about the given size. It has events of 1 KiB, half of which is random, in streams of ten.
func fillBackup(b *testing.B, backupDir string, bytes int) {
	dir := b.TempDir()
	n := startOnDisk(b, dir)
	token, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	check(b, err)
	c, err := client.New(client.Options{Addrs: []string{n.Addr()}, Timeout: 10 * time.Minute, Token: string(token[:len(token)-1])})
	check(b, err)
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 256)
	for written := 0; written < bytes; {
		streams := make([]client.Append, 50)
		for i := range streams {
			streams[i] = client.Append{Topic: "orders", Key: fmt.Sprint("o-", written)}
			for range 10 {
				_, _ = random.Read(noise) // never fails
				data := fmt.Appendf(nil, `{"id":%q,"note":"%400d"}`, hex.EncodeToString(noise), written)
				streams[i].Events, written = append(streams[i].Events, client.Event{Type: "OrderChanged", Data: data}), written+1<<10
			}
		}
		_, err := c.Commit(b.Context(), streams)
		check(b, err)
	}
	_, _, err = c.Apply(b.Context(), []client.Declarations{{Name: "backup.yaml", Text: fmt.Appendf(nil, "kind: backup\nname: b\nevery: 1s\nto: {directory: %q}\n", backupDir)}})
	check(b, err)
	_, err = c.CreateRestorePoint(b.Context(), "", "filled")
	check(b, err)
	check(b, c.Close())
	n.Stop()
	check(b, os.RemoveAll(dir))
}

// copySegments copies the segment files under from into the directory to, and returns their size.
func copySegments(b *testing.B, from, to string) (bytes int64) {
	buffer := make([]byte, 1<<20)
	check(b, filepath.WalkDir(filepath.Join(from, "shards"), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".seg" {
			return err
		}
		in, err := os.Open(path)
		check(b, err)
		defer in.Close()
		out, err := os.Create(filepath.Join(to, filepath.Base(path)))
		check(b, err)
		defer out.Close()
		// Hide the files' types, so that the file system cannot share their blocks instead of copying them.
		n, err := io.CopyBuffer(struct{ io.Writer }{out}, struct{ io.Reader }{in}, buffer)
		check(b, err)
		bytes += n
		return out.Sync()
	}))
	return bytes
}
