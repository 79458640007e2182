package mysql

import (
	"fmt"
	"strings"
	"testing"
)

func TestSnapshotOmitsExcludedKey(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		r := newExclusionFixture(d)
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
	})
}
