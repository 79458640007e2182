package model

import "slices"

// ImportedEmail is the address of the customers whose registration is imported from another store.
const ImportedEmail = "c@example.com"

// Coverage is what a query of the customers must say about the time after a step.
type Coverage int

// The values of Coverage.
const (
	Covered   Coverage = iota // it must not warn
	Uncovered                 // it must warn
	// MaybeCovered allows the warning. A restore knows only the time of a shard's last event, which can precede the point.
	MaybeCovered
)

// addIdleSteps extends Idle after the state of a point has been restored.
func (s *State) addIdleSteps(p Point) {
	for _, step := range s.Past {
		if step >= s.LastCustomerWrite {
			s.Idle = append(s.Idle, step)
		}
	}
	s.Idle = append(s.Idle, p.Step)
}

// CoverageAt returns the coverage of the time after a step.
func (m *Model) CoverageAt(step int) Coverage {
	mayHaveChangedShard := m.Backup.Timeline > 0 && len(m.CustomersAt(step)) == 0 // the topic may have been recreated
	switch {
	case slices.Contains(m.Imports, step+1):
		return Uncovered
	case slices.Contains(m.Idle, step):
		return MaybeCovered
	case !slices.Contains(m.Past, step):
		return Uncovered
	case mayHaveChangedShard:
		return MaybeCovered
	}
	return Covered
}
