package tables

import (
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The file records the result of each wipe, so that a restart does not reopen the receipts of earlier erasures. An
// outdated record is still true, also for tables that it lacks: they were created later, and never read the removed events.

const createWipeRecord = `create table if not exists "@wiped" (id integer primary key, lanes)`

// wipedLane is the value of Lane.wiped for one table and shard.
type wipedLane struct {
	Topic   string `json:"topic"`
	Shard   uint32 `json:"shard"`
	History uint64 `json:"history"`
	UpTo    uint64 `json:"up_to"`
	// Purged is Cursor.Purged. It exceeds UpTo until an erasure in the topic has the full-text index cleared.
	Purged uint64 `json:"purged,omitempty"`
}

// newestRemoval returns a removal that precedes every table that the record lacks.
func (l wipedLane) newestRemoval() uint64 { return max(l.UpTo, l.Purged) }

// saveWipe stores the result of a wipe, if it has changed.
func (w *Writer) saveWipe(lanes []wipedLane) error {
	hasRemoval := slices.ContainsFunc(lanes, func(l wipedLane) bool { return l.newestRemoval() > 0 })
	if !hasRemoval && w.savedWipe == nil || slices.Equal(lanes, w.savedWipe) {
		return nil
	}
	w.savedWipe = lanes               // a failure is not retried, because the earlier record remains true
	encoded, _ := json.Marshal(lanes) // cannot fail for strings and numbers
	return w.File.WithConn(func(db *dbfile.Conn) error {
		err := db.Transact(func() error {
			if err := db.Raw().Exec(createWipeRecord); err != nil {
				return err
			}
			return db.Exec(`insert or replace into "@wiped" values (1, ?)`, string(encoded))
		}, db.Commit)
		if err != nil {
			return err
		}
		return db.Exec("pragma wal_checkpoint(passive)") // only checkpoints sync
	})
}

// loadWipe sets w.dropped and the lanes of a file's tables from its record. Without one, no removal counts as wiped.
func (w *Writer) loadWipe(db *dbfile.Conn, all []*Table) {
	err := db.Raw().Query(`select lanes from "@wiped"`, func(row *sqlite.Stmt) error {
		return json.Unmarshal(row.Column(0).Bytes(), &w.savedWipe)
	})
	if err != nil {
		w.savedWipe = nil
	}
	newest := map[uint32]wipedLane{}
	unknown := receipt.ViewProgress{AnyTopicUpTo: map[uint32]uint64{}}
	// Any of these tables may have been dropped since, with its pages still in the write-ahead log. Its topic must stay
	// reported until the next wipe, although Load has found no table of it.
	for _, l := range w.savedWipe {
		progress := receipt.ViewProgress{Topic: l.Topic, Shard: l.Shard, UpTo: l.UpTo, History: l.History}
		w.dropped = append(w.dropped, progress)
		if l.newestRemoval() > newest[l.Shard].newestRemoval() {
			newest[l.Shard] = l
			unknown.AnyTopicUpTo[l.Shard] = l.newestRemoval()
		}
	}
	w.dropped = append(w.dropped, unknown)
	for _, t := range all {
		for shard, l := range t.Lanes {
			c := t.progress.Cursors[shard]
			l.started = c.Offset > 0
			l.history = c.History
			// A recovery reuses entry indexes. A wipe of removal 90 in the old history would otherwise confirm a new
			// erasure at 80.
			if l.started && c.History == newest[shard].History {
				l.wiped = w.oldestWipe(t.Plan.Topic, shard, newest[shard].newestRemoval())
			}
		}
	}
}

// oldestWipe returns the lowest recorded removal of a topic's tables in a shard, but at most upTo.
func (w *Writer) oldestWipe(topic string, shard uint32, upTo uint64) uint64 {
	for _, l := range w.savedWipe {
		if l.Topic == topic && l.Shard == shard {
			upTo = min(upTo, l.UpTo)
		}
	}
	return upTo
}
