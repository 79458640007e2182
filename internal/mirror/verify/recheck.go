package verify

import (
	"cmp"
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// recheck determines for every candidate whether it is equal, differs or cannot be verified, and records the results in
// the tables. The batches share their rounds, because catching up takes time. An error ends the whole comparison.
func (c *comparison) recheck(ctx context.Context, batches []*batch) error {
	if err := c.runRounds(ctx, slices.Clone(batches)); err != nil {
		return err
	}
	// A row that no lookup finds has usually been deleted, but its key may also be a value that no lookup can match.
	// Only a scan can distinguish the two.
	var vanished []*batch
	for _, b := range batches {
		vanished = append(vanished, &batch{t: b.t, rows: b.vanished, byScan: true})
	}
	return c.runRounds(ctx, vanished)
}

// runRounds rechecks candidates until none is left or the limit of rounds is reached.
func (c *comparison) runRounds(ctx context.Context, batches []*batch) error {
	finished := func(b *batch) bool { return len(b.rows) == 0 || b.t.err != nil }
	batches = slices.DeleteFunc(batches, finished)
	for _, b := range batches {
		b.t.err = b.refresh(ctx, sourceSide)
	}
	for round := 0; ; round++ {
		if batches = slices.DeleteFunc(batches, finished); len(batches) == 0 || round == c.limits.rounds {
			break
		}
		if err := c.runRound(ctx, batches); err != nil {
			return err
		}
	}
	for _, b := range batches {
		for _, row := range b.rows {
			b.t.unverified++
			c.addSample(b.t, row, Unverified)
		}
	}
	return ctx.Err()
}

// runRound waits for the mirror and reads the target, and then reads the source again. Meanwhile, it samples hot rows
// in the source, so that a row that never stops changing can still be matched with one of its recent versions.
func (c *comparison) runRound(ctx context.Context, batches []*batch) error {
	for _, b := range batches {
		c.prepare(b)
	}
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = errs.Guard(func() error { return c.readTarget(ctx, batches) })
	}()
	func() {
		defer func() { <-done }()
		c.sampleUntil(ctx, batches, done)
	}()
	if err != nil {
		return err
	}
	for _, b := range batches {
		if b.t.err == nil {
			b.t.err = b.refresh(ctx, sourceSide)
		}
		if b.t.err == nil {
			b.rows = slices.DeleteFunc(b.rows, func(row *candidate) bool { return c.resolve(b, row) })
		}
	}
	return ctx.Err()
}

// prepare starts a round. It requests the column hashes of the rows that this round may add to the table's sample.
func (c *comparison) prepare(b *batch) {
	b.sampled = map[*candidate][]version{}
	remaining := c.limits.sampleRows - len(b.t.sample)
	for _, row := range b.rows {
		if row.columns = nil; row.stable == c.limits.stableRounds-1 && remaining > 0 {
			row.columns = new([2][]uint64)
			remaining--
		}
	}
}

// readTarget waits for the mirror to catch up, and then reads the candidates from the target.
func (c *comparison) readTarget(ctx context.Context, batches []*batch) error {
	stalled, err := c.catchUp(ctx)
	if err != nil {
		return err
	}
	for _, b := range batches {
		b.t.stalled, b.t.err = cmp.Or(stalled, b.t.stalled), b.refresh(ctx, targetSide)
	}
	return nil
}

// sampleUntil samples hot rows until done is closed. A budget limits the load on the source during a long wait.
func (c *comparison) sampleUntil(ctx context.Context, batches []*batch, done <-chan struct{}) {
	const budget, lookupCost = 200_000, 20 // in rows
	batches = slices.Clone(batches)
	for spent, i := 0, 0; spent < budget && len(batches) > 0; i++ {
		select {
		case <-done:
			return
		default:
		}
		i %= len(batches)
		n := batches[i].sampleHotRows(ctx)
		if spent += n + lookupCost; n == 0 {
			batches = slices.Delete(batches, i, i+1)
		}
	}
}

// resolve evaluates a candidate at the end of a round, and reports whether its result is known.
func (c *comparison) resolve(b *batch, row *candidate) bool {
	source, target := row.current[sourceSide], row.current[targetSide]
	versions := append(b.sampled[row], row.previous[sourceSide], source)
	switch {
	case slices.Contains(versions, target):
		if target.count == 0 && !b.byScan {
			b.vanished = append(b.vanished, &candidate{id: row.id, key: row.key})
		}
		return true
	case slices.ContainsFunc(versions, func(v version) bool { return v != source }):
		row.stable, row.hot = 0, true
	case row.stable > 0 && target != row.previous[targetSide]:
		row.stable = 0
	default:
		row.stable++
	}
	if row.stable < c.limits.stableRounds {
		return false
	}
	kind := Different
	switch {
	case source.count > target.count:
		kind, b.t.missing = Missing, b.t.missing+source.count-target.count
	case source.count < target.count:
		kind, b.t.extra = Extra, b.t.extra+target.count-source.count
	default:
		b.t.different++
	}
	if row.columns != nil {
		c.addSample(b.t, row, kind)
	}
	return true
}
