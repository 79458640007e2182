package shard

import (
	"bytes"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// A transaction's ID is indexed like a command ID, under the first remaining event of its commit.

// transactionHash returns the hash under which a transaction's ID is indexed.
func transactionHash(id []byte) uint64 {
	return index.CommandHash([]byte(event.TransactionScope), nil, id)
}

// writeTransaction writes the record for a task's transaction, and puts its results in the call's outcome. lastOffset
// precedes its first event.
func (b *builder) writeTransaction(t *task, lastOffset uint64) {
	record, results := t.call.Commit.Record(lastOffset, t.baseRevision)
	start := len(b.data)
	b.data = event.AppendTransaction(seglog.BeginRecord(b.data, byte(event.KindTransaction)), &record)
	seglog.EndRecord(b.data, start, b.shard, b.proposal.index)
	t.call.Outcome.Reply = event.EncodeResults(results)
}

// findTransaction records the newest commit with the ID of the task's transaction as the task's prior outcome.
func (r *resolver) findTransaction(t *task) error {
	commit := t.call.Commit
	var buf [4]uint64
	offsets, err := r.candidates(t.ids[len(t.ids)-1], t.sealedOnly, buf[:0])
	if err != nil {
		return err
	}
	for _, offset := range offsets {
		t.checked = append(t.checked, offset)
		found, err := r.transaction(offset, commit.CommandID)
		if err != nil {
			return err
		}
		if found == nil || t.prior != nil && t.prior.Position.Offset >= found.LastOffset {
			continue
		}
		t.prior = &event.Outcome{Streams: make([]event.StreamOutcome, len(commit.Streams)), Reply: event.EncodeResults(found.Results)}
		t.prior.Position.Offset = found.LastOffset
		t.priorTime, t.priorDigest, t.priorSame = found.at, found.Digest, found.Digest == *commit.Request
	}
	return nil
}

// hasTransaction reports whether a segment with events of a stream contains the transaction with an ID.
func (r *resolver) hasTransaction(topic, key, id []byte) (bool, error) {
	offsets, err := r.ix.FindIDs(topic, key, transactionHash(id), nil)
	for i := 0; err == nil && i < len(offsets); i++ {
		var found *storedTransaction
		if found, err = r.transaction(offsets[i], id); found != nil {
			return true, nil
		}
	}
	return false, err
}

// storedTransaction is a transaction read from the log.
type storedTransaction struct {
	event.TransactionRecord
	at int64 // recorded time
}

// transaction reads the transaction whose commit contains the event at an offset. It returns nil if there is none, if
// it has another ID, or if all its topics were deleted. It drops the replies if any event has been removed.
func (r *resolver) transaction(offset uint64, id []byte) (*storedTransaction, error) {
	loc, err := r.ix.Locate(offset)
	if isRemovedError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	es, err := r.log.Entries(loc.Entry, loc.Entry+1, 1)
	if err != nil {
		return nil, err
	}
	var record []byte
	walk := seglog.WalkRecords(es[0].Data)
	for walk.Next() && walk.Off() < loc.Off {
		if kind := event.Kind(walk.Kind()); kind == event.KindTransaction {
			record = walk.Payload()
		} else if kind.EndsCommit() {
			record = nil
		}
	}
	if record == nil || walk.Err() != nil {
		return nil, walk.Err()
	}
	var found storedTransaction
	if found.TransactionRecord, err = event.DecodeTransaction(record); err != nil || !bytes.Equal(found.ID, id) {
		return nil, err
	}
	removals, dropped := r.removed.load(), offset <= found.LastOffset
	for more := true; more; more = !event.Kind(walk.Kind()).EndsCommit() && walk.Next() {
		v, err := viewOf(walk.Payload())
		if err != nil {
			return nil, err
		}
		if found.at = v.Recorded; v.Offset > found.LastOffset {
			break
		}
		isDropped := removals.isDropped(v.Topic, v.Offset)
		if dropped = dropped && isDropped; isDropped || removals.isRemoved(v.Offset) {
			found.DropReplies()
		}
	}
	if dropped || walk.Err() != nil {
		return nil, walk.Err()
	}
	return &found, nil
}
