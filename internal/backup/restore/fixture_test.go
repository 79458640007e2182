package restore_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	indexfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
)

// The tests run real nodes in virtual time. Their disks, their network and the object store are in memory.

const (
	dataDir      = "/data"
	segmentBytes = 16 << 10
	// settleTime is enough for a round of the backup and for its watermark to pass all earlier writes.
	settleTime = 5 * time.Second
	backupYAML = "kind: backup\nname: offsite\nevery: 1s\nto: {s3: {bucket: test}}\n"
)

// testEnv is an object store with the clusters that are backed up to it.
type testEnv struct {
	t     *testing.T
	store *memstore.Store
	ids   int // the last event ID
	// key opens the repository. clock, if not nil, is shared by all nodes.
	key   string
	clock *skewedClock
	// refusesOwners makes the erasures of owners fail.
	refusesOwners atomic.Bool
}

// withTestEnv runs a test with a new single-node cluster that is being backed up.
func withTestEnv(t *testing.T, shards int, test func(w *testEnv, original *server)) {
	t.Helper()
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil)}
		s := w.start(newDisk(), nil)
		for range shards - 1 {
			_, err := s.AddShard(t.Context(), 1)
			w.must(err)
		}
		s.apply(backupYAML)
		advanceTime(settleTime)
		test(w, s)
	})
}

// advanceTime lets virtual time pass, and returns the new time.
func advanceTime(d time.Duration) time.Time {
	<-time.After(d)
	return time.Now()
}

// markTime returns a time that lies strictly between all earlier and all later writes.
func markTime() time.Time {
	defer advanceTime(time.Millisecond)
	return advanceTime(time.Millisecond)
}

func (w *testEnv) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// wantError fails the test unless err has a code and mentions a text.
func (w *testEnv) wantError(err error, code errs.Code, text string) {
	w.t.Helper()
	if errs.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		w.t.Fatalf("got error %v, want %s with %q", err, code, text)
	}
}

// disk is the storage of one node.
type disk struct {
	vfs.FS
	index *indexfs.MemFS
}

func newDisk() disk { return diskOn(crashfs.New(1)) }

// diskOn adds an empty index file system to fsys.
func diskOn(fsys vfs.FS) disk {
	d := disk{fsys, indexfs.NewMem()}
	for number := range uint32(4) {
		_ = d.index.MkdirAll(inspect.ShardDir(dataDir, inspect.ShardsDir, number), 0o755) // cannot fail in memory
	}
	return d
}

// server is a running node with a client.
type server struct {
	*client.Client
	w     *testEnv
	node  *testcluster.Node
	clock *skewedClock
}

// secretValue returns the value of any secret.
func secretValue(name string) string { return "the value of the secret " + name }

// skewedClock differs from the system clock by an adjustable duration.
type skewedClock struct{ ahead atomic.Int64 }

func (c *skewedClock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// start starts a node. configure may be nil.
func (w *testEnv) start(d disk, configure func(*node.Config)) *server {
	w.t.Helper()
	s, err := w.tryStart(d, configure)
	w.must(err)
	return s
}

func (w *testEnv) tryStart(d disk, configure func(*node.Config)) (*server, error) {
	c := testcluster.DefaultConfig(w.t)
	c.Data = dataDir
	if configure != nil {
		configure(&c)
	}
	s := &server{w: w, clock: cmp.Or(w.clock, &skewedClock{})}
	s.node = testcluster.NewNode(w.t, c, node.WithFS(d.FS), node.WithClock(s.clock),
		node.WithSecrets(func(name string) (string, error) { return secretValue(name), nil }),
		node.WithS3(func(*resource.BackupS3) (objects.Store, error) { return w.store, nil }),
		node.WithSources(map[string]source.Factory{"postgres": newUnreachable}),
		node.WithOwnership(func(o *ownership.Options) { o.Erasures = refusingEraser{o.Erasures, w} }),
		node.WithShards(func(o *shard.Options) {
			o.IndexFS, o.Limits.SegmentBytes, o.Limits.EntryBytes = d.index, segmentBytes, 4<<10
		}))
	if err := s.node.TryStart(w.t.Context()); err != nil {
		return nil, err
	}
	s.Client = testcluster.NewClient(w.t, client.Options{Addrs: []string{s.node.Addr()}, Token: adminToken(d)})
	return s, nil
}

// adminToken returns the content of a node's admin.token.
func adminToken(d disk) string {
	f, err := d.Open(dataDir + "/admin.token")
	if err != nil {
		return ""
	}
	defer f.Close()
	token, _ := io.ReadAll(io.NewSectionReader(f, 0, 1<<10)) // an error shows as a rejected call
	return strings.TrimSpace(string(token))
}

// stop shuts the node down gracefully, which uploads its last writes. It may be called repeatedly.
func (s *server) stop() {
	_ = s.Close()
	s.node.Stop()
}

// finish waits until the backup covers all writes, and stops the node.
func (s *server) finish() {
	advanceTime(settleTime)
	s.stop()
}

func (s *server) apply(yaml string) {
	s.w.t.Helper()
	_, _, err := s.Apply(s.w.t.Context(), []client.Declarations{{Name: "test.yaml", Text: []byte(yaml)}})
	s.w.must(err)
}

func (s *server) backupStatus() client.BackupStatus {
	s.w.t.Helper()
	all, err := s.Backups(s.w.t.Context(), "")
	s.w.must(err)
	return all[0]
}

// newEvent returns an event with a new ID. About ten of them fill a segment.
func (w *testEnv) newEvent() client.Event {
	w.ids++
	return client.Event{ID: fmt.Sprint("e", w.ids), Type: "Happened", Data: fmt.Appendf(nil, `{"text":"%1500d"}`, w.ids)}
}

// put appends n events to a stream, one by one, and returns their IDs.
func (s *server) put(topic, key string, n int) (ids []string) {
	s.w.t.Helper()
	for range n {
		e := s.w.newEvent()
		_, err := s.Append(s.w.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}})
		s.w.must(err)
		ids = append(ids, e.ID)
	}
	return ids
}

// erase erases a stream, or the given events of it.
func (s *server) erase(topic, key string, events ...string) {
	s.w.t.Helper()
	_, err := s.Erase(s.w.t.Context(), topic, []string{key}, client.EraseOptions{Events: events, Now: true})
	s.w.must(err)
}

// read returns the IDs of a scope's events by key, without tombstones. A missing topic has none.
func (s *server) read(scope client.Scope) map[string][]string {
	s.w.t.Helper()
	ids := map[string][]string{}
	for e, err := range s.Read(s.w.t.Context(), scope, client.ReadOptions{}).All() {
		if refusal := (*client.Error)(nil); errors.As(err, &refusal) && refusal.Code == client.CodeNotFound {
			break
		}
		if s.w.must(err); e.Type != event.Tombstone {
			ids[e.Key] = append(ids[e.Key], e.ID)
		}
	}
	return ids
}

// wantStream fails the test unless a stream has exactly the given events.
func (s *server) wantStream(topic, key string, ids []string) {
	s.w.t.Helper()
	if got := s.read(client.StreamScope(topic, key))[key]; !slices.Equal(got, ids) {
		s.w.t.Fatalf("%s/%s has the events %v, want %v", topic, key, got, ids)
	}
}

func (w *testEnv) repository() (*repository.Repository, error) {
	return repository.Open(w.t.Context(), repository.Options{Store: objects.RetryReads(w.store), Key: w.key})
}

// prepare plans a restore to a disk. It contacts no old node.
func (w *testEnv) prepare(d disk, q restore.Request) (*restore.Plan, error) {
	repo, err := w.repository()
	if err != nil {
		return nil, err
	}
	q.FS, q.IndexFS, q.Dir, q.Recovery.AllowReachableNodes = d.FS, d.index, dataDir, true
	return restore.Prepare(w.t.Context(), repo, q)
}

// tryRestore plans and runs a restore.
func (w *testEnv) tryRestore(d disk, q restore.Request) (*restore.Plan, error) {
	p, err := w.prepare(d, q)
	if err == nil {
		_, err = p.Run(w.t.Context(), nil)
	}
	return p, err
}

// restore restores to a new disk, checks it, and starts the node.
func (w *testEnv) restore(q restore.Request) (*server, *restore.Plan) {
	w.t.Helper()
	d := newDisk()
	p, err := w.tryRestore(d, q)
	w.must(err)
	for i, s := range w.check(d).Shards {
		if planned := p.Shards[i]; s.LastOffset > planned.LastOffset {
			w.t.Fatalf("shard %d ends at offset %d, but the plan says %d", s.Number, s.LastOffset, planned.LastOffset)
		}
	}
	return w.start(d, nil), p
}

// check fails the test unless gesta check would find nothing on a disk.
func (w *testEnv) check(d disk) inspect.Report {
	w.t.Helper()
	report, err := inspect.Check(inspect.Options{FS: d.FS, Dir: dataDir})
	if err != nil || len(report.Findings) > 0 {
		w.t.Fatalf("the restored directory is not intact: %v, %+v", err, report.Findings)
	}
	return report
}

// at returns the request for a time.
func at(t time.Time) restore.Request { return restore.Request{Target: repository.Target{Time: t}} }
