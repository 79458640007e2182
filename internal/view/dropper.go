package view

import "context"

// dropper empties and drops the hidden tables in file.discarded.
type dropper struct{ *batcher }

func (d dropper) run(ctx context.Context) {
	d.serve(ctx, "cannot delete a dropped table or index of a view; retrying", d.dropAll)
}

func (d dropper) dropAll(ctx context.Context) error {
	for {
		var discarded []*hiddenTable
		d.tables.inspect(func() { discarded = d.file.discarded })
		if len(discarded) == 0 {
			return nil
		}
		if err := d.empty(ctx, discarded[0]); err != nil {
			return err
		}
		if err := d.dropFirst(discarded[0]); err != nil {
			return err
		}
	}
}

// empty deletes the entries of a b-tree in their order, which writes each page about once.
func (d dropper) empty(ctx context.Context, h *hiddenTable) error {
	if h.tree == "" {
		return nil
	}
	return d.repeat(ctx, func() (batchStep, error) {
		tree, err := d.file.conn.Tree(h.tree)
		return func() (bool, error) { return tree.DeleteFirst(d.o.Batching.StepRows, stepPages) }, err
	})
}
