package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// A deletion is retried after other events were appended to the stream. The retry must not delete them, but a new
// deletion must.
func TestLateDeletionRetry(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c := n.Client()
		conn := testcluster.DialGRPC(t, n.Addr())
		erasures := gestav1.NewErasuresClient(conn)
		write := func() {
			t.Helper()
			if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "carts", Key: "a", Events: []client.Event{{Type: "Filled"}}}); err != nil {
				t.Fatal(err)
			}
		}
		deleted := func(id string, revision uint64) {
			t.Helper()
			a, err := erasures.DeleteStream(testcluster.Context(t), &gestav1.DeleteStreamRequest{Topic: "carts", Key: "a", Id: id})
			if err != nil || a.GetErasure().GetRevision() != revision || a.GetErasure().GetBefore() {
				t.Fatalf("%v, %v; want the deletion at revision %d", a, err, revision)
			}
		}
		erased := func(id string, revision uint64) {
			t.Helper()
			a, err := erasures.Erase(testcluster.Context(t), &gestav1.EraseRequest{Topic: "carts", Keys: []string{"a"}, Id: id})
			if err != nil || a.GetErasures()[0].GetRevision() != revision || a.GetErasures()[0].GetBefore() {
				t.Fatalf("%v, %v; want the erasure at revision %d", a, err, revision)
			}
		}
		write()
		deleted("one", 2)
		write()
		deleted("one", 2)
		deleted("two", 4)
		write()
		if a, err := erasures.DeleteStream(testcluster.Context(t), &gestav1.DeleteStreamRequest{Topic: "carts", Key: "a", Id: "one"}); err == nil || !strings.Contains(err.Error(), "this request already deleted carts/a") {
			t.Errorf("a retry whose tombstone was deleted: %v, %v", a, err)
		}
		erased("three", 6)
		write()
		erased("three", 6)
		h, err := c.Head(testcluster.Context(t), "carts", "a")
		if err != nil || h.Revision != 7 {
			t.Errorf("%+v, %v", h, err)
		}
	})
}
