//go:build linux

package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

const largeSource = `kind: source
name: large
topic: large
postgres:
  url: %s
  tables: [public.large]
`

// maxGrowth is the memory that a large transaction may add to an idle node's usage.
const maxGrowth = 256 << 20

// TestLargeTransactionsAndRows checks that replication continues after a transaction that is too large for one commit
// and a row that is too large for one event.
func TestLargeTransactionsAndRows(t *testing.T) {
	testkit.Chaos(t)
	w := &testbed{t: t, from: database(t, "wal_level=logical")}
	run(t, w.from, "create table large(id bigint primary key, note text); insert into large values (-1, 'first')")
	w.start(1)
	w.apply(fmt.Sprintf(largeSource, w.from.URL))
	c, err := client.New(client.Options{Addrs: w.nodes.Addrs()})
	must(t, err)
	defer c.Close()
	awaitEvent := func(where string) *client.Recorded {
		t.Helper()
		events := c.Read(t.Context(), client.TopicScope("large"), client.ReadOptions{Where: where, Follow: true})
		defer events.Close()
		e, err := events.Next()
		must(t, err)
		return client.Clone(e)
	}
	awaitEvent("data.key.id == -1")
	awaitStreaming(t, c, "large") // a row that is inserted during the snapshot can have two events
	rest := memory(t, "VmRSS")

	run(t, w.from, fmt.Sprintf("insert into large select n, repeat('x', 100) from generate_series(1, %d) n", *rows))
	run(t, w.from, "insert into large values (0, 'behind them')")
	awaitEvent("data.key.id == 0")
	if peak := memory(t, "VmHWM"); peak > rest+maxGrowth {
		t.Errorf("memory grew from %d MiB to %d MiB", rest>>20, peak>>20)
	} else {
		t.Logf("idle %d MiB, peak %d MiB", rest>>20, peak>>20)
	}
	run(t, w.from, "insert into large values (-2, repeat('x', 20 << 20)); insert into large values (-3, 'last')")
	last := awaitEvent("data.key.id == -3")
	refused := awaitEvent("type == 'gesta.refused'")
	if refused.Offset >= last.Offset || refused.Key != "-2" {
		t.Errorf("the large row is %+v", refused)
	}
	topic, err := c.Topic(t.Context(), "large")
	must(t, err)
	if want := uint64(*rows + 4); topic.Events != want {
		t.Errorf("there are %d events, not %d", topic.Events, want)
	}
}

// awaitStreaming waits until a source has finished its snapshot.
func awaitStreaming(t *testing.T, c *client.Client, source string) {
	t.Helper()
	for deadline := time.Now().Add(settleTimeout); ; pause(t.Context(), 20*time.Millisecond) {
		all, err := c.Sources(t.Context(), source)
		if len(all) == 1 && all[0].Phase == "streaming" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("source %s is not streaming: %+v, %v", source, all, err)
		}
	}
}

// memory returns a field of the only node's /proc status, such as VmRSS, in bytes.
func memory(t *testing.T, field string) (bytes int) {
	t.Helper()
	all, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range all {
		text, _ := os.ReadFile(file) // the process may have exited
		if !strings.Contains(string(text), fmt.Sprintf("\nPPid:\t%d\n", os.Getpid())) {
			continue
		}
		command, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		if _, value, found := strings.Cut(string(text), "\n"+field+":"); found && strings.Contains(string(command), "\x00serve\x00") {
			n, err := strconv.Atoi(strings.Fields(value)[0])
			must(t, err)
			return n << 10
		}
	}
	t.Fatal("there is no node")
	return 0
}
