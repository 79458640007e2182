package backup

import (
	"context"
	"encoding/json"
	"fmt"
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
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeLog is a log of empty entries.
type fakeLog struct {
	Log
	last    atomic.Uint64
	trimmed uint64        // the last deleted entry
	delay   time.Duration // of Settle
}

func (l *fakeLog) Settle(ctx context.Context) (uint64, error) {
	select {
	case <-time.After(l.delay):
		return l.last.Load(), nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (l *fakeLog) Term(index uint64) (uint64, error) {
	if index <= l.trimmed {
		return 0, errs.New(errs.Trimmed, "entry %d is deleted", index)
	}
	return 1, nil
}

func (l *fakeLog) Entries(lo, _, _ uint64) ([]seglog.Entry, error) {
	term, err := l.Term(lo)
	return []seglog.Entry{{Index: lo, Term: term}}, err
}

// fakeCluster is a node with two shards. All instances have the same cluster ID, so each is a clone of the others.
type fakeCluster struct {
	fakeNode
	dir    string
	logs   [2]fakeLog
	health *health.Registry
	// coordinator, if set, is the node that leads both shards.
	coordinator *fakeCluster
}

// newFakeCluster returns a stopped cluster whose logs end at the given entries.
func newFakeCluster(t *testing.T, store *memstore.Store, last ...uint64) *fakeCluster {
	c := &fakeCluster{dir: t.TempDir(), health: health.NewRegistry(clock.System(), health.StallThreshold)}
	c.t, c.store, c.backup = t, store, backupResource("")
	c.index.Store(1)
	for i := range c.logs {
		c.logs[i].Log = &c.fakeNode
		c.logs[i].last.Store(last[i])
	}
	return c
}

// backupResource returns a backup that is encrypted with the named secrets, if any.
func backupResource(secrets string) resource.Resource {
	spec := `{"to":{"s3":{"bucket":"acme"}}`
	if secrets != "" {
		spec += `,"encryption":{"key":[{"secret":"` + strings.ReplaceAll(secrets, ",", `"},{"secret":"`) + `"}]}`
	}
	return resource.Resource{Kind: resource.KindBackup, Name: "offsite", Versions: []resource.Version{{Change: 1, Spec: json.RawMessage(spec + "}")}}}
}

const missingSecret = "missing"

func fakeSecret(name string) (string, error) {
	if name == missingSecret {
		return "", errs.New(errs.NotFound, "secret %s not found", name)
	}
	return "the value of the secret " + name, nil
}

func (c *fakeCluster) Export(context.Context, uint64) (meta.ExportedState, error) {
	index := c.index.Load()
	return meta.ExportedState{
		Index: index, Shards: []meta.Shard{{Number: 1}, {Number: 2}}, State: fmt.Append(nil, index), Digest: [32]byte{byte(index)}, Cursors: []byte("[]"),
	}, nil
}

func (c *fakeCluster) Leader(uint32) uint64 {
	if c.coordinator != nil {
		return 2
	}
	return 1
}

func (c *fakeCluster) Call(ctx context.Context, _ uint64, method string, body []byte) ([]byte, error) {
	return c.coordinator.server.local.Serve(ctx, method, body)
}

// start starts a server that leads the given shards.
func (c *fakeCluster) start(shards ...uint32) {
	server := NewServer(Options{
		Meta: c, Nodes: c, Cluster: func() string { return "cluster" }, Clock: clock.System(), Logger: slog.New(slog.DiscardHandler),
		Health: c.health, FS: vfs.OS(), Dir: c.dir, Secret: fakeSecret, OpenStore: func(resource.BackupLocation) (objects.Store, error) { return c.store, nil },
	})
	c.server = server
	c.t.Cleanup(func() { server.Close(context.Background()) })
	for _, shard := range shards {
		c.lead(shard)
	}
}

func (c *fakeCluster) lead(shard uint32) {
	go c.server.RunOnLeader(c.server.ctx, shard, &c.logs[shard-1])
}

func (c *fakeCluster) stop() {
	c.server.Close(context.Background())
	synctest.Wait()
}

// wantState lets all retries and waits pass, and then checks the state.
func (c *fakeCluster) wantState(state, reason string) *gestav1.BackupStatus {
	c.t.Helper()
	<-time.After(2 * checkTimeout)
	st := c.status()
	if st.GetState() != state || !strings.Contains(st.GetReason(), reason) {
		c.t.Fatalf("got the status %v, want the state %s and the reason %q", st, state, reason)
	}
	return st
}

// catalog loads the cluster's timeline.
func (c *fakeCluster) catalog() *repository.Catalog {
	c.t.Helper()
	repo, err := repository.Open(c.t.Context(), repository.Options{Store: c.store})
	c.must(err)
	catalog, err := repo.Load(c.t.Context(), timelineID("cluster", &c.backup))
	c.must(err)
	return catalog
}

// testOriginal runs a test in virtual time, once both shards of a cluster are backed up to entry 5.
func testOriginal(t *testing.T, secrets string, test func(*testing.T, *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, memstore.New(time.Now), 5, 5)
		c.backup = backupResource(secrets)
		c.start(1, 2)
		c.apply()
		c.wantState(Running, "")
		test(t, c)
	})
}

// A copy stays diverged after its log has lost the last shipped entry, also if another node takes over.
func TestDivergenceIsPermanent(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, original *fakeCluster) {
		original.stop()
		sequence := original.catalog().Sequence
		leader, follower := newFakeCluster(t, original.store, 3, 5), newFakeCluster(t, original.store, 3, 5)
		follower.coordinator = leader
		leader.start(1, 2)
		follower.start()
		reason := leader.wantState(Diverged, "its log ends at entry 3").GetReason()
		follower.stop()
		leader.stop()
		follower.coordinator = nil
		for _, c := range []*fakeCluster{leader, follower} {
			c.logs[0].last.Store(9)
			c.logs[0].trimmed = 7
			c.start(1, 2)
			if st := c.wantState(Diverged, ""); st.GetReason() != reason || c.catalog().Sequence != sequence {
				t.Errorf("got %v at checkpoint %d, want the reason %q at checkpoint %d", st, c.catalog().Sequence, reason, sequence)
			}
			c.stop()
		}
		leader.backup.Timeline, leader.logs[0].trimmed = "new", 0
		leader.start(1, 2)
		leader.wantState(Running, "")
	})
}

// A clone that differs only in a shard that reports late commits nothing, and the running original is not disturbed.
func TestCloneWithOneMatchingShard(t *testing.T) {
	for name, start := range map[string]func(*fakeCluster){
		"slow shard": func(clone *fakeCluster) {
			clone.logs[1].delay = checkTimeout + time.Second
			clone.start(1, 2)
		},
		"late election": func(clone *fakeCluster) {
			clone.start(1)
			<-time.After(checkTimeout / 2)
			clone.lead(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testOriginal(t, "", func(t *testing.T, original *fakeCluster) {
				clone := newFakeCluster(t, original.store, 6, 3)
				clone.index.Store(2)
				start(clone)
				<-time.After(10 * time.Second)
				original.logs[1].last.Add(1)
				clone.wantState(Diverged, "shard 2")
				original.wantState(Running, "")
				catalog := original.catalog()
				if state, first, second := newest(catalog.Metas).Index, catalog.Chains[0].End.Index, catalog.Chains[1].End.Index; state != 1 || first != 5 || second != 6 {
					t.Errorf("the backup has the metadata at entry %d and the shards at %d and %d, want 1, 5 and 6", state, first, second)
				}
			})
		})
	}
}

// A shard that had no leader at first is not unavailable while its new leader compares the log.
func TestCloneWaitsForSlowShardAfterElection(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, original *fakeCluster) {
		original.stop()
		sequence := original.catalog().Sequence
		clone := newFakeCluster(t, original.store, 6, 3)
		clone.logs[1].delay = checkTimeout
		clone.start(1)
		<-time.After(checkTimeout / 2)
		clone.lead(2)
		clone.wantState(Diverged, "shard 2")
		if got := clone.catalog().Sequence; got != sequence {
			t.Errorf("the backup is at checkpoint %d, want %d", got, sequence)
		}
	})
}

func TestNewCoordinatorContinuesWithoutLeaderlessShard(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		c.stop()
		c.logs[0].last.Add(1)
		c.index.Add(1)
		c.start(1)
		c.wantState(Retrying, "shard 2")
		if catalog := c.catalog(); catalog.Chains[0].End.Index != 6 || newest(catalog.Metas).Index != 2 {
			t.Errorf("the backup has shard 1 at entry %d and the metadata at %d, want 6 and 2", catalog.Chains[0].End.Index, newest(catalog.Metas).Index)
		}
	})
}

// The old key keeps working until a resource with the new key is committed.
func TestKeyChangeFollowsCommit(t *testing.T) {
	testkit.Slow(t, "derives keys with scrypt")
	testOriginal(t, "old", func(t *testing.T, c *fakeCluster) {
		open := func(secret string) error {
			key, _ := fakeSecret(secret)
			_, err := repository.Open(t.Context(), repository.Options{Store: c.store, Key: key})
			return err
		}
		changed := backupResource("new,old")
		_, err := c.server.Prepare(t.Context(), &changed, false)
		c.must(err)
		c.must(open("old"))
		c.stop()
		c.backup = changed
		c.start(1, 2)
		c.wantState(Running, "")
		c.must(open("new"))
		if err := open("old"); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("opening the repository with the old key: %v", err)
		}
	})
}

// A full store is reported whichever write fails first, and the backup catches up once there is space.
func TestFullStore(t *testing.T) {
	for _, full := range []string{"log", "meta", "checkpoints"} {
		t.Run(full, func(t *testing.T) {
			testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
				var hasSpace atomic.Bool
				c.store.Inject(func(op memstore.Op, key string) memstore.Fault {
					if (op == memstore.Put || op == memstore.Create) && strings.Contains(key, "/"+full+"/") && !hasSpace.Load() {
						return memstore.Fault{Err: errs.New(errs.NoSpace, "the volume is full")}
					}
					return memstore.Fault{}
				})
				c.logs[0].last.Add(1)
				c.index.Add(1)
				c.wantState(Retrying, "the volume is full")
				hasSpace.Store(true)
				st, catalog := c.wantState(Running, ""), c.catalog()
				if st.GetGaps() != 0 || catalog.Chains[0].End.Index != 6 || newest(catalog.Metas).Index != 2 {
					t.Errorf("the backup has shard 1 at entry %d and the metadata at %d: %v", catalog.Chains[0].End.Index, newest(catalog.Metas).Index, st)
				}
			})
		})
	}
}
