package source

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// reasonNoPosition is the reason in the status of a database source that is connected, but whose start position is not
// committed. Until it is, a new feed would choose a later one.
const reasonNoPosition = "the start position is not stored yet, so new changes may be missed"

const (
	// captureTimeout limits awaitCapture, and captureInterval is how often it checks the status.
	captureTimeout  = 30 * time.Second
	captureInterval = 50 * time.Millisecond
)

// hasPosition reports whether the checkpoint of a database source determines where its next feed starts.
func (d document) hasPosition() bool { return d["at"] != nil && d["resume"] == nil }

// lastFailure returns the time of a source's latest upstream error on any shard.
func lastFailure(list *gestav1.ListSourcesResponse) time.Time {
	last := time.Unix(0, 0)
	for _, s := range list.GetSources() {
		if at := s.GetFailed().AsTime(); at.After(last) {
			last = at
		}
	}
	return last
}

// awaitCapture waits until a resumed source is certain to capture new changes, or has failed after the given time. It
// gives up ahead of the caller's deadline, because the resume has succeeded regardless.
func (s *Server) awaitCapture(ctx context.Context, name string, failedAt time.Time) {
	timeout := captureTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)*3/4)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	pending := func(one *gestav1.SourceStatus) bool { return one.GetState() != Running || one.GetReason() != "" }
	for ctx.Err() == nil {
		list := s.clusterStatus(ctx, name)
		if !slices.ContainsFunc(list.GetSources(), pending) || lastFailure(list).After(failedAt) {
			return
		}
		_ = retry.Sleep(ctx, captureInterval)
	}
}
