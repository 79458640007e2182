package client

import "testing"

// An unknown outcome of the first attempt persists, unless the second attempt is rejected definitively.
func TestFinalErrorKeepsUnknownOutcome(t *testing.T) {
	for _, c := range []struct{ first, second, want Code }{
		{CodeUnknownOutcome, CodeNoSpace, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeForbidden, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeUnsupported, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeBusy, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeConflict, CodeUnknownOutcome}, // the first attempt may still meet the expectation
		{CodeUnknownOutcome, CodeRejected, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeNotFound, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeInvalid, CodeInvalid},
		{CodeBusy, CodeNoSpace, CodeNoSpace},
		{CodeNoLeader, CodeForbidden, CodeForbidden},
	} {
		var tried attempts
		tried.failed(&Error{Code: c.first, Message: "first"})
		last := &Error{Code: c.second, Message: "second"}
		tried.failed(last)
		if got := tried.finalError(last); got.Code != c.want {
			t.Errorf("%s, then %s: %s, want %s", c.first, c.second, got.Code, c.want)
		}
		if got := tried.finalError(last.with("lasting", "true")); c.second == CodeConflict && got.Code != CodeConflict {
			t.Errorf("%s, then a permanent conflict: %s", c.first, got.Code)
		}
	}
}
