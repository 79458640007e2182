package derived

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/source"
)

// TestCheckSamplesRecentEvents verifies that Check previews a mapping's results without writing anything.
func TestCheckSamplesRecentEvents(t *testing.T) {
	log := newMemLog(1, 2)
	notes := func(yaml string) []string {
		t.Helper()
		w := derive(t, log, yaml, 0, 1)
		w.mustOpen()
		notes, err := w.connector.(source.Checker).Check(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return notes
	}
	if chunks := notes(largeItems); chunks != nil {
		t.Errorf("without events: %q", chunks)
	}
	log.topic("orders", 1, 2)
	log.append(2, orderPlaced("1", `{"items": [{"sku": "a", "price": 60, "n": 1}, {"sku": "b", "price": 70, "n": 2}]}`))
	log.append(1, orderPlaced("2", `{"items": "none"}`))
	log.append(1, orderPlaced("3", `{}`))
	log.append(1, orderPlaced("4", `{"items": [{"sku": "ü", "price": 80, "n": "`+strings.Repeat("ü", maxExampleBytes)+`"}]}`))
	want := []string{
		`tested on the latest events (4): produces 3, such as made/ü ItemOrdered {"order":"4","n":"` + strings.Repeat("ü", 41) + `…`,
		`events that fail the mapping (1) produce an event of type gesta.refused, ` +
			`for example OrderPlaced at offset 1: events.split: the expression must return a list`,
		`events that lack a field used by where or split (1) are skipped, for example OrderPlaced at offset 2: ` +
			`events.split: the expression reads a field that the event does not have`,
	}
	if diff := cmp.Diff(want, notes(largeItems)); diff != "" {
		t.Error(diff)
	}
	log.append(1, orderPlaced("5", `{"total": "much"}`))
	failed := strings.Join(notes("topic: made\nevents: {topic: orders, where: int(data.total) > 5}\n"), "\n")
	if !strings.Contains(failed, "fail the mapping") || failed != sensitive.Redact(failed) {
		t.Errorf("notes about a failed expression: %q", failed)
	}
}

// TestItemRequiresSplit verifies the error for an expression that reads item without events.split.
func TestItemRequiresSplit(t *testing.T) {
	w := derive(t, newMemLog(1), "topic: made\nevents: {topic: orders, data: item.price}\n", 0, 1)
	if err := w.open(); err == nil || !strings.Contains(err.Error(), "only when events.split is set") {
		t.Error(err)
	}
}
