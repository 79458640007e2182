package retention

import (
	"context"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
)

// Reapply erases streams and events without delay, and returns once readers no longer receive them. A second call with
// the same id erases nothing more. Streams of one topic are erased together if they are adjacent in all.
func (s *Erasures) Reapply(ctx context.Context, id string, all []datadir.UndoneErasure) error {
	ctx = event.WithCaller(ctx, event.Caller{Subject: event.ServerSubject, Via: event.ViaRestore})
	for len(all) > 0 {
		first, n := all[0], 1
		q := &gestav1.EraseRequest{Topic: first.Topic, Keys: []string{first.Key}, Now: true, Id: id}
		if first.Event != "" {
			q.EventIds = []string{first.Event}
		}
		for ; first.Event == "" && n < min(len(all), maxErasuresPerCall) && all[n].Topic == first.Topic && all[n].Event == ""; n++ {
			q.Keys = append(q.Keys, all[n].Key)
		}
		if err := s.eraseUntilHidden(ctx, q); err != nil {
			return err
		}
		all = all[n:]
	}
	return nil
}

// eraseUntilHidden repeats a request until its events are hidden from readers. A topic that does not exist has nothing
// to erase.
func (s *Erasures) eraseUntilHidden(ctx context.Context, q *gestav1.EraseRequest) error {
	for {
		a, err := s.Erase(ctx, q)
		if errs.CodeOf(err) == errs.Conflict {
			a, err = s.acceptingAnySnapshot().Erase(ctx, q)
		}
		switch errs.CodeOf(err) {
		case "":
			if !slices.ContainsFunc(a.GetErasures(), func(e *gestav1.Erasure) bool { return e.GetState() == StateRequested }) {
				return nil
			}
		case errs.NotFound:
			return nil
		case errs.Busy, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
		default:
			return err
		}
		if err := retry.Sleep(ctx, leaderRetryInterval); err != nil {
			return err
		}
	}
}

// acceptingAnySnapshot returns a service for which any later snapshot covers an entity's event. No handler can be
// attached yet to report which snapshots it reads.
func (s *Erasures) acceptingAnySnapshot() *Erasures {
	o := s.o
	o.Topic = func(ctx context.Context, name string) (TopicInfo, error) {
		info, err := s.o.Topic(ctx, name)
		info.Reads = &event.SnapshotSelector{All: true}
		return info, err
	}
	return NewErasures(s.r, o)
}
