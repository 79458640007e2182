package shop

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/entitytest"
	"github.com/gesta-db/gesta/gestatest"
)

// twin is a kind that exists both in a World and on a server.
type twin[S any] struct {
	*entitytest.Kind[S, any, any]
	t      *testing.T
	entity *client.Entity[S, any, any]
	client *client.Client
}

// send executes a command on both sides, and checks that they agree on whether and why it is rejected.
func (k twin[S]) send(key string, command any) {
	k.t.Helper()
	_, err := k.entity.Send(k.t.Context(), k.client, key, command, "")
	answer := k.When(key, command)
	switch rejection := client.RejectionOf(err); {
	case rejection != nil:
		answer.Rejects(rejection.Code)
	case err != nil:
		k.t.Fatal(err)
	default:
		answer.Replies(nil)
	}
}

// compare checks that both sides have the same states and events, and adds the event types to seen. It ignores the
// order of events, because a server does not order the actions of different senders.
func (k twin[S]) compare(keys []string, seen map[string]bool) {
	k.t.Helper()
	events := map[string][]string{}
	for r, err := range k.client.Read(k.t.Context(), client.TopicScope(k.entity.Kind), client.ReadOptions{}).All() {
		if err != nil {
			k.t.Fatal(err)
		}
		e, err := k.entity.ReadEvent(r)
		if err != nil {
			k.t.Fatal(err)
		}
		i := slices.Index(keys, r.Key)
		events[keys[i]] = append(events[keys[i]], fmt.Sprintf("%#v", e))
		seen[reflect.TypeOf(e).Name()] = true
	}
	for _, key := range keys {
		var inWorld []string
		for _, e := range k.Events(key) {
			inWorld = append(inWorld, fmt.Sprintf("%#v", e))
		}
		slices.Sort(inWorld)
		if slices.Sort(events[key]); !slices.Equal(events[key], inWorld) {
			k.t.Fatalf("events of %s/%s differ\nserver: %v\nworld:  %v", k.entity.Kind, key, events[key], inWorld)
		}
		if len(inWorld) == 0 {
			continue
		}
		if state, _, err := k.entity.State(k.t.Context(), k.client, key); err != nil || !reflect.DeepEqual(state, k.State(key)) {
			k.t.Errorf("%s/%s has the state %+v on the server (error %v), and %+v in the world", k.entity.Kind, key, state, err, k.State(key))
		}
	}
}

// A random sequence of commands and delays has the same result in a World and on a server.
func TestWorldMatchesServer(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a server")
	}
	n, w := gestatest.Open(t), entitytest.NewWorld(t)
	c, err := n.Start(t.Context(), client.Service{Name: "tickets", Kinds: Kinds})
	if err != nil {
		t.Fatal(err)
	}
	orders := twin[Order]{entitytest.Add(w, Orders), t, Orders, c}
	shows := twin[Show]{entitytest.Add(w, Shows), t, Shows, c}
	wallets := twin[Wallet]{entitytest.Add(w, Wallets), t, Wallets, c}
	accounts := twin[Account]{entitytest.Add(w, Accounts), t, Accounts, c}
	addresses := twin[Address]{entitytest.Add(w, Addresses), t, Addresses, c}
	// The server's clock also moves by itself, so steps of ten minutes keep it well away from every deadline.
	advance := func(d time.Duration) {
		w.Advance(d)
		gestatest.Advance(t, n, d)
	}

	random := rand.New(rand.NewPCG(1, 1))
	pick := func(from []string) string { return from[random.IntN(len(from))] }
	names, titles, emails := []string{"ann", "bob"}, []string{"hamlet", "lear"}, []string{"a@example.org", "b@example.org", "c@example.org"}
	placed := []string{"o-0"}
	recent := func() string { return pick(placed[max(0, len(placed)-2):]) }
	for _, title := range titles {
		shows.send(title, Announce{Seats: 8, Price: 10})
	}
	for range 80 {
		switch random.IntN(10) {
		case 0, 1, 2:
			placed = append(placed, fmt.Sprint("o-", len(placed)))
			orders.send(placed[len(placed)-1], Place{Account: pick(names), Show: pick(titles), Seats: 1 + random.IntN(3)})
		case 3, 4:
			orders.send(recent(), Pay{})
		case 5:
			wallets.send(pick(names), TopUp{Amount: 20})
		case 6, 7:
			accounts.send(pick(names), SetEmail{Email: pick(emails)})
		case 8:
			advance(10 * time.Minute)
		case 9: // a payment during an outage of the wallets
			wallets.Pause()
			if err := c.PauseSubscription(t.Context(), "@actions.wallet"); err != nil {
				t.Fatal(err)
			}
			orders.send(recent(), Pay{})
			advance(20 * time.Minute)
			wallets.Resume()
			if err := c.ResumeSubscription(t.Context(), "@actions.wallet"); err != nil {
				t.Fatal(err)
			}
		}
		advance(0) // waits for the server to deliver all actions
	}

	seen := map[string]bool{}
	orders.compare(placed, seen)
	shows.compare(titles, seen)
	wallets.compare(names, seen)
	accounts.compare(names, seen)
	addresses.compare([]string{addressKey(emails[0]), addressKey(emails[1]), addressKey(emails[2])}, seen)
	for _, events := range []client.Events[any]{Orders.Events, Shows.Events, Wallets.Events, Accounts.Events, Addresses.Events} {
		for name := range events {
			if !seen[name] {
				t.Errorf("the sequence produced no %s event; choose another seed", name)
			}
		}
	}
}
