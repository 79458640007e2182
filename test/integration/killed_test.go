//go:build unix

package integration

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Environment variables that make the test binary run as a killable node.
const (
	killedDir   = "GESTA_TEST_FOLDER"
	killedSink  = "GESTA_TEST_RECEIVER"
	killedTable = "GESTA_TEST_DATABASE"
)

// TestTableOfAKilledNode repeatedly kills a node, and sometimes its sink's database, during appends. The table must end
// up with each event of the log exactly once.
func TestTableOfAKilledNode(t *testing.T) {
	testkit.Chaos(t)
	if dir := os.Getenv(killedDir); dir != "" {
		appendUntilKilled(t, dir, os.Getenv(killedSink), os.Getenv(killedTable))
		return
	}
	for _, kind := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			db, dir := startDatabase(t, kind), t.TempDir()
			for round := range 4 {
				killWhileAppending(t, db, dir, round%2 == 1)
			}
			compareTable(t, startWithTables(t, dir), db)
		})
	}
}

// killWhileAppending runs a node that appends briefly, and kills it. If both is true, it kills the database first.
func killWhileAppending(t *testing.T, db *killableDatabase, dir string, both bool) {
	child := exec.Command(os.Args[0], "-test.run=^TestTableOfAKilledNode$", "-test.timeout=10m")
	child.Env = append(os.Environ(), "GOTMPDIR="+t.TempDir(), killedDir+"="+dir, killedSink+"="+db.sinkName(), killedTable+"="+db.url)
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(out, make([]byte, len(appendingMarker))); err != nil {
		t.Fatal(err)
	}
	<-time.After(time.Duration(300+testkit.Random.IntN(700)) * time.Millisecond)
	if both {
		db.Kill()
	}
	_ = child.Process.Kill()
	_, _ = io.Copy(io.Discard, out)
	_ = child.Wait()
	if both {
		if err := db.Start(); err != nil {
			t.Fatal(err)
		}
	}
}

// startWithTables starts a node with the database sinks in a given data directory.
func startWithTables(t *testing.T, dir string) *testcluster.Node {
	config := testcluster.DefaultConfig(t)
	config.Data = dir
	return start(t, config, databaseSinks())
}

const appendingMarker = "appending"

func appendUntilKilled(t *testing.T, dir, receiver, url string) {
	n := startWithTables(t, dir)
	applySubscription(t, n, "order-table", fmt.Sprintf(`{"topic":"orders","from":"start","to":{%q:{"url":%q,"table":"orders"}}}`, receiver, url))
	log := dial(t, n)
	put(t, log, "orders", "first")
	fmt.Print(appendingMarker)
	for i := 0; ; i++ {
		put(t, log, "orders", fmt.Sprint("k", i%7))
	}
}

// compareTable checks the table against the log.
func compareTable(t *testing.T, n *testcluster.Node, in *killableDatabase) {
	t.Helper()
	stream, err := dial(t, n).Read(testcluster.Context(t), &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "orders"}})
	if err != nil {
		t.Fatal(err)
	}
	var events []string
	for {
		r, err := stream.Recv()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range r.GetEvents() {
			events = append(events, fmt.Sprint(e.GetEvent().GetId(), " ", e.GetKey(), " ", e.GetRevision()))
		}
	}
	if err := n.Client().WaitForSubscription(testcluster.Context(t), "order-table", ""); err != nil {
		t.Fatal(err)
	}
	compare(t, "the table", rowsOf(t, in.open(t), "select o.id, o.key, revision from orders o"), events)
	t.Logf("%d events, each once", len(events))
}
