package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A captured row moves to another stream when its table gets another name, topic or key, or when its key is updated. A
// receipt only names that stream, because a reused key may belong to another row.

// rowCopies returns, for each erasure of a topic, the other streams that may have the same captured row.
func (l *Lineage) rowCopies(ctx context.Context, topic string, erasures []receipt.Record) [][]receipt.Holder {
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	all, byShard := make([][]receipt.Holder, len(erasures)), map[uint32][]layoutChange{}
	for i, e := range erasures {
		changes, known := byShard[e.Shard]
		if !known {
			tables, err := l.Definitions(ctx, e.Shard)
			if err != nil {
				reason := "it could not be checked whether a captured row has other streams: " + err.Error()
				all[i] = []receipt.Holder{topicHolder("*", reason)}
				continue
			}
			changes = layoutChangesOf(topic, tables)
			byShard[e.Shard] = changes
		}
		all[i] = l.copiesOfRow(ctx, &e.Erasure, changes)
	}
	return all
}

// copiesOfRow returns the result of rowCopies for one erasure.
func (l *Lineage) copiesOfRow(ctx context.Context, e *event.Erasure, changes []layoutChange) (holders []receipt.Holder) {
	add := func(topic, reason string) {
		if h := topicHolder(topic, reason); !slices.Contains(holders, h) {
			holders = append(holders, h)
		}
	}
	addStream := func(topic, key, cause string) {
		isErased := topic == e.Topic && key == e.Key
		if !isErased && l.mayHaveData(ctx, topic, key) {
			add(topic, fmt.Sprintf("%s; if stream %s has the same row, erase it too", cause, usertext.ShellWord(topic+"/"+key)))
		}
	}
	for _, key := range e.RowKeys {
		addStream(e.Topic, key, "the row's key appears to have been updated, but another row may have used either key")
	}
	if e.RowKeysIncomplete {
		// The reason names no stream, so that an owner's receipt, which has a limit, lists it only once.
		add(e.Topic, "the key updates of an erased row could not be traced completely: "+
			"the source may have missed one (as before a resync), an earlier release or Committed captured the table, "+
			"there are too many updates, or events are unreadable or gone; "+
			"if the row has had other keys, erase their streams too, unless you already have")
	}
	for _, c := range changes {
		values, ok := c.from.parseKey(e.Key)
		if !ok {
			continue
		}
		mayHaveOtherKey := c.hasMoved() && len(values) > 0
		key, known := c.otherKey(values)
		if known && mayHaveOtherKey && slices.Contains(l.Topics(), c.to.Topic) {
			add(c.to.Topic, fmt.Sprintf("the captured table appears to have changed its name, topic or key prefix, "+
				"and the source may have missed a key update meanwhile; if an erased row has had another key in %s, "+
				"erase that stream too, unless you already have", usertext.ShellWord(c.to.StreamKey())))
		}
		switch {
		case known:
			addStream(c.to.Topic, key, "the captured table appears to have changed its name, topic or key")
		case !slices.Contains(l.Topics(), c.to.Topic):
		case len(c.to.Key) == 0:
			add(c.to.Topic, fmt.Sprintf("table %s was also captured without a key, so its rows share a stream; "+
				"erase any events of this row there with --event", c.to.QualifiedName()))
		default:
			add(c.to.Topic, fmt.Sprintf("table %s was also captured with another key (%s); "+
				"if the row has a stream under that key, erase it too", c.to.QualifiedName(), strings.Join(c.to.Key, ", ")))
		}
	}
	return holders
}

// mayHaveData reports whether a stream has events that are not erased, or cannot be read.
func (l *Lineage) mayHaveData(ctx context.Context, topic, key string) (hasData bool) {
	last := streamSpec(topic, key)
	last.From = event.Point{Kind: event.End}
	last.Backwards = true
	last.Limit = 1
	err := l.each(ctx, last, func(e *eventwire.Recorded) error {
		hasData = !removesHistory(e)
		return nil
	})
	return hasData || err != nil
}
