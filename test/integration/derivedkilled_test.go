//go:build unix

package integration

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestDerivedTopicOfAKilledNode repeatedly kills a node that is appending and deriving events. The derived topic must
// end up with each expected event exactly once, in order.
func TestDerivedTopicOfAKilledNode(t *testing.T) {
	testkit.Chaos(t)
	if dir := os.Getenv(killedDir); dir != "" {
		n := start(t, testConfig(t, dir))
		if err := applyText(t, n, largeItems); err != nil {
			t.Fatal(err)
		}
		// On a slow machine, the workers may append nothing before the node is killed.
		first := client.Event{Type: "OrderPlaced", Data: []byte(`{"items":[{"sku":"a","price":51,"n":1}]}`)}
		if _, err := clientOf(t, n).Append(testContext(t), client.Append{Topic: "orders", Key: "first", Events: []client.Event{first}}); err != nil {
			t.Fatal(err)
		}
		fmt.Print(appendingMarker)
		for worker := range 3 {
			go placeOrders(t.Context(), clientOf(t, n), worker)
		}
		select {} // wait to be killed
	}
	dir := t.TempDir()
	for range 3 {
		child := exec.Command(os.Args[0], "-test.run=^TestDerivedTopicOfAKilledNode$", "-test.timeout=10m")
		child.Env = append(os.Environ(), killedDir+"="+dir)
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
		<-time.After(time.Duration(200+testkit.Random.IntN(500)) * time.Millisecond)
		_ = child.Process.Kill()
		_, _ = io.Copy(io.Discard, out)
		_ = child.Wait()
	}
	compareItems(t, clientOf(t, start(t, testConfig(t, dir))))
}
