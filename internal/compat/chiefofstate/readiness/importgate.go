package readiness

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// pollInterval is the delay between checks of the log, since an import may finish at any time.
	pollInterval = time.Second
	// journalInterval is the minimum delay between queries of the journal.
	journalInterval = 2 * time.Second
	// logInterval is how often an unchanged reason for waiting is logged again.
	logInterval = time.Minute
)

// GateOptions configures the checks of an ImportGate.
type GateOptions struct {
	// MarkerTopic is the topic of import markers. An import is in progress if its latest event is not of type
	// EndMarker.
	MarkerTopic, EndMarker string
	// Journal reports whether a journal with events exists. It is called only if no entity has events, and is nil if no
	// journal is configured.
	Journal func(ctx context.Context) (bool, error)
	Logger  *slog.Logger
}

// ImportGate decides when the servers may open.
type ImportGate struct {
	opts         GateOptions
	reason       atomic.Pointer[string] // why the servers are waiting
	pending      atomic.Int64           // number of delayed servers that have not opened yet
	open         chan struct{}          // closed when the servers may open
	ports        []func()               // each opens the port of a delayed server
	lastQuery    time.Time              // time of the last journal query
	lastLogged   string
	lastLoggedAt time.Time
	// awaitsImport is set once the reason concerns the journal, as opposed to the start of the cluster.
	awaitsImport bool

	once    sync.Once
	ctx     context.Context // canceled when the first server closes
	stop    context.CancelFunc
	polling sync.WaitGroup
}

// NewImportGate returns an ImportGate that delays no servers yet.
func NewImportGate(o GateOptions) *ImportGate {
	p := &ImportGate{opts: o, open: make(chan struct{})}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.reason.Store(new("checking whether the journal has been imported"))
	return p
}

// Check returns the readiness check, which fails until all delayed servers are open.
func (p *ImportGate) Check() gateway.Check {
	if p.pending.Load() == 0 {
		return gateway.Check{Name: "chief-of-state", OK: true}
	}
	return gateway.Check{Name: "chief-of-state", Reason: *p.reason.Load()}
}

// start begins polling, unless it has already begun.
func (p *ImportGate) start(g *gateway.Gateway) {
	p.once.Do(func() { p.polling.Go(func() { p.poll(p.ctx, g) }) })
}

// shutdown stops polling and waits for the goroutine to exit.
func (p *ImportGate) shutdown() {
	p.stop()
	p.polling.Wait()
}

func (p *ImportGate) poll(ctx context.Context, g *gateway.Gateway) {
	for {
		reason := p.waitReason(ctx, g)
		if reason == "" {
			close(p.open)
			return
		}
		p.reason.Store(&reason)
		if p.awaitsImport {
			for _, open := range p.ports {
				open()
			}
		}
		if ctx.Err() == nil && (reason != p.lastLogged || time.Since(p.lastLoggedAt) >= logInterval) {
			p.lastLogged, p.lastLoggedAt = reason, time.Now()
			p.opts.Logger.Warn("Chief of State API is not available yet", "reason", reason)
		}
		if retry.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
}

// waitReason returns the reason why the servers cannot open yet, or "" if they can.
func (p *ImportGate) waitReason(ctx context.Context, g *gateway.Gateway) string {
	// Check the log first: a new cluster reports a missing topic even before its first shard can accept events.
	if _, err := latestType(ctx, g, event.ReadSpec{Scope: event.ScopeAll}); err != nil {
		return "log is not ready: " + err.Error()
	}
	mark, err := latestType(ctx, g, topicSpec(p.opts.MarkerTopic))
	if err != nil {
		return "cannot check for an import in progress: " + err.Error()
	}
	if mark != "" && mark != p.opts.EndMarker {
		p.awaitsImport = true
		return "a journal import is incomplete; wait for it, or run gesta import-journal again to resume it"
	}
	last, err := latestType(ctx, g, topicSpec(chiefofstate.Topic))
	if err != nil {
		return "cannot check for existing events: " + err.Error()
	}
	if last != "" || p.opts.Journal == nil {
		return ""
	}
	p.awaitsImport = true
	return p.checkJournal(ctx)
}

// checkJournal queries the journal at most once per journalInterval and returns the reason to wait, if any.
func (p *ImportGate) checkJournal(ctx context.Context) string {
	if !p.lastQuery.IsZero() && time.Since(p.lastQuery) < journalInterval {
		return *p.reason.Load()
	}
	found, err := p.opts.Journal(ctx)
	p.lastQuery = time.Now()
	switch {
	case err != nil:
		return "this node has no events and cannot check the database in COS_DB_HOST for a journal to import (unset COS_DB_HOST to skip the check): " + err.Error()
	case found:
		return "the database in COS_DB_HOST has a Chief of State journal, but this node has no events; run gesta import-journal, " +
			"or restore the volume that it was imported to. To start empty, unset COS_DB_HOST"
	}
	return ""
}

func topicSpec(name string) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(name)}
}

// latestType returns the type of the latest event in the scope of spec, or "" if there is none.
func latestType(ctx context.Context, g *gateway.Gateway, spec event.ReadSpec) (string, error) {
	caller := gateway.Caller{Name: "chief-of-state", Local: true}
	e, err := logscan.Newest(ctx, logscan.IfExists(g.ReadAs(caller, gateway.FirstShard)), spec)
	if err != nil || e == nil {
		return "", err
	}
	return string(e.Type), nil
}
