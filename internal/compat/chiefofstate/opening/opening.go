package opening

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// lookAgain is the rest between two looks at the log, which an import may end at any moment.
	lookAgain = time.Second
	// askAgain is the rest between two questions to the database.
	askAgain = 2 * time.Second
	// sayAgain is how often the log repeats what the doors wait for.
	sayAgain = time.Minute
)

// Options say what is asked.
type Options struct {
	// Marks is the topic whose newest event is of the type Ended, unless an import is under way.
	Marks, Ended string
	// Journal reports whether there is a journal with events; nil: there is none. It is asked only when the entities have no events.
	Journal func(ctx context.Context) (bool, error)
	Logger  *slog.Logger
}

// Opening decides when doors open.
type Opening struct {
	o      Options
	why    atomic.Pointer[string] // what they wait for
	closed atomic.Int64           // doors that are held and not open yet
	open   chan struct{}          // closed when they may open
	asked  time.Time              // when the journal was, last
	told   string
	toldAt time.Time

	once  sync.Once
	ctx   context.Context // ends with the first door that closes
	stop  context.CancelFunc
	looks sync.WaitGroup
}

// New returns an opening that holds no doors yet.
func New(o Options) *Opening {
	p := &Opening{o: o, open: make(chan struct{})}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.why.Store(new("checking whether the journal has been imported"))
	return p
}

// Check is what the node's readiness says of the doors.
func (p *Opening) Check() gateway.Check {
	if p.closed.Load() == 0 {
		return gateway.Check{Name: "chief-of-state", OK: true}
	}
	return gateway.Check{Name: "chief-of-state", Reason: *p.why.Load()}
}

// begin looks until the doors may open, or end.
func (p *Opening) begin(g *gateway.Gateway) {
	p.once.Do(func() { p.looks.Go(func() { p.look(p.ctx, g) }) })
}

// end waits until nobody looks any more.
func (p *Opening) end() {
	p.stop()
	p.looks.Wait()
}

func (p *Opening) look(ctx context.Context, g *gateway.Gateway) {
	for {
		why := p.missing(ctx, g)
		if why == "" {
			close(p.open)
			return
		}
		p.why.Store(&why)
		if ctx.Err() == nil && (why != p.told || time.Since(p.toldAt) >= sayAgain) {
			p.told, p.toldAt = why, time.Now()
			p.o.Logger.Warn("Chief of State API is not available yet", "reason", why)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(lookAgain):
		}
	}
}

// missing says what the doors wait for; empty: nothing.
func (p *Opening) missing(ctx context.Context, g *gateway.Gateway) string {
	// A new cluster knows that there is no topic before its first shard can take any event.
	if _, err := newest(ctx, g, event.ReadSpec{Scope: event.ScopeAll}); err != nil {
		return "log is not ready: " + err.Error()
	}
	mark, err := newest(ctx, g, ofTopic(p.o.Marks))
	if err != nil {
		return "cannot check for an import in progress: " + err.Error()
	}
	if mark != "" && mark != p.o.Ended {
		return "a journal import is incomplete; wait for it, or run gesta import-journal again to resume it"
	}
	last, err := newest(ctx, g, ofTopic(chiefofstate.Topic))
	if err != nil {
		return "cannot check for existing events: " + err.Error()
	}
	if last != "" || p.o.Journal == nil {
		return ""
	}
	return p.ask(ctx)
}

// ask asks the journal, now and then.
func (p *Opening) ask(ctx context.Context) string {
	if !p.asked.IsZero() && time.Since(p.asked) < askAgain {
		return *p.why.Load()
	}
	found, err := p.o.Journal(ctx)
	p.asked = time.Now()
	switch {
	case err != nil:
		return "this node has no events and cannot check the database in COS_DB_HOST for a journal to import (unset COS_DB_HOST to skip the check): " + err.Error()
	case found:
		return "the database in COS_DB_HOST has a Chief of State journal, but this node has no events; run gesta import-journal, " +
			"or restore the volume that it was imported to. To start empty, unset COS_DB_HOST"
	}
	return ""
}

func ofTopic(name string) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(name)}
}

// newest is the type of the newest event; empty: there is none.
func newest(ctx context.Context, g *gateway.Gateway, of event.ReadSpec) (string, error) {
	of.From, of.Backwards, of.Limit = event.Point{Kind: event.End}, true, 1
	r, err := g.Read(ctx, gateway.Caller{Name: "chief-of-state", Local: true}, gateway.FirstShard, of)
	if errs.CodeOf(err) == errs.NotFound {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer r.Close()
	b, err := r.Next(ctx)
	if errors.Is(err, io.EOF) {
		return "", nil
	}
	if err != nil || len(b.Events) == 0 {
		return "", err
	}
	var v eventwire.View
	err = eventwire.ViewRecorded(b.Events[0], &v)
	return string(v.Type), err
}
