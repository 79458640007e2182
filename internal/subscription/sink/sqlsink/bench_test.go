package sqlsink

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// BenchmarkChanges maps and merges a batch of 1,000 events.
func BenchmarkChanges(b *testing.B) {
	p := compile(b, `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid_at": "recorded"}, "delete": "type == \"Gone\""}`)
	var events []subscription.Event
	for i := range 1000 {
		events = append(events, eventAt(b, uint64(i+1), "Placed", fmt.Sprint("order-", i%900), fmt.Sprintf(`{"customer": "c-1", "total": %d.50, "items": [{"sku": "a", "n": 1}]}`, i)))
	}
	b.ReportAllocs()
	for b.Loop() {
		changes(b, p, nil, events...)
	}
}
