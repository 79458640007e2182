package postgres

import (
	"cmp"
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/source"
)

// pipeline supplies the hooks of a transaction assembler, which prepare each streamed change for translation. Only the
// stream uses it.
type pipeline struct {
	*snapshotter
	selection  selection
	verifier   verifier
	annotator  annotator
	duplicates duplicateDetector
	partitions map[uint32]*partitionIdentities // by table OID
	// irregular holds the tables whose changes need more checks, by OID.
	irregular map[uint32]*table
}

// newTransactions returns the transaction assembler for the feed's stream.
func (s *snapshotter) newTransactions(ctx context.Context) (*txnAssembler, error) {
	f := s.feed
	replaced, err := f.dropReplacedTables(ctx)
	if err != nil {
		return nil, err
	}
	p := &pipeline{
		snapshotter: s, selection: selection{feed: f, decided: map[uint32]decision{}, replaced: replaced, announced: map[uint32]LSN{}},
		verifier: verifier{feed: f, tables: map[uint32]*verified{}}, annotator: annotator{feed: f, tables: map[uint32]*annotated{}},
		irregular: map[uint32]*table{}, partitions: map[uint32]*partitionIdentities{},
	}
	for _, t := range f.tables {
		if t.deferrable || !t.hasIdentity && !t.declaredKey && t.kind == "p" {
			p.irregular[parseNumber(t.oid)] = t
		}
	}
	return &txnAssembler{
		translator: s, bounds: f.connector.bounds, at: f.checkpoint.At, written: f.checkpoint.At, part: f.checkpoint.Part,
		emit: func(b source.Batch, upTo LSN) error {
			_, err := f.queue.Put(ctx, b, uint64(upTo))
			return err
		},
		describe: func(rel *Relation, modifiers []int32) error {
			if !p.selection.selects(rel) {
				return nil
			}
			p.annotator.recordTypes(rel, modifiers)
			return f.types.complete(ctx, f.sql, rel)
		},
		filter:  func(rel *Relation, at changePos) (*Relation, string, error) { return p.filter(ctx, rel, at) },
		prepare: func(c *Change, at changePos) (bool, string, error) { return p.prepare(ctx, c, at) },
		truncated: func(rel *Relation, pending []source.Event, add func(*Change) error) error {
			return s.streams.DeleteTruncated(ctx, rel, pending, add)
		},
		onMessage:   func(prefix, text []byte) error { return s.onWatermark(ctx, prefix, text) },
		onPartition: p.recordPartition,
	}, nil
}

// recordPartition records the position at which a table's partition was announced, and the partition's replica identity.
func (p *pipeline) recordPartition(table uint32, leaf *Relation, at LSN) {
	p.selection.announced[table] = at
	if p.partitions[table] == nil {
		p.partitions[table] = &partitionIdentities{byLeaf: map[uint32]*partialIdentity{}}
	}
	p.partitions[table].record(leaf)
}

// filter is like selection.filter, but also skips the changes that a snapshot contains.
func (p *pipeline) filter(ctx context.Context, rel *Relation, at changePos) (selected *Relation, lost string, err error) {
	if p.alreadyRead(rel.ID, at) {
		return nil, "", nil
	}
	return p.selection.filter(ctx, rel, at)
}

// prepare verifies, annotates and completes a change. It reports whether the change must be skipped, and returns the
// name of its table if that needs a new snapshot.
func (p *pipeline) prepare(ctx context.Context, c *Change, at changePos) (skip bool, lost string, err error) {
	if p.connector.outbox {
		return false, "", nil
	}
	if lost, err = p.verifier.verify(ctx, c, at); err != nil {
		return false, lost, err
	}
	unreliable, err := p.annotator.annotate(ctx, c, at)
	if err != nil {
		return false, lost, err
	}
	if !p.partitions[c.Relation.ID].markUnsent(c) {
		// Only a snapshot can remove the old row. A table that is known to lack an identity gets one by polling.
		if t := p.byName[nameOf(c.Relation)]; t != nil && t.hasIdentity {
			lost = cmp.Or(lost, p.requestSnapshot(c, at))
		}
		if !hasNewKey(c) {
			return true, lost, nil
		}
		c.Complete()
		c.Old = nil
	}
	switch t := p.irregular[c.Relation.ID]; {
	case t == nil:
	case t.deferrable:
		unreliable = p.duplicates.suspects(c, at) || unreliable
	case c.Op == opUpdate || c.Op == opDelete:
		return true, lost, nil // the partitions' own keys do not identify a row of the table, so it is polled
	}
	if err = p.complete(ctx, c, at); errors.Is(err, errNeedsSnapshot) {
		unreliable, err = true, nil
	}
	if unreliable {
		lost = cmp.Or(lost, p.requestSnapshot(c, at))
	}
	return false, lost, err
}

// requestSnapshot reports to the watcher that a change's table needs a new snapshot, and returns the table's name. It
// returns "" if this feed's snapshot includes the change.
func (p *pipeline) requestSnapshot(c *Change, at changePos) string {
	name := nameOf(c.Relation).String()
	if p.snapshotIncludes(name, at) {
		return ""
	}
	p.lost.Store(&name)
	return name
}
