package rowmap

import (
	"cmp"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// presence records whether the fields that an expression reads have existed.
type presence int

const (
	notEvaluated presence = iota
	alwaysMissing
	present
)

// Observations holds what mapping events has revealed about the data.
type Observations struct {
	// Fields is parallel to the plan's expressions.
	Fields []presence `json:"fields"`
	// Unmatched counts the events that were skipped because where failed.
	Unmatched uint64 `json:"unmatched"`
	// HasUnknownVersion is set once an event has exceeded the view's event_versions.
	HasUnknownVersion bool `json:"unknown_version,omitempty"`
	StateOrigins
}

// Add includes the observations of another batch.
func (o *Observations) Add(more *Observations) {
	for i, p := range more.Fields {
		if i == len(o.Fields) {
			o.Fields = append(o.Fields, p)
		}
		o.Fields[i] = max(o.Fields[i], p)
	}
	o.Unmatched += more.Unmatched
	o.HasUnknownVersion = o.HasUnknownVersion || more.HasUnknownVersion
	o.Merge(&more.StateOrigins)
}

// StateOrigins records where a table's states have come from.
type StateOrigins struct {
	// Versions lists the versions of the states, in the order of their first use.
	Versions []uint32 `json:"state_versions,omitempty"`
	// Misdeclared is Deployment.Profiles from when a handler first returned a version that it does not declare, or 0.
	// Versions has the declared one, because another build with the same handlers would get the same states.
	Misdeclared uint64 `json:"misdeclared,omitempty"`

	// The remaining fields describe a build from the events. StaleSnapshots is set if a fold has contradicted a snapshot.
	StaleSnapshots bool `json:"stale_snapshots,omitempty"`
	// ConvertedSnapshots is set instead if the contradiction comes from old_states, which is not a problem.
	ConvertedSnapshots bool `json:"converted_snapshots,omitempty"`
	// LackedHandler is set if a snapshot was used because no handler was attached, and LackedHistory if one was used
	// because the handler could not fold the events.
	LackedHandler bool `json:"lacked_handler,omitempty"`
	LackedHistory bool `json:"lacked_history,omitempty"`
}

// SnapshotsDiffer reports whether snapshots would yield other rows than the events.
func (o *StateOrigins) SnapshotsDiffer() bool { return o.StaleSnapshots || o.ConvertedSnapshots }

// AddVersion records that a state of a version has been used.
func (o *StateOrigins) AddVersion(version uint32) {
	if slices.Contains(o.Versions, version) {
		return
	}
	o.Versions = append(slices.Clip(o.Versions), version) // copies of the progress share the slice
}

// Merge includes the origins of further states.
func (o *StateOrigins) Merge(more *StateOrigins) {
	for _, version := range more.Versions {
		o.AddVersion(version)
	}
	o.Misdeclared = cmp.Or(o.Misdeclared, more.Misdeclared)
	o.StaleSnapshots = o.StaleSnapshots || more.StaleSnapshots
	o.ConvertedSnapshots = o.ConvertedSnapshots || more.ConvertedSnapshots
	o.LackedHandler = o.LackedHandler || more.LackedHandler
	o.LackedHistory = o.LackedHistory || more.LackedHistory
}

// MissingFields returns the expressions that have been evaluated, and have never found a field that they read.
func (p *Plan) MissingFields(o *Observations) (missing []*filter.Value) {
	for i, x := range p.expressions {
		if i < len(o.Fields) && o.Fields[i] == alwaysMissing {
			missing = append(missing, x.Value)
		}
	}
	return missing
}
