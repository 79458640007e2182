package client

import "testing"

// TestVerdictKeepsDoubt ends calls of two attempts: what the first left open stays open, unless the server then judged the ids.
func TestVerdictKeepsDoubt(t *testing.T) {
	for _, c := range []struct{ first, second, want Code }{
		{CodeUnknownOutcome, CodeNoSpace, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeForbidden, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeUnsupported, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeBusy, CodeUnknownOutcome},
		{CodeUnknownOutcome, CodeConflict, CodeUnknownOutcome}, // it may hold when the first attempt arrives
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
			t.Errorf("%s, then a conflict for ever: %s", c.first, got.Code)
		}
	}
}
