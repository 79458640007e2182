package runner

import (
	"runtime"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestStatusDuringReplacement checks that every lane is listed throughout its replacement. It uses the real scheduler,
// because a lane could be missing for less than an instant of virtual time.
func TestStatusDuringReplacement(t *testing.T) {
	const lanes = 8
	d, spec := &fakeResources{}, `{"lanes":8,`+subscriptiontest.WebhookSpec[1:]
	d.set(subscriptionResource("mails", 1, false, spec))
	m := startSubscriptions(t, d, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{})
	for len(m.localLanes("mails", nil)) < lanes {
		runtime.Gosched()
	}
	for i := range 100 {
		paused := i%2 == 0
		d.set(subscriptionResource("mails", 1, paused, spec))
		for replaced := false; !replaced; runtime.Gosched() {
			all := m.localLanes("mails", nil)
			if len(all) != lanes {
				t.Fatalf("round %d: %d of %d lanes are listed", i, len(all), lanes)
			}
			replaced = all[0].sub.paused == paused
		}
	}
}
