package kafkatest

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Record is a data record or a transaction's end marker.
type Record struct {
	Producer   int64 // -1 for a non-transactional record
	Epoch      int16
	Key, Value []byte
	Headers    []kgo.RecordHeader
	Time       time.Time
	// Marker is set for an end marker, and Commit if the transaction was committed.
	Marker, Commit bool

	state recordState
}

type recordState uint8

const (
	committed recordState = iota
	open
	aborted
)

// partition is a log. A record's index is its offset.
type partition struct {
	log       []Record
	producers map[int64]*producer
}

// producer is a partition's state for one producer ID.
type producer struct {
	epoch int16
	next  int32 // next expected sequence number
	// last holds the most recent batches, for detecting duplicates.
	last []batch
	open int64 // first offset of the open transaction, or -1
}

type batch struct {
	first, after int32
	offset       int64
}

// dedupBatches is how many batches per producer a partition remembers.
const dedupBatches = 5

func (p *partition) producer(id int64) *producer {
	one := p.producers[id]
	if one == nil {
		one = &producer{epoch: -1, open: -1}
		p.producers[id] = one
	}
	return one
}

// append appends a transactional batch.
func (p *partition) append(id int64, epoch int16, first int32, records []Record) (offset int64, err error) {
	one := p.producer(id)
	switch {
	case epoch < one.epoch:
		return -1, kerr.InvalidProducerEpoch
	case epoch > one.epoch && one.epoch >= 0 && first != 0:
		return -1, kerr.OutOfOrderSequenceNumber
	case epoch > one.epoch:
		one.epoch, one.next, one.last = epoch, first, nil
	}
	after := first + int32(len(records))
	if i := slices.IndexFunc(one.last, func(b batch) bool { return b.first == first && b.after == after }); i >= 0 {
		return one.last[i].offset, nil
	}
	if first != one.next {
		return -1, kerr.OutOfOrderSequenceNumber
	}
	offset = int64(len(p.log))
	if one.open < 0 {
		one.open = offset
	}
	one.next, one.last = after, append(one.last[max(0, len(one.last)-dedupBatches+1):], batch{first, after, offset})
	for _, r := range records {
		r.Producer, r.Epoch, r.state = id, epoch, open
		p.log = append(p.log, r)
	}
	return offset, nil
}

// end writes a transaction's end marker. A new epoch resets the sequence numbers.
func (p *partition) end(id int64, epoch int16, commit bool, now time.Time) {
	one := p.producer(id)
	if epoch > one.epoch {
		one.epoch, one.next, one.last = epoch, 0, nil
	}
	if one.open >= 0 {
		for i := one.open; i < int64(len(p.log)); i++ {
			if r := &p.log[i]; r.Producer == id && r.state == open {
				if r.state = committed; !commit {
					r.state = aborted
				}
			}
		}
	}
	one.open = -1
	p.log = append(p.log, Record{Producer: id, Epoch: epoch, Time: now, Marker: true, Commit: commit})
}

// stable returns the last stable offset, which is the start of the earliest open transaction.
func (p *partition) stable() int64 {
	at := int64(len(p.log))
	for _, one := range p.producers {
		if one.open >= 0 {
			at = min(at, one.open)
		}
	}
	return at
}
