package postgres

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/testkit"
)

// The rules for merging a snapshot with the stream. Each is disabled in turn to verify that the simulation detects the
// resulting bug.
const (
	ruleMark     = "a chunk is written at its watermark"
	ruleCompare  = "a chunk's rows are compared with its snapshot"
	ruleColumns  = "a changed row is merged column by column"
	ruleUpdated  = "a chunk supplies a column only to a row that was merely updated meanwhile"
	ruleFence    = "the first chunk waits for all transactions older than the snapshot"
	ruleRestart  = "the first chunk after a restart waits for older transactions too"
	ruleBegin    = "a snapshot begins at its own watermark"
	ruleNoted    = "the source records the table states from before that watermark"
	ruleRevision = "a deletion of the sweep expects the stream's revision"
	ruleFetch    = "a row is fetched when its key changes and a column is omitted"
	ruleUntil    = "a row is fetched with a snapshot that sees the change"
)

var rules = []string{ruleMark, ruleCompare, ruleColumns, ruleUpdated, ruleFence, ruleRestart, ruleBegin, ruleNoted, ruleRevision, ruleFetch, ruleUntil}

const (
	simRows      = 3
	simChunkRows = 2
)

// pair is a row with a small column and a large one.
type pair struct{ small, large string }

type pairs map[int]pair

// transaction is an application transaction. Dropping a partition removes a row without any change in the stream.
type transaction struct {
	state   int
	changes []step
}

const (
	running = iota
	committed
	visible
	aborted
)

type step struct {
	op    string // insert, update, large, delete, move, truncate, drop
	row   int
	to    int
	value string
}

func (s step) apply(rows pairs) {
	switch s.op {
	case "insert":
		rows[s.row] = pair{s.value, s.value}
	case "update":
		rows[s.row] = pair{s.value, rows[s.row].large}
	case "large":
		rows[s.row] = pair{s.value, s.value}
	case "delete", "drop":
		delete(rows, s.row)
	case "move":
		rows[s.to] = pair{s.value, rows[s.row].large}
		delete(rows, s.row)
	case "truncate":
		clear(rows)
	}
}

// possible reports whether the step can be applied to rows.
func (s step) possible(rows pairs) bool {
	_, there := rows[s.row]
	_, taken := rows[s.to]
	return s.op == "truncate" || there == (s.op != "insert") && (s.op != "move" || !taken)
}

// written is a stream in the log: its folded row, its revision and the snapshot during which its latest event was
// written.
type written struct {
	row      map[string]any
	revision int
	age      int
}

// simulation simulates a database with one table, the log and the source between them.
type simulation struct {
	*rand.Rand
	disabledRule string

	start pairs
	all   []transaction // indexed by transaction ID
	wal   []int         // transaction IDs in commit order

	log                  map[string]*written
	at, age, began, last int // WAL position; number of snapshots; the latest snapshot; the last row read
	reading, swept       bool
	known                int  // number of drops that the last snapshot knew about
	outOfOrder           bool // an older version of a row was written after a newer one

	// The remaining fields are lost in a crash.
	*merger
	*cdc.Events
	markAt, beginAt, beginKnown int
	found                       map[string]int // the stale streams that the sweep found, with their revisions
}

func newSimulation(seed uint64, without string) *simulation {
	w := &simulation{Rand: rand.New(rand.NewPCG(seed, 0)), disabledRule: without, start: pairs{}, log: map[string]*written{}, known: -1, swept: true}
	for row := range simRows {
		if w.IntN(2) == 0 {
			w.start[row] = pair{"s", "s"}
		}
		if w.IntN(2) == 0 { // rows from before a gap
			w.log[strconv.Itoa(row)] = &written{row: map[string]any{"id": float64(row), "small": "old", "large": "old"}, revision: 1}
		}
	}
	w.restart()
	return w
}

func (w *simulation) restart() {
	w.merger, w.Events = &merger{}, newRowEvents(sourceOf("t", "public.t"))
	w.markAt, w.beginAt, w.found = -1, -1, nil
	if w.disabledRule == ruleRestart && w.reading {
		w.fencePassed = true
	}
}

// table returns the rows that a snapshot sees after the given number of commits.
func (w *simulation) table(commits int, sees func(xid int) bool) pairs {
	rows := maps.Clone(w.start)
	for _, xid := range w.wal[:commits] {
		for _, s := range w.all[xid].changes {
			if sees(xid) {
				s.apply(rows)
			}
		}
	}
	return rows
}

func everything(int) bool { return true }

func (w *simulation) isVisible(xid int) bool { return w.all[xid].state == visible }

func (w *simulation) snapshot() snapshot {
	s := snapshot{xmax: uint64(len(w.all))}
	for xid, t := range w.all {
		if t.state == running || t.state == committed {
			s.running = append(s.running, uint64(xid))
		}
	}
	if s.xmin = s.xmax; len(s.running) > 0 {
		s.xmin = s.running[0]
	}
	return s
}

// application performs one step: a transaction begins, commits, rolls back or becomes visible.
func (w *simulation) application() {
	if w.IntN(3) == 0 {
		w.all = append(w.all, transaction{})
		return
	}
	if len(w.all) == 0 {
		return
	}
	xid := w.IntN(len(w.all))
	switch t := &w.all[xid]; {
	case t.state == committed:
		t.state = visible
	case t.state == running && w.IntN(5) == 0:
		t.state = aborted
	case t.state == running:
		w.commit(xid)
	}
}

// commit lets a transaction change unlocked rows. Rows written by others stay locked until they are visible.
func (w *simulation) commit(xid int) {
	locked, all := map[int]bool{}, false
	for _, t := range w.all {
		for _, s := range t.changes {
			if t.state == committed {
				locked[s.row], locked[s.to], all = true, true, all || s.op == "truncate"
			}
		}
	}
	rows, t := w.table(len(w.wal), everything), &w.all[xid]
	for n := range 1 + w.IntN(2) {
		s := step{op: []string{"insert", "insert", "update", "update", "large", "delete", "move", "truncate", "drop"}[w.IntN(9)], row: w.IntN(simRows),
			value: fmt.Sprint("t", xid, ".", n)}
		if s.to = s.row; s.op == "move" {
			s.to = w.IntN(simRows)
		}
		if all || locked[s.row] || locked[s.to] || s.op == "truncate" && len(locked) > 0 || s.op == "move" && s.to == s.row || !s.possible(rows) {
			continue
		}
		s.apply(rows)
		t.changes = append(t.changes, s)
	}
	t.state, w.wal = committed, append(w.wal, xid)
}

var simulated = &Relation{ID: 1, Schema: "public", Table: "t", Identity: 'd',
	Columns: []Column{{Name: "id", Type: 23, Key: true}, {Name: "small", Type: 25}, {Name: "large", Type: 25}}}

// stepSource performs the source's next step and reports whether there was one.
func (w *simulation) stepSource() bool {
	switch drops := w.drops(); {
	case w.beginAt == w.at:
		w.begin(w.beginKnown)
	case w.markAt == w.at:
		w.write()
	case w.at < len(w.wal) && w.IntN(3) > 0:
		w.deliver()
	case w.beginAt < 0 && !w.reading && w.known != drops:
		if w.beginAt, w.beginKnown = len(w.wal), drops; w.disabledRule == ruleBegin {
			w.begin(drops)
		}
	case w.reading && w.chunk == nil:
		w.query()
	case w.chunk != nil && w.markAt < 0:
		w.markAt = len(w.wal)
	case w.at < len(w.wal):
		w.deliver()
	case !w.swept:
		w.sweep()
	default:
		return false
	}
	return true
}

// drops returns the number of partitions that have been dropped from the catalog.
func (w *simulation) drops() (n int) {
	for _, t := range w.all {
		for _, s := range t.changes {
			if t.state == visible && (s.op == "drop" || s.op == "truncate") {
				n++
			}
		}
	}
	return n
}

func (w *simulation) begin(known int) {
	if w.disabledRule == ruleNoted {
		known = w.drops()
	}
	w.known, w.reading, w.last, w.beginAt, w.markAt = known, true, -1, -1, -1
	w.age++
	w.began, w.swept, w.found = w.age, true, nil
	w.merger = &merger{fencePassed: w.disabledRule == ruleFence}
}

func (w *simulation) query() {
	if w.fence == 0 && !w.fencePassed {
		w.setFence(uint64(len(w.all)))
		w.all = append(w.all, transaction{state: aborted})
	}
	now := w.snapshot()
	if !w.ready(&now) {
		return
	}
	rows := w.table(len(w.wal), w.isVisible)
	c := &chunk{seen: now, rel: simulated}
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		if key > w.last && len(c.rows) < simChunkRows {
			c.rows, c.last = append(c.rows, cells(strconv.Itoa(key), rows[key].small, rows[key].large)), cursor{{text: strconv.Itoa(key)}}
		}
	}
	if len(c.rows) < simChunkRows {
		c.last = nil
	}
	if w.addChunk(c); w.disabledRule == ruleMark {
		w.write()
	}
}

func (w *simulation) write() {
	w.markAt = -1
	switch w.disabledRule {
	case ruleCompare:
		w.notes = nil
	case ruleColumns:
		for i := range w.notes {
			w.notes[i].omitted = nil
		}
	case ruleUpdated:
		for i := range w.notes {
			w.notes[i].updated = true
			w.notes[i].omitted = []string{"large"}
		}
	}
	c := w.merge(w.watermarks)
	if c == nil {
		return
	}
	now := w.table(w.at, everything)
	for _, row := range c.rows {
		key, _ := strconv.Atoi(string(row[0].Text))
		if is, there := now[key]; there && (string(row[2].Text) != is.large || row[1].Kind == cellText && string(row[1].Text) != is.small) {
			w.outOfOrder = true
		}
		w.fold(w.Events.Append(nil, &Change{Op: opRead, Relation: simulated, New: row}, &changePos{}))
	}
	if w.reading = c.last != nil; w.reading {
		w.last, _ = strconv.Atoi(c.last[0].text)
	} else {
		w.swept = false
	}
}

// deliver writes the next transaction of the stream.
func (w *simulation) deliver() {
	xid := w.wal[w.at]
	rows := w.table(w.at, everything)
	for _, s := range w.all[xid].changes {
		c := s.change(rows)
		s.apply(rows)
		if c == nil {
			continue
		}
		if s.op == "move" && w.disabledRule != ruleFetch {
			w.fetchToast(xid, s.to, c)
		}
		w.fold(w.Events.Append(nil, c, &changePos{}))
		w.note(uint32(xid), c)
	}
	w.at++
}

// change returns the change that the stream reports for the step.
func (s step) change(before pairs) *Change {
	key := strconv.Itoa(s.row)
	c := &Change{Relation: simulated}
	switch s.op {
	case "insert":
		c.Op, c.New = opInsert, cells(key, s.value, s.value)
	case "update":
		c.Op, c.New = opUpdate, cells(key, s.value, "~")
	case "large":
		c.Op, c.New = opUpdate, cells(key, s.value, s.value)
	case "delete":
		c.Op, c.OldIsKey, c.Old = opDelete, true, cells(key, "-", "-")
	case "move":
		c.Op, c.OldIsKey, c.Old, c.New = opUpdate, true, cells(key, "-", "-"), cells(strconv.Itoa(s.to), s.value, "~")
	case "truncate":
		c.Op = opTruncate
	default:
		return nil
	}
	return c
}

// fetchToast completes a row whose key changed, once the change is visible.
func (w *simulation) fetchToast(xid, key int, c *Change) {
	if w.disabledRule != ruleUntil {
		w.all[xid].state = visible
	}
	if row, ok := w.table(len(w.wal), w.isVisible)[key]; ok {
		c.New[2] = cells(row.large)[0]
	}
}

// fold applies events to a replica of the table.
func (w *simulation) fold(events []source.Event) {
	for _, e := range events {
		if e.Type == tabledef.TableTruncated {
			continue
		}
		var data struct{ After map[string]any }
		if err := json.Unmarshal(e.Data, &data); err != nil {
			panic(err)
		}
		s := w.log[e.Key]
		if s == nil {
			s = &written{}
			w.log[e.Key] = s
		}
		if s.revision, s.age = s.revision+1, w.age; e.Type == tabledef.RowDeleted {
			s.row = nil
			continue
		}
		if s.row == nil {
			s.row = map[string]any{}
		}
		maps.Copy(s.row, data.After)
	}
}

// sweep first finds the streams without an event since the snapshot began. On its next call, it deletes those that
// still have none.
func (w *simulation) sweep() {
	if w.found == nil {
		w.found = map[string]int{}
		for key, s := range w.log {
			if s.row != nil && s.age < w.began {
				w.found[key] = s.revision
			}
		}
		return
	}
	for key, revision := range w.found {
		if s := w.log[key]; s.revision == revision || w.disabledRule == ruleRevision {
			s.row = nil
			s.revision++
		}
	}
	w.found, w.swept = nil, true
}

// run executes steps in random order and then lets the system settle.
func (w *simulation) run(t *testing.T) bool {
	for range 60 {
		switch w.IntN(40) {
		case 0:
			w.restart()
		default:
			if w.IntN(2) == 0 {
				w.application()
			} else {
				w.stepSource()
			}
		}
	}
	for i := range w.all {
		if w.all[i].state == running {
			w.all[i].state = aborted
		}
	}
	for n := 0; ; n++ {
		for i := range w.all {
			if w.all[i].state == committed && w.IntN(3) == 0 {
				w.all[i].state = visible
			}
		}
		waits := slices.ContainsFunc(w.all, func(t transaction) bool { return t.state == committed })
		if !w.stepSource() && !waits {
			break
		}
		if n > 10_000 {
			t.Fatalf("the simulation never settles: %+v", w)
		}
	}
	got, want := map[string]any{}, map[string]any{}
	for key, s := range w.log {
		if s.row != nil {
			got[key] = s.row
		}
	}
	for key, row := range w.table(len(w.wal), everything) {
		want[strconv.Itoa(key)] = map[string]any{"id": float64(key), "small": row.small, "large": row.large}
	}
	a, b := fmt.Sprint(got), fmt.Sprint(want)
	if (a != b || w.outOfOrder) && w.disabledRule == "" {
		t.Errorf("the log has  %s\nthe table has %s\nout of order: %t", a, b, w.outOfOrder)
	}
	return a == b && !w.outOfOrder
}

// Once settled, the log matches the table in every run, and disabling any rule makes some run fail.
func TestWatermarkSimulation(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	for seed := range uint64(1000) {
		if !newSimulation(seed, "").run(t) {
			t.Fatalf("seed %d", seed)
		}
	}
	for _, rule := range rules {
		seed, held := uint64(0), true
		for ; held && seed < 20_000; seed++ {
			held = newSimulation(seed, rule).run(t)
		}
		if held {
			t.Errorf("nothing is lost without the rule that %s", rule)
		}
	}
}
