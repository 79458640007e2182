package queries

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

const scriptedID = "scripted"

// scriptedSource writes what a source writes about a table, so that its views can be tested in virtual time.
type scriptedSource struct {
	*audience
	table  tabledef.Table
	record coverage.Record
	// lastRow is the offset of the last row event.
	lastRow uint64
}

// startScriptedSource defines the table accounts and its view. It writes no records, like release 0.5.
func startScriptedSource(t testing.TB) *scriptedSource { return startTableOf(t, "shop") }

// startTableOf is like startScriptedSource, but the table's definition names the given source.
func startTableOf(t testing.TB, sourceName string) *scriptedSource {
	s := &scriptedSource{audience: startAudience(t), record: coverage.Record{Source: "shop"}}
	s.table = tabledef.Table{Source: sourceName, Engine: "postgres", Name: "accounts", Topic: "accounts", Key: []string{"id"}}
	s.apply("{kind: topic, name: accounts}")
	s.apply("{kind: source, name: shop, topic: copies, events: {topic: loan}}") // only its name and its pause matter
	s.addColumns("id", "balance")
	s.apply(`{kind: view, name: accounts, topic: accounts, captured: true, history: true,
		columns: {twice: data.after.balance * 2}}`)
	return s
}

// startRecordedSource is like startScriptedSource, but completes a recorded snapshot of two rows.
func startRecordedSource(t testing.TB) *scriptedSource {
	s := startScriptedSource(t)
	s.open(coverage.Initial, time.Unix(0, 0))
	s.rows("RowRead", 10, 1, 2)
	s.closeSpan()
	return s
}

func (f *fixture) commit(c *event.Commit) {
	f.t.Helper()
	shard := must(f.node.Internals().Router.Shard(1))(f.t)
	must(shard.Append(f.t.Context(), c))(f.t)
}

func (f *fixture) writeSystem(topic, key, eventType string, value any) {
	e := &event.Event{ID: rand.Text(), Type: eventType, Data: must(json.Marshal(value))(f.t)}
	f.commit(event.NewSystem(topic, key, event.Expect{}, e, nil))
}

// addColumns writes the table's definition, with any new columns.
func (s *scriptedSource) addColumns(names ...string) {
	for _, name := range names {
		s.table.LastID++
		integer := tabledef.Type{Kind: tabledef.Int, Native: "integer", Bits: 32}
		s.table.Columns = append(s.table.Columns, tabledef.Column{ID: s.table.LastID, Name: name, Type: integer})
	}
	s.table.Version++
	s.writeSystem(event.Tables, s.table.StreamKey(), tabledef.EventType, s.table)
}

// rows sets the balance of some rows in one commit, and returns its position.
func (s *scriptedSource) rows(eventType string, balance int, ids ...int) string {
	var appends []client.Append
	for _, id := range ids {
		row := change("accounts", fmt.Sprint(id), fmt.Sprintf(`{"after": {"id": %d, "balance": %d}}`, id, balance))
		row.Events[0].Type = eventType
		appends = append(appends, row)
	}
	end := must(s.Commit(s.t.Context(), appends))(s.t).Position
	s.lastRow = must(position.Parse(end))(s.t).Offset
	return end
}

func (s *scriptedSource) checkpoint(h coverage.Heartbeat) {
	key := string(source.CheckpointUpdates(scriptedID).Key)
	s.writeSystem(event.Cursors, key, "cursor.moved", map[string]any{"gesta": h})
}

// fullCheckpoint writes a checkpoint that does not depend on earlier ones, as a trim requires.
func (s *scriptedSource) fullCheckpoint() {
	e := &event.Event{ID: rand.Text(), Type: "cursor.moved", Data: []byte("{}")}
	state := &event.State{Version: 1}
	state.Type, state.ContentType, state.Data = "cursor", "application/json", e.Data
	s.commit(event.NewSystem(event.Cursors, string(source.CheckpointUpdates(scriptedID).Key), event.Expect{}, e, state))
}

func (s *scriptedSource) beat() {
	s.checkpoint(coverage.Heartbeat{Writer: "w", Recorder: "w", Resolved: time.Now().UnixMilli()})
}

func (s *scriptedSource) open(reason coverage.Reason, from time.Time) {
	s.record = s.record.Next()
	if reason == coverage.Snapshot {
		s.record.SnapshotAfter = s.lastRow
	}
	s.record.Add(coverage.Span{Reason: reason, From: from.UnixNano()})
	s.saveRecord()
}

// beginRecords writes the first record of a source whose topic already has rows.
func (s *scriptedSource) beginRecords() {
	s.record.Since = time.Now().UnixNano()
	s.open(coverage.Unrecorded, time.Unix(0, 0))
}

// closeSpan ends the newest span.
func (s *scriptedSource) closeSpan() {
	span := &s.record.Spans[len(s.record.Spans)-1]
	s.beat()
	span.UntilOffset = s.lastRow
	span.Until = time.Now().UnixNano()
	s.saveRecord()
}

func (s *scriptedSource) saveRecord() {
	s.commit(coverage.NewCommit(coverage.CaptureKey("accounts", scriptedID), s.record))
	s.record.Sequence++
}

func (f *fixture) restart() {
	f.node.Stop()
	f.node.Start()
}
