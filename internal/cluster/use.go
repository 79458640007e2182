package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// useTimeout bounds how long a shard's appends wait for a topic to be marked: a few times what a change of the meta group takes.
	useTimeout = 500 * time.Millisecond
	// useAgain is how long topics are not tried to be marked after that failed: appends to other topics shall not wait for each of them.
	useAgain = time.Second
)

// useTopics has topics marked before their first events are written to a shard that is led here; see meta.UseTopics. A failure says that
// nothing was written: no_leader when the meta group does not answer.
func (h *Host) useTopics(names []string) error {
	if failed := h.unmarked.Load(); failed != 0 && h.o.Clock.Now().UnixNano()-failed < int64(useAgain) {
		return errNotMarked(errs.New(errs.Unavailable, "a recent attempt failed"))
	}
	slices.Sort(names)
	ctx, cancel := context.WithTimeout(h.context, useTimeout)
	defer cancel()
	err := h.meta.UseTopics(ctx, slices.Compact(names))
	if err == nil || errs.CodeOf(err) == errs.Unavailable && errs.As(err).Details["topic"] != "" {
		return err
	}
	h.unmarked.Store(h.o.Clock.Now().UnixNano())
	return errNotMarked(err)
}

func errNotMarked(why error) error {
	return errs.New(errs.NoLeader, "cannot confirm with the meta group that the topic exists, which its first event requires; nothing was written, retry (%w)", why)
}
