package entity

import (
	"slices"
	"time"
)

// Every node to which a process is attached sees its crash, but knows only the requests that it sent itself. The nodes
// therefore report the crashes in which they lost requests. A process was idle only if no node lost one, and a request
// was the only candidate only if no other node had one.

// crashReportWait is how long a node that lost no request waits for the reports of the others. It is less than
// settleTime, so that the crash can still prevent a quarantine.
const crashReportWait = settleTime / 2

// sharedCrash is a crash in a Report.
type sharedCrash struct {
	Process uint64 `json:"process"`            // the ID of its primary attachment
	OnTrial bool   `json:"on_trial,omitempty"` // a lost request was on trial
}

// partialCrash is this node's view of the crash of a process with several attachments.
type partialCrash struct {
	sharedCrash
	crash
}

// reportedCrashes returns the crashes for this node's report.
func (m *crashMonitor) reportedCrashes() (shared []sharedCrash) {
	for _, c := range m.partial {
		if len(c.candidates) > 0 {
			shared = append(shared, c.sharedCrash)
		}
	}
	return shared
}

// reconcileCrashes compares the recent crashes with the reports of the other nodes.
func (m *crashMonitor) reconcileCrashes() {
	var kept []partialCrash
	for _, c := range m.partial {
		idle := len(c.candidates) == 0
		contested := m.hasRemoteCandidate(c.sharedCrash)
		age := m.now.Sub(c.at)
		if contested && len(c.candidates) == 1 {
			m.withdrawStrike(&c.candidates[0], c.at)
		}
		switch {
		case idle && contested: // the other node counts it
		case idle && age >= crashReportWait:
			m.add(&c.crash)
		case age >= noiseWindow:
			m.reportOutdated.Store(true)
		default:
			kept = append(kept, c)
		}
	}
	m.partial = kept
}

// hasRemoteCandidate reports whether another node lost a request in the same crash that is at least as suspect as those
// of this node.
func (m *crashMonitor) hasRemoteCandidate(own sharedCrash) bool {
	competes := func(other sharedCrash) bool { return other.Process == own.Process && (other.OnTrial || !own.OnTrial) }
	return slices.ContainsFunc(m.directory.peers, func(p Peer) bool {
		return p.Report != nil && slices.ContainsFunc(p.Report.Crashes, competes)
	})
}

// withdrawStrike deletes the strike that a candidate and its groups received at the given time, if any.
func (t *crashTracker) withdrawStrike(c *candidate, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, subject := range []crashSubject{c.entity, c.nameSubject()} {
		r := t.records[subject]
		if r == nil {
			continue
		}
		for _, e := range []*evidence{&r.evidence, r.requests[c.digest]} {
			if e != nil && slices.ContainsFunc(e.strikes, at.Equal) {
				t.noteRemoval(e)
				e.strikes = slices.DeleteFunc(e.strikes, at.Equal)
			}
		}
	}
}
