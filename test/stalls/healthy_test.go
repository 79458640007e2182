package stalls

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const backupResource = "{kind: backup, name: x, every: 1s, to: {s3: {bucket: test}}, encryption: {key: {secret: key}}}"

// TestHealthyCluster checks that a cluster with every component that needs no server never reports a problem, whether it
// is busy or idle. In virtual time, a slow machine cannot cause a stall.
func TestHealthyCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		s, ctx := newSite(t, 3, 10*time.Second), t.Context()
		watch := func(when string) {
			t.Helper()
			for end := time.Now().Add(2 * s.threshold); time.Now().Before(end); <-time.After(time.Second) {
				if problems := s.problems(); len(problems) > 0 {
					t.Fatalf("%s: %+v", when, problems)
				}
			}
		}
		s.Await("the replicas have joined", func() bool { return len(s.problems()) == 0 })
		s.serveTarget()
		s.serve("sender", noteKind("sender", func() ([]client.Action, error) {
			return []client.Action{client.Send("target", "a", "Note", note{}), client.Timer("t", time.Now().Add(time.Second), "Note", note{}).To("target", "b")}, nil
		}))
		work := func(ctx context.Context, n int) {
			for _, err := range []error{s.append(ctx, "orders", n, eventData), s.send(ctx, "sender", n)} {
				if err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			}
		}
		work(ctx, 0)
		s.must(s.append(ctx, "temporary", 0, eventData))
		s.setSecret(strings.Repeat("5a", 32))
		for _, resource := range []string{
			backupResource,
			"{kind: topic, name: large, keep: {bytes: 1MiB}}",
			"{kind: source, name: derived, topic: derived, events: {topic: orders}}",
			"{kind: subscription, name: group, topic: '*', to: {consumers: {}}}",
			"{kind: subscription, name: commands, topic: orders, to: {entity: {kind: target, key: key, command: Note}}}",
			"{kind: subscription, name: table, topic: derived, to: {sqlite: {node_id: n2, file: x.db, table: copied, upsert: {id: key}, columns: {note: type}}}}",
			"{kind: subscription, name: unused, topic: absent, to: {consumers: {}}}",
			"{kind: subscription, name: disabled, topic: orders, disabled: true, to: {consumers: {}}}",
		} {
			s.apply("%s", resource)
		}
		s.consume("group")
		rest := s.background(func(ctx context.Context) {
			for n := 1; ctx.Err() == nil; n++ {
				work(ctx, n)
				<-time.After(workInterval)
			}
		})
		s.fillSegments("large")
		watch("while busy")

		s.must(s.append(ctx, "orders", 0, eventData))
		_, err := s.client.Erase(ctx, "large", []string{"0"}, client.EraseOptions{Now: true})
		s.must(err)
		watch("after an erasure")

		_, err = s.client.DeleteTopicWithEvents(ctx, "temporary", false)
		s.must(err)
		watch("after a topic deletion")

		for _, leader := range []string{"n2", "n3"} {
			s.must(s.client.TransferShard(ctx, 1, leader))
			watch("after the leadership moved to " + leader)
		}

		rest()
		watch("while idle")
	})
}
