package writeside

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRetries covers calls that do not succeed on the first attempt. The last result in each case repeats forever.
func TestRetries(t *testing.T) {
	state, err := codec.EncodeState(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	no := func(code errs.Code) error { return errs.New(code, "%s", code) }
	stopping := errs.New(errs.Unavailable, "stops").With("reason", "draining")
	for name, c := range map[string]struct {
		tries  []error // nil means success
		id     string
		within time.Duration
		want   codes.Code
		calls  int // 0 means any number
	}{
		"no leader for a while":               {tries: []error{no(errs.NoLeader), no(errs.Unavailable), nil}, calls: 3},
		"no leader":                           {tries: []error{no(errs.NoLeader)}, within: 120 * time.Millisecond, want: codes.Internal},
		"a node that stops":                   {tries: []error{stopping}, want: codes.Unavailable, calls: 1},
		"busy":                                {tries: []error{no(errs.Busy)}, want: codes.Internal, calls: 1},
		"unknown without an id":               {tries: []error{no(errs.UnknownOutcome)}, want: codes.DeadlineExceeded, calls: 1},
		"unknown, and it was":                 {tries: []error{no(errs.UnknownOutcome), nil}, id: "1", calls: 2},
		"unknown, then no leader":             {tries: []error{no(errs.UnknownOutcome), no(errs.NoLeader)}, id: "1", within: 120 * time.Millisecond, want: codes.DeadlineExceeded},
		"unknown, and refused when it is new": {tries: []error{no(errs.UnknownOutcome), no(errs.Busy)}, id: "1", want: codes.DeadlineExceeded, calls: 2},
	} {
		if c.within == 0 {
			c.within = testkit.Timeout
		}
		w, calls := &WriteSide{settings: &chiefofstate.Settings{CommandTimeout: c.within}}, 0
		_, err := w.withRetry(testcluster.Context(t), "e", func(time.Time) (entity.Outcome, string, error) {
			calls++
			return entity.Outcome{State: state}, c.id, c.tries[min(calls, len(c.tries))-1]
		})
		if status.Code(err) != c.want || c.calls > 0 && calls != c.calls {
			t.Errorf("%s: after %d calls: %v", name, calls, err)
		}
	}
}
