package importspan

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestSpanCoversEveryWrite writes events in descending order, with stalls before and during some writes.
func TestSpanCoversEveryWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const validFor = 15 * time.Second
		var last *gestav1.RecordImportRequest
		var until time.Time
		calls, stalls := 0, 0
		r := &Recorder{}
		r.Record = func(_ context.Context, q *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) {
			calls++
			last, until = q, time.Now().Add(validFor)
			return &gestav1.RecordImportResponse{ValidFor: durationpb.New(validFor)}, nil
		}
		random := rand.New(rand.NewPCG(testkit.Seed(), 0))
		original := time.Now()
		checkAndStall := func(err error) {
			if err != nil || last.GetSince().AsTime().After(original) || time.Until(until) < validFor/2 {
				t.Fatalf("got %v and the span %v until %v, want one that covers %v", err, last, until, original)
			}
			if random.IntN(50) == 0 {
				stalls++
				_ = retry.Sleep(t.Context(), time.Duration(random.IntN(40))*time.Second)
			}
		}
		for range 1000 {
			original = original.Add(-time.Hour)
			checkAndStall(r.BeforeWrite(t.Context(), original))
			checkAndStall(r.AfterWrite(t.Context(), original, Written))
		}
		if calls > stalls+12 {
			t.Errorf("got %d calls, want one for each of the %d stalls and each doubling", calls, stalls)
		}
		checkAndStall(r.BeforeWrite(t.Context(), original))
		r.Close(t.Context())
		if last.GetFinished() {
			t.Error("the span was finished while a write was in flight")
		}
	})
}
