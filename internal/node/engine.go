package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/auth/peerauth"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/discovery"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/registry"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
)

// engine holds the components behind the gateway: this node's part of the cluster, and its connections to other nodes.
type engine struct {
	host    *cluster.Host
	peers   *peers   // nil on a standalone node
	mux     peer.Mux // the handlers for requests from other nodes
	shards  shards
	router  *router.Router
	backed  *backed.Topics
	schemas *registry.Registry

	constraints *constraint.Service
	coverage    *coveragelog.Log
	backups     atomic.Pointer[backup.Server] // nil until the node has started them
}

// openEngine creates the cluster host and connects it to the peer transport. It does not open the host, because opening
// may have to wait for other nodes.
func openEngine(f *datadir.Dir, c *Config, l listeners, m *metrics, opts *options, removed func(error)) (*engine, error) {
	log := opts.log
	self, err := c.member(f, l, *opts)
	if err != nil {
		return nil, err
	}
	bootstrap, err := c.bootstrapOptions(discover)
	if err != nil {
		return nil, err
	}
	if f.Identity().ClusterID == "" { // after bootstrap, the list is only a source of peer addresses
		if err := checkListed(self, bootstrap.Initial); err != nil {
			return nil, err
		}
		if err := c.checkBootstrap(&bootstrap); err != nil {
			return nil, err
		}
	}
	recovering, err := f.ResumeRecovery(opts.network.Dial, self.Peer)
	if err != nil {
		return nil, fmt.Errorf("forced recovery: %w", err)
	}
	e, i := &engine{}, f.Identity()
	compression, err := e.newCompression(c, opts.clock)
	if err != nil {
		return nil, err
	}
	o := cluster.Options{
		FS: opts.fs, Dir: f.Path, Self: self, Bootstrap: bootstrap, ReplicationFactor: int(c.Cluster.Replication), Limits: &c.Limits, Transport: cluster.NoPeers{},
		Identity:      cluster.Identity{Node: i.NodeID, Replica: i.Incarnation, Cluster: i.ClusterID, Founders: i.Founders, Groups: i.Groups, AccessEnforced: i.AccessEnforced},
		EnforceAccess: c.StartsEnforced(), SaveCluster: f.SetCluster, SaveGroup: f.AddGroup, Clock: opts.clock, Logger: log, Listener: m.clusterListener(), Removed: removed,
		Yield: func(shard uint32) bool { return e.router.Yield(shard) },
		Shard: func(number uint32) shard.Options {
			o := shardOptions(f, c, m, opts, number)
			o.Compression = cmp.Or(o.Compression, compression)
			o.NeededByBackup = func(entry, sealed uint64) bool { return e.neededByBackup(number, entry, sealed) }
			o.OnLeadership = func(s *shard.Shard, term uint64) { e.router.SetLeaderTerm(number, s, term) }
			o.Divert, o.IsKafkaBacked = e.backed.Intercept, e.backed.Has
			o.AuditPolicy = func() *event.AuditPolicy { return e.host.Meta().AuditPolicy() }
			o.CheckSchemas, o.JSON, o.TypeAliases = e.checkCommit, e.schemas.Data, e.schemas.WithAliases
			return o
		},
	}
	if recovering {
		o.Recovered, o.RevokeTokens = f.FinishRecovery, f.DropTokens
	}
	if l.byName("peer") != nil {
		if e.peers, err = newPeers(&e.mux, c, f, opts, m); err != nil {
			return nil, err
		}
		o.Transport = hostTransport{e.peers.transport}
	}
	e.host = cluster.New(o)
	if e.peers != nil {
		e.peers.host, e.peers.auth = e.host, peerauth.New(e.host, bootstrap.Join, opts.clock)
	}
	e.schemas = registry.New(resourceStore{e.host}, log.With("part", "schemas"))
	e.constraints = constraint.New(resourceStore{e.host})
	e.shards = shards{e.host}
	e.backed = e.newBackedTopics(c, opts)
	e.router = router.New(e.routerOptions(c, m, opts))
	e.coverage = &coveragelog.Log{Router: e.router, Feed: e.newFeed(), Placement: e.placementOf, Clock: opts.clock}
	return e, nil
}

// newBackedTopics creates the component that handles appends to Kafka-backed topics.
func (e *engine) newBackedTopics(c *Config, opts *options) *backed.Topics {
	return backed.New(backed.Options{
		Resources: func(kind string) ([]resource.Resource, uint64, <-chan struct{}) {
			return e.host.Meta().ForWorkers().Resources(kind)
		},
		Backed: func() map[string]uint32 { return e.host.Meta().KafkaBackedTopics() },
		Open:   opts.backedWriter, Limits: &c.Limits, Logger: opts.log.With("part", "backed"),
	})
}

// routerOptions returns the options with which the router locates shards.
func (e *engine) routerOptions(c *Config, m *metrics, opts *options) router.Options {
	o := router.Options{
		Cluster: e.shards, Topics: e.shards, Self: e.host.Identity().Replica, Limits: &c.Limits, Clock: opts.clock,
		Runner: background.Runner{
			Health: opts.health, Logger: opts.log.With("part", "workers"), Panicked: m.workerPanics.Inc,
			Fault: opts.workerFault,
		},
	}
	if e.peers != nil {
		o.Transport = e.peers.transport
	}
	return o
}

// entityPeers returns the transport for commands to entities on other nodes, or nil on a standalone node.
func (e *engine) entityPeers() gateway.Nodes {
	if e.peers == nil {
		return nil
	}
	return e.peers.transport
}

// discover parses the discover setting and returns a function that looks up peer addresses.
func discover(setting string) (func(context.Context) ([]string, error), error) {
	finder, err := discovery.Parse(setting)
	if err != nil {
		return nil, invalidSetting("discover", "is not a valid discovery method: %w", err)
	}
	return finder.Seeds, nil
}

// member returns the membership record that this node advertises to the cluster.
func (c *Config) member(f *datadir.Dir, l listeners, opts options) (meta.Member, error) {
	m := meta.Member{
		Node: f.Identity().NodeID, Replica: f.Identity().Incarnation, Zone: c.Cluster.Zone, Version: opts.version, Feature: opts.feature,
		GRPC: advertised(c.Cluster.Advertise, l.byName("grpc")), HTTP: advertised(c.Cluster.HTTPAdvertise, l.byName("http")), Peer: advertised(c.Cluster.PeerAdvertise, l.byName("peer")),
	}
	if l.byName("peer") == nil {
		m.Peer = "" // do not advertise an address without a listener
		return m, nil
	}
	return m, checkAdvertised("peer_advertise", m.Peer)
}

func shardOptions(f *datadir.Dir, c *Config, m *metrics, opts *options, number uint32) shard.Options {
	log := opts.log.With("group", "shard", "shard", number)
	name := fmt.Sprintf("%04d", number)
	o := shard.Options{
		Health: opts.health,
		Config: shard.Config{
			Number: number, Cluster: event.OriginalCluster(f.Identity().ClusterID), Replica: f.Identity().Incarnation, Limits: c.Limits,
			NewHistory: newHistory, Logger: log, Listener: shardListener(log, m),
		},
		FS: opts.fs, Dir: f.Path("shards", name), IndexDir: f.Path("index", name), MinFreeDisk: uint64(c.MinFreeDisk), Clock: opts.clock,
		LogListener: m.logListener(), IndexListener: indexListener(m.indexListener(), log),
		Cache: &localcache.Cache{FS: opts.fs, Dir: f.Path(localcache.DirName), Logger: log},
	}
	opts.shard(&o)
	return o
}

// newHistory returns a random history ID. It never returns 0, which means "no history".
func newHistory() uint64 {
	var b [8]byte
	for binary.LittleEndian.Uint64(b[:]) == 0 {
		_, _ = rand.Read(b[:]) // never fails
	}
	return binary.LittleEndian.Uint64(b[:])
}

// shardListener returns a listener that logs the shard events that matter to operators.
func shardListener(log *slog.Logger, m *metrics) *shard.Listener {
	lastLogged, corruption := time.Now(), &corruptionLog{log: log, count: m.corruption}
	return &shard.Listener{
		OnCorruption: corruption.report,
		Loading: func(done, of int, since time.Duration) {
			if since > time.Second && (time.Since(lastLogged) > time.Second || done == of) {
				lastLogged = time.Now()
				log.Info("loading the index", "segments", done, "of", of, "took", since.Round(time.Millisecond).String())
			}
		},
		Truncated: func(c seglog.Truncation) {
			log.Warn("truncated a corrupt batch at the end of the log; a torn write is harmless, but disk corruption may have lost acknowledged events",
				"file", c.File, "offset", c.Offset, "bytes", c.Bytes, "highest_index", c.HighestIndex, "reason", c.Reason)
		},
		Stopped: func(err error) {
			log.Error("shard stopped and no longer accepts appends; resolve the error, then restart the node", "error", err)
		},
	}
}

func indexListener(l *index.Listener, log *slog.Logger) *index.Listener {
	count := l.Discarded
	l.Discarded = func(dir string, reason error) {
		count(dir, reason)
		log.Warn("index is unusable; rebuilding it from the log, no events are lost", "dir", dir, "reason", reason)
	}
	return l
}

func (e *engine) close() error {
	e.router.Close()
	return e.host.Close()
}

// topicStore adapts the meta group to the gateway's interface for topics.
type topicStore struct {
	*meta.Meta
}

// Topic returns the topic with the given name, if it exists.
func (t topicStore) Topic(name []byte) (gateway.Topic, bool) {
	found, ok := t.Meta.Topic(string(name))
	return topicOf(found), ok
}

// Topics returns one page of topics and reports whether more follow.
func (t topicStore) Topics(prefix, after string, limit int) ([]gateway.Topic, bool) {
	found, more := t.Meta.Topics(prefix, after, limit)
	topics := make([]gateway.Topic, len(found))
	for i, f := range found {
		topics[i] = topicOf(f)
	}
	return topics, more
}

func topicOf(t meta.Topic) gateway.Topic {
	return gateway.Topic{Name: t.Name, Shard: t.Shard, Partitions: t.Partitions, Created: t.Created, Kafka: t.Kafka}
}

// EnsureTopic creates a topic with the given layout unless it already exists.
func (t topicStore) EnsureTopic(ctx context.Context, name string, l gateway.Layout) (bool, error) {
	return t.Meta.EnsureTopic(ctx, name, meta.Layout(l))
}

// cursorStore adapts the meta group to the gateway's interface for named cursors.
type cursorStore struct {
	*meta.Meta
}

// Cursor returns the cursor with the given name, if it exists.
func (c cursorStore) Cursor(name string) (gateway.Cursor, bool) {
	found, ok := c.Meta.Cursor(name)
	return gateway.Cursor(found), ok
}

// Cursors returns one page of cursors, ordered by name, and reports whether more follow.
func (c cursorStore) Cursors(prefix, after string, limit int) ([]gateway.Cursor, bool) {
	found, more := c.Meta.Cursors(prefix, after, limit)
	list := make([]gateway.Cursor, len(found))
	for i, f := range found {
		list[i] = gateway.Cursor(f)
	}
	return list, more
}

// SetCursor creates or updates a cursor.
func (c cursorStore) SetCursor(ctx context.Context, name, position, owner string, expect *string) (gateway.Cursor, error) {
	set, err := c.Meta.SetCursor(ctx, name, position, owner, expect)
	return gateway.Cursor(set), err
}

// awaitReplica returns the local replica of a shard that this node leads, or nil once ctx is done. A sole replica can
// become the leader, and start its workers, before the host lists it.
func (e *engine) awaitReplica(ctx context.Context, number uint32) *shard.Shard {
	for {
		if replica := e.host.Local(number); replica != nil || retry.Sleep(ctx, time.Millisecond) != nil {
			return replica
		}
	}
}
