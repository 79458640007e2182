package lane

import (
	"fmt"
	"time"
)

// The window numbers its items by unit (see Assembler), and a batch consists of whole units. In the mode Commits,
// a unit is a commit. In any other lane that does not write to a SQL sink, every event is a unit of its own.

// leadingUnit returns the items at the start of a non-empty list that belong to the same unit.
func leadingUnit(items []*item) []*item {
	n := 1
	for n < len(items) && items[n].unit == items[0].unit {
		n++
	}
	return items[:n]
}

// pickUnit selects the item at index i, and the later items of its unit that can be sent.
func (w *window) pickUnit(i int) []*item {
	picked := []*item{w.items[i]}
	for _, it := range leadingUnit(w.items[i:])[1:] {
		if it.due() {
			picked = append(picked, it)
		}
	}
	return picked
}

// lastUnitStart returns the index of the first item of a non-empty delivery's last unit.
func (d *Delivery) lastUnitStart() int {
	i := len(d.items) - 1
	for i > 0 && d.items[i-1].unit == d.items[i].unit {
		i--
	}
	return i
}

// narrow prepares the retry of a failed delivery of several events, and returns the largest batch size that selects
// fewer of them. If they are a single unit, it makes each of them a unit, so that the failure can be isolated.
func (w *window) narrow(d *Delivery) (batchSize int) {
	if i := d.lastUnitStart(); i > 0 {
		return i
	}
	for _, it := range d.items {
		w.units++
		it.unit = w.units
	}
	return max(len(d.items)-1, 1)
}

// AwaitedTransaction is a split source transaction whose first parts the log reader withholds.
type AwaitedTransaction struct {
	Source, ID string
	Recorded   int64     // recorded time of the first event that is withheld
	Since      time.Time // when the last part was read
	Release    func()    // makes the log reader pass on the parts that it has
}

// Await records the split transaction that the log reader of an epoch withholds. t is nil if there is none.
func (c *Core) Await(epoch uint64, t *AwaitedTransaction) {
	if epoch == c.progress.epoch {
		c.window.awaited = t
	}
}

// stalledTransaction returns the split transaction that blocks an otherwise idle lane because its source has not
// continued it for a while, or nil.
func (w *window) stalledTransaction(now time.Time) *AwaitedTransaction {
	if t := w.awaited; t != nil && len(w.items) == 0 && now.Sub(t.Since) >= slowResponse {
		return t
	}
	return nil
}

// reason describes the wait. name is the name of the subscription.
func (t *AwaitedTransaction) reason(name string) string {
	return fmt.Sprintf("waiting since %s for source %s to write the rest of transaction %s; check that the source is running, "+
		"or apply the parts received so far with `gesta subscriptions replay %s`", t.Since.UTC().Format(time.RFC3339), t.Source, t.ID, name)
}
