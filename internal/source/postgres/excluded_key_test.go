package postgres

import (
	"fmt"
	"strings"
	"testing"
)

func TestSnapshotOmitsExcludedKey(t *testing.T) {
	r := newExclusionFixture(t, "")
	const count = 3 * initialChunkRows // several chunks, so that the snapshot writes checkpoints
	rows := make([]string, count)
	for i := range rows {
		rows[i] = fmt.Sprintf("('secret-%d')", i)
	}
	r.close()
	r.exec("create table vault(id varchar(20) primary key)", "insert into vault values "+strings.Join(rows, ", "))
	r.others, r.otherExcluded = []string{"vault"}, []string{"vault.id"}
	r.configure("password")
	must(t, r.open())
	for events := 0; events < count || strings.Contains(string(r.at()), `"unread":true`); {
		b, err := r.next()
		must(t, err)
		r.write(b)
		logged := string(b.Patch)
		for _, e := range b.Events {
			logged += e.Key + string(e.Data)
		}
		if strings.Contains(logged, "secret") {
			t.Fatalf("an excluded key was written to the log: %.300s", logged)
		}
		events += len(b.Events)
	}
}

func TestRefusedRowOmitsExcludedKey(t *testing.T) {
	s := sourceOf("shop", "public.Orders")
	s.Postgres.ExcludeColumns = []string{"public.Orders.id"}
	change := &Change{Op: opRead, Relation: orders(), New: cells("4711", "-", "-"), Refused: "too large"}
	if text := texts(t, newRowEvents(s).Append(nil, change, testPosition)); strings.Contains(text, "4711") {
		t.Errorf("the excluded key is in the event: %s", text)
	}
}
