package entity

// Every view of a topic, on every node, reads the same states at about the same time. A read that finds an identical one
// in progress waits for it, and then finds the result in the foldCache. It still makes its own load, which detects a removal
// or a change of the migrations that the first read has missed.

// foldKey identifies the reads that have the same result.
type foldKey struct {
	foldCacheKey
	revision uint64
	follows  bool // such a read must not wait for one that yields to all commands
}

// joinOrLead makes a view's read wait for an identical one on handler b, and reports whether there is one. Otherwise, later
// reads wait for this one. This is decided once for each read, so no two wait for each other.
func (fr *foldRunner) joinOrLead(f *fold, b *binding) (joined bool) {
	usesCache := f.done == nil && !f.call.FromEvents && !f.call.Unverified && !b.stateless && !b.foldsOnce
	if !f.call.Background || !usesCache || f.sharedAs.binding != nil {
		return false
	}
	key := foldKey{foldCacheKey{b, f.call.Key}, f.revision, f.call.Follows}
	f.sharedAs = key
	if leader := fr.leaders[key]; leader != nil {
		leader.followers = append(leader.followers, f)
		return true
	}
	fr.leaders[key] = f
	return false
}

// resumeFollowers starts the reads that have waited for a finished one. They run concurrently.
func (fr *foldRunner) resumeFollowers(f *fold) {
	if fr.leaders[f.sharedAs] != f {
		return
	}
	delete(fr.leaders, f.sharedAs)
	for _, follower := range f.followers {
		fr.start(follower)
	}
}
