package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/discovery"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/registry"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/source/backed"
)

// engine is what stands behind the gateway: this node's part of the cluster, and the way to the others.
type engine struct {
	host   *cluster.Host
	peers  *peers // nil: the node stays alone
	shards shards
	router *router.Router
	backed *backed.Topics
	book   *registry.Book
}

// openEngine makes the host and lets peers speak to it. It does not open the host: that may take other nodes.
func openEngine(f *folder, c *Config, l listeners, m *metrics, with *options, removed func(error)) (*engine, error) {
	log := with.log
	self, err := c.member(f, l, *with)
	if err != nil {
		return nil, err
	}
	forming, err := c.forming(discover)
	if err != nil {
		return nil, err
	}
	if f.identity.ClusterID == "" { // later, the list only tells where others may be
		if err := checkListed(self, forming.Initial); err != nil {
			return nil, err
		}
		if err := c.checkFounding(&forming); err != nil {
			return nil, err
		}
	}
	recovering, err := f.recovering(with.network.Dial)
	if err != nil {
		return nil, fmt.Errorf("forced recovery: %w", err)
	}
	e := &engine{}
	o := cluster.Options{
		FS: f.fs, Dir: f.path, Self: self, Forming: forming, Factor: int(c.Cluster.Replication), Limits: &c.Limits, Transport: cluster.Alone{},
		Identity: cluster.Identity{Node: f.identity.NodeID, Replica: f.identity.Incarnation, Cluster: f.identity.ClusterID, Founders: f.identity.Founders, Groups: f.identity.Groups, Closed: f.identity.Closed},
		Closed:   c.InitialAccess == beginsClosed, Keep: f.belong, Hold: f.hold, Clock: with.clock, Logger: log, Listener: m.clusterListener(), Removed: removed,
		Yield: func(shard uint32) bool { return e.router.Yield(shard) },
		Shard: func(number uint32) shard.Options {
			o := shardOptions(f, c, m, with, number)
			o.Leads = func(s *shard.Shard, term uint64) { e.router.Leading(number, s, term) }
			o.Divert, o.Elsewhere = e.backed.Take, e.backed.Has
			o.Check, o.JSON, o.Names = e.book.Check, e.book.Data, e.book.Names
			return o
		},
	}
	if recovering {
		o.Recovered, o.DropTokens = f.recovered, f.dropTokens
	}
	if l.at("peer") != nil {
		if e.peers, err = newPeers(c, f, with, m, forming.Join); err != nil {
			return nil, err
		}
		o.Transport = wire{e.peers.transport}
	}
	e.host = cluster.New(o)
	e.book = registry.New(declared{e.host}, log.With("part", "schemas"))
	e.shards = shards{e.host}
	e.backed = e.truths(c, with)
	e.router = router.New(e.routing(c, m, with))
	return e, nil
}

// truths takes the appends to topics that have their truth elsewhere.
func (e *engine) truths(c *Config, with *options) *backed.Topics {
	return backed.New(backed.Options{
		Declared: func(kind string) ([]resource.Resource, uint64, <-chan struct{}) { return e.host.Meta().Declared(kind) },
		Backed:   func() map[string]uint32 { return e.host.Meta().Backed() },
		Open:     with.truths, Limits: &c.Limits, Logger: with.log.With("part", "backed"),
	})
}

// routing says how the router finds the log.
func (e *engine) routing(c *Config, m *metrics, with *options) router.Options {
	o := router.Options{
		Cluster: e.shards, Topics: e.shards, Self: e.host.Identity().Replica, Limits: &c.Limits, Clock: with.clock,
		Logger: with.log.With("part", "router"), Panicked: m.workerPanics.Inc,
	}
	if e.peers != nil {
		o.Transport = e.peers.transport
	}
	return o
}

// others is the way to other nodes' entities; nil when there are none.
func (e *engine) others() gateway.Nodes {
	if e.peers == nil {
		return nil
	}
	return e.peers.transport
}

// discover makes a way to find nodes of what the setting says.
func discover(setting string) (func(context.Context) ([]string, error), error) {
	finder, err := discovery.Parse(setting)
	if err != nil {
		return nil, refuse("discover", "is not a valid discovery method: %w", err)
	}
	return finder.Seeds, nil
}

// member describes this node to the others.
func (c *Config) member(f *folder, l listeners, with options) (meta.Member, error) {
	m := meta.Member{
		Node: f.identity.NodeID, Replica: f.identity.Incarnation, Zone: c.Cluster.Zone, Version: with.version, Feature: with.feature,
		GRPC: advertised(c.Cluster.Advertise, l.at("grpc")), HTTP: advertised(c.Cluster.HTTPAdvertise, l.at("http")), Peer: advertised(c.Cluster.PeerAdvertise, l.at("peer")),
	}
	if l.at("peer") == nil {
		m.Peer = "" // where nobody listens
		return m, nil
	}
	return m, checkAdvertised("peer_advertise", m.Peer)
}

func shardOptions(f *folder, c *Config, m *metrics, with *options, number uint32) shard.Options {
	log := with.log.With("group", "shard", "shard", number)
	name := fmt.Sprintf("%04d", number)
	o := shard.Options{
		Config: shard.Config{
			Number: number, Cluster: event.FoundedCluster(f.who().ClusterID), Replica: f.who().Incarnation, Limits: c.Limits,
			NewHistory: newHistory, Logger: log, Listener: shardListener(log, m),
		},
		FS: f.fs, Dir: f.path("shards", name), IndexDir: f.path("index", name), Clock: with.clock,
		LogListener: m.logListener(), IndexListener: indexListener(m.indexListener(), log),
	}
	with.shard(&o)
	return o
}

// newHistory draws a history's number; 0 means none.
func newHistory() uint64 {
	var b [8]byte
	for binary.LittleEndian.Uint64(b[:]) == 0 {
		mustRead(b[:])
	}
	return binary.LittleEndian.Uint64(b[:])
}

// shardListener tells people what they should know of a shard's doings.
func shardListener(log *slog.Logger, m *metrics) *shard.Listener {
	told, damage := time.Now(), &damageLog{log: log, count: m.damage}
	return &shard.Listener{
		Damaged: damage.found,
		Loading: func(done, of int, since time.Duration) {
			if since > time.Second && (time.Since(told) > time.Second || done == of) {
				told = time.Now()
				log.Info("loading the index", "segments", done, "of", of, "took", since.Round(time.Millisecond).String())
			}
		},
		Cut: func(c seglog.Cut) {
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

// topicsDoor gives the gateway the meta group in its words.
type topicsDoor struct {
	*meta.Meta
}

// Topic looks a name up.
func (t topicsDoor) Topic(name []byte) (gateway.Topic, bool) {
	found, ok := t.Meta.Topic(string(name))
	return topicOf(found), ok
}

// Topics lists topics.
func (t topicsDoor) Topics(prefix, after string, limit int) ([]gateway.Topic, bool) {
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

// EnsureTopic makes one where the layout says.
func (t topicsDoor) EnsureTopic(ctx context.Context, name string, l gateway.Layout) (bool, error) {
	return t.Meta.EnsureTopic(ctx, name, meta.Layout(l))
}

// historiesOf lets the cluster follow the level that brings histories from elsewhere.
func historiesOf(group *meta.Meta) func(context.Context) error {
	return func(ctx context.Context) error {
		return group.Require(ctx, meta.FeatureResources, "appending with first_revision or per-event states")
	}
}

// cursorsDoor gives the gateway the named cursors in its words.
type cursorsDoor struct {
	*meta.Meta
}

// Cursor looks a name up.
func (c cursorsDoor) Cursor(name string) (gateway.Cursor, bool) {
	found, ok := c.Meta.Cursor(name)
	return gateway.Cursor(found), ok
}

// Cursors lists them in the order of their names.
func (c cursorsDoor) Cursors(prefix, after string, limit int) ([]gateway.Cursor, bool) {
	found, more := c.Meta.Cursors(prefix, after, limit)
	list := make([]gateway.Cursor, len(found))
	for i, f := range found {
		list[i] = gateway.Cursor(f)
	}
	return list, more
}

// SetCursor makes or moves one.
func (c cursorsDoor) SetCursor(ctx context.Context, name, position string, expect *string) (gateway.Cursor, error) {
	set, err := c.Meta.SetCursor(ctx, name, position, expect)
	return gateway.Cursor(set), err
}
