package receipt

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// row is a case of the table. It changes the complete facts, or a request with their record.
type row struct {
	name    string
	facts   func(*Facts)
	request func(*Request)
	// want has the state, followed by each holder as "KIND NAME: PART OF THE REASON", each warning as
	// "CODE: PART OF THE TEXT", and "later builds: PART OF THE TEXT".
	want []string
}

func listed(name string, change func(*Facts), want ...string) row {
	return row{name: name, facts: change, want: want}
}

func requested(name string, change func(*Request), want ...string) row {
	return row{name: name, request: change, want: want}
}

var table = []row{
	listed("complete", func(*Facts) {}, "erased"),

	// Nodes
	listed("not hidden yet", func(f *Facts) { f.Record.Removed, f.Record.Removal = false, 0 },
		"requested", "node n1: will be rewritten at 2026-03-05"),
	listed("not hidden yet, without a replica", func(f *Facts) { f.Record.Removed, f.Cluster.Replicas = false, nil },
		"requested"),
	listed("not due yet", func(f *Facts) { f.Record.Removal = 0 }, "removed", "node n1: will be rewritten at 2026-03-05"),
	listed("deletion", asDeletion, "removed", "node n1: set a deadline"),
	listed("copy without a deadline", asCopy, "removed", "node n1: is being scheduled"),
	listed("batched rewrite", func(f *Facts) { f.Record.Removal, f.Record.NextBatch = 0, day(6) },
		"removed", "node n1: not be rewritten before 2026-03-06"),
	listed("batch of other erasures", func(f *Facts) { f.Record.NextBatch = day(21) }, "erased"),
	listed("unreachable node", func(f *Facts) { f.Cluster.Nodes = nil }, "removed", "node n1: unreachable"),
	listed("node behind", func(f *Facts) { f.Record.Removal = 6 }, "removed", "node n1: being rewritten"),
	listed("replica not open", func(f *Facts) { f.Cluster.Nodes["n1"] = NodeReport{} },
		"removed", "node n1: being rewritten"),
	listed("files not checked", func(f *Facts) { f.Record.Recorded = 21 }, "removed", "node n1: being rewritten"),
	listed("removed node", func(f *Facts) { f.Cluster.RemovedNodes = []string{"old"} },
		"erased", "removed_node old: data directory"),
	listed("SQLite file", func(f *Facts) { f.Cluster.Nodes["n2"] = NodeReport{Sinks: one(HolderFile, "a.db", "vacuum")} },
		"erased", "file a.db: vacuum"),

	// Views, on a node without a replica
	listed("view up to date", view(ViewProgress{View: "v", Topic: "people", Shard: 1, UpTo: 5, History: 1}), "erased"),
	listed("view behind", view(ViewProgress{View: "v", Topic: "people", Shard: 1, UpTo: 4}),
		"removed", "node n2: view v is being updated"),
	listed("view of another topic", view(ViewProgress{View: "v", Topic: "orders", Shard: 1, History: 2}), "erased"),
	listed("view of another shard", view(ViewProgress{View: "v", Topic: "people", Shard: 2}), "erased"),
	listed("view of another history", view(ViewProgress{View: "v", Topic: "people", Shard: 1, UpTo: 99, History: 2}),
		"removed", "node n2: view v is being updated"),
	listed("dropped table", view(ViewProgress{Topic: "people", Shard: 1, UpTo: 4}), "removed", "node n2: being cleared"),
	listed("dropped table of another history", view(ViewProgress{Topic: "orders", Shard: 1, UpTo: 99, History: 2}),
		"removed", "node n2: being cleared"),
	listed("unknown tables", view(ViewProgress{}), "removed", "node n2: being cleared"),
	listed("unknown tables before the rewrite", all(asDeletion, view(ViewProgress{})),
		"removed", "node n1: set a deadline", "node n2: being cleared"),
	listed("unknown tables, wiped", view(ViewProgress{AnyTopicUpTo: map[uint32]uint64{1: 5}}), "erased"),
	listed("unreachable nodes are named once", func(f *Facts) {
		f.Cluster.Nodes = nil
		f.Cluster.ViewNodes = map[string][]string{"people": {"n1", "n2"}}
	}, "removed", "node n1: the events when it returns", "node n2: from its views"),

	// Readers
	listed("reader at the tombstone", reader(Reader{Offset: 10}), "erased"),
	listed("reader behind", reader(Reader{Offset: 9, Residue: "keys"}), "erased", "subscription r: its sink keeps"),
	listed("source behind", reader(Reader{Kind: HolderSource, Offset: 9}), "erased", "source r: its topic may have"),
	listed("residue", reader(Reader{Offset: 10, Residue: "keys"}), "erased", "subscription r: keys"),
	listed("earlier destination", reader(Reader{Kind: HolderSink, Offset: 10, Residue: "old"}), "erased", "sink r: old"),
	listed("reader in another shard", reader(Reader{Shard: 2}), "erased"),
	listed("reader of another topic", reader(Reader{Reads: func(string) bool { return false }}), "erased"),
	listed("reader with two scopes", all(reader(Reader{}), reader(Reader{})), "erased", "subscription r: not reached"),
	listed("parked stream", reader(parking("ann")), "erased", "subscription r: replay r people/ann"),
	listed("another parked stream", reader(parking("bob")), "erased"),
	listed("restart before the request", reader(restarted(day(4).Add(-time.Minute))), "erased"),
	listed("restart in the same millisecond", all(reader(restarted(day(4))), func(f *Facts) {
		f.Record.Requested = day(4).Add(500 * time.Microsecond)
	}), "erased", "subscription r: may have skipped it; rebuild"),
	listed("restart before a repeated request", all(reader(restarted(day(4).Add(-time.Minute))), func(f *Facts) {
		f.Record.Deleted = day(4).Add(-time.Hour)
	}), "erased", "subscription r: may have skipped it"),
	listed("event not read", all(asEvent, reader(Reader{Offset: 9, Residue: "keys"})), "erased"),
	listed("event read", all(asEvent, reader(Reader{Offset: 10})), "erased", "subscription r: may have received the event"),
	listed("tombstone deleted with the topic", all(unread(9, 10), reader(Reader{})),
		"erased", "subscription r: when the topic was deleted"),
	listed("tombstone read before the topic's deletion", unread(10, 15), "erased"),
	listed("tombstone of a recreated topic", unread(2, 9), "erased"),
	listed("event of a deleted topic", all(asEvent, unread(9, 10)), "erased"),
	listed("rewound source", func(f *Facts) { f.Record.Reimport = []string{"pg"} },
		"removed", `source pg: "gesta erase people/ann" again`),

	// Backups, whose current timeline keeps data for 10 days
	listed("copy in the window", all(backup(current(1, 6)), func(f *Facts) { f.Cluster.Now = day(6) }),
		"erased", "backup b: expires by the end of 2026-03-15"),
	listed("copy expired", backup(current(10, 20)), "erased"),
	listed("expiry has stopped", backup(current(1, 6)), "erased", "backup b: should have expired on 2026-03-15"),
	listed("rewrite overdue", all(backup(current(10, 20)), func(f *Facts) { f.Record.Removal = 0 }),
		"removed", "node n1: will be rewritten", "backup b: expires by the end of 2026-03-30"),
	listed("backup of a deletion", all(asDeletion, backup(current(10, 20))),
		"removed", "node n1: set a deadline", "backup b: set a deadline"),
	listed("backup of a copy", all(asCopy, backup(current(10, 20))),
		"removed", "node n1: is being scheduled", "backup b: have left its retention window$"),
	listed("restore points", backup(withPoints), "erased", "backup b: gesta backup delete during"),
	listed("restore point with compacted events", all(backup(withPoints), func(f *Facts) { f.Record.Events = 1 }),
		"erased", "backup b: gesta backup delete before", "backup b: gesta backup delete during"),
	listed("old timelines", backup(old("early", 1, 2), old("late", 1, 4), Timeline{ID: "unreadable"}, current(10, 20)),
		"erased", "backup b: --timeline late", "backup b: --timeline unreadable"),
	listed("old timeline with discarded events", all(backup(old("early", 1, 2), current(10, 20)), forked(2)),
		"erased", "backup b: --timeline early"),
	listed("unreadable repository", func(f *Facts) { f.Cluster.Backups = []Backup{{Name: "b", Err: errDenied}} },
		"erased", "backup b: access denied", "backup b: may lack this request"),
	listed("repository in use", repositories(location(time.Time{})), "erased"),
	listed("deleted backup", func(f *Facts) { f.Record.Repositories = []event.ErasureRepository{location(time.Time{})} },
		"erased", "backup b: at the time of the request"),
	listed("moved after the request", all(repositories(location(day(6))), func(f *Facts) {
		f.Record.Repositories = []event.ErasureRepository{location(time.Time{})}
	}), "erased", "backup b: until 2026-03-06"),
	listed("moved before the first event", repositories(location(day(2))), "erased"),
	listed("moved just before it", repositories(location(day(3).Add(-time.Second))), "erased", "backup b: until 2026-03-03"),
	listed("moved after a restore", all(backup(current(10, 20)), forked(1), repositories(location(day(2)))),
		"erased", "backup b: until 2026-03-02"),
	listed("request not uploaded", backup(current(1, 2)), "erased", "backup b: until its next upload"),
	listed("stalled backup", all(backup(current(1, 2)), paused), "erased", "request_not_backed_up: b is paused and lacks"),
	listed("stalled after the upload", all(backup(current(10, 20)), paused), "erased"),
	listed("stalled and unreadable", all(backup(), paused, func(f *Facts) { f.Cluster.Backups[0].Err = errDenied }),
		"erased", "backup b: access denied", "request_not_backed_up: may lack"),
	listed("uploads of a copy", all(backup(old("staging", 10, 20), current(1, 2)), forked(6)),
		"erased", "backup b: until its next upload"),
	listed("inherited request", all(backup(old("original", 10, 20)), forked(6)), "erased"),
	listed("request after a restore", all(backup(old("original", 10, 20)), forked(2)),
		"erased", "backup b: until its next upload"),

	// Derived topics and warnings
	listed("derived topics", func(f *Facts) {
		f.Topics = slices.Concat(one(HolderTopic, "copy", "first"), one(HolderTopic, "copy", "second"))
		f.Dependents = slices.Concat(one(HolderTopic, "copy", "third"), one(HolderView, "copy", "rows"))
	}, "erased", "topic copy: first", "topic copy: second", "view copy: rows"),
	listed("other rows", otherRows, "erased", "sink_deletes_other_rows: tenant"),
	listed("event of an entity", all(asEvent, otherRows, func(f *Facts) { f.Record.HasSnapshot = true }),
		"erased", "state_not_erased: people/ann", "later builds: only from a snapshot; "),

	// Parts of an owner's receipt
	listed("part", all(backup(current(1, 2)), otherRows, part(Part{End: 3})), "erased"),
	listed("key deleted again", all(reusedAndDeleted, part(Part{End: 3})), "erased"),
	listed("that deletion", all(reusedAndDeleted, part(Part{End: 6})), "removed", "node n1: set a deadline"),
	listed("part of release 0.5", all(reusedAndDeleted, part(Part{})), "erased"),
	listed("deletion after a request that found no stream", all(func(f *Facts) { f.Record.Unmatched = true },
		reusedAndDeleted, part(Part{})), "removed", "node n1: set a deadline"),
	listed("topic recreated on another shard", func(f *Facts) {
		former := f.Record
		former.Since = day(1)
		f.Record.Removal = 0
		f.Record, _ = Part{End: 3, Events: 2, Since: day(3)}.Record([]Record{former, f.Record})
	}, "removed", "node n1: will be rewritten"),
	listed("older erasures in restore points", all(backup(withPoints), representing(Oldest{Event: day(1)})),
		"erased", "backup b: delete before", "backup b: delete during"),
	listed("older erasures skipped", all(reader(restarted(day(3))), representing(Oldest{Deletion: day(2)})),
		"erased", "subscription r: may have skipped it"),
	listed("older erasures unread", all(unread(2, 9), representing(Oldest{})),
		"erased", "subscription r: when the topic was deleted"),
	listed("older erasure parked", all(reader(parking("bob")), representing(Oldest{}), func(f *Facts) {
		f.Record.Represents.Parked = map[string]bool{"bob": true}
	}), "erased", "subscription r: blocked by a failed event"),

	// Responses to requests
	requested("hidden", func(q *Request) { q.OldTimelines, q.States = []string{"b"}, "person/0" }, "removed"),
	requested("pending", func(q *Request) { q.Record.Removed = false }, "requested"),
	requested("dry run", func(q *Request) {
		q.Record.Dry, q.StalledBackups, q.Topics = true, stalled, one(HolderTopic, "copy", "skipped")
	}, "", "topic copy: skipped"),
	requested("no stream", func(q *Request) {
		q.Record = Record{Erasure: event.Erasure{Unmatched: true}}
		q.OldTimelines, q.StalledBackups = []string{"b"}, stalled
	}, "", "backup b: an old timeline", "request_not_backed_up: paused"),
	requested("new request", func(q *Request) { q.StalledBackups, q.SinkWarnings, q.Tables = stalled, sinkWarnings, tables },
		"removed", "request_not_backed_up: paused", "sink_deletes_other_rows: tenant"),
	requested("repeated request", func(q *Request) { q.Record.Before, q.StalledBackups = true, stalled }, "removed"),
	requested("request for a deleted stream", func(q *Request) {
		q.Record.Before, q.Record.Settled, q.StalledBackups = true, true, stalled
	}, "removed", "request_not_backed_up: paused"),
	requested("entity's event", func(q *Request) {
		q.Record.Event, q.States, q.StalledBackups, q.SinkWarnings = "e1", "person/0", stalled, sinkWarnings
	}, "removed", "state_not_erased: people/ann", "request_not_backed_up: paused", "later builds: snapshot (person/0); "),
	requested("event without a key", func(q *Request) {
		q.Record.Key, q.Record.Event, q.States, q.Tables = "", "e1", "person/0", tables
	}, "removed"),
	requested("event of a PostgreSQL row", func(q *Request) { q.Record.Event, q.Tables = "e1", tables },
		"removed", `unchanged_values_lost: "gesta sources resync pg"`),
	requested("event of a MySQL row", func(q *Request) { q.Record.Topic, q.Record.Event, q.Tables = "orders", "e1", tables },
		"removed"),
	requested("event of another topic", func(q *Request) { q.Record.Topic, q.Record.Event, q.Tables = "other", "e1", tables },
		"removed"),
}

func TestReceipts(t *testing.T) {
	for _, c := range table {
		t.Run(c.name, func(t *testing.T) {
			if got := c.lines(); !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("the receipt is\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(c.want, "\n\t"))
			}
		})
	}
}

func TestTableHasEveryStateKindAndWarning(t *testing.T) {
	covered := map[string]bool{HolderEvent: true} // only package ownership reports it
	for _, c := range table {
		for _, line := range c.want {
			first, _, _ := strings.Cut(line, " ")
			covered[strings.TrimSuffix(first, ":")] = true
		}
	}
	_, codes, _ := strings.Cut(readFile(t, "../../base/notice/codes.go"), "warnings of any erasure receipt")
	codes, _, _ = strings.Cut(codes, "\n)")
	for _, source := range []string{readFile(t, "receipt.go"), readFile(t, "holder.go"), codes} {
		constants := regexp.MustCompile(`\n\t\w+ +(?:Code )?= "(\w+)"`).FindAllStringSubmatch(source, -1)
		if len(constants) == 0 {
			t.Errorf("want constants in\n%s", source)
		}
		for _, match := range constants {
			if !covered[match[1]] {
				t.Errorf("want a row in the table that expects %s", match[1])
			}
		}
	}
}

// lines returns the receipt in the form of row.want, with whole messages that end in "$".
func (c row) lines() []string {
	var r Receipt
	if f := complete(); c.facts != nil {
		c.facts(&f)
		r = Of(f)
	} else {
		q := Request{Record: f.Record}
		c.request(&q)
		r = OfRequest(q)
	}
	lines := []string{r.State}
	for _, h := range r.Holders {
		lines = append(lines, fmt.Sprintf("%s %s: %s$", h.Kind, h.Name, h.Reason))
	}
	for _, w := range r.Warnings {
		lines = append(lines, fmt.Sprintf("%s: %s$", w.Code, w.Text))
	}
	if r.LaterBuilds != "" {
		lines = append(lines, "later builds: "+r.LaterBuilds+"$")
	}
	return lines
}

func matches(got, want string) bool {
	gotName, text, _ := strings.Cut(got, ": ")
	wantName, part, _ := strings.Cut(want, ": ")
	return gotName == wantName && strings.Contains(text, part)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
