package shard

import "fmt"

// savedErasureCheck states that a replica's files contain no events of the erasures that were completed up to an offset.
// That is also true of any later generation of those files, regardless of which replica or release has written it.
type savedErasureCheck struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Recorded is the time of the log's newest event. Later events are unchecked, even if the log has been replaced by
	// a shorter copy and has reused the offsets.
	Recorded int64 `json:"recorded"`
	// FirstEntry is the start of the log. The check has not covered the trimmed segments.
	FirstEntry uint64 `json:"first_entry"`
	// Generations has the generation of each rewritten segment.
	Generations map[uint64]uint64 `json:"generations"`
}

func (k *maintainer) erasureCacheName() string { return fmt.Sprintf("erasures-%04d", k.s.o.Number) }

// loadErasureCheck resumes the saved check, unless the log has another history or an older file. It must be called
// before the maintainer starts.
func (k *maintainer) loadErasureCheck() {
	var saved savedErasureCheck
	if !k.s.o.Cache.Load(k.erasureCacheName(), &saved) {
		return
	}
	if saved.History != k.s.position(0).History || saved.FirstEntry > k.s.removed.load().Entry {
		return
	}
	for _, s := range k.s.disk.Log.Segments() {
		if s.Generation < saved.Generations[s.First] {
			return
		}
	}
	firstLater, err := k.s.ix.AtTime(saved.Recorded + 1)
	if err != nil {
		return
	}
	k.savedCheck = min(saved.Offset, firstLater-1)
	k.erasureCheck.upTo = k.savedCheck
}

// saveErasureCheck saves the progress of the check if it has passed further erasures.
func (k *maintainer) saveErasureCheck() {
	if k.s.o.Cache == nil {
		return
	}
	_, firstUnsaved, err := k.s.BackupLog().Erasures(k.savedCheck, 1)
	if err != nil || firstUnsaved == 0 { // the earlier progress remains valid
		return
	}
	if saved, ok := k.completedErasureCheck(); ok && saved.Offset >= firstUnsaved {
		k.s.o.Cache.Store(k.erasureCacheName(), saved)
		k.savedCheck = saved.Offset
	}
}

// completedErasureCheck returns the progress of the check. It returns false while a rewrite is pending, because only
// the check would schedule that again after a restart.
func (k *maintainer) completedErasureCheck() (savedErasureCheck, bool) {
	k.compactMu.Lock() // replace holds it until it has reset the check
	defer k.compactMu.Unlock()
	k.erasureCheck.mu.Lock()
	defer k.erasureCheck.mu.Unlock()
	l := k.s.removed.load()
	if len(l.erasing) > 0 {
		return savedErasureCheck{}, false
	}
	_, recorded := k.s.ix.Last()
	saved := savedErasureCheck{
		History: k.s.position(0).History, Offset: k.erasureCheck.upTo, Recorded: recorded,
		FirstEntry: l.Entry, Generations: map[uint64]uint64{},
	}
	for _, s := range k.s.disk.Log.Segments() {
		if s.Generation > 0 {
			saved.Generations[s.First] = s.Generation
		}
	}
	return saved, true
}
