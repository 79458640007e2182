package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// reasonsFor returns what a receipt says about one location.
func reasonsFor(e client.Erasure, kind, name string) (reasons string) {
	for _, h := range e.Holders {
		if h.Kind == kind && h.Name == name {
			reasons += h.Reason + "\n"
		}
	}
	return reasons
}

// TestReceiptAfterSkippedErasure checks that the receipt names a subscription that was restarted past the tombstone,
// until its table is rebuilt.
func TestReceiptAfterSkippedErasure(t *testing.T) {
	testkit.Slow(t, "restarts a node and rebuilds a table")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.apply(sqliteTable("latest", "customers", "", copyNameSpec), sqliteTable("earlier", "customers", "", copyNameSpec))
		restart := func(name string) {
			_, err := x.db.RestartSubscription(t.Context(), name, client.SubscriptionRestart{From: "end"})
			x.check(err)
			x.n.Settle()
		}
		expectNamed := func(when string) {
			t.Helper()
			if got := reasonsFor(receipt(t, x.db), "subscription", "latest"); !strings.Contains(got, "gesta subscriptions rebuild latest") {
				t.Errorf("%s, the receipt says %q", when, got)
			}
		}
		restart("earlier")
		x.check(x.db.PauseSubscription(t.Context(), "latest"))
		_, err := x.db.Erase(t.Context(), "customers", []string{"c-1"}, client.EraseOptions{})
		x.check(err)
		x.n.Settle()
		restart("latest")
		expectNamed("while paused")
		x.check(x.db.ResumeSubscription(t.Context(), "latest"))
		x.erase()
		expectNamed("after a second request")
		x.n.Stop()
		x.start()
		x.n.Settle()
		expectNamed("after a restart of the node")

		_, err = x.db.RebuildSubscription(t.Context(), "latest", false)
		x.check(err)
		<-time.After(time.Minute) // an idle lane takes some time to load the rebuild's checkpoint
		x.awaitNoFile()
		for _, name := range []string{"latest", "earlier"} {
			if got := reasonsFor(receipt(t, x.db), "subscription", name); got != "" {
				t.Errorf("the receipt names %s: %s", name, got)
			}
		}
	})
}

// TestErasureInMergedTopic checks that the preview and the receipt say that an erasure also removes the events that a
// topic derived from its other inputs.
func TestErasureInMergedTopic(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.put("suppliers", "c-1", "", "Acme")
		x.apply("{kind: source, name: merged, topic: merged, events: {topics: [customers, suppliers]}}", derivedTopic("plain", "plain", "customers", ""))
		preview, err := x.db.Erase(t.Context(), "customers", []string{"c-1"}, client.EraseOptions{DryRun: true})
		x.check(err)
		x.erase()
		for _, e := range []client.Erasure{preview[0], receipt(t, x.db)} {
			if !strings.Contains(reasonsFor(e, "topic", "merged"), "derived from its other inputs") || reasonsFor(e, "topic", "plain") != "" {
				t.Errorf("%+v", e.Holders)
			}
		}
	})
}

// TestReceiptAdviceForUnknownInputs checks that the advice to delete data is conditional if its origin is unknown.
func TestReceiptAdviceForUnknownInputs(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		x := newErasureFixture(t)
		x.put("customers", "c-1", "", personalData)
		x.put("suppliers", "c-1", "", "Acme")
		x.apply(derivedTopic("copy", "copy", "suppliers", ""), sqliteTable("table", "suppliers", "", copyNameSpec))
		x.remove("source", "copy")
		x.remove("subscription", "table")
		x.n.Settle()
		_, err := x.db.DeleteStream(t.Context(), "suppliers", "c-1", false)
		x.check(err)
		x.erase()
		e := receipt(t, x.db)
		if !strings.Contains(reasonsFor(e, "topic", "copy"), "only if") || !strings.Contains(reasonsFor(e, "file", "table.db"), "only if") {
			t.Errorf("%+v", e.Holders)
		}
	})
}
