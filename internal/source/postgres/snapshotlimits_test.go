package postgres

import "testing"

func TestSnapshotRespectsCommitLimit(t *testing.T) {
	r := newReplica(t, narrowItems+"insert into items select generate_series(3, 50)")
	r.close()
	r.connector.bounds.Events, r.commits = 10, nil
	run(t, r.sql, "alter table items alter id type int using id + 100") // 50 rows to read and 50 to delete
	r.stream()
	r.expectEqual()
	for _, b := range r.commits {
		if len(b.Events) > 10 {
			t.Fatalf("a commit has %d events", len(b.Events))
		}
	}
}
