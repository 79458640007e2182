package node

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

var backupLogMiB = flag.Int("backup-log-mib", 1024, "size of the log in the backup benchmarks")

// backupBench is a cluster with a client, and a store in a directory.
type backupBench struct {
	b      *testing.B
	client *client.Client
	store  *meteredStore
	ahead  atomic.Int64
}

// meteredStore counts the requests and the transferred bytes of a store. Once destroyed is set, writes fail.
type meteredStore struct {
	objects.Store
	requests, bytes atomic.Int64
	destroyed       atomic.Bool
}

func (s *meteredStore) count(bytes int) {
	s.requests.Add(1)
	s.bytes.Add(int64(bytes))
}

func (s *meteredStore) write(ctx context.Context, key string, data []byte, put func(context.Context, string, []byte) error) error {
	if s.destroyed.Load() {
		return memstore.ErrUnavailable
	}
	s.count(len(data))
	return put(ctx, key, data)
}

func (s *meteredStore) Put(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, key, data, s.Store.Put)
}

func (s *meteredStore) Create(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, key, data, s.Store.Create)
}

func (s *meteredStore) Get(ctx context.Context, key string) ([]byte, error) {
	data, err := s.Store.Get(ctx, key)
	s.count(len(data))
	return data, err
}

func (s *meteredStore) List(ctx context.Context, prefix, after string) ([]objects.Info, error) {
	s.count(0)
	return s.Store.List(ctx, prefix, after)
}

func (s *meteredStore) Delete(ctx context.Context, key string) error {
	s.count(0)
	return s.Store.Delete(ctx, key)
}

// Now is the clock of the nodes.
func (x *backupBench) Now() time.Time { return time.Now().Add(time.Duration(x.ahead.Load())) }

func (x *backupBench) must(err error) {
	x.b.Helper()
	if err != nil {
		x.b.Fatal(err)
	}
}

func newBackupBench(b *testing.B, size int) *backupBench {
	x := &backupBench{b: b, store: &meteredStore{Store: objects.NewDirectory(vfs.OS(), b.TempDir())}}
	configs := make([]Config, size)
	var peers []string
	for i := range configs {
		c := DefaultConfig()
		if c.Data, c.GRPC, c.HTTP = b.TempDir(), "127.0.0.1:0", "127.0.0.1:0"; size > 1 {
			c.Cluster.NodeID, c.Cluster.PeerListen = fmt.Sprint("n", i), testkit.FreeAddr(b)
			peers = append(peers, c.Cluster.NodeID+"="+c.Cluster.PeerListen)
		}
		configs[i] = c
	}
	addrs := make([]string, size)
	var started sync.WaitGroup
	for i, c := range configs {
		started.Go(func() {
			c.Cluster.Initial = strings.Join(peers, ",")
			n, err := Start(b.Context(), c, WithClock(x), WithS3(func(*resource.BackupS3) (objects.Store, error) { return x.store, nil }))
			if err != nil {
				b.Error(err)
				return
			}
			addrs[i] = n.Addr()
			b.Cleanup(func() { _ = n.Close(context.Background()) })
		})
	}
	started.Wait()
	var err error
	x.client, err = client.New(client.Options{Addrs: addrs, Timeout: time.Minute})
	x.must(err)
	b.Cleanup(func() { _ = x.client.Close() })
	return x
}

// backUp applies a backup with the given interval, and waits until it has the whole log.
func (x *backupBench) backUp(every string) client.BackupStatus {
	_, _, err := x.client.Apply(x.b.Context(), []client.Declarations{{Text: []byte("{kind: backup, name: bench, to: {s3: {bucket: bench}}, every: " + every + "}")}})
	x.must(err)
	return x.awaitUploaded()
}

func (x *backupBench) awaitUploaded() client.BackupStatus {
	for ; ; <-time.After(100 * time.Millisecond) {
		all, err := x.client.Backups(x.b.Context(), "")
		x.must(err)
		if all[0].State == "running" && all[0].PendingBytes == 0 {
			return all[0]
		}
	}
}

// load appends events of a size from 64 callers for as long as more returns true. The events compress to about half.
func (x *backupBench) load(size int, more func() bool) {
	var callers sync.WaitGroup
	for caller := range 64 {
		callers.Go(func() {
			data, random := make([]byte, size), rand.NewChaCha8([32]byte{byte(caller)})
			for i := 0; more(); i++ {
				_, _ = random.Read(data[:size/2])
				events := []client.Event{{Type: "T", ContentType: "application/octet-stream", Data: data}}
				if _, err := x.client.Append(x.b.Context(), client.Append{Topic: "bench", Key: fmt.Sprint(caller, i%400), Events: events}); err != nil {
					x.b.Error(err)
					return
				}
			}
		})
	}
	callers.Wait()
}

// times returns a function that returns true n times.
func times(n int) func() bool {
	var calls atomic.Int64
	return func() bool { return calls.Add(1) <= int64(n) }
}

func (x *backupBench) fill(mib int) { x.load(64<<10, times(16*mib)) }

// BenchmarkBackupAppend measures appends without and with a backup. Run it with -benchtime=30s, so that it spans several
// rounds and segments.
func BenchmarkBackupAppend(b *testing.B) {
	for _, enabled := range []bool{false, true} {
		b.Run(fmt.Sprintf("backup=%v", enabled), func(b *testing.B) {
			x := newBackupBench(b, 1)
			if enabled {
				x.backUp("5s")
			}
			b.ResetTimer()
			x.load(256, times(b.N))
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "events/s")
		})
	}
}

// BenchmarkBackupIdleHour measures the requests to the store in an idle hour, with the default interval. It takes a real
// hour, because the backup also polls the store on timers, which do not follow the node's clock.
func BenchmarkBackupIdleHour(b *testing.B) {
	x := newBackupBench(b, 1)
	x.fill(*backupLogMiB)
	x.backUp("5s")
	// The first catalog after the upload lists every object, so skip the first hour, one checkpoint at a time.
	for range 12 {
		x.ahead.Add(int64(5 * time.Minute))
		<-time.After(7 * time.Second)
	}
	x.store.requests.Store(0)
	x.store.bytes.Store(0)
	cpu := cpuTime()
	for b.Loop() {
		<-time.After(time.Hour)
	}
	b.ReportMetric(float64(x.store.requests.Load())/float64(b.N), "requests/hour")
	b.ReportMetric(float64(x.store.bytes.Load())/float64(b.N), "bytes/hour")
	b.ReportMetric(float64((cpuTime()-cpu).Milliseconds())/b.Elapsed().Seconds(), "cpu-ms/s")
}

// BenchmarkBackupMemory measures the peak growth of the live heap while a node uploads a backlog of chunks and segments
// at the same time.
func BenchmarkBackupMemory(b *testing.B) {
	x := newBackupBench(b, 1)
	x.backUp("1s")
	defer debug.SetGCPercent(debug.SetGCPercent(5)) // so that the heap has little garbage
	var peak int64
	for b.Loop() {
		x.must(x.client.PauseBackup(b.Context(), ""))
		x.fill(*backupLogMiB)
		<-time.After(5 * time.Second) // sealing and indexing
		runtime.GC()
		runtime.GC() // empties the pools
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		before := int64(stats.HeapAlloc)
		x.must(x.client.ResumeBackup(b.Context(), "", false))
		ctx, stop := context.WithCancel(b.Context())
		var sampling sync.WaitGroup
		sampling.Go(func() {
			for ; ctx.Err() == nil; <-time.After(5 * time.Millisecond) {
				runtime.ReadMemStats(&stats)
				peak = max(peak, int64(stats.HeapAlloc)-before)
			}
		})
		x.awaitUploaded()
		stop()
		sampling.Wait()
	}
	b.ReportMetric(float64(peak)/(1<<20), "added-MiB")
}

// BenchmarkBackupDataLoss measures the acknowledged writes that a restore lacks when the three nodes of a cluster are
// destroyed under load. Each iteration ends the nodes' access to the store at a random time.
func BenchmarkBackupDataLoss(b *testing.B) {
	x := newBackupBench(b, 3)
	timeline := x.backUp("5s").Timeline
	repo, err := repository.Open(b.Context(), repository.Options{Store: x.store.Store})
	x.must(err)
	var worst time.Duration
	for b.Loop() {
		destroyed := time.Now().Add(10*time.Second + rand.N(5*time.Second))
		time.AfterFunc(time.Until(destroyed), func() { x.store.destroyed.Store(true) })
		x.load(256, func() bool { return !x.store.destroyed.Load() })
		catalog, err := repo.Load(b.Context(), timeline)
		x.must(err)
		plan, err := catalog.Plan(repository.Target{})
		x.must(err)
		worst = max(worst, destroyed.Sub(time.Unix(0, plan.Shards[0].End.Recorded)))
		x.store.destroyed.Store(false)
		x.awaitUploaded()
	}
	b.ReportMetric(worst.Seconds(), "max-lost-s")
}
