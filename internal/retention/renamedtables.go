package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// renamedCopies returns, for each erasure of a topic, the streams that hold the same row under an earlier or later name
// of its captured table.
func (l *Lineage) renamedCopies(ctx context.Context, topic string, erasures []eraseResult) [][]Holder {
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	all, byShard := make([][]Holder, len(erasures)), map[uint32][]tableRename{}
	for i, e := range erasures {
		renames, known := byShard[e.Shard]
		if !known {
			tables, err := l.Definitions(ctx, e.Shard)
			if err != nil {
				all[i] = []Holder{{HolderTopic, "*", "it could not be checked whether a captured table was renamed: " + err.Error()}}
				continue
			}
			renames = renamesOf(topic, tables)
			byShard[e.Shard] = renames
		}
		for _, r := range renames {
			row, ok := strings.CutPrefix(e.Key+"/", r.prefix) // the stream of a table without a key lacks the slash
			if !ok {
				continue
			}
			key, hasData := strings.TrimSuffix(r.otherPrefix+row, "/"), false
			last := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(r.otherTopic), Key: []byte(key), From: event.Point{Kind: event.End}, Backwards: true, Limit: 1}
			err := l.each(ctx, last, func(e *eventwire.Recorded) error {
				hasData = !removesHistory(e)
				return nil
			})
			if hasData || err != nil {
				all[i] = append(all[i], Holder{HolderTopic, r.otherTopic, fmt.Sprintf("the captured table appears to have been renamed; "+
					"if stream %s has the same row, erase it too", usertext.ShellWord(r.otherTopic+"/"+key))})
			}
		}
	}
	return all
}

// tableRename relates the key prefix of a table to its streams under another name.
type tableRename struct{ prefix, otherTopic, otherPrefix string }

// renamesOf finds the other names of a topic's tables. Without the database's ID of a table, it compares the columns.
func renamesOf(topic string, tables []*tabledef.Table) (all []tableRename) {
	sameName := func(a, b tabledef.Column) bool { return a.Name == b.Name }
	for _, t := range tables {
		if t.Topic != topic {
			continue
		}
		for _, other := range tables {
			r := tableRename{t.KeyPrefix, other.Topic, other.KeyPrefix}
			if (t.Dropped || other.Dropped) && t.Source == other.Source && t.SourceID == other.SourceID && t.StreamKey() != other.StreamKey() &&
				(t.SourceID != 0 || slices.EqualFunc(t.Columns, other.Columns, sameName)) && !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}
