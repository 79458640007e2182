package receipt

import (
	"cmp"
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// day returns noon of a day in March.
func day(n int) time.Time { return time.Date(2026, 3, n, 12, 0, 0, 0, time.UTC) }

// complete returns the facts of an erasure that has left no copy. The stream people/ann in shard 1 had two events since
// day 3. Its tombstone of day 4 is at offset 10, and node n1 has applied removal 5, which was due on day 5. It is day 20.
func complete() Facts {
	e := event.Erasure{
		Topic: "people", Key: "ann", First: 1, End: 3, Events: 2, Offset: 10, Cause: event.CauseNamed,
		Since: day(3), Requested: day(4), Due: day(5), Removed: true, Removal: 5,
	}
	return Facts{
		Record: Record{Erasure: e, Shard: 1, Asked: true, Recorded: 20, History: 1},
		Cluster: Cluster{
			Now:      day(20),
			Replicas: map[uint32][]string{1: {"n1"}, 2: {"n9"}},
			Nodes:    map[string]NodeReport{"n1": {UpTo: map[uint32]uint64{1: 5}, Checked: map[uint32]uint64{1: 20}}},
		},
	}
}

var (
	errDenied    = errors.New("access denied")
	stalled      = []Backup{{Name: "b", Stalled: "paused"}}
	sinkWarnings = []notice.Notice{{Code: notice.SinkDeletesOtherRows, Text: "all rows of the tenant"}}
	tables       = []*tabledef.Table{
		{Topic: "orders", Source: "my", Engine: tabledef.MySQL},
		{Topic: "people", Source: "pg", Engine: tabledef.Postgres},
	}
	withPoints = Timeline{
		Current: true, Ranges: []Period{{day(10), day(20)}},
		Points: map[string]time.Time{"before": day(2), "during": day(4), "after": day(6)},
	}
)

// all combines changes of the facts.
func all(changes ...func(*Facts)) func(*Facts) {
	return func(f *Facts) {
		for _, change := range changes {
			change(f)
		}
	}
}

func one(kind, name, reason string) []Holder { return []Holder{NewHolder(kind, name, reason)} }

func asEvent(f *Facts) { f.Record.Event = "e1" }

func asDeletion(f *Facts) {
	f.Record.Cause, f.Record.Due, f.Record.Removal = event.CauseDeletion, time.Time{}, 0
}

// asCopy makes the record that of a tombstone that a source has just propagated.
func asCopy(f *Facts) {
	asDeletion(f)
	f.Record.Cause = event.CauseCopy
}

// reusedAndDeleted replaces the record with that of a deletion, after the key was used for two more events.
func reusedAndDeleted(f *Facts) {
	e := &f.Record.Erasure
	e.Prior, e.Rewritten = e.AsPrior(), e.LastRewrite()
	e.End, e.Offset, e.Since, e.Requested = 6, 30, day(10), day(11)
	asDeletion(f)
}

func otherRows(f *Facts) { f.SinkWarnings = sinkWarnings }

// view adds the node n2, which has only views.
func view(v ViewProgress) func(*Facts) {
	return func(f *Facts) {
		f.Cluster.ViewNodes = map[string][]string{"people": {"n1", "n2"}}
		f.Cluster.Nodes["n2"] = NodeReport{Views: []ViewProgress{v}}
	}
}

// reader adds the reader r. By default, it is a subscription to the erased stream's topic and shard.
func reader(r Reader) func(*Facts) {
	r.Kind, r.Name, r.Shard = cmp.Or(r.Kind, HolderSubscription), "r", cmp.Or(r.Shard, 1)
	if r.Reads == nil {
		r.Reads = func(topic string) bool { return topic == "people" }
	}
	return func(f *Facts) { f.Cluster.Readers = append(f.Cluster.Readers, r) }
}

func parking(key string) Reader {
	return Reader{Offset: 10, Parked: map[string][]string{"people": {key}}}
}

func restarted(at time.Time) Reader { return Reader{Offset: 10, Restarted: at, Remedy: "rebuild"} }

// unread records the offsets that the subscription r had not read when the topic was deleted.
func unread(after, upTo uint64) func(*Facts) {
	return func(f *Facts) {
		f.Record.Unread = []coverage.Unread{{Kind: HolderSubscription, Name: "r", After: after, UpTo: upTo}}
	}
}

// backup adds the backup b.
func backup(timelines ...Timeline) func(*Facts) {
	return func(f *Facts) {
		f.Cluster.Backups = []Backup{{Name: "b", Lifetime: 10 * 24 * time.Hour, Timelines: timelines}}
	}
}

func current(from, to int) Timeline {
	return Timeline{Current: true, Ranges: []Period{{day(from), day(to)}}}
}

func old(id string, from, to int) Timeline {
	return Timeline{ID: id, Ranges: []Period{{day(from), day(to)}}}
}

func paused(f *Facts) { f.Cluster.Backups[0].Stalled = "paused" }

func forked(on int) func(*Facts) {
	return func(f *Facts) { f.Cluster.HasForked, f.Cluster.Backups[0].Forked = true, day(on) }
}

func location(until time.Time) event.ErasureRepository {
	return event.ErasureRepository{Backup: "b", Location: "/backups", Until: until}
}

func repositories(all ...event.ErasureRepository) func(*Facts) {
	return func(f *Facts) { f.Cluster.Repositories = all }
}

// part makes the facts those of a part of an owner's receipt, which began on day 3 with two events.
func part(p Part) func(*Facts) {
	p.Since, p.Events = day(3), 2
	return func(f *Facts) {
		f.Record, _ = p.Record([]Record{f.Record})
		f.IsPart = true
	}
}

func representing(o Oldest) func(*Facts) { return part(Part{End: 3, Represents: &o}) }
