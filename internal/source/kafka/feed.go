package kafka

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// feed reads a Kafka topic. Except for Confirm, Status and Drain, its methods are called from one goroutine.
type feed struct {
	connector *Connector
	brokers   brokers
	reader    *kafka.Reader
	next      func(context.Context) ([]*kgo.Record, error) // returns the reader's records in the order of ingestion
	converter converter
	at        checkpoint // position after the last returned batch

	first       *source.Batch // checkpoint update to write before any record is read
	fetched     []*kgo.Record // records fetched but not yet returned
	lastEvents  int           // number of events in the previous batch
	idVerified  bool          // fetched records are known to come from the checkpoint's topic ID
	refreshedAt time.Time     // time of the last metadata refresh
	unwritten   bool          // the position advanced without events since the last written checkpoint
	number      uint64
	ended       chan struct{} // closed by Close
	state       feedState
}

// open determines whether and where the feed can start or resume, and starts reading.
func (f *feed) open(ctx context.Context) error {
	x, err := f.brokers.fetchExtent(ctx)
	if err != nil {
		return err
	}
	was, events := f.at.clone(), []source.Event(nil)
	if f.at.started() {
		events, err = f.resume(ctx, &x)
	} else {
		f.at.Topic = x.id
		f.at.Partitions, err = f.brokers.startPositions(ctx, f.connector.from, &x)
	}
	if err != nil {
		return err
	}
	f.at.extend(&x)
	f.at.Resume = ""
	if moved := f.at.patch(&was); string(moved) != "{}" {
		f.first = &source.Batch{Events: events, Patch: moved, ForceCheckpoint: true}
	}
	f.converter = converter{target: f.connector.target, from: cmp.Or(x.id, f.connector.topic), loopOrigin: f.connector.loopOrigin, keep: f.connector.structured == resource.KeepStructured}
	f.markRefreshed()
	f.state.begin(&f.at, &x)
	return f.read()
}

// resume compares the checkpoint with the topic's current state. If records are missing, it returns a gap error or
// events that describe the gaps, depending on on_gap.
func (f *feed) resume(ctx context.Context, x *extent) (events []source.Event, err error) {
	if err = f.at.checkPartitions(x); err != nil {
		return nil, err
	}
	ends, err := f.brokers.epochEnds(ctx, &f.at, x)
	if err != nil {
		return nil, err
	}
	o := f.connector
	ranges := f.at.reconcile(o.topic, x, ends, o.detectedGaps)
	switch accepted := f.at.Resume == resumeAccept; {
	case len(ranges) == 0, accepted:
	case o.backed, o.onGap != onGapContinue:
		return nil, gap(o.topic, ranges)
	default:
		for i := range ranges {
			events = append(events, ranges[i].event(o.target))
		}
	}
	o.detectedGaps = map[int32]missingRange{}
	return events, nil
}

// read starts a reader at the current positions. It rereads the last record of each partition to verify that it has not
// changed.
func (f *feed) read() error {
	if f.reader != nil {
		f.reader.Close()
	}
	from := map[int32]kafka.Position{}
	for n, at := range f.at.Partitions {
		from[n] = kafka.Position{Offset: at.Next, Epoch: at.Epoch}
		if at.Last >= f.state.first(n) {
			from[n] = kafka.Position{Offset: at.Last, Epoch: at.Epoch}
		}
	}
	reader, err := f.connector.cluster.Read(f.connector.topic, from)
	if err != nil {
		return err
	}
	f.reader, f.next, f.fetched = reader, reader.Next, nil
	if f.connector.backed && len(from) > 1 { // revisions must not depend on which cluster reads the topic, or when
		f.next = kafka.NewMerger(reader, from, f.brokers.stableOffsets).Next
	}
	return nil
}

// Next implements source.Feed.
func (f *feed) Next(ctx context.Context) (source.Batch, error) {
	if b := f.first; b != nil {
		f.first = nil
		return f.emit(b, &consumed{}), nil
	}
	for {
		for len(f.fetched) > 0 {
			b, covered, err := f.batch(ctx)
			if err != nil {
				return b, err
			}
			if len(covered.last) > 0 {
				return f.emit(&b, covered), nil
			}
		}
		idle, err := f.poll(ctx)
		if err != nil {
			return source.Batch{}, classify(err)
		}
		if idle {
			f.state.idle()
		}
		if idle && f.unwritten { // otherwise retention could pass the stored checkpoint and cause a false gap
			return f.emit(&source.Batch{ForceCheckpoint: true}, &consumed{}), nil
		}
	}
}

// emit assigns the next number to a batch and updates the feed's status.
func (f *feed) emit(b *source.Batch, covered *consumed) source.Batch {
	f.number++
	b.Number, f.unwritten = f.number, len(b.Events) == 0 && !b.ForceCheckpoint
	wanted := f.number
	if f.unwritten {
		wanted = 0
	}
	f.state.advance(&f.at, covered, wanted)
	return *b
}

// poll waits for records. It reports idle if none arrive before the next metadata refresh is due.
func (f *feed) poll(ctx context.Context) (idle bool, err error) {
	if time.Since(f.refreshedAt) >= f.connector.refreshInterval {
		if err = f.refresh(ctx); err != nil {
			return false, err
		}
	}
	deadlineCtx, cancel := context.WithDeadline(ctx, f.refreshedAt.Add(f.connector.refreshInterval))
	defer cancel()
	f.fetched, err = f.next(deadlineCtx)
	f.recordOversized(err)
	if errors.Is(err, context.DeadlineExceeded) && deadlineCtx.Err() != nil && ctx.Err() == nil {
		return true, nil
	}
	if err == nil && !f.idVerified {
		f.idVerified, err = true, f.checkTopicID(ctx)
	}
	return false, err
}

// recordOversized remembers a record batch that is too large to read, so that the next feed skips it or reports the
// gap.
func (f *feed) recordOversized(err error) {
	var large *kafka.BatchTooLargeError
	if !errors.As(err, &large) {
		return
	}
	if at := f.at.Partitions[large.Number]; at != nil {
		f.connector.detectedGaps[large.Number] = missingRange{From: max(large.From, at.Next), To: large.To, Reason: reasonTooLarge}
	}
}

// errRecreated ends a feed. The next feed reports the missing records.
var errRecreated = errors.New("the Kafka topic was recreated")

// checkTopicID returns an error if the topic's ID no longer matches the checkpoint. The client library resolves topic
// names on its own and would silently read a recreated topic.
func (f *feed) checkTopicID(ctx context.Context) error {
	id, _, err := f.brokers.describe(ctx)
	if err == nil && id != f.at.Topic {
		err = errRecreated
	}
	return err
}

// refresh fetches the topic's metadata to detect a recreated topic or new partitions, and to measure the lag.
func (f *feed) refresh(ctx context.Context) error {
	x, err := f.brokers.fetchExtent(ctx)
	if err != nil {
		return err
	}
	if f.markRefreshed(); x.id != f.at.Topic {
		return errRecreated
	}
	f.state.setExtent(&x)
	if !f.at.extend(&x) {
		return nil
	}
	return f.read()
}

// markRefreshed records that the brokers have just returned the topic's metadata.
func (f *feed) markRefreshed() {
	f.refreshedAt = time.Now()
	f.state.expectRefresh(f.refreshedAt.Add(f.connector.refreshInterval))
}

// Confirm implements source.Feed. It only updates the status, because Kafka's retention does not depend on consumers.
func (f *feed) Confirm(number uint64) { f.state.confirm(number) }

// Status implements source.Feed.
func (f *feed) Status() source.FeedStatus {
	is := f.state.status(f.connector.registry != nil)
	is.Warnings = append(is.Warnings, f.connector.unwrapWarnings()...)
	return is
}

// Close implements source.Feed.
func (f *feed) Close() {
	close(f.ended)
	f.reader.Close()
	f.brokers.Close()
}
