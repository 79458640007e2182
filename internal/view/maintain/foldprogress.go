package maintain

// maxWastedAttempts is the number of consecutive attempts that may receive states and then fail, before states no longer
// count as progress. If the handler hangs on one entity of a commit, each retry receives the states of the others again,
// and the table would never be reported as stalled.
const maxWastedAttempts = 2

// foldProgress records which of a runner's attempts have received states since the last one that succeeded.
type foldProgress struct {
	hasStates bool // the current attempt has
	wasted    int  // the failed attempts that have
}

// fail records the failure of the current attempt.
func (p *foldProgress) fail() {
	if p.hasStates {
		p.wasted++
	}
	p.hasStates = false
}

// reportState records that a handler has answered for one state of a batch. A table whose 512 states take 0.25 s each
// commits nothing for two minutes, but is not stalled.
func (r *runner) reportState(m member) {
	if r.shared || r.folds.wasted >= maxWastedAttempts {
		return
	}
	l := m.lane.Lane
	if !r.folds.hasStates { // the previous attempt may have failed before the handler attached
		r.o.Tables.ReportAttempt(l, nil)
	}
	r.folds.hasStates = true
	l.Stall.Advance()
}
