package subscription

import (
	"math"
	"time"
)

// rateMeter measures events per second as an exponentially weighted moving average.
type pace struct {
	rate float64
	at   time.Time
}

// rateWindow is the time constant of the average: an event's weight falls to 1/e in this time.
const paceOver = 10 * time.Second

func (p *pace) add(now time.Time, events int) {
	p.rate, p.at = p.on(now)+float64(events)/paceOver.Seconds(), now
}

func (p *pace) on(now time.Time) float64 {
	return p.rate * math.Exp(-max(now.Sub(p.at), 0).Seconds()/paceOver.Seconds())
}
