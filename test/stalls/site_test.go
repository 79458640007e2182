package stalls

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/test/testkit"
)

// timeout limits each wait. It covers the longest backoff on a busy machine.
const timeout = 4 * time.Minute

// eventData is the payload of all events, and secretValue is part of all secrets. No problem may quote either.
const eventData, secretValue = `{"note":"confidential"}`, "swordfish"

// site is a cluster with all connectors, and the obstacles that can be put in its way.
type site struct {
	t         *testing.T
	threshold time.Duration
	members   map[string]*member
	client    *client.Client // connected to n1
	secrets   string         // the directory of all nodes' secrets

	store    *memstore.Store // the only object store
	requests gate            // the calls to the store, the consumer and the handler of kind target
	metadata gate            // the calls of retention to the meta group
	proxy    *proxy          // leads to the component's server, if it has one
	exec     func(statement string) error
	detach   func() // stops the handler or consumer
	attach   func()
}

// member is a node of a site.
type member struct {
	*node.Node
	config node.Config
	disk   *disk
}

// newSite starts a cluster whose nodes are named n1, n2 and so on.
func newSite(t *testing.T, size int, threshold time.Duration) *site {
	s := &site{t: t, threshold: threshold, members: map[string]*member{}, secrets: t.TempDir(), store: memstore.New(time.Now)}
	s.store.Inject(func(memstore.Op, string) memstore.Fault { return memstore.Fault{Err: s.requests.pass()} })
	var initial []string
	for i := range size {
		m := s.configure(fmt.Sprint("n", i+1))
		initial = append(initial, m.config.Cluster.NodeID+"="+m.config.Cluster.PeerListen)
	}
	var started sync.WaitGroup
	for _, m := range s.members {
		m.config.Cluster.Initial = strings.Join(initial, ",")
		started.Go(func() { s.start(m) })
	}
	if started.Wait(); t.Failed() {
		t.FailNow()
	}
	n1 := s.members["n1"]
	c, err := client.Inside(n1.Connect(), client.Options{Addrs: []string{n1.Addr()}, Timeout: timeout})
	s.must(err)
	s.client = c
	t.Cleanup(func() { _ = c.Close() })
	s.await("the cluster has formed", func() bool { return n1.Internals().Host.FeatureLevel() > 0 && len(n1.Internals().Host.Nodes()) == size })
	return s
}

// configure adds a member that has not been started.
func (s *site) configure(name string) *member {
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP = s.t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.Limits.SegmentBytes, c.Limits.CommitEvents, c.Limits.IDWindow = 4<<20, 64, time.Second
	c.Limits.CommitBytes, c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.EntryBytes = 128<<10, 64<<10, 64<<10, 128<<10
	c.Cluster.NodeID, c.Cluster.PeerListen = name, testkit.Addr(s.t)
	s.members[name] = &member{config: c, disk: &disk{FS: vfs.OS()}}
	return s.members[name]
}

// start starts a member, which runs until stop is called or the test ends.
func (s *site) start(m *member) {
	secrets := redact.Store{Dir: s.secrets, Env: func(string) (string, bool) { return "", false }}
	options := append(servecmd.Connectors(secrets, filepath.Join(m.config.Data, "sqlite")),
		node.WithStallThreshold(s.threshold), node.WithFS(m.disk), node.WithNetwork(network{s.t}), node.WithLogger(testkit.ScannedLogger(io.Discard)),
		node.WithS3(func(*resource.BackupS3) (objects.Store, error) { return s.store, nil }),
		node.WithRetention(func(o *retention.Options) {
			refresh := o.Refresh
			o.Clock = laterClock{o.Clock}
			o.Refresh = func(ctx context.Context) error {
				if err := s.metadata.pass(); err != nil {
					return err
				}
				return refresh(ctx)
			}
		}))
	n, err := node.Start(s.t.Context(), m.config, options...)
	if err != nil {
		s.t.Error(err)
		return
	}
	m.Node = n
	s.t.Cleanup(func() {
		for _, g := range []*gate{&s.requests, &s.metadata, &m.disk.syncs, &m.disk.rewrites} {
			g.open()
		}
		stop(n)
	})
}

// stop closes a node without draining it.
func stop(n *node.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Close(ctx) // a node whose disk has failed returns that error
}

// laterClock is ahead by more than the minute for which retention keeps every event.
type laterClock struct{ clock.Clock }

func (c laterClock) Now() time.Time { return c.Clock.Now().Add(2 * time.Minute) }

// network is the network of a test, which is in memory in testkit.VirtualTime.
type network struct{ t *testing.T }

func (n network) Listen(addr string) (net.Listener, error) {
	return testkit.Listen(n.t, strings.TrimSuffix(addr, "127.0.0.1:0")), nil
}

func (n network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return testkit.Dialer(n.t)(ctx, addr)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// await waits for a condition. If it times out, it shows the cluster's problems.
func (s *site) await(description string, condition func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); <-time.After(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("timed out waiting until %s; the problems are %+v", description, s.problems())
		}
	}
}

// problems returns the problems of the whole cluster, and checks that they are complete and quote nothing private.
func (s *site) problems() []client.Problem {
	s.t.Helper()
	all, err := s.client.Problems(s.t.Context())
	s.must(err)
	for _, p := range all {
		if p.Cause == "" || p.Remedy == "" || p.Since.IsZero() || strings.Contains(p.Cause, "confidential") || strings.Contains(p.Cause, secretValue) {
			s.t.Fatalf("invalid problem: %+v", p)
		}
	}
	return all
}

// apply applies a resource. It retries, because the checks of a busy machine can time out.
func (s *site) apply(format string, args ...any) {
	s.t.Helper()
	s.retry(func() error {
		_, _, err := s.client.Apply(s.t.Context(), []client.Declarations{{Name: "test.yaml", Text: fmt.Appendf(nil, format, args...)}}, client.Immediately())
		return err
	})
}

// retry calls do until it succeeds.
func (s *site) retry(do func() error) {
	s.t.Helper()
	deadline := time.Now().Add(timeout)
	for err := do(); err != nil; err = do() {
		if time.Now().After(deadline) {
			s.t.Fatal(err)
		}
		<-time.After(250 * time.Millisecond)
	}
}

// setSecret stores the only secret of a site, which is named key.
func (s *site) setSecret(value string) {
	s.must(os.WriteFile(filepath.Join(s.secrets, "key"), []byte(value), 0o600))
}

// background runs a function until the result is called or the test ends.
func (s *site) background(run func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	stop = func() {
		cancel()
		<-done
	}
	s.t.Cleanup(func() {
		s.requests.open()
		stop()
	})
	return stop
}

// workInterval is how often a site's component receives work.
const workInterval = 500 * time.Millisecond

// keepBusy calls work periodically until the test ends. Errors are expected while an obstacle is in place.
func (s *site) keepBusy(work func(ctx context.Context, n int) error) {
	s.background(func(ctx context.Context) {
		for n := 1; ctx.Err() == nil; n++ {
			_ = work(ctx, n)
			select {
			case <-time.After(workInterval):
			case <-ctx.Done():
			}
		}
	})
}

// append appends an event to the stream of a topic whose key is n.
func (s *site) append(ctx context.Context, topic string, n int, data string) error {
	_, err := s.client.Append(ctx, client.Append{Topic: topic, Key: fmt.Sprint(n), Events: []client.Event{{Type: "Noted", Data: []byte(data)}}})
	return err
}

// keepAppending keeps the topic orders busy. The topic exists when it returns.
func (s *site) keepAppending() {
	s.retry(func() error { return s.append(s.t.Context(), "orders", 0, eventData) })
	s.keepBusy(func(ctx context.Context, n int) error { return s.append(ctx, "orders", n, eventData) })
}

// fillSegments appends enough to a topic to seal two segments.
func (s *site) fillSegments(topic string) {
	data := `"` + strings.Repeat("x", 60<<10) + `"`
	for n := range 150 {
		s.retry(func() error { return s.append(s.t.Context(), topic, n%4, data) })
	}
}

// note is the state, command and event of the test's entities.
type note struct{}

// noteKind returns an entity kind whose only command, Note, has the given actions.
func noteKind(name string, decide func() ([]client.Action, error)) client.Kind {
	return &client.Entity[note, note, note]{
		Kind: name, Sends: []string{"target"}, Commands: client.Commands[note]{"Note": {}}, Events: client.Events[note]{"Noted": {0: {}}},
		Fold: func(note, note) note { return note{} },
		Decide: func(note, note, *client.About) (client.Decision[note], error) {
			actions, err := decide()
			return client.Decision[note]{Events: []note{{}}, Actions: actions}, err
		},
	}
}

// serve attaches a handler until the result is called or the test ends.
func (s *site) serve(name string, kind client.Kind) (stop func()) {
	return s.background(func(ctx context.Context) {
		_ = s.client.Serve(ctx, client.Service{Name: name, Kinds: []client.Kind{kind}})
	})
}

// serveTarget attaches the handler of the kind target, which receives commands from subscriptions and actions.
func (s *site) serveTarget() {
	s.attach = func() {
		s.detach = s.serve("target", noteKind("target", func() ([]client.Action, error) { return nil, s.requests.pass() }))
	}
	s.attach()
}

// send sends the command Note to one of a few entities of a kind.
func (s *site) send(ctx context.Context, kind string, n int) error {
	payload, err := client.PayloadOf(note{})
	if err == nil {
		_, err = s.client.Execute(ctx, client.Command{Kind: kind, Key: fmt.Sprint(n % 4), Name: "Note", Payload: payload})
	}
	return err
}

// consume connects a consumer to the subscription with the given name.
func (s *site) consume(name string) {
	s.attach = func() {
		s.detach = s.background(func(ctx context.Context) {
			_ = s.client.Subscribe(ctx, name, func(context.Context, *client.Delivery) error { return s.requests.pass() }, client.SubscribeOptions{})
		})
	}
	s.attach()
}

// TestMain fails the run if a node has logged a secret.
func TestMain(m *testing.M) { os.Exit(testkit.RunAndCheckLogs(m)) }
