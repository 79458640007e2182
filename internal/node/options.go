package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"io/fs"
	"log/slog"
	"net/http"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/holders"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Option configures a node's dependencies and extensions, as opposed to its settings.
type Option func(*options)

type options struct {
	version      string
	log          *slog.Logger
	fs           vfs.FS
	feature      uint32
	clock        clock.Clock
	network      Network
	incarnations func() uint64
	shard        func(*shard.Options)
	retention    func(*retention.Options)
	ownership    func(*ownership.Options)
	extraServers []ExtraServer
	workers      []Workers
	checks       []func() gateway.Check
	workerFault  func(worker, activity string) error
	peerFault    func(method string) error
	// stallThreshold is the time after which work without progress is a problem.
	stallThreshold time.Duration
	// sinks holds the sink connectors for subscriptions.
	sinks       map[string]subscription.Factory
	sinkUsage   func() SinkUsage
	sinkResidue holders.SinkResidue
	migrations  runner.Migrations
	// idleConnectors keeps the node from running sources and subscriptions.
	idleConnectors bool
	// sources holds the source connectors.
	sources map[string]source.Factory
	// backedWriter and backedReader write to and read from the Kafka topics behind Kafka-backed topics.
	backedWriter backed.Factory
	backedReader source.Factory
	// secrets detects rotations of the secrets that the connectors read. It may be nil.
	secrets *supervisor.Secrets
	// logins is the connectors' registry, or nil. loginMonitor is set when the node starts.
	logins       *login.Registry
	loginMonitor *login.Monitor
	// readSecret returns the value of a secret, and openS3 the store of a backup. Both may be nil.
	readSecret func(name string) (string, error)
	openS3     func(*resource.BackupS3) (objects.Store, error)
	// certificates is loaded from the settings. It is nil without TLS.
	certificates *certificates
	// configSources is where the settings came from, if that is known.
	configSources Sources
	// health is the node's registry of problems.
	health *health.Registry
	// onListen is called once the node's addresses are bound, before the node logs anything.
	onListen func(*Node)
	// views starts the views. If it is nil, the node maintains none.
	views ViewEngine
	// console holds the web console's files. If it is nil, the node serves no console.
	console fs.FS

	// sampling and terminal are nil unless the node is that of gesta dev.
	sampling *entity.SampleLimits
	terminal func(message string)

	compactionNotice *compactionNotice // may be nil
}

// WithConsole makes the node serve the web console's files at /console/.
func WithConsole(files fs.FS) Option { return func(o *options) { o.console = files } }

// WithSecrets makes the node restart a source, subscription or backup when one of its secrets changes. read returns a
// secret's current value, and also supplies the encryption keys of backups.
func WithSecrets(read func(name string) (string, error)) Option {
	return func(o *options) { o.secrets, o.readSecret = supervisor.NewSecrets(read), read }
}

func newOptions(opts []Option) *options {
	o := &options{
		version: "unknown", log: slog.New(slog.DiscardHandler), fs: vfs.OS(), clock: clock.System(), network: osNetwork{},
		feature: cluster.MaxFeatureLevel, shard: func(*shard.Options) {}, stallThreshold: health.StallThreshold,
		retention: func(*retention.Options) {}, sinkUsage: func() SinkUsage { return SinkUsage{} }, onListen: func(*Node) {},
		incarnations: datadir.RandomIncarnation,
	}
	for _, set := range opts {
		set(o)
	}
	o.log = deduplicated(slog.New(redactingHandler{o.log.Handler()}))
	o.health = health.NewRegistry(o.clock, o.stallThreshold)
	return o
}

// WithIdleConnectors makes the node run no sources and subscriptions on the shards that it leads.
func WithIdleConnectors() Option { return func(o *options) { o.idleConnectors = true } }

// WithMigrations lets an extension migrate the events of its own subscriptions.
func WithMigrations(m runner.Migrations) Option { return func(o *options) { o.migrations = m } }

// WithVersion sets the version that the node reports.
func WithVersion(v string) Option { return func(o *options) { o.version = v } }

// WithLogger sets the node's logger. By default, logs are discarded. Identical warnings and errors are logged at most
// once a minute.
func WithLogger(l *slog.Logger) Option { return func(o *options) { o.log = l } }

// WithOnListen registers a function that is called as soon as the node's addresses are known, before the first log
// line.
func WithOnListen(onListen func(*Node)) Option { return func(o *options) { o.onListen = onListen } }

// WithFS makes the node store its data on fsys instead of the operating system's file system.
func WithFS(fsys vfs.FS) Option { return func(o *options) { o.fs = fsys } }

// WithFeatureLevel makes the node announce another feature level than this release's, for tests.
func WithFeatureLevel(level uint32) Option { return func(o *options) { o.feature = level } }

// WithClock replaces the node's wall clock. Timeouts and tickers still use the system clock.
func WithClock(c clock.Clock) Option { return func(o *options) { o.clock = c } }

// WithStallThreshold sets the time after which work without progress is a problem. Tests shorten it.
func WithStallThreshold(d time.Duration) Option { return func(o *options) { o.stallThreshold = d } }

// WithNetwork makes the node listen and connect to its peers and webhook handlers through n.
func WithNetwork(n Network) Option { return func(o *options) { o.network = n } }

// WithIncarnations replaces the random source of a new data directory's replica ID, so that a test can seed it.
func WithIncarnations(next func() uint64) Option { return func(o *options) { o.incarnations = next } }

// WithShards registers a function that can inspect and modify each shard's options before the shard is opened.
func WithShards(change func(*shard.Options)) Option { return func(o *options) { o.shard = change } }

// WithRetention registers a function that can inspect and modify the retention options.
func WithRetention(change func(*retention.Options)) Option {
	return func(o *options) { o.retention = change }
}

// Components holds the shared components that a node provides to extensions. Supplying protocols as extensions lets a
// program link only the ones that it uses.
type Components struct {
	Starting       rpc.Starting // reports why the node is not ready before the gateway exists
	Limits         *limits.Limits
	Memory         *gateway.Memory // memory budget for requests and responses, shared by all connections
	TLS            *tls.Config     // for clients; nil means plaintext
	WebTLS         *tls.Config     // for HTTP, where client certificates are opt-in; nil means plaintext
	AllowPlaintext bool            // accept plaintext in addition to TLS
	Logger         *slog.Logger
	Caller         *authz.Identity // identity of compatibility clients without credentials; may be nil
	// CheckHost returns an error for an HTTP request that may be a DNS rebinding attack.
	CheckHost func(*http.Request) error
	// AwaitStreamed is source.Server.AwaitStreamed. Call it only after Server.Open.
	AwaitStreamed func(ctx context.Context, source string) error
}

// RPC returns the options for a gRPC server that uses these components.
func (p *Components) RPC() rpc.Options {
	return rpc.Options{Starting: p.Starting, Limits: p.Limits, Memory: p.Memory, TLS: p.TLS, AllowPlaintext: p.AllowPlaintext, Caller: p.Caller}
}

// ExtraServer describes an additional listener for clients that use another protocol.
type ExtraServer struct {
	Name string // used in logs and errors
	Addr string // HOST:PORT; port 0 selects a free port
	New  func(*Components) Server
	// Setting is the name of the setting that controls the address, for use in errors. It defaults to Name.
	Setting string
	// Port, if set, keeps the port closed, and the node from being ready, until the server opens it.
	Port *DelayedPort
}

// WithServer adds a client-facing listener. It is subject to the same address and TLS checks as gRPC and HTTP.
func WithServer(d ExtraServer) Option {
	return func(o *options) {
		o.extraServers = append(o.extraServers, d)
		if d.Port != nil {
			o.checks = append(o.checks, d.Port.check)
		}
	}
}

// Workers is called once the node is serving, and returns a function to run on the leader of each shard. See
// router.Router.RegisterWorker for that function's arguments.
type Workers func(g *gateway.Gateway, p *Components) func(context.Context, router.LeaderHandle)

// WithWorkers runs a worker for every shard for as long as the node leads that shard.
func WithWorkers(w Workers) Option { return func(o *options) { o.workers = append(o.workers, w) } }

// WithPeerFault calls fault before each request from another node, for tests. An error fails the request.
func WithPeerFault(fault func(method string) error) Option {
	return func(o *options) { o.peerFault = fault }
}

// WithWorkerFault sets background.Runner.Fault, for tests.
func WithWorkerFault(fault func(worker, activity string) error) Option {
	return func(o *options) { o.workerFault = fault }
}

// WithCheck adds a readiness check. While it fails, its reason is included wherever the node reports readiness.
func WithCheck(check func() gateway.Check) Option {
	return func(o *options) { o.checks = append(o.checks, check) }
}

// addresses returns the addresses of the listeners added with WithServer.
func (o *options) addresses() (all []address) {
	for _, d := range o.extraServers {
		e := listenerSpec{name: d.Name, setting: cmp.Or(d.Setting, d.Name), stage: stageClients, abortMessage: "canceled in-flight " + d.Name + " requests"}
		e.newServer = func(n *Node) Server { return d.New(n.components) }
		e.port = d.Port
		all = append(all, address{e, d.Addr})
	}
	return all
}
