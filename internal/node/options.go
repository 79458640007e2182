package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Option changes what a node is made of beside its settings.
type Option func(*options)

type options struct {
	version string
	log     *slog.Logger
	fs      vfs.FS
	feature uint32
	clock   clock.Clock
	network Network
	shard   func(*shard.Options)
	keeping func(*retention.Options)
	doors   []OwnDoor
	workers []Workers
	checks  []func() gateway.Check
	// receivers are those of subscriptions.
	receivers map[string]subscription.Factory
	taken     func() Taken
	// origins are those of sources.
	origins map[string]source.Factory
	// truths and facts are the two halves of topics that have their truth elsewhere: what is written there, and what is read.
	truths backed.Factory
	facts  source.Factory
	// certificates are those of the settings; nil: none.
	certificates *certificates
	// greet is called when the node answers at its addresses, before it logs anything.
	greet func(*Node)
}

func newOptions(with []Option) *options {
	o := &options{
		version: "unknown", log: slog.New(slog.DiscardHandler), fs: vfs.OS(), clock: clock.System(), network: machine{},
		feature: cluster.Feature, shard: func(*shard.Options) {},
		keeping: func(*retention.Options) {}, taken: func() Taken { return Taken{} }, greet: func(*Node) {},
	}
	for _, set := range with {
		set(o)
	}
	o.log = quiet(o.log)
	return o
}

// WithVersion says which version runs.
func WithVersion(v string) Option { return func(o *options) { o.version = v } }

// WithLogger sends log lines to l instead of nowhere: the same warning or error once a minute.
func WithLogger(l *slog.Logger) Option { return func(o *options) { o.log = l } }

// WithGreeting has greet called as soon as the node's addresses are known, before the first log line.
func WithGreeting(greet func(*Node)) Option { return func(o *options) { o.greet = greet } }

// WithFS keeps the log on another file system than the machine's.
func WithFS(fsys vfs.FS) Option { return func(o *options) { o.fs = fsys } }

// withFeature makes the node one of a release that knows a lower feature level.
func withFeature(level uint32) Option { return func(o *options) { o.feature = level } }

// WithClock has the node look at another clock than the machine's. Timers stay the machine's.
func WithClock(c clock.Clock) Option { return func(o *options) { o.clock = c } }

// WithNetwork has the node listen, and reach the other nodes, through n.
func WithNetwork(n Network) Option { return func(o *options) { o.network = n } }

// WithShards has change look at, and change, what each shard is opened with.
func WithShards(change func(*shard.Options)) Option { return func(o *options) { o.shard = change } }

// WithRetention has change look at, and change, what removes events is made of.
func WithRetention(change func(*retention.Options)) Option {
	return func(o *options) { o.keeping = change }
}

// Parts is what a node gives those that it does not know, so that a program links only the protocols that it names.
type Parts struct {
	Starting rpc.Starting // says what the node waits for until there is a gateway
	Limits   *limits.Limits
	Memory   *gateway.Memory // of the requests and answers of all connections
	TLS      *tls.Config     // for clients; nil: plain text
	WebTLS   *tls.Config     // for browsers, which are asked for a certificate only if a setting says so; nil: plain text
	Plain    bool            // is taken beside TLS
	Logger   *slog.Logger
	Caller   *authz.Identity // of who shows nothing at a door for another protocol; nil: nobody in particular
}

// RPC is what a gRPC door takes of them.
func (p *Parts) RPC() rpc.Options {
	return rpc.Options{Starting: p.Starting, Limits: p.Limits, Memory: p.Memory, TLS: p.TLS, Plain: p.Plain, Caller: p.Caller}
}

// OwnDoor is a door for clients that speak another protocol.
type OwnDoor struct {
	Name string // in log lines and errors
	Addr string // HOST:PORT; port 0 takes a free one
	New  func(*Parts) Door
	// Setting is what a user changes to have another address, for errors; empty: Name.
	Setting string
}

// WithDoor has the node listen at one more address. The same rules hold there as for gRPC and HTTP.
func WithDoor(d OwnDoor) Option { return func(o *options) { o.doors = append(o.doors, d) } }

// Workers makes what runs beside the leaders of shards, once the node serves. See router.Router.Leads for what it is
// called with.
type Workers func(g *gateway.Gateway, p *Parts) func(context.Context, router.Lead)

// WithWorkers runs work for every shard that the node leads, while it does.
func WithWorkers(w Workers) Option { return func(o *options) { o.workers = append(o.workers, w) } }

// WithCheck has the node be ready only when check holds, too. Its reason stands wherever the node says why it is not.
func WithCheck(check func() gateway.Check) Option {
	return func(o *options) { o.checks = append(o.checks, check) }
}

// addresses are those of the doors that were given.
func (o *options) addresses() (all []address) {
	for _, d := range o.doors {
		e := entry{name: d.Name, setting: cmp.Or(d.Setting, d.Name), stage: forClients, cutOff: "canceled in-flight " + d.Name + " requests"}
		e.door = func(n *Node) Door { return d.New(n.parts) }
		all = append(all, address{e, d.Addr})
	}
	return all
}
