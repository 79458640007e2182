package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// Earlier releases made INCLUDE columns part of the stream key. One snapshot replaces those streams.
func TestUpgradeReplacesKeysWithIncludedColumns(t *testing.T) {
	for _, c := range []struct {
		name, identity, id string
		oid                uint32
		resync             bool
	}{
		{"full", "full", "int", 23, false},
		{"default", "default", "int", 23, false},
		{"text", "full", "text", 25, false},
		{"resync", "full", "int", 23, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t, `create table items(x int, id `+c.id+`, twice int generated always as (x * 2) stored,
				primary key (id) include (x, twice));
				insert into items values (10, '1'), (20, '2'); alter table items replica identity `+c.identity)
			r.close()

			// Replace the log and the checkpoint with those of an earlier release.
			r.log, r.rows = newMemStreams(), map[string]map[string]any{}
			r.connector.written = r.log
			old := &Relation{Schema: "public", Table: "items", Columns: []Column{
				{Name: "x", Type: 23, Key: true}, {Name: "id", Type: c.oid, Key: true},
			}}
			var events []source.Event
			for _, row := range [][]Cell{cells("10", "1"), cells("20", "2")} {
				events = r.connector.translate().Append(events, &Change{Op: opRead, Relation: old, New: row}, testPosition)
			}
			r.log.take(events)
			for _, e := range events {
				r.apply(e)
			}
			for _, state := range r.checkpoint["tables"].(map[string]any) {
				delete(state.(map[string]any), "fingerprint")
			}
			if c.resync {
				r.checkpoint["resume"] = resumeResync
				must(t, r.open())
				delete(r.checkpoint, "at")
				r.awaitSlot()
			}

			run(t, r.sql, "update items set x = 11 where id = '1'")
			r.check()
			r.expectEqual()
			r.reads = 0
			r.close()
			if r.check(); r.reads > 0 {
				t.Fatal("the table was read again after a restart")
			}
		})
	}
}
