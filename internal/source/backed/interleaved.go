package backed

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// interleavedOutcomes stores and looks up the outcomes of appends that ended up at a different revision than expected,
// because another producer's write was interleaved. Once its ID has left the deduplication window, such an append
// cannot be found by its expected revision.
type interleavedOutcomes struct {
	log     Log
	reader  streamReader // nil if the log cannot be read, as in simulations
	checked bool         // whether the log has been checked for stored outcomes
	exist   bool
}

func newInterleavedOutcomes(log Log) interleavedOutcomes {
	m, _ := log.(streamReader)
	return interleavedOutcomes{log: log, reader: m}
}

// complete finishes a call. If the append was overtaken, it first stores the outcome in the log.
func (o *interleavedOutcomes) complete(c *event.Call) {
	if o.reader == nil || !c.Outcome.Interleaved || c.Outcome.Duplicate || c.Err != nil {
		c.Done(c)
		return
	}
	o.checked, o.exist = true, true
	note := event.NewInterleavedWrite(rand.Text(), &c.Commit.Streams[0], &c.Outcome)
	o.log.Submit([]*event.Call{{Commit: note, Done: func(n *event.Call) {
		if n.Err != nil {
			c.Outcome = event.Outcome{}
			c.Err = errs.New(errs.UnknownOutcome, "the append was written to Kafka, but the leader changed before its result was stored; retry with the same id (%w)", n.Err)
		}
		c.Done(c)
	}}})
}

// lookup replaces a validation result with the stored outcome if the append is a retry of an overtaken one.
func (o *interleavedOutcomes) lookup(ctx context.Context, c *event.Call) {
	if o.reader == nil || c.Outcome.Streams != nil || c.Err != nil && errs.CodeOf(c.Err) != errs.Conflict {
		return
	}
	s := &c.Commit.Streams[0]
	if !o.checked {
		all, _, err := o.reader.Streams([]byte(event.InterleavedWrites), []byte(event.InterleavedPrefix(s.Topic)), nil, false, 1)
		if err != nil {
			c.Err = err
			return
		}
		o.checked, o.exist = true, len(all) > 0
	}
	if !o.exist {
		return // the common case
	}
	note, err := loadNewest(ctx, o.reader, []byte(event.InterleavedWrites), []byte(event.InterleavedKey(s)))
	switch {
	case err != nil:
		c.Err = err
	case note != nil:
		c.Outcome, c.Err = event.ParseInterleavedWrite(note)
	}
}
