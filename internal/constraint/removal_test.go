package constraint_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// fill writes enough segments for a tag table.
func (x fixture) fill() {
	for range 100 {
		_, err := x.db.Append(x.Context(), client.Append{Topic: "filler", Events: []client.Event{{Type: "E", Data: make([]byte, 60<<10)}}})
		x.must(err)
	}
}

func (x fixture) awaitNoFile(n *testcluster.Node, traces [][]byte) {
	x.Helper()
	if !testkit.Poll(func() bool { n.Settle(); return len(filesWith(n.Config.Data, traces)) == 0 }) {
		x.Fatalf("%v still contain %s or its hash", filesWith(n.Config.Data, traces), traces[0])
	}
}

// checkDirectory checks the files of a stopped node.
func (x fixture) checkDirectory(n *testcluster.Node) {
	x.Helper()
	report, err := inspect.Check(inspect.Options{FS: vfs.OS(), Dir: n.Config.Data})
	if err != nil || len(report.Findings) > 0 {
		x.Errorf("the check of the data directory found %+v, %v", report.Findings, err)
	}
}

func TestErasureRemovesHashes(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	onNode(t, func(x fixture, n *testcluster.Node) {
		kind := members()
		kind.SnapshotEvery = 1
		decide := kind.Decide
		kind.Decide = func(_ member, c any, about *client.About) (client.Decision[member], error) {
			return decide(member{}, c, about) // the reply must not repeat the previous address
		}
		stop := x.serve(x.db, kind)
		x.apply(uniqueEmail)
		traces := map[string][][]byte{}
		for _, key := range []string{"stream", "event", "unconstrained", "topic"} {
			c := command(key, change{member: member{Email: key + "@example.com"}})
			c.ID = "first"
			_, err := x.db.Execute(x.Context(), c)
			x.must(err)
			traces[key] = x.traces(n, key, key+"@example.com")
		}
		x.accepts("event=second")
		x.fill()
		erase := func(key string, events ...string) {
			n.Await("a tag table has the hash of "+key, func() bool { // after an erasure, the next merge can take a minute
				n.Settle()
				return len(filesWith(n.Config.Data, traces[key][2:3])) > 0
			})
			x.erase(key, events...)
			if found := filesWith(n.Config.Data, traces[key]); len(found) > 0 {
				x.Errorf("%v still contain the address of %s or its hash", found, key)
			}
		}
		erase("stream")
		erase("event", "first/0")
		x.rejects("a=second")
		x.rejects("a=topic@example.com")
		x.must(x.db.DeleteResource(x.Context(), "unique", "email"))
		erase("unconstrained")

		x.apply(uniqueEmail)
		x.await("email", "valid")
		all := append(traces["topic"], x.traces(n, "topic", "topic@example.com")...)
		_, err := x.db.DeleteTopicWithEvents(x.Context(), "member", false)
		x.must(err)
		x.awaitNoFile(n, all)
		if left, err := x.db.Constraints(x.Context(), ""); len(left) > 0 || err != nil {
			x.Errorf("the deleted topic has the constraints %v (%v)", left, err)
		}
		x.apply(memberTopic, uniqueEmail)
		x.accepts("a=topic@example.com")
		x.rejects("topic=topic@example.com")
		stop()
		n.Stop()
		x.checkDirectory(n)
	})
}

// A claim outlives the events that made it, and does not prevent the expiry of other topics. Once it is released,
// it does not prevent trimming either.
func TestRetentionKeepsClaims(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	onNode(t, func(x fixture, n *testcluster.Node) {
		kind := members()
		kind.SnapshotEvery = 1
		kind.StateType = "member"
		kind.StateVersion = 1
		stop := x.serve(x.db, kind)
		x.apply(uniqueEmail)
		x.accepts("a=ann,first-nick")
		x.fill()
		for i := range 3 {
			x.accepts(fmt.Sprint("a=ann,", i))
		}
		x.fill()
		<-time.After(2 * time.Minute)
		awaitFewer := func(name, settings string, events uint64) {
			x.must(x.tryApply("{kind: topic, name: "+name+", "+settings+"}", client.Immediately()))
			n.Await(name+" has lost events", func() bool {
				for e := range x.db.Read(x.Context(), client.TopicScope(name), client.ReadOptions{Limit: 1}).All() {
					return e != nil && e.Revision > events
				}
				return false
			})
		}
		awaitFewer("member", "writers: handler, keep: {state: member/1, after: 0s}", 1)
		awaitFewer("filler", "keep: {events: 1}", 150)
		n.Stop()
		n.Start()
		x.rejects("b=ann")
		if trimmed := n.Host().Local(1).TrimPoint(); trimmed.Offset > 0 {
			x.Fatalf("the log was trimmed to %+v", trimmed)
		}

		const other = "{kind: topic, name: other, writers: handler}\n---\n{kind: unique, name: other, topic: other, value: key}"
		x.apply(other)
		checkpoint := n.Host().Local(1).Status().LastOffset
		stop()
		_, err := x.db.DeleteTopicWithEvents(x.Context(), "member", false)
		x.must(err)
		x.fill()
		<-time.After(2 * time.Minute)
		n.Await("the released claims are trimmed", func() bool { return n.Host().Local(1).TrimPoint().Offset > checkpoint })
		n.Stop()
		n.Start()
		x.await("other", "valid")
		x.apply(memberTopic, uniqueEmail)
		x.serve(x.db, kind)
		x.accepts("a=ann")
		x.rejects("b=ann")
		n.Stop()
		x.checkDirectory(n)
	})
}

// A restore to an earlier time has that time's claims, except those that were erased since.
func TestRestore(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	testcluster.Run(t, func(t *testing.T) {
		store := memstore.New(nil)
		n := testcluster.StartNode(t, node.WithS3(func(*resource.BackupS3) (objects.Store, error) { return store, nil }))
		x := fixture{t, n.Client()}
		x.apply(memberTopic, uniqueEmail, "{kind: backup, name: offsite, every: 1s, to: {s3: {bucket: test}}}")
		stop := x.serve(x.db, members())
		x.accepts("a=before", "erased=erased@example.com")
		traces := x.traces(n, "erased", "erased@example.com")
		target := <-time.After(5 * time.Second)
		<-time.After(5 * time.Second)
		x.accepts("a=after")
		_, err := x.db.Erase(t.Context(), "member", []string{"erased"}, client.EraseOptions{Now: true})
		x.must(err)
		<-time.After(5 * time.Second)
		stop()
		n.Stop()

		repo, err := repository.Open(t.Context(), repository.Options{Store: store})
		x.must(err)
		n = testcluster.NewNode(t, testcluster.DefaultConfig(t), n.Options...)
		q := restore.Request{FS: vfs.OS(), Dir: n.Config.Data}
		q.Target.Time = target
		q.Recovery.AllowReachableNodes = true
		plan, err := restore.Prepare(t.Context(), repo, q)
		x.must(err)
		_, err = plan.Run(t.Context(), nil)
		x.must(err)
		n.Start()
		x.db = n.Client()
		x.awaitNoFile(n, traces)
		x.serve(x.db, members())
		x.rejects("b=before")
		x.accepts("b=after", "c=erased@example.com")
		x.await("email", "valid")
	})
}
