package journal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/test/cosjournal"
)

// TestImportResumes interrupts an import repeatedly and checks that every event is imported once and in order.
func TestImportResumes(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 40, 100))
	to := newMemory(0)
	for breaks := 0; ; breaks++ {
		j := openJournal(t, from)
		p, err := j.Plan(t.Context(), 9, nil, noProgress)
		must(t, err)
		to.slots = 1500
		sent, err := imported(t, j, p, to)
		if err == nil {
			if breaks == 0 || sent == 0 {
				t.Fatalf("%d interruptions, %d events sent by the last import", breaks, sent)
			}
			c, err := j.Compare(t.Context(), p, to, noProgress)
			must(t, err)
			if c.Events != int64(len(to.rows)) || c.Entities != 40+int64(len(cosjournal.UnusualIDs))+1 ||
				c.States != 14 || c.Lost != 0 {
				t.Errorf("%+v of %d", c, len(to.rows))
			}
			break
		}
		if !errors.Is(err, errFull) {
			t.Fatal(err)
		}
		j.Close()
	}
	i := 0
	j := openJournal(t, from)
	must(t, j.Rows(t.Context(), 0, nil, func(r *Row) error {
		if got := to.rows[i]; got.Ordering != r.Ordering || !proto.Equal(got.EventWrapper, r.EventWrapper) {
			t.Fatalf("at %d: %v, want %v", i, got, r)
		}
		i++
		return nil
	}))
}

func imported(t *testing.T, j *Journal, p *Plan, to Log) (int64, error) {
	t.Helper()
	s, err := j.Begin(t.Context(), p, to)
	must(t, err)
	return s.Import(t.Context(), noProgress)
}

func TestCompactedEntities(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 3, 9))
	must(t, made.Compact(t.Context(), "entity-1", 9)) // only the row marked as deleted remains
	must(t, made.SQL(t.Context(), "DELETE FROM event_journal WHERE persistence_id = 'entity-2' AND sequence_number "+
		"= 4"))
	j, to := openJournal(t, from), newMemory(-1)
	p, err := j.Plan(t.Context(), 9, nil, noProgress)
	must(t, err)
	if p.Skipped != 3 || len(p.Gaps) != 1 || p.Gaps["entity-2"] != 5 {
		t.Errorf("%+v", p)
	}
	_, err = imported(t, j, p, to)
	must(t, err)
	first := map[string]uint64{}
	for _, r := range to.rows {
		if first[r.Entity] == 0 {
			first[r.Entity] = r.Revision
		}
	}
	if first["entity-0"] != 4 || first["entity-1"] != 9 || first["entity-2"] != 5 || first["large"] != 1 {
		t.Errorf("first revisions: %v", first)
	}
	_, err = j.Compare(t.Context(), p, to, noProgress)
	must(t, err)
}

func TestReadSideCheckpoints(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 30, 10))
	p, err := openJournal(t, from).Plan(t.Context(), 9, nil, noProgress)
	must(t, err)
	places := map[string][]Position{}
	for _, s := range p.ReadSides {
		places[s.Name] = s.Positions
		if want := s.Name == "paused"; s.Paused[1] != want || s.Paused[0] {
			t.Errorf("%s is paused at %v", s.Name, s.Paused)
		}
	}
	if len(places) != 4 {
		t.Fatal(places)
	}
	newest, half := make([]int64, 9), make([]int64, 9)
	must(t, openJournal(t, from).Rows(t.Context(), 0, nil, func(r *Row) error {
		tag := cosjournal.Tag(r.Entity, 9)
		if tag < 0 {
			return nil // never delivered to any read side
		}
		newest[tag] = r.Ordering
		if r.Ordering <= 150 {
			half[tag] = r.Ordering
		}
		return nil
	}))
	for tag := range 9 {
		if places["all"][tag].Ordering != newest[tag] || places["half"][tag].Ordering != half[tag] {
			t.Errorf("tag %d: %v and %v", tag, places["all"][tag], places["half"][tag])
		}
		if at := places["some"][tag].Ordering; tag < 4 && at != newest[tag] || tag >= 4 && at != 0 {
			t.Errorf("tag %d without its row: %v", tag, at)
		}
	}
}

// TestCheckpointsAfterShardCountChange checks that each cursor is placed after the handled events and before the first
// unhandled one.
func TestCheckpointsAfterShardCountChange(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 30, 6))
	made.Shards = 16
	for n := range 100 {
		must(t, made.Write(t.Context(), fmt.Sprintf("entity-%d", n%30), cosjournal.Any("later"),
			cosjournal.Any("state")))
	}
	must(t, made.SQL(t.Context(),
		`UPDATE read_side_offsets SET current_offset = '250' WHERE projection_name = 'all' AND projection_key = '3'`))
	handled := map[int]int64{}
	j := openJournal(t, from)
	p, err := j.Plan(t.Context(), 16, nil, noProgress)
	must(t, err)
	i := slices.IndexFunc(p.ReadSides, func(s *ReadSide) bool { return s.Name == "all" })
	all := p.ReadSides[i]
	must(t, j.each(t.Context(), "SELECT 1", []any{new(int)}, func() { handled = all.handled }))
	ended := make([]bool, 16)
	must(t, openJournal(t, from).Rows(t.Context(), 0, nil, func(r *Row) error {
		tag, was := cosjournal.Tag(r.Entity, 16), r.Ordering <= handled[r.Tag]
		ended[tag] = ended[tag] || !was
		if before := r.Ordering <= all.Positions[tag].Ordering; before == ended[tag] {
			t.Errorf("tag %d, ordering %d, handled %v: the cursor is at %d", tag, r.Ordering, was,
				all.Positions[tag].Ordering)
		}
		return nil
	}))
}

func TestTags(t *testing.T) {
	for id, want := range map[string][2]int{"test-id-0": {5, 7}, "test-id-9": {5, 14}, "ä": {3, 4}, "日本": {0, 7},
		"😀": {7, 3}, "polygenelubricants": {2, 0}} {
		if got := [2]int{Tag(id, 9), Tag(id, 16)}; got != want {
			t.Errorf("%s: %v, want %v", id, got, want)
		}
	}
}

func TestUndecodableEvents(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 3, 4))
	must(t, made.SQL(t.Context(), `UPDATE event_journal SET event_payload = '\xff' WHERE persistence_id = 'entity-1' AND sequence_number > 2;
		UPDATE event_journal SET event_ser_id = 7 WHERE persistence_id = 'entity-2'`))
	j := openJournal(t, from)
	_, err := j.Plan(t.Context(), 9, nil, noProgress)
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), `"entity-1", revision 3`) ||
		!strings.Contains(err.Error(), `"entity-2", revision 1`) {
		t.Error(err)
	}
	excluded := []string{"entity-1", "entity-2"}
	p, err := j.Plan(t.Context(), 9, excluded, noProgress)
	must(t, err)
	to := newMemory(-1)
	_, err = imported(t, j, p, to)
	must(t, err)
	_, err = j.Compare(t.Context(), p, to, noProgress)
	must(t, err)
	if to.heads["entity-1"] != 0 || to.heads["entity-0"] != 4 {
		t.Error(to.heads)
	}
}

func TestOpenErrors(t *testing.T) {
	db, from := database(t)
	refused := func(why string, code errs.Code, from chiefofstate.Journal, found bool, words ...string) {
		t.Helper()
		_, err := Open(t.Context(), from)
		for _, word := range words {
			if errs.CodeOf(err) != code || !strings.Contains(err.Error(), word) {
				t.Errorf("%s: %v", why, err)
			}
		}
		if there, err := Exists(t.Context(), from); there != found || (err == nil) == (code == errs.Invalid ||
			code == errs.Unavailable) {
			t.Errorf("%s: existence check returned %v, %v", why, there, err)
		}
	}
	refused("an empty database", errs.NotFound, from, false, "COS_DB_NAME")
	_, err := cosjournal.New(t.Context(), db, "Orders", 5) // unquoted, as in Chief of State
	must(t, err)
	refused("another schema", errs.NotFound, from, false, "orders", "COS_DB_SCHEMA")
	from.Schema = "Orders"
	if j := openJournal(t, from); j.Version != 5 {
		t.Errorf("version %d", j.Version)
	}
	if found, err := Exists(t.Context(), from); found || err != nil {
		t.Errorf("an empty journal: %v, %v", found, err)
	}
	_, err = cosjournal.New(t.Context(), db, "early", 4)
	must(t, err)
	from.Schema = "early"
	refused("an early release", errs.Unsupported, from, true, "0.8.1", "version 4")
	other := from
	other.Database = "nowhere"
	refused("no such database", errs.Invalid, other, false, "COS_DB_NAME")
	other = from
	other.Port = closingPort(t)
	refused("no server", errs.Unavailable, other, false, "COS_DB_HOST")
}

func TestRunningChiefOfState(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 1, 1))
	must(t, openJournal(t, from).CheckStopped(t.Context(), false))
	other := session(t,
		fmt.Sprintf("postgres://postgres@%s:%d/%s?sslmode=disable&application_name=PostgreSQL%%20JDBC%%20Driver",
			from.Host, from.Port, from.Database))
	if err := openJournal(t, from).CheckStopped(t.Context(), false); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("idle session: %v", err)
	}
	must(t, openJournal(t, from).CheckStopped(t.Context(), true))
	tx, err := other.Begin(t.Context())
	must(t, err)
	_, err = tx.Exec(t.Context(), "DELETE FROM event_journal")
	must(t, err)
	if err := openJournal(t, from).CheckStopped(t.Context(), true); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("writing session: %v", err)
	}
	must(t, tx.Rollback(t.Context()))
}

func TestJournalGrowsDuringImport(t *testing.T) {
	made, from := newTestJournal(t)
	must(t, made.Populate(t.Context(), 2, 3))
	j := openJournal(t, from)
	must(t, made.Write(t.Context(), "entity-0", cosjournal.Any("late"), cosjournal.Any("state")))
	if err := j.CheckUnchanged(t.Context()); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("with one event more: %v", err)
	}
	must(t, openJournal(t, from).CheckUnchanged(t.Context()))
}
