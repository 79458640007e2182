package integration

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

var errUnreachableShop = errors.New("connection refused")

// rewoundShop is a recovered node whose source has yet to import the stream orders/17, which belongs to customer 17.
type rewoundShop struct{ *recoveryFixture }

func orderOf(customer string) source.Event {
	return source.Event{Topic: "orders", Key: customer, Type: "Placed", Data: []byte(`{"by": "` + customer + `"}`)}
}

func newRewoundShop(t *testing.T, owners string, imported ...source.Event) rewoundShop {
	x := rewoundShop{newRecoveryFixture(t)}
	for _, e := range imported {
		x.upstream.commit(e)
	}
	x.apply("{kind: source, name: shop, topic: orders, postgres: {url: 'postgres://x/y', tables: [public.orders]}}")
	x.apply("{kind: ownership, name: customer, topics: [{topic: orders, owners: [" + owners + "]}]}")
	backup := x.copyData()
	x.upstream.commit(orderOf("17"))
	x.restore(backup, time.Minute)
	return x
}

// resumeSource resumes the source. With a failure, it cannot connect.
func (x rewoundShop) resumeSource(failure error) {
	x.upstream.mu.Lock()
	x.upstream.fail = failure
	x.upstream.mu.Unlock()
	x.check(x.db.ResumeSource(x.t.Context(), "shop", false))
	<-time.After(2 * time.Minute)
}

func (x rewoundShop) eraseOrder(key string) {
	_, err := x.db.Erase(x.t.Context(), "orders", []string{key}, client.EraseOptions{Now: true})
	x.check(err)
	<-time.After(time.Minute)
}

func (x rewoundShop) eraseOwner(want string) {
	x.t.Helper()
	_, err := x.db.EraseOwner(x.t.Context(), "customer", "17", client.EraseOwnerOptions{Now: true})
	x.check(err)
	<-time.After(time.Minute)
	x.expectOwner(want)
}

func (x rewoundShop) expectOwner(want string) client.OwnerErasure {
	x.t.Helper()
	e, err := x.db.OwnerErasure(x.t.Context(), "customer", "17")
	x.check(err)
	namesSource := slices.ContainsFunc(e.Holders, func(h client.ErasureHolder) bool { return h.Name == "shop" })
	if e.State != want || want == "removed" && !namesSource || want == "erased" && e.MustRepeat {
		x.t.Errorf("the owner is %s, want %s: %v", e.State, want, e.Holders)
	}
	return e
}

func TestOwnerStaysRemovedWhileASourceMayImportItsStreams(t *testing.T) {
	testkit.Slow(t, "restores nodes")
	for _, owners := range []string{"data.by", "key"} {
		for name, imported := range map[string][]source.Event{"empty topic": nil, "other streams": {orderOf("18")}} {
			t.Run(owners+", "+name, func(t *testing.T) {
				testcluster.Run(t, func(t *testing.T) {
					x := newRewoundShop(t, owners, imported...)
					x.eraseOwner("removed")
					x.resumeSource(errUnreachableShop)
					x.eraseOwner("removed")
					x.resumeSource(nil)
					x.expectOwner("removed")
					x.eraseOwner("erased")
					for e, err := range x.db.Read(t.Context(), client.TopicScope("orders"), client.ReadOptions{}).All() {
						x.check(err)
						if e.Key == "17" && e.Type == "Placed" {
							t.Errorf("the owner's order remains: %+v", e)
						}
					}
				})
			})
		}
	}
}

func TestOwnerStaysRemovedWhileASourceMayImportAnEarlierErasure(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x := newRewoundShop(t, "data.by", orderOf("17"), orderOf("18"))
		x.eraseOrder("17")
		x.resumeSource(errUnreachableShop)
		x.eraseOrder("18") // the topic's newest erasure names no source
		x.eraseOwner("removed")
		x.resumeSource(nil)
		x.eraseOwner("erased")
	})
}

// A source may continue an erased stream with events that name no owner, so only an erasure of its key completes it.
func TestOwnerReceiptListsRemainingErasures(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		older := orderOf("17")
		older.Key = "older"
		x := newRewoundShop(t, "data.by", older)
		x.eraseOwner("removed")
		if !x.expectOwner("removed").MustRepeat {
			t.Error("the receipt does not ask for another request")
		}
		x.resumeSource(nil)
		x.eraseOwner("removed")
		x.expectText(fmt.Sprint(x.expectOwner("removed").Holders), `"gesta erase orders/older" again}`)
		x.eraseOrder("older")
		x.expectOwner("erased")
	})
}

func TestErasingTheKeyAgainCompletesALookup(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x := newRewoundShop(t, "key", orderOf("17"))
		x.eraseOwner("removed")
		x.resumeSource(nil)
		x.eraseOrder("17")
		x.expectOwner("erased")
	})
}

func TestReceiptNamesARewoundTopicThatLeftTheOwnership(t *testing.T) {
	testkit.Slow(t, "restores a node")
	testcluster.Run(t, func(t *testing.T) {
		x := newRewoundShop(t, "data.by")
		x.eraseOwner("removed")
		x.apply("{kind: ownership, name: customer, topics: [{topic: customers, owners: [key]}]}")
		x.eraseOwner("erased")
		const holder = "topic orders was not part of the ownership"
		x.expectText(fmt.Sprint(x.expectOwner("erased").Holders), holder)
		for _, failure := range []error{errUnreachableShop, nil} {
			x.resumeSource(failure)
			x.expectText(fmt.Sprint(x.expectOwner("erased").Holders), holder)
		}
	})
}
