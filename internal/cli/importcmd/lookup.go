package importcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// lookahead limits the parsed lines that wait for the next stage, and the lookups in flight. It is enough to hide the
// latency of a lookup.
const lookahead = 64

// parsedLine is an input line that has been parsed but not yet sent.
type parsedLine struct {
	number       int
	fraction     float64 // fraction of the input read up to this line
	key          string
	event        client.Event
	hadNoID      bool              // the ID is generated or comes from --id-from
	revision     uint64            // the event's revision in the exported stream; 0 if unknown
	begins       bool              // the line requires its stream to start at revision
	startsStream bool              // the stream is new, and starts at revision if the destination supports that
	noSubject    bool              // the key is empty because a CloudEvent that was not exported has no subject
	state        *eventwire.State  // snapshot after the event; may be nil
	parseErr     error             // the line is invalid
	readErr      error             // the input could not be read
	lookup       chan lookupResult // receives the lookup result; nil if there is no lookup

	isExported         bool   // the line comes from gesta export
	isSelected         bool   // its declared type cannot decide whether a build reads the event
	foldFailure        string // why no attached build can fold the event, if that was found
	isFailureConfirmed bool   // the event was folded directly after the events that precede it
}

// isStored waits for a line's lookup, and reports whether that has found its event.
func (l *parsedLine) isStored() bool {
	if l.lookup == nil {
		return false
	}
	at := <-l.lookup
	l.lookup <- at // for the sender
	return at.revision > 0
}

// lookupResult is the location of an event that an earlier import wrote.
type lookupResult struct {
	key      string
	revision uint64 // 0 if the event was not found
	isNew    bool   // the stream has no revision yet; set only for a line that may start its stream
	err      error
}

// read parses lines ahead of the sender and starts their lookups, until the input ends or the import stops.
func (im *importer) read() {
	defer close(im.ahead)
	for im.ctx.Err() == nil {
		l, more := im.next()
		if !more {
			return
		}
		if l.readErr == nil && l.parseErr == nil {
			l.readErr = im.startLookup(&l)
		}
		select {
		case im.ahead <- l:
		case <-im.ctx.Done():
		}
		if l.readErr != nil {
			return
		}
	}
}

// next reads and parses a line. more is false at the end of the input. With --command, the line's event has the name and
// the data of the command.
func (im *importer) next() (l parsedLine, more bool) {
	l, more = im.nextEvent()
	if more && im.sendsCommands && l.readErr == nil && l.parseErr == nil {
		l.event.Data, l.parseErr = im.commandData(l.event.Data)
	}
	return l, more
}

// nextEvent reads a line as an event.
func (im *importer) nextEvent() (l parsedLine, more bool) {
	if im.rows != nil {
		return im.nextRow(!im.sendsCommands)
	}
	text, err := im.source.next()
	l = parsedLine{number: im.source.line, fraction: im.source.fraction()}
	switch {
	case errors.Is(err, io.EOF):
		return l, false
	case err == nil:
		l.parseErr = im.parse(text, &l)
	case errors.As(err, new(valueError)):
		l.parseErr = err
	default:
		l.readErr = err
	}
	return l, true
}

// startLookup starts the requests whose results the sender needs for a valid line.
func (im *importer) startLookup(l *parsedLine) (err error) {
	if l.startsStream, err = im.mayStartStream(l); err != nil || !im.hadEvents && !l.startsStream {
		return err
	}
	// The sender waits for the lookups in order, so a stream's first line counts its events for all later ones.
	countsStored := false
	if im.checksContent(l) || im.checksRowVersions() {
		earlier, err := im.counts.add("counted "+l.key, 1)
		if err != nil {
			return err
		}
		countsStored = earlier == 0
	}
	l.lookup = make(chan lookupResult, 1)
	im.lookups <- struct{}{}
	go func(l parsedLine) {
		defer func() { <-im.lookups }()
		var at lookupResult
		if im.hadEvents {
			at = im.find(l.key, &l.event)
		}
		if at.err == nil && countsStored {
			at.err = im.countStored(l.key)
		}
		if at.err == nil && at.revision == 0 && l.startsStream {
			at.isNew, at.err = im.isNewStream(l.key)
		}
		l.lookup <- at
	}(*l)
	return nil
}

// find searches the event's whole stream for it, because an append detects duplicates only within the deduplication
// window. If it is not there, find also searches the stream that earlier versions would have imported it into.
func (im *importer) find(key string, e *client.Event) lookupResult {
	at := im.findIn(key, e)
	if legacyKey, ok := im.legacyNumericKey(e); at.revision == 0 && at.err == nil && ok && legacyKey != key {
		return im.findIn(legacyKey, e)
	}
	return at
}

// legacyNumericKey returns the key that earlier versions derived from a number in the payload. They used the number as
// written, so 1001.0 and 1001 were different keys.
func (im *importer) legacyNumericKey(e *client.Event) (string, bool) {
	if im.keyPath == nil {
		return "", false
	}
	value, err := valueAt(im.keyPath, e)
	return string(value), err == nil && value[0] != '"'
}

// findIn searches a stream for an event by ID and source. Events from different sources are distinct even if they have
// the same ID.
func (im *importer) findIn(key string, event *client.Event) lookupResult {
	if revision, certain, err := im.streams.find(im.ctx, key, event); certain || err != nil {
		return lookupResult{key: key, revision: revision, err: err}
	}
	e, err := im.first(key, client.ReadOptions{From: "id:" + event.ID})
	if err == nil && e.Source != event.Source {
		where := fmt.Sprintf("id == %q && source == %q", event.ID, event.Source)
		e, err = im.first(key, client.ReadOptions{Types: []string{event.Type}, Where: where})
	}
	switch {
	case err == nil:
		return lookupResult{key: key, revision: e.Revision}
	case client.CodeOf(err) == client.CodeNotFound, errors.Is(err, io.EOF):
		return lookupResult{}
	}
	return lookupResult{err: err}
}

// first returns the first event of a stream that matches options, or io.EOF.
func (im *importer) first(key string, options client.ReadOptions) (*client.Recorded, error) {
	options.Limit = 1
	r := im.server.Read(im.ctx, client.StreamScope(im.topic, key), options)
	defer r.Close()
	return r.Next()
}

// expectation returns the expected revision for a line's append. For an event that already exists, it is the revision
// just before that event, which makes the server compare the two even outside the deduplication window. A new event is
// appended at the end of its stream.
func (im *importer) expectation(ctx context.Context, l *parsedLine) (client.Expect, error) {
	if l.lookup == nil {
		return client.Any(), nil
	}
	im.awaitingServer.Store(true)
	defer im.awaitingServer.Store(false)
	select {
	case at := <-l.lookup:
		if at.revision > 0 {
			l.key = at.key
			return client.Revision(at.revision - 1), at.err
		}
		l.startsStream = l.startsStream && at.isNew
		return client.Any(), at.err
	case <-ctx.Done():
		return client.Any(), ctx.Err()
	}
}

// contentMismatchError explains a conflict at a revision that was found by looking up the event's ID.
func contentMismatchError(id string) error {
	return errs.New(errs.Invalid, "the stream already has an event with ID %q and different content; use a new ID for a new event", id).With("field", "id")
}
