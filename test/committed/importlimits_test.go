//go:build unix

package committed

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestLargeHandovers hands over transactions that do not fit in one commit.
func TestLargeHandovers(t *testing.T) {
	testkit.Long(t, "starts two servers for each case")
	for _, e := range startEngines(t) {
		for name, run := range map[string]func(*migration){"overlap": withLargeOverlap, "comparison": withLargeComparison} {
			t.Run(name+"/"+e.dialect, func(t *testing.T) {
				s := &scenario{engine: e}
				s.createDatabase(t)
				migrating(1, run)(s)
			})
		}
	}
}

// insertMany inserts more rows than a commit can hold.
func (m *migration) insertMany(account string) {
	rows := make([]string, 4500)
	for i := range rows {
		m.changes++
		rows[i] = fmt.Sprintf("(%d, '%s', 'new')", -m.changes, account)
	}
	must(m.t, m.change("insert into events values "+strings.Join(rows, ", "), "account = '"+account+"'"))
}

func withLargeOverlap(m *migration) {
	m.expectRefusal("stop Committed")
	m.insertMany("both")
	m.expectTables()
	m.endCapture()
	m.insertMany("later")
	m.complete(false)
}

func withLargeComparison(m *migration) {
	m.insertMany("imported")
	m.expectTables()
	m.admin(m.from, "sources", "pause", m.name)
	m.insertMany("missed")
	withLaggingCapture(m)
}

// withoutFreeSlot leaves Gesta only the replication slot that Committed releases, which was enough for release 0.5.
func withoutFreeSlot(m *migration) {
	m.exec(`select pg_create_physical_replication_slot('filler' || n)
		from generate_series((select count(*) + 1 from pg_replication_slots), current_setting('max_replication_slots')::int) n`)
	defer m.exec("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name like 'filler%'")
	m.expectRefusal("stop Committed")
	m.stopCommitted("@_slot")
	m.changeUnseen()
	m.complete(true)
}

func TestHandoverWithoutFreeSlot(t *testing.T) {
	testkit.Long(t, "starts two servers, and uses all replication slots")
	for _, e := range startEngines(t) {
		if e.dialect == "postgres" {
			s := &scenario{engine: e}
			s.createDatabase(t)
			migrating(1, withoutFreeSlot)(s)
		}
	}
}
