package transport

import "time"

// Ping timeouts. The log lane's is longer because its pings queue behind entries.
const (
	controlSilence = 2 * time.Second
	logSilence     = 5 * time.Second
)

// onPong handles a pong. Only a pong for the latest ping is used to measure the round trip.
func (n *lane) answered(number uint64, unixNanos int64) {
	now := time.Now()
	n.mu.Lock()
	newest := number == n.number
	took := now.Sub(n.sent)
	n.waiting = time.Time{}
	n.mu.Unlock()
	n.link.heard(now)
	if newest && n.class == Control {
		n.link.roundTrip(took, unixNanos)
	}
}

// heartbeat schedules a ping, or cancels the stream if an earlier ping has timed out. The paused argument is how long
// this process itself was stalled, which does not count toward the timeout.
func (n *lane) pulse(now time.Time, paused time.Duration, number uint64, health []byte) (silent bool) {
	n.mu.Lock()
	cut := n.cut
	if cut == nil {
		n.mu.Unlock()
		return false
	}
	if !n.waiting.IsZero() {
		n.waiting = n.waiting.Add(paused)
	}
	limit := controlSilence
	if n.class == Log {
		limit = logSilence
	}
	silent = !n.waiting.IsZero() && now.Sub(n.waiting) > limit
	if n.waiting.IsZero() {
		n.waiting = now
	}
	n.ping = number
	if health != nil && n.class == Control {
		n.health = health
	}
	n.mu.Unlock()
	if silent {
		cut(errSilent)
	} else {
		n.nudge()
	}
	return silent
}

// reconnectIfMoved cancels a stream to the peer's previous address, so that the new address is tried immediately
// instead of after the connection breaks.
func (n *lane) follow(addr string) {
	n.mu.Lock()
	cut, moved := n.cut, n.addr != addr
	n.mu.Unlock()
	if cut != nil && moved {
		cut(errMoved)
	}
}

// queueHealth schedules this node's health report for the next frame.
func (n *lane) tell(health []byte) {
	n.mu.Lock()
	if n.cut != nil {
		n.health = health
	}
	n.mu.Unlock()
	n.nudge()
}
