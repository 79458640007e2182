package transport

import "time"

// Ping timeouts. The log lane's is longer because its pings queue behind entries.
const (
	controlPingTimeout = 2 * time.Second
	logPingTimeout     = 5 * time.Second
)

// onPong handles a pong. Only a pong for the latest ping is used to measure the round trip.
func (n *lane) onPong(number uint64, unixNanos int64) {
	now := time.Now()
	n.mu.Lock()
	newest := number == n.number
	elapsed := now.Sub(n.sent)
	n.pingPendingSince = time.Time{}
	n.mu.Unlock()
	n.link.recordReceived(now)
	if newest && n.class == Control {
		n.link.roundTrip(elapsed, unixNanos)
	}
}

// heartbeat schedules a ping with the given number and, on the control lane, the health report if it is not nil. If an
// earlier ping has timed out, it cancels the stream instead and returns true. paused is how long this process itself
// was stalled, which does not count toward the timeout.
func (n *lane) heartbeat(now time.Time, paused time.Duration, number uint64, health []byte) (silent bool) {
	n.mu.Lock()
	cancel := n.cancel
	if cancel == nil {
		n.mu.Unlock()
		return false
	}
	if !n.pingPendingSince.IsZero() {
		n.pingPendingSince = n.pingPendingSince.Add(paused)
	}
	limit := controlPingTimeout
	if n.class == Log {
		limit = logPingTimeout
	}
	silent = !n.pingPendingSince.IsZero() && now.Sub(n.pingPendingSince) > limit+n.link.t.opts.extraTimeout
	if n.pingPendingSince.IsZero() {
		n.pingPendingSince = now
	}
	n.ping = number
	if health != nil && n.class == Control {
		n.health = health
	}
	n.mu.Unlock()
	if silent {
		cancel(errHeartbeatTimeout)
	} else {
		n.wakeUp()
	}
	return silent
}

// reconnectIfMoved cancels a stream to the peer's previous address, so that the new address is tried immediately
// instead of after the connection breaks.
func (n *lane) reconnectIfMoved(addr string) {
	n.mu.Lock()
	cancel, moved := n.cancel, n.addr != addr
	n.mu.Unlock()
	if cancel != nil && moved {
		cancel(errMoved)
	}
}

// queueHealth schedules this node's health report for the next frame.
func (n *lane) queueHealth(health []byte) {
	n.mu.Lock()
	if n.cancel != nil {
		n.health = health
	}
	n.mu.Unlock()
	n.wakeUp()
}
