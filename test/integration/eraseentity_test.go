package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// An entity's event can be erased once a snapshot that the attached handler can read covers it. The entity then loads
// without the event. A handler that reads a different state version does not allow further erasures.
func TestEraseEntityEvent(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		db, of := n.Client(), stocks("stock", 3)
		service := client.Service{Name: "stocks", Kinds: []client.Kind{of}}
		stop := attachService(t, n, service)
		move := func() {
			t.Helper()
			if _, err := of.Send(testcluster.Context(t), db, "a", moves{By: []int{1}}, ""); err != nil {
				t.Fatal(err)
			}
		}
		erase := func(revision int) error {
			t.Helper()
			e, err := db.Read(testcluster.Context(t), client.StreamScope("stock", "a"), client.ReadOptions{Limit: 1, From: string(rune('0' + revision))}).Next()
			if err != nil {
				t.Fatal(err)
			}
			_, err = db.Erase(testcluster.Context(t), "stock", []string{"a"}, client.EraseOptions{Events: []string{e.ID}})
			return err
		}
		move()
		move()
		wantCode(t, erase(1), client.CodeConflict)
		move()
		move()
		if err := erase(1); err != nil {
			t.Fatal(err)
		}
		stop()
		newer := stocks("stock", 3)
		newer.StateVersion = 1
		service.Kinds = []client.Kind{newer}
		stop = attachService(t, n, service)
		testkit.Eventually(t, "the error names the state version that is now in use", func() bool {
			err := erase(2)
			return client.CodeOf(err) == client.CodeConflict && strings.Contains(err.Error(), "stock/1")
		})
		stop()
		service.Kinds = []client.Kind{of}
		attachService(t, n, service)
		if s, err := db.State(testcluster.Context(t), "stock", "a"); err != nil || string(s.Data) != `{"Sum":4}` {
			t.Errorf("the entity is %s, %v", s.Data, err)
		}
	})
}
