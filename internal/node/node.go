package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action/actionadmin"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/action/timers"
	declaration "github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/mirror/verify"
	"github.com/gesta-db/gesta/internal/node/clusteradmin"
	"github.com/gesta-db/gesta/internal/node/healthadmin"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	grpcserver "github.com/gesta-db/gesta/internal/server/grpc"
	"github.com/gesta-db/gesta/internal/server/otlp"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription/remotelog"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
)

// Node is a running server.
type Node struct {
	config     Config
	log        *slog.Logger
	version    string
	console    fs.FS // nil if the node serves no console
	metrics    *metrics
	health     *health.Registry
	components *Components
	dataDir    *datadir.Dir
	// adminAuth is atomic because the admin listener starts before it is set.
	adminAuth    atomic.Pointer[authn.AdminAuth]
	access       authn.Authorizer
	authorizer   authz.Enforcer // evaluates the access rules
	certificates *certificates  // nil without TLS
	authn        *authn.Server
	issuers      *oidc.Issuers
	engine       *engine
	gateway      *gateway.Gateway
	states       entityStates
	disk         *diskMonitor
	load         loadTracker
	breakers     openBreakers
	resources    *declaration.Server
	problems     *healthadmin.Server
	starting     *readiness
	push         *otlp.Pusher // nil until started

	listeners     listeners
	clients       *connLimiter // shared by all client-facing listeners
	grpc          *grpcserver.Server
	subscriptions *runner.Subscriptions
	outbox        *outbox.Outbox
	timers        *timers.Workers
	timerControl  *timers.Controller
	commands      *actionadmin.CommandFinder
	sources       *source.Sources
	policies      *retention.Policies
	retention     *retention.Topics   // set before requests are served
	sourceServer  *source.Server      // set before requests are served
	verifier      *verify.Server      // set before requests are served
	backups       *backup.Server      // set before requests are served
	erasures      *retention.Erasures // set before requests are served
	owners        *ownership.Service
	consumers     *subscriptionadmin.Server // set before requests are served

	views   ViewService      // nil if the node maintains no views
	viewUse *viewuse.Tracker // set before requests are served

	cache    *localcache.Cache
	folds    *entity.FoldChecker  // nil without WithSampling
	terminal func(message string) // nil without WithTerminal

	stopBackground context.CancelFunc
	stopWebhooks   context.CancelFunc // set once the node is serving
	serving        sync.WaitGroup
	failed         chan error // receives the first fatal error
	closeOnce      sync.Once
	closeErr       error
}

// Start opens the data directory and serves requests until Close is called. It returns once the node accepts appends.
// If a step fails or ctx is done first, Start releases everything that it opened and returns the error.
func Start(ctx context.Context, c Config, opts ...Option) (*Node, error) {
	o := newOptions(opts)
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if err := c.checkClients(append(c.clientAddresses(), o.addresses()...)); err != nil {
		return nil, err
	}
	n := &Node{
		config: c, log: o.log, version: o.version, console: o.console, metrics: newMetrics(), failed: make(chan error, 1), starting: &readiness{},
		health: o.health, terminal: o.terminal,
	}
	n.metrics.startGauges(o.version, func() bool { ready, _ := n.starting.Ready(); return ready })
	if err := n.open(ctx, o); err != nil {
		n.abortStart()
		if ctx.Err() != nil {
			n.log.Info("stopped before the node was ready")
		}
		return nil, err
	}
	return n, nil
}

// open starts the node from the bottom up: listeners, data directory, log, gateway. The servers start responding once
// the data directory is open, and report why the node is not ready until the last step.
func (n *Node) open(ctx context.Context, o *options) (err error) {
	c := &n.config
	if o.certificates, err = openCertificates(c, o.clock, n.log); err != nil {
		return err
	}
	n.certificates, n.starting.certificates = o.certificates, o.certificates
	if n.listeners, err = listen(o.network, append(c.addresses(), o.addresses()...)); err != nil {
		return err
	}
	n.clients = newConnLimiter(openFilesLimit(), n.log)
	n.components = &Components{
		Starting: n.starting, Limits: &c.Limits, Memory: gateway.NewMemory(c.inFlightLimit(), &c.Limits),
		TLS: o.certificates.server(true), WebTLS: o.certificates.server(c.Web.ClientCertificates), AllowPlaintext: c.prefersTLS(), Logger: n.log, Caller: c.compatIdentity(),
		CheckHost:     n.newHostCheck(o),
		AwaitStreamed: func(ctx context.Context, source string) error { return n.sourceServer.AwaitStreamed(ctx, source) },
	}
	n.serve(stageAlways)
	hooks, err := c.readWebhooks()
	if err != nil {
		return err
	}
	if n.dataDir, err = datadir.OpenWith(o.fs, c.Data, c.Cluster.NodeID, o.incarnations); err != nil {
		return err
	}
	if err := n.initAdminAuth(o); err != nil {
		return err
	}
	n.recordRefusals()
	o.onListen(n)
	n.logStartup(c.exposed(c.clientAddresses()))
	n.startPush(ctx, o.version)
	n.serve(stageClients)
	if err := n.awaitSpace(ctx, o.fs); err != nil {
		return err
	}
	began := time.Now()
	if n.engine, err = openEngine(n.dataDir, c, n.listeners, n.metrics, o, n.fail); err != nil {
		return err
	}
	n.starting.host.Store(n.engine.host)
	n.serve(stagePeers)
	if err := n.engine.host.Open(ctx); err != nil {
		return err
	}
	n.sources = n.newSources(o)
	n.openGateway(o)
	n.serveResources(o)
	n.openMetrics()
	n.serveProblems()
	if n.engine.peers == nil {
		if others := n.engine.host.OtherVoters(); len(others) > 0 {
			return invalidSetting("peer_listen", "is not set, but this node must reach other voters (%s); start it with its previous peer address, or see gesta recover if the other nodes are permanently lost", strings.Join(others, ", "))
		}
		// On a standalone node, wait for the first shard. No other node can take over its leadership afterward.
		if err := n.engine.host.WaitServing(ctx, gateway.FirstShard); err != nil {
			return err
		}
	}
	if err := n.awaitFeatureLevel(ctx); err != nil {
		return err
	}
	if n.folds != nil {
		n.folds.Load(n.engine.runNumber())
	}
	if c.Paused {
		if err := n.engine.host.AutoPause(ctx); err != nil {
			return err
		}
	}
	n.startBackups(o)
	n.startSources(o)
	n.startSubscriptions(o) // after sources, which subscriptions wait for
	actions := n.startTimers(o)
	if err := n.startViews(o); err != nil { // before retention, which asks them about erasures
		return err
	}
	n.startRetention(o, actions)
	n.startOwners(o)
	n.startSchemas()
	n.startConstraints()
	n.serveBuilds()
	if err := n.resumeErasures(ctx); err != nil {
		return err
	}
	n.authn.AwaitKnown(ctx, meta.LeaderTimeout)
	c.warnIfPermissive(n.log, n.authorizer.Policy())
	n.listeners.open(n.gateway)
	n.starting.gateway.Store(n.gateway)
	n.startBackground(o)
	n.startWebhooks(hooks, o.network)
	for _, workers := range o.workers {
		n.engine.router.RegisterWorker("extension", health.WorkerStalled, workers(n.gateway, n.components))
	}
	for _, d := range o.extraServers {
		n.log.Info("listening", "door", d.Name, "addr", n.listeners.addr(d.Name))
	}
	ready := []any{"grpc", n.Addr(), "http", n.HTTPAddr(), "data", c.Data, "node", n.dataDir.Identity().NodeID,
		"version", o.version, "took", time.Since(began).Round(time.Millisecond).String()}
	if n.console != nil {
		ready = append(ready, "console", n.ConsoleURL())
	}
	n.log.Info("ready", ready...)
	return nil
}

// logStartup logs the effective settings, and warns about conditions that the operator may not have intended.
func (n *Node) logStartup(exposed bool) {
	n.config.logSettings(n.log)
	for _, name := range strings.Fields(n.config.unknownEnv) {
		n.log.Warn("ignoring environment variable " + name + ", which is not a setting")
	}
	n.certificates.logExpiryWarnings(n.log)
	if n.dataDir.Fresh {
		n.log.Info("created a new data directory", "data", n.config.Data, "node", n.ID())
	}
	if exposed {
		n.log.Warn("listening on a non-loopback address without TLS; anyone who can reach the port can read and write all data", "grpc", n.Addr(), "http", n.HTTPAddr())
	}
}

func (n *Node) startPush(ctx context.Context, version string) {
	what, warnings := otlp.FromEnv()
	for _, w := range warnings {
		n.log.Warn(w)
	}
	n.push = otlp.Start(ctx, otlp.Options{Settings: what, Version: version, Node: n.ID(), Metrics: n.metrics.registry, Logger: n.log})
	if what.Any() {
		n.log.Info("exporting telemetry over OTLP", "traces", what.Traces, "metrics", what.Metrics)
	}
}

func (n *Node) openGateway(o *options) {
	i := n.engine.host.Identity()
	group := n.engine.host.Meta()
	n.initAuthn(o)
	n.timerControl = &timers.Controller{Meta: group, Router: n.engine.router, Others: n.engine.callOthers, TestClock: n.config.Timers.TestClock, Clock: o.clock}
	n.timerControl.ServePeers(&n.engine.mux)
	n.policies = retention.NewPolicies(group)
	n.cache = &localcache.Cache{FS: o.fs, Dir: n.dataDir.Path(localcache.DirName), Logger: n.log}
	n.folds = n.newFoldChecker(o)
	n.gateway = gateway.New(gateway.Options{
		Converter: n.engine.schemas,
		Retention: func(ctx context.Context, t *gateway.Topic, all bool) *gestav1.TopicKeep {
			return n.retention.Describe(ctx, t, all)
		},
		Authorizer: n.access, Authenticator: n.authn, Audit: n.newAuditLog(o),
		Log: n.engine.router, Topics: topicStore{group}, Cursors: cursorStore{group}, IsReserved: group.Reserved, ClusterReady: n.clusterReady, Limits: &n.config.Limits, Clock: o.clock, Listener: n.gatewayListener(), Tracer: n.push.Tracer(), Checks: o.checks,
		Identity: gateway.Identity{
			NodeID: i.Node, ClusterID: i.Cluster, ClusterName: n.config.Cluster.Name, Version: o.version, Started: time.Now(),
			CORSAnyOrigin: slices.Contains(splitList(n.config.Web.CORSOrigins), "*"),
		},
		Entities: &gateway.EntityOptions{
			Logger: n.log.With("part", "entities"), Listener: n.entityListener(), IDs: newCommandIDPrefix(),
			Placement: n.engine.host, Nodes: n.engine.entityPeers(), OtherMembers: n.engine.otherReplicas, LivePeers: n.livePeers,
			Shards:     entityShards{n.engine, i.Replica, i.Node},
			Compaction: n.policies.Compaction,
			Cache:      n.cache,
			Others:     n.engine.callOthers,
			Refold:     n.config.Refold,
			CheckPast:  n.engine.coverage.CheckState,
			Migrations: func() entity.Migrations { return n.engine.schemas.View() },
			PendingCommands: func(ctx context.Context, kind string, wanted func(string) bool) ([]string, error) {
				return n.commands.Pending(ctx, kind, wanted)
			},
			PendingFields: func(
				ctx context.Context, kind string, wanted func(string) bool, dropped func(string, *event.Payload) string,
			) (map[string]string, error) {
				return n.commands.DroppedFields(ctx, kind, wanted, dropped)
			},

			Constraints: n.engine.constraintsOf,
			Resources:   resourceChecker{n},
			EnableActions: func(ctx context.Context, kinds []string) error {
				ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
				defer cancel()
				return group.EnableActions(ctx, kinds)
			},
			ClockShift: n.timerControl.CommandShift(), Descriptors: n.engine.schemas, ShardEnd: n.engine.shardEnd,
			FoldChecker: n.folds,
		},
	})
	n.health.Register(n.rollbackProblems)
	n.health.Register(n.eventFieldProblems)
	n.health.Register(n.staleStateProblems)
	n.states.SinkStates = gateway.SinkStates{
		Gateway: n.gateway, Caller: subscriptionCaller, Load: n.engine.router.Load, Refold: n.config.Refold,
		ForExpressions: true,
	}
	if n.config.Refold && n.folds == nil {
		n.log.Warn("ignoring snapshots, and rebuilding views whenever a handler attaches; use --refold only for development")
	}
	gestav1.RegisterClusterServer(n.gateway.Admin(), n.clusterAdmin())
	gestav1.RegisterAccessServer(n.gateway.Admin(), n.authn)
	n.authn.ServePeers(&n.engine.mux)
	n.disk = &diskMonitor{fs: o.fs, dir: n.config.Data, minFree: uint64(n.config.MinFreeDisk), gateway: n.gateway, log: n.log}
	if n.engine.peers != nil {
		n.disk.low = n.engine.host.SetLowDisk
		n.engine.peers.health.Store(n.localHealth)
	}
	n.disk.poll()
}

// clusterAdmin returns the server for the cluster calls of the admin API.
func (n *Node) clusterAdmin() *clusteradmin.Server {
	return clusteradmin.NewServer(n.engine.host, clusteradmin.Options{
		DefaultFactor: int(n.config.Cluster.Replication), LocalHealth: n.localHealth, CheckNodeID: checkNodeID,
	})
}

// localHealth returns the parts of this node's health that package cluster cannot determine by itself.
func (n *Node) localHealth() cluster.Health {
	h := cluster.Health{Started: n.gateway.Identity().Started, Load: n.load.load()}
	ready, checks := n.gateway.Ready()
	h.Ready, h.Reasons = ready, append(n.certificates.expiryWarnings(), n.engine.peers.rejections()...)
	for _, c := range checks {
		if !c.OK {
			h.Reasons = append(h.Reasons, c.Reason)
		}
	}
	n.gateway.EvictConflictingHandlers()
	h.HandlerOrigin, h.HandlerRevision = n.gateway.HandlerRevision()
	d := n.disk.disk()
	h.Disk = cluster.Disk{Free: d.Free, MinFree: d.Floor, Total: d.Total}
	return h
}

func (n *Node) openMetrics() {
	shards := n.engine.shards
	n.metrics.gauges(gaugeSources{
		shards: shards.values,
		topics: n.engine.host.Meta().TopicCount, disk: n.disk.disk, connections: n.listeners.connections, streams: n.grpc.Streams,
		index:    shards.index,
		freed:    shards.freed,
		entities: n.gateway.EntityStats,
	})
	n.metrics.clusterGauges(n.engine.host, n.clusterAdmin())
	n.metrics.expiryGauge(n.certificates)
}

// fail reports a fatal error on Failed: a listener has stopped, or the cluster has removed this node. It may be called
// repeatedly; only the first error is kept.
func (n *Node) fail(err error) {
	select {
	case n.failed <- err:
	default: // a failure is already pending
	}
}

// startBackground starts the node's background tasks, including the periodic checks of disk space and readiness.
func (n *Node) startBackground(o *options) {
	ctx, stop := context.WithCancel(context.Background())
	n.stopBackground = stop
	publishReadiness := func() {
		ready, _ := n.gateway.Ready()
		n.listeners.setReady(ready)
	}
	publishReadiness()
	n.serving.Go(func() {
		n.subscriptions.Follow(ctx, func() map[uint32]runner.Log { return remotelog.Shards(n.engine.router, n.engine.schemas.Data) })
	})
	n.serving.Go(func() { n.authn.Run(ctx) })
	n.startProbes(ctx, o)
	n.serving.Go(func() { n.problems.Run(ctx) })
	n.serving.Go(func() { n.resources.Run(ctx) })
	n.serving.Go(func() {
		<-ctx.Done()
		n.verifier.Close()
	})
	if p := n.engine.peers; p != nil {
		n.serving.Go(func() { p.recheckLoop(ctx) })
	}
	n.serving.Go(func() {
		tick := time.NewTicker(pollInterval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case at := <-tick.C:
				n.load.record(sample{at, n.metrics.appendCount.Load(), time.Duration(n.metrics.appendNanos.Load()), cpuTime()})
				n.disk.poll()
				publishReadiness()
				n.certificates.logExpiryWarnings(n.log)
			}
		}
	})
}

// Addr returns the address of the gRPC listener, with the actual port if port 0 was configured.
func (n *Node) Addr() string { return n.listeners.addr("grpc") }

// HTTPAddr returns the address of the HTTP listener, with the actual port if port 0 was configured.
func (n *Node) HTTPAddr() string { return n.listeners.addr("http") }

// Connect returns a connection for callers in this process.
func (n *Node) Connect() *rpc.Direct { return n.grpc.Connect(n.Addr()) }

// AdminAddr returns the address of the pprof listener, or "" if it is disabled.
func (n *Node) AdminAddr() string { return n.listeners.addr("admin") }

// Gateway returns the gateway to which the node's servers pass requests.
func (n *Node) Gateway() *gateway.Gateway { return n.gateway }

// ID returns the node ID.
func (n *Node) ID() string { return n.dataDir.Identity().NodeID }

// Failed returns a channel that receives a fatal error, such as a listener that stopped unexpectedly. The caller should
// then call Close.
func (n *Node) Failed() <-chan error { return n.failed }

// Close drains and closes the node. It rejects new requests and waits for in-flight ones until the drain timeout
// expires or ctx is done, and then aborts them. It returns any error from closing the log; aborting requests is not an
// error.
func (n *Node) Close(ctx context.Context) error {
	n.closeOnce.Do(func() { n.closeErr = n.close(ctx) })
	return n.closeErr
}

func (n *Node) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.DrainTimeout)
	defer cancel()
	began := time.Now()
	n.log.Info("draining", "timeout", n.config.DrainTimeout.String())
	n.stopBackground()
	n.gateway.Drain()
	n.gateway.DrainEntities()
	finishBackups := n.drainBackups(ctx)
	n.engine.router.Drain(ctx)
	if err := n.engine.host.Drain(ctx); err != nil {
		n.log.Warn("failed to transfer leadership", "error", err)
	}
	n.closeServers(ctx, stageClients)
	n.closeViews()
	n.stopWebhooks()
	n.gateway.CloseEntities()
	if n.folds != nil {
		n.folds.Save()
	}
	finishBackups()
	n.closeServers(ctx, stageAlways)
	if err := n.push.Close(ctx); err != nil { // must precede closing the components that the metrics read
		n.log.Warn("failed to export the final traces or metrics", "error", err)
	}
	n.backups.Close(ctx)
	err := n.engine.close()
	n.closeServers(ctx, stagePeers)
	n.serving.Wait()
	err = errors.Join(err, n.closeDataDir())
	if err != nil {
		n.log.Error("failed to close the log cleanly", "error", err)
		return err
	}
	n.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond).String())
	return nil
}

// abortStart releases the resources of a failed start.
func (n *Node) abortStart() {
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	if n.stopBackground != nil {
		n.stopBackground()
	}
	n.closeServers(canceled, stageClients)
	n.closeServers(canceled, stageAlways)
	n.listeners.release()
	n.closeViews()
	_ = n.push.Close(canceled)
	if n.gateway != nil {
		n.gateway.CloseEntities()
	}
	n.backups.Close(canceled)
	if n.engine != nil {
		_ = n.engine.close()
	}
	n.closeServers(canceled, stagePeers)
	n.serving.Wait()
	if n.dataDir != nil {
		_ = n.closeDataDir()
	}
}

// closeDataDir releases the data directory, to which nothing may write afterwards.
func (n *Node) closeDataDir() error {
	if n.issuers != nil {
		n.issuers.Close()
	}
	return n.dataDir.Close()
}
