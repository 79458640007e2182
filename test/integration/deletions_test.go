package integration

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// deletableAccounts returns an account kind whose entities a command can delete. They can be recreated if newLife is
// true.
func deletableAccounts(kind string, newLife bool) *client.Entity[balance, deposit, deposited] {
	a := account()
	a.Kind, a.NewLife = kind, newLife
	decide := a.Decide
	a.Decide = func(s balance, c deposit, about *client.About) (client.Decision[deposited], error) {
		if c.N == 0 {
			return client.Decision[deposited]{Delete: true}, nil
		}
		return decide(s, c, about)
	}
	return a
}

// TestDeletedEntityStaysDeleted deletes entities by a decision and by direct appends, with and without other events, through
// the handler's node and through another. Both nodes must reject later events unless the kind allows recreation.
func TestDeletedEntityStaysDeleted(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		mortal, reborn := deletableAccounts("mortal", false), deletableAccounts("reborn", true)
		attachService(t, c.Node("n1"), client.Service{Name: "accounts", Kinds: []client.Kind{mortal, reborn}})
		c.awaitServed("mortal", 1)
		here, exists := c.Node("n1").PinnedClient(), c.Node("n2").PinnedClient()
		deletion := client.Event{Type: "gesta.deleted"}
		event := client.Event{Type: "Deposited", Data: []byte(`{"N":5}`)}
		add := func(c *client.Client, topic, key string, events ...client.Event) error {
			_, err := c.Append(testcluster.Context(t), client.Append{Topic: topic, Key: key, Events: events})
			return err
		}
		for _, kind := range []*client.Entity[balance, deposit, deposited]{mortal, reborn} {
			for i, end := range []func(key string) error{
				func(key string) error {
					_, err := kind.Send(testcluster.Context(t), exists, key, deposit{0}, "")
					return err
				},
				func(key string) error { return add(here, kind.Kind, key, deletion) },
				func(key string) error { return add(exists, kind.Kind, key, event, deletion) },
			} {
				key := fmt.Sprint("a", i)
				if _, err := kind.Send(testcluster.Context(t), here, key, deposit{1}, ""); err != nil {
					t.Fatal(err)
				}
				if err := end(key); err != nil {
					t.Fatal(key, err)
				}
				for _, from := range []*client.Client{here, exists} {
					err := add(from, kind.Kind, key, event)
					_, sent := kind.Send(testcluster.Context(t), from, key, deposit{2}, "")
					if kind == mortal {
						wantCode(t, err, client.CodeGone)
						wantCode(t, sent, client.CodeGone)
					} else if err != nil || sent != nil {
						t.Errorf("%s was not recreated: %v, %v", key, err, sent)
					}
				}
			}
		}
		if s, err := here.State(testcluster.Context(t), "reborn", "a2"); err != nil || string(s.Data) != `{"Sum":14}` {
			t.Errorf("%s %v", s.Data, err)
		}
		wantCode(t, add(here, "mortal", "b", deletion, event), client.CodeInvalid)
		wantCode(t, add(here, "mortal", "b", client.Event{Type: "gesta.deleted", Data: []byte("{}")}), client.CodeInvalid)
		wantCode(t, add(here, "mortal", "", deletion), client.CodeInvalid)
	})
}
