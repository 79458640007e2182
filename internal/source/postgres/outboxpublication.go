package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/internal/source"
)

// unpublishedSQL returns a row if the options of publication $1 do not publish a table's inserts under its name. $2 is
// true for a partitioned table.
const unpublishedSQL = `select from pg_publication where pubname = $1 and (not pubinsert or $2::bool and not pubviaroot)`

// outboxUnpublished reports whether the source has an outbox whose publication currently omits its inserts.
//
// Unlike a table, an outbox ignores the publication's row version, which also changes with the owner: a false alarm
// would stop the source. Options that are changed and restored between two checks therefore go unnoticed.
func (f *feed) outboxUnpublished(ctx context.Context, sql session) (bool, error) {
	if !f.connector.outbox {
		return false, nil
	}
	p := f.connector.publications
	name := p.inserts()
	if p.userManaged {
		name = p.name
	}
	all, err := sql.query(ctx, unpublishedSQL, name, strconv.FormatBool(f.tables[0].kind == "p"))
	return len(all) > 0, err
}

// interruptOutbox records in the checkpoint that the outbox was not published, and returns the error that ends the
// feed. The next feed reports a gap, even if the publication's options have been restored by then.
func (f *feed) interruptOutbox(ctx context.Context) error {
	name := f.tables[0].String()
	lost := patch{"tables": patch{name: patch{"published": interrupted}}}
	if err := f.queue.PutAndWait(ctx, source.Batch{ForceCheckpoint: true, Patch: lost.Bytes()}); err != nil {
		return err
	}
	return fmt.Errorf("the publication's options omit the inserts into %s; reconnecting", name)
}
