package transport

import "time"

// How long a ping may stay without an answer. Behind entries it waits for what is on its way before it.
const (
	controlSilence = 2 * time.Second
	logSilence     = 5 * time.Second
)

// answered takes the answer to the newest ping; older ones do not count.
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

// pulse asks for a ping, and cuts a stream that is silent. Paused is how long this process itself stood still.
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

// follow ends a stream to where the peer was before: what it says of its address is tried at once, and not when a connection breaks.
func (n *lane) follow(addr string) {
	n.mu.Lock()
	cut, moved := n.cut, n.addr != addr
	n.mu.Unlock()
	if cut != nil && moved {
		cut(errMoved)
	}
}

// tell sends this node's health with what goes out next.
func (n *lane) tell(health []byte) {
	n.mu.Lock()
	if n.cut != nil {
		n.health = health
	}
	n.mu.Unlock()
	n.nudge()
}
