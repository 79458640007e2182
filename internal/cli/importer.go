package cli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
)

// importer sends the lines of a source to a topic, in their order and without waiting for each: client.Start keeps the order of
// every stream, also across retries. Three goroutines work for it: read reads ahead, feed sends, collect counts the outcomes in order.
type importer struct {
	app      *app
	server   *client.Client
	source   *lineSource
	topic    string
	key      keyFrom
	keyPath  []string // in the data, if the key comes from there
	typ      string   // of the events whose data the lines are; empty: they are CloudEvents
	skip     bool     // go on after a bad line
	noCreate bool
	grown    bool // the topic had events before, which may be older than the id window
	silent   bool // says nothing of new topics

	usual    limits.Limits // those of a server by default
	progress *progress
	window   *window
	ahead    chan parsedLine
	streams  *streams // of the topic, where it had events before
	sent     chan sentLine
	deleted  deletions
	sending  sync.Mutex      // held from the look at going to the line's place in sent
	going    context.Context // ends at an interrupt, and at the first error that stops the import
	halt     context.CancelCauseFunc
	answers  context.Context // of what is under way: outlives going, so that it can end well

	looking atomic.Bool // at what the topic has of the next event

	mu    sync.Mutex
	total imported
}

// sentLine is an event on its way.
type sentLine struct {
	number  int
	share   float64
	known   string // the event's id, when an event with it was found
	pending *client.Pending
}

// imported is what came of the lines.
type imported struct {
	Topic   string  `json:"topic"`
	Lines   int     `json:"lines"`   // that held an event, or should have
	New     int64   `json:"new"`     // events written now
	Known   int64   `json:"known"`   // events that had been written before
	Skipped int64   `json:"skipped"` // bad lines
	Seconds float64 `json:"seconds"`
}

const (
	// sentMost is how many events may be under way: enough to fill the server's batches, few enough for their bookkeeping
	// to be small. The client bounds their bytes.
	sentMost = 4096
	// afterInterrupt is how long an interrupted import waits for the answers that are still out.
	afterInterrupt = 5 * time.Second
)

// run imports everything. What it counts is right also beside an error.
func (m *importer) run() (imported, error) {
	m.total.Topic, m.usual = m.topic, limits.Default()
	m.window, m.ahead, m.sent = newWindow(sentMost), make(chan parsedLine, lookedUp), make(chan sentLine, sentMost)
	m.progress, m.deleted = startProgress(m.app.World, "importing", "events"), newDeletions()
	m.streams = newStreams(m.server, m.topic)
	m.going, m.halt = context.WithCancelCause(m.app.ctx)
	defer m.halt(nil)
	var giveUp context.CancelFunc
	m.answers, giveUp = context.WithCancel(context.WithoutCancel(m.app.ctx))
	defer giveUp()
	release := context.AfterFunc(m.app.ctx, func() { time.AfterFunc(afterInterrupt, giveUp) })
	defer release()

	go m.watch()
	go m.read() // apart, because a pipe may block the reading for ever
	go func() {
		if err := m.feed(); err != nil {
			m.halt(err)
		}
		close(m.sent)
	}()
	m.collect()
	elapsed := m.progress.finish()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.total.Seconds = elapsed.Seconds()
	return m.total, context.Cause(m.going)
}

// silentFor is how long nothing has come back from the server when the user is told.
const silentFor = 3 * time.Second

// watch says once in each outage that the import waits for a look at what the topic has. Of appends that wait the client tells.
func (m *importer) watch() {
	tick := time.NewTicker(silentFor / 4)
	defer tick.Stop()
	var last int64
	for since, said := time.Now(), false; ; {
		select {
		case <-tick.C:
		case <-m.going.Done():
			return
		}
		m.mu.Lock()
		done := m.total.New + m.total.Known + m.total.Skipped
		m.mu.Unlock()
		switch waits := m.looking.Load() && !m.window.busy(); {
		case !waits || done != last:
			since, said, last = time.Now(), false, done
		case !said && time.Since(since) >= silentFor:
			said = true
			m.app.noteAbove(m.progress, "gesta: the server is unavailable; waiting to resume the import")
		}
	}
}

// feed sends the lines' events, until the source ends or the import stops.
func (m *importer) feed() error {
	for {
		select {
		case l, more := <-m.ahead:
			if !more || l.broken != nil {
				return l.broken
			}
			if err := m.line(&l); err != nil {
				return err
			}
		case <-m.going.Done():
			return nil
		}
	}
}

// line sends one line's event, or handles what is wrong with it.
func (m *importer) line(l *parsedLine) error {
	m.count(func(t *imported) { t.Lines++ })
	if l.bad != nil {
		return m.bad(l.number, l.bad)
	}
	// The first one, and one that is over a default limit and so may be refused, goes alone: what comes after a refused line is then not
	// recorded.
	alone := m.total.Lines == 1 || isGreat(l.key, &l.event, &m.usual)
	if alone {
		if err := m.window.idle(m.going); err != nil {
			return err
		}
	}
	if err := m.send(l); err != nil || !alone {
		return err
	}
	return m.window.idle(m.going)
}

// parse reads a line's event and its key. What it says of its stream's history holds for a stream of the same key.
func (m *importer) parse(text []byte, into *parsedLine) error {
	r, err := m.event(text)
	if err != nil {
		return m.explainForeign(text, orInvalid(err))
	}
	if into.event = r.Event; r.ID == "" {
		into.event.ID = m.source.lineID()
	}
	if into.key, err = m.key(r.Key, &into.event); err == nil && into.key == r.Key {
		into.begins, into.state = r.Revision, r.State
	}
	return err
}

// event reads a line: a CloudEvent, or the data of an event.
func (m *importer) event(text []byte) (eventwire.Recorded, error) {
	if m.typ == "" {
		return cloudevents.ParseRecorded(text)
	}
	data, err := jsondata.Parse(text)
	if err != nil {
		err = fmt.Errorf("the line %w", err)
	}
	return eventwire.Recorded{Event: client.Event{Type: m.typ, ContentType: jsondata.TypeJSON, Data: data}}, err
}

// append is what a line adds to its stream. A stream begins once: where the event was found, it has.
func (l *parsedLine) append(topic string, expect client.Expect) client.Append {
	a := client.Append{Topic: topic, Key: l.key, Expect: expect, Events: []client.Event{l.event}}
	if expect == client.Any() {
		a.FirstRevision = l.begins
	}
	if s := l.state; s != nil {
		a.States = []client.EntityState{{Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data}}
	}
	return a
}

// isGreat tells whether an event is over a limit that servers have by default.
func isGreat(key string, e *client.Event, l *limits.Limits) bool {
	metadata := 0
	for name, value := range e.Metadata {
		metadata += len(name) + len(value)
	}
	return len(e.Data) > l.EventBytes || len(key) > l.KeyBytes || len(e.ID) > l.IDBytes || len(e.Type) > l.TypeBytes ||
		metadata > l.MetadataBytes || len(e.Metadata) > l.MetadataEntries || len(e.Tags) > l.Tags
}

// send puts an event on its way, unless the import has stopped.
func (m *importer) send(l *parsedLine) error {
	expect, err := m.expectation(m.going, l)
	if err != nil {
		return err
	}
	if err := m.window.enter(m.going); err != nil {
		return err
	}
	m.sending.Lock()
	defer m.sending.Unlock()
	if err := m.going.Err(); err != nil {
		m.window.leave()
		return err
	}
	line := sentLine{number: l.number, share: l.share}
	known := expect != client.Any()
	if known {
		line.known = l.event.ID
	}
	options := m.options(m.deleted.follow(l.key, &l.event, known))
	line.pending = m.server.Start(m.answers, []client.Append{l.append(m.topic, expect)}, options...)
	m.sent <- line
	return nil
}

func (m *importer) options(newLife bool) (options []client.AppendOption) {
	if m.noCreate {
		options = append(options, client.NoCreate())
	}
	if newLife {
		options = append(options, client.NewLife())
	}
	return options
}

// collect takes in the outcomes. When the import stops, it still waits for what is under way.
func (m *importer) collect() {
	for {
		select {
		case line, open := <-m.sent:
			if !open {
				return
			}
			m.outcome(line)
		case <-m.going.Done():
			m.sending.Lock() // whoever comes later sees that the import has stopped
			defer m.sending.Unlock()
			m.collectRest()
			return
		}
	}
}

func (m *importer) collectRest() {
	for {
		select {
		case line, open := <-m.sent:
			if !open {
				return
			}
			m.outcome(line)
		default:
			return
		}
	}
}

func (m *importer) outcome(line sentLine) {
	defer m.window.leave()
	result, err := line.pending.Wait(m.answers)
	if err != nil {
		if client.CodeOf(err) == client.CodeConflict && line.known != "" {
			err = otherContent(line.known)
		}
		m.refused(line.number, err)
		return
	}
	if !m.silent {
		for _, topic := range result.CreatedTopics {
			m.app.noteAbove(m.progress, "created topic %s", topic)
		}
	}
	m.count(func(t *imported) {
		if result.Repeated {
			t.Known++
		} else {
			t.New++
		}
		m.progress.set(t.New+t.Known, line.share)
	})
}

// refused handles the server's no. What is wrong with one event may be skipped; anything else stops the import. Only the first
// such error is told: those after it follow from it.
func (m *importer) refused(number int, err error) {
	switch code, _ := codeOf(err); code {
	case errs.Invalid, errs.TooLarge, errs.Rejected, errs.Conflict, errs.Gone: // the last stands behind a deletion
		err = m.bad(number, err)
	default:
		err = fmt.Errorf("line %d of %s: %w", number, m.source.name, err)
	}
	if err != nil {
		m.halt(err)
	}
}

// bad reports a bad line, or gives the error that stops the import.
func (m *importer) bad(number int, err error) error {
	if !m.skip {
		err = fmt.Errorf("line %d of %s: %w", number, m.source.name, err)
		if errors.As(err, new(hinted)) {
			return err
		}
		return withHint(err, "fix the line and run the import again (already imported events are skipped), or pass --on-error skip")
	}
	m.count(func(t *imported) { t.Skipped++ })
	code, message := codeOf(err)
	m.app.noteAbove(m.progress, "line %d skipped: %s: %s", number, code, message)
	return nil
}

func (m *importer) count(change func(*imported)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.total)
}

// noteAbove is note while a progress line may stand on the terminal.
func (a *app) noteAbove(p *progress, format string, values ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drawn {
		fmt.Fprint(a.Err, "\r\x1b[K")
	}
	a.note(format, values...)
}

// orInvalid gives errors without a code the one of bad input.
func orInvalid(err error) error {
	var coded *errs.Error
	var remote *client.Error
	if err == nil || errors.As(err, &coded) || errors.As(err, &remote) {
		return err
	}
	return errs.New(errs.Invalid, "%w", err)
}
