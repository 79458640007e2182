package constraint_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// serveWithSnapshots serves members whose topic can be compacted.
func (x fixture) serveWithSnapshots() (stop func()) {
	kind := members()
	kind.SnapshotEvery = 1
	kind.StateType = "member"
	kind.StateVersion = 1
	return x.serve(x.db, kind)
}

// compactClaims compacts the members, and waits until the given number of claims and one checkpoint remain.
func (x fixture) compactClaims(n *testcluster.Node, claims int) {
	x.Helper()
	const compacted = "{kind: topic, name: member, writers: handler, keep: {state: member/1, after: 0s}}"
	x.must(x.tryApply(compacted, client.Immediately()))
	<-time.After(4 * time.Minute)
	n.Settle()
	r, err := n.Host().Local(1).Read(x.Context(), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Unique)})
	x.must(err)
	defer r.Close()
	events := 0
	for {
		batch, err := r.Next(x.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		x.must(err)
		events += len(batch.Events)
	}
	if events != claims+1 {
		x.Fatalf("%s has %d events, want %d claims and a checkpoint", event.Unique, events, claims)
	}
}

func TestCompactionBoundsClaims(t *testing.T) {
	testkit.Slow(t, "waits for compaction")
	onNode(t, func(x fixture, n *testcluster.Node) {
		stop := x.serveWithSnapshots()
		x.apply(uniqueEmail)
		emails := []string{"first@example.com", "b", "c"}
		for key, email := range emails {
			x.accepts(fmt.Sprint(key, "=", email))
		}
		first := x.traces(n, "0", emails[0])
		random := rand.New(rand.NewPCG(1, 0))
		for range 3 {
			for range 100 {
				key, email := random.IntN(len(emails)), fmt.Sprint("value", random.IntN(6))
				if holder := slices.Index(emails, email); holder >= 0 && holder != key {
					x.rejects(fmt.Sprint(key, "=", email))
					continue
				}
				x.accepts(fmt.Sprint(key, "=", email))
				emails[key] = email
			}
			x.compactClaims(n, len(emails))
			n.Stop()
			n.Start()
			for _, email := range emails {
				x.rejects("other=" + email)
			}
		}
		x.awaitNoFile(n, first)
		x.await("email", "valid")
		stop()
		n.Stop()
		x.checkDirectory(n)
	})
}

// Compaction may hide a claim without rewriting its file, which has no other event of the topic.
func TestHiddenClaimsLeaveTheFiles(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	for name, remove := range map[string]func(x fixture){
		"erasure": func(x fixture) { x.erase("a") },
		"topic deletion": func(x fixture) {
			_, err := x.db.DeleteTopicWithEvents(x.Context(), "member", false)
			x.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(x fixture, n *testcluster.Node) {
				x.serveWithSnapshots()
				x.apply(uniqueEmail)
				x.await("email", "valid")
				x.fill()
				x.accepts("a=hidden@example.com")
				x.accepts("neighbor=")
				x.fill()
				x.accepts("a=hidden@example.com")
				x.accepts("a=hidden@example.com")
				x.compactClaims(n, 1)
				x.erase("neighbor") // rewrites the claim's file without the events of the topic
				traces := x.traces(n, "a", "hidden@example.com")
				x.accepts("a=")
				x.accepts("a=")
				x.compactClaims(n, 1)
				if len(filesWith(n.Config.Data, traces[1:2])) == 0 {
					x.Fatal("the claim has left the files; want it to be only hidden")
				}
				remove(x)
				x.awaitNoFile(n, traces)
			})
		})
	}
}
