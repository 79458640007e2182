package postgres

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestConfiguredSlotName(t *testing.T) {
	j, sql := startItemsCapture(t, func(s *settings) { s.slot = "first_name" })
	expectSlots := func(want string) {
		t.Helper()
		const slots = "select string_agg(slot_name, ' ' order by slot_name) from pg_replication_slots where database = current_database()"
		if got := run(t, sql, slots)[0][0]; got != want {
			t.Fatalf("the slots are %q, want %q", got, want)
		}
	}
	expectSlots("first_name")

	// A new name takes effect only with a resync, so that no change is lost.
	j.close()
	j.connector.slot = "second_name"
	run(t, sql, "insert into items values (1, 'one')")
	must(t, j.open())
	j.readUntil("I items >1,one")
	testkit.Eventually(t, "the watcher reports the slot and a warning", func() bool {
		status := j.feed.Status()
		return status.Position != "" && len(status.Warnings) == 1
	})
	j.close()

	j.checkpoint["resume"] = "resync"
	run(t, sql, "select pg_create_logical_replication_slot('second_name', 'pgoutput')")
	if err := j.open(); !errors.As(err, new(*source.StopError)) {
		t.Fatalf("got %v, want a stop because another client owns the slot", err)
	}
	expectSlots("first_name second_name")
	run(t, sql, "select pg_drop_replication_slot('second_name')")
	must(t, j.open())
	j.readUntil("R items >1,one")
	expectSlots("second_name")

	j.close()
	must(t, j.connector.Remove(t.Context(), j.at()))
	expectSlots("")
}
