package subscription

import (
	"math"
	"time"
)

// pace is how many events go out per second: an average in which the past fades, so that it needs no history.
type pace struct {
	rate float64
	at   time.Time
}

// paceOver is the time in which the weight of an event falls to about a third.
const paceOver = 10 * time.Second

func (p *pace) add(now time.Time, events int) {
	p.rate, p.at = p.on(now)+float64(events)/paceOver.Seconds(), now
}

func (p *pace) on(now time.Time) float64 {
	return p.rate * math.Exp(-max(now.Sub(p.at), 0).Seconds()/paceOver.Seconds())
}
