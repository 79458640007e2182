package maintain

import (
	"context"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// dropper empties and drops the hidden tables that schema changes have discarded.
type dropper struct {
	*batcher
	writer *tables.Writer
}

func (d dropper) run(ctx context.Context) {
	d.serve(ctx, "cannot delete a dropped table or index of a view; retrying", d.dropAll)
}

func (d dropper) dropAll(ctx context.Context) error {
	for {
		tree, exists := d.writer.FirstDiscarded()
		if !exists {
			return nil
		}
		if err := d.empty(ctx, tree); err != nil {
			return err
		}
		if err := d.writer.DropFirstDiscarded(); err != nil {
			return err
		}
	}
}

// empty deletes the entries of a b-tree in their order, which writes each page about once.
func (d dropper) empty(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	return d.repeat(ctx, func(db *dbfile.Conn) (batchStep, error) {
		tree, err := db.Raw().Tree(name)
		return func() (bool, error) { return tree.DeleteFirst(d.o.Batching.StepRows, stepPages) }, err
	})
}
