package stalls

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// eventData is the payload of all events, and secretValue is part of all secrets. No problem may quote either.
const eventData, secretValue = `{"note":"confidential"}`, "swordfish"

// site is a cluster with all connectors, and the obstacles that can be put in its way.
type site struct {
	*testcluster.Cluster
	t         *testing.T
	threshold time.Duration
	members   map[string]*member
	client    *client.Client // connected to n1
	secrets   string         // the directory of all nodes' secrets

	store    *memstore.Store // the only object store
	requests gate            // the calls to the store, the consumer and the handler of kind target
	metadata gate            // the calls of retention to the meta group
	erasures gate            // the calls that erase the streams of an owner
	steps    stepGates       // the steps of the leader workers
	proxy    *proxy          // leads to the component's server, if it has one
	exec     func(statement string) error
	detach   func() // stops the handler or consumer
	attach   func()
}

// member is a node of a site.
type member struct {
	*testcluster.Node
	disk *disk
}

// newSite starts a cluster whose nodes are named n1, n2 and so on.
func newSite(t *testing.T, size int, threshold time.Duration, settings ...func(*node.Config)) *site {
	s := &site{t: t, threshold: threshold, members: map[string]*member{}, secrets: t.TempDir(), store: memstore.New(time.Now)}
	s.store.Inject(func(memstore.Op, string) memstore.Fault { return memstore.Fault{Err: s.requests.pass()} })
	s.Cluster = testcluster.New(t, []string{"n1", "n2", "n3"}[:size]...)
	for _, n := range s.Nodes() {
		s.configure(n)
		for _, set := range settings {
			set(&n.Config)
		}
	}
	s.start()
	n1 := s.members["n1"]
	c, err := client.Inside(n1.Connect(), client.Options{Addrs: []string{n1.Addr()}, Timeout: testkit.Timeout})
	s.must(err)
	s.client = c
	t.Cleanup(func() { _ = c.Close() })
	return s
}

// configure makes a node that has not been started a member.
func (s *site) configure(n *testcluster.Node) {
	m := &member{Node: n, disk: &disk{}}
	s.members[n.Name] = m
	n.Config.Limits.IDWindow = time.Second
	n.WrapFS = func(inner vfs.FS) vfs.FS {
		m.disk.FS = inner
		return m.disk
	}
	secrets := redact.Store{Dir: s.secrets, Env: func(string) (string, bool) { return "", false }}
	n.Options = append(servecmd.Connectors(secrets, filepath.Join(n.Config.Data, "sqlite")),
		node.WithStallThreshold(s.threshold),
		node.WithWorkerFault(s.steps.pass),
		node.WithOwnership(func(o *ownership.Options) { o.Erasures = gatedEraser{o.Erasures, &s.erasures} }),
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
}

// start is like Start, but opens all gates at the end of the test, so that the nodes can stop.
func (s *site) start(names ...string) {
	s.Start(names...)
	s.t.Cleanup(func() {
		s.requests.open()
		s.metadata.open()
		s.erasures.open()
		s.steps.open()
		for _, m := range s.members {
			m.disk.syncs.open()
			m.disk.rewrites.open()
		}
	})
}

// laterClock is ahead by more than the minute for which retention keeps every event.
type laterClock struct{ clock.Clock }

func (c laterClock) Now() time.Time { return c.Clock.Now().Add(2 * time.Minute) }

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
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

// awaitHealthy waits until the cluster has had no problem for longer than the threshold, so that none is pending.
func (s *site) awaitHealthy(when string) {
	s.t.Helper()
	last := time.Now()
	s.Await("no problem remains "+when, func() bool {
		if len(s.problems()) > 0 {
			last = time.Now()
		}
		return time.Since(last) > s.threshold+time.Second
	})
}

// apply applies a resource. It retries, because the checks of a busy machine can time out.
func (s *site) apply(format string, args ...any) {
	s.t.Helper()
	s.retry(func() error {
		_, _, err := s.client.Apply(s.t.Context(), []client.Declarations{{Name: "test.yaml", Text: fmt.Appendf(nil, format, args...)}}, client.Immediately())
		return err
	})
}

// retry calls do until it succeeds, because the effects of an obstacle outlast it.
func (s *site) retry(do func() error) {
	s.t.Helper()
	var err error
	testkit.Poll(func() bool {
		err = do()
		return err == nil
	})
	s.must(err)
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
type note struct {
	Note string `json:"note,omitempty"` // the entity sinks send eventData
}

// noteKind returns an entity kind whose only command, Note, has the given actions.
func noteKind(name string, decide func() ([]client.Action, error)) *client.Entity[note, note, note] {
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
	stop = testcluster.Serve(s.t, s.client, client.Service{Name: name, Kinds: []client.Kind{kind}})
	s.t.Cleanup(s.requests.open) // first, because the handler finishes its commands before it stops
	return stop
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
