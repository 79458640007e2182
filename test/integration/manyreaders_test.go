package integration

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Following readers that occupy all streams of a connection do not block its writes.
func TestManyReadersDoNotBlockWrites(t *testing.T) {
	testkit.Slow(t, "opens thousands of streams")
	const maxStreams = 2048
	n := testcluster.StartNode(t)
	write := client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "Placed"}}}
	if _, err := n.Client().Append(testcluster.Context(t), write); err != nil {
		t.Fatal(err)
	}
	c := n.Client()
	for i := range maxStreams {
		r := c.Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{Follow: true})
		t.Cleanup(func() { _ = r.Close() })
		if _, err := r.Next(); err != nil {
			t.Fatalf("reader %d: %v", i+1, err)
		}
	}
	if _, err := c.Append(testcluster.Context(t), write); err != nil {
		t.Errorf("the append failed with %d readers: %v", maxStreams, err)
	}
}
