package integration

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// tillRollout operates one installation of the application.
type tillRollout struct {
	t             *testing.T
	nodes         []*testcluster.Node
	db            *client.Client
	kind          string
	snapshotEvery int
	random        *rand.Rand
	model         *tillModel
}

// tillRelease is a running build.
type tillRelease struct {
	*tillBuild
	clients     []*client.Client // one for each node, in random order
	handlers    []func()         // each stops the handler on the client with its index
	stopCallers func()
	rounds      atomic.Int64
}

func (r *tillRelease) stopHandlers() {
	for _, stop := range r.handlers {
		stop()
	}
}

// gesta runs a command whose name has two words, and returns its output and exit code.
func (d *tillRollout) gesta(environ []string, args ...string) (string, int) {
	var out, messages strings.Builder
	args = slices.Insert(args, 2, "--addr", d.nodes[0].Addr())
	env := command.Env{Out: &out, Err: &messages, Width: 80, Environ: environ, Dial: testkit.Dialer(d.t)}
	code := cli.Run(d.t.Context(), args, cli.Environment{Env: env})
	return out.String() + messages.String(), code
}

func (d *tillRollout) attach(db *client.Client, b *tillBuild) (stop func(), err error) {
	stop, err = db.StartServing(testcluster.Context(d.t), b.service(d.kind, d.snapshotEvery))
	if err == nil {
		d.t.Cleanup(stop)
	}
	return stop, err
}

func (d *tillRollout) mustAttach(db *client.Client, b *tillBuild) (stop func()) {
	d.t.Helper()
	stop, err := d.attach(db, b)
	noError(d.t, err)
	return stop
}

// start attaches a build to two of the nodes, and waits for its view.
func (d *tillRollout) start(b *tillBuild) *tillRelease {
	r := &tillRelease{tillBuild: b}
	for _, i := range d.random.Perm(len(d.nodes)) {
		r.clients = append(r.clients, d.nodes[i].PinnedClient())
	}
	for _, db := range r.clients[:2] {
		r.handlers = append(r.handlers, d.mustAttach(db, b))
	}
	d.applyView(b)
	return r
}

func (d *tillRollout) applyView(b *tillBuild) {
	_, err := d.db.EnsureResources(d.t.Context(), b.viewYAML(d.kind))
	noError(d.t, err)
	if out, code := d.gesta(nil, "views", "wait", b.viewName(d.kind)); code != 0 {
		d.t.Fatal(out)
	}
}

// startCallers sends requests through each node. Two callers share their client with a handler, and one does not.
func (d *tillRollout) startCallers(r *tillRelease) {
	var stopping atomic.Bool
	var callers sync.WaitGroup
	for _, db := range r.clients {
		c := &tillCaller{db, r.tillBuild, r.entity(d.kind, 0), d.model, rand.New(rand.NewPCG(d.random.Uint64(), 0))}
		callers.Go(func() {
			for !stopping.Load() && !d.t.Failed() {
				if err := c.round(d.t.Context()); err != nil {
					d.t.Errorf("a caller of %s: %v", r.name, err)
				}
				r.rounds.Add(1)
				if !testkit.IsLong() { // a lighter load, which takes less CPU time
					<-time.After(time.Duration(c.random.IntN(200)) * time.Millisecond)
				}
			}
		})
	}
	r.stopCallers = func() {
		stopping.Store(true)
		callers.Wait()
	}
	d.t.Cleanup(r.stopCallers)
}

// awaitLoad waits until the callers of a build have made more requests.
func (d *tillRollout) awaitLoad(r *tillRelease) {
	d.t.Helper()
	target := r.rounds.Load() + int64(len(r.clients))
	d.nodes[0].Await("the callers make progress", func() bool { return r.rounds.Load() >= target || d.t.Failed() })
	if d.t.Failed() {
		d.t.FailNow()
	}
}

// deploy follows the guide's steps after the rehearsal. An old replica restarts while both builds are running.
func (d *tillRollout) deploy(old *tillRelease, b *tillBuild) *tillRelease {
	d.t.Logf("%s: deploying %s", time.Now().Format(time.StampMilli), b.name)
	r := d.start(b)
	d.startCallers(r)
	d.awaitLoad(r)

	old.handlers[0]()
	old.handlers[0] = d.mustAttach(old.clients[0], old.tillBuild)
	d.applyView(old.tillBuild)
	d.awaitLoad(old)

	old.stopCallers()
	if d.random.IntN(2) == 0 { // as in a rolling update of replicas that are also callers
		old.stopHandlers()
		d.awaitLoad(r)
	}
	if old.view != b.view {
		noError(d.t, d.db.DeleteResource(d.t.Context(), "view", old.viewName(d.kind)))
	}
	old.stopHandlers()
	d.awaitLoad(r)
	return r
}

// send sends one of a build's commands with all of its fields.
func (d *tillRollout) send(b *tillBuild, key, name string, metadata map[string]string) error {
	values := amounts{"price": 100, "tip": 10, "gratuity": 10, "fee": 1}
	c, err := b.entity(d.kind, 0).Command(key, structOf(name, b.commands[name], values))
	noError(d.t, err)
	c.Metadata = metadata
	_, err = d.db.Execute(d.t.Context(), c)
	return err
}

// sendAll sends each of a build's commands, and returns the first error.
func (d *tillRollout) sendAll(b *tillBuild, key string) error {
	for name := range b.commands {
		if err := d.send(b, key, name, nil); err != nil {
			return err
		}
	}
	return nil
}

// problems returns the problems of the kind and its views, one on each line.
func (d *tillRollout) problems() (text string) {
	problems, err := d.db.Problems(d.t.Context())
	noError(d.t, err)
	for _, p := range problems {
		if strings.Contains(p.Subject, d.kind) {
			text += fmt.Sprintln(p.Code, p.Subject, p.Cause)
		}
	}
	return text
}

// awaitProblem returns the problems once they include one with the code.
func (d *tillRollout) awaitProblem(code string) (text string) {
	d.t.Helper()
	d.nodes[0].Await(code+" is reported", func() bool {
		text = d.problems()
		return strings.Contains(text, code)
	})
	return text
}
