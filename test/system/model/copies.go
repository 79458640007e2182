package model

import "slices"

// The copies of the reviews.
const (
	Feed      = "feed"       // a derived topic with the same keys
	Archive   = "archive"    // a topic that is derived from Feed, with the same keys
	Digest    = "digest"     // a derived topic with other keys
	KeyTable  = "key-table"  // a SQLite table that is keyed by stream
	DataTable = "data-table" // a SQLite table that is keyed by event data
)

// DerivedTopics and Sinks list the copies of each kind.
var (
	DerivedTopics = []string{Archive, Feed, Digest}
	Sinks         = []string{KeyTable, DataTable}
)

// Copy is a derived topic or a sink. Retention and the deletion of its input topic do not affect it.
type Copy struct {
	// SameKey is set if tombstones reach the copy.
	SameKey bool
	Notes   []int
	// Position is the last step that the copy has processed.
	Position int
	// Created is the step that added the copy, or 0.
	Created int
	// SourceDeleted is the step that deleted the source of a derived topic, or 0.
	SourceDeleted int
}

// HasSource reports whether the source of a derived topic exists.
func (s *State) HasSource(name string) bool {
	return s.Copies[name] != nil && s.Copies[name].SourceDeleted == 0
}

// Sources returns the names of the existing sources.
func (s *State) Sources() []string {
	return slices.DeleteFunc(slices.Clone(DerivedTopics), func(name string) bool { return !s.HasSource(name) })
}

// AddArchive creates the source of Archive.
func (m *Model) AddArchive() { m.Copies[Archive] = &Copy{SameKey: true, Created: m.Step} }

// DeleteSource deletes a source, and keeps its topic.
func (m *Model) DeleteSource(name string) { m.Copies[name].SourceDeleted = m.Step }

// updateCopies delivers the new tombstones and events, unless the copies are paused.
func (m *Model) updateCopies() {
	if m.Lagging {
		return
	}
	for name, c := range m.Copies {
		if name != Archive && c.SourceDeleted == 0 {
			m.deliverReviews(c)
		}
	}
	if m.HasSource(Archive) {
		m.Copies[Archive].Notes = slices.Clone(m.Copies[Feed].Notes)
	}
}

func (m *Model) deliverReviews(c *Copy) {
	for key, stream := range m.Streams[Reviews] {
		if c.SameKey && stream.Deleted > c.Position {
			m.removeKey(c, key)
		}
		for _, e := range stream.Events {
			if e.Step > c.Position {
				c.Notes = append(c.Notes, e.Step)
			}
		}
	}
	c.Position = m.Step
}

func (m *Model) removeKey(c *Copy, key string) {
	c.Notes = slices.DeleteFunc(c.Notes, func(note int) bool { return m.Notes[note].Key == key })
}

func (m *Model) notesIn(c *Copy, key string) []int {
	return slices.DeleteFunc(slices.Clone(c.Notes), func(note int) bool { return m.Notes[note].Key != key })
}

// eraseFormerCopies erases a review's stream in the topics that have lost their source, if the inputs of all its events
// are still readable there.
func (m *Model) eraseFormerCopies(r *Request, key string) {
	inputs := notesOf(m.Events(Reviews, key))
	reached := true
	for _, name := range []string{Feed, Archive} {
		c := m.Copies[name]
		if c == nil {
			return
		}
		notes := m.notesIn(c, key)
		if c.SourceDeleted > 0 {
			r.FormerCopies = append(r.FormerCopies, key)
			if r.Step < m.Step || slices.ContainsFunc(slices.Concat(inputs, notes), m.IsUncertain) {
				m.markUncertain(key)
				return
			}
			reached = reached && !slices.ContainsFunc(notes, func(note int) bool { return !slices.Contains(inputs, note) })
			if reached {
				m.removeKey(c, key)
			}
		}
		inputs = notes
	}
}

// markUncertain records that a stream may have been erased in Feed and Archive. Without a source, that depends on the
// order in which a restore repeats the requests.
func (m *Model) markUncertain(key string) {
	for note, origin := range m.Notes {
		if origin.Key == key {
			m.Uncertain = append(m.Uncertain, note)
		}
	}
}

// IsUncertain reports whether Feed and Archive may lack a note that the model has.
func (s *State) IsUncertain(note int) bool { return slices.Contains(s.Uncertain, note) }

// RebuildSinks fills the tables again from the readable events.
func (m *Model) RebuildSinks() {
	for _, name := range Sinks {
		m.Copies[name] = &Copy{SameKey: m.Copies[name].SameKey}
	}
}

// Predates reports whether a place existed at the time of a request. A later one has its data from an earlier one.
func (s *State) Predates(place string, r Request) bool {
	return s.Copies[place] == nil || s.Copies[place].Created < r.Step
}

// MayName reports whether a complete receipt has a reason to name a topic or a copy.
func (m *Model) MayName(r *Receipt, place string) bool {
	mayHaveGap := func(topic string) bool {
		return slices.ContainsFunc(r.Allowed, func(w Warning) bool { return w.About == "topic "+topic })
	}
	c := m.Copies[place]
	switch {
	case c == nil:
		return mayHaveGap(place)
	case r.Request.Owner == "" && r.Request.Topic != Reviews:
		return m.hadUnknownOrigin(place, r.Changed)
	case place == KeyTable:
		return m.Lagging || m.MissedTombstones || r.Request.Note > 0 || mayHaveGap(Reviews)
	}
	return true
}

// hadUnknownOrigin reports whether no chain of sources led from the reviews to a copy at a step.
func (m *Model) hadUnknownOrigin(name string, step int) bool {
	deleted := m.Copies[name].SourceDeleted
	return 0 < deleted && deleted < step || name == Archive && m.hadUnknownOrigin(Feed, step)
}
