package importcmd

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/client"
)

// An export has no events that were erased or have expired, so a stream's first line can have any revision. If the
// stream has no events in the destination, the import starts it at that revision. An append cannot skip revisions
// within a stream, so the import reports the events whose revisions it could not preserve.

// exportedRevision returns the gestarevision attribute of a valid CloudEvent, or 0.
func exportedRevision(line []byte) uint64 {
	members, ok := jsonwalk.Object(bytes.TrimSpace(line))
	for ok {
		var name, value []byte
		if name, value, ok = members.Next(); string(name) == "gestarevision" {
			revision, _ := strconv.ParseUint(string(bytes.Trim(value, `"`)), 10, 64) // 0 for null
			return revision
		}
	}
	return 0
}

// mayStartStream reports whether a line is the first of its stream in an export, and has a revision above 1. It must be
// called for every valid line, in order.
func (im *importer) mayStartStream(l *parsedLine) (bool, error) {
	// Streams are tracked only while all lines have revisions, so that other files do not pay for it.
	if im.notAnExport = im.notAnExport || l.revision == 0; im.notAnExport {
		return false, nil
	}
	earlier, err := im.counts.add("lines "+l.key, 1)
	return earlier == 0 && l.revision > 1 && !l.begins, err
}

// isNewStream reports whether a stream is known to have no revision in the destination. A caller who may only append
// cannot find out.
func (im *importer) isNewStream(key string) (bool, error) {
	head, err := im.server.Head(im.ctx, im.topic, key)
	if client.CodeOf(err) == client.CodeForbidden {
		return false, nil
	}
	return head.Revision == 0, err
}

// start starts a line's append. A Kafka-backed topic cannot start a stream above revision 1, so it waits for the
// result of such an append until one has succeeded, and falls back to an ordinary append.
func (im *importer) start(l *parsedLine, expect client.Expect, options []client.AppendOption) *client.Pending {
	a := l.append(im.topic, expect)
	if l.startsStream && expect == client.Any() {
		first := a
		first.FirstRevision = l.revision
		pending := im.server.Start(im.inFlightCtx, []client.Append{first}, options...)
		if im.canStartStreams {
			return pending
		}
		_, err := pending.Wait(im.inFlightCtx)
		im.canStartStreams = err == nil
		if code := client.CodeOf(err); code != client.CodeUnsupported && code != client.CodeInvalid {
			return pending
		}
	}
	return im.server.Start(im.inFlightCtx, []client.Append{a}, options...)
}

// countRevision records a new event whose revision differs from the one in its line.
func (t *Totals) countRevision(line sentLine, result client.Result) {
	if line.revision == 0 || len(result.Streams) == 0 || result.Streams[0].FirstRevision == line.revision {
		return
	}
	if t.Renumbered++; t.Renumbered == 1 {
		t.firstRenumbered = fmt.Sprintf("line %d, whose revision %d became %d", line.number, line.revision, result.Streams[0].FirstRevision)
	}
}
