package builds

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	historyBytes       = 12 << 20
	slowBytesPerSecond = 100 << 10
)

// slowDisk makes a short history take as long to read as a large one. It counts the bytes that it delays.
type slowDisk struct {
	vfs.FS
	isSlow atomic.Bool
	read   atomic.Int64
}

type slowFile struct {
	vfs.File
	disk *slowDisk
}

func (d *slowDisk) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, ".seg") {
		return f, err
	}
	return slowFile{f, d}, nil
}

func (f slowFile) ReadAt(b []byte, offset int64) (int, error) {
	if f.disk.isSlow.Load() {
		f.disk.read.Add(int64(len(b)))
		<-time.After(time.Duration(len(b)) * time.Second / slowBytesPerSecond)
	}
	return f.File.ReadAt(b, offset)
}

// during returns the bytes that are read while an action runs on the slow disk.
func (d *slowDisk) during(action func()) int64 {
	d.isSlow.Store(true)
	action()
	d.isSlow.Store(false)
	<-time.After(20 * time.Second) // a delayed read holds a lock, which would stop the clock at a shutdown
	return d.read.Swap(0)
}

// restartOnSlowDisk restarts a node, which empties its memory, and lets its scrubber finish.
func restartOnSlowDisk(n *testcluster.Node) *slowDisk {
	d := &slowDisk{}
	n.Stop()
	n.WrapFS = func(fsys vfs.FS) vfs.FS {
		d.FS = fsys
		return d
	}
	n.Start()
	<-time.After(10 * time.Second)
	return d
}

func storeHistory(t *testing.T, n *testcluster.Node) {
	testkit.PlainSegments(t, "it counts the bytes that are read")
	db := n.Client()
	defer db.Close()
	data := fmt.Appendf(nil, `{"email":%q}`, strings.Repeat("a", 60<<10))
	for i := range historyBytes / len(data) {
		e := client.Event{Type: "Changed", ContentType: "application/json", Data: data}
		_, err := db.Append(t.Context(), client.Append{Topic: "user", Key: fmt.Sprint(i), Events: []client.Event{e}})
		must(t, err)
	}
}

func TestStartWaitsForTheFirstScanOnly(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		storeHistory(t, n)
		start := func() {
			p := newProgram(t, n.Addr(), usersV1)
			p.options.Timeout = time.Minute
			db, err := client.Start(t.Context(), p.options, p.service)
			must(t, err)
			must(t, db.Close())
		}
		if read := restartOnSlowDisk(n).during(start); read < 70*slowBytesPerSecond {
			t.Fatalf("the first start read %d bytes, want a scan that outlasts the client's timeout", read)
		}
		if read := restartOnSlowDisk(n).during(start); read > historyBytes/10 {
			t.Errorf("a start after a restart read %d bytes, want no scan", read)
		}
	})
}

func TestNodeContinuesTheScanOfAPeer(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		storeHistory(t, c.Node("n1"))
		c.Settle()
		slow := c.Node("n3")
		read := restartOnSlowDisk(slow).during(func() {
			first().start(t, c.Node("n1"))
			<-time.After(20 * time.Second)
			first().connect(t, slow).attach()
		})
		if read > historyBytes/3 {
			t.Errorf("the node read %d bytes, want it to use the result of a peer", read)
		}
	})
}
