package system

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/test/system/model"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	segmentBytes = 16 << 10
	entryBytes   = 4 << 10
	// idWindow is the deduplication window, for which an erasure without "now" stays pending. It spans several steps.
	idWindow = 40 * time.Second
	// eraseEvery delays those erasures further.
	eraseEvery = 10 * time.Second
	adminToken = "the-token-of-the-test-operator"
)

// startViews makes views index and drop even a single row in batches, which later steps overlap. Their cache is
// so small that it evicts.
func startViews(h *node.ViewHost) (node.ViewService, error) {
	return viewnode.StartWith(h, view.Sizes{
		Batching:   maintain.Batching{LargePages: 1, StepRows: 1, Pause: 50 * time.Millisecond},
		CachePages: 3,
	})
}

var quiet = slog.New(slog.DiscardHandler)

// system is a cluster with its backup, its application and their model.
type system struct {
	t     *testing.T
	shape shape
	model *model.Model

	cluster *testcluster.Cluster
	ca      *testkit.CA
	store   *memstore.Store

	shopToken, analystToken string
	admin, shop, analyst    *client.Client
	readers                 []*client.Client // each reaches only one node
	clients                 []*client.Client // all that are open
	builds                  map[int]runningBuild
	live                    *liveLookup // nil until it is first checked

	pausedViews atomic.Value // the name of the node whose views must not advance

	applied  []string          // the resources that the cluster has
	policies map[string]string // the retention policies, by topic

	times     map[int]time.Time    // when each step ended
	points    map[int]restorePoint // by step
	completed map[receiptID]receipt
}

// start starts a cluster and the application.
func start(t *testing.T, shape shape) *system {
	s := startCluster(t, shape)
	s.applyChanges()
	s.startApplication()
	s.awaitRecovery()
	return s
}

// startCluster starts a cluster that has the users' tokens, and no resources.
func startCluster(t *testing.T, shape shape) *system {
	s := &system{
		t: t, shape: shape, model: model.New(),
		cluster: testcluster.New(t, nodeNames[:shape.nodes]...), ca: testkit.NewCA(t), store: memstore.New(nil),
		builds: map[int]runningBuild{}, times: map[int]time.Time{}, points: map[int]restorePoint{},
		completed: map[receiptID]receipt{},
	}
	for _, n := range s.cluster.Nodes() {
		s.configure(n)
	}
	s.cluster.Start()
	s.admin = s.connect(adminToken, s.cluster.Running()...)
	for range shape.shards - 1 {
		_, err := s.admin.AddShard(t.Context(), uint32(shape.nodes))
		s.must(err)
	}
	s.shopToken = s.createToken("shop")
	s.analystToken = s.createToken("analyst")
	return s
}

func (s *system) createToken(name string) string {
	token, err := s.admin.CreateToken(s.t.Context(), name, 0)
	s.must(err)
	return token.Secret
}

// configure enables every feature on a new node.
func (s *system) configure(n *testcluster.Node) {
	c := &n.Config
	c.CompressAfter = "1s"
	c.Limits.IDWindow = idWindow
	c.EraseEvery = eraseEvery
	c.InitialAccess = "enforced"
	c.AdminTokenFile = filepath.Join(s.t.TempDir(), "token")
	s.must(os.WriteFile(c.AdminTokenFile, []byte(adminToken), 0o600))
	c.Cluster.Replication = int64(s.shape.nodes)
	c.Cluster.PeerCA = s.ca.File
	c.Cluster.PeerCert, c.Cluster.PeerKey = s.ca.Sign(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	n.LosesDerivedWrites = true
	n.ConfigureShard = func(o *shard.Options) {
		o.Limits.SegmentBytes = segmentBytes
		o.Limits.EntryBytes = entryBytes
	}
	s.resetConnectors(n)
}

// resetConnectors replaces a node's connectors, whose memory must not survive a crash.
func (s *system) resetConnectors(n *testcluster.Node) {
	files := &sqlite.Files{Dir: sinkDir(n)}
	store := s.store
	n.Options = []node.Option{
		node.WithViews(s.pausable(startViews)),
		node.WithS3(func(*resource.BackupS3) (objects.Store, error) { return store, nil }),
		node.WithSinkResidue(files.Residue),
		node.WithSink("sqlite", func(spec *resource.Subscription) (subscription.OpenedSink, error) {
			sink, err := files.Open(spec)
			return subscription.OpenedSink{TxSink: sink}, err
		}),
	}
}

func sinkDir(n *testcluster.Node) string { return filepath.Join(n.Config.Data, "sqlite") }

// connect returns a client that reaches only the given nodes.
func (s *system) connect(token string, nodes ...*testcluster.Node) *client.Client {
	db := testcluster.NewClient(s.t, s.clientOptions(token, nodes))
	s.clients = append(s.clients, db)
	return db
}

func (s *system) clientOptions(token string, nodes []*testcluster.Node) client.Options {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Config.GRPC)
	}
	dial := testkit.Dialer(s.t)
	dialListed := func(ctx context.Context, addr string) (net.Conn, error) {
		if !slices.Contains(addrs, addr) {
			return nil, syscall.ECONNREFUSED
		}
		return dial(ctx, addr)
	}
	return client.Options{Addrs: addrs, Token: token, Dial: dialListed, Logger: quiet, Timeout: testkit.Timeout}
}

// startApplication connects all users to the running nodes, and starts the model's builds.
func (s *system) startApplication() {
	s.stopApplication()
	nodes := s.cluster.Running()
	s.admin = s.connect(adminToken, nodes...)
	s.shop = s.connect(s.shopToken, nodes...)
	s.analyst = s.connect(s.analystToken, nodes...)
	for _, n := range nodes {
		s.readers = append(s.readers, s.connect(s.shopToken, n))
	}
	for _, build := range s.model.Config.Builds {
		s.serve(build)
	}
}

func (s *system) stopApplication() {
	s.stopLiveLookup()
	for build := range s.builds {
		s.retire(build)
	}
	for _, db := range s.clients {
		s.must(db.Close())
	}
	s.clients = nil
	s.readers = nil
}

// fail ends the scenario. Shrinking preserves the name of the check.
func (s *system) fail(check string, err error) {
	s.t.Helper()
	s.t.Fatalf("%s%s: %v", violationPrefix, check, err)
}

// must ends the scenario if a call has failed.
func (s *system) must(err error) {
	s.t.Helper()
	if err != nil {
		s.fail(fmt.Sprintf("call (%s)", client.CodeOf(err)), err)
	}
}

// await ends the scenario unless a check passes eventually.
func (s *system) await(name string, check func() error) {
	s.t.Helper()
	if err := eventually(check); err != nil {
		s.fail(name, err)
	}
}

// eventually repeats a check until it passes or the time is up, and returns its last result.
func eventually(check func() error) error {
	deadline := time.Now().Add(testkit.Timeout)
	for interval := 50 * time.Millisecond; ; interval = min(2*interval, 5*time.Second) {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		advanceTime(interval)
	}
}

func advanceTime(d time.Duration) { <-time.After(d) }
