package coverage

import "slices"

// UnrecordedTakeover is the reason that CheckTakeovers reports. No record has it.
const UnrecordedTakeover Reason = "unrecorded_takeover"

// Takeover is the definition with which a table's source has replaced one of another name.
type Takeover struct {
	Source string `json:"source"`
	Offset uint64 `json:"offset"`
	// Time is the definition's recorded time, in Unix nanoseconds.
	Time int64 `json:"time"`
}

// CheckTakeovers returns a finding if a takeover up to p.Offset has no record, and no snapshot has followed it by that
// point. Call CheckCapture first, which reports a snapshot that is still running there.
//
// Suppose that source shop is replaced by shop2, and row 7 is deleted in between. The snapshot of shop2 writes all other
// rows again, but row 7 remains. Each recorded snapshot reports such rows as ForeignRows. Release 0.5 recorded nothing,
// so it is unknown whether they exist until the next resync.
func (x *Index) CheckTakeovers(topic string, takeovers []Takeover, p Point) *Uncovered {
	for _, o := range takeovers {
		if o.Offset <= p.Offset && !x.isRecorded(topic, o) && !x.hasSnapshotBetween(topic, o, p) {
			return &Uncovered{Span: Span{Reason: UnrecordedTakeover}}
		}
	}
	return nil
}

// isRecorded reports whether a takeover's source already recorded the topic's spans then.
func (x *Index) isRecorded(topic string, o Takeover) bool {
	isNamed := func(s stream) bool { return s.Source == o.Source }
	// If shop2 has been renamed since, its record has only the new name.
	isRenamed := !x.hasCapture(topic, isNamed)
	return x.hasCapture(topic, func(s stream) bool { return (isNamed(s) || isRenamed) && s.Since <= o.Time })
}

// hasSnapshotBetween reports whether a recorded snapshot has ended after a takeover, and began by a point.
func (x *Index) hasSnapshotBetween(topic string, o Takeover, p Point) bool {
	// The present is checked against the newest record, in which later spans can have displaced that of the snapshot.
	if p.Present && x.ResyncedAfter(topic, o.Offset) {
		return true
	}
	isBetween := func(s Span) bool {
		readsAllRows := s.Reason == Snapshot || s.Reason == Gap
		return readsAllRows && s.Until > o.Time && (p.Present || s.From <= nanoseconds(p.Time))
	}
	return x.hasCapture(topic, func(s stream) bool {
		return slices.ContainsFunc(s.Spans, isBetween) || slices.ContainsFunc(s.earlier, isBetween)
	})
}
