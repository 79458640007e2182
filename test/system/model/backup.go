package model

import (
	"maps"
	"slices"
)

// Backup is the expected content of the backup.
type Backup struct {
	// Points lists the restore points, oldest first.
	Points []Point
	// Timeline counts the restores. HasOldTimelines is set until the earlier timelines are deleted.
	Timeline        int
	HasOldTimelines bool
	// PausedAt is the step that paused the backup, or 0 while it runs.
	PausedAt int
	// MayHaveGap is set once the timeline has been paused, because files are then rewritten before they are uploaded.
	MayHaveGap bool
	// Restored is the point that was last restored.
	Restored Point
}

// Point is a restore point.
type Point struct {
	Step, Timeline int
	State          State
}

// Has reports whether the backup receives what a step has written.
func (b *Backup) Has(step int) bool { return b.PausedAt == 0 || step < b.PausedAt }

// PauseBackup stops the uploads.
func (m *Model) PauseBackup() {
	m.Backup.PausedAt = m.Step
	m.Backup.MayHaveGap = true
}

// CreatePoint creates a restore point.
func (m *Model) CreatePoint() {
	m.Backup.Points = append(m.Backup.Points, Point{Step: m.Step, Timeline: m.Backup.Timeline, State: deepCopy(m.State)})
}

// DeleteOldTimelines deletes the restore points of the earlier timelines, but not their erasure requests.
func (m *Model) DeleteOldTimelines() {
	m.Backup.Points = slices.DeleteFunc(m.Backup.Points, func(p Point) bool { return p.Timeline != m.Backup.Timeline })
	m.Backup.HasOldTimelines = false
}

// Restore returns to a point, and repeats the later erasure requests that the backup has, and nothing else. The operator
// then resumes everything and rebuilds the sinks.
func (m *Model) Restore(p Point) {
	m.State = deepCopy(p.State)
	m.addIdleSteps(p)
	m.Requests = slices.DeleteFunc(m.Requests, func(r *Request) bool { return !m.Backup.Has(r.Step) })
	m.Backup = Backup{Points: m.Backup.Points, Timeline: m.Backup.Timeline + 1, HasOldTimelines: true, Restored: p}
	for _, topic := range Topics {
		m.Losses[topic] = CertainLoss
	}
	for _, receipt := range m.Receipts {
		receipt.Changed = m.Step
	}
	for _, r := range m.Requests {
		if r.Step > p.Step {
			m.execute(r, true)
		}
	}
	maps.DeleteFunc(m.Receipts, func(_ string, receipt *Receipt) bool { // the erasure of a stream includes its events
		r := receipt.Request
		return r.Note > 0 && r.Step > p.Step && m.Streams[r.Topic][r.Key].Deleted == m.Step
	})
	m.Lagging = false
	m.RebuildsViews = true
	m.RebuildSinks()
}

// ReadableNotes returns the notes in the readable events of the application's topics.
func (s *State) ReadableNotes() (notes []int) {
	for _, streams := range s.Streams {
		for _, stream := range streams {
			notes = append(notes, notesOf(stream.Events)...)
		}
	}
	return notes
}

func notesOf(events []Event) (notes []int) {
	for _, e := range events {
		if e.HasNote() {
			notes = append(notes, e.Step)
		}
	}
	return notes
}
