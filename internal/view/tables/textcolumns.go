package tables

import "slices"

// A column without a type must be converted for a comparison with a key, which rules out some plans. That is unnecessary
// for a text column: one that has never held a number.
//
// In `orders.customer = customers.key`, a customer that is stored as the number 7 would not equal the key '7'.

// textColumns returns the indexes of the text columns. It never returns nil.
func (t *Table) textColumns() []int {
	columns := []int{}
	for i := range t.onlyText {
		if t.onlyText[i].Load() {
			columns = append(columns, i)
		}
	}
	return columns
}

// observeValues must be called for each row before it is written.
func (t *Table) observeValues(row []any) {
	for i, v := range row {
		switch v := v.(type) {
		case nil:
		case string:
			t.observeText(i, v)
		default:
			if t.onlyText[i].Load() {
				t.onlyText[i].Store(false)
			}
		}
	}
}

// loadTextColumns restores what textColumns has returned, if the table has been written.
func (t *Table) loadTextColumns() {
	if t.progress.TextColumns == nil {
		return
	}
	for i := range t.onlyText {
		t.onlyText[i].Store(slices.Contains(t.progress.TextColumns, i))
	}
}
