package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

var packableSegments = node.WithShards(func(o *shard.Options) { o.Limits.SegmentBytes = 128 << 10 })

// fillSegments appends compressible events for a number of packableSegments, a tenth of a second apart.
func fillSegments(t *testing.T, db *client.Client, segments int) {
	t.Helper()
	for i := range 4*segments + 1 {
		e := client.Event{Type: "Filled", Data: fmt.Appendf(nil, `"%32768d"`, i)}
		_, err := db.Append(testcluster.Context(t), client.Append{Topic: "filler", Key: "f", Events: []client.Event{e}})
		noError(t, err)
		<-time.After(100 * time.Millisecond)
	}
}

func hasPackedSegment(n *testcluster.Node) bool {
	s := n.Host().Local(1)
	return s != nil && slices.ContainsFunc(s.Segments(), func(s seglog.Segment) bool { return s.Packed })
}

func TestCompressionDefault(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2")
		c.Options = append(c.Options, packableSegments)
		c.Start()
		fillSegments(t, c.Client(), 1)
		restartAfter := func(days time.Duration) {
			c.Stop()
			<-time.After(days * 24 * time.Hour)
			c.Start()
			c.Settle()
			fillSegments(t, c.Client(), 1)
		}
		restartAfter(6)
		if hasPackedSegment(c.Node("n1")) {
			t.Fatal("a segment is packed after six days, want seven")
		}
		restartAfter(2)
		c.Await("both nodes pack", func() bool { return hasPackedSegment(c.Node("n1")) && hasPackedSegment(c.Node("n2")) })
	})
}

func TestCompressAfterSetting(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t, packableSegments)
		fillSegments(t, n.Client(), 1)
		n.Stop()
		<-time.After(30 * 24 * time.Hour)
		n.Config.CompressAfter = "never"
		n.Start()
		<-time.After(90 * time.Second)
		if hasPackedSegment(n) {
			t.Fatal("a segment is packed despite compress_after: never")
		}
		n.Stop()
		for _, invalid := range []string{"", "0", "0s", "-1h", "7", "soon"} {
			n.Config.CompressAfter = invalid
			if err := n.Config.Validate(); errs.CodeOf(err) != errs.Invalid {
				t.Errorf("compress_after %q: %v", invalid, err)
			}
		}
		n.Config.CompressAfter = "7d"
		n.Start()
		n.Await("the segment is packed", func() bool { return hasPackedSegment(n) })
		status, err := n.Client().Status(testcluster.Context(t))
		noError(t, err)
		if s := status.Shards[0]; s.LogBytes < 160<<10 || s.LogDiskBytes > s.LogBytes/2 {
			t.Errorf("the log has %d bytes, and %d on disk", s.LogBytes, s.LogDiskBytes)
		}
	})
}

// Replicas with packed and plain files repair and replace each other, and erase the same events.
func TestMixedCompression(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Options = append(c.Options, packableSegments)
		for name, age := range map[string]string{"n1": "1ms", "n2": "1ms", "n3": "never"} {
			c.Node(name).Config.CompressAfter = age
		}
		c.Start()
		db := c.Client("n1")
		ann := client.Event{Type: "Registered", Data: []byte(`"` + personalData + `"`)}
		_, err := db.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{ann}})
		noError(t, err)
		fillSegments(t, db, 8)
		c.Await("two nodes pack", func() bool { return hasPackedSegment(c.Node("n1")) && hasPackedSegment(c.Node("n2")) })
		if hasPackedSegment(c.Node("n3")) {
			t.Error("n3 has packed a segment")
		}

		// Opening the log finds a corrupt header, and only the scrubber finds a corrupt frame.
		segments, data := c.Host("n2").Local(1).Segments(), c.Node("n2").Config.Data
		files := seglog.Options{FS: vfs.OS(), Dir: filepath.Join(data, "shards", "0001"), Shard: 1}
		c.Crash("n2")
		for i, s := range segments[1:3] {
			path := filepath.Join(files.Dir, s.Name)
			content, err := os.ReadFile(path)
			noError(t, err)
			content[[]int{20, len(content) - 4*16}[i]] ^= 1
			noError(t, os.WriteFile(path, content, 0o600))
			report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: data})
			noError(t, err)
			if !s.Packed || !slices.ContainsFunc(report.Findings, func(f inspect.Finding) bool { return f.File == path }) {
				t.Fatalf("the findings for %+v are %+v", s, report.Findings)
			}
		}
		c.Launch("n2")
		for _, s := range segments[1:3] {
			c.Await("the segment is repaired", func() bool {
				repaired, err := seglog.VerifySealed(files, s.First, s.Name, nil)
				return err == nil && repaired.Digest == s.Digest
			})
		}

		c.Stop("n3")
		c.joining("n4", "n1").Config.CompressAfter = "1ms"
		c.Start("n4")
		c.Await("n3 is removed", func() bool { return db.RemoveNode(testcluster.Context(t), "n3") == nil })
		c.AwaitVoters(1, "n1", "n2", "n4")
		if got := c.Host("n4").Local(1).Segments()[0]; !got.Packed || got.Digest != segments[0].Digest {
			t.Errorf("n4 has %+v, want %+v", got, segments[0])
		}

		c.awaitDataOnDisk(true, "n1", "n2", "n4")
		_, err = db.Erase(testcluster.Context(t), "customers", []string{"c-1"}, client.EraseOptions{Now: true})
		noError(t, err)
		c.Await("the receipt is complete", func() bool { return receipt(t, db).State == "erased" })
		for _, n := range c.Running() {
			if found := filesWith(t, n.Config.Data, personalData); len(found) > 0 {
				t.Errorf("the erased data is in %q", found)
			}
		}
	})
}
