package login

import "time"

// The durations in this file apply to the default stall threshold of one minute, and scale with it.

// retryDelays has the delay after a rejection in each round. The last one repeats. The fifth rejection, at which many
// servers lock an account, comes 16 minutes after the first.
var retryDelays = [...]time.Duration{0, 45 * time.Second, 90 * time.Second, 6 * time.Minute, 8 * time.Minute}

const (
	// standbyDelay exceeds all retryDelays, so a standby retries only a credential that no running node has.
	standbyDelay = 10 * time.Minute
	// headStart lets a node that has not been rejected itself retry first, because the server may reject only one host.
	headStart = 5 * time.Second
)

// role is the use that a node has for a credential. A higher role takes precedence.
type role int

const (
	roleNone     role = iota
	roleReplaced      // the secret has changed, but workers still use this value
	roleStandby       // another node runs the resource
	roleRunning
)

// verdict is the latest outcome of a credential's logins in the cluster.
type verdict struct {
	// Sequence orders the verdicts. It increases with each rejection, and with the success that follows one.
	Sequence uint64
	// Reason is the server's message, or empty if the login was accepted.
	Reason string
	// Round selects the retry delay. It is 0 while only standbys have been rejected.
	Round int

	at time.Time
}

func (v verdict) rejected() bool { return v.Reason != "" }

// state is what a node knows about a credential. It performs no I/O.
type state struct {
	threshold time.Duration
	roles     map[*Watch]role

	shared verdict
	// own is the outcome of this node's last login if that was rejected, and ownAt is its time.
	own   *Rejection
	ownAt time.Time
	// localRound counts the rejections of this node while others are accepted. They do not delay other nodes.
	localRound int
	// requestedAt is the time up to which rejections do not delay the next login.
	requestedAt time.Time
}

// scale converts a duration for the default stall threshold to one for the given threshold.
func scale(d, threshold time.Duration) time.Duration {
	return time.Duration(d.Minutes() * float64(threshold))
}

// role returns the node's role. A credential that no probe watches yet counts as running.
func (s *state) role() role {
	if len(s.roles) == 0 {
		return roleRunning
	}
	highest := roleNone
	for _, r := range s.roles {
		highest = max(highest, r)
	}
	return highest
}

// inDoubt reports whether a rejection is known that no success has followed.
func (s *state) inDoubt() bool { return s.own != nil || s.shared.rejected() }

// err returns the rejection that applies to this node, or nil.
func (s *state) err() error {
	switch {
	case s.own != nil:
		return s.own
	case s.shared.rejected() && (s.shared.Round > 0 || s.role() != roleRunning):
		return &Rejection{message: "the login was rejected on another node: " + s.shared.Reason}
	}
	return nil
}

// permits reports whether the node may log in. If not, err returns the reason.
func (s *state) permits(now time.Time) bool {
	waitsForCluster := s.shared.rejected() && s.waits(now, s.shared.at, s.shared.Round)
	waitsAlone := s.localRound > 0 && s.waits(now, s.ownAt, s.localRound)
	return !waitsForCluster && !waitsAlone
}

// waits reports whether a rejection at the given time and in the given round still delays the next login.
func (s *state) waits(now, rejectedAt time.Time, round int) bool {
	delay := retryDelays[min(max(round, 0), len(retryDelays)-1)]
	switch role := s.role(); {
	case !s.requestedAt.Before(rejectedAt):
		return false
	case role == roleReplaced:
		return true
	case role == roleStandby:
		delay = standbyDelay
	case s.own == nil:
		delay -= headStart
	}
	return now.Sub(rejectedAt) < scale(delay, s.threshold)
}

// accept records a successful login of this node.
func (s *state) accept(now time.Time) {
	s.own, s.localRound = nil, 0
	if s.shared.rejected() {
		s.shared = verdict{Sequence: s.shared.Sequence + 1, at: now}
	}
}

// reject records a rejected login of this node, with the server's message and the driver's error.
func (s *state) reject(now time.Time, reason string, cause error) {
	s.requestedAt = time.Time{}
	if othersAccepted := s.own != nil && !s.shared.rejected(); othersAccepted {
		s.localRound++
	} else {
		round := s.shared.Round
		if s.role() != roleStandby && (round == 0 || s.permits(now)) { // a requested retry does not extend the delay
			round++
		}
		s.shared = verdict{Sequence: s.shared.Sequence + 1, Reason: reason, Round: round, at: now}
	}
	s.own = &Rejection{message: "the login was rejected: " + reason, cause: cause}
	s.ownAt = now
}

// merge adopts another node's verdict if it is newer. Of two concurrent verdicts, a success prevails.
func (s *state) merge(v verdict) {
	if v.Sequence > s.shared.Sequence || v.Sequence == s.shared.Sequence && !v.rejected() {
		s.shared = v
	}
}
