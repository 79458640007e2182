package entity

import (
	"runtime"
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// submitters is a pool of goroutines that pass commits to the log, each for a subset of the entities. The log looks up
// stream heads and IDs while it accepts a commit, and that must not block the dispatcher's loop, which all entities
// share.
type submitters []*submitter

// submitter has a goroutine that submits commits in the order in which they were added.
type submitter struct {
	log  Log
	done func(*event.Call)

	mu      sync.Mutex
	commits []*event.Call // guarded by mu
	spare   []*event.Call // an emptied slice that run reuses
	wake    chan struct{}
}

// maxSubmitters limits the submitters of a dispatcher. That many perform lookups faster than a shard can commit.
const maxSubmitters = 4

// defaultSubmitters returns one submitter per two CPUs, since storing a commit takes at least as long as its lookups.
func defaultSubmitters() int { return min(max(runtime.GOMAXPROCS(0)/2, 1), maxSubmitters) }

// newSubmitters returns n submitters, which are not running yet. The log calls done with the outcome of each commit.
func newSubmitters(n int, log Log, done func(*event.Call)) submitters {
	s := make(submitters, n)
	for i := range s {
		s[i] = &submitter{log: log, done: done, wake: make(chan struct{}, 1)}
	}
	return s
}

// add queues the commits of a Step. All commits of an entity go to the same submitter, which preserves their order.
// Transactions go to the first, and so do an entity's commits for as long as they build on a transaction.
func (s submitters) add(commits []*event.Call) {
	if len(s) == 1 {
		s[0].add(commits...)
		return
	}
	parts := make([][]*event.Call, len(s))
	for _, c := range commits {
		i := uint64(0)
		if w, ok := c.User.(*write); ok {
			i = w.submitter % uint64(len(s))
		}
		parts[i] = append(parts[i], c)
	}
	for i, part := range parts {
		s[i].add(part...)
	}
}

// add queues commits and wakes the submitter's goroutine.
func (s *submitter) add(commits ...*event.Call) {
	if len(commits) == 0 {
		return
	}
	s.mu.Lock()
	s.commits = append(s.commits, commits...)
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// run submits commits until the dispatcher stops. It drops the remaining ones, whose callers get unknown_outcome from
// the dispatcher.
func (s *submitter) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-s.wake:
		}
		if commits := s.take(); len(commits) > 0 {
			s.log.Submit(commits, s.done)
			clear(commits)
			s.spare = commits[:0]
		}
	}
}

// take removes and returns the queued commits.
func (s *submitter) take() []*event.Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	commits := s.commits
	s.commits, s.spare = s.spare, nil
	return commits
}
