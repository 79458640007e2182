package cluster

// Listener receives notifications from a host. Any field may be nil, and no callback may block. Group 0 is the meta
// group.
type Listener struct {
	// Elected reports by how many terms a local group has advanced; each term is one election. It is called once with 0
	// when a group is first seen.
	Elected func(group uint32, terms uint64)
	// Repaired reports that a corrupt segment was replaced with another replica's copy. OnCorruption reports corruption
	// that the scrubber found and could not repair.
	Repaired, OnCorruption func(shard uint32)
	// Poisoned reports a failed write or sync of the meta group's log. Shards have their own listeners.
	Poisoned func(error)
}

// elected calls Elected if it is set. l may be nil.
func (l *Listener) elected(group uint32, terms uint64) {
	if l != nil && l.Elected != nil {
		l.Elected(group, terms)
	}
}

// repaired calls Repaired if it is set. l may be nil.
func (l *Listener) repaired(shard uint32) {
	if l != nil && l.Repaired != nil {
		l.Repaired(shard)
	}
}

// corrupted calls OnCorruption if it is set. l may be nil.
func (l *Listener) corrupted(shard uint32) {
	if l != nil && l.OnCorruption != nil {
		l.OnCorruption(shard)
	}
}

// poisoned calls Poisoned if it is set. l may be nil.
func (l *Listener) poisoned(err error) {
	if l != nil && l.Poisoned != nil {
		l.Poisoned(err)
	}
}
