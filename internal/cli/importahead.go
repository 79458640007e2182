package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
)

// lookedUp is how many lines may be read, and looked up, before those in front of them are sent: enough to hide what one look takes.
const lookedUp = 64

// parsedLine is a line on its way from the source to the server.
type parsedLine struct {
	number int
	share  float64 // of the source that was read up to it
	key    string
	event  client.Event
	begins uint64           // the revision at which the stream begins with it; 0: it does not, or at 1
	state  *eventwire.State // after it; nil: the line has none
	bad    error            // there is no event, because the line is wrong
	broken error            // there is no line, because the source cannot be read
	place  chan whereItWas  // nil: not looked up
}

// whereItWas is what an earlier import left of an event.
type whereItWas struct {
	key      string
	revision uint64 // 0: nothing
	err      error
}

// read reads lines ahead of the sending, until the source ends or the import stops.
func (m *importer) read() {
	defer close(m.ahead)
	for m.going.Err() == nil {
		text, err := m.source.next()
		if errors.Is(err, io.EOF) {
			return
		}
		l := parsedLine{number: m.source.line, share: m.source.share()}
		switch {
		case err == nil:
			l.bad = m.parse(text, &l)
		case errors.As(err, new(wrongValue)):
			l.bad = err
		default:
			l.broken = err
		}
		if m.grown && err == nil && l.bad == nil {
			l.place = make(chan whereItWas, 1)
			go func() { l.place <- m.find(l.key, &l.event) }()
		}
		select {
		case m.ahead <- l:
		case <-m.going.Done():
		}
		if l.broken != nil {
			return
		}
	}
}

// find looks for an event in the whole stream. Appending would recognise it within the id window only.
func (m *importer) find(key string, e *client.Event) whereItWas {
	at := m.findIn(key, e)
	if spelled, ok := m.spelledKey(e); at.revision == 0 && at.err == nil && ok && spelled != key {
		return m.findIn(spelled, e)
	}
	return at
}

// spelledKey is the key that a number in the data gave to an event as long as numbers were taken as they are written,
// with 1001.0 and 1001 apart.
func (m *importer) spelledKey(e *client.Event) (string, bool) {
	if m.keyPath == nil {
		return "", false
	}
	value, err := valueAt(m.keyPath, e)
	return string(value), err == nil && value[0] != '"'
}

// findIn looks for an event by its id, and by its source: what two sources call by one id are two events.
func (m *importer) findIn(key string, event *client.Event) whereItWas {
	if revision, sure, err := m.streams.find(m.going, key, event); sure || err != nil {
		return whereItWas{key: key, revision: revision, err: err}
	}
	e, err := m.first(key, client.ReadOptions{From: "id:" + event.ID})
	if err == nil && e.Source != event.Source {
		where := fmt.Sprintf("id == %q && source == %q", event.ID, event.Source)
		e, err = m.first(key, client.ReadOptions{Types: []string{event.Type}, Where: where})
	}
	switch {
	case err == nil:
		return whereItWas{key: key, revision: e.Revision}
	case client.CodeOf(err) == client.CodeNotFound, errors.Is(err, io.EOF):
		return whereItWas{}
	}
	return whereItWas{err: err}
}

func (m *importer) first(key string, options client.ReadOptions) (*client.Recorded, error) {
	options.Limit = 1
	r := m.server.Read(m.going, client.StreamScope(m.topic, key), options)
	defer r.Close()
	return r.Next()
}

// expectation has the server compare an event with the one that is at its place already, which it does whatever the id window has
// forgotten. One that is new goes behind what is there.
func (m *importer) expectation(ctx context.Context, l *parsedLine) (client.Expect, error) {
	if l.place == nil {
		return client.Any(), nil
	}
	m.looking.Store(true)
	defer m.looking.Store(false)
	select {
	case at := <-l.place:
		if at.revision > 0 {
			l.key = at.key
			return client.Revision(at.revision - 1), nil
		}
		return client.Any(), at.err
	case <-ctx.Done():
		return client.Any(), ctx.Err()
	}
}

// otherContent says what a conflict means at a place that was found by the event's id.
func otherContent(id string) error {
	return errs.New(errs.Invalid, "the stream already has an event with ID %q and different content; use a new ID for a new event", id).With("field", "id")
}
