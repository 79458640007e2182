package runner

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestStrictOrderBatches checks that a webhook receives full batches in strict order, one at a time.
func TestStrictOrderBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &batchLimitSink{limit: 20}
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders","order":"strict","to":{"http":{"url":"http://mail.example","batch":20}}}`))
		for i := range 50 {
			log.Add("orders", fmt.Sprint(i), "Paid", 1)
		}
		startSubscriptions(t, d, log, sink)
		<-time.After(time.Minute)
		sink.mu.Lock()
		defer sink.mu.Unlock()
		if !slices.Equal(sink.sizes, []int{20, 20, 10}) || slices.Max(widths(sink.maxInFlight)) != 1 {
			t.Errorf("batch sizes %v, concurrent requests %v", sink.sizes, widths(sink.maxInFlight))
		}
	})
}
