package tables

import "github.com/gesta-db/gesta/internal/view/sqlite"

// observeText records the notation of a column's text.
func (t *Table) observeText(column int, text string) {
	if t.Plan.IsUntyped(column) {
		t.heldText[column].Or(uint32(sqlite.NotationOf(text)))
	}
}

// textNotations returns the value of progress.TextNotations.
func (t *Table) textNotations() []sqlite.Notations {
	all := make([]sqlite.Notations, len(t.heldText))
	for i := range all {
		all[i] = sqlite.Notations(t.heldText[i].Load())
	}
	return all
}

// loadTextNotations restores what textNotations has returned.
func (t *Table) loadTextNotations() {
	for i, held := range t.progress.TextNotations {
		t.heldText[i].Store(uint32(held))
	}
}
