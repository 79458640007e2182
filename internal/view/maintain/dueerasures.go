package maintain

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// A removal record does not state its cause, and the erasure of events that have already expired may write none. The
// wiper therefore follows event.Erasures, whose records name the removal that each receipt waits for.

const createDueErasures = `create table if not exists "@erasures" (shard integer primary key, state)`

// shardErasures summarizes the erasures of a shard up to an offset. It is saved, so that a restart need not read them
// again.
type shardErasures struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Removals has, by topic, the newest removal that a receipt waits for.
	Removals map[string]uint64 `json:"removals"`

	unsaved      bool
	failingSince time.Time
}

// add includes a record, and the earlier ones that it replaces. e may be nil.
func (s *shardErasures) add(topic string, e *event.Erasure) {
	if e == nil {
		return
	}
	s.unsaved = true
	s.Removals[topic] = max(s.Removals[topic], e.Removal, e.Rewritten.Removal)
	s.add(topic, e.Prior)
	s.add(topic, e.Reported)
}

// newestRemoval returns the newest removal that a receipt of any topic waits for.
func (s *shardErasures) newestRemoval() (newest uint64) {
	for _, removal := range s.Removals {
		newest = max(newest, removal)
	}
	return newest
}

func (s *shardErasures) isUnreadable() bool {
	return !s.failingSince.IsZero() && time.Since(s.failingSince) > readerTimeout
}

// dueErasures finds out whether receipts wait for a file. Only the wiper uses it.
type dueErasures struct {
	o      *Options
	file   *dbfile.File
	shards map[uint32]*shardErasures
	// updated has the shards that were read in the wiper's current round.
	updated map[uint32]bool
}

func loadDueErasures(o *Options, f *dbfile.File) *dueErasures {
	d := &dueErasures{o: o, file: f, shards: map[uint32]*shardErasures{}, updated: map[uint32]bool{}}
	add := func(row *sqlite.Stmt) error {
		s := &shardErasures{}
		d.shards[uint32(row.Column(0).Int())] = s
		return json.Unmarshal(row.Column(1).Bytes(), s)
	}
	err := f.WithConn(func(db *dbfile.Conn) error { return db.Raw().Query(`select shard, state from "@erasures"`, add) })
	if err != nil { // usually, the table does not exist
		clear(d.shards)
	}
	return d
}

// waitFor reports whether a receipt may be waiting because of an entry of Set.Erased. That is assumed if the
// erasures have been unreadable for readerTimeout.
func (d *dueErasures) waitFor(ctx context.Context, p receipt.ViewProgress) bool {
	if p.Topic == "" {
		return slices.ContainsFunc(d.o.Router.Shards(), func(shard uint32) bool {
			s := d.update(ctx, shard)
			return s.isUnreadable() || s.newestRemoval() > p.AnyTopicUpTo[shard]
		})
	}
	s := d.update(ctx, p.Shard)
	// After a recovery, a dropped table may report removal 90 of the old history while a receipt waits for 80 of the
	// new one. The numbers alone would say that nothing waits.
	isForeign := p.History != 0 && s.History != 0 && p.History != s.History
	return s.isUnreadable() || isForeign || s.Removals[p.Topic] > p.UpTo
}

// update returns the erasures of a shard, after it has read the new ones once in each round.
func (d *dueErasures) update(ctx context.Context, shard uint32) *shardErasures {
	s := d.shards[shard]
	if s == nil {
		s = &shardErasures{Removals: map[string]uint64{}}
		d.shards[shard] = s
	}
	if d.updated[shard] {
		return s
	}
	d.updated[shard] = true
	if err := d.read(ctx, shard, s); err == nil {
		s.failingSince = time.Time{}
	} else if s.failingSince.IsZero() {
		s.failingSince = time.Now()
	}
	if s.unsaved {
		s.unsaved = false
		_ = d.save(shard, s) // an earlier state remains true
	}
	return s
}

func (d *dueErasures) read(ctx context.Context, shard uint32, s *shardErasures) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	end, err := d.o.Feed.End(ctx, shard, true)
	if err != nil || end.Offset == 0 { // a replica that has just started may know no history
		return err
	}
	if end.History != s.History {
		*s = shardErasures{History: end.History, Removals: map[string]uint64{}}
	}
	log, err := d.o.Router.Shard(shard)
	if err != nil || end.Offset <= s.Offset {
		return err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Erasures), ReportEnd: true, Stale: true}
	if s.Offset > 0 {
		after := position.Position{Shard: shard, History: s.History, Offset: s.Offset}
		spec.From = event.Point{Kind: event.AtPosition, Position: after}
	}
	for b, err := range logscan.Resume(ctx, log.Read, spec) {
		if err == nil {
			err = s.addBatch(b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *shardErasures) addBatch(b event.Batch) error {
	for e, err := range logscan.EventsOf(b) {
		if err != nil {
			return err
		}
		if len(e.Key) == 0 { // the checkpoint of the leader's job
			continue
		}
		erasure, err := parseErasure(&e.View)
		if err != nil {
			return err
		}
		s.add(erasure.Topic, &erasure)
	}
	s.Offset = b.Position.Offset
	return nil
}

func (d *dueErasures) save(shard uint32, s *shardErasures) error {
	encoded, _ := json.Marshal(s) // cannot fail for strings and numbers
	return d.file.Transact(func(db *dbfile.Conn) error {
		if err := db.Raw().Exec(createDueErasures); err != nil {
			return err
		}
		return db.Exec(`insert or replace into "@erasures" values (?, ?)`, int64(shard), string(encoded))
	})
}
