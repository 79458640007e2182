package sqlsinktest

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// StateCopier is a sink that delivers the data of each event as its state too. The type Gone deletes the entity, and the
// type Old has a state version that does not declare the field added.
type StateCopier struct {
	subscription.TxSink
	kept []string
	// keepsValues delivers the states as for a subscription that does not promise the current state.
	keepsValues bool
}

// Commit implements subscription.TxSink.
func (s *StateCopier) Commit(
	ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event,
) error {
	for i := range events {
		if e := &events[i]; string(e.View.Type) != "Gone" {
			e.State = &event.State{}
			e.State.Data = e.Data()
			e.StateCopy = stateVersion{s, string(e.View.Type) == "Old"}
		}
		if s.keepsValues {
			events[i].StateCopy = nil
		}
	}
	return s.TxSink.Commit(ctx, lane, known, next, events)
}

// ExpectKept asserts which columns have been reported since the last call.
func (s *StateCopier) ExpectKept(t *testing.T, want ...string) {
	t.Helper()
	slices.Sort(s.kept)
	if got := slices.Compact(s.kept); !slices.Equal(got, want) {
		t.Errorf("the reported columns are %q, want %q", got, want)
	}
	s.kept = nil
}

type stateVersion struct {
	copier *StateCopier
	isOld  bool
}

func (v stateVersion) WhyKeep(fields [][]string) string {
	if v.isOld && len(fields) == 1 && fields[0][0] == "added" {
		return "undeclared"
	}
	return ""
}

func (stateVersion) FieldsAt([]string) []string { return nil }

func (v stateVersion) ReportKept(column, _ string) { v.copier.kept = append(v.copier.kept, column) }

// StateColumns lists the values of columns, as JSON, that read the states of CheckStateCopy.
var StateColumns = []string{
	`{"card": "state.card", "iban": "state.iban", "tier": "state.tier", "added": "state.added", "note": "state.note",
		"owner": "state.owner", "home": "state.home.city + '!'", "prices": "state.prices[state.tier]", "tags": "state.tags[1]"}`,
	`"state"`,
	`"{'card': state.card, 'iban': state.iban, 'added': state.added, 'note': state.note, 'owner': state.owner,` +
		` 'home': state.home.city}"`,
}

// randomState returns a state with a oneof, optional and nested fields, a map and a list.
func randomState(r *rand.Rand, isOld bool) map[string]any {
	word := func() string { return fmt.Sprint("v", r.IntN(3)) }
	state := map[string]any{[]string{"card", "iban"}[r.IntN(2)]: word()}
	optional := map[string]any{
		"tier": word(), "added": word(), "note": word(), "owner": word(), "prices": map[string]string{word(): word()},
		"home": []any{nil, map[string]string{}, map[string]string{"city": word()}}[r.IntN(3)],
		"tags": []string{word(), word()}[:r.IntN(3)],
	}
	for _, name := range slices.Sorted(maps.Keys(optional)) {
		if r.IntN(3) > 0 && (name != "added" || !isOld) {
			state[name] = optional[name]
		}
	}
	return state
}

// CheckStateCopy writes random batches of states. After each, a row must equal the new row that its last state produces,
// except that it keeps an undeclared field and the required ones. read returns a key's row as text.
func CheckStateCopy(t *testing.T, sink subscription.TxSink, name string, read func(key string) string, required ...string) {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(t.Name()+name))), 4))
	copier := &StateCopier{TxSink: sink}
	w := NewWorker(t, copier, Lane(name))
	encode := func(typ, key string, state map[string]any) Event {
		text, _ := json.Marshal(state) // it has only strings
		return Event{typ, key, string(text)}
	}
	model := map[string]map[string]any{}
	next := func(key string) Event {
		typ := []string{"Gone", "Old", "Old", "New", "New", "New", "New", "New"}[r.IntN(8)]
		if typ == "Gone" {
			delete(model, key)
			return Event{typ, key, "{}"}
		}
		state, want := randomState(r, typ == "Old"), map[string]any{}
		for _, field := range required {
			want[field] = model[key][field]
			if model[key] == nil {
				state[field] = "first"
			}
		}
		if added := model[key]["added"]; added != nil && typ == "Old" {
			want["added"] = added
		}
		maps.Copy(want, state)
		model[key] = want
		return encode(typ, key, state)
	}
	for round := range 12 {
		var batch, fresh []Event
		for range 1 + r.IntN(10) {
			batch = append(batch, next(fmt.Sprint("k", r.IntN(3))))
		}
		w.Write(batch...)
		for key, state := range model {
			fresh = append(fresh, encode("New", fmt.Sprint(key, "-", round), state))
		}
		w.Write(fresh...)
		for _, key := range []string{"k0", "k1", "k2"} {
			if got, want := read(key), read(fmt.Sprint(key, "-", round)); got != want {
				t.Fatalf("%s: after %q, %s is\n%s, but a new row is\n%s", name, batch, key, got, want)
			}
		}
	}
}

func stateTable(table, columns string) string {
	return `{"table": "` + table + `", "upsert": {"id": "key"}, "delete": "state == null", "columns": ` + columns + `}`
}

func testStateCopyEqualsNewRow(t *testing.T, db *Database) {
	const common = `id varchar(20) primary key, card text, iban text, tier varchar(9) not null default 'basic',
		added varchar(9) default 'none', home varchar(40) default (lower('X')), prices text, tags text, `
	const oneof = ", check ((card is null) <> (iban is null))"
	for i, c := range []struct{ definition, required string }{
		{"note text, owner text", ""},
		{"note text check (note is not null), owner text not null" + oneof, "note owner"},
		{"note text check (note is not null), owner text check (owner is not null)", "note owner"},
	} {
		for k, columns := range StateColumns {
			table := fmt.Sprintf("states_%d_%d", i, k)
			db.Exec("create table " + table + " (" + common + c.definition + ")")
			read := func(key string) string {
				return strings.TrimPrefix(Rows(t, db.DB, "select * from "+table+" where id = '"+key+"'"), key)
			}
			CheckStateCopy(t, db.Sink(stateTable(table, columns)), table, read, strings.Fields(c.required)...)
		}
	}
}

// StateWorker is like Worker, for a copy of states.
func (d *Database) StateWorker(mapping, sub string) (*Worker, *StateCopier) {
	copier := &StateCopier{TxSink: d.Sink(mapping)}
	return NewWorker(d.T, copier, Lane(sub)), copier
}

func testStateCopyReportsKeptValues(t *testing.T, db *Database) {
	db.Exec(`create table kept (id varchar(20) primary key, added int, owner int not null, code int default 0 unique,
		plain int, foreign_value int)`)
	w, copier := db.StateWorker(stateTable("kept", `"state"`), "kept")
	w.Write(Event{"", "a", `{"added": 1, "owner": 2, "code": 3, "plain": 4}`}, Event{"", "b", `{"owner": 5, "code": 6}`})
	copier.ExpectKept(t)
	db.Exec("update kept set foreign_value = 9")
	w, copier = db.StateWorker(stateTable("kept", `"state"`), "kept")
	w.Write(Event{"Old", "a", `{}`}, Event{"", "b", `{}`})
	db.Expect("select * from kept order by id", "a | 1 | 2 | 0 | null | 9; b | null | 5 | 6 | null | 9")
	copier.ExpectKept(t, "added", "code", "owner")
}

// A subscription becomes a copy of states when it gains the condition state == null, or when a build declares it.
func testStateCopyClearsEarlierColumns(t *testing.T, db *Database) {
	db.Exec("create table earlier (id varchar(20) primary key, card int, iban int, foreign_value int)")
	mapping := stateTable("earlier", `"state"`)
	w, copier := db.StateWorker(mapping, "earlier")
	copier.keepsValues = true
	w.Write(Event{"", "a", `{"card": 1}`})
	db.Exec("update earlier set foreign_value = 9")
	w, copier = db.StateWorker(mapping, "earlier")
	w.Write(Event{"", "a", `{"iban": 2}`})
	db.Expect("select * from earlier", "a | null | 2 | 9")
	copier.ExpectKept(t)
}

func testStateCopyReportsUnrecordedColumns(t *testing.T, db *Database) {
	db.Exec("create table upgraded (id varchar(20) primary key, card int, iban int, foreign_value int)")
	mapping := stateTable("upgraded", `"state"`)
	card, iban := Event{"", "a", `{"card": 1}`}, Event{"", "a", `{"iban": 2}`}
	w, _ := db.StateWorker(mapping, "upgraded")
	w.Advance(card)
	db.Exec("delete from gesta_cursors where shard = 0") // release 0.5 recorded no columns
	db.Exec("update upgraded set foreign_value = 9")
	for range 2 { // the second time after a restart
		w, copier := db.StateWorker(mapping, "upgraded")
		w.Advance(iban)
		db.Expect("select * from upgraded", "a | 1 | 2 | 9")
		copier.ExpectKept(t, "card", "foreign_value")
	}

	r := db.Rebuild(mapping, "upgraded", "upgraded_rebuild")
	r.Worker.sink = &StateCopier{TxSink: r.sink}
	r.Advance(card, iban, iban)
	r.Switch()
	db.Expect("select * from upgraded", "a | null | 2 | 9")
	w, copier := db.StateWorker(mapping, "upgraded")
	w.Write(card)
	db.Expect("select * from upgraded", "a | 1 | null | 9")
	copier.ExpectKept(t)
}

// Like release 0.5, a definition with named columns writes rows without recording the columns.
func testStateCopyAfterRollback(t *testing.T, db *Database) {
	db.Exec("create table reverted (id varchar(20) primary key, card int, iban int)")
	mapping := stateTable("reverted", `"state"`)
	card, iban := Event{"", "a", `{"card": 1}`}, Event{"", "a", `{"iban": 2}`}
	w, copier := db.StateWorker(mapping, "reverted")
	w.Write(card)
	for _, paused := range []bool{false, true, true, false} {
		if err := copier.Pause(t.Context(), w.Lane, paused); err != nil {
			t.Fatal(err)
		}
		w.Reload()
	}
	w.Write(card)
	copier.ExpectKept(t)

	old, _ := db.StateWorker(stateTable("reverted", `{"iban": "state.iban"}`), "reverted")
	old.Write(iban)
	w.Reload()
	w.Write(card)
	db.Expect("select * from reverted", "a | 1 | 2")
	copier.ExpectKept(t, "iban")
}

func testStateCopyKeepsValuesOfEvents(t *testing.T, db *Database) {
	db.Exec("create table mixed (id varchar(20) primary key, a int, b int, c int, d int default 7, e int, f int)")
	w, copier := db.StateWorker(stateTable("mixed", `{"a": "data.n", "b": "type == 'Paid' ? state.n : data.none",
		"c": "state.rate * data.n", "d": "has(state.n) ? state.n : null", "e": "has(state.n) ? state.n : data.none",
		"f": "state.n * data.rate"}`), "mixed")
	w.Write(Event{"Paid", "a", `{"n": 2, "rate": 3}`})
	w.Write(Event{"", "a", `{"rate": 4}`})
	db.Expect("select * from mixed", "a | 2 | 2 | 6 | null | 2 | null")
	copier.ExpectKept(t)
}

// StateItems is a table mapping with one row per item of a state.
const StateItems = `{"table": "items", "split": "state.items", "upsert": {"id": "key", "item": "item"},
	"columns": {"shared": "state.shared"}, "delete": "state == null"}`

func testStateCopyOfList(t *testing.T, db *Database) {
	w, copier := db.StateWorker(StateItems, "items")
	const full = `{"items": ["x"], "shared": "s"}`
	w.Write(Event{"", "a", full}, Event{"", "b", full})
	w.Write(Event{"", "a", `{"items": ["x", "y"]}`}, Event{"", "b", `{}`})
	db.Expect("select id, item, shared from items order by item", "a | x | null; a | y | null")
	copier.ExpectKept(t)
}
