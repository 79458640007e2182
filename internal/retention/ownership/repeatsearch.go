package ownership

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
)

// A repetition makes maxRepeatAttempts attempts at an operation whose failure is temporary.
const (
	maxRepeatAttempts   = 50
	repeatRetryInterval = 100 * time.Millisecond
)

// repeatedSearch is the search of one request in one topic after a restore.
type repeatedSearch struct {
	search
	owner string
	// ended is when the original search finished, or zero. Later events do not match, because the owner has returned.
	ended time.Time
	// lastOffsets excludes the events that release 0.5 has accepted since the restore. It may be nil.
	lastOffsets map[uint32]uint64
	targets     map[target]bool
	// keyReused is set if the stream whose key is the owner's ID has a later event.
	keyReused bool
}

func searchesOf(requests []datadir.UndoneOwner) (all []*repeatedSearch) {
	for _, request := range requests {
		for _, t := range request.Topics {
			q := &repeatedSearch{owner: request.Owner, ended: request.Ended, targets: map[target]bool{}}
			q.lastOffsets = request.LastOffsets
			q.OwnedTopic = resource.OwnedTopic{Topic: t.Topic, TagPrefix: t.TagPrefix}
			for _, expression := range t.Owners {
				q.Owners = append(q.Owners, resource.Expression(expression))
			}
			all = append(all, q)
		}
	}
	return all
}

// groupSearches returns the groups of searches that can share a scan.
func groupSearches(all []*repetition) map[string][]*repeatedSearch {
	groups := map[string][]*repeatedSearch{}
	for _, one := range all {
		for _, q := range one.searches {
			name := fmt.Sprintf("%q", q.OwnedTopic)
			if usesIndex := q.isLookup() || len(q.Owners) == 0; usesIndex {
				name += q.owner
			}
			groups[name] = append(groups[name], q)
		}
	}
	return groups
}

// runShared completes a group of searches. It records a failure in each of them.
func (s *Service) runShared(ctx context.Context, group []*repeatedSearch) {
	shared := group[0].search
	err := retryBriefly(ctx, func() error { return s.scanShared(ctx, &shared, group) })
	if err != nil {
		shared.Unchecked = fmt.Sprintf("those that the search did not reach after a restore: %v", err)
	}
	for _, q := range group {
		q.search = shared
	}
}

// scanShared advances a search to the end of its topic, and adds the targets to the members of the group.
func (s *Service) scanShared(ctx context.Context, shared *search, group []*repeatedSearch) error {
	if err := s.Meta.Refresh(ctx); err != nil { // the search needs the current migrations
		return err
	}
	byOwner := map[string][]*repeatedSearch{}
	for _, q := range group {
		byOwner[q.owner] = append(byOwner[q.owner], q)
	}
	selects := func(owners []string, v *eventwire.View) (selected bool, _ error) {
		for _, owner := range owners {
			for _, q := range byOwner[owner] {
				selected = q.add(s.Router.ShardOf([]byte(q.Topic), v.Key), v) || selected
			}
		}
		return selected, nil
	}
	err := errPaused
	for errors.Is(err, errPaused) {
		err = s.scan(ctx, group[0].owner, shared, selects)
	}
	for _, q := range group {
		if err == nil && !q.keyReused {
			err = s.findByKey(ctx, q.owner, shared, func(t target) error {
				q.targets[t] = true
				return nil
			})
		}
	}
	return err
}

// add examines an event of the owner, and reports whether the request covers it.
func (q *repeatedSearch) add(shard uint32, v *eventwire.View) bool {
	followsRestore := q.lastOffsets != nil && v.Offset > q.lastOffsets[shard]
	if !q.ended.IsZero() && v.Recorded > q.ended.UnixNano() || followsRestore {
		q.keyReused = q.keyReused || string(v.Key) == q.owner
		return false
	}
	q.targets[targetOf(v)] = true
	return true
}

// batchesOf divides the targets of a search into batches with the same limits as those of collect.
func (s *Service) batchesOf(q *repeatedSearch) (all []*batch) {
	byName := func(a, b target) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Event, b.Event)) }
	var last *batch
	room := 0
	for _, t := range slices.SortedFunc(maps.Keys(q.targets), byName) {
		if last == nil || len(last.Targets) == maxBatchTargets || room < 0 {
			last = &batch{ID: rand.Text(), Topic: q.Topic}
			all = append(all, last)
			room = s.Limits.CommitBytes / 16
		}
		last.Targets = append(last.Targets, t)
		room -= t.size()
	}
	return all
}

// retryBriefly runs an operation, and repeats it a limited number of times after temporary failures.
func retryBriefly(ctx context.Context, operation func() error) (err error) {
	for range maxRepeatAttempts {
		err = errs.Guard(operation)
		if !retention.IsTemporary(err) || retry.Sleep(ctx, repeatRetryInterval) != nil {
			break
		}
	}
	return err
}
