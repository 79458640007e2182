package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/source"
)

// gap returns a *source.GapError, which stops the source because changes may have been lost. A resync repairs it.
func gap(format string, args ...any) error {
	return &source.GapError{Message: fmt.Sprintf(format, args...), Resyncable: true}
}

// checkHistory returns an error unless the server has the checkpoint's history, at least up to the checkpoint's
// position.
func (s *server) checkHistory(ctx context.Context, replication session, p checkpoint) error {
	switch {
	case p.System != s.system:
		return gap("the database system identifier changed (now %s, was %s): the database was upgraded, restored or reinstalled", s.system, p.System)
	case s.timeline < p.Timeline:
		return stop("this server is on timeline %d, but the source has reached timeline %d: it is a former primary that is "+
			"still running. Use the address of the current primary", s.timeline, p.Timeline)
	case s.timeline == p.Timeline && s.end < p.At:
		return gap("the WAL ends at %s, before the source position %s: the database was restored from a backup", s.end, p.At)
	case s.timeline == p.Timeline:
		return nil
	}
	fork, err := forkOf(ctx, replication, p.Timeline, s.timeline)
	if err != nil {
		return err
	}
	if p.At > fork {
		return gap("a standby was promoted at %s, but changes up to %s were already captured: the promoted server does not have them", fork, p.At)
	}
	return nil
}

// forkOf returns the position at which a newer timeline branched off an older one.
func forkOf(ctx context.Context, replication session, older, newer uint32) (LSN, error) {
	all, err := replication.run(ctx, fmt.Sprintf("TIMELINE_HISTORY %d", newer))
	if err != nil {
		return 0, err
	}
	if len(all) != 1 || len(all[0]) < 2 {
		return 0, errors.New("the server returned no timeline history")
	}
	return forkIn(all[0][1], older)
}

// forkIn finds the branch point in a timeline history file. Each line has a timeline ID, the position at which it
// ended, and a reason.
func forkIn(history string, older uint32) (fork LSN, err error) {
	for line := range strings.Lines(history) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != strconv.FormatUint(uint64(older), 10) {
			continue
		}
		return fork, fork.UnmarshalText([]byte(fields[1]))
	}
	return 0, gap("the server's timeline does not descend from timeline %d, which the source was reading", older)
}
