package source

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

var sharedRows = coverage.Rows{Topic: "shop", KeyPrefix: "t/"}

// sharedTable describes a table that shares its topic.
type sharedTable struct{}

func (sharedTable) DescribeTable(_ string, entry []byte) TableCoverage {
	var state struct{ Unread, Polled, Again, FromEnd bool }
	_ = json.Unmarshal(entry, &state)
	return TableCoverage{
		Rows: sharedRows, NeedsSnapshot: state.Unread, NotStreamed: state.Polled, MissedChanges: state.Again,
		SkipsRows: state.FromEnd,
	}
}

func TestResyncRecords(t *testing.T) {
	entries := map[string]string{
		"unread": `{"unread":true}`, "read": `{"unread":false,"again":false}`, "again": `{"again":true}`,
		"polled": `{"polled":true}`, "from-end": `{"fromend":true}`, "removed": `null`, "reread": `{}`,
	}
	pending, skipped := coverage.Resync{Pending: true}, coverage.Resync{Skipped: true}
	// The offset of a step is its index.
	for steps, want := range map[string]coverage.Resync{
		"unread":                                     {},
		"unread reread read":                         {},
		"unread read reopen read":                    {},
		"unread reopen unread read":                  {},
		"from-end reopen from-end":                   {},
		"unread read unread":                         pending,
		"unread read unread reread read":             {UpTo: 3},
		"unread read reopen unread reread read":      {UpTo: 4},
		"unread read unread reread reopen read":      {UpTo: 3},
		"unread reopen unread reread read":           {UpTo: 3},
		"unread again":                               pending,
		"unread again reread read":                   {UpTo: 2},
		"unread polled read":                         pending,
		"unread read unread removed":                 pending,
		"old-rows unread":                            pending,
		"old-rows from-end reopen from-end":          skipped,
		"from-end removed reopen from-end":           skipped,
		"read accept reopen read reopen read":        skipped,
		"unread accept reopen unread read":           skipped,
		"read accept reopen read unread":             pending,
		"read accept reopen read unread reread read": {UpTo: 5},
	} {
		c := NewCore(Settings{SourceID: "id"}, "worker")
		c.checkpoint = document{}
		r := c.recorder
		r.spanSet = newSpanSet(map[string]*coverage.Record{}, 0)
		r.history.hasRows = map[coverage.Rows]bool{}
		c.Describe(sharedTable{})
		for i, step := range strings.Fields(steps) {
			r.lastChange = uint64(i)
			switch step {
			case "old-rows":
				r.history.hasRows[sharedRows] = true
			case "accept":
				c.checkpoint["resume"] = json.RawMessage(`"accept"`)
			case "reopen":
				c.Describe(sharedTable{})
			default:
				b := &Batch{Patch: []byte(`{"resume":null,"tables":{"t":` + entries[step] + `}}`)}
				if step == "reread" {
					b.Reread = &Reread{Rows: sharedRows}
				}
				if err := r.examineBatch(c.checkpoint, b, moment{now: time.Now()}); err != nil {
					t.Fatal(err)
				}
				if err := c.checkpoint.apply(b.Patch); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := r.get(coverage.ResyncKey(sharedRows, "id")).Resync; got != want {
			t.Errorf("%s: got %+v, want %+v", steps, got, want)
		}
	}
}
