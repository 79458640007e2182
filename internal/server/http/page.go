package http

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// pageBuilder accumulates one page of events.
type pageBuilder struct {
	*readParams
	limit    uint64      // maximum number of events
	out      []byte      // encoded events, separated by commas
	n        uint64      // number of events in out
	full     bool        // more events follow this page
	ended    bool        // a search has reached the end of its time range
	start    time.Time   // when the scan began
	reserved reservation // reserved from the response budget

	position       position.Position
	otherShards    position.List // positions in the other shards
	hasPosition    bool
	backwardStart  *position.Position // see event.Batch.Start
	resolvedOffset uint64             // first retained offset, if the read started between retained events
	last           eventwire.Recorded // its strings alias the batch; only its numbers are used later
	emptyCause     string             // reason why the page is empty

	unmigrated event.Unmigrated // events returned as stored because their schema migration failed
}

// servePage serves a read with a single page of events.
func (srv *Server) servePage(w http.ResponseWriter, c *call, r *readParams) error {
	buf := newScratch()
	defer buf.free()
	p := pageBuilder{readParams: r, limit: r.spec.Limit, out: buf.out[:0], reserved: srv.responseReservation()}
	// The page's size is not known in advance, so start with enough budget for the largest event.
	if err := p.reserved.reserve(c.Context(), c.gw.Limits().EventBytes, srv.opts.Settings.ReadTimeout); err != nil {
		return err
	}
	defer p.reserved.free()
	r.spec.Limit++ // one extra event reveals whether there is a next page
	if r.search != nil {
		r.spec.Limit = r.search.readLimit(p.limit)
	}
	r.spec.ReportEnd = r.spec.Backwards || r.spec.Order == event.ByShard
	ctx, cancel := srv.withResponseTimeout(c.Context())
	defer cancel()
	reader, err := c.gw.Read(ctx, c.caller, r.shard, r.spec)
	switch {
	case r.spec.Scope == event.ScopeStream && isUnknownTopic(err):
		// Treat it as an empty stream, as HEAD does.
	case err != nil:
		return err
	default:
		defer reader.Close()
		err = p.collect(ctx, c, reader)
		p.reserved.shrink(len(p.out))
		if buf.out = p.out; err != nil {
			return err
		}
	}
	if p.n == 0 && !p.full {
		if p.emptyCause, err = p.emptyReason(ctx, c); err != nil {
			return err
		}
	}
	buf.in, err = p.write(w, c, buf.in[:0])
	return err
}

// Reasons that an empty page reports.
const (
	noEvents = "no_events" // there are no events after the starting point
	noMatch  = "no_match"  // there are events, but none matches the filter
)

// emptyReason returns the reason why a page is empty. For a filtered read, it probes for one event without the filter.
func (p *pageBuilder) emptyReason(ctx context.Context, c *call) (string, error) {
	if !p.filtered() {
		return noEvents, nil
	}
	all := p.spec
	all.Types, all.Tags, all.Query, all.KeyPrefix, all.Where, all.ReportEnd = nil, nil, nil, nil, nil, false
	first, err := logscan.First(ctx, c.gw.ReadAs(c.caller, p.shard), all)
	if err != nil && !isUnknownTopic(err) {
		return "", err
	}
	if first == nil {
		return noEvents, nil
	}
	if p.search != nil {
		if inRange, err := p.search.advance(first.Encoded); !inRange {
			return noEvents, err
		}
	}
	return noMatch, nil
}

// isUnknownTopic reports whether err means that a topic does not exist.
func isUnknownTopic(err error) bool {
	return errs.CodeOf(err) == errs.NotFound && errs.As(err).Details["topic"] != ""
}

// collect reads until the page is full, the read ends, or the scan times out. On a timeout, which a selective
// filter can cause, the client gets a position from which to continue.
func (p *pageBuilder) collect(ctx context.Context, c *call, reader event.Reader) error {
	timeout := pageScanTimeout
	if p.search != nil {
		timeout = p.search.timeout
	}
	for p.start = time.Now(); !p.full; p.full = p.full || time.Since(p.start) > timeout {
		b, err := reader.Next(ctx)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if p.backwardStart = b.Start; p.spec.Backwards && b.Live { // it reports only the start
			return nil
		}
		if p.resolvedOffset == 0 {
			p.resolvedOffset = b.ResolvedOffset
		}
		if p.search != nil {
			err = p.searchBatch(c, b)
		} else {
			err = p.addBatch(b)
		}
		if err != nil || b.Live || p.ended {
			return err
		}
	}
	return nil
}

// addBatch adds a batch's events to the page, and sets p.full if they do not all fit.
func (p *pageBuilder) addBatch(b event.Batch) error {
	p.unmigrated.Add(b.Unmigrated)
	for _, e := range b.Events {
		if p.full = !p.hasRoom(); p.full {
			return nil
		}
		if err := p.addEvent(e); err != nil {
			return err
		}
		p.setPosition(p.positionOf(b.Position, p.last.Offset), b.Others)
	}
	p.setPosition(b.Position, b.Others)
	return nil
}

// hasRoom reports whether the page can take another event, and reserves the memory for it.
func (p *pageBuilder) hasRoom() bool {
	return p.n < p.limit && len(p.out) < pageBytes && (p.n == 0 || p.reserved.tryGrow(len(p.out)))
}

// addEvent encodes an event and adds it to the page.
func (p *pageBuilder) addEvent(recorded []byte) (err error) {
	if p.n > 0 {
		p.out = append(p.out, ',', '\n')
	}
	p.out, err = p.encoder.append(p.out, recorded, &p.last)
	p.n++
	return err
}

// setPosition records the position that the page has reached.
func (p *pageBuilder) setPosition(at position.Position, others position.List) {
	p.position, p.hasPosition = at, true
	p.otherShards = append(p.otherShards[:0], others...)
}

// appendPosition appends the token of the page's position.
func (p *pageBuilder) appendPosition(dst []byte) []byte {
	return p.position.AppendAmong(dst, p.otherShards)
}

// positionOf returns the position from which a read continues after the event at offset. That is the event's own
// position or, for a backward read, the preceding one.
func (r *readParams) positionOf(p position.Position, offset uint64) position.Position {
	p.Offset = offset
	if r.spec.Backwards {
		p.Offset--
	}
	return p
}

// write sends the page. It builds the fields that follow the events in dst, and returns that buffer for reuse.
func (p *pageBuilder) write(w http.ResponseWriter, c *call, dst []byte) ([]byte, error) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept")
	next := ""
	if p.full {
		next = withParam(c, "from", "pos:"+string(p.appendPosition(nil)))
		h.Set("Link", "<"+next+`>; rel="next"`)
	}
	if revision, ok := p.revision(); ok {
		h.Set("ETag", etag(revision))
	}
	if fresh, err := checkPreconditions(w, c.Header); !fresh {
		return dst, err
	}
	p.setHeaders(h)
	if p.format == formatBatch {
		h.Set("Content-Type", typeCloudBatch)
		_, _ = w.Write([]byte{'['})
		_, _ = w.Write(p.out)
		_, _ = io.WriteString(w, "]\n")
		return dst, nil
	}
	h.Set("Content-Type", typeJSON)
	_, _ = io.WriteString(w, `{"events":[`)
	_, _ = w.Write(p.out)
	dst = append(dst, ']')
	if p.hasPosition {
		dst = append(p.appendPosition(append(dst, `,"position":"`...)), '"')
	}
	if p.backwardStart != nil {
		dst = append(p.backwardStart.Append(append(dst, `,"head":"`...)), '"')
	} else if p.hasPosition && !p.spec.Backwards {
		dst = append(p.appendPosition(append(dst, `,"head":"`...)), '"')
	}
	if p.resolvedOffset > 0 {
		dst = strconv.AppendUint(append(dst, `,"resolved_offset":`...), p.resolvedOffset, 10)
	}
	if next != "" {
		dst = jsonquote.Append(append(dst, `,"next":`...), next)
	}
	if p.emptyCause != "" {
		dst = jsonquote.Append(append(dst, `,"empty":`...), p.emptyCause)
	}
	if p.search != nil {
		dst = p.search.appendProgress(dst)
	}
	if p.unmigrated.Events > 0 {
		dst = appendUnmigrated(append(dst, `,"unmigrated":`...), p.unmigrated)
	}
	dst = append(dst, '}', '\n')
	_, _ = w.Write(dst)
	return dst, nil
}

// setHeaders sets the Gesta-* response headers that describe the page.
func (p *pageBuilder) setHeaders(h http.Header) {
	if p.hasPosition {
		h.Set("Gesta-Position", string(p.appendPosition(nil)))
	}
	if p.resolvedOffset > 0 {
		h.Set("Gesta-Resolved-Offset", strconv.FormatUint(p.resolvedOffset, 10))
	}
	if p.unmigrated.Events > 0 {
		h.Set("Gesta-Unmigrated", strconv.FormatUint(p.unmigrated.Events, 10))
	}
}

// appendUnmigrated appends the number of events that could not be migrated, and the reason for the first of them.
func appendUnmigrated(dst []byte, u event.Unmigrated) []byte {
	dst = strconv.AppendUint(append(dst, `{"events":`...), u.Events, 10)
	return append(jsonquote.Append(append(dst, `,"first":`...), u.First), '}')
}

// revision returns the stream's revision if the page reaches its newest event without omitting any. A client can use it
// as the expected revision of an append. Migrated reads have none, because their content can change without a new
// revision.
func (p *pageBuilder) revision() (uint64, bool) {
	switch {
	case p.spec.Latest != nil:
		return 0, false
	case p.spec.Scope != event.ScopeStream || p.full || p.ended || p.spec.Backwards || p.filtered():
		return 0, false
	case p.n > 0:
		return p.last.Revision, true
	}
	return 0, p.spec.From.Kind == event.Start
}
