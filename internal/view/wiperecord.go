package view

import (
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The file records the result of each wipe, so that a restart does not reopen the receipts of earlier erasures. An
// outdated record is still true, also for tables that it lacks: they were created later, and never read the removed events.

const createWipeRecord = `create table if not exists "@wiped" (id integer primary key, lanes)`

// wipedLane is the value of lane.wiped for one table and shard.
type wipedLane struct {
	Topic   string `json:"topic"`
	Shard   uint32 `json:"shard"`
	History uint64 `json:"history"`
	UpTo    uint64 `json:"up_to"`
	// Purged is cursor.Purged. It exceeds UpTo until an erasure in the topic has the full-text index cleared.
	Purged uint64 `json:"purged,omitempty"`
}

// newestRemoval returns a removal that precedes every table that the record lacks.
func (l wipedLane) newestRemoval() uint64 { return max(l.UpTo, l.Purged) }

// saveWipe stores the result of a wipe, if it has changed.
func (f *file) saveWipe(lanes []wipedLane) error {
	hasRemoval := slices.ContainsFunc(lanes, func(l wipedLane) bool { return l.newestRemoval() > 0 })
	if !hasRemoval && f.savedWipe == nil || slices.Equal(lanes, f.savedWipe) {
		return nil
	}
	f.savedWipe = lanes               // a failure is not retried, because the earlier record remains true
	encoded, _ := json.Marshal(lanes) // cannot fail for strings and numbers
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.transact(func() error {
		if err := f.conn.Exec(createWipeRecord); err != nil {
			return err
		}
		return f.exec(`insert or replace into "@wiped" values (1, ?)`, string(encoded))
	}, f.commit)
	if err != nil {
		return err
	}
	return f.exec("pragma wal_checkpoint(passive)") // only checkpoints sync
}

// loadWipe sets f.dropped and the lanes of a file's tables from its record. Without one, no removal counts as wiped.
func (f *file) loadWipe(tables []*table) {
	err := f.conn.Query(`select lanes from "@wiped"`, func(row *sqlite.Stmt) error {
		return json.Unmarshal(row.Column(0).Bytes(), &f.savedWipe)
	})
	if err != nil {
		f.savedWipe = nil
	}
	newest := map[uint32]wipedLane{}
	unknown := retention.ViewProgress{AnyTopicUpTo: map[uint32]uint64{}}
	for _, l := range f.savedWipe { // any of these tables may have been dropped since
		progress := retention.ViewProgress{Topic: l.Topic, Shard: l.Shard, UpTo: l.UpTo, History: l.History}
		f.dropped = append(f.dropped, progress)
		if l.newestRemoval() > newest[l.Shard].newestRemoval() {
			newest[l.Shard] = l
			unknown.AnyTopicUpTo[l.Shard] = l.newestRemoval()
		}
	}
	f.dropped = append(f.dropped, unknown)
	for _, t := range tables {
		for shard, l := range t.lanes {
			c := t.progress.Cursors[shard]
			l.started = c.Offset > 0
			l.history = c.History
			if l.started && c.History == newest[shard].History {
				l.wiped = f.oldestWipe(t.plan.topic, shard, newest[shard].newestRemoval())
			}
		}
	}
}

// oldestWipe returns the lowest recorded removal of a topic's tables in a shard, but at most upTo.
func (f *file) oldestWipe(topic string, shard uint32, upTo uint64) uint64 {
	for _, l := range f.savedWipe {
		if l.Topic == topic && l.Shard == shard {
			upTo = min(upTo, l.UpTo)
		}
	}
	return upTo
}
