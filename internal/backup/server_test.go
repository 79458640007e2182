package backup

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/seglog"
)

// fakeNode is a single node with one backup, whose log has one empty entry and whose meta state never changes.
type fakeNode struct {
	Meta
	Nodes
	Log
	t      *testing.T
	server *Server
	backup resource.Resource
	store  *memstore.Store
	index  atomic.Uint64 // of the meta group
	open   atomic.Int64  // the number of open stores
}

func (n *fakeNode) Refresh(context.Context) error { return nil }
func (n *fakeNode) Members() []meta.Member        { return nil }
func (n *fakeNode) Self() uint64                  { return 1 }
func (n *fakeNode) Leader(uint32) uint64          { return 1 }

func (n *fakeNode) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return []resource.Resource{n.backup}, 1, nil
}

func (n *fakeNode) Export(context.Context, uint64) (meta.ExportedState, error) {
	return meta.ExportedState{Index: n.index.Load(), Shards: []meta.Shard{{Number: 1}}, State: []byte("{}"), Digest: [32]byte{1}, Cursors: []byte("[]")}, nil
}

func (n *fakeNode) Settle(context.Context) (uint64, error) { return 1, nil }
func (n *fakeNode) Segments() ([]seglog.Segment, error)    { return []seglog.Segment{{First: 1}}, nil }

func (n *fakeNode) Entries(_, _, _ uint64) ([]seglog.Entry, error) {
	return []seglog.Entry{{Index: 1, Term: 1}}, nil
}

func (n *fakeNode) OwnerRequests(uint64, int) ([]event.OwnerRequest, uint64, error) {
	return nil, 0, nil
}

func (n *fakeNode) Erasures(uint64, int) ([]event.Erasure, uint64, error) { return nil, 0, nil }

// countedStore has the Close method of the S3 store.
type countedStore struct {
	objects.Store
	open *atomic.Int64
}

func (s countedStore) Close() error {
	s.open.Add(-1)
	return nil
}

// testServer runs a test in virtual time, once the backup has a restore point called first.
func testServer(t *testing.T, test func(*testing.T, *fakeNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNode{t: t, store: memstore.New(time.Now), backup: resource.Resource{
			Kind: resource.KindBackup, Name: "offsite", Versions: []resource.Version{{Change: 1, Spec: json.RawMessage(`{"to":{"s3":{"bucket":"acme"}}}`)}},
		}}
		n.index.Store(1)
		n.server = NewServer(Options{
			Meta: n, Nodes: n, Cluster: func() string { return "cluster" }, Clock: clock.System(), Logger: slog.New(slog.DiscardHandler),
			FS: vfs.OS(), Dir: t.TempDir(),
			OpenStore: func(resource.BackupLocation) (objects.Store, error) {
				n.open.Add(1)
				return countedStore{n.store, &n.open}, nil
			},
		})
		defer n.server.Close(context.Background())
		n.apply()
		go n.server.RunOnLeader(t.Context(), 1, n)
		<-time.After(time.Minute)
		_, err := n.server.CreateRestorePoint(t.Context(), &gestav1.CreateRestorePointRequest{Point: "first"})
		n.must(err)
		test(t, n)
	})
}

func (n *fakeNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *fakeNode) apply() {
	n.t.Helper()
	_, err := n.server.Prepare(n.t.Context(), &n.backup, false)
	n.must(err)
}

func (n *fakeNode) status() *gestav1.BackupStatus {
	n.t.Helper()
	response, err := n.server.ListBackups(n.t.Context(), &gestav1.ListBackupsRequest{})
	n.must(err)
	return response.GetBackups()[0]
}

// lose removes the objects whose keys contain text.
func (n *fakeNode) lose(text string) {
	for _, key := range n.store.Keys() {
		if strings.Contains(key, text) {
			n.store.Lose(key)
		}
	}
}

func TestStoresAreClosed(t *testing.T) {
	testServer(t, func(t *testing.T, n *fakeNode) {
		n.server.Close(t.Context())
		if open := n.open.Load(); open != 0 {
			t.Errorf("%d stores are still open", open)
		}
	})
}

// Applying an unchanged backup after its location was emptied creates a new repository, which the backup must adopt.
func TestRecreatedRepository(t *testing.T) {
	testServer(t, func(t *testing.T, n *fakeNode) {
		synctest.Wait()
		n.lose("")
		emptied := time.Now()
		n.apply()
		<-time.After(2 * idleInterval)
		if st := n.status(); st.GetState() != Running || st.GetOldest().AsTime().Before(emptied) {
			t.Errorf("status: %v", st)
		}
	})
}

// One meta object can serve the whole window. Its new copy must make the earlier times and points restorable again.
func TestLostMetaStateIsRepaired(t *testing.T) {
	testServer(t, func(t *testing.T, n *fakeNode) {
		before := n.status()
		n.index.Add(1) // as when a cursor moves
		n.lose("/meta/")
		_, err := n.server.VerifyBackup(t.Context(), &gestav1.VerifyBackupRequest{})
		n.must(err)
		<-time.After(time.Minute)
		if st := n.status(); st.GetDamagedObjects() != 0 || !st.GetOldest().AsTime().Equal(before.GetOldest().AsTime()) {
			t.Errorf("status: %v", st)
		}
		repo, err := repository.Open(t.Context(), repository.Options{Store: n.store})
		n.must(err)
		catalog, err := repo.Load(t.Context(), before.GetTimeline())
		n.must(err)
		plan, err := catalog.Plan(repository.Target{Point: "first"})
		n.must(err)
		_, err = repo.ReadAll(t.Context(), plan.Meta.Object)
		n.must(err)
	})
}
