package edits

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	kinds  = []string{"ticket", "venue"}
	limits = entity.SampleLimits{RefoldedEvents: 20, States: 6}
)

// The event types. An event of the first names its entity.
const (
	named = iota
	sold
	refunded
	eventTypes
)

// change is the command, and the data of each event. It repeats the key, so that a fold knows its entity.
type change struct {
	Key    string `json:"key"`
	Type   int    `json:"type"`
	Amount int    `json:"amount"`
}

type (
	namedEvent    change
	soldEvent     change
	refundedEvent change
)

type state struct {
	Name     string `json:"name"`
	Sold     int    `json:"sold"`
	Refunded int    `json:"refunded"`
}

// fold is one version of a kind's fold. Each factor affects every state after an event of its type.
type fold struct {
	factors [eventTypes]int
	// only, if set, is the only entity to which the factors apply. failsOn is one for which the fold panics.
	only, failsOn string
}

func (f fold) apply(s state, c change) state {
	factor := 1
	if f.only == "" || f.only == c.Key {
		factor += f.factors[c.Type]
	}
	switch c.Type {
	case named:
		s.Name = fmt.Sprint(factor, ":", c.Amount)
	case sold:
		s.Sold += factor * c.Amount
	case refunded:
		s.Refunded += factor * c.Amount
	}
	return s
}

// mode is the command with which the node runs.
type mode string

const (
	sampling   mode = "dev"
	refolding  mode = "serve --refold"
	production mode = "serve"
)

// workspace has a node, the source of an application, and the model of the stored events.
type workspace struct {
	t      *testing.T
	node   *testcluster.Node
	limits entity.SampleLimits

	folds  map[string]fold
	delay  time.Duration                  // of each call of a fold
	events map[string]map[string][]change // by kind and key
	serial int                            // the last name or key that was used

	app *process

	mu       sync.Mutex
	messages []string // on the terminal, since the application was started
}

// process is a run of the application.
type process struct {
	*client.Client
	kill func()

	mu     sync.Mutex
	folded map[string]bool // by kind and key
}

func inWorkspace(t *testing.T, test func(*workspace)) {
	testcluster.Run(t, func(t *testing.T) {
		w := &workspace{
			t: t, node: testcluster.NewNode(t, testcluster.DefaultConfig(t)), limits: limits,
			folds: map[string]fold{}, events: map[string]map[string][]change{},
		}
		for _, kind := range kinds {
			w.events[kind] = map[string][]change{}
		}
		w.startNode(sampling)
		test(w)
	})
}

func (w *workspace) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *workspace) startNode(m mode) {
	w.node.Config.Refold = m != production
	w.node.Options = []node.Option{node.WithViews(viewnode.Start)}
	if m == sampling {
		w.node.Options = append(w.node.Options, node.WithSampling(w.limits), node.WithTerminal(func(message string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.messages = append(w.messages, message)
		}))
	}
	w.node.Start()
}

func (w *workspace) restartNode(m mode) {
	w.node.Stop()
	w.startNode(m)
}

func (w *workspace) terminal() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.messages, "\n")
}

// edit changes the case of a kind's fold for an event type.
func (w *workspace) edit(kind string, eventType int) {
	f := w.folds[kind]
	f.factors[eventType]++
	w.folds[kind] = f
}

func newEntity(kind string, apply func(state, change) state) *client.Entity[state, change, any] {
	return &client.Entity[state, change, any]{
		Kind: kind, SnapshotEvery: 1, Commands: client.Commands[change]{"Change": {}},
		Events: client.Events[any]{"Named": {0: namedEvent{}}, "Sold": {0: soldEvent{}}, "Refunded": {0: refundedEvent{}}},
		Decide: func(_ state, c change, _ *client.About) (client.Decision[any], error) {
			byType := []any{namedEvent(c), soldEvent(c), refundedEvent(c)}
			return client.Decision[any]{Events: []any{byType[c.Type]}}, nil
		},
		Fold: func(s state, e any) state {
			switch e := e.(type) {
			case namedEvent:
				return apply(s, change(e))
			case soldEvent:
				return apply(s, change(e))
			}
			return apply(s, change(e.(refundedEvent)))
		},
	}
}

// build returns a process that has not started, with the current source.
func (w *workspace) build() (*process, client.Options, client.Service) {
	p := &process{folded: map[string]bool{}}
	service := client.Service{Name: "shop"}
	for _, kind := range kinds {
		f, delay := w.folds[kind], w.delay
		service.Kinds = append(service.Kinds, newEntity(kind, func(s state, c change) state {
			time.Sleep(delay)
			if c.Key == f.failsOn {
				panic("a bug in fold")
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			p.folded[kind+"/"+c.Key] = true
			return f.apply(s, c)
		}))
	}
	var conns []net.Conn
	var isKilled bool
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := testkit.Dialer(w.t)(ctx, addr)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if isKilled {
			_ = conn.Close()
		}
		conns = append(conns, conn)
		return conn, nil
	}
	p.kill = func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		isKilled = true
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.messages = nil
	return p, client.Options{Addrs: []string{w.node.Addr()}, Dial: dial, Logger: slog.New(slog.DiscardHandler)}, service
}

func resources() (all []client.StartOption) {
	for _, kind := range kinds {
		all = append(all, client.WithResources(strings.ReplaceAll(`
kind: view
name: KINDs
topic: KIND
with_state: true
columns: {name: state.name, sold: state.sold, refunded: state.refunded}
---
{kind: unique, name: KIND-name, topic: KIND, value: state.name}`, "KIND", kind)))
	}
	return all
}

// startApp runs the application until it is ready.
func (w *workspace) startApp() {
	w.t.Helper()
	p, options, service := w.build()
	db, err := client.Start(testcluster.Context(w.t), options, service, resources()...)
	w.must(err)
	w.t.Cleanup(func() { _ = db.Close() })
	p.Client, w.app = db, p
}

// abortStart starts the application with a slow fold, and kills it once a condition holds for the kind's handler.
func (w *workspace) abortStart(kind string, condition func(entity.Deployment) bool) {
	w.t.Helper()
	w.delay = 300 * time.Millisecond
	p, options, service := w.build()
	w.delay = 0
	ctx, cancel := context.WithCancel(w.t.Context())
	var starting sync.WaitGroup
	starting.Go(func() {
		if db, err := client.Start(ctx, options, service, resources()...); err == nil {
			<-ctx.Done() // if the tables are kept, the start can end before the condition is seen
			_ = db.Close()
		}
	})
	w.node.Await("the start has advanced", func() bool { return condition(w.node.Gateway().Deployment(kind)) })
	p.kill()
	cancel()
	starting.Wait()
	w.awaitDetached()
}

func isAttached(d entity.Deployment) bool { return d.LastAttach != 0 }

func isChecked(d entity.Deployment) bool { return isAttached(d) && !d.IsCheckingFold }

func (w *workspace) stopApp() {
	w.must(w.app.Close())
	w.awaitDetached()
}

func (w *workspace) killApp() {
	w.app.kill()
	w.stopApp()
}

func (w *workspace) restartApp() {
	w.t.Helper()
	w.stopApp()
	w.startApp()
}

func (w *workspace) awaitDetached() {
	w.node.Await("the handler has detached", func() bool { return !isAttached(w.node.Gateway().Deployment(kinds[0])) })
}

// awaitSample waits until the samples have followed the log.
func (w *workspace) awaitSample() { time.Sleep(5 * time.Second) }

func (w *workspace) trySend(kind string, c change) error {
	_, err := newEntity(kind, nil).Send(w.t.Context(), w.app.Client, c.Key, c, "")
	if err == nil {
		w.events[kind][c.Key] = append(w.events[kind][c.Key], c)
	}
	return err
}

func (w *workspace) send(kind, key string, eventType int) {
	w.t.Helper()
	w.serial++
	w.must(w.trySend(kind, change{Key: key, Type: eventType, Amount: w.serial}))
}

// create adds entities with two events each, and returns the key of the last.
func (w *workspace) create(kind string, count int) (key string) {
	w.t.Helper()
	for range count {
		key = fmt.Sprint("customer-", w.serial)
		w.send(kind, key, named)
		w.send(kind, key, sold)
	}
	return key
}

// populate starts the application, and gives each kind many more entities than its sample has.
func (w *workspace) populate() {
	w.t.Helper()
	w.startApp()
	for _, kind := range kinds {
		w.create(kind, 4*limits.States)
		w.rows(w.app.Client, kind) // or the next handler would fold the entities that the table has not reached
	}
}

func (w *workspace) erase(kind, key string) {
	w.t.Helper()
	_, err := w.node.Client().Erase(w.t.Context(), kind, []string{key}, client.EraseOptions{Now: true})
	w.must(err)
	delete(w.events[kind], key)
}

func (w *workspace) keys(kind string) []string { return slices.Sorted(maps.Keys(w.events[kind])) }

// rows returns the rows of a kind's table, and the warnings about it.
func (w *workspace) rows(db *client.Client, kind string) (rows []string) {
	w.t.Helper()
	result, err := db.Query(w.t.Context(), client.Query{SQL: "select key, name, sold, refunded from " + kind + "s order by key"})
	w.must(err)
	for _, row := range result.Rows {
		rows = append(rows, fmt.Sprint(row))
	}
	return append(rows, result.Warnings...)
}

// foldedRows returns the rows that a fold computes from the model's events.
func (w *workspace) foldedRows(kind string, f fold) (rows []string) {
	for _, key := range w.keys(kind) {
		var s state
		for _, c := range w.events[kind][key] {
			s = f.apply(s, c)
		}
		rows = append(rows, fmt.Sprint([]any{key, s.Name, s.Sold, s.Refunded}))
	}
	return rows
}

// expectCurrent checks that the tables and claims are those of the current source.
func (w *workspace) expectCurrent() {
	w.t.Helper()
	for _, kind := range kinds {
		if got, want := w.rows(w.app.Client, kind), w.foldedRows(kind, w.folds[kind]); !slices.Equal(got, want) {
			w.t.Fatalf("the table of %s has the rows\n%q, want\n%q\nthe terminal shows:\n%s", kind, got, want, w.terminal())
		}
		for _, key := range w.keys(kind) {
			err := w.trySend(kind, change{Key: "impostor", Type: named, Amount: w.events[kind][key][0].Amount})
			if client.CodeOf(err) != client.CodeRejected {
				w.t.Fatalf("taking the name of %s/%s returned %v, want a rejection", kind, key, err)
			}
		}
	}
}

// expectKept checks that the application has just started without folding more of a kind than samples.
func (w *workspace) expectKept(kind string) {
	w.t.Helper()
	w.expectMessage(fmt.Sprintf("%s: %d sampled states are unchanged; tables kept", kind, limits.States))
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	folded := slices.DeleteFunc(w.keys(kind), func(key string) bool { return !w.app.folded[kind+"/"+key] })
	if len(folded) > 3*limits.States { // the earlier sample, the current one, and the last few writes
		w.t.Fatalf("the handler has folded %d entities of %s, want only the sample", len(folded), kind)
	}
}

func (w *workspace) expectMessage(text string) {
	w.t.Helper()
	if !strings.Contains(w.terminal(), text) {
		w.t.Fatalf("the terminal shows %q, want %q", w.terminal(), text)
	}
}
