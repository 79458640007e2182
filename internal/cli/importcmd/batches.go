package importcmd

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
)

const (
	// maxBatchLines and maxBatchBytes limit a batch. They are large enough to make the cost of its check negligible.
	maxBatchLines = 1024
	maxBatchBytes = 1 << 20
	// batchesAhead is the number of batches that may wait for the sender. It hides the latency of their checks.
	batchesAhead = 4
	// batchDelay is how long a batch waits for more lines from a slow input, such as a pipe.
	batchDelay = 20 * time.Millisecond
)

// batch is a run of consecutive lines, whose events are checked with one request.
type batch struct {
	lines []parsedLine

	typesChecked chan struct{} // closed once the next two fields are set
	selected     map[int]string
	err          error
}

// batchLines groups the parsed lines into batches and starts to check their types, until the input ends or the import
// stops.
func (im *importer) batchLines() {
	defer close(im.batches)
	for size := 0; ; {
		b := &batch{lines: im.nextLines(size), typesChecked: make(chan struct{})}
		size = len(b.lines)
		if size == 0 {
			return
		}
		go func() {
			defer close(b.typesChecked)
			b.selected, b.err = im.checkTypes(b.lines)
		}()
		select {
		case im.batches <- b:
		case <-im.ctx.Done():
			return
		}
	}
}

// nextLines returns the lines of the next batch, which is expected to have the given size. It returns none at the end of
// the input.
func (im *importer) nextLines(expected int) []parsedLine {
	lines := make([]parsedLine, 0, expected)
	var timeout <-chan time.Time
	for bytes := 0; len(lines) < maxBatchLines && bytes < maxBatchBytes; {
		select {
		case l, more := <-im.ahead:
			if !more {
				return lines
			}
			if timeout == nil {
				timeout = time.After(batchDelay)
			}
			lines = append(lines, l)
			bytes += l.size()
		case <-timeout:
			return lines
		}
	}
	return lines
}

// size returns the approximate number of bytes in a line.
func (l *parsedLine) size() int {
	size := len(l.key) + eventwire.SizeEvent(&l.event)
	if l.state != nil {
		size += len(l.state.Data)
	}
	return size
}
