package mysql

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// drain commits batches until Drain has returned, and returns the batch that it waits for.
func (j *fakeLog) drain() source.Batch {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	number, err := j.feed.(source.Drainer).Drain(ctx)
	must(j.t, err)
	for len(j.commits) == 0 || j.commits[len(j.commits)-1].Number < number {
		b, err := j.next()
		must(j.t, err)
		j.write(b)
	}
	return j.commits[len(j.commits)-1]
}

// Drain must return a batch that gets written, and only after the snapshots that earlier statements require.
func TestDrain(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key")
		d.run("xa start 'x'", "insert into items values (1)", "xa end 'x'", "xa prepare 'x'", "xa rollback 'x'")
		if b := j.drain(); !b.ForceCheckpoint && len(b.Events) == 0 {
			t.Error("the last batch is never written")
		}
		d.run("create table others(id int)", "set binlog_format = STATEMENT", "insert into others values (1)")
		j.drain()
		j.expect("R items >0", "-")
	})
}
