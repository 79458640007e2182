package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// With split, an event has a list, and each item of the list is a row. The key columns that do not depend on the item
// identify the list's parent, such as an order. A list replaces the rows of its parent: rows that it still has are
// updated, so that foreign keys and the columns of other writers are preserved, and the others are deleted.

const (
	// maxItems limits the length of a list.
	maxItems = 10_000
	// maxSplitBytes limits the rows of a batch, since every row repeats the values that do not depend on its item. Each
	// value counts as its length plus valueOverhead.
	maxSplitBytes = 128 << 20
	valueOverhead = 32
)

// split is the compiled form of the field split.
type split struct {
	list    *filter.Value
	absence *filter.Absence // nil unless list reads the state
	// parentKeys is the number of key columns that identify the parent. They come first in Plan.Keys.
	parentKeys int
	// deletesItems is set if the delete condition depends on the item.
	deletesItems bool
}

// itemList is an event's list. Its rows are the touches of that event.
type itemList struct {
	event  int
	parent []filter.Result
	// isCleared is set if the list is empty because the state lacks it.
	isCleared bool
}

// beginSplit compiles the list expression, if there is one, and makes item and index available to later expressions.
func (c *compiler) beginSplit(p *Plan, list resource.Expression, withState bool) {
	if list == "" {
		return
	}
	p.split = &split{list: c.value("split", list)}
	p.split.absence = p.split.list.Absence()
	if c.err == nil {
		if kind, _ := p.split.list.Kind(); kind != filter.None && kind != filter.JSON {
			c.errorf("split", "must return a list, for example data.items")
		}
	}
	c.withoutItem, c.language = c.language, filter.NewRowValues(withState)
}

// usesItem reports whether a valid expression reads item or index. Loop variables with those names do not count.
func (c *compiler) usesItem(text resource.Expression) bool {
	if c.withoutItem == nil || text == "" {
		return false
	}
	_, err := c.withoutItem.Value(string(text), "")
	return err != nil
}

// splitDeletion determines whether the delete condition applies to items or to their parent. A condition on both would
// miss an event that deletes the parent and has no list.
func (c *compiler) splitDeletion(p *Plan, condition resource.Expression) {
	if p.split.deletesItems = c.usesItem(condition); c.err == nil && p.split.deletesItems && p.delete.Reads("type") {
		c.errorf("delete", "uses both the item and the event's type, so it would miss events without a list; "+
			"test only the type here, and omit items in split, as in data.items.filter(i, i.quantity > 0)")
	}
}

// orderSplitKeys moves the parent's key columns to the front, so that the primary key of a created table serves the
// lookup of a parent's rows.
func (c *compiler) orderSplitKeys(p *Plan) {
	if p.split == nil || c.err != nil {
		return
	}
	var parent, item []Column
	varies := false
	for _, k := range p.Keys {
		if k.perItem {
			item = append(item, k)
			continue
		}
		same, named := k.value.(expression).IsConstantPerStream()
		parent, varies = append(parent, k), varies || !same || named
	}
	p.Keys, p.split.parentKeys = slices.Concat(parent, item), len(parent)
	const example = "as in {order_id: key, sku: item.sku}"
	switch {
	case len(item) == 0:
		c.errorf("upsert", "needs a column that uses item or index to tell the rows of a list apart, "+example)
	case !varies:
		c.errorf("upsert", "needs a column that identifies the list's owner without using item or index, "+example)
	}
}

// splitAll adds the lists of the events, and their rows, to the batch.
func (p *Plan) splitAll(lane subscription.Lane, b *Batch, events []subscription.Event) error {
	m := splitMapping{mapping: mapping{Plan: p, lane: lane, batch: b}}
	for i := range events {
		if events[i].Removes() || tabledef.IsRowless(string(events[i].View.Type)) {
			continue
		}
		m.setEvent(&events[i])
		if err := m.addList(i); err != nil {
			return err
		}
	}
	return nil
}

// splitMapping is a mapping for a plan with split.
type splitMapping struct {
	mapping
	bytes int // the size of the batch's rows so far
}

// items returns the current event's list. It is null if the event deletes all rows, and None if the event has no list.
func (m *mapping) items() (list filter.Result, err error) {
	if m.delete != nil && !m.split.deletesItems {
		if deletes, err := m.delete.IsTrue(&m.scope); err != nil || deletes {
			return filter.Result{Kind: filter.Null}, err
		}
	}
	list, err = m.split.list.Eval(&m.scope)
	if err == nil && list.Kind > filter.Null && (list.Kind != filter.JSON || list.IsObject()) {
		err = errors.New(m.split.list.Field() + ": the expression must return a list")
	}
	return list, err
}

// addList maps the current event, which has the given index in the batch.
func (m *splitMapping) addList(event int) error {
	list, err := m.items()
	if err != nil {
		return MappingFailure("", err)
	}
	if list.Kind == filter.None {
		m.addMissingList(event)
		return nil
	}
	parent, err := m.key(m.Keys[:m.split.parentKeys])
	if err != nil {
		return err
	}
	m.batch.lists = append(m.batch.lists, itemList{event: event, parent: parent})
	var shared []filter.Result
	for index := range m.split.list.Items(&m.scope, list) {
		if index == maxItems {
			const tooLong = "%s: the list has more than %d items, which is a fixed limit"
			return MappingFailure("", fmt.Errorf(tooLong, m.split.list.Field(), maxItems))
		}
		if index == 0 {
			if shared, err = m.sharedValues(); err != nil {
				return err
			}
		}
		if err := m.addRow(event, parent, shared); err != nil {
			return err
		}
	}
	return nil
}

// addMissingList adds an empty list if the current event clears the list, and identifies its parent.
func (m *splitMapping) addMissingList(event int) {
	if !m.batch.clearing.clearsValue(m.event, splitColumn, m.split.absence) {
		return
	}
	parent, err := m.key(m.Keys[:m.split.parentKeys])
	if err == nil {
		m.batch.lists = append(m.batch.lists, itemList{event: event, parent: parent, isCleared: true})
	}
}

// withholdClearedLists removes the cleared lists, and returns the keys of the parents whose last list is one of them.
func (b *Batch) withholdClearedLists(encode keyEncoder) [][]string {
	parents := map[string][]string{}
	for _, list := range b.lists {
		parent, ok := encodeKey(list.parent, encode)
		if ok && list.isCleared {
			parents[MapKey(parent)] = parent
		} else if ok {
			delete(parents, MapKey(parent))
		}
	}
	b.lists = slices.DeleteFunc(b.lists, func(list itemList) bool { return list.isCleared })
	return slices.SortedFunc(maps.Values(parents), slices.Compare)
}

// sharedValues returns the values of the configured columns that are the same for all items.
func (m *mapping) sharedValues() (values []filter.Result, err error) {
	values = make([]filter.Result, len(m.Columns))
	for i, c := range m.Columns {
		if c.perItem {
			continue
		}
		if values[i], err = c.value.eval(m); err != nil {
			return nil, MappingFailure(c.Name, err)
		}
	}
	return values, m.omitUnchanged(values)
}

// addRow maps the current item.
func (m *splitMapping) addRow(event int, parent, shared []filter.Result) error {
	if m.split.deletesItems {
		if deletes, err := m.delete.IsTrue(&m.scope); err != nil {
			return MappingFailure("", err)
		} else if deletes {
			return nil
		}
	}
	own, err := m.key(m.Keys[len(parent):])
	if err != nil {
		return err
	}
	values, err := m.itemValues(shared)
	if err != nil {
		return err
	}
	t := Touch{Event: event, Key: slices.Concat(parent, own), Values: values}
	for _, v := range slices.Concat(t.Key, t.Values) {
		m.bytes += len(v.Text) + valueOverhead
	}
	if m.bytes > maxSplitBytes { // a batch of several events is split and tried again
		const tooLarge = "%s: the rows take more than %d MiB, which is a fixed limit; copy less of the event into each row"
		return MappingFailure("", fmt.Errorf(tooLarge, m.split.list.Field(), maxSplitBytes>>20))
	}
	m.batch.Touches = append(m.batch.Touches, t)
	return nil
}

// itemValues returns the values of the current item's row. A field that the item lacks is null, because the row would
// otherwise keep the value of an earlier item.
func (m *mapping) itemValues(shared []filter.Result) (values []filter.Result, err error) {
	if m.DynamicColumns {
		return m.appendFields(nil)
	}
	values = slices.Clone(shared)
	for i, c := range m.Columns {
		if !c.perItem {
			continue
		}
		if values[i], err = c.value.eval(m); err != nil {
			return nil, MappingFailure(c.Name, err)
		}
		values[i].Kind = max(values[i].Kind, filter.Null)
	}
	return values, nil
}

// Parent is the owner of a list, with the stored rows that a batch preserves.
type Parent struct {
	// Key holds the leading key columns, which all rows of the list share.
	Key []string
	// Keep holds the complete keys of the rows to preserve, sorted.
	Keep [][]string
}

// mergeLists drops the touches that a later list of the same parent supersedes. keys is the result of Key, and the
// remaining ones are returned. A stored row is preserved only if every list of its parent has it.
func (b *Batch) mergeLists(p *Plan, keys [][]string, encode keyEncoder) ([][]string, []Parent, error) {
	type survivors struct {
		parent []string
		rows   map[string][]string // by MapKey
	}
	later := map[string]survivors{}
	first, next := len(keys), len(keys) // the remaining touches are moved to [first:], and [:next] are not examined yet
	for _, list := range slices.Backward(b.lists) {
		parent, ok := encodeKey(list.parent, encode)
		if !ok {
			continue // no such rows exist, and Key has rejected any touch of this list
		}
		after, replaced := later[MapKey(parent)]
		rows, listed := map[string][]string{}, map[string]bool{}
		for ; next > 0 && b.Touches[next-1].Event == list.event; next-- {
			t, key := b.Touches[next-1], keys[next-1]
			if t.Delete {
				continue // the stream is deleted later in the batch
			}
			name := MapKey(key)
			if listed[name] {
				const duplicate = "%s: two items have the key %.200q; add a column that tells them apart to upsert, such as index"
				return nil, nil, MappingFailure(p.Keys[len(parent)].Name, fmt.Errorf(duplicate, p.split.list.Field(), key[len(parent):]))
			}
			if listed[name] = true; replaced && after.rows[name] == nil {
				continue
			}
			if rows[name] = key; !replaced || !p.replacesFields() {
				first--
				b.Touches[first], keys[first] = t, key
			}
		}
		later[MapKey(parent)] = survivors{parent, rows}
	}
	parents := make([]Parent, 0, len(later))
	for _, s := range later {
		parents = append(parents, Parent{s.parent, slices.SortedFunc(maps.Values(s.rows), slices.Compare)})
	}
	slices.SortFunc(parents, func(a, b Parent) int { return slices.Compare(a.Key, b.Key) })
	b.Touches = b.Touches[first:]
	return keys[first:], parents, nil
}

// deleteUnlisted deletes the stored rows of the parents, except those that they keep.
func deleteUnlisted(ctx context.Context, to Writer, parentKeys []*Field, parents []Parent) error {
	var emptied [][]string
	var others []Parent
	for _, parent := range parents {
		if len(parent.Keep) == 0 {
			emptied = append(emptied, parent.Key)
		} else {
			others = append(others, parent)
		}
	}
	if len(emptied) > 0 {
		if err := to.DeleteMatching(ctx, parentKeys, emptied); err != nil {
			return err
		}
	}
	if len(others) == 0 {
		return nil
	}
	return to.DeleteSiblings(ctx, others)
}
