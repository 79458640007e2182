package builds

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// expectRecorded checks that the newest state version cannot get another type.
func expectRecorded(t *testing.T, n *testcluster.Node, version uint32) {
	t.Helper()
	other := first().withState(version, "email", "other")
	expectRefusal(t, n, other, errs.Invalid, fmt.Sprint("set the state version to ", version+1))
}

func TestRecordLastsAsLongAsItsTopic(t *testing.T) {
	onNode(t, func(t *testing.T, n *testcluster.Node) {
		p := first(emailView, exactEmail).start(t, n)
		must(t, p.change("ann", "a"))
		stop(p, n)

		db := n.Client()
		const descriptors = `{kind: descriptors, name: user, proto: 'syntax = "proto3"; message A { %s }'}`
		apply(t, n, fmt.Sprintf(descriptors, ""))
		apply(t, n, fmt.Sprintf(descriptors, "string a = 1;"))
		_, _, err := db.RollbackResource(t.Context(), "descriptors", "user", 0)
		must(t, err)
		must(t, db.DeleteResource(t.Context(), "descriptors", "user"))
		if err := db.DeleteResource(t.Context(), resource.KindTypes, "user"); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("deleting the record: got %v, want invalid", err)
		}
		all, _, err := db.Resources(t.Context(), "")
		must(t, err)
		for _, r := range all {
			var exported strings.Builder
			must(t, yamltext.WriteResource(&exported, r.Kind, r.Name, r.Spec))
			expectNoChange(t, n, func() { apply(t, n, exported.String()) })
		}
		expectRecorded(t, n, 1)

		_, err = db.DeleteTopicWithEvents(t.Context(), "user", false)
		must(t, err)
		n.Await("the events are removed", func() bool { return len(n.Host().Meta().DroppedTopics()) == 0 })
		unrelated := first(nickView).withState(1, "nick")
		unrelated.event = "Named"
		p = unrelated.start(t, n)
		must(t, p.change("bob", "b"))
		p.expectRows(n, fresh, "nick:b")
	})
}

func TestRestore(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		store := memstore.New(nil)
		withStore := node.WithS3(func(*resource.BackupS3) (objects.Store, error) { return store, nil })
		options := append(slices.Clone(nodeOptions), withStore)
		n := testcluster.StartNode(t, options...)
		apply(t, n, "{kind: backup, name: offsite, every: 2s, to: {s3: {bucket: club}}}")
		must(t, first(emailView, exactEmail).start(t, n).change("ann", "a"))
		_, err := n.Client().CreateRestorePoint(t.Context(), "offsite", "first")
		must(t, err)
		p := second(nickView, exactEmail).start(t, n)
		n.Crash()
		<-time.After(time.Minute) // in virtual time; a restore requires a silent cluster

		n = testcluster.NewNode(t, testcluster.DefaultConfig(t), options...)
		repo, err := repository.Open(t.Context(), repository.Options{Store: store})
		must(t, err)
		plan, err := restore.Prepare(t.Context(), repo, restore.Request{
			Target: repository.Target{Point: "first"}, FS: vfs.OS(), Dir: n.Config.Data,
			Recovery: datadir.Recovery{Tokens: datadir.KeepTokens, Dial: testkit.Dialer(t)},
		})
		must(t, err)
		_, err = plan.Run(t.Context(), nil)
		must(t, err)
		n.Start()
		expectRecorded(t, n, 1)

		p = p.resume(n)
		p.expectRows(n, stale, "nick:a")
		p.expectDuplicate("bob", "a")
		stop(p, n)
		expectRecorded(t, n, 2)
		expectNoChange(t, n, func() { first(emailView, exactEmail).start(t, n).expectRows(n, stale, "email:a") })
		if testkit.IsLong() { // an hour of virtual time takes several seconds
			expectCleanup(t, n, p.tables)
		}
	})
}

// expectCleanup checks that only the unused one of two definitions is deleted, and not within an hour.
func expectCleanup(t *testing.T, n *testcluster.Node, unused string) {
	t.Helper()
	p := first(emailView, exactEmail).connect(t, n)
	p.ctx = t.Context() // it has no deadline
	must(t, p.apply(nil))
	p.finish()
	<-time.After(59 * time.Minute)
	if _, exists := n.Host().Meta().Resource("view", unused); !exists {
		t.Error("the unused definition was deleted within an hour")
	}
	<-time.After(2 * time.Minute)
	if all, _, _ := n.Host().Meta().Resources("view"); len(all) != 1 || all[0].Name != p.tables {
		t.Errorf("got the views %v, want only %s", all, p.tables)
	}
}
