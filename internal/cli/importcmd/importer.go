package importcmd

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
	"github.com/gesta-db/gesta/internal/admin/importspan"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// importer appends the lines of an input to a topic. It sends them in order without waiting for each result, because
// client.Start preserves the order within each stream, even across retries. It runs as a pipeline of four goroutines:
// read parses ahead, batchLines starts the checks, feed sends, and collect counts the results in order. With --command,
// sendCommands replaces the last three.
type importer struct {
	app            *command.App
	server         *client.Client
	source         *lineSource
	rows           *rowSource // nil unless the input is a table
	topic          string
	key            keyFrom
	keyFromSubject bool
	keyPath        []string // path of the key in the payload, if the key comes from there
	idPath         []string // path of the ID in the payload, for lines without one
	onDuplicate    string   // value of --on-duplicate
	typ            string   // event type or command name for plain JSON lines; empty for CloudEvents
	skip           bool     // continue after an invalid line
	noCreate       bool
	hadEvents      bool // the topic had events, possibly outside the deduplication window
	createsTopic   bool // the topic did not exist, and its creation is still to be reported; used by collect

	unchecked       atomic.Bool    // the handlers are not asked whether they can load the events
	hasStartedBuild atomic.Bool    // according to the latest check
	foldsByType     map[string]int // the selected lines that were folded, or a negative number after a failure; guarded by mu

	sendsCommands    bool
	commandTimeout   time.Duration // how long a command is retried
	fieldsUndeclared atomic.Bool   // the handler does not declare the fields of the command
	lastHint         string        // the remedy that was last printed for a skipped line; used by sendCommands
	waitNotedAt      int           // the number of the line, counting from 1, at which a wait was last reported; guarded by mu

	defaultLimits   limits.Limits // a server's default limits
	progress        *command.Progress
	span            *importspan.Recorder
	window          *window
	ahead           chan parsedLine
	batches         chan *batch
	lookups         chan struct{} // has an element for each lookup in flight
	streams         *streamCache  // existing events of short streams
	sent            chan sentLine
	deleted         deletions
	counts          *tally // lines by stream, and stored events by content
	protobuf        protobufSchemas
	notAnExport     bool            // a line had no revision; used by read
	canStartStreams bool            // the destination has started a stream above revision 1; used by feed
	sending         longlock.Mutex  // held from the check of ctx until the line is queued on sent
	ctx             context.Context // canceled by an interrupt or the first fatal error
	halt            context.CancelCauseFunc
	inFlightCtx     context.Context // outlives ctx, so that in-flight appends can complete

	awaitingServer atomic.Bool  // feed is waiting for the lookup or the check of the next event
	recording      atomic.Int32 // the calls of span that are in progress

	mu    sync.Mutex
	total Totals
}

// sentLine is a line whose append is in flight.
type sentLine struct {
	number    int
	fraction  float64
	revision  uint64 // the revision that the event should get, or 0
	noSubject bool
	key       string
	erasure   bool      // the event is the tombstone of an erasure, and its stream may have earlier events
	known     string    // the event's ID if the lookup found it
	time      time.Time // the event's original time
	pending   *client.Pending
}

// Totals holds the results of an import. It is also the JSON output.
type Totals struct {
	Topic   string  `json:"topic"`
	Lines   int     `json:"lines"`   // valid and invalid lines, excluding blank ones
	New     int64   `json:"new"`     // events written, or commands executed, by this import
	Known   int64   `json:"known"`   // events that already existed
	Skipped int64   `json:"skipped"` // invalid lines
	Seconds float64 `json:"seconds"`
	// Renumbered counts the new events whose revision differs from the one in an export.
	Renumbered int64 `json:"renumbered,omitempty"`

	firstRenumbered string // describes the first of them
	noSubject       int64  // new events that have the empty key because they have no subject
	erased          int64  // known lines that were skipped because their streams end in an erasure
	changed         int64  // known rows whose stored events have different content
	unerased        int64  // tombstones of erasures that follow readable events
}

const (
	// maxInFlight limits the number of in-flight events. It is large enough to fill the server's batches and small
	// enough to keep the bookkeeping cheap. The client limits their total size.
	maxInFlight = 4096
	// interruptGracePeriod is how long an interrupted import waits for outstanding responses.
	interruptGracePeriod = 5 * time.Second
)

// run imports the whole input. The totals are accurate even if it returns an error.
func (im *importer) run() (Totals, error) {
	im.total.Topic, im.ahead = im.topic, make(chan parsedLine, lookahead)
	im.progress = command.StartProgress(im.app.Env, "importing", im.unit()+"s")
	im.ctx, im.halt = context.WithCancelCause(im.app.Ctx)
	defer im.halt(nil)
	var cancel context.CancelFunc
	im.inFlightCtx, cancel = context.WithCancel(context.WithoutCancel(im.app.Ctx))
	defer cancel()
	release := context.AfterFunc(im.app.Ctx, func() { time.AfterFunc(interruptGracePeriod, cancel) })
	defer release()

	if im.sendsCommands {
		im.sendCommands()
	} else {
		im.appendEvents()
	}
	elapsed := im.progress.Finish()
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total.Seconds = elapsed.Seconds()
	return im.total, context.Cause(im.ctx)
}

// unit returns what each line becomes.
func (im *importer) unit() string {
	if im.sendsCommands {
		return "command"
	}
	return "event"
}

// appendEvents runs the pipeline that imports the lines as events.
func (im *importer) appendEvents() {
	im.defaultLimits, im.deleted = limits.Default(), newDeletions()
	im.window, im.sent = newWindow(maxInFlight), make(chan sentLine, maxInFlight)
	im.batches, im.lookups = make(chan *batch, batchesAhead), make(chan struct{}, lookahead)
	im.streams = newStreamCache(im.server, im.topic)
	im.foldsByType = map[string]int{}
	im.counts = newTally(tallyMemory)
	defer im.counts.close()
	im.span = command.NewImportRecorder(im.server, im.topic)
	im.span.NoCreate = im.noCreate
	defer im.span.Close(im.app.Ctx)

	go im.watchStalls()
	go im.read() // in its own goroutine, because reading a pipe may block forever
	go im.batchLines()
	go func() {
		if err := im.feed(); err != nil {
			im.halt(err)
		}
		close(im.sent)
	}()
	im.collect()
}

// stallNoticeDelay is how long the server must be unresponsive before the user is notified.
const stallNoticeDelay = 3 * time.Second

// watchStalls prints one notice per outage while the import is blocked on a lookup or on its span. The client itself
// reports blocked appends.
func (im *importer) watchStalls() {
	tick := time.NewTicker(stallNoticeDelay / 4)
	defer tick.Stop()
	var last int64
	for since, notified := time.Now(), false; ; {
		select {
		case <-tick.C:
		case <-im.ctx.Done():
			return
		}
		im.mu.Lock()
		done := im.total.New + im.total.Known + im.total.Skipped
		im.mu.Unlock()
		switch waits := im.awaitingServer.Load() && !im.window.busy() || im.recording.Load() > 0; {
		case !waits || done != last:
			since, notified, last = time.Now(), false, done
		case !notified && time.Since(since) >= stallNoticeDelay:
			notified = true
			im.app.NoteAbove(im.progress, "gesta: the server is unavailable; waiting to resume the import")
		}
	}
}

// feed sends the parsed lines until the input ends or the import stops.
func (im *importer) feed() error {
	for {
		select {
		case b, more := <-im.batches:
			if !more {
				return nil
			}
			if err := im.handleBatch(b); err != nil {
				return err
			}
		case <-im.ctx.Done():
			return nil
		}
	}
}

// handleBatch completes the check of a batch, and handles its lines until the import stops.
func (im *importer) handleBatch(b *batch) error {
	err := im.foldSelected(b)
	for i := 0; i < len(b.lines) && err == nil && im.ctx.Err() == nil; i++ {
		err = im.handleLine(&b.lines[i])
	}
	return err
}

// handleLine sends one line's event, or handles its error.
func (im *importer) handleLine(l *parsedLine) error {
	if l.readErr != nil {
		return l.readErr
	}
	im.count(func(t *Totals) { t.Lines++ })
	if l.parseErr != nil {
		return im.handleBadLine(l.number, l.parseErr)
	}
	// Send the first event, and any event that exceeds a default limit, with nothing else in flight. These are likely
	// to be rejected, and later lines must then not be written.
	alone := im.total.Lines == 1 || exceedsLimits(l.key, &l.event, &im.defaultLimits)
	if alone {
		if err := im.window.waitIdle(im.ctx); err != nil {
			return err
		}
	}
	if err := im.send(l); err != nil || !alone {
		return err
	}
	return im.window.waitIdle(im.ctx)
}

// parse extracts the event and key from a line. The line's revision and snapshot are kept only if the key is unchanged,
// because they describe the original stream.
func (im *importer) parse(text []byte, into *parsedLine) error {
	r, err := im.event(text)
	if err != nil {
		return im.explainForeign(text, orInvalid(err))
	}
	into.event, into.hadNoID = r.Event, r.ID == ""
	if into.hadNoID && im.idPath != nil {
		if into.event.ID, err = textAt(im.idPath, &into.event, "ID"); err != nil {
			return err
		}
	}
	if into.key, err = im.key(r.Key, &into.event); err != nil {
		return err
	}
	if into.event.ID == "" { // only now, so that it cannot become the key
		into.event.ID = im.source.lineID()
	}
	if im.typ != "" {
		return nil
	}
	revision := max(r.Revision, exportedRevision(text))
	into.isExported = revision > 0
	if into.key == r.Key {
		into.revision, into.begins, into.state = revision, r.Begins, r.State
		into.noSubject = im.keyFromSubject && r.Key == "" && into.revision == 0
	}
	return nil
}

// event decodes a line as a CloudEvent or, with --type, as a plain JSON payload.
func (im *importer) event(text []byte) (eventwire.Recorded, error) {
	if im.typ == "" {
		return cloudevents.ParseRecorded(text)
	}
	data, err := jsondata.Parse(text)
	if err != nil {
		err = fmt.Errorf("the line %w", err)
	}
	return eventwire.Recorded{Event: client.Event{Type: im.typ, ContentType: jsondata.TypeJSON, Data: data}}, err
}

// append builds the append for a line. It sets the first revision only for a new event; if the event was found, its
// stream has already started.
func (l *parsedLine) append(topic string, expect client.Expect) client.Append {
	a := client.Append{Topic: topic, Key: l.key, Expect: expect, Events: []client.Event{l.event}}
	if l.begins && expect == client.Any() {
		a.FirstRevision = l.revision
	}
	if s := l.state; s != nil {
		a.States = []client.EntityState{{Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data}}
	}
	return a
}

// exceedsLimits reports whether an event exceeds any of the given limits.
func exceedsLimits(key string, e *client.Event, l *limits.Limits) bool {
	metadata := 0
	for name, value := range e.Metadata {
		metadata += len(name) + len(value)
	}
	return len(e.Data) > l.EventBytes || len(key) > l.KeyBytes || len(e.ID) > l.IDBytes || len(e.Type) > l.TypeBytes ||
		metadata > l.MetadataBytes || len(e.Metadata) > l.MetadataEntries || len(e.Tags) > l.Tags
}

// send starts the append for a line, unless the import has stopped.
func (im *importer) send(l *parsedLine) error {
	expect, err := im.expectation(im.ctx, l)
	if err != nil {
		return err
	}
	known := expect != client.Any()
	if skip, err := im.skipsDuplicate(l, known); skip || err != nil {
		return err
	}
	id := l.event.ID
	if known && im.checksRowVersions() {
		if skip, err := im.resolveChangedRow(l); skip || err != nil {
			return err
		}
		if l.event.ID != id {
			known, expect = false, client.Any()
		}
	}
	if !known {
		if err := im.refuseUnloadable(l, l.event.ID != id); err != nil {
			return err
		}
	}
	if err := im.window.acquire(im.ctx); err != nil {
		return err
	}
	im.sending.Lock()
	defer im.sending.Unlock()
	if err := im.prepareWrite(l, known); err != nil {
		im.window.release()
		return err
	}
	line := sentLine{number: l.number, fraction: l.fraction, revision: l.revision, noSubject: l.noSubject}
	line.time = l.event.Time
	if known {
		line.known = l.event.ID
	}
	line.key, line.erasure = l.key, isErasure(&l.event) && (known || !l.startsStream)
	options := im.options(im.deleted.observe(l.key, &l.event, known))
	line.pending = im.start(l, expect, options)
	im.sent <- line
	return nil
}

// prepareWrite returns an error if the import has stopped. Otherwise, it makes the import's span cover a new event.
func (im *importer) prepareWrite(l *parsedLine, known bool) error {
	if err := im.ctx.Err(); err != nil || known {
		return err
	}
	im.recording.Add(1)
	defer im.recording.Add(-1)
	if err := im.span.BeforeWrite(im.ctx, l.event.Time); err != nil {
		return fmt.Errorf("line %d of %s: %w", l.number, im.source.name, err)
	}
	return nil
}

// completeWrite reports the result of a new event's append to the import's span.
func (im *importer) completeWrite(line sentLine, result error) {
	im.recording.Add(1)
	defer im.recording.Add(-1)
	if err := im.span.AfterWrite(im.inFlightCtx, line.time, command.ImportOutcome(result)); err != nil {
		im.halt(err)
	}
}

// options returns the options for one append. recreate allows it to append to a deleted stream.
func (im *importer) options(recreate bool) (options []client.AppendOption) {
	if im.noCreate {
		options = append(options, client.NoCreate())
	}
	if recreate {
		options = append(options, client.NewLife())
	}
	return options
}

// collect processes the results in order. If the import stops, it still waits for the in-flight appends.
func (im *importer) collect() {
	for {
		select {
		case line, open := <-im.sent:
			if !open {
				return
			}
			im.outcome(line)
		case <-im.ctx.Done():
			im.sending.Lock() // any later send sees that the import has stopped
			defer im.sending.Unlock()
			im.collectRest()
			return
		}
	}
}

// collectRest processes the results of the appends that were in flight when the import stopped.
func (im *importer) collectRest() {
	for {
		select {
		case line, open := <-im.sent:
			if !open {
				return
			}
			im.outcome(line)
		default:
			return
		}
	}
}

// outcome waits for the result of a line's append and counts it.
func (im *importer) outcome(line sentLine) {
	defer im.window.release()
	result, err := line.pending.Wait(im.inFlightCtx)
	if line.known == "" {
		im.completeWrite(line, err)
	}
	if err != nil {
		if client.CodeOf(err) == client.CodeConflict && line.known != "" {
			err = contentMismatchError(line.known)
		}
		if code, _ := command.CodeOf(err); code == errs.Invalid && im.rows != nil && line.known != "" {
			err = command.WithHint(err, "the row was edited, or its column names or types differ from the earlier import",
				"pass --on-error skip to keep the stored event and continue, or import the file into a new topic")
		}
		im.handleRejection(line.number, err)
		return
	}
	if im.createsTopic {
		im.createsTopic = false
		im.app.NoteAbove(im.progress, "created topic %s", im.topic)
	}
	if line.erasure && len(result.Streams) > 0 {
		im.warnIfNotErased(line, result.Streams[0].FirstRevision)
	}
	im.count(func(t *Totals) {
		if result.Repeated {
			t.Known++
		} else {
			t.New++
			t.countRevision(line, result)
			if line.noSubject {
				t.noSubject++
			}
		}
		im.progress.Set(t.New+t.Known, line.fraction)
	})
}

// handleRejection handles a failed append. An error that is specific to the event may be skipped, and any other error
// stops the import. Only the first fatal error is reported, because later ones are its consequences.
func (im *importer) handleRejection(number int, err error) {
	switch code, _ := command.CodeOf(err); code {
	case errs.Invalid, errs.TooLarge, errs.Rejected, errs.Conflict, errs.Gone: // Gone means that the stream was deleted
		err = im.handleBadLine(number, err)
	default:
		err = fmt.Errorf("line %d of %s: %w", number, im.source.name, err)
	}
	if err != nil {
		im.halt(err)
	}
}

// handleBadLine reports and skips an invalid line if --on-error is skip. Otherwise it returns the error that stops the
// import.
func (im *importer) handleBadLine(number int, err error) error {
	if !im.skip {
		err = fmt.Errorf("line %d of %s: %w", number, im.source.name, err)
		if errors.As(err, new(command.HintedError)) {
			return err
		}
		return command.WithHint(err, "fix the line and run the import again (already imported lines are skipped), or pass --on-error skip")
	}
	im.count(func(t *Totals) { t.Skipped++ })
	code, message := command.CodeOf(err)
	im.app.NoteAbove(im.progress, "line %d skipped: %s: %s", number, code, message)
	if hinted, ok := errors.AsType[command.HintedError](err); ok && im.sendsCommands && hinted.Lines[0] != im.lastHint {
		im.lastHint = hinted.Lines[0] // a column of the wrong type fails every row
		im.app.NoteAbove(im.progress, "  %s", im.lastHint)
	}
	return nil
}

// count updates the totals under the lock.
func (im *importer) count(change func(*Totals)) {
	im.mu.Lock()
	defer im.mu.Unlock()
	change(&im.total)
}

// orInvalid assigns the invalid code to an error that has no code.
func orInvalid(err error) error {
	var coded *errs.Error
	var remote *client.Error
	if err == nil || errors.As(err, &coded) || errors.As(err, &remote) {
		return err
	}
	return errs.New(errs.Invalid, "%w", err)
}
