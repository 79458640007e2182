package client

import (
	"errors"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/handling"
)

// Limits on the fields of a decision. Values are clamped to them, so that the server does not reject the decision.
const (
	maxDecisionText = 4 << 10
	minRetryDelay   = time.Millisecond
	maxRetryDelay   = time.Minute
)

// errorDecision converts an error from Decide to a decision.
func errorDecision(err error) handling.Decision {
	var rejection *Rejection
	var retry *Retry
	switch {
	case errors.As(err, &rejection):
		return rejected(rejection)
	case errors.As(err, &retry):
		return retryDecision(retry.After, retry.Message)
	}
	return failedDecision(err)
}

// rejected converts a Rejection to a decision, replacing invalid UTF-8.
func rejected(r *Rejection) handling.Decision {
	d := handling.Decision{Verdict: handling.Rejected, Code: strings.ToValidUTF8(r.Code, "?"), Message: truncateText(r.Message)}
	if len(r.Details) > 0 {
		d.Details = make(map[string]string, len(r.Details))
	}
	for name, value := range r.Details {
		d.Details[strings.ToValidUTF8(name, "?")] = strings.ToValidUTF8(value, "?")
	}
	return d
}

// retryDecision returns a decision that asks the server to retry the command after a delay.
func retryDecision(after time.Duration, message string) handling.Decision {
	return handling.Decision{Verdict: handling.Later, After: min(max(after, minRetryDelay), maxRetryDelay), Message: truncateText(message)}
}

// failedDecision returns a decision that reports err as a handler failure.
func failedDecision(err error) handling.Decision {
	return handling.Decision{Verdict: handling.Failed, Message: truncateText(err.Error())}
}

// truncateText returns s as valid UTF-8 of at most maxDecisionText bytes.
func truncateText(s string) string {
	if len(s) > maxDecisionText {
		s = s[:maxDecisionText]
	}
	return strings.ToValidUTF8(s, "?")
}
